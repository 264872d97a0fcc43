/* flow/replica/baseline.h: lets the rebalance after a clean restart skip the unchanged names
 * (docs/design/redundancy.md).
 *
 * A target's baseline is an epoch in which it has seen the cluster settled, if it has lost and dropped
 * nothing of that placement since. Threads: workers. */
#ifndef ORLOP_FLOW_REPLICA_BASELINE_H
#define ORLOP_FLOW_REPLICA_BASELINE_H

#include "flow/own/owner.h"
#include "net/rpc.h"

/* Reads the baseline of the previous run, after flow_start(). A crash leaves none. */
void flow_baseline_load(struct node *n);
/* Stores it for the next run. This must succeed before store_note_stop(). */
MUST_CHECK struct err *flow_baseline_save(struct node *n);

/* ---- inside flow ---- */

/* Makes the current epoch the baseline if the cluster is settled. One thread at a time. */
void flow__baseline_renew(struct node *n);
/* Must precede the drop of this target's copy of a name. */
void flow__baseline_note_drop(struct node *n, const struct snapshot *s, const struct bucket *b,
                              struct str name);
/* Begins a pass of a rebalance. *ret is the epoch up to which revisions need no comparison, or 0.
 * UNAVAILABLE: a target does not respond. */
MUST_CHECK struct err *flow__baseline_begin(struct node *n, const struct snapshot *s,
                                            uint64_t *ret);
/* Ends a pass that has left nothing. If it has used a baseline, this waits until all targets have finished
 * theirs, or until the thread's token is stopped; without `waits` it asks once. UNAVAILABLE: the pass must be repeated. */
MUST_CHECK struct err *flow__baseline_end(struct node *n, const struct snapshot *s,
                                          uint64_t baseline, bool waits);
/* GET /data/replica/baseline. */
rpc_handler_fn flow__baseline_serve;

#endif
