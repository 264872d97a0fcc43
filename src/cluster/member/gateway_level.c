/* cluster/member/gateway_level.c: finds trusted gateways of an earlier release, which would stop
 * serving when the upgrade is finished. The cluster metadata lists no gateways, so each member
 * watches the polls that it gets. */
#include "cluster/member/gateway.h"
#include "os/clock.h"

#include <stdlib.h>

#define CALL "/cluster/old-gateways"
#define CALL_NS (4 * GATEWAY_SEEN_NS)
#define WATCH_EACH_NS (50 * NS_PER_MS)

void cluster__gateway_note_level(struct many *m, const struct rpc_req *poll)
{
        uint64_t level;
        if (str_u64(rpc_query(poll, "level"), &level) && level >= FEATURE_LEVEL)
                return;
        LOCK_SCOPE(&m->c->pin);
        m->old_gateway_seen_ns = clock_mono_ns();
        (void)str_copy(m->old_gateway, sizeof(m->old_gateway), str_of(poll->http->peer));
}

/* A gateway that has polled recently may have been upgraded since, so only a new poll counts. */
static struct err *check_here(struct many *m)
{
        for (int64_t began = clock_mono_ns();; clock_sleep_ns(WATCH_EACH_NS)) {
                LOCK_SCOPE(&m->c->pin);
                int64_t seen = m->old_gateway_seen_ns;
                if (seen > began)
                        return err_new(ERR_CONFLICT,
                                       "the gateway that connects from %s runs an earlier release; "
                                       "upgrade or stop it first",
                                       m->old_gateway);
                if (seen == 0 || clock_mono_ns() > seen + GATEWAY_SEEN_NS)
                        return NULL;
        }
}

static struct err *serve_check(struct rpc_req *rq)
{
        TRY(check_here(rq->ctx));
        return rpc_reply_json(rq, json_object());
}

struct err *cluster__gateways_check_level(struct cluster *c)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(c);
        if (c->many == NULL)
                return NULL;
        TRY(check_here(c->many));
        AUTO_FREE struct rpc_fan *calls = calloc(s->member_count, sizeof(*calls));
        if (calls == NULL)
                return err_static(ERR_NO_MEMORY);
        unsigned n = 0;
        for (const struct cluster_member *m = s->members; m < s->members + s->member_count; m++)
                if (strcmp(m->id, s->member_id) != 0)
                        calls[n++] =
                                (struct rpc_fan){ .peer = cluster_peer_of(m),
                                                  .rq = { .method = "GET", .target = STR(CALL) } };
        if (n > 0)
                rpc_fanout(cluster_rpc(c), calls, n, clock_mono_ns() + CALL_NS);
        struct err *e = NULL;
        for (unsigned i = 0; i < n; i++) {
                e = err_first(e, calls[i].err);
                buf_fini(&calls[i].body);
        }
        return e;
}

const struct rpc_route cluster__gateway_level_routes[] = {
        { .method = "GET", .path = CALL, .cls = POOL_PEER, .handle = serve_check },
        { .method = NULL },
};
