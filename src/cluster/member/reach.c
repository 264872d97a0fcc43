/* cluster/member/reach.c: a node sends its first heartbeat when the other nodes can reach it.
 *
 * A pod returns under its name at a new address, and DNS caches give the old address for a while. Its heartbeats would
 * arrive, so it would get keys that nobody can reach. It therefore asks each member to connect to its name first.
 *
 * Only a member that reports a failure delays the node. One that is down does not. */
#define LOG_FOLDER "cluster"

#include <arpa/inet.h>
#include <stdio.h>

#include "base/log.h"
#include "cluster/member/member.h"
#include "cluster/state/instance.h"
#include "os/clock.h"

#define CALL_BACK_NS (2 * NS_PER_SEC)
#define CALL_NS (4 * NS_PER_SEC)
#define LONGEST_NS (90 * NS_PER_SEC) /* three caches of 30 s in a row */
#define AGAIN_NS (NS_PER_SEC / 2)
#define ROUNDS 5u /* successes in a row, because each lookup may go to another cache */

/* ---- at the other members ---- */

static bool can_reach(struct many *m, const struct rpc_peer *peer)
{
        bool answered = false;
        const struct rpc_request rq = { .method = "GET",
                                        .target = STR("/cluster/reach"),
                                        .deadline_ns = clock_mono_ns() + CALL_BACK_NS,
                                        .ret_answered = &answered };
        AUTO_ERR struct err *e = rpc_call_with(m->client, peer, &rq, NULL);
        return e == NULL || answered;
}

static struct err *handle_call_back(struct rpc_req *rq)
{
        struct rpc_peer peer = { .port = 0 };
        struct str address;
        TRY(http_req_read_all(rq->http, sizeof(peer.host) + 8, &address));
        TRY(cluster__address_parse(address, &peer));
        str_copy(peer.id, sizeof(peer.id), str_of(rq->peer_id));
        return rpc_reply_bytes(rq, can_reach(rq->ctx, &peer) ? STR("yes") : STR("no"));
}

/* The connection is closed, so that the next call looks the name up again. */
static struct err *handle_reached(struct rpc_req *rq)
{
        rq->resp->close = true;
        return rpc_reply_bytes(rq, STR("yes"));
}

const struct rpc_route cluster__reach_routes[] = {
        { .method = "POST",
          .path = "/cluster/reach",
          .cls = POOL_CONTROL,
          .handle = handle_call_back },
        { .method = "GET",
          .path = "/cluster/reach",
          .cls = POOL_CONTROL,
          .handle = handle_reached },
        { .method = NULL },
};

/* ---- at the node that starts ---- */

static bool is_name(const char *host)
{
        struct in_addr unused;
        return strchr(host, ':') == NULL && inet_pton(AF_INET, host, &unused) != 1;
}

/* Returns a member that cannot reach this node, or null. Members that do not respond are removed from the calls. */
static const char *ask_all(struct many *m, struct rpc_fan *calls, size_t *n)
{
        const char *failing = NULL;
        size_t left = 0;
        rpc_fanout(m->client, calls, *n, clock_mono_ns() + CALL_NS);
        for (size_t i = 0; i < *n; i++) {
                /* FORBIDDEN: that member has not heard of this node's join yet. */
                bool stays = calls[i].err == NULL || err_code(calls[i].err) == ERR_FORBIDDEN;
                bool fails = calls[i].err == NULL && !str_eq(buf_str(&calls[i].body), STR("yes"));
                err_free(calls[i].err);
                buf_fini(&calls[i].body);
                if (!stays)
                        continue;
                calls[left] = (struct rpc_fan){ .peer = calls[i].peer, .rq = calls[i].rq };
                failing = fails ? calls[left].peer.id : failing;
                left++;
        }
        *n = left;
        return failing;
}

/* A node that was elected must act as the primary, and a majority has reached it. */
static bool may_wait(struct many *m)
{
        return !atomic_load(&m->c->ending) && !atomic_load(&m->led);
}

static void repeat_calls(struct many *m, struct rpc_fan *calls, size_t n)
{
        int64_t end = clock_mono_ns() + LONGEST_NS;
        bool logged = false;
        for (unsigned good = 0; good < ROUNDS && n > 0 && may_wait(m); good++) {
                const char *failing;
                while ((failing = ask_all(m, calls, &n)) != NULL && may_wait(m)) {
                        if (clock_mono_ns() > end) {
                                log_warn("node %s still cannot reach this node at %s:%u: check DNS "
                                         "and the network",
                                         failing, m->host, m->port);
                                return;
                        }
                        if (!logged)
                                log_info("waiting until node %s can reach this node at %s:%u",
                                         failing, m->host, m->port);
                        logged = true;
                        good = 0;
                        clock_sleep_ns(AGAIN_NS);
                }
        }
}

void cluster__await_reachable(struct many *m)
{
        if (!is_name(m->host))
                return;
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(m->c);
        AUTO_FREE struct rpc_fan *calls = calloc((size_t)s->member_count + 1, sizeof(*calls));
        char address[sizeof(calls->peer.host) + 8];
        size_t n = 0;
        snprintf(address, sizeof(address), "%s:%u", m->host, m->port);
        const struct rpc_request rq = { .method = "POST",
                                        .target = STR("/cluster/reach"),
                                        .body = str_of(address),
                                        .replay_any = true };
        for (unsigned i = 0; i < s->member_count && calls != NULL; i++) {
                const struct cluster_member *other = &s->members[i];
                /* An earlier member at this address cannot respond. */
                if (other->port != 0 && strcmp(other->id, s->member_id) != 0 &&
                    (other->port != m->port || strcmp(other->host, m->host) != 0))
                        calls[n++] = (struct rpc_fan){ .peer = cluster_peer_of(other), .rq = rq };
        }
        repeat_calls(m, calls, n);
}
