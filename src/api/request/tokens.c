/* api/request/tokens.c: see tokens.h.
 *
 * Happy path on a loop: the token's SHA-256 is among those remembered for this state of the
 * cluster. Else a worker checks it (auth/token.c), looks whether it was revoked, and remembers it.
 * Revoked tokens are documents of the cluster's state, "revoked/<SHA-256>" with the time when they
 * expire; then they are dropped. That digest is of what is signed alone: for some algorithms
 * anybody can turn one good signature into another. */
#define LOG_FOLDER "api"
#include "api/request/tokens.h"

#include <limits.h>
#include <stdio.h>

#include "api/api.h"
#include "api/request/access.h"
#include "api/request/ask.h"
#include "api/request/browser.h"
#include "api/request/issuers.h"
#include "api/request/loop.h"
#include "api/request/message.h"
#include "api/request/redirect_sign.h"
#include "api/request/reply.h"
#include "api/request/request.h"
#include "api/route.h"
#include "api/state.h"
#include "api/users/credentials.h"
#include "api/users/docs.h"
#include "api/users/last_use.h"
#include "api/users/s3_keys.h"
#include "api/users/sessions.h"
#include "api/users/token_keys.h"
#include "auth/authorize.h"
#include "auth/token.h"
#include "backend/proxy.h"
#include "base/digest.h"
#include "base/hash.h"
#include "base/log.h"
#include "base/text.h"
#include "cluster/buckets.h"
#include "os/clock.h"
#include "os/date.h"
#include "os/file.h"
#include "os/lane.h"
#include "os/secret.h"

#define SHARDS 16u
#define PER_SHARD 64u
#define PER_LANE 4u
#define SMALL_GRANT ((size_t)32 << 10) /* bytes; such a grant is always remembered */
#define LARGE_GRANTS_MAX ((size_t)32 << 20) /* bytes of all larger ones that are */
#define REVOKED_MAX 10000u
#define REVOKED_KEYS_DOC REVOKED_DOC "keys:" /* outlives the token, as its temporary keys can */

struct known {
        unsigned char id[DIGEST_MAX];    /* SHA-256 of the token */
        uint64_t seq, generation;        /* of the snapshot and the rules by which it was good */
        struct auth_grant *grant;        /* null: empty */
};
struct shard {
        struct mutex lock;
        struct known list[PER_SHARD];
};
/* The small grants that a lane has used last. Without them, all requests with one token would take one lock. */
struct recent {
        struct mutex lock;
        struct known list[PER_LANE];
};
/* Immutable. */
struct rules {
        atomic_uint refs;
        uint64_t generation;
        /* of the file, if there is one, else the configuration's; null: none */
        struct signing_key *key;
        struct signing_key *former; /* of the file's second name: good until the last token by it has expired */
        struct issuers *issuers; /* who have keys of their own; null: none */
        json_t *audience;        /* null: any */
};
struct tokens {
        struct last_use *uses;
        const char *file;     /* null: none */
        _Atomic uint64_t fingerprints[2]; /* of the file's keys */
        char *secret;         /* null: that of the configuration */
        atomic_bool always;   /* the native port is beyond loopback: no configuration opens it */
        bool insecure;        /* keys and users do not close the native API */
        atomic_bool closed;   /* keys or users exist, so the native API requires credentials */
        char *root;           /* "ACCESS-KEY:SECRET" of the environment; null: none */
        atomic_bool s3_always; /* the same for the S3 port */
        bool s3_needs_tokens; /* and no access key existed when the node started */
        struct arena arena;   /* of `proxies` */
        struct http_proxies proxies; /* for requests to issuers */
        atomic_uint_fast64_t generation;
        struct mutex lock;
        struct rules *rules;  /* guarded by lock */
        atomic_size_t large;  /* bytes of large grants in the shards */
        struct shard shards[SHARDS];
        struct recent recent[LANES];
};

/* ---- keys ---- */

static void rules_unref(struct rules *r)
{
        if (r == NULL || atomic_fetch_sub(&r->refs, 1) != 1)
                return;
        signing_key_free(r->key);
        signing_key_free(r->former);
        api__issuers_free(r->issuers);
        json_decref(r->audience);
        free(r);
}

static struct rules *rules_take(struct tokens *t)
{
        LOCK_SCOPE(&t->lock);
        if (t->rules != NULL)
                atomic_fetch_add(&t->rules->refs, 1);
        return t->rules;
}

static struct err *file_key(const char *path, struct signing_key **ret)
{
        AUTO_BUF struct buf b = BUF_INIT;
        TRY_WRAP(secret_read_shared(path, SIGNING_KEY_MAX, &b), "--token-key %s", path);
        struct err *e = signing_key_new(buf_str(&b), STR_NONE, ret);
        if (b.p != NULL)
                explicit_bzero(b.p, b.n);
        return err_wrap(e, "--token-key %s", path);
}

/* "NEW,OLD": a key, and the one before it. *ret_former null: there is one alone. */
static struct err *file_keys(const char *files, struct signing_key **ret, struct signing_key **ret_former)
{
        char first[PATH_MAX];
        const char *comma = strchr(files, ',');
        *ret_former = NULL;
        struct stat st;
        struct err *alone = comma != NULL ? file_stat_at(AT_FDCWD, files, &st) : NULL;
        if (alone == NULL) /* a name with a comma in it is one, too */
                return file_key(files, ret);
        err_free(alone);
        if (!str_copy(first, sizeof(first), (struct str){ files, (size_t)(comma - files) }))
                return err_new(ERR_INVALID, "--token-key %s: too long", files);
        TRY(file_key(first, ret));
        struct err *e = file_key(comma + 1, ret_former);
        if (e != NULL) {
                signing_key_free(*ret);
                *ret = NULL;
        }
        return e;
}

/* *ret null: there is none. */
static struct err *config_key(const struct tokens *t, const struct config *c, struct signing_key **ret)
{
        struct str key = str_of(config_str_at(c, CONFIG_O_AUTH_SIGNATURE_KEY)), method = str_of(config_str_at(c, CONFIG_O_AUTH_SIGNATURE_METHOD));
        *ret = NULL;
        if (key.n == 0 && t->secret != NULL)
                key = str_of(t->secret);
        return key.n > 0 ? signing_key_new(key, method, ret) : NULL;
}

static void note_fingerprints(struct tokens *t, const struct signing_key *key, const struct signing_key *former)
{
        if (t->file == NULL)
                return;
        t->fingerprints[1] = signing_key_fingerprint(former); /* first, so that a key which moves there is never missing */
        t->fingerprints[0] = signing_key_fingerprint(key);
}

void api_token_fingerprints(const struct api *a, uint64_t ret[static 2])
{
        ret[0] = a->tokens->fingerprints[0];
        ret[1] = a->tokens->fingerprints[1];
}

struct err *api__tokens_new(const char *file, struct str secret, struct tokens **ret)
{
        struct tokens *t = calloc(1, sizeof(*t));
        if (t == NULL)
                return err_static(ERR_NO_MEMORY);
        mutex_init(&t->lock, "api.tokens", RANK_LEAF);
        for (unsigned i = 0; i < SHARDS; i++)
                mutex_init(&t->shards[i].lock, "api.tokens.known", RANK_LEAF);
        for (unsigned i = 0; i < LANES; i++)
                mutex_init(&t->recent[i].lock, "api.tokens.recent", RANK_LEAF);
        arena_init(&t->arena, 256, 0);
        /* Now, because the daemon removes a proxy's password from its environment when it has started. */
        log_err(LOG_WARN, LOG_FOLDER, backend_environment_https_proxy(&t->arena, &t->proxies), "OpenID Connect issuers are contacted directly");
        t->file = file;
        t->secret = secret.n > 0 ? str_dup(secret) : NULL;
        AUTO_SIGNING_KEY struct signing_key *tried = NULL;
        AUTO_SIGNING_KEY struct signing_key *former = NULL;
        struct err *e = file != NULL ? file_keys(file, &tried, &former) : NULL;
        if (e == NULL && (t->uses = last_use_new(&t->generation)) == NULL)
                e = err_static(ERR_NO_MEMORY);
        if (e != NULL) {
                api__tokens_free(t);
                return e;
        }
        note_fingerprints(t, tried, former);
        *ret = t;
        return NULL;
}

void api__tokens_free(struct tokens *t)
{
        if (t == NULL)
                return;
        for (unsigned i = 0; i < SHARDS; i++) {
                for (unsigned k = 0; k < PER_SHARD; k++)
                        auth_grant_unref(t->shards[i].list[k].grant);
                mutex_fini(&t->shards[i].lock);
        }
        for (unsigned i = 0; i < LANES; i++) {
                for (unsigned k = 0; k < PER_LANE; k++)
                        auth_grant_unref(t->recent[i].list[k].grant);
                mutex_fini(&t->recent[i].lock);
        }
        last_use_free(t->uses);
        mutex_fini(&t->lock);
        rules_unref(t->rules);
        arena_fini(&t->arena);
        if (t->secret != NULL)
                explicit_bzero(t->secret, strlen(t->secret));
        free(t->secret);
        if (t->root != NULL)
                explicit_bzero(t->root, strlen(t->root));
        free(t->root);
        free(t);
}

static json_t *config_audience(const struct config *c)
{
        json_t *list = NULL;
        struct str text = str_of(config_str_at(c, CONFIG_O_AUTH_REQUIRED_CLAIMS_AUD));
        if (text.n > 0)
                log_err(LOG_ERROR, LOG_FOLDER, json_parse(text, SIZE_MAX, &list), "auth.required_claims.aud");
        return list;
}

void api__tokens_follow(struct tokens *t, const struct config *c)
{
        struct rules *r = calloc(1, sizeof(*r)), *before;
        struct err *e = r == NULL ? err_static(ERR_NO_MEMORY) : t->file != NULL ? file_keys(t->file, &r->key, &r->former) : config_key(t, c, &r->key);
        if (e != NULL && (r == NULL || t->file != NULL)) {
                log_err(LOG_ERROR, LOG_FOLDER, e, "reload the token key (the previous key stays in use)");
                free(r);
                return;
        }
        log_err(LOG_ERROR, LOG_FOLDER, e, "auth.signature (all tokens are refused)");
        log_err(LOG_ERROR, LOG_FOLDER, api__issuers_new(c, &t->proxies, &r->issuers),
                "auth.oidc (all tokens of issuers are refused)");
        atomic_init(&r->refs, 1);
        r->audience = config_audience(c);
        {
                LOCK_SCOPE(&t->lock);
                before = t->rules;
                t->rules = r;
                r->generation = atomic_fetch_add(&t->generation, 1) + 1;
                note_fingerprints(t, r->key, r->former);
        }
        rules_unref(before);
}

struct last_use *api__tokens_uses(const struct tokens *t)
{
        return t->uses;
}

/* Whether the operator has set up tokens, and so has said who the administrators are. */
static bool is_configured(const struct tokens *t, const struct snapshot *s)
{
        return t->file != NULL || config_bool_at(s->config, CONFIG_O_AUTH_CLIENT_AUTH_REQUIRED);
}

bool api__tokens_asked(const struct tokens *t, const struct snapshot *s)
{
        return t->closed || t->always || is_configured(t, s);
}

/* ---- keys and users close the native API ---- */

struct err *api__tokens_set_own(struct tokens *t, const struct api_options *o, bool has_credentials)
{
        t->insecure = o->insecure;
        t->closed = has_credentials && !o->insecure;
        if (o->s3_access.n == 0 || o->insecure)
                return NULL;
        size_t size = o->s3_access.n + o->s3_secret.n + 2;
        if ((t->root = malloc(size)) == NULL)
                return err_static(ERR_NO_MEMORY);
        snprintf(t->root, size, STR_FMT ":" STR_FMT, STR_ARG(o->s3_access), STR_ARG(o->s3_secret));
        return NULL;
}

void api__tokens_follow_accounts(struct tokens *t, struct cluster *c)
{
        if (!t->insecure && !t->closed && users_ever_existed(c))
                t->closed = true;
}

bool api_closed_by_credentials(const struct api *a)
{
        return a->tokens->closed;
}

bool api__tokens_may_close(const struct tokens *t, const struct snapshot *s)
{
        return !t->insecure && !api__tokens_asked(t, s);
}

bool api__tokens_depend_on_accounts(const struct tokens *t, const struct snapshot *s)
{
        return api__tokens_asked(t, s) && t->file == NULL && (t->root == NULL || is_configured(t, s));
}

/* Whether this is the environment's key, at a node where that key is the administrator. */
static bool is_root(const struct api_req *r, struct str token)
{
        const struct tokens *t = r->api->tokens;
        return t->root != NULL && !is_configured(t, r->snap) && token.n == strlen(t->root) &&
               hash_equal_ct(token.p, t->root, token.n);
}

static json_t *describe_root(void)
{
        return json_pack("{s:s, s:b, s:b}", "sub", USERS_ROOT, "admin", 1, AUTH_CLAIM_KEY, 1);
}

/* As in S3, the key ends with the user of its name. */
static struct err *root_grant(struct cluster *c, struct str pair, struct auth_grant **ret)
{
        AUTO_JSON json_t *description = describe_root(), *removed = NULL;
        const struct str access = str_cut(&pair, ':');
        const json_t *key;
        size_t i;
        TRY(credentials_check_enabled(c, STR(USERS_ROOT)));
        TRY(users_get(c, USERS_REMOVED, STR(USERS_ROOT), &removed));
        json_array_foreach (json_object_get(removed, "keys"), i, key)
                if (str_eq(json_str(key), access))
                        return err_new(ERR_UNAUTHORIZED, "the user of this access key was removed");
        return credentials_grant(c, description, ret);
}

bool api__tokens_s3_asked(const struct tokens *t, const struct snapshot *s)
{
        return t->s3_always || api__tokens_asked(t, s);
}

void api__tokens_always(struct tokens *t, bool native, bool s3, bool s3_keys)
{
        t->always = native;
        t->s3_always = s3;
        t->s3_needs_tokens = s3 && !s3_keys;
}

void api__tokens_require(struct tokens *t, bool native, bool s3)
{
        if (native && !t->always)
                t->always = true;
        if (s3 && !t->s3_always)
                t->s3_always = true;
}

const char *api__tokens_source(const struct tokens *t, const struct snapshot *s)
{
        if (t->file != NULL)
                return "file";
        return is_configured(t, s) ? "configuration" : api__tokens_asked(t, s) ? "credentials" : "none";
}

bool api_asks_tokens(struct api *a)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(a->node->cluster);
        api__tokens_follow_accounts(a->tokens, a->node->cluster);
        return api__tokens_asked(a->tokens, s);
}

/* ---- those that were good ---- */

static struct known *place_of(struct tokens *t, const unsigned char id[static DIGEST_MAX], struct mutex **ret_lock)
{
        struct shard *s = &t->shards[id[0] % SHARDS];
        *ret_lock = &s->lock;
        return &s->list[id[1] % PER_SHARD];
}

static size_t large_bytes(const struct auth_grant *g)
{
        return g != NULL && g->size > SMALL_GRANT ? g->size : 0;
}

/* Copies *k, with a new reference to its grant, if it is this token's and still valid. */
static bool take_known(struct tokens *t, struct mutex *lock, const struct known *k, const unsigned char id[static DIGEST_MAX], uint64_t seq,
                       struct known *ret)
{
        int64_t now_s = date_now_ns() / NS_PER_SEC;
        LOCK_SCOPE(lock);
        if (k->grant == NULL || k->seq != seq || k->generation != atomic_load(&t->generation) || memcmp(k->id, id, sizeof(k->id)) != 0 ||
            now_s >= k->grant->expires_s + AUTH_LEEWAY_S)
                return false;
        *ret = *k;
        ret->grant = auth_grant_ref(k->grant);
        return true;
}

static struct auth_grant *recall(struct tokens *t, const unsigned char id[static DIGEST_MAX], uint64_t seq)
{
        struct recent *mine = &t->recent[lane_self()];
        struct known *near = &mine->list[id[2] % PER_LANE], found;
        struct mutex *lock;
        if (take_known(t, &mine->lock, near, id, seq, &found))
                return found.grant;
        const struct known *k = place_of(t, id, &lock);
        if (!take_known(t, lock, k, id, seq, &found))
                return NULL;
        if (large_bytes(found.grant) == 0) {
                LOCK_SCOPE(&mine->lock);
                auth_grant_unref(near->grant);
                *near = found;
                near->grant = auth_grant_ref(found.grant);
        }
        return found.grant;
}

static void forget_locked(struct tokens *t, struct known *k)
{
        atomic_fetch_sub(&t->large, large_bytes(k->grant));
        auth_grant_unref(k->grant);
        k->grant = NULL;
}

static void forget_large(struct tokens *t)
{
        for (unsigned i = 0; i < SHARDS; i++) {
                LOCK_SCOPE(&t->shards[i].lock);
                for (unsigned k = 0; k < PER_SHARD; k++)
                        if (large_bytes(t->shards[i].list[k].grant) > 0)
                                forget_locked(t, &t->shards[i].list[k]);
        }
}

static void remember(struct tokens *t, const unsigned char id[static DIGEST_MAX], uint64_t seq, uint64_t generation, struct auth_grant *g)
{
        struct mutex *lock;
        struct known *k = place_of(t, id, &lock);
        if (g->external != NULL)
                last_use_note(t->uses, str_of(g->user));
        if (atomic_load(&t->large) + large_bytes(g) > LARGE_GRANTS_MAX)
                forget_large(t);
        LOCK_SCOPE(lock);
        forget_locked(t, k);
        atomic_fetch_add(&t->large, large_bytes(g));
        k->grant = auth_grant_ref(g);
        k->seq = seq;
        k->generation = generation;
        memcpy(k->id, id, sizeof(k->id));
}

/* ---- one token ---- */

/* Authorization: Bearer, else X-Amz-Security-Token (wire). */
static struct str token_of(const struct http_head *h)
{
        struct str rest = http_head_find(h, STR("Authorization")), word = str_cut(&rest, ' ');
        return str_eq_nocase(word, STR("Bearer")) ? str_trim(rest) : http_head_find(h, STR("X-Amz-Security-Token"));
}

/* The document that revokes a token. */
static struct str doc_of(struct arena *a, struct str token)
{
        unsigned char id[DIGEST_MAX];
        char hex[2 * DIGEST_MAX + 1];
        size_t signed_n = token.n;
        while (signed_n > 0 && token.p[--signed_n] != '.') /* its signature */
                ;
        digest_of(DIGEST_SHA256, token.p, signed_n, id);
        str_to_hex(id, DIGEST_MAX, hex);
        return str_printf(a, REVOKED_DOC "%s", hex);
}

struct str api__token_keys_doc(struct arena *a, struct str token)
{
        struct str key = doc_of(a, token);
        return key.p != NULL ? str_printf(a, REVOKED_KEYS_DOC "%s", key.p + strlen(REVOKED_DOC))
                             : key;
}

static struct err *check_revoked(struct api_req *r, struct str token)
{
        struct str key = doc_of(r->arena, token), have, body;
        if (key.p == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(cluster_doc_first(r->node->cluster, key, r->arena, &have, &body));
        return have.p == NULL ? NULL : err_new(ERR_UNAUTHORIZED, "the token has been revoked");
}

static bool is_of_other_key(enum auth_fault f)
{
        return f == AUTH_SIGNATURE || f == AUTH_METHOD;
}

static enum auth_fault check_configured(const struct api_req *r, const struct rules *rules,
                                        struct str token, struct buf *bearer,
                                        struct auth_grant **ret)
{
        int64_t now_s = date_now_ns() / NS_PER_SEC;
        enum auth_fault f = AUTH_METHOD;
        if (rules == NULL)
                return f;
        if (rules->key != NULL)
                f = auth_token_check(rules->key, token, rules->audience, now_s, ret);
        if (rules->former != NULL && is_of_other_key(f))
                f = auth_token_check(rules->former, token, rules->audience, now_s, ret);
        if (rules->issuers == NULL || !is_of_other_key(f))
                return f;
        enum auth_fault by_issuer =
                api__issuers_check(rules->issuers, r->api, token, now_s, bearer, ret);
        return by_issuer != AUTH_METHOD ? by_issuer : f;
}

struct err *api__tokens_probe_issuer(struct tokens *t, const struct issuer *issuer)
{
        struct rules *rules = rules_take(t);
        struct err *e = rules != NULL && rules->issuers != NULL
                                ? api__issuers_probe(rules->issuers, issuer)
                                : err_static(ERR_NO_MEMORY);
        rules_unref(rules);
        return e;
}

static enum auth_fault check_own(const struct api_req *r, struct str token, struct buf *bearer,
                                 struct auth_grant **ret)
{
        return token_keys_check(r->api->token_keys, r->node->cluster, token,
                                date_now_ns() / NS_PER_SEC, bearer, ret);
}

/* The cluster's own tokens are good whatever else is configured. */
static enum auth_fault check(const struct api_req *r, const struct rules *rules, struct str token,
                             struct buf *bearer, struct auth_grant **ret)
{
        enum auth_fault own = check_own(r, token, bearer, ret);
        return own != AUTH_KID ? own : check_configured(r, rules, token, bearer, ret);
}

static struct err *refused(struct api_req *r, enum auth_fault f)
{
        enum flow_stat why = f == AUTH_EXPIRED ? STAT_AUTH_EXPIREDTOKEN_N :
                             f == AUTH_ISSUER  ? STAT_AUTH_INVALIDISS_N :
                             f == AUTH_KID     ? STAT_AUTH_INVALIDKID_N :
                                                 STAT_AUTH_INVALIDTOKEN_N;
        stat_add(&r->node->stats, why, 1);
        return err_new(ERR_UNAUTHORIZED, "%s", auth_fault_text(f));
}

struct err *api__token_judge(struct api_req *r, struct str token, struct auth_grant **ret)
{
        struct rules *rules = rules_take(r->api->tokens);
        AUTO_BUF struct buf bearer = BUF_INIT;
        enum auth_fault f = check(r, rules, token, &bearer, ret);
        rules_unref(rules);
        if (f == AUTH_DISABLED || f == AUTH_ENDED)
                r->refused_user = str_arena(r->arena, buf_str(&bearer));
        if (f != AUTH_OK)
                return refused(r, f);
        struct err *e = check_revoked(r, token);
        if (e != NULL) {
                auth_grant_unref(*ret);
                *ret = NULL;
        }
        return e;
}

struct err *api__bearer_judge(struct api_req *r, struct str token, struct auth_grant **ret)
{
        if (str_find(token, ':') < 0) /* no JSON Web Token has one */
                return api__token_judge(r, token, ret);
        if (is_root(r, token))
                return root_grant(r->node->cluster, token, ret);
        return users_key_grant(r->node->cluster, r->node->master_keys, token, ret);
}

/* By which the audit names a token: the first 16 digits of its SHA-256. */
static uint64_t name_of(const unsigned char id[static DIGEST_MAX])
{
        uint64_t name = 0;
        for (unsigned i = 0; i < sizeof(name); i++)
                name = name << 8 | id[i];
        return name;
}

static void let_in(struct http_req *rq, const char *why)
{
        rq->about.may = true;
        rq->about.why = why;
}

static struct err *find_grant(struct api_req *r, struct auth_grant **ret)
{
        struct tokens *t = r->api->tokens;
        struct str token = token_of(r->rq->head);
        struct auth_grant *g;
        unsigned char id[DIGEST_MAX];
        if (token.n == 0) {
                stat_add(&r->node->stats, STAT_AUTH_NOTOKEN_N, 1);
                return err_new(ERR_UNAUTHORIZED, "token required");
        }
        digest_of(DIGEST_SHA256, token.p, token.n, id);
        r->token = name_of(id);
        *ret = recall(t, id, r->snap->seq);
        if (*ret != NULL)
                return NULL;
        uint64_t generation = atomic_load(&t->generation);
        TRY(api__bearer_judge(r, token, &g));
        if (str_find(token, ':') >= 0)
                last_use_note(t->uses, str_cut(&token, ':'));
        remember(t, id, r->snap->seq, generation, g);
        *ret = g;
        return NULL;
}

struct err *api__token_grant(struct api_req *r, struct auth_grant **ret)
{
        struct err *e = find_grant(r, ret);
        stat_add(&r->node->stats, STAT_AUTH_TOTAL_N, 1);
        stat_add(&r->node->stats, e == NULL ? STAT_AUTH_SUCCESS_N : STAT_AUTH_FAIL_N, 1);
        return e;
}

struct err *api__identify(struct api_req *r)
{
        bool token = token_of(r->rq->head).n > 0;
        /* a node asks by itself, or has asked nobody */
        if (!api__tokens_asked(r->api->tokens, r->snap) || (r->internal && !token)) {
                r->may = ACCESS_ALL;
                return NULL;
        }
        enum sign_result sign = r->internal ? SIGN_NONE : api__route_permits(r->api, r->snap, r->rq, &r->may);
        if (sign == SIGN_RETRY && !token)
                return err_new(ERR_UNAVAILABLE, SIGN_RETRY_TEXT);
        if (r->may != 0)
                r->user = api__sign_user(r->arena, r->rq->query);
        if (r->may != 0 && !token)
                return NULL;
        struct err *e = api__token_grant(r, &r->grant);
        if (r->may == 0)
                return e;
        err_free(e);
        return NULL;
}

bool api__comes_without(const struct api *a, const struct snapshot *s, const struct http_req *rq)
{
        return api__tokens_asked(a->tokens, s) && token_of(rq->head).n == 0 && !api__query_has(rq->query, "u");
}

bool api__permit_now(struct api *a, const struct snapshot *s, struct http_req *rq, const struct bucket *b, uint64_t bits)
{
        unsigned char id[DIGEST_MAX];
        uint64_t may;
        if (LIKELY(!api__tokens_asked(a->tokens, s))) {
                if (browser_sent(rq->head))
                        return false;
                let_in(rq, auth_reason_text(AUTH_VOUCHED));
                return true;
        }
        if (bck_is_system(&b->bck) || snapshot_may_have_policy(s, b->bid))
                return false;
        if (rq->query.n > 0 && api__route_permits(a, s, rq, &may) == SIGN_GOOD && (bits & ~may) == 0) {
                rq->about.user = api__sign_user(rq->arena, rq->query);
                let_in(rq, ACCESS_BY_NODE);
                return true;
        }
        struct str token = token_of(rq->head);
        if (token.n == 0)
                return false;
        digest_of(DIGEST_SHA256, token.p, token.n, id);
        struct auth_grant *g = recall(a->tokens, id, s->seq);
        bool ok = g != NULL && !auth_has_policies(g) && auth_allows(g, s->uuid, &b->bck, bits);
        if (ok) {
                rq->about.user = str_arena(rq->arena, str_of(g->user));
                rq->about.token = name_of(id);
                let_in(rq, auth_reason_text(AUTH_GRANTED));
        }
        auth_grant_unref(g);
        if (ok) { /* else a worker counts it */
                stat_add(&a->node->stats, STAT_AUTH_TOTAL_N, 1);
                stat_add(&a->node->stats, STAT_AUTH_SUCCESS_N, 1);
                stat_add(&a->node->stats, STAT_ACL_TOTAL_N, 1);
        }
        return ok;
}

/* ---- users ---- */

/* Remembered beside tokens, under what no token's digest can be: nobody finds a text for it. */
struct err *api__described_grant(struct api_req *r, const json_t *description, struct auth_grant **ret)
{
        unsigned char id[DIGEST_MAX];
        uint64_t generation = atomic_load(&r->api->tokens->generation);
        AUTO_FREE char *text = json_dumps(description, JSON_COMPACT);
        if (text == NULL)
                return err_static(ERR_NO_MEMORY);
        digest_of(DIGEST_SHA256, text, strlen(text), id);
        for (size_t i = 0; i < sizeof(id); i++)
                id[i] ^= 0xff;
        *ret = recall(r->api->tokens, id, r->snap->seq);
        if (*ret != NULL)
                return NULL;
        TRY(api__needs_worker()); /* roles may name thousands of buckets */
        TRY(credentials_grant(r->node->cluster, description, ret));
        remember(r->api->tokens, id, r->snap->seq, generation, *ret);
        return NULL;
}

static struct err *describe_key(struct api_req *r, struct str access, json_t **ret)
{
        AUTO_JSON json_t *key = NULL;
        TRY(users_get(r->node->cluster, USERS_S3KEY, access, &key));
        *ret = credentials_of_key(str_of(r->grant->user), key);
        return credentials_bind_key(r->node->cluster, *ret, access);
}

struct err *api__describe_bearer(struct api_req *r, json_t **ret)
{
        static const char *const kept[] = { "admin", "clusters", "buckets", AUTH_CLAIM_POLICIES, AUTH_CLAIM_ROLE, AUTH_CLAIM_LIMIT };
        const struct auth_grant *whole = r->grant->whole != NULL ? r->grant->whole : r->grant;
        struct str token = token_of(r->rq->head);
        AUTO_JSON json_t *own_key = NULL, *roles = json_array();
        struct auth_parts p;
        if (is_root(r, token))
                return (*ret = describe_root()) != NULL ? NULL : err_static(ERR_NO_MEMORY);
        if (str_find(token, ':') >= 0)
                return describe_key(r, str_cut(&token, ':'), ret);
        if (r->grant->external != NULL) {
                *ret = json_deep_copy(r->grant->external);
                return credentials_add_roles(r->node->cluster, *ret);
        }
        if (!auth_token_parse(r->arena, token, &p))
                return err_static(ERR_NO_MEMORY);
        struct err *e = users_get(r->node->cluster, USERS_KEY, json_str(json_object_get(p.head, "kid")), &own_key);
        *ret = json_pack("{s:s}", "sub", r->grant->user);
        for (size_t i = 0; i < ARRAY_LEN(kept); i++)
                json_object_set(*ret, kept[i], json_object_get(p.claims, kept[i]));
        if (own_key != NULL && json_object_get(p.claims, CLAIM_USER) != NULL) {
                json_object_set_new(*ret, CLAIM_USER, json_true());
                json_object_set(*ret, AUTH_CLAIM_ROLES, json_object_get(p.claims, AUTH_CLAIM_ROLES));
        } else {
                for (unsigned i = 0; i < whole->nroles; i++)
                        json_array_append_new(roles, json_stringn(whole->roles[i].p, whole->roles[i].n));
                json_object_set(*ret, AUTH_CLAIM_ROLES, roles);
        }
        auth_parts_fini(&p);
        return e;
}

/* ---- beginning to ask ---- */

/* What one node tells the others (ask.c), after it has judged. */
static bool is_told(const struct api_req *r)
{
        return r->internal && http_req_header(r->rq, STR("Orlop-Plain")).p != NULL;
}

/* Who begins to ask by these rules must be an administrator by them. */
static bool is_admin(const struct api_req *r, const struct rules *rules)
{
        struct auth_grant *g = NULL;
        bool admin =
                check_configured(r, rules, token_of(r->rq->head), NULL, &g) == AUTH_OK && g->admin;
        auth_grant_unref(g);
        return admin;
}

bool api__tokens_is_admin(struct api_req *r)
{
        struct auth_grant *g = NULL;
        r->by_own_key = check_own(r, token_of(r->rq->head), NULL, &g) == AUTH_OK;
        bool own = g != NULL && g->admin;
        auth_grant_unref(g);
        if (r->by_own_key)
                return own;
        struct rules *rules = token_of(r->rq->head).n > 0 ? rules_take(r->api->tokens) : NULL;
        bool admin =
                check_configured(r, rules, token_of(r->rq->head), NULL, &g) == AUTH_OK && g->admin;
        r->by_own_key = admin && g->external != NULL;
        auth_grant_unref(g);
        rules_unref(rules);
        return admin;
}

bool api__would_lock_out(struct api_req *r)
{
        return api__tokens_may_close(r->api->tokens, r->snap) && !api__tokens_is_admin(r);
}

struct err *api__check_first_account(struct api_req *r)
{
        if (!api__would_lock_out(r))
                return NULL;
        return err_new(ERR_INVALID,
                       "the first user or key makes this node require credentials, which would "
                       "lock you out, so nothing was changed: first run `orlop user add root "
                       "--admin` and `orlop login root --save`");
}

struct err *api__tokens_judge_opening(struct api_req *r)
{
        const struct tokens *t = r->api->tokens;
        if (t->file != NULL || is_told(r) || !(t->always || t->s3_needs_tokens))
                return NULL;
        return err_new(ERR_FORBIDDEN, "auth.client_auth_required cannot be switched off: node %s listens beyond loopback. "
                                      "Restart it with --insecure or on a loopback address first", api_self(r)->id);
}

struct err *api__tokens_judge_config(struct api_req *r, bool asked, bool admin, const struct config *c)
{
        AUTO_SIGNING_KEY struct signing_key *key = NULL;
        bool oidc = config_str_at(c, CONFIG_O_AUTH_OIDC_ALLOWED_ISS)[0] != '\0';
        if (strcmp(config_str_at(c, CONFIG_O_AUTH_OIDC_ALLOWED_ISS),
                   config_str_at(r->snap->config, CONFIG_O_AUTH_OIDC_ALLOWED_ISS)) != 0 &&
            asked && !is_told(r))
                TRY(api__issuers_check_config(c));
        if (!config_bool_at(c, CONFIG_O_AUTH_CLIENT_AUTH_REQUIRED) || is_told(r))
                return NULL;
        TRY_WRAP(config_key(r->api->tokens, c, &key), "auth.signature");
        TRY(api__issuers_check_config(c));
        if (r->api->tokens->file != NULL) /* this node asks already, and has its own key */
                return NULL;
        if (key == NULL && !oidc)
                return err_new(ERR_INVALID, "auth.signature.key is missing");
        if (asked)
                return NULL;
        /* by the key that will hold; issuers can not be asked while the state is changed, and must
         * have been configured before */
        if (key != NULL && !r->by_own_key) {
                struct rules rules = { .key = key, .audience = config_audience(c) };
                admin = is_admin(r, &rules);
                json_decref(rules.audience);
        }
        if (admin)
                return NULL;
        return err_new(ERR_UNAUTHORIZED,
                       "the request that enables client authentication must carry an administrator's token "
                       "that stays valid afterwards, such as one from `orlop login`; the key of the environment does not");
}

/* ---- /v1/tokens ---- */

static struct err *test_token(struct api_req *r)
{
        struct auth_grant *g;
        TRY(api__token_grant(r, &g));
        auth_grant_unref(g);
        api_reply_empty(r, 200);
        return NULL;
}

struct pruning {
        struct api_req *r;
        int64_t now_s;
        unsigned left;
};

static struct err *prune(void *arg, struct str key, struct str body)
{
        struct pruning *p = arg;
        int64_t expires;
        if (str_i64(body, &expires) && p->now_s >= expires + 2 * AUTH_LEEWAY_S)
                return cluster_doc_put(p->r->node->cluster, key, STR_NONE);
        p->left += !str_starts(key, STR(REVOKED_KEYS_DOC));
        return NULL;
}

/* Drops what has expired. CONFLICT: there is no room for n more. */
static struct err *make_room(struct api_req *r, size_t n)
{
        struct pruning p = { .r = r, .now_s = date_earliest_ns() / NS_PER_SEC };
        TRY(cluster_doc_each(r->node->cluster, STR(REVOKED_DOC), prune, &p));
        return p.left + n <= REVOKED_MAX ? NULL :
               err_new(ERR_CONFLICT, "more than %u revoked tokens have not expired yet: change the key instead",
                       REVOKED_MAX);
}

static struct err *put_revocation(struct api_req *r, struct str key, int64_t until_s)
{
        char text[24];
        snprintf(text, sizeof(text), "%ld", (long)until_s);
        return key.p != NULL ? cluster_doc_put(r->node->cluster, key, str_of(text))
                             : err_static(ERR_NO_MEMORY);
}

/* *ret_fault: why it is not good anyway, and needs no document. */
static struct err *revoke(struct api_req *r, const struct rules *rules, struct str token,
                          bool with_keys, enum auth_fault *ret_fault)
{
        struct auth_grant *g;
        *ret_fault = check(r, rules, token, NULL, &g);
        if (*ret_fault == AUTH_DISABLED)
                return err_new(ERR_CONFLICT, "the token's user is disabled: revoke the token when "
                                             "you enable the user, or set a new password");
        if (*ret_fault == AUTH_AMBIGUOUS) /* it becomes valid when that is corrected */
                return err_new(ERR_CONFLICT, "%s; then revoke it", auth_fault_text(*ret_fault));
        if (*ret_fault != AUTH_OK)
                return NULL;
        int64_t expires_s = g->expires_s;
        auth_grant_unref(g);
        TRY(put_revocation(r, doc_of(r->arena, token), expires_s));
        return with_keys ? put_revocation(r, api__token_keys_doc(r->arena, token),
                                          date_latest_ns() / NS_PER_SEC + SESSION_MOST_S)
                         : NULL;
}

struct err *api__token_revoke(struct api_req *r, struct str token, bool with_keys)
{
        enum auth_fault f;
        TRY(make_room(r, 1));
        struct rules *rules = rules_take(r->api->tokens);
        struct err *e = revoke(r, rules, token, with_keys, &f);
        rules_unref(rules);
        if (e == NULL && f != AUTH_OK)
                e = refused(r, f);
        return e;
}

static struct err *revoke_tokens(struct api_req *r)
{
        AUTO_JSON json_t *doc = NULL;
        struct str body;
        enum auth_fault unused;
        TRY(http_req_read_all(r->rq, CONTROL_BODY_MAX, &body));
        TRY(api_reserve(r, api__json_cost(body)));
        TRY_WRAP(json_parse_file(body, CONTROL_BODY_MAX, &doc),
                 "failed to unmarshal the list of tokens");
        const json_t *list = json_get_nocase(doc, "tokens");
        if (!json_is_array(list))
                return err_new(ERR_MALFORMED, "expecting {\"tokens\": […]}");
        TRY(make_room(r, json_array_size(list)));
        struct rules *rules = rules_take(r->api->tokens);
        struct err *e = NULL;
        for (size_t i = 0; e == NULL && i < json_array_size(list); i++)
                e = revoke(r, rules, str_trim(json_str(json_array_get(list, i))), true, &unused);
        rules_unref(rules);
        api__buckets_spread(r);
        TRY(e);
        api_reply_empty(r, 200);
        return NULL;
}

const struct api_route api_routes_tokens[] = {
        { HTTP_POST, "tokens", NULL, NEED_NO_TOKEN, 0, test_token, DOES_NO_DATA },
        { HTTP_DELETE, "tokens", NULL, NEED_PRIMARY, 0, revoke_tokens, DOES_NO_DATA },
        { .fn = NULL },
};
