/* api/admin/health.c: GET /v1/health: whether the process is well, whether it should get clients
 * (readiness), whether the cluster can act (prr), and its state in short (cii).
 *
 * A supervisor ends processes that are not well, so what is wrong with others is no reason. A node
 * gets clients while it holds a lease, for then it knows a primary, and that knows it; but not
 * while it rests, leaves, or has just come back and objects are still on their way. */
#include "api/admin/admin.h"
#include "api/admin/wire_json.h"
#include "api/request/address.h"
#include "api/request/reply.h"
#include "api/request/request.h"
#include "cluster/condition.h"
#include "net/http_client.h"
#include "os/clock.h"

static bool knows_primary(const struct api_req *r)
{
        return cluster_has_lease(r->node->cluster, clock_mono_ns()) && cluster_leader(r->snap);
}

static bool takes_part(const struct api_req *r)
{
        const struct snapshot *s = r->snap;
        unsigned flags = (s->proxy ? s->proxy->flags : 0) | (s->target ? s->target->flags : 0);
        return !atomic_load(&r->node->settling) && !(flags & (NODE_MAINTENANCE | NODE_DECOMMISSION));
}

bool api__is_ready(const struct api_req *r)
{
        return knows_primary(r) && takes_part(r) && cluster_staleness(r->node->cluster) == NULL;
}

/* For a client whose target is silent. Its token may lack the right to read the whole map. */
static bool is_in_map(const struct snapshot *s, struct str host, uint64_t port)
{
        for (unsigned i = 0; i < s->node_count; i++) {
                struct node_urls urls = api__node_urls(&s->nodes[i]);
                for (unsigned k = 0; k < urls.n; k++) {
                        struct http_endpoint at;
                        AUTO_ERR struct err *e = http_endpoint_parse(urls.at[k], &at);
                        if (e == NULL && at.port == port && str_eq(at.host, host))
                                return true;
                }
        }
        return false;
}

struct err *api__health_get(struct api_req *r)
{
        int64_t up = clock_mono_ns() - r->api->start_mono_ns;
        bool cii, prr, readiness;
        uint64_t port;

        TRY(api_param_bool(r, "cii", &cii));
        TRY(api_param_bool(r, "prr", &prr));
        TRY(api_param_bool(r, "readiness", &readiness));
        if (cii && prr)
                return err_new(ERR_INVALID, "invalid health request: 'cii' and 'prr' exclude each other");
        http_resp_headerf(r->rs, "Ais-Cluster-Uptime", "%ld", (long)up);
        http_resp_headerf(r->rs, "Ais-Node-Uptime", "%ld", (long)up);
        if (str_u64(api_param(r, "orlop-port"), &port))
                http_resp_headerf(r->rs, "Orlop-In-Map", "%s", is_in_map(r->snap, api_param(r, "orlop-host"), port) ? "true" : "false");
        if (cii) {
                AUTO_BUF struct buf b = BUF_INIT;
                struct json_w w;

                api__json(r, &w, &b);
                api__view_state(&w, NULL, r->snap, api__view_state_flags(r));
                return api_reply_json(r, &b);
        }
        if ((prr && !knows_primary(r)) || (readiness && !api__is_ready(r))) {
                http_resp_head_raw(r->rs, STR("Retry-After: 1\r\n"));
                api_reply_empty(r, 503); /* wire: without a body */
                return NULL;
        }
        api_reply_empty(r, 200);
        return NULL;
}
