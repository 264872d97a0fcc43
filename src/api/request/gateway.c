/* api/request/gateway.c: see gateway.h. */
#include "api/request/gateway.h"

#include "api/request/author.h"
#include "api/request/tokens.h"
#include "cluster/gateway.h"
#include "os/sock.h"

/* Otherwise the clients on all hosts would have the same address, in policies, logs and the nodes' shares of memory. */
static struct err *name_by_host(struct api *a, struct http_req *rq)
{
        char host[GATEWAY_ADDRESS_SIZE];
        struct str peer = str_of(rq->peer), ip = api__bare_address(peer);
        if (str_starts(ip, STR("::ffff:")))
                ip = str_skip(ip, strlen("::ffff:"));
        if (!sock_is_loopback(ip) || str_ends(peer, STR(":0"))) /* a trusted proxy has named it */
                return NULL;
        cluster_gateway_address(a->node->cluster, host);
        const char *copy = str_arena(rq->arena, str_of(host)).p;
        if (copy == NULL)
                return err_static(ERR_NO_MEMORY);
        rq->peer = copy;
        return NULL;
}

struct err *api__gateway_admit(struct api *a, struct http_req *rq)
{
        if (!a->is_gateway)
                return NULL;
        TRY(cluster_gateway_refresh(a->node->cluster));
        unsigned rules = cluster_gateway_rules(a->node->cluster);
        api__tokens_require(a->tokens, rules & GATEWAY_ASKS_TOKENS, rules & GATEWAY_ASKS_S3);
        if ((rules & GATEWAY_REQUIRES_USER) && !a->s3_require_user)
                a->s3_require_user = true;
        if ((rules & GATEWAY_REFUSES_V2) && !a->s3_no_v2)
                a->s3_no_v2 = true;
        return name_by_host(a, rq);
}

static bool is_among(struct str word, const char *const *list)
{
        while (*list != NULL && !str_eq(word, str_of(*list)))
                list++;
        return *list != NULL;
}

bool api__gateway_passes(const struct api_req *r, struct str resource)
{
        static const char *const own[] = { "objects", "ml", "health", "metrics", NULL };
        return r->api->is_gateway && !is_among(resource, own);
}

static bool administers(const struct api_req *r, struct str resource)
{
        static const char *const nodes[] = { "daemon", "reverse", NULL }, *const jobs[] = { "start",
                                                                                            "stop",
                                                                                            NULL };
        static const char *const actions[] = { "cancel-decommission", "change-authority",
                                               "finish-upgrade",      "weigh-disks",
                                               "restore-state",       NULL };
        if (r->rq->method == HTTP_GET || r->rq->method == HTTP_HEAD)
                return false;
        if (str_eq(resource, STR("cluster")))
                return r->nitems > 1 || r->rq->method != HTTP_PUT || !is_among(r->env.action, jobs);
        if (str_eq(resource, STR("orlop")))
                return is_among(r->env.action, actions) ||
                       (r->nitems > 1 && str_eq(r->items[1], STR("members")));
        return is_among(resource, nodes);
}

struct err *api__check_from_gateway(const struct api_req *r, struct str resource)
{
        /* For these it speaks for itself, or has authorized its client. */
        static const char *const trusted[] = { "objects", "ml", "buckets", NULL };
        if (!r->by_gateway ||
            (r->internal ? is_among(resource, trusted) : !administers(r, resource)))
                return NULL;
        return err_new(ERR_FORBIDDEN, "the cluster cannot be administered through a gateway: send "
                                      "this request to a proxy");
}
