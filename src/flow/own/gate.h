/* flow/own/gate.h (inside flow): the epoch fence around a commit (rule 1 of
 * docs/design/cluster.md). own/owner.h has the entry for a key's owner. */
#ifndef ORLOP_FLOW_OWN_GATE_H
#define ORLOP_FLOW_OWN_GATE_H

#include "flow/flow.h"
#include "flow/own/cause.h"

/* Waits a short time for a missing lease. False if it does not return, or if this node is stopping. */
bool flow__await_lease(struct node *n, int64_t deadline_mono_ns);
/* Enters the gate of exactly this epoch; ends with flow__end(). CONFLICT, UNAVAILABLE. */
MUST_CHECK struct err *flow__enter_epoch(struct node *n, uint64_t epoch, struct gate_pass *ret);
/* Whether this is still the newest epoch that the node knows of. */
bool flow__is_newest_epoch(struct node *n, uint64_t epoch);
/* CONFLICT unless this node still has its lease and knows of no later epoch. If so, no later epoch has opened yet. */
MUST_CHECK struct err *flow__check_epoch(struct node *n, uint64_t epoch);
/* UNAVAILABLE if the client has left, and the map has changed since it sent the request or the request has stalled, as on
 * a hung disk. The client may have got its write done elsewhere, and written again. */
MUST_CHECK struct err *flow_check_awaited(const struct snapshot *s, const struct http_req *client, uint64_t map);
/* The same with the node's newest map. Call it before the end of a streamed body is committed or passed on:
 * a client's close arrives only behind its body, and the next node cannot see it. */
MUST_CHECK struct err *flow_check_awaited_now(struct node *n, const struct http_req *client, uint64_t map);
/* UNAVAILABLE if this thread has a fence (cause.h), and the owners have changed since or may have.
 * NOT_OWNER if the request was sent here before this node was declared down: its client may have written again.
 * Also as flow_check_awaited(). */
MUST_CHECK struct err *flow__check_fence(struct node *n, const struct snapshot *s);
/* Leaves the gate after a commit that ended with e (taken), and returns the operation's outcome. It may wait for
 * the lease. */
MUST_CHECK struct err *flow__end(struct node *n, struct gate_pass pass, struct err *e);
/* The same without that wait. A page waits once, with flow__await_lease(), and then ends all of its changes. */
MUST_CHECK struct err *flow__end_now(struct node *n, struct gate_pass pass, struct err *e);

#endif
