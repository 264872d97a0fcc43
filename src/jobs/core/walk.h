/* jobs/core/walk.h (inside jobs): the walk of a part over the objects that its job means. */
#ifndef ORLOP_JOBS_CORE_WALK_H
#define ORLOP_JOBS_CORE_WALK_H

#include "jobs/core/job.h"
#include "jobs/core/plan.h"

#define JOB_WORKERS_AUTO 8u /* for a walk that names no number */

/* Does the job's work on one selected object. Several workers call it at once. */
typedef struct err *job_visit_fn(struct job *j, const struct bucket *b, struct str name, void *arg);
struct job_pages;
struct job_walk {
        uint64_t bid;
        const struct job_names *sel; /* null: all */
        job_visit_fn *fn;
        void *arg;
        const struct job_pages *pages; /* null, or how several visits share a commit (walk_pages.h) */
        int64_t workers; /* as job_limits.workers */
        bool total; /* the job is over when all are visited: they are counted, for who watches */
        bool far;  /* each visit waits for a cloud: many more at a time */
        bool slow; /* each visit takes long, so even a single name is worth a helper */
        bool here; /* of a bucket that lives in a cloud: only what lies here; else all that the cloud has */
        bool held;    /* it also visits names of other owners, of which this node may have a copy */
        bool unmoved; /* a kind that works on its own disks also visits objects that have not moved here yet */
        /* Not null: visits the keys of all versions that it accepts, given `arg`; also in a removed bucket that is retained. */
        bool (*versions)(void *arg, const struct obj_meta *m);
};
/* Whether a bucket is in a cloud or in another cluster. */
bool job__is_remote(struct job *j, uint64_t bid);
/* Sets `far` and the default workers for visits that store an object at its owner, and wait for a cloud. */
void job__walk_stores_far(struct job_walk *w);
/* Visits the objects of a bucket that w->sel means and that this node owns, page by page, until
 * an error of fn or an abort (CANCELLED).
 * The bucket is looked up again for each page by its id, so that a
 * bucket that was destroyed meanwhile ends the job with BUCKET_NOT_FOUND. */
MUST_CHECK struct err *job__each(struct job *j, const struct job_walk *w);
/* Visits these names, with the help of other pool workers if any are free; returns when none of
 * them works any more. */
MUST_CHECK struct err *job__crew_run(struct job *j, const struct job_walk *w,
                                     const struct bucket *b, const struct str *names, unsigned n);
struct backend_entry;
struct crew;
/* The first half of job__crew_run(): helpers begin, and the caller may do something else meanwhile.
 * `listed` is null, or has the cloud's entry for each name. */
MUST_CHECK struct err *job__crew_begin(struct job *j, const struct job_walk *w,
                                       const struct bucket *b, const struct str *names,
                                       const struct backend_entry *listed, unsigned n, struct crew **ret);
/* The second half, which must follow: he takes part, and waits for all. */
MUST_CHECK struct err *job__crew_end(struct crew *c);
/* What becomes of an error with one selected object. One that does not exist is noted if the
 * client has listed it, and passed by; others end the job (returned), unless the client asked to
 * go on. Takes e. */
MUST_CHECK struct err *job__passed_by(struct job *j, const struct job_plan *p, struct err *e);

/* Whether a name lies deeper than s allows (job_names_one_level); the scan then goes on behind that
 * directory. next is a buffer for that. */
bool job__skip_deeper(const struct job_names *s, struct scan *scan, struct str prefix,
                      struct str name, struct buf *next);
struct counting;
/* Counts what a walk will visit, beside it (total.c); null if not. */
struct counting *job__total_begin(struct job *j, const struct job_walk *w);
/* Ends it, before the walk's values go. Null is fine. */
void job__total_end(struct counting *c);

#endif
