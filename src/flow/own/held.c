/* flow/own/held.c: see held.h. */
#include "flow/own/held.h"

#define UNCOUNTED_MAX ((int64_t)64 << 10) /* each worker can afford such a list */

struct err *flow_hold_for_peer(struct node *n, struct rpc_req *rq, struct str client, size_t bytes)
{
        if (!rq->http->connected)
                return NULL;
        return http_budget_hold(&n->memory, &rq->http->charge, client, bytes);
}

struct err *flow_reserve_list(struct node *n, struct rpc_req *rq, unsigned cost)
{
        int64_t length = rq->http->body_length;
        if (!rq->http->connected || length <= UNCOUNTED_MAX)
                return NULL;
        return http_budget_take(&n->memory, &rq->http->charge,
                                (size_t)MIN(length, (int64_t)INT32_MAX) * cost);
}
