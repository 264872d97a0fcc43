/* api/request/lend.h (inside api): the rate of a limit among several nodes.
 *
 * Each gives out its share. One that runs short asks others for tokens that they do not use, so a client gets his whole
 * rate at any node, and all together never give out more than the limit. A gateway has no share, and only borrows. */
#ifndef ORLOP_API_REQUEST_LEND_H
#define ORLOP_API_REQUEST_LEND_H

#include "api/request/request.h"
#include "net/rpc.h"

/* What one node gives out of a limit, each the same. */
struct rate_share {
        uint64_t key; /* of rates_slot_locked() */
        double per_s, burst;
        bool targets; /* they have the others; else proxies */
};
/* What this node's own tokens grow by. */
struct rate_share api__rate_own(const struct api_req *r, const struct rate_share *s);
/* Asks others if little is left here, but not again and again. Workers; blocks for a moment. */
void api__rate_borrow(struct api_req *r, const struct rate_share *s);
/* Answers another node. */
MUST_CHECK struct err *api__rate_lend(struct rpc_req *rq);

#endif
