/* flow/own/held.c: see held.h. */
#include "flow/own/held.h"

#include "flow/own/cause.h"

#define UNCOUNTED_MAX ((int64_t)64 << 10) /* each worker can afford such a list */

void flow__name_client(struct buf *target)
{
        struct str address = flow_cause().address;
        if (address.n == 0)
                return;
        buf_adds(target, STR("&client="));
        buf_add_percent(target, address, false);
}

struct err *flow_hold_for_peer(struct node *n, struct rpc_req *rq, size_t bytes)
{
        if (!rq->http->connected)
                return NULL;
        return http_budget_hold(&n->memory, &rq->http->charge, rpc_query(rq, "client"), bytes);
}

struct err *flow_reserve_list(struct node *n, struct rpc_req *rq, unsigned cost)
{
        int64_t length = rq->http->body_length;
        if (!rq->http->connected || length <= UNCOUNTED_MAX)
                return NULL;
        return http_budget_take(&n->memory, &rq->http->charge,
                                (size_t)MIN(length, (int64_t)INT32_MAX) * cost);
}
