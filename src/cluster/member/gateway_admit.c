/* cluster/member/gateway_admit.c: what members do for gateways: tokens, certificates and polls.
 *
 * A gateway's ID contains the ID of its token. Each of its calls is admitted only while that token exists. */
#define LOG_FOLDER "cluster"
#include "cluster/condition.h"
#include "cluster/member/gateway.h"

#include "base/log.h"
#include "cluster/member/date.h"
#include "cluster/state/change_frame.h"
#include "cluster/state/publish.h"
#include "os/clock.h"
#include "os/date.h"
#include "os/random.h"

#include <stdio.h>
#include <stdlib.h>

#define DOC_PREFIX "join/" TOKEN_OF_GATEWAYS
#define DOC_KEY_SIZE (sizeof(DOC_PREFIX) + GATEWAY_TOKEN_ID_CHARS)
#define EXPIRES "\"expires\":\""

static struct str doc_key(struct str token_id, char memory[static DOC_KEY_SIZE])
{
        snprintf(memory, DOC_KEY_SIZE, DOC_PREFIX "%.*s",
                 (int)MIN(token_id.n, (size_t)GATEWAY_TOKEN_ID_CHARS), token_id.p);
        return str_of(memory);
}

/* A gateway's ID is "gw-TOKEN-RANDOM". */
static struct str token_id_of(struct str gateway)
{
        struct str rest = str_skip(gateway, strlen(GATEWAY_ID_PREFIX));
        return str_cut(&rest, '-');
}

/* ---- tokens ---- */

struct err *cluster_gateway_token_new(struct cluster *c, int64_t ttl_ns, struct buf *ret_text)
{
        char id[sizeof(TOKEN_OF_GATEWAYS) + GATEWAY_TOKEN_ID_CHARS] = TOKEN_OF_GATEWAYS;
        int64_t now = date_now_ns();
        random_id(id + strlen(id), GATEWAY_TOKEN_ID_CHARS);
        return cluster__token_new(c, id,
                                  ttl_ns > 0 && ttl_ns < INT64_MAX - now ? now + ttl_ns : INT64_MAX,
                                  0, ret_text);
}

/* Finds the start of the keys of the documents that are meant. */
static struct err *prefix_to_revoke(struct str which, char ret[static DOC_KEY_SIZE])
{
        AUTO_ARENA struct arena a;
        AUTO_JSON json_t *j = NULL;
        struct join_token token = { .id = STR_NONE };
        arena_init(&a, 4096, 1 << 20);
        if (str_eq(which, STR("all"))) {
                (void)doc_key(STR(""), ret);
                return NULL;
        }
        bool is_gateway = str_starts(which, STR(GATEWAY_ID_PREFIX));
        if (!is_gateway)
                err_free(cluster__token_parse(&a, which, &j, &token));
        struct str id =
                is_gateway ? token_id_of(which) : str_skip(token.id, strlen(TOKEN_OF_GATEWAYS));
        if (str_eq(id, STR(TOKEN_OF_SECRET)))
                return err_new(ERR_INVALID, "this gateway has joined with the join secret: change "
                                            "that secret, and rotate the CA");
        if (id.n != GATEWAY_TOKEN_ID_CHARS ||
            (!is_gateway && !str_starts(token.id, STR(TOKEN_OF_GATEWAYS))))
                return err_new(ERR_INVALID,
                               "expecting a gateway token, the ID of a gateway, or \"all\"");
        (void)doc_key(id, ret);
        return NULL;
}

struct err *cluster_gateway_token_revoke(struct cluster *c, struct str which, unsigned *ret_count)
{
        AUTO_CHANGE struct change ch = { .c = NULL };
        char prefix[DOC_KEY_SIZE], key[DOC_KEY_MAX + 1];
        bool found;
        TRY(prefix_to_revoke(str_trim(which), prefix));
        TRY(cluster__change_begin(c, &ch));
        struct docs *docs = &ch.next.docs;
        size_t first = cluster__docs_find(docs, str_of(prefix), &found);
        for (*ret_count = 0; cluster__docs_under(docs, first, str_of(prefix)) != NULL;
             ++*ret_count) {
                str_copy(key, sizeof(key), cluster__docs_at(docs, first)->key);
                TRY(cluster__docs_put(docs, str_of(key), STR_NONE, 0));
        }
        if (*ret_count == 0)
                return err_new(ERR_NOT_FOUND, "the cluster has no such gateway token: it has been "
                                              "revoked, or has expired");
        return cluster__change_commit(&ch);
}

/* Every call of a gateway comes here, so the document is not parsed. */
static const struct doc_ref *valid_token(const struct snapshot *s, struct str token_id)
{
        char memory[DOC_KEY_SIZE];
        const struct doc_ref *doc =
                cluster__docs_get(cluster__snapshot_docs(s), doc_key(token_id, memory));
        ptrdiff_t at = doc != NULL ? str_find_str(doc->body, STR(EXPIRES)) : -1;
        int64_t expires_ns;
        if (at < 0)
                return NULL;
        struct str rest = str_skip(doc->body, (size_t)at + strlen(EXPIRES));
        return str_i64(str_cut(&rest, '"'), &expires_ns) && date_now_ns() <= expires_ns ? doc
                                                                                        : NULL;
}

static struct err *check_lease(struct cluster *c)
{
        TRY(cluster_check_current(c));
        if (cluster_has_lease(c, clock_mono_ns()))
                return NULL;
        return err_new(ERR_UNAVAILABLE, "this node has no contact with the cluster's majority");
}

static struct err *refuse_token(struct cluster *c)
{
        TRY(check_lease(c)); /* it may not have heard of a new token */
        return err_new(
                ERR_FORBIDDEN,
                "the gateway's token has been revoked, has expired, or belongs to another cluster: "
                "create one with \"orlop cluster token --role gateway\"");
}

/* ---- who may call ---- */

static bool is_for_gateways(struct str path)
{
        static const char *const prefixes[] = { "/data/",         "/s3",
                                                "/relay/",        "/api/",
                                                "/node/rate",     "/cluster/gateway/",
                                                "/cluster/watch", "/cluster/seen",
                                                "/cluster/doc" };
        for (size_t i = 0; i < ARRAY_LEN(prefixes); i++)
                if (str_starts(path, str_of(prefixes[i])))
                        return true;
        return false;
}

static struct err *admit(void *many, const struct http_req *rq)
{
        struct many *m = many;
        if (!cluster_id_is_gateway(rq->peer_id))
                return err_new(ERR_FORBIDDEN, "%s is no longer a member of this cluster",
                               rq->peer_id);
        if (!is_for_gateways(rq->path))
                return err_new(ERR_FORBIDDEN, "%s is a gateway, and this call is only for members",
                               rq->peer_id);
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(m->c);
        struct str token_id = token_id_of(str_of(rq->peer_id));
        return str_eq(token_id, STR(TOKEN_OF_SECRET)) || valid_token(s, token_id) != NULL
                       ? NULL
                       : refuse_token(m->c);
}

/* ---- joining ---- */

static struct err *find_key(struct many *m, const struct snapshot *s, struct str token_id,
                            unsigned char ret[static TOKEN_KEY_BYTES])
{
        unsigned char token_key[TOKEN_KEY_BYTES];
        if (str_eq(token_id, STR(TOKEN_OF_SECRET))) {
                if (m->join_secret.n == 0)
                        return err_new(ERR_FORBIDDEN,
                                       "this node was started without --join-secret");
                cluster__token_key(m->join_secret, token_key);
        } else {
                const struct doc_ref *doc =
                        token_id.n == GATEWAY_TOKEN_ID_CHARS ? valid_token(s, token_id) : NULL;
                if (doc == NULL)
                        return refuse_token(m->c);
                TRY(cluster__token_doc_key(m, doc->body, token_key));
        }
        cluster__gateway_key(token_key, ret);
        return NULL;
}

/* The request is the gateway's ID, a blank, and its certificate request. */
static struct err *certify(struct many *m, struct str token_id, struct str request,
                           json_t *response)
{
        AUTO_BUF struct buf ca = BUF_INIT;
        AUTO_FREE char *certificate = NULL;
        char id[NODE_ID_MAX + 1];
        if (!str_copy(id, sizeof(id), str_cut(&request, ' ')) || !id_check(str_of(id)) ||
            !cluster_id_is_gateway(id) || !str_eq(token_id_of(str_of(id)), token_id))
                return err_new(ERR_MALFORMED, "the gateway's ID does not name its token");
        AUTO_FREE char *csr = str_dup(request);
        if (csr == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(cluster__authority_text(m->c, &ca));
        TRY(cluster__ca_sign(m, csr, id, &certificate));
        if (json_object_set_new(response, "ca", json_string(buf_cstr(&ca))) != 0 ||
            json_object_set_new(response, "certificate", json_string(certificate)) != 0)
                return err_static(ERR_NO_MEMORY);
        log_debug("gateway %s has got a certificate", id);
        return NULL;
}

/* It changes no cluster metadata, so any proxy can do it. */
static struct err *handle_join(struct rpc_req *rq)
{
        struct many *m = rq->ctx;
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(m->c);
        AUTO_JSON json_t *question = NULL, *response = json_pack("{s:s}", "cluster", s->uuid);
        unsigned char key[TOKEN_KEY_BYTES];
        struct str token_id = rpc_query(rq, "token"), request, nonce;
        TRY(check_lease(m->c));
        if (s->proxy == NULL)
                return cluster__not_leader(m, rq);
        TRY(find_key(m, s, token_id, key));
        TRY(cluster__find_question(rq, key, &question, &request, &nonce));
        if (http_req_is_abandoned(rq->http)) /* signing would only delay those that still wait */
                return err_static(ERR_CANCELLED);
        TRY(certify(m, token_id, request, response));
        cluster__date_tell(response);
        return cluster__find_answer(rq, key, nonce, json_incref(response));
}

/* ---- polls ---- */

static json_t *describe(struct many *m, const char *caller)
{
        struct cluster *c = m->c;
        struct gateway_keys keys;
        m->gateway_terms.keys(m->gateway_terms.arg, &keys);
        mutex_lock(&c->pin);
        uint64_t generation = c->state.generation, index = c->current->index;
        mutex_unlock(&c->pin);
        json_t *j =
                json_pack("{s:I, s:I, s:I, s:I, s:i, s:s, s:I, s:I, s:I}", "generation",
                          (json_int_t)generation, "index", (json_int_t)index, "open",
                          (json_int_t)cluster_open_epoch(c), "time", (json_int_t)cluster_time_ns(c),
                          "rules", (int)m->gateway_terms.rules, "caller", caller, "token_key",
                          (json_int_t)keys.token[0], "old_token_key", (json_int_t)keys.token[1],
                          "master_key", (json_int_t)keys.master[0]);
        json_object_set_new(j, "s3_keys", json_integer((json_int_t)keys.s3));
        cluster__date_tell(j);
        return j;
}

/* Changes are acknowledged after the members that have a lease have seen them. */
static enum http_next poll_on_loop(struct rpc_req *rq, struct err **ret_err)
{
        struct many *m = rq->ctx;
        _Atomic int64_t *seen = &m->gateways_seen_ns[hash_xxh3(rq->peer_id, strlen(rq->peer_id)) %
                                                     ARRAY_LEN(m->gateways_seen_ns)];
        cluster__gateway_note_level(m, rq);
        *ret_err = check_lease(m->c);
        if (*ret_err != NULL)
                return HTTP_ANSWERED;
        atomic_store_explicit(seen, clock_mono_ns(), memory_order_relaxed);
        *ret_err = rpc_reply_json(rq, describe(m, rq->http->peer));
        return HTTP_ANSWERED;
}

unsigned cluster_gateways_seen(struct cluster *c)
{
        int64_t since = MAX(clock_mono_ns() - GATEWAY_SEEN_NS, (int64_t)0);
        unsigned count = 0;
        for (size_t i = 0; c->many != NULL && i < ARRAY_LEN(c->many->gateways_seen_ns); i++)
                count += atomic_load_explicit(&c->many->gateways_seen_ns[i], memory_order_relaxed) >
                         since;
        return count;
}

static const struct rpc_route routes[] = {
        { .method = "POST",
          .path = "/cluster/gateway/join",
          .anonymous = true,
          .cls = POOL_CONTROL,
          .handle = handle_join },
        { .method = "GET",
          .path = "/cluster/gateway/poll",
          .cls = POOL_CONTROL,
          .on_loop = poll_on_loop },
        { .method = NULL },
};

struct err *cluster_gateway_routes(struct cluster *c, const struct gateway_terms *own)
{
        struct many *m = c->many;
        m->gateway_terms = *own;
        rpc_server_set_guests(m->rpc, admit, m);
        TRY(rpc_server_add(m->rpc, cluster__gateway_level_routes, m));
        return rpc_server_add(m->rpc, routes, m);
}
