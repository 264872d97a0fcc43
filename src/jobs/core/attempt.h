/* jobs/core/attempt.h (inside jobs): fences a target's part of a job, and repeats it when the
 * targets change (docs/design/jobs.md).
 *
 * An attempt is one call of a kind's function under one set of targets. Its changes are refused
 * under any other set. A repeated attempt leaves every name alone that was written or deleted after
 * the job's start, by the job or by a client: its write of such a name fails with PRECONDITION.
 * Threads: those of a job. */
#ifndef ORLOP_JOBS_CORE_ATTEMPT_H
#define ORLOP_JOBS_CORE_ATTEMPT_H

#include "flow/own/cause.h"
#include "jobs/core/job.h"

/* Runs a part in a cluster until an attempt ends under the current targets. */
MUST_CHECK struct err *job__run_attempts(struct job *j, void *plan);
/* Whether the current attempt will be repeated, so that its errors do not count. */
bool job__is_outdated(struct job *j);
/* The fence and the condition of the current attempt, for the core's threads. */
struct change_cause job__cause(struct job *j);
/* Treats this thread's writes as repeated ones, until the caller's CAUSE_SCOPE ends. */
void job__mark_repeated(const struct job *j);
/* As crew_run(), with the job's fence on every thread. */
void job__run_threads(struct job *j, unsigned n, void (*fn)(void *arg), void *arg);

/* Whether this thread may be repeating work. */
static inline bool job__repeats(void)
{
        return flow_cause().since != 0;
}
/* Whether e says that a repeated write was not needed. */
static inline bool job__was_done(const struct err *e)
{
        return err_code(e) == ERR_PRECONDITION && job__repeats();
}
/* Whether e says that a repeated change was refused because it might undo a client's. The job
 * reports the name, and continues. */
static inline bool job__is_in_doubt(const struct err *e)
{
        return err_code(e) == ERR_EXISTS && job__repeats();
}
/* PRECONDITION if this thread repeats work and the object was written after the job's start. It
 * saves a transfer that the commit would refuse. *ret_size is then the object's; may be null. */
MUST_CHECK struct err *job__check_unwritten(struct job *j, const struct bucket *b, struct str name,
                                            uint64_t *ret_size);
/* As flow_delete(). PRECONDITION if this thread repeats work and the object is newer than the job. */
MUST_CHECK struct err *job__delete(struct job *j, const struct bucket *b, struct str name);
/* The condition of that delete, or null. */
const struct obj_cond *job__delete_cond(struct job *j, const struct bucket *b,
                                        struct obj_cond *memory);

#endif
