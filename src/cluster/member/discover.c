/* cluster/member/discover.c: nodes without a cluster find one, or agree on who makes it.
 *
 * Each asks everybody it knows of, again and again: POST /cluster/find {from, nonce, proof} is answered by a text and a proof
 * of it. The proofs are HMACs by a key made of the secret: it never travels, nobody tells a stranger anything, and nobody
 * believes one. A member names its cluster and the authority of that; with them the asker joins as by a token
 * (join_client.c), where the secret proves once more who it is.
 *
 * There are never two clusters, though names may resolve to a part of the nodes: who was asked remembers who asked, and tells
 * all others. A node makes the cluster if everybody it knows of has said in one round that there is none, if its own address
 * is the first of them, and if they are more than half of all. Any two who think so have asked a third one both; the
 * later of them has heard there of the earlier one, which has a cluster by now, or does not answer. */
#define LOG_FOLDER "cluster"

#include "cluster/discover.h"

#include <stdio.h>

#include "base/hash.h"
#include "base/log.h"
#include "cluster/member/join.h"
#include "os/clock.h"
#include "os/random.h"
#include "os/sock.h"
#include "os/thread.h"
#include "os/tls.h"

#define ASK_NS (3 * NS_PER_SEC)
#define FORGET_NS (60 * NS_PER_SEC) /* who is silent for so long, and in no name any more, has gone */
#define ADDRESS_MAX 272

struct known {
        char address[ADDRESS_MAX]; /* as it is told to others */
        bool answered;             /* in this round: that it has no cluster */
        bool met;                  /* it has spoken to us: others are told of it */
        int64_t heard_ns;          /* from it; before: of it */
};

struct discover {
        struct discover_opts o;
        unsigned char key[TOKEN_KEY_BYTES];
        char self[ADDRESS_MAX];
        const char *candidate; /* self, or "" */
        struct credentials cred; /* of no cluster: so that the port speaks TLS */
        struct tls_ctx *tls, *client_tls;
        struct rpc_server *rpc;
        struct rpc_client *client;
        struct http_server *server;
        char told[512]; /* last in the log */

        struct mutex lock;
        struct known known[DISCOVER_NODES_MAX]; /* guarded by lock; the first is this node */
        unsigned n;
        bool decided; /* guarded by lock: this node makes the cluster */
};

/* ---- answering ---- */

/* Remembers a node. Null: there are too many. */
static struct known *note(struct discover *d, struct str address)
{
        for (unsigned i = 0; i < d->n; i++)
                if (str_eq(address, str_of(d->known[i].address)))
                        return &d->known[i];
        if (d->n == DISCOVER_NODES_MAX || address.n == 0 || address.n >= ADDRESS_MAX)
                return NULL;
        struct known *k = &d->known[d->n++];
        *k = (struct known){ .heard_ns = clock_mono_ns() };
        str_copy(k->address, sizeof(k->address), address);
        return k;
}

static void meet(struct known *k)
{
        if (!k)
                return;
        k->met = true;
        k->heard_ns = clock_mono_ns();
}

static struct err *find_newcomer(struct rpc_req *rq)
{
        struct discover *d = rq->ctx;
        AUTO_JSON json_t *j = NULL;
        struct str from, nonce;
        TRY(cluster__find_question(rq, d->key, &j, &from, &nonce));
        json_t *known = json_array();
        mutex_lock(&d->lock);
        bool decided = d->decided;
        meet(note(d, from));
        for (unsigned i = 0; i < d->n; i++)
                if (d->known[i].met)
                        json_array_append_new(known, json_string(d->known[i].address));
        mutex_unlock(&d->lock);
        if (decided) {
                json_decref(known);
                return err_new(ERR_UNAVAILABLE, "this node is about to create the cluster");
        }
        return cluster__find_answer(rq, d->key, nonce, json_pack("{s:s, s:o}", "self", d->candidate, "known", known));
}

static const struct rpc_route routes[] = {
        { .method = "POST", .path = "/cluster/find", .anonymous = true, .cls = POOL_CONTROL, .handle = find_newcomer },
        { .method = NULL },
};

/* ---- asking ---- */

struct round {
        struct rpc_fan calls[2 * DISCOVER_NODES_MAX];
        unsigned n, silent;
        char cluster[CLUSTER_UUID_MAX + 1], authority[65];
        struct rpc_peer members[TOKEN_ADDRESSES];
        unsigned member_count;
        char why[256]; /* one that did not answer, and why */
};

static void miss(struct round *r, struct err *e)
{
        if (!r->silent++)
                err_text(e, r->why, sizeof(r->why));
        err_free(e);
}

static void add_call(struct round *r, struct str address)
{
        struct rpc_peer peer = { .port = 0 };
        struct err *e = cluster__address_parse(address, &peer);
        if (e)
                miss(r, e);
        for (unsigned i = 0; !e && i < r->n; i++)
                if (r->calls[i].peer.port == peer.port && !strcmp(r->calls[i].peer.host, peer.host))
                        return;
        if (!e && r->n < ARRAY_LEN(r->calls))
                r->calls[r->n++].peer = peer;
}

/* Every address of every name, and everybody else this node has heard of. */
static void whom_to_ask(struct discover *d, struct round *r)
{
        for (struct str rest = d->o.names; rest.n > 0;) {
                char list[DISCOVER_NODES_MAX][64];
                unsigned n = 0;
                struct err *e = sock_resolve(str_trim(str_cut(&rest, ',')), DISCOVER_NODES_MAX, list, &n);
                if (e)
                        miss(r, e);
                for (unsigned i = 0; i < n; i++)
                        add_call(r, str_of(list[i]));
        }
        LOCK_SCOPE(&d->lock);
        for (unsigned i = 1; i < d->n;) {
                struct known *k = &d->known[i];
                k->answered = false;
                if (clock_mono_ns() - k->heard_ns > FORGET_NS) {
                        *k = d->known[--d->n];
                        continue;
                }
                add_call(r, str_of(k->address));
                i++;
        }
}

static struct err *take_member(struct round *r, const struct rpc_peer *at, struct str cluster, struct str authority)
{
        if (!r->cluster[0]) {
                str_copy(r->cluster, sizeof(r->cluster), cluster);
                str_copy(r->authority, sizeof(r->authority), authority);
        }
        if (!str_eq(cluster, str_of(r->cluster)))
                return err_new(ERR_FOREIGN, "two clusters have this join secret: %s, and " STR_FMT " at %s:%u", r->cluster,
                               STR_ARG(cluster), at->host, at->port);
        if (r->member_count < TOKEN_ADDRESSES)
                r->members[r->member_count++] = *at;
        return NULL;
}

static struct err *take_answer(struct discover *d, struct round *r, const struct rpc_fan *call, struct str nonce)
{
        AUTO_JSON json_t *j = NULL, *said = NULL;
        TRY(json_parse(buf_str(&call->body), RPC_JSON_MAX, &j));
        struct str text = json_str(json_object_get(j, "said"));
        if (!cluster__find_is_proof(d->key, "found", nonce, text, json_str(json_object_get(j, "proof"))))
                return err_new(ERR_FORBIDDEN, "%s:%u has a different join secret", call->peer.host, call->peer.port);
        TRY(json_parse(text, RPC_JSON_MAX, &said));
        struct str cluster = json_str(json_object_get(said, "cluster"));
        if (cluster.n > 0)
                return take_member(r, &call->peer, cluster, json_str(json_object_get(said, "authority")));
        size_t i;
        json_t *other;
        struct str self = json_str(json_object_get(said, "self"));
        if (self.n == 0)
                return NULL;
        LOCK_SCOPE(&d->lock);
        struct known *k = note(d, self);
        if (!k)
                return err_new(ERR_TOO_LARGE, "more than %d nodes without a cluster", DISCOVER_NODES_MAX);
        k->answered = true;
        meet(k);
        json_array_foreach(json_object_get(said, "known"), i, other)
                note(d, json_str(other));
        return NULL;
}

static struct err *ask_everybody(struct discover *d, struct round *r)
{
        char nonce[33], proof[PROOF_MAX];
        struct err *foreign = NULL;
        random_id(nonce, 32);
        cluster__find_prove(d->key, "find", str_of(nonce), str_of(d->candidate), proof);
        AUTO_BUF struct buf body = BUF_INIT;
        buf_printf(&body, "{\"from\": \"%s\", \"nonce\": \"%s\", \"proof\": \"%s\"}", d->candidate, nonce, proof);
        TRY(buf_err(&body));
        for (unsigned i = 0; i < r->n; i++)
                r->calls[i].rq = (struct rpc_request){ .method = "POST", .target = STR("/cluster/find"), .body = buf_str(&body) };
        rpc_fanout(d->client, r->calls, r->n, clock_mono_ns() + ASK_NS);
        for (unsigned i = 0; i < r->n; i++) {
                struct rpc_fan *f = &r->calls[i];
                struct err *e = f->err ? f->err : take_answer(d, r, f, str_of(nonce));
                buf_fini(&f->body);
                if (err_code(e) == ERR_FOREIGN)
                        foreign = err_first(foreign, e);
                else if (e)
                        miss(r, e);
        }
        return foreign;
}

/* Whether this node makes the cluster. In the same moment it stops to say that there is none. */
static bool decide(struct discover *d, const struct round *r, unsigned *ret_here)
{
        LOCK_SCOPE(&d->lock);
        bool all = r->silent == 0, first = !d->o.joins_only;
        *ret_here = first;
        for (unsigned i = 1; i < d->n; i++) {
                all = all && d->known[i].answered;
                first = first && strcmp(d->self, d->known[i].address) < 0;
                *ret_here += d->known[i].answered;
        }
        d->decided = all && first && *ret_here >= d->o.expect;
        return d->decided;
}

static void tell(struct discover *d, const struct round *r, unsigned here)
{
        char text[sizeof(d->told)];
        snprintf(text, sizeof(text), "there is no cluster yet; found %u of at least %u nodes%s%s", here, d->o.expect,
                 r->silent ? "; waiting for others: " : "", r->why);
        if (strcmp(text, d->told) != 0)
                log_info("%s", text);
        str_copy(d->told, sizeof(d->told), str_of(text));
}

struct err *discover_round(struct discover *d, bool *ret_done, struct buf *ret_token)
{
        unsigned here;
        struct round *r = calloc(1, sizeof(*r));
        if (!r)
                return err_static(ERR_NO_MEMORY);
        whom_to_ask(d, r);
        struct err *e = ask_everybody(d, r);
        *ret_done = !e && (r->cluster[0] || decide(d, r, &here));
        if (!e && r->cluster[0])
                e = cluster__token_text(r->cluster, r->authority, TOKEN_OF_SECRET, d->o.secret, r->members, r->member_count,
                                        ret_token);
        else if (!e && !*ret_done)
                tell(d, r, here);
        free(r);
        return e;
}

/* ---- life ---- */

struct err *discover_check_names(struct str names)
{
        while (names.n > 0) {
                struct str one = str_trim(str_cut(&names, ',')), host;
                uint16_t port = 0;
                struct err *e = sock_split_address(one, &host, &port);
                if (e || !host.n || !port)
                        return err_first(err_new(ERR_INVALID, "--discover " STR_FMT ": expecting NAME:PORT", STR_ARG(one)), e);
        }
        return NULL;
}

static struct err *listen_and_ask(struct discover *d)
{
        const struct identity nobody = { .uuid = "none", .member = "newcomer" };
        TRY(cluster__credentials_found(&nobody, &d->cred));
        const struct tls_pem pem = { d->cred.cert, d->cred.key, d->cred.ca };
        TRY(tls_mutual_server_new(&pem, &d->tls));
        TRY(tls_client_new(NULL, true, &d->client_tls));
        const struct rpc_client_options co = { .tls = d->client_tls, .pool = d->o.pool };
        TRY(rpc_client_new(&co, &d->client));
        TRY(rpc_server_new(&d->rpc));
        TRY(rpc_server_add(d->rpc, routes, d));
        const struct http_listener l = { .address = d->o.listen, .tls = d->tls, .internal = true, .app = rpc_server_app(d->rpc) };
        const struct http_server_options so = { .listeners = &l, .nlisteners = 1, .loops = 1, .pool = d->o.pool };
        TRY(http_server_new(&so, &d->server));
        return http_server_start(d->server);
}

struct err *discover_new(const struct discover_opts *o, struct discover **ret)
{
        if (o->secret.n < DISCOVER_SECRET_MIN)
                return err_new(ERR_INVALID, "the join secret is shorter than %d characters", DISCOVER_SECRET_MIN);
        TRY(discover_check_names(o->names));
        struct discover *d = calloc(1, sizeof(*d));
        if (!d)
                return err_static(ERR_NO_MEMORY);
        d->o = *o;
        mutex_init(&d->lock, "cluster.discover", RANK_LEAF);
        cluster__find_key(o->secret, d->key);
        bool v6 = strchr(o->host, ':') != NULL;
        snprintf(d->self, sizeof(d->self), "%s%.255s%s:%u", v6 ? "[" : "", o->host, v6 ? "]" : "", o->port);
        d->candidate = o->joins_only ? "" : d->self;
        note(d, str_of(d->self));
        struct err *e = listen_and_ask(d);
        if (e) {
                discover_free(d);
                return e;
        }
        *ret = d;
        return NULL;
}

void discover_free(struct discover *d)
{
        if (!d)
                return;
        if (d->server) {
                http_server_stop(d->server, clock_mono_ns() + NS_PER_SEC);
                http_server_free(d->server);
        }
        rpc_client_free(d->client);
        rpc_server_free(d->rpc);
        tls_ctx_free(d->tls);
        tls_ctx_free(d->client_tls);
        cluster__credentials_fini(&d->cred);
        mutex_fini(&d->lock);
        free(d);
}
