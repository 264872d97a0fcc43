/* jobs/core/launch.h (inside jobs): how a job begins, here or on all targets. ret_id: as
 * jobs_start(). */
#ifndef ORLOP_JOBS_CORE_LAUNCH_H
#define ORLOP_JOBS_CORE_LAUNCH_H

#include "jobs/core/kind.h"

/* The node of a core. */
struct node *jobs__node(struct jobs *js);
/* Whether there can be other nodes. */
bool jobs__has_peers(const struct jobs *js);

/* Starts a job as its plan says: here, and on all other targets that take part. Takes the plan,
 * also on error. Errors as jobs_start(); NOT_PRIMARY for kinds that the leader must start;
 * UNAVAILABLE. */
MUST_CHECK struct err *jobs__launch(struct jobs *js, struct job_plan *plan, char ret_id[static 40]);
/* The same, unless the cluster has a job that this user has started with the same key, kind and buckets.
 * ret_id is then that job's. An empty key matches no job. */
MUST_CHECK struct err *jobs__launch_once(struct jobs *js, struct job_plan *plan, struct str key,
                                         char ret_id[static 40]);
/* Fails as jobs__launch() would now if other jobs of the cluster exclude one of this kind. */
MUST_CHECK struct err *jobs__check_start(struct jobs *js, const char *kind, const struct bck *src,
                                         const struct bck *dst);
/* Starts a job over selected objects of a bucket (sel null: all). latest: as in
 * job_copy_options. args: the plan's; may be empty. Takes sel, also on error. */
MUST_CHECK struct err *job__start_selected(struct jobs *js, const char *kind,
                                           const struct bucket *b, struct job_names *sel,
                                           const struct job_limits *l, bool latest,
                                           struct str args, char ret_id[static 40]);
/* The names that the job reads and writes. */
struct job_reach job__plan_reach(const struct job_plan *p);
/* Starts this node's part. Takes the plan, also on error. again: as in job_spec. */
MUST_CHECK struct err *jobs__start_part(struct jobs *js, struct job_plan *plan, bool again);
/* Starts a job of this node alone, without a document. why: its message. */
MUST_CHECK struct err *jobs__start_here(struct jobs *js, const struct snapshot *snap,
                                        const char *kind, const char *why);
/* Whether a job of this kind runs here, or ended within this time. Jobs for one bucket do not count. */
MUST_CHECK struct err *jobs__ran_within(struct jobs *js, const char *kind, int64_t within_ns,
                                        bool *ret);
/* Records a job whose work the caller has done already: it appears as finished. Never refuses for a
 * conflict. */
MUST_CHECK struct err *jobs__note_done(struct jobs *js, const struct job_spec *spec,
                                       char ret_id[static 40]);

#endif
