/* api/request/current.c: see current.h. */
#include "api/request/current.h"

#include "api/request/gateway.h"
#include "api/request/redirect_sign.h"
#include "cluster/condition.h"

/* An operator needs these to find the cause. */
static bool is_diagnosis(const struct http_req *rq)
{
        return rq->method == HTTP_GET &&
               (str_eq(rq->path, STR("/v1/daemon")) || str_eq(rq->path, STR("/v1/orlop/health")) ||
                str_eq(rq->path, STR("/v1/orlop/cluster")));
}

/* Another node has judged such a request, as it has a relayed one. So the objects on a full node stay readable. */
static bool is_redirected(struct api *a, const struct http_req *rq)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(a->node->cluster);
        return api__sign_of(a, s, rq, &(struct sign_claims){ .hops = 0 }) == SIGN_GOOD;
}

struct err *api__admit(struct api *a, struct http_req *rq)
{
        if (a->is_gateway)
                return api__gateway_admit(a, rq);
        if (cluster_staleness(a->node->cluster) == NULL || is_diagnosis(rq) || is_redirected(a, rq))
                return NULL;
        return cluster_check_current(a->node->cluster);
}

struct err *api__await_current(struct api_req *r)
{
        TRY(cluster_await_current(r->node->cluster));
        api__repin(r);
        return NULL;
}
