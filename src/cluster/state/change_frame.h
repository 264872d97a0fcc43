/* cluster/state/change_frame.h: how the state is changed. For this folder alone. */
#ifndef ORLOP_CLUSTER_STATE_CHANGE_FRAME_H
#define ORLOP_CLUSTER_STATE_CHANGE_FRAME_H

#include "cluster/state/state.h"
#include "cluster/state/instance.h"

/* A change: begin takes the lock and copies the state; commit orders what differs and returns when the watchers have
 * seen it; end gives up what was not committed and releases the lock. */
struct change {
        struct cluster *c;
        struct state next, now;
};
/* See struct change. On error nothing is held: NOT_PRIMARY, UNAVAILABLE. */
MUST_CHECK struct err *cluster__change_begin(struct cluster *c, struct change *ch);
/* As cluster__change_begin for what the leader does of itself before it may decide for others. */
MUST_CHECK struct err *cluster__change_begin_duty(struct cluster *c, struct change *ch);
/* See struct change. No difference: nothing happens. */
MUST_CHECK struct err *cluster__change_commit(struct change *ch);
/* See struct change. */
void cluster__change_end(struct change *ch);
/* Edits what concerns this process alone, on any node. durable: local.json is written. */
MUST_CHECK struct err *cluster__change_local(struct cluster *c, bool durable,
                                             struct err *(*fn)(void *arg, struct state *s), void *arg);
/* cluster_doc_put() at the leader itself. NOT_PRIMARY elsewhere. */
MUST_CHECK struct err *cluster__doc_put(struct cluster *c, struct str key, struct str body);
/* Replaces a document of another folder in a change's state, if it still is `old`; see cluster_doc_swap(). */
MUST_CHECK struct err *cluster__doc_swap_in(struct state *s, struct str key, struct str old, struct str body);
/* Defaults with the configuration file over them, checked; the caller owns it. */
MUST_CHECK struct err *cluster__config_base(struct cluster *c, struct config **ret);
#define AUTO_CHANGE __attribute__((cleanup(cluster__change_end)))

#endif
