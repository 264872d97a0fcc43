/* cluster/member/gateway_join.c: how a gateway gets its certificate, at its start and whenever it needs a new one.
 *
 * A token outlives CAs, so it does not pin one. The gateway and the proxy prove to each other that they have the
 * token's key instead. Nothing secret is sent. */
#define LOG_FOLDER "cluster"
#include "cluster/member/gateway.h"

#include "base/log.h"
#include "cluster/discover.h"
#include "cluster/member/date.h"
#include "os/clock.h"
#include "os/date.h"
#include "os/random.h"
#include "os/sock.h"
#include "os/tls.h"

#include <stdio.h>
#include <stdlib.h>

#define CALL_NS (5 * NS_PER_SEC)
#define CANDIDATES_MAX 64u

/* ---- the options ---- */

static struct err *take_token(struct gateway *g, unsigned char ret_key[static TOKEN_KEY_BYTES])
{
        AUTO_ARENA struct arena a;
        AUTO_JSON json_t *j = NULL;
        struct join_token t;
        struct identity *id = &g->many->c->id;
        arena_init(&a, 4096, 1 << 20);
        TRY(cluster__token_parse(&a, str_of(g->opts.token), &j, &t));
        if (!str_starts(t.id, STR(TOKEN_OF_GATEWAYS)))
                return err_new(ERR_INVALID, "this join token is for nodes: create one with \"orlop "
                                            "cluster token --role gateway\"");
        if (!str_copy(g->token_id, sizeof(g->token_id),
                      str_skip(t.id, strlen(TOKEN_OF_GATEWAYS))) ||
            !id_check(str_of(g->token_id)))
                return err_new(ERR_INVALID, "the join token is damaged");
        str_copy(id->uuid, sizeof(id->uuid), t.cluster);
        for (size_t i = 0; i < MIN(json_array_size(t.addresses), ARRAY_LEN(g->addresses)); i++)
                g->address_count += cluster__leader_told(json_array_get(t.addresses, i),
                                                         &g->addresses[g->address_count]);
        cluster__token_key(t.secret, ret_key);
        return NULL;
}

struct err *cluster__gateway_prepare(struct gateway *g)
{
        struct identity *id = &g->many->c->id;
        unsigned char token_key[TOKEN_KEY_BYTES];
        char random[9];
        for (struct str rest = g->opts.names; rest.n > 0;)
                TRY_WRAP(cluster__address_parse(str_trim(str_cut(&rest, ',')),
                                                &(struct rpc_peer){ .port = 0 }),
                         "--discover");
        if (g->opts.token != NULL) {
                TRY(take_token(g, token_key));
        } else {
                str_copy(g->token_id, sizeof(g->token_id), STR(TOKEN_OF_SECRET));
                cluster__token_key(g->opts.secret, token_key);
        }
        cluster__gateway_key(token_key, g->key);
        random_id(random, sizeof(random) - 1);
        snprintf(id->member, sizeof(id->member), GATEWAY_ID_PREFIX "%s-%s", g->token_id, random);
        return NULL;
}

/* ---- one round of attempts ---- */

struct round {
        struct gateway *gateway;
        struct tls_ctx *tls;
        struct rpc_client *client;
        char *key, *csr;
        struct rpc_peer candidates[CANDIDATES_MAX];
        unsigned count;
        struct err *refusal, *failure; /* the first of each kind */
};

static void add_candidate(struct round *r, struct rpc_peer peer)
{
        for (unsigned i = 0; i < r->count; i++)
                if (r->candidates[i].port == peer.port &&
                    strcmp(r->candidates[i].host, peer.host) == 0)
                        return;
        peer.id[0] = '\0';
        if (r->count < CANDIDATES_MAX)
                r->candidates[r->count++] = peer;
}

static struct err *add_name(struct round *r, struct str name)
{
        char addresses[CANDIDATES_MAX][64];
        unsigned n = 0;
        TRY(sock_resolve(name, CANDIDATES_MAX, addresses, &n));
        for (unsigned i = 0; i < n; i++) {
                struct rpc_peer peer = { .port = 0 };
                TRY(cluster__address_parse(str_of(addresses[i]), &peer));
                add_candidate(r, peer);
        }
        return NULL;
}

static void find_candidates(struct round *r)
{
        struct gateway *g = r->gateway;
        struct cluster *c = g->many->c;
        AUTO_SNAPSHOT const struct snapshot *s = atomic_load(&c->seq) != 0 ? cluster_pin(c) : NULL;
        for (struct str rest = g->opts.names; rest.n > 0;)
                r->failure = err_first(r->failure, add_name(r, str_trim(str_cut(&rest, ','))));
        for (unsigned i = 0; i < g->address_count; i++)
                add_candidate(r, g->addresses[i]);
        for (unsigned i = 0; s != NULL && i < s->member_count; i++)
                if (s->members[i].proxy[0] != '\0')
                        add_candidate(r, cluster_peer_of(&s->members[i]));
        for (unsigned i = r->count; i > 1;
             i--) { /* gateways that start together use different proxies */
                struct rpc_peer *other = &r->candidates[random_u64() % i],
                                last = r->candidates[i - 1];
                r->candidates[i - 1] = *other;
                *other = last;
        }
}

static struct err *write_question(const struct round *r, struct str nonce, struct buf *ret)
{
        AUTO_BUF struct buf request = BUF_INIT;
        char proof[PROOF_MAX];
        struct json_w w;
        buf_printf(&request, "%s %s", r->gateway->many->c->id.member, r->csr);
        TRY(buf_err(&request));
        cluster__find_prove(r->gateway->key, "find", nonce, buf_str(&request), proof);
        jw_init(&w, ret, false);
        jw_object(&w, NULL);
        jw_str(&w, "from", buf_str(&request));
        jw_str(&w, "nonce", nonce);
        jw_cstr(&w, "proof", proof);
        jw_object_end(&w);
        return buf_err(ret);
}

static struct err *ask(struct round *r, const struct rpc_peer *peer, json_t **ret)
{
        AUTO_BUF struct buf question = BUF_INIT, body = BUF_INIT;
        AUTO_JSON json_t *extra = NULL, *response = NULL;
        struct rpc_peer primary;
        char nonce[33], target[64];
        random_id(nonce, sizeof(nonce) - 1);
        TRY(write_question(r, str_of(nonce), &question));
        snprintf(target, sizeof(target), "/cluster/gateway/join?token=%s", r->gateway->token_id);
        const struct rpc_request rq = { .method = "POST",
                                        .target = str_of(target),
                                        .body = buf_str(&question),
                                        .deadline_ns = clock_mono_ns() + CALL_NS,
                                        .ret_extra = &extra };
        struct err *e = rpc_call_with(r->client, peer, &rq, &body);
        if (cluster__leader_told(extra, &primary)) /* by a target */
                add_candidate(r, primary);
        TRY(e);
        TRY(json_parse(buf_str(&body), RPC_JSON_MAX, &response));
        struct str said = json_str(json_object_get(response, "said"));
        if (!cluster__find_is_proof(r->gateway->key, "found", str_of(nonce), said,
                                    json_str(json_object_get(response, "proof"))))
                return err_new(ERR_FORBIDDEN, "%s:%u does not know the join token or secret",
                               peer->host, peer->port);
        return json_parse(said, RPC_JSON_MAX, ret);
}

static struct err *take_credentials(struct round *r, const struct rpc_peer *from,
                                    const json_t *said)
{
        struct gateway *g = r->gateway;
        struct many *m = g->many;
        struct str uuid = json_str(json_object_get(said, "cluster"));
        struct credentials next = { .ca = str_dup(json_str(json_object_get(said, "ca"))),
                                    .cert = str_dup(json_str(json_object_get(said, "certificate"))),
                                    .key = str_dup(str_of(r->key)) };
        struct err *e = next.ca != NULL && next.cert != NULL && next.key != NULL
                                ? NULL
                                : err_static(ERR_NO_MEMORY);
        if (m->c->id.uuid[0] == '\0')
                str_copy(m->c->id.uuid, sizeof(m->c->id.uuid), uuid);
        if (e == NULL && !str_eq(uuid, str_of(m->c->id.uuid)))
                e = err_new(ERR_FOREIGN, "%s:%u belongs to cluster " STR_FMT ", not to %s",
                            from->host, from->port, STR_ARG(uuid), m->c->id.uuid);
        if (e != NULL) {
                cluster__credentials_fini(&next);
                return e;
        }
        LOCK_SCOPE(&g->credentials);
        cluster__credentials_fini(&m->cred);
        m->cred = next;
        g->entry = *from;
        return cluster__credentials_use(m);
}

static struct err *try_candidate(struct round *r, struct rpc_peer peer)
{
        AUTO_JSON json_t *said = NULL;
        int64_t sent_ns = clock_mono_ns();
        TRY(ask(r, &peer, &said));
        TRY(take_credentials(r, &peer, said));
        cluster__date_hear(
                said,
                sent_ns); /* certificates are judged by the cluster's date, not by this machine's clock */
        return NULL;
}

static struct err *try_all(struct round *r)
{
        struct cluster *c = r->gateway->many->c;
        TRY(pki_request_new(c->id.member, &r->key, &r->csr));
        TRY(tls_client_new(NULL, true, &r->tls));
        TRY(rpc_client_new(&(struct rpc_client_options){ .tls = r->tls }, &r->client));
        find_candidates(r);
        for (unsigned i = 0; i < r->count && !atomic_load(&c->ending); i++) {
                struct err *e = try_candidate(r, r->candidates[i]);
                if (e == NULL)
                        return NULL;
                bool refused = e->code == ERR_FORBIDDEN || e->code == ERR_UNSUPPORTED ||
                               e->code == ERR_FOREIGN;
                struct err **first = refused ? &r->refusal : &r->failure;
                *first = err_first(*first, e);
        }
        struct err **result = r->refusal != NULL ? &r->refusal : &r->failure, *e = *result;
        *result = NULL;
        if (result == &r->refusal)
                return e;
        return e != NULL ? err_recode(e, ERR_UNAVAILABLE, "no proxy responds")
                         : err_new(ERR_UNAVAILABLE, "no proxy was found");
}

struct err *cluster__gateway_certify(struct gateway *g)
{
        struct round *r = calloc(1, sizeof(*r));
        if (r == NULL)
                return err_static(ERR_NO_MEMORY);
        r->gateway = g;
        struct err *e = try_all(r);
        rpc_client_free(r->client);
        tls_ctx_free(r->tls);
        pki_secret_free(r->key);
        free(r->csr);
        err_free(r->refusal);
        err_free(r->failure);
        free(r);
        return e;
}

/* ---- later ---- */

struct err *cluster__gateway_follow_authority(struct gateway *g)
{
        AUTO_JSON json_t *doc = NULL;
        AUTO_BUF struct buf trusted = BUF_INIT;
        struct many *m = g->many;
        uint64_t index;
        TRY(cluster__authority_get(m->c, &doc, &index));
        if (index == g->authority)
                return NULL;
        TRY(cluster__authority_trusted(doc, &trusted));
        const char *signer = json_string_value(json_object_get(doc, "certificate"));
        char *ca = str_dup(buf_str(&trusted));
        if (ca == NULL)
                return err_static(ERR_NO_MEMORY);
        LOCK_SCOPE(&g->credentials);
        free(m->cred.ca);
        m->cred.ca = ca;
        TRY(cluster__credentials_use(m));
        g->authority = index;
        AUTO_ERR struct err *foreign = pki_verify(signer != NULL ? signer : "", m->cred.cert);
        if (foreign != NULL)
                atomic_store(&g->needs_certificate, true);
        return NULL;
}

bool cluster__gateway_certificate_is_old(struct gateway *g)
{
        return tls_ctx_ends_s(g->many->tls) - date_now_ns() / NS_PER_SEC < CERT_LIFE_S / 3;
}
