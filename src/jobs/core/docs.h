/* jobs/core/docs.h (inside jobs): the documents of jobs in the cluster's state. */
#ifndef ORLOP_JOBS_CORE_DOCS_H
#define ORLOP_JOBS_CORE_DOCS_H

#include "jobs/core/plan.h"
#include "meta/rebalance.h"

/* Writes a job's document. Leader: NOT_PRIMARY. */
MUST_CHECK struct err *jobs__doc_put(struct jobs *js, const struct job_doc *d);
/* Removes it. */
MUST_CHECK struct err *jobs__doc_remove(struct jobs *js, const char *id);
/* Visits all documents, those that have ended only if `ended`; they are freed afterwards. What
 * can not be read is logged and left out. */
MUST_CHECK struct err *jobs__doc_each(struct jobs *js, bool ended,
                                      struct err *(*fn)(void *arg, struct job_doc *d), void *arg);
/* The same for the jobs whose ids begin with a prefix. */
MUST_CHECK struct err *jobs__doc_each_with(struct jobs *js, struct str id_prefix, bool ended,
                                           struct err *(*fn)(void *arg, struct job_doc *d), void *arg);
/* Whether this job has a document. Those that a change of the targets concerns need one to notice it. */
static inline bool job__has_document(const struct job_plan *p)
{
        return p->kind->trait != JOB_ASKED && (job__change(p) != JOB_CHANGE_NOTHING || p->kind->trait != JOB_DEMAND);
}
/* Whether this job excludes others, although its only target is down. Its document then ends, and
 * the target starts the job again when it returns. */
static inline bool job__plan_is_stranded(const struct job_plan *p, const struct snapshot *s)
{
        return p->kind->conflict == JOB_MOVES_ALONE && snapshot_node(s, str_of(p->node)) == NULL;
}
/* Reads one. JOB_NOT_FOUND. */
MUST_CHECK struct err *jobs__doc_get(struct jobs *js, const char *id, struct job_doc *ret);
/* Begins the next round of a running job, unless this round is over already. Any node. */
MUST_CHECK struct err *jobs__doc_end_round(struct jobs *js, const char *id, uint64_t round);
/* Whether a document is there, of whatever state. */
bool jobs__doc_exists(struct jobs *js, const char *id);
/* Forgets the oldest of those that have ended, beyond a number. Leader. */
void jobs__doc_trim(struct jobs *js);

/* The id of the rebalance that a set of targets brings about, "g<number>": larger for a later one.
 * Those that are started by hand have the numbers in between. */
const char *job_rebalance_id(uint64_t epoch, unsigned run, char buf[static 40]);

#endif
