/* cluster/member/gateway_poll.c: how a gateway keeps its copy of the cluster metadata current.
 *
 * A poll asks one member how far the metadata has come, and fetches what is new. One poll runs at a time, on the thread
 * of whoever needs it. A caller is satisfied only by a poll that begins after its call, and all who wait share that one.
 * A task also polls, so that an idle gateway knows the cluster map, and can tell whether it is ready. */
#define LOG_FOLDER "cluster"
#include "cluster/member/gateway.h"

#include "base/log.h"
#include "cluster/member/date.h"
#include "cluster/state/migration.h"
#include "cluster/state/publish.h"
#include "os/clock.h"

#include <stdlib.h>

#define IDLE_POLL_NS (NS_PER_SEC / 2)
#define READY_NS (3 * NS_PER_SEC)    /* after a poll; only health reports use it */
#define PATIENCE_NS (8 * NS_PER_SEC) /* covers an election */
#define FIRST_CALL_NS                                                                              \
        (150 * NS_PER_MS) /* all reads wait for the poll, and any other member can answer it */
#define CALL_NS NS_PER_SEC
#define SLOW_CALL_NS (4 * NS_PER_SEC) /* after QUICK_FAILURES, since all members may be busy */
#define QUICK_FAILURES 2u
#define FETCH_NS (60 * NS_PER_SEC)
#define SILENCE_NS (3 * NS_PER_SEC)
#define AGAIN_NS (50 * NS_PER_MS)
#define RETURN_NS (60 * NS_PER_SEC) /* to the usual member, so that gateways stay spread */
#define REJOIN_NS (3 * NS_PER_SEC)
#define PAUSE_MAX_NS (16 * NS_PER_SEC)
#define ADOPTED_RULES                                                                              \
        (GATEWAY_ASKS_TOKENS | GATEWAY_ASKS_S3 | GATEWAY_REQUIRES_USER | GATEWAY_REFUSES_V2)

/* ---- whom to ask ---- */

static bool is_candidate(const struct cluster_member *m, const struct cluster_member *primary,
                         bool proxy)
{
        return m != primary && m->up && m->port != 0 && (!proxy || m->proxy[0] != '\0');
}

/* Each gateway has its own order of the members that are up. The primary is the last. */
static const struct cluster_member *choose(const struct snapshot *s, bool proxy, unsigned turn)
{
        const struct cluster_member *primary = cluster_leader(s);
        unsigned count = 0;
        for (unsigned i = 0; i < s->member_count; i++)
                count += is_candidate(&s->members[i], primary, proxy);
        turn %= count + 1;
        if (turn == count)
                return primary;
        uint64_t skip = (hash_xxh3(s->member_id, strlen(s->member_id)) % count + turn) % count;
        for (unsigned i = 0;; i++)
                if (is_candidate(&s->members[i], primary, proxy) && skip-- == 0)
                        return &s->members[i];
}

const struct cluster_member *cluster_gateway_proxy(const struct snapshot *s, unsigned failures)
{
        return choose(s, true, failures);
}

/* All members may have moved, so every third attempt goes to where the last join has succeeded. */
static struct rpc_peer next_peer(struct gateway *g)
{
        struct cluster *c = g->many->c;
        AUTO_SNAPSHOT const struct snapshot *s = atomic_load(&c->seq) != 0 ? cluster_pin(c) : NULL;
        if (g->failures == 0 && clock_mono_ns() > g->turned_ns + RETURN_NS)
                g->turn = 0;
        if (s != NULL && g->failures == 1 && choose(s, false, g->turn) == cluster_leader(s))
                g->turn++; /* one slow response does not bring the load to the primary */
        const struct cluster_member *m =
                s != NULL && g->failures % 3 != 2 ? choose(s, false, g->turn) : NULL;
        LOCK_SCOPE(&g->credentials);
        return m != NULL ? cluster_peer_of(m) : g->entry;
}

/* ---- one poll ---- */

static struct err *publish(struct gateway *g, const struct watch_doc *d, const struct doc *docs,
                           size_t n)
{
        struct cluster *c = g->many->c;
        struct prepared p;
        LOCK_SCOPE(&c->publish);
        AUTO_SNAPSHOT const struct snapshot *before =
                atomic_load(&c->seq) != 0 ? cluster_pin(c) : NULL;
        TRY(cluster__prepare(c, d->index, d->whole || before == NULL, docs, n, &p));
        cluster__publish(c, &p);
        g->generation = d->generation;
        if (before != NULL)
                cluster__cut_dead(g->many, before);
        rpc_client_expect(g->many->client, c->state.member_count);
        return NULL;
}

static uint64_t own_index(struct cluster *c)
{
        LOCK_SCOPE(&c->wait);
        return c->published;
}

static struct err *fetch(struct gateway *g, const struct rpc_peer *peer, uint64_t generation)
{
        AUTO_JSON json_t *j = NULL;
        AUTO_FREE struct doc *docs = NULL;
        struct watch_doc d;
        size_t n;
        uint64_t from = generation == g->generation ? own_index(g->many->c) : 0;
        TRY(cluster__watch_fetch(g->many->watch_client, peer, g->generation, from,
                                 clock_mono_ns() + FETCH_NS, &j));
        TRY(cluster__watch_decode(j, &d, &docs, &n));
        if (d.again)
                return NULL;
        if (d.generation != generation || d.index <= from)
                return err_new(ERR_UNAVAILABLE, "%s:%u has sent outdated cluster metadata",
                               peer->host, peer->port);
        TRY(publish(g, &d, docs, n));
        return cluster__gateway_follow_authority(g);
}

static struct err *check_rules(struct gateway *g, unsigned told)
{
        static const struct {
                unsigned rule;
                const char *option;
        } options[] = { { GATEWAY_TOKEN_KEY, "--token-key" },
                        { GATEWAY_MASTER_KEYS, "--s3-seal-keys" },
                        { GATEWAY_AUDIT_REQUIRED, "--audit-required" },
                        { GATEWAY_CLIENT_CERTIFICATES, "--tls-client-auth required" } };
        unsigned lacks = (atomic_fetch_or(&g->rules, told) | told) &
                         ~(g->opts.own.rules | ADOPTED_RULES | GATEWAY_AUDIT);
        for (size_t i = 0; i < ARRAY_LEN(options); i++)
                if (lacks & options[i].rule)
                        return err_new(
                                ERR_FORBIDDEN,
                                "the cluster's nodes run with %s: start the gateway with it too",
                                options[i].option);
        return lacks == 0 ? NULL
                          : err_new(ERR_FORBIDDEN, "the cluster's nodes have options that this "
                                                   "release lacks: upgrade the gateway");
}

static uint64_t number_of(const json_t *j, const char *key)
{
        return (uint64_t)json_integer_value(json_object_get(j, key));
}

static bool has_key(const uint64_t *keys, size_t n, uint64_t key)
{
        for (size_t i = 0; i < n; i++)
                if (key != 0 && keys[i] == key)
                        return true;
        return false;
}

/* A gateway that was forgotten in a change of keys would accept tokens that the nodes refuse, or fail to decrypt the
 * secrets of access keys. Each step of such a change passes, in whichever order nodes and gateways take it. */
static struct err *check_keys(struct gateway *g, const json_t *told)
{
        struct gateway_keys own;
        uint64_t token = number_of(told, "token_key"), master = number_of(told, "master_key");
        g->opts.own.keys(g->opts.own.arg, &own);
        bool lacks = number_of(told, "s3_keys") != 0 && number_of(told, "s3_keys") != own.s3;
        if (!atomic_exchange(&g->lacks_s3_keys, lacks) && lacks) /* the keys of users still work */
                log_warn(GATEWAY_LACKS_S3_KEYS);
        if (token != 0 && !has_key(own.token, ARRAY_LEN(own.token), token) &&
            !has_key(own.token, ARRAY_LEN(own.token), number_of(told, "old_token_key")))
                return err_new(ERR_FORBIDDEN, "the cluster's nodes have another --token-key: copy "
                                              "their file to the gateway");
        if (master != 0 && !has_key(own.master, ARRAY_LEN(own.master), master))
                return err_new(ERR_FORBIDDEN,
                               "--s3-seal-keys lacks the master key of the cluster's nodes: copy "
                               "their file to the gateway, and reload or start it");
        return NULL;
}

static void note_address(struct gateway *g, struct str address)
{
        LOCK_SCOPE(&g->lock);
        str_copy(g->address, sizeof(g->address), address);
}

static int64_t patience_of(const struct gateway *g)
{
        if (g->failures == 0 && g->round_trip_ns > 0)
                return MIN(MAX(FIRST_CALL_NS, 4 * g->round_trip_ns), CALL_NS);
        return g->failures < QUICK_FAILURES ? CALL_NS : SLOW_CALL_NS;
}

static struct err *poll_member(struct gateway *g, const struct rpc_peer *peer)
{
        AUTO_JSON json_t *j = NULL;
        struct many *m = g->many;
        int64_t sent_ns = clock_mono_ns();
        char target[48];
        snprintf(target, sizeof(target), "/cluster/gateway/poll?level=%u", (unsigned)FEATURE_LEVEL);
        TRY(rpc_call_json(m->beat_client, peer, "GET", target, NULL, sent_ns + patience_of(g), &j));
        g->round_trip_ns = clock_mono_ns() - sent_ns;
        uint64_t generation = number_of(j, "generation"), index = number_of(j, "index");
        if (index == 0 || generation < g->generation)
                return err_new(ERR_UNAVAILABLE, "%s:%u has outdated cluster metadata", peer->host,
                               peer->port);
        cluster__date_hear(j, sent_ns);
        cluster__clock_follow(m, (int64_t)number_of(j, "time"));
        TRY(check_rules(g, (unsigned)number_of(j, "rules")));
        TRY(check_keys(g, j));
        note_address(g, json_str(json_object_get(j, "caller")));
        for (unsigned tries = 0; generation > g->generation || own_index(m->c) < index; tries++)
                TRY(tries < 3 ? fetch(g, peer, generation)
                              : err_new(ERR_UNAVAILABLE, "the cluster metadata does not arrive"));
        if (cluster__needs_migration(m->c))
                return err_new(ERR_FORMAT,
                               "this gateway requires feature level %d: upgrade the nodes first, "
                               "and run \"orlop cluster upgrade finish\"",
                               FEATURE_LEVEL_OLDEST);
        if (number_of(j, "open") > cluster_open_epoch(m->c)) {
                cluster__gate_open(&m->c->gate, number_of(j, "open"));
                cluster__news(m->c);
        }
        cluster__gate_lease(&m->c->gate, clock_mono_ns() + READY_NS);
        return NULL;
}

static struct err *poll_once(struct gateway *g)
{
        const struct rpc_peer peer = next_peer(g);
        struct err *e = poll_member(g, &peer);
        if (e == NULL) {
                g->failures = 0;
                return NULL;
        }
        g->turn += g->failures++ % 3 != 2;
        g->turned_ns = clock_mono_ns();
        if (e->code == ERR_FORBIDDEN)
                cluster__gate_revoke(&g->many->c->gate);
        if (g->failures > QUICK_FAILURES)
                clock_sleep_ns(AGAIN_NS);
        return e;
}

/* ---- waiting for one ---- */

static void poll_locked(struct gateway *g)
{
        uint64_t number = ++g->begun;
        g->polling = true;
        mutex_unlock(&g->lock);
        AUTO_ERR struct err *e = poll_once(g);
        mutex_lock(&g->lock);
        g->polling = false;
        g->refused = err_code(e) == ERR_FORBIDDEN || err_code(e) == ERR_FORMAT;
        if (e == NULL) {
                g->succeeded = number;
                g->failing_since_ns = 0;
        } else {
                err_text(e, g->failure, sizeof(g->failure));
                g->failing_since_ns =
                        g->failing_since_ns != 0 ? g->failing_since_ns : clock_mono_ns();
        }
        cond_broadcast(&g->polled);
}

/* During a long outage, each caller waits for only one poll. */
static bool is_hopeless_locked(const struct gateway *g, uint64_t needed, int64_t now)
{
        bool has_failed = g->begun - g->polling >= needed;
        return has_failed && (g->refused || now > g->failing_since_ns + PATIENCE_NS);
}

static struct err *refresh(struct gateway *g, int64_t deadline)
{
        ASSERT_MAY_BLOCK();
        LOCK_SCOPE(&g->lock);
        for (uint64_t needed = g->begun + 1; g->succeeded < needed;) {
                int64_t now = clock_mono_ns();
                if (now >= deadline || atomic_load(&g->many->c->ending) ||
                    is_hopeless_locked(g, needed, now))
                        return err_new(ERR_UNAVAILABLE, "this gateway cannot use its cluster: %s",
                                       g->failing_since_ns != 0 ? g->failure
                                                                : "no node has responded in time");
                if (g->polling)
                        (void)cond_wait_until(&g->polled, &g->lock, deadline);
                else
                        poll_locked(g);
        }
        return NULL;
}

struct err *cluster_gateway_refresh(struct cluster *c)
{
        return refresh(c->many->gateway, clock_mono_ns() + PATIENCE_NS);
}

/* See `await` in struct many. The member that it polls may get that index a moment after the primary. */
static struct err *await_index(struct many *m, uint64_t index, int64_t deadline)
{
        for (;;) {
                TRY(refresh(m->gateway, deadline));
                if (own_index(m->c) >= index)
                        return NULL;
                clock_sleep_ns(AGAIN_NS / 10);
        }
}

unsigned cluster_gateway_rules(struct cluster *c)
{
        return atomic_load_explicit(&c->many->gateway->rules, memory_order_relaxed);
}

bool cluster_gateway_lacks_s3_keys(struct cluster *c)
{
        return atomic_load(&c->many->gateway->lacks_s3_keys);
}

struct str cluster_gateway_label(struct cluster *c)
{
        return c->many->gateway->opts.label;
}

void cluster_gateway_address(struct cluster *c, char ret[static GATEWAY_ADDRESS_SIZE])
{
        struct gateway *g = c->many->gateway;
        LOCK_SCOPE(&g->lock);
        memcpy(ret, g->address, sizeof(g->address));
}

/* ---- the task ---- */

/* A new certificate also helps after a long absence, in which the old one has expired or the CA was changed. */
static bool should_rejoin(struct gateway *g)
{
        int64_t now = clock_mono_ns();
        if (now < g->joined_ns + REJOIN_NS)
                return false;
        if (atomic_load(&g->needs_certificate) || cluster__gateway_certificate_is_old(g))
                return true;
        LOCK_SCOPE(&g->lock);
        return g->failing_since_ns != 0 && !g->refused && now > g->failing_since_ns + REJOIN_NS;
}

static struct err *poll_or_rejoin(struct gateway *g)
{
        struct err *e = refresh(g, clock_mono_ns() + CALL_NS);
        if (!should_rejoin(g))
                return e;
        bool needed = atomic_exchange(&g->needs_certificate, false);
        struct err *refusal = cluster__gateway_certify(g);
        g->joined_ns = clock_mono_ns();
        if (refusal != NULL && needed)
                atomic_store(&g->needs_certificate, true);
        return err_first(refusal, e);
}

static bool is_failing(struct gateway *g)
{
        LOCK_SCOPE(&g->lock);
        return g->failing_since_ns != 0;
}

/* A call that times out still costs its node a TLS handshake, so many idle gateways could keep a
 * slow node from recovering. Requests poll for themselves, and their success ends the pause. */
static struct err *step(void *gateway)
{
        struct gateway *g = gateway;
        int64_t began = clock_mono_ns();
        if (!is_failing(g))
                g->slow.failures = 0;
        else if (g->slow.failures > 0 && began < g->paused_until_ns)
                return TASK_SKIPPED;
        struct err *e = poll_or_rejoin(g);
        if (e != NULL && clock_mono_ns() - began >= SLOW_CALL_NS)
                g->paused_until_ns = clock_mono_ns() + backoff_next(&g->slow);
        return e;
}

struct err *cluster_gateway_start(struct cluster *c)
{
        return task_start(&c->many->local_state, "gateway", IDLE_POLL_NS, step, c->many->gateway);
}

/* ---- life ---- */

static struct err *open_clients(struct many *m)
{
        struct rpc_client_options o = {
                .tls = m->tls, .max_idle = 2, .urgent = true, .idle_timeout_ns = SILENCE_NS
        };
        if (m->client != NULL)
                return NULL;
        TRY(rpc_client_new(&(struct rpc_client_options){ .tls = m->tls, .pool = m->pool },
                           &m->client));
        TRY(rpc_client_new(&o, &m->watch_client));
        o.idle_timeout_ns = SLOW_CALL_NS;
        return rpc_client_new(&o, &m->beat_client);
}

struct err *cluster_gateway_join(struct cluster *c)
{
        struct gateway *g = c->many->gateway;
        TRY(cluster__gateway_certify(g));
        TRY(open_clients(c->many));
        struct err *e = poll_once(g);
        for (unsigned i = 0; i < QUICK_FAILURES && err_code(e) == ERR_TIMEOUT; i++) {
                err_free(e); /* a new certificate would cost the busy node far more */
                e = poll_once(g);
        }
        if (e == NULL)
                log_info("joined cluster %s as gateway %s", c->id.uuid, c->id.member);
        if (e == NULL || e->code == ERR_FORBIDDEN || e->code == ERR_FORMAT ||
            e->code == ERR_NO_MEMORY)
                return e;
        return err_recode(e, ERR_UNAVAILABLE, "get the cluster metadata");
}

struct err *cluster__gateway_open(struct cluster *c, const struct gateway_opts *o)
{
        TRY(cluster__many_new(c, o->pool));
        struct gateway *g = calloc(1, sizeof(*g));
        if (g == NULL) {
                atomic_store(&c->ending, true); /* there is nothing to stop */
                return err_static(ERR_NO_MEMORY);
        }
        g->many = c->many;
        g->opts = *o;
        g->slow = (struct backoff){ .first_ns = SLOW_CALL_NS,
                                    .max_ns = PAUSE_MAX_NS,
                                    .jitter = true };
        mutex_init(&g->credentials, "gateway.credentials", RANK_CLUSTER);
        mutex_init(&g->lock, "gateway.polls", RANK_LEAF);
        cond_init(&g->polled);
        c->many->gateway = g;
        c->many->await = await_index;
        return cluster__gateway_prepare(g);
}

void cluster__gateway_close(struct cluster *c)
{
        struct gateway *g = c->many != NULL ? c->many->gateway : NULL;
        if (g == NULL)
                return;
        cluster_stop(c);
        mutex_fini(&g->credentials);
        mutex_fini(&g->lock);
        cond_fini(&g->polled);
        explicit_bzero(g->key, sizeof(g->key));
        free(g);
        c->many->gateway = NULL;
}
