/* cluster/member/join.c: how a process becomes a member: the leader's side. POST /cluster/hello gives a nonce, POST /cluster/join
 * takes {request, nonce, proof}: proof is HMAC-SHA256 by the token's key over nonce and request, so that the secret never
 * travels and a request can neither be changed nor used by another. The joiner has pinned the authority by the token.
 * POST /cluster/renew gives a member a new certificate.
 *
 * A use of a token is consumed by the same command that writes the member down. Refusals are logged and counted.
 * The response may come too late, so that command also leaves a receipt. With it, the same token admits a node at the
 * same address in place of that member, until the member has been up. */
#define LOG_FOLDER "cluster"

#include "base/hash.h"
#include "base/log.h"
#include "cluster/date.h"
#include "cluster/gateway.h"
#include "cluster/member/join.h"
#include "cluster/state/change_frame.h"
#include "cluster/state/instance.h"
#include "cluster/state/state.h"
#include "cluster/state/weights.h"
#include "os/clock.h"
#include "os/date.h"
#include "os/random.h"

#include <stdio.h>

#define NONCE_NS (60 * NS_PER_SEC)

/* ---- tokens ---- */

static struct err *token_text(struct many *m, const char *id, const char *secret, struct buf *ret)
{
        struct rpc_peer at[TOKEN_ADDRESSES];
        char fingerprint[65];
        unsigned n = 0;
        AUTO_BUF struct buf ca = BUF_INIT;
        TRY(cluster__authority_text(m->c, &ca));
        TRY(pki_fingerprint(buf_cstr(&ca), fingerprint));
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(m->c);
        for (unsigned i = 0; i < s->member_count && n < TOKEN_ADDRESSES; i++)
                if (s->members[i].proxy[0] && s->members[i].port)
                        at[n++] = cluster_peer_of(&s->members[i]);
        return cluster__token_text(m->c->id.uuid, fingerprint, id, str_of(secret), at, n, ret);
}

struct err *cluster__token_new(struct cluster *c, const char *id, int64_t expires_ns, unsigned uses, struct buf *ret_text)
{
        struct many *m = c->many;
        if (!m)
                return err_new(ERR_INVALID, "this node has no cluster port: restart it with --cluster-listen "
                                            "ADDRESS:9080, so that other nodes can join");
        char secret[33], key[32], hex[2 * TOKEN_KEY_BYTES + 1];
        unsigned char k[TOKEN_KEY_BYTES];
        AUTO_BUF struct buf sealed = BUF_INIT, doc = BUF_INIT;
        struct json_w w;
        AUTO_CHANGE struct change ch = { .c = NULL };
        random_id(secret, 32);
        cluster__token_key(str_of(secret), k);
        str_to_hex(k, sizeof(k), hex);
        TRY(cluster__change_begin(c, &ch));
        TRY(pki_seal(m->cred.voter_key, str_of(hex), &sealed));
        jw_init(&w, &doc, false);
        jw_object(&w, NULL);
        jw_str(&w, "key", buf_str(&sealed));
        jw_i64s(&w, "expires", expires_ns);
        jw_int(&w, "uses", uses);
        jw_object_end(&w);
        TRY(buf_err(&doc));
        snprintf(key, sizeof(key), "join/%s", id);
        TRY(cluster__docs_put(&ch.next.docs, str_of(key), buf_str(&doc), 0));
        TRY(cluster__change_commit(&ch));
        return token_text(m, id, secret, ret_text);
}

struct err *cluster_token_new(struct cluster *c, int64_t ttl_ns, unsigned uses, struct buf *ret_text)
{
        char id[13];
        if (ttl_ns <= 0 || uses == 0 || uses > 1000)
                return err_new(ERR_INVALID, "a join token requires a lifetime above 0, and 1 to 1000 uses");
        random_id(id, sizeof(id) - 1);
        return cluster__token_new(c, id, date_now_ns() + ttl_ns, uses, ret_text);
}

struct token_doc {
        struct str key;
        int64_t expires, uses;
};

static struct err *token_decode(const json_t *j, struct token_doc *ret)
{
        static const struct json_field fields[] = {
                JSON_FIELD(struct token_doc, "key", JSON_F_STR, key),
                JSON_FIELD(struct token_doc, "expires", JSON_F_I64S, expires),
                JSON_FIELD(struct token_doc, "uses", JSON_F_INT, uses),
        };
        return json_decode(j, fields, ARRAY_LEN(fields), true, "token", ret);
}

struct err *cluster__token_doc_key(struct many *m, struct str doc, unsigned char ret[static TOKEN_KEY_BYTES])
{
        AUTO_JSON json_t *j = NULL;
        AUTO_BUF struct buf plain = BUF_INIT;
        TRY(json_parse(doc, DOC_BODY_MAX, &j));
        TRY(pki_unseal(m->cred.voter_key, json_str(json_object_get(j, "key")), &plain));
        return str_from_hex(buf_str(&plain), ret, TOKEN_KEY_BYTES) ? NULL : err_new(ERR_MALFORMED, "join token");
}

struct token_sweep {
        struct cluster *c;
        int64_t before_ns;
};

static struct err *sweep_token(void *arg, struct str key, struct str body)
{
        const struct token_sweep *s = arg;
        AUTO_JSON json_t *j = NULL;
        AUTO_CHANGE struct change ch = { .c = NULL };
        struct token_doc d = { .uses = 0 };
        TRY(json_parse(body, DOC_BODY_MAX, &j));
        TRY(token_decode(j, &d));
        if (d.expires >= s->before_ns)
                return NULL;
        TRY(cluster__change_begin(s->c, &ch));
        TRY(cluster__docs_put(&ch.next.docs, key, STR_NONE, 0));
        return cluster__change_commit(&ch);
}

struct err *cluster_join_tokens_sweep(struct cluster *c, int64_t before_ns)
{
        return cluster_doc_each(c, STR("join/"), sweep_token, &(struct token_sweep){ c, before_ns });
}

static struct err *proof_check(const unsigned char key[static TOKEN_KEY_BYTES], struct str nonce, struct str request,
                               struct str proof)
{
        char want[2 * HASH_SHA256_BYTES + 1];
        cluster__token_proof(key, nonce, request, want);
        return proof.n == sizeof(want) - 1 && hash_equal_ct(proof.p, want, proof.n) ?
                       NULL : err_new(ERR_FORBIDDEN, "the join token is forged");
}

/* The secret that all nodes have lets in as often as it is wanted. */
static struct err *secret_use(const struct many *m, struct str nonce, struct str request, struct str proof)
{
        unsigned char k[TOKEN_KEY_BYTES];
        if (!m->join_secret.n)
                return err_new(ERR_FORBIDDEN, "the primary was started without --join-secret");
        cluster__token_key(m->join_secret, k);
        return proof_check(k, nonce, request, proof);
}

static struct err *token_put(struct state *s, const char *key, const struct token_doc *d, int64_t uses)
{
        AUTO_BUF struct buf next = BUF_INIT;
        struct json_w w;
        jw_init(&w, &next, false);
        jw_object(&w, NULL);
        jw_str(&w, "key", d->key);
        jw_i64s(&w, "expires", d->expires);
        jw_int(&w, "uses", uses);
        jw_object_end(&w);
        TRY(buf_err(&next));
        return cluster__docs_put(&s->docs, str_of(key), buf_str(&next), 0);
}

/* The member at the same address that has joined, but has never been up, or null. */
static const struct member *unfinished_join(const struct state *s, const struct member *new)
{
        for (const struct member *x = s->members; x < s->members + s->member_count; x++)
                if (!x->m.up && x->since == 0 && x->m.down_ns == x->m.joined_ns && x->m.port == new->m.port &&
                    strcmp(x->m.host, new->m.host) == 0)
                        return x;
        return NULL;
}

/* Takes one use of the token out of the state, or the receipt of the member `earlier` (may be empty), if the proof is right. */
static struct err *token_use(struct many *m, struct state *s, struct str id, struct str nonce, struct str request,
                             struct str proof, const char *earlier, const char *member)
{
        char key[64], receipt[sizeof(key) + NODE_ID_MAX + 1];
        unsigned char k[TOKEN_KEY_BYTES];
        AUTO_JSON json_t *j = NULL;
        struct token_doc d = { .uses = 0 };
        if (str_eq(id, STR(TOKEN_OF_SECRET)))
                return secret_use(m, nonce, request, proof);
        if (str_starts(id, STR(TOKEN_OF_GATEWAYS)))
                return err_new(ERR_FORBIDDEN, "this join token admits only gateways: add --role gateway, or create a token for nodes");
        snprintf(key, sizeof(key), "join/%.*s", (int)MIN(id.n, (size_t)32), id.p ? id.p : "");
        snprintf(receipt, sizeof(receipt), "%s/%s", key, earlier);
        bool repeats = cluster__docs_get(&s->docs, str_of(receipt)) != NULL;
        const struct doc_ref *doc = cluster__docs_get(&s->docs, str_of(repeats ? receipt : key));
        if (!doc || strchr(key + strlen("join/"), '/')) /* a receipt is no token */
                return err_new(ERR_FORBIDDEN, "the join token is not known, or used up");
        TRY(json_parse(doc->body, DOC_BODY_MAX, &j));
        TRY(token_decode(j, &d));
        TRY(cluster__token_doc_key(m, doc->body, k));
        TRY(proof_check(k, nonce, request, proof));
        if (date_now_ns() > d.expires)
                return err_new(ERR_FORBIDDEN, "the join token has expired");
        if (d.uses > 1)
                TRY(token_put(s, key, &d, d.uses - 1));
        else
                TRY(cluster__docs_put(&s->docs, str_of(repeats ? receipt : key), STR_NONE, 0));
        snprintf(receipt, sizeof(receipt), "%s/%s", key, member);
        return token_put(s, receipt, &d, 0);
}

/* ---- nonces: the time, and our mark on it; no memory of them is needed ---- */

static void nonce_mark(const struct many *m, const char *time, char ret[static 2 * HASH_SHA256_BYTES + 1])
{
        unsigned char mac[HASH_SHA256_BYTES];
        hash_hmac_sha256(m->nonce_key, sizeof(m->nonce_key), time, strlen(time), mac);
        str_to_hex(mac, sizeof(mac), ret);
}

static bool nonce_is_ours(const struct many *m, struct str nonce)
{
        char time[24], mark[2 * HASH_SHA256_BYTES + 1];
        struct str rest = nonce, t = str_cut(&rest, '.');
        int64_t then, now = clock_mono_ns();
        if (!str_copy(time, sizeof(time), t) || !str_i64(t, &then) || then > now || now - then > NONCE_NS)
                return false;
        nonce_mark(m, time, mark);
        return rest.n == sizeof(mark) - 1 && hash_equal_ct(rest.p, mark, rest.n);
}

static struct err *handle_hello(struct rpc_req *rq)
{
        struct many *m = rq->ctx;
        char time[24], mark[2 * HASH_SHA256_BYTES + 1], nonce[24 + sizeof(mark)];
        if (!cluster__many_leads(m))
                return cluster__not_leader(m, rq);
        snprintf(time, sizeof(time), "%lld", (long long)clock_mono_ns());
        nonce_mark(m, time, mark);
        snprintf(nonce, sizeof(nonce), "%s.%s", time, mark);
        return rpc_reply_json(rq, json_pack("{s:s, s:s}", "cluster", m->c->id.uuid, "nonce", nonce));
}

/* ---- joining ---- */

struct join_doc {
        struct str request, nonce, proof;
};
struct request_doc {
        struct str cluster, token, member, csr;
        const json_t *self;
};

static struct err *ids_are_free(const struct state *s, const struct member *new)
{
        const char *ids[] = { new->m.id, new->m.proxy, new->m.target };
        if (cluster_id_is_gateway(new->m.id))
                return err_new(ERR_FORBIDDEN, "the ID %s is that of a gateway", new->m.id);
        for (unsigned i = 0; i < ARRAY_LEN(ids); i++)
                if (cluster__state_member_of(s, str_of(ids[i])))
                        return err_new(ERR_FORBIDDEN, "a node with the ID %s already exists", ids[i]);
        for (unsigned i = 0; i < s->member_count; i++)
                if (s->members[i].voter_id == new->voter_id)
                        return err_new(ERR_FORBIDDEN, "a node with this voter ID already exists");
        return NULL;
}

/* A lost target that is back, empty, would look like one that has converted its objects. Their old slices would be ignored. */
static struct err *check_conversions(const struct state *s, const char *target)
{
        const struct bucket *b = cluster__buckets_coded(&s->buckets, 0);
        for (size_t i = 1; b != NULL && b->coding.id == 0; i++)
                b = cluster__buckets_coded(&s->buckets, i);
        for (unsigned i = 0; b != NULL && i < s->epochs.earlier_count; i++) {
                const struct epoch_set *set = &s->epochs.earlier[i];
                for (const struct epoch_target *t = set->targets; t < set->targets + set->n; t++)
                        if (!t->departed && strcmp(t->id, target) == 0)
                                return err_new(ERR_CONFLICT, "the objects of the lost target %s are still being rebuilt from the old "
                                               "slices of bucket %s: join again when the rebalance is complete", target, b->bck.name);
        }
        return NULL;
}

/* A target with fewer disks than a bucket wants copies could neither take its part of the bucket nor serve it. */
static struct err *disks_suffice(const struct state *s, uint64_t disks)
{
        for (size_t i = 0; disks && i < s->buckets.n; i++) {
                const struct bucket *b = cluster__buckets_at(&s->buckets, i);
                if (b->props.mirror.enabled && (uint64_t)b->props.mirror.copies > disks)
                        return err_new(ERR_INVALID,
                                       "bucket %s requires %lld copies on different disks, and the joining "
                                       "node has %llu: give it more directories, or lower mirror.copies",
                                       b->bck.name, (long long)b->props.mirror.copies, (unsigned long long)disks);
        }
        return NULL;
}

/* Who joins and is refused its own start afterwards would stay as a member that is down. */
static struct err *asks_clients(const struct state *s, struct str needs)
{
        bool found;
        size_t i = cluster__docs_find(&s->docs, needs, &found);
        if (!needs.p || config_bool_at(s->config->c, CONFIG_O_AUTH_CLIENT_AUTH_REQUIRED) ||
            (needs.n && cluster__docs_under(&s->docs, i, needs)))
                return NULL;
        return err_new(ERR_FORBIDDEN, "the node would serve this cluster beyond loopback without credentials: "
                                      "start it with the other nodes' --token-key, on a loopback address, or "
                                      "with --insecure");
}

static struct err *join_reply(struct many *m, struct rpc_req *rq, const char *cert, bool voter)
{
        char member_key[2 * PKI_SEAL_KEY + 1], voter_key[2 * PKI_SEAL_KEY + 1];
        AUTO_BUF struct buf ca = BUF_INIT;
        TRY(cluster__authority_text(m->c, &ca));
        str_to_hex(m->cred.member_key, PKI_SEAL_KEY, member_key);
        str_to_hex(m->cred.voter_key, PKI_SEAL_KEY, voter_key);
        char created[24];
        snprintf(created, sizeof(created), "%lld", (long long)cluster_time_ns(m->c));
        return rpc_reply_json(rq, json_pack("{s:s, s:s, s:s, s:s, s:s}", "certificate", cert, "ca", buf_cstr(&ca),
                                            "member_key", member_key, "voter_key", voter ? voter_key : "", "time",
                                            created));
}

static struct err *join_decided(struct many *m, struct rpc_req *rq, const struct join_doc *d,
                                const struct request_doc *r, struct member *new)
{
        struct cluster *c = m->c;
        char *cert = NULL;
        uint64_t disks, size, weight; /* 0: no target */
        AUTO_CHANGE struct change ch = { .c = NULL };
        TRY(rpc_query_u64(rq, "disks", 0, &disks));
        TRY(rpc_query_u64(rq, "size", 0, &size));
        TRY(rpc_query_u64(rq, "weight", 0, &weight));
        char *csr = str_dup(r->csr);
        struct err *e = csr ? cluster__change_begin(c, &ch) : err_static(ERR_NO_MEMORY);
        const struct member *unfinished = e ? NULL : unfinished_join(&ch.next, new);
        char earlier[NODE_ID_MAX + 1];
        str_copy(earlier, sizeof(earlier), str_of(unfinished ? unfinished->m.id : ""));
        /* Another commit could time out as the first one did. */
        bool is_stored = unfinished && strcmp(earlier, new->m.id) == 0 && unfinished->voter_id == new->voter_id &&
                         strcmp(unfinished->m.proxy, new->m.proxy) == 0;
        if (!e)
                e = token_use(m, &ch.next, r->token, d->nonce, d->request, d->proof, earlier, new->m.id);
        if (!e && unfinished)
                cluster__state_member_remove(&ch.next, str_of(earlier));
        if (!e && new->feature_level < ch.next.feature_level)
                e = err_new(ERR_FORMAT,
                            "the joining node is too old for this cluster: it supports feature level %llu, and the cluster requires %llu; "
                            "upgrade it, or remove --feature-level",
                            (unsigned long long)new->feature_level, (unsigned long long)ch.next.feature_level);
        if (!e)
                e = ids_are_free(&ch.next, new);
        if (!e)
                e = check_conversions(&ch.next, new->m.target);
        if (!e)
                e = disks_suffice(&ch.next, disks);
        if (!e)
                e = asks_clients(&ch.next, rpc_query(rq, "needs"));
        if (!e)
                e = cluster__weights_admit(&ch.next, new, size, weight);
        if (!e && weight != 0 && new->m.weight == 0)
                log_warn("the weight of node %s is not used: it is no target, or the cluster has no weights", new->m.id);
        if (!e) {
                /* It is up when it has been heard. */
                new->m.up = false;
                new->m.joined_ns = new->m.down_ns = cluster_time_ns(c);
                new->m.proxy_flags = new->m.target_flags = 0;
                new->since = 0;
                e = cluster__state_member_put(&ch.next, new);
        }
        if (!e)
                e = cluster__ca_sign(m, csr, new->m.id, &cert);
        if (!e && !is_stored)
                e = cluster__change_commit(&ch);
        if (!e) {
                log_info("node %s joined from %s", new->m.id, rq->http->peer ? rq->http->peer : "somewhere");
                e = join_reply(m, rq, cert, new->m.proxy[0]);
        }
        free(cert);
        free(csr);
        return e;
}

static struct err *join(struct many *m, struct rpc_req *rq)
{
        static const struct json_field fields[] = {
                JSON_FIELD(struct join_doc, "request", JSON_F_STR, request),
                JSON_FIELD(struct join_doc, "nonce", JSON_F_STR, nonce),
                JSON_FIELD(struct join_doc, "proof", JSON_F_STR, proof),
        };
        static const struct json_field request_fields[] = {
                JSON_FIELD(struct request_doc, "cluster", JSON_F_STR, cluster),
                JSON_FIELD(struct request_doc, "token", JSON_F_STR, token),
                JSON_FIELD(struct request_doc, "member", JSON_F_STR, member),
                JSON_FIELD(struct request_doc, "csr", JSON_F_STR, csr),
                JSON_FIELD(struct request_doc, "self", JSON_F_OBJECT, self),
        };
        AUTO_JSON json_t *j = NULL, *inner = NULL;
        struct join_doc d = { .request = STR_NONE };
        struct request_doc r = { .self = NULL };
        struct member new;
        TRY(rpc_read_json(rq, &j));
        TRY(json_decode(j, fields, ARRAY_LEN(fields), true, "join", &d));
        if (!nonce_is_ours(m, d.nonce))
                return err_new(ERR_FORBIDDEN, "the nonce was not issued by this node, or has expired");
        TRY(json_parse(d.request, 1 << 20, &inner));
        TRY(json_decode(inner, request_fields, ARRAY_LEN(request_fields), true, "join", &r));
        if (!str_eq(r.cluster, str_of(m->c->id.uuid)))
                return err_new(ERR_FORBIDDEN, "the join token belongs to cluster " STR_FMT, STR_ARG(r.cluster));
        TRY(cluster__decode_member(r.member, r.self, &new));
        return join_decided(m, rq, &d, &r, &new);
}

static struct err *handle_join(struct rpc_req *rq)
{
        struct many *m = rq->ctx;
        if (!cluster__many_leads(m))
                return cluster__not_leader(m, rq);
        struct err *e = join(m, rq);
        if (e) {
                char text[256];
                atomic_fetch_add(&m->joins_refused, 1);
                log_warn("a join from %s was refused: %s", rq->http->peer ? rq->http->peer : "somewhere",
                         err_text(e, text, sizeof(text)));
        }
        return e;
}

static struct err *handle_renew(struct rpc_req *rq)
{
        struct many *m = rq->ctx;
        AUTO_JSON json_t *j = NULL;
        if (!cluster__many_leads(m))
                return cluster__not_leader(m, rq);
        TRY(rpc_read_json(rq, &j));
        const char *csr = json_string_value(json_object_get(j, "csr"));
        if (!csr)
                return err_new(ERR_MALFORMED, "the certificate request is missing");
        char *cert = NULL;
        TRY(cluster__ca_sign(m, csr, rq->peer_id, &cert));
        struct err *e = rpc_reply_json(rq, json_pack("{s:s}", "certificate", cert));
        free(cert);
        return e;
}

const struct rpc_route cluster__join_routes[] = {
        { .method = "POST", .path = "/cluster/hello", .anonymous = true, .cls = POOL_CONTROL, .handle = handle_hello },
        { .method = "POST", .path = "/cluster/join", .anonymous = true, .cls = POOL_CONTROL, .handle = handle_join },
        { .method = "POST", .path = "/cluster/renew", .cls = POOL_CONTROL, .handle = handle_renew },
        { .method = NULL },
};
