/* jobs/core/job.h (inside jobs): what a running part may ask and tell of its job, beside jobs.h. */
#ifndef ORLOP_JOBS_CORE_JOB_H
#define ORLOP_JOBS_CORE_JOB_H

#include "jobs/core/jobs.h"
#include "os/stop.h"

/* ---- what it is ---- */

/* Its core, its id, its kind. */
struct jobs *job__jobs(const struct job *j);
const char *job__id(const struct job *j);
const struct job_kind *job__kind(const struct job *j);
/* The pool that jobs run on. */
struct pool *job__pool(struct job *j);

/* ---- time ---- */

#define JOB_PATIENCE_NS (120 * INT64_C(1000000000)) /* for a target that has the only copy */
/* Whether the job has been asked to stop, or its attempt has; for its helpers (the job itself asks job_go_on). */
bool job__aborted(struct job *j);
/* The same as the check of a token. */
bool job__is_stopped(void *job);
/* Until the end of the block, only the job stops this thread. A stopping node ends its jobs in a later stage. */
#define JOB_ONLY_SCOPE(j) STOP_CHILD(NULL, STOP_JOB, job__is_stopped, j)
/* Sleeps, but not beyond an abort; false when aborted. */
bool job__sleep(struct job *j, int64_t ns);
/* Requests of clients in progress: what a job makes room for. */
unsigned job__load(struct job *j);
/* Waits a little and tells whether it is worth to do the same again: an owner is not ready,
 * or a node is overloaded, while the set of targets has stayed the same. An overload is awaited
 * without a limit. Takes e when it is; *tries counts. The failed
 * write may have taken effect, so the thread repeats work (attempt.h) until its CAUSE_SCOPE ends. */
bool job__try_again(struct job *j, struct err **e, unsigned *tries);
/* Whether it has been asked to stop since this process ends: its next one goes on with it. */
bool job__goes_on_later(struct job *j);
/* err_new(CANCELLED) for an aborted job. */
static inline struct err *job__cancelled(void)
{
        return err_static(ERR_CANCELLED);
}

/* ---- the set of targets ---- */

/* The set of targets that the work is done under; see job_snap. */
uint64_t job__epoch(const struct job *j);
/* Whether the set of targets is still that of the epoch. */
bool job__same_targets(struct job *j, uint64_t epoch);
/* Whether this node does the work on a name: it owns it. */
bool job__is_ours(const struct snapshot *s, const struct bucket *b, struct str name);
/* A reference to the bucket's current state; the caller cluster_unpin()s *ret_snap.
 * BUCKET_NOT_FOUND. */
MUST_CHECK struct err *job__bucket(struct job *j, uint64_t bid, const struct snapshot **ret_snap,
                                   const struct bucket **ret);
/* The same for jobs that care for what is stored: also of a bucket that was removed and is kept. */
MUST_CHECK struct err *job__bucket_kept(struct job *j, uint64_t bid,
                                        const struct snapshot **ret_snap,
                                        const struct bucket **ret);

/* ---- what is shown of it ---- */

/* Replaces the text that is shown of a job (ctlmsg). */
void job__set_message(struct job *j, const char *text);
/* What is left to be done now: objects and bytes. */
void job__set_total(struct job *j, uint64_t objects, uint64_t bytes);
/* One object that it has stored in this bucket: as job_progress(), and among the node's counters. */
void job__stored(struct job *j, uint64_t bid, uint64_t bytes);
/* What a rebalance has sent in all. */
void job__sent(struct job *j, uint64_t objects, uint64_t bytes);
/* A rebalance begins here: what arrives from other targets counts for it, and no longer for the one
 * before. */
void job__receives(struct job *j);
struct job_so_far {
        struct job *job;
        uint64_t objects, bytes; /* told already */
};
/* job_go_on() as a callback. */
bool job__go_on(void *job);
struct flow_moved;
/* The same as a flow_go_on_fn, which reports nothing. */
bool job__go_on_moving(void *job, const struct flow_moved *so_far);
/* For passes that tell what they have done so far: adds what is new since the last call, then as
 * job_go_on(). arg: a struct job_so_far. */
bool job__so_far(void *arg, uint64_t objects, uint64_t bytes) MUST_CHECK;

/* ---- what it has found ---- */

/* Attaches what the job has found so far, for a later question about it; the job owns it. Set
 * before the job starts to work on it. */
void job__set_result(struct job *j, void *result, void (*free_result)(void *));
/* Runs fn with the job's result under the core's lock, on behalf of the job itself. */
void job__with_result(struct job *j, void (*fn)(void *arg, void *result), void *arg);
/* Whether a job of this id runs here, or did. */
bool jobs__knows(struct jobs *js, const char *id);
/* As job__with_result, by id, for those who ask: JOB_NOT_FOUND when no job of this kind has the
 * id. */
MUST_CHECK struct err *jobs__with_result(struct jobs *js, const char *kind, struct str id,
                                         struct err *(*fn)(void *arg, const struct job_snap *snap,
                                                           void *result),
                                         void *arg);

#endif
