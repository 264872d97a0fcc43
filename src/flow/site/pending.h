/* flow/site/pending.h: which writes of a bucket have not reached its destination, over all targets.
 * Commit markers and clients wait for that (docs/design/recovery.md). Threads: any that may block. */
#ifndef ORLOP_FLOW_SITE_PENDING_H
#define ORLOP_FLOW_SITE_PENDING_H

#include "flow/site/config.h"
#include "net/rpc_fields.h"

/* A commit marker of rank r may be sent if it was written before before[r]. All zero: none may. */
struct site_clearance {
        uint64_t before[SITE_LAST_MAX + 1];
        const json_t *deleting, *torn; /* of flow__site_deletions(); null: no marker may be sent */
};
/* Requests it from all targets. It stays valid. Only at a target. UNAVAILABLE. */
MUST_CHECK struct err *flow__site_clearance(struct node *n, uint64_t bid,
                                            struct site_clearance *ret);
/* Fills two sets of folders (torn.h): those with a delete in the backlog, and those that have lost
 * an unsent file. It must follow the clearance that it completes. UNAVAILABLE. */
MUST_CHECK struct err *flow__site_deletions(struct node *n, uint64_t bid, json_t *deleting,
                                            json_t *torn);
/* Writes {arrived, until, reason} about the writes below a prefix that were acknowledged until a
 * time. With `until` 0 that is now, and the next call passes the result's `until`.
 * INVALID: nothing below the prefix is replicated. */
MUST_CHECK struct err *flow_site_arrived(struct node *n, const struct bucket *b, struct str prefix,
                                         uint64_t until, struct json_w *w);
/* GET /data/replication/pending. */
MUST_CHECK struct err *flow__pending_serve(struct rpc_req *rq);
extern const struct rpc_spec flow__pending_spec;

#endif
