/* cluster/member/gateway_level.c: finds trusted gateways of an earlier release, which would stop
 * serving when the upgrade is finished. The cluster metadata lists no gateways, so each member
 * watches the polls that it gets. */
#include "cluster/member/gateway.h"
#include "os/clock.h"

#include <stdlib.h>

#define CALL "/cluster/old-gateways"
#define CALL_NS (4 * GATEWAY_SEEN_NS)
#define REPLY_MAX 1024u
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

static struct err *old_gateway(const char *address)
{
        return err_new(ERR_CONFLICT,
                       "the gateway that connects from %s runs an earlier release; "
                       "upgrade or stop it first",
                       address);
}

/* A gateway that has polled recently may have been upgraded since, so only a new poll counts.
 * Returns the last poll that this member has seen. */
static struct err *check_here(struct many *m, json_t **ret)
{
        for (int64_t began = clock_mono_ns();; clock_sleep_ns(WATCH_EACH_NS)) {
                LOCK_SCOPE(&m->c->pin);
                int64_t seen = m->old_gateway_seen_ns;
                if (seen > began)
                        return old_gateway(m->old_gateway);
                if (seen != 0 && clock_mono_ns() <= seen + GATEWAY_SEEN_NS)
                        continue;
                *ret = json_pack("{s:I, s:s}", "seen", (json_int_t)seen, "from", m->old_gateway);
                return *ret != NULL ? NULL : err_static(ERR_NO_MEMORY);
        }
}

static struct err *serve_check(struct rpc_req *rq)
{
        json_t *last = NULL;
        TRY(check_here(rq->ctx, &last));
        return rpc_reply_json(rq, last);
}

static struct err *add_reply(json_t *polls, struct rpc_fan *call)
{
        json_t *last = NULL;
        TRY(call->err);
        TRY(json_parse(buf_str(&call->body), REPLY_MAX, &last));
        return json_array_append_new(polls, last) == 0 ? NULL : err_static(ERR_NO_MEMORY);
}

/* Adds each member's last poll to the array. */
static struct err *check_members(struct cluster *c, const struct snapshot *s, json_t *polls)
{
        json_t *own = NULL;
        TRY(check_here(c->many, &own));
        AUTO_FREE struct rpc_fan *calls = calloc(s->member_count, sizeof(*calls));
        if (json_array_append_new(polls, own) != 0 || calls == NULL)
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
                e = err_first(e, add_reply(polls, &calls[i]));
                buf_fini(&calls[i].body);
        }
        return e;
}

/* During the first round, a gateway may turn to a member that has already responded. That round
 * lasts until a running gateway has polled again, so the second round finds the poll. */
struct err *cluster__gateways_check_level(struct cluster *c)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(c);
        AUTO_JSON json_t *first = json_array(), *second = json_array();
        if (c->many == NULL)
                return NULL;
        TRY(check_members(c, s, first));
        TRY(check_members(c, s, second));
        for (size_t i = 0; i < json_array_size(second); i++) {
                const json_t *last = json_array_get(second, i);
                const char *from = json_string_value(json_object_get(last, "from"));
                if (!json_equal(last, json_array_get(first, i)))
                        return old_gateway(from != NULL ? from : "an unknown address");
        }
        return NULL;
}

const struct rpc_route cluster__gateway_level_routes[] = {
        { .method = "GET", .path = CALL, .cls = POOL_PEER, .handle = serve_check },
        { .method = NULL },
};
