/* api/request/gateway.c: see gateway.h. */
#include "api/request/gateway.h"

#include "api/request/author.h"
#include "api/request/redirect_sign.h"
#include "api/request/tokens.h"
#include "cluster/gateway.h"
#include "meta/placement.h"
#include "net/rpc.h"
#include "os/clock.h"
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
        if (!r->api->is_gateway || is_among(resource, own))
                return false;
        bool reads_version = r->rq->method == HTTP_GET && str_eq(resource, STR("versions")) &&
                             api__query_has(r->rq->query, "version");
        bool is_about_itself =
                str_eq(resource, STR("gateways")) && (r->nitems > 1 || r->rq->method != HTTP_GET);
        return !reads_version && !is_about_itself;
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

void api__gateway_batch_job(const struct api_req *r, uint64_t objects, uint64_t bytes,
                            char id[static 40])
{
        const struct snapshot *s = r->snap;
        int target = placement_owner(&s->placement, placement_digest(str_of(s->member_id)));
        const struct cluster_member *m =
                target >= 0 ? snapshot_member(s, str_of(s->placement.ids[target])) : NULL;
        char name[192];
        if (m == NULL)
                return;
        const struct rpc_peer peer = cluster_peer_of(m);
        AUTO_JSON json_t *response = NULL;
        AUTO_JSON json_t *work = json_pack(
                "{s:s, s:I, s:I}", "bucket", r->bck.name[0] != '\0' ? bck_uname(&r->bck, name) : "",
                "objects", (json_int_t)objects, "bytes", (json_int_t)bytes);
        AUTO_ERR struct err *e =
                rpc_call_json(cluster_rpc(r->node->cluster), &peer, "POST", GATEWAY_BATCH_CALL,
                              work, clock_mono_ns() + NS_PER_SEC, &response);
        if (e == NULL)
                (void)str_copy(id, 40, json_str(json_object_get(response, "id")));
}
