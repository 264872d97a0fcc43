/* jobs/core/core.h (inside jobs/core): the core's two structs. Fields marked "lock" are guarded
 * by jobs.lock (rank JOBS), which is never held while a job works or another node is asked. */
#ifndef ORLOP_JOBS_CORE_CORE_H
#define ORLOP_JOBS_CORE_CORE_H

#include <stdatomic.h>

#include "jobs/core/exclusive.h"
#include "jobs/core/job.h"
#include "jobs/core/kind.h"
#include "os/stop.h"
#include "os/thread.h"

#define JOBS_LINGER_NS (20 * NS_PER_SEC) /* wire: a demand kind stays for a while, idle, before it is seen to end */

struct job {
        bool obsolete; /* lock: the job has ended without this part, whose result no longer counts */
        bool paused, superseded; /* lock: see exclusive.h */
        struct pool_task task; /* the pool's */
        struct list link;      /* lock */
        struct jobs *js;
        struct job_snap snap; /* lock; kind, id, buckets immutable once linked */
        struct job_reach reach; /* immutable */
        _Atomic uint64_t objects, bytes, out_objects, out_bytes;
        _Atomic uint64_t total_objects, total_bytes; /* 0: not known */
        uint64_t inherited_objects, inherited_bytes; /* of the record that it takes the place of; see known_locked */
        _Atomic uint64_t epoch; /* of the target set that the work was done under */
        struct {
                bool counts, over; /* over: another one counts by now */
                uint64_t from_objects, from_bytes, until_objects, until_bytes; /* of the node's counters */
        } received; /* lock; see job__receives */
        struct {
                uint64_t count;
                char first[180];
                bool lasting; /* one of them was not UNAVAILABLE, so a new attempt keeps them */
                bool logged; /* false if too many jobs had errors in the minute of the first one */
        } errors; /* lock: of job_note_error() */
        struct buf message; /* job_spec.message; immutable */
        /* attempt.c; the worker sets them between attempts: */
        const struct job_plan *plan; /* null: the part has no fence */
        uint64_t since;
        uint64_t round; /* lock */
        bool repeats;
        int64_t patience_ns; /* clock_mono until which it waits for a target that failed during the job */
        atomic_bool outdated; /* the attempt is to end, and another follows */
        atomic_bool abort;
        struct stop stop; /* obeys `outdated` and `abort`; immutable */
        job_fn *run; /* worker's from here on */
        void *arg;
        void (*free_arg)(void *arg);
        _Atomic int64_t step_ns;
        size_t held;  /* bytes of arguments, counted in jobs.held until the end */
        void *result; /* lock */
        void (*free_result)(void *);
};

/* What the core remembers of a kind. */
struct kind_state {
        uint64_t started, aborted, objects, bytes; /* lock: sums of the jobs that have ended */
        int64_t follow_due_ns;                     /* the thread's of supervisor.c */
};
struct peers;
struct regular;
/* The thread that starts what is due by itself (periodic.c), and its end; null is fine. */
MUST_CHECK struct err *jobs__regular_start(struct jobs *js, struct regular **ret);
void jobs__regular_stop(struct regular *r);
struct jobs {
        struct node *node;
        const struct job_table *kinds;
        struct pool *pool;
        struct mutex lock;
        struct cond ended; /* a job has ended */
        struct list all;   /* newest first */
        unsigned running, finished;
        size_t held; /* of all jobs that have not ended */
        size_t held_max;           /* immutable */
        struct kind_state *states; /* by number of the kind in its table */
        bool closing;
        struct peers *peers; /* the other nodes; null until jobs_join, immutable afterwards */
        _Atomic int64_t looked_ns; /* at the node's load, clock_mono */
        _Atomic int pressure;      /* what it was */
        struct regular *regular; /* null until jobs_begin */
        const struct job_kind *awaited; /* lock: walks are held for a job of this kind; or null */
        struct job_retry retry;
};

/* What is shown of a job. Lock held. */
void jobs__snap_locked(const struct job *j, struct job_snap *ret);
/* Asks a job to end that has not been aborted yet. Lock held. */
void job__abort_locked(struct job *j, const char *why);
/* The job of this id, or null. Lock held. */
struct job *jobs__find_locked(struct jobs *js, const char *id);
/* Whether a snapshot answers a question; `kind` is the question's, null if unknown or any. */
bool jobs__matches(const struct job_snap *s, const struct job_query *q, const struct job_kind *kind);
/* "Limited coexistence": what a running job excludes. overlaps: see jobs__overlap(). Null, or CONFLICT. Pure. */
MUST_CHECK struct err *jobs__excludes(const struct job_snap *running, const struct job_kind *kind,
                                      const struct bck *src, const struct bck *dst, bool overlaps);
/* Whether one of two jobs between these buckets writes names that the other reads or writes. Pure. */
bool jobs__overlap(const struct job_reach *a, const struct job_reach *b, const struct bck *src,
                   const struct bck *dst);

#endif
