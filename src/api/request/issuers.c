/* api/request/issuers.c: see issuers.h.
 *
 * An issuer's address is the claim `iss`, exactly; below it lies its description, which names the address of its keys (OpenID Connect Discovery 1.0 §4). Both are read by
 * https. One request at a time fetches; those that come meanwhile use the old keys, or wait for the new ones if theirs is not among them. An issuer that does not answer is
 * left alone for a while. The last keys stay good. */
#define LOG_FOLDER "api"
#include "api/request/issuers.h"

#include <stdlib.h>

#include "api/state.h"
#include "api/users/credentials.h"
#include "api/users/disabled.h"
#include "api/users/external.h"
#include "api/users/issuer_keys.h"
#include "api/users/people.h"
#include "base/log_limit.h"
#include "net/http_proxy.h"
#include "os/clock.h"
#include "os/thread.h"
#include "os/tls.h"

#define CALL_NS (10 * NS_PER_SEC)
#define ANSWER_MAX ((size_t)256 * 1024)
#define ISSUERS_MAX 64u
#define KEYS_MAX 64u
#define AGAIN_NS (30 * NS_PER_SEC)             /* wire: defaults of auth.oidc.jwks_cache */
#define OLD_NS (15 * 60 * NS_PER_SEC)

struct named_key {
        char kid[AUTH_KID_MAX + 1];
        struct signing_key *key;
};
struct key_set {
        unsigned refs, n; /* refs: guarded by the issuer's lock */
        struct named_key list[KEYS_MAX];
};
/* The cached keys of the issuers that have this URL, CA and key file. */
struct key_source {
        struct key_source *next;
        char *url, *ca;
        char *fixed_keys; /* a key set that replaces discovery, or "" */
        struct tls_ctx *tls;
        const struct http_proxies *proxies;
        struct http_client *direct, *proxied;
        struct mutex lock; /* guards the rest */
        struct cond changed;
        bool busy;         /* somebody fetches */
        int64_t tried_ns;  /* 0: never */
        struct key_set *keys; /* null: none yet */
};
struct issuers {
        char *ca_file; /* "": the system's CAs */
        const struct http_proxies *proxies;
        int64_t again_ns, old_ns;
        struct mutex lock;
        struct key_source *list; /* guarded by lock; entries are never removed */
};

/* ---- keys ---- */

/* With the issuer's lock held. */
static void unref(struct key_set *k)
{
        if (k == NULL || --k->refs > 0)
                return;
        for (unsigned i = 0; i < k->n; i++)
                signing_key_free(k->list[i].key);
        free(k);
}

static struct err *add_key(struct key_set *set, const json_t *jwk)
{
        struct str use = json_str(json_object_get(jwk, "use"));
        if (use.n > 0 && !str_eq(use, STR("sig")))
                return err_new(ERR_UNSUPPORTED, "it is not for signatures");
        if (set->n == KEYS_MAX)
                return err_new(ERR_TOO_LARGE, "only %u keys of an issuer are used", KEYS_MAX);
        struct named_key *k = &set->list[set->n];
        if (!str_copy(k->kid, sizeof(k->kid), json_str(json_object_get(jwk, "kid")))) /* it may be absent (RFC 7517 §4.5) */
                return err_new(ERR_INVALID, "its ID has more than %u bytes", (unsigned)AUTH_KID_MAX);
        TRY(signing_key_from_jwk(jwk, &k->key));
        set->n++;
        return NULL;
}

static struct key_set *read_keys(const char *url, const json_t *doc)
{
        struct key_set *set = calloc(1, sizeof(*set));
        const json_t *keys = json_object_get(doc, "keys"), *jwk;
        size_t i;
        if (set == NULL)
                return NULL;
        set->refs = 1;
        json_array_foreach(keys, i, jwk) {
                const char *kid = json_string_value(json_object_get(jwk, "kid"));
                struct err *e = add_key(set, jwk);
                enum log_level level = err_code(e) == ERR_UNSUPPORTED ? LOG_INFO : LOG_WARN; /* keys for encryption are usual */
                log_err(level, LOG_FOLDER, e, "key \"%.80s\" of issuer %s is skipped", kid != NULL ? kid : "", url);
        }
        return set;
}

/* A proxy that was set up for the clouds may not reach an internal issuer, so a direct connection is tried too. */
static struct err *send_request(struct key_source *s, const struct http_client_request *rq,
                                struct http_reply **ret)
{
        char text[256];
        if (http_proxy_of(s->proxies, &rq->endpoint) == NULL)
                return http_client_send(s->direct, rq, ret);
        AUTO_ERR struct err *e = http_client_send(s->proxied, rq, ret);
        if (e == NULL)
                return NULL;
        TRY_WRAP(http_client_send(s->direct, rq, ret), "through HTTPS_PROXY: %s; directly", err_text(e, text, sizeof(text)));
        log_warn("issuer " STR_FMT " was reached directly, so add it to NO_PROXY; through HTTPS_PROXY: %s", STR_ARG(rq->endpoint.host),
                 err_text(e, text, sizeof(text)));
        return NULL;
}

static struct err *get_json(struct key_source *s, struct str url, json_t **ret)
{
        AUTO_BUF struct buf body = BUF_INIT;
        AUTO_REPLY struct http_reply *reply = NULL;
        AUTO_ARENA struct arena a;
        struct http_client_request rq = { .method = "GET", .head = STR("Accept: application/json\r\n") };
        arena_init(&a, 0, 0);
        TRY(http_url_split(&a, url, &rq.endpoint, &rq.target));
        if (!rq.endpoint.tls)
                return err_new(ERR_INVALID, "expecting https");
        TRY(send_request(s, &rq, &reply));
        if (http_reply_status(reply) != 200)
                return err_new(ERR_UNAVAILABLE, "the response has status %d", http_reply_status(reply));
        TRY(http_reply_read_all(reply, ANSWER_MAX, &body));
        return json_parse(buf_str(&body), ANSWER_MAX, ret);
}

static struct err *fetch(struct key_source *s, const char *url, json_t **ret)
{
        AUTO_JSON json_t *about = NULL;
        AUTO_BUF struct buf where = BUF_INIT;
        struct str base = str_of(url);
        if (s->fixed_keys[0] != '\0') {
                TRY_WRAP(json_parse_file(str_of(s->fixed_keys), ANSWER_MAX, ret), "its key file");
                return NULL;
        }
        if (str_ends(base, STR("/")))
                base.n--;
        buf_printf(&where, STR_FMT "/.well-known/openid-configuration", STR_ARG(base));
        TRY(buf_err(&where));
        TRY(get_json(s, buf_str(&where), &about));
        if (!str_eq(json_str(json_object_get(about, "issuer")), str_of(url)))
                return err_new(ERR_INVALID,
                               "its discovery document names another issuer: \"" STR_FMT "\"",
                               STR_ARG(json_str(json_object_get(about, "issuer"))));
        TRY_WRAP(get_json(s, json_str(json_object_get(about, "jwks_uri")), ret), "its keys");
        return NULL;
}

/* Ends a fetch. Without a document, the old keys stay. */
static void publish(struct key_source *i, const json_t *doc)
{
        struct key_set *keys = doc != NULL ? read_keys(i->url, doc) : NULL;
        LOCK_SCOPE(&i->lock);
        i->busy = false;
        i->tried_ns = clock_mono_ns();
        if (keys != NULL) {
                unref(i->keys);
                i->keys = keys;
        }
        cond_broadcast(&i->changed);
}

/* Fetches, unless that was tried less than `age` ago. While another one does, its keys are waited for, but where the old ones will do. */
static void refresh(struct key_source *i, struct cluster *c, const struct issuer *about,
                    int64_t age, bool old_will_do)
{
        AUTO_JSON json_t *fetched = NULL, *stored = NULL;
        bool discovers = i->fixed_keys[0] == '\0', has_keys;
        {
                LOCK_SCOPE(&i->lock);
                bool waited = i->busy;
                if (waited && old_will_do && i->keys != NULL)
                        return;
                while (i->busy)
                        cond_wait(&i->changed, &i->lock);
                if (waited || (i->tried_ns != 0 && clock_mono_ns() - i->tried_ns < age))
                        return;
                i->busy = true;
                has_keys = i->keys != NULL;
        }
        log_err(LOG_WARN, LOG_FOLDER, fetch(i, i->url, &fetched), "keys of issuer %s", i->url);
        if (discovers && fetched == NULL && !has_keys)
                log_err(LOG_WARN, LOG_FOLDER, issuer_keys_load(c, about, &stored),
                        "stored keys of issuer %s", i->url);
        publish(i, fetched != NULL ? fetched : stored);
        if (discovers && fetched != NULL)
                log_err(LOG_WARN, LOG_FOLDER, issuer_keys_save(c, about, fetched),
                        "cannot store the keys of issuer %s", i->url);
}

/* ---- one issuer ---- */

static void source_free(struct key_source *i)
{
        unref(i->keys);
        http_client_free(i->direct);
        http_client_free(i->proxied);
        tls_ctx_free(i->tls);
        cond_fini(&i->changed);
        mutex_fini(&i->lock);
        free(i->url);
        free(i->ca);
        free(i->fixed_keys);
        free(i);
}

static struct err *open_clients(const struct issuers *s, struct key_source *i)
{
        bool own_ca = i->ca[0] != '\0';
        TRY_WRAP(tls_client_new(!own_ca && s->ca_file[0] != '\0' ? s->ca_file : NULL, false,
                                &i->tls),
                 "auth.oidc.issuer_ca_bundle");
        if (own_ca)
                TRY(tls_client_trust_only(i->tls, i->ca));
        struct http_client_options o = { .connect_timeout_ns = CALL_NS / 2,
                                         .total_timeout_ns = CALL_NS,
                                         .max_idle = 2,
                                         .tls = i->tls };
        TRY(http_client_new(&o, &i->direct));
        o.proxies = i->proxies = s->proxies;
        return http_client_new(&o, &i->proxied);
}

static struct err *source_new(const struct issuers *s, const struct issuer *about,
                              struct key_source **ret)
{
        struct key_source *i = calloc(1, sizeof(*i));
        if (i == NULL)
                return err_static(ERR_NO_MEMORY);
        mutex_init(&i->lock, "api.issuer", RANK_LEAF);
        cond_init(&i->changed);
        i->url = str_dup(about->url);
        i->ca = str_dup(about->ca);
        i->fixed_keys = str_dup(about->keys);
        struct err *e = i->url != NULL && i->fixed_keys != NULL && i->ca != NULL
                                ? open_clients(s, i)
                                : err_static(ERR_NO_MEMORY);
        if (e != NULL)
                source_free(i);
        else
                *ret = i;
        return e;
}

/* Returns the cached issuer. If there is none, adds `fresh`, which may be null. */
static struct key_source *find_or_add(struct issuers *s, const struct issuer *about,
                                      struct key_source *fresh)
{
        LOCK_SCOPE(&s->lock);
        for (struct key_source *i = s->list; i != NULL; i = i->next)
                if (str_eq(about->url, str_of(i->url)) &&
                    str_eq(about->keys, str_of(i->fixed_keys)) &&
                    str_eq(about->ca, str_of(i->ca)))
                        return i;
        if (fresh != NULL) {
                fresh->next = s->list;
                s->list = fresh;
        }
        return fresh;
}

static struct key_source *find(struct issuers *s, const struct issuer *about)
{
        struct key_source *i = find_or_add(s, about, NULL), *fresh = NULL;
        if (i != NULL)
                return i;
        log_err(LOG_WARN, LOG_FOLDER, source_new(s, about, &fresh),
                "the tokens of an issuer are refused");
        i = find_or_add(s, about, fresh);
        if (fresh != NULL && i != fresh)
                source_free(fresh);
        return i;
}

struct err *api__issuers_probe(struct issuers *s, const struct issuer *issuer)
{
        AUTO_JSON json_t *keys = NULL;
        struct key_source *i = NULL;
        TRY(source_new(s, issuer, &i));
        struct err *e = fetch(i, i->url, &keys);
        publish(i, keys);
        if (e == NULL && (i->keys == NULL || i->keys->n == 0))
                e = err_new(ERR_INVALID,
                            "it publishes no key that Orlop can use; the node's log says why");
        source_free(i);
        return e;
}

/* ---- one token ---- */

static bool fits(const struct named_key *k, const struct auth_parts *p)
{
        return str_eq(json_str(json_object_get(p->head, "alg")), str_of(signing_key_method(k->key)));
}

static enum auth_fault check(struct key_source *i, struct str kid, const struct auth_parts *p,
                             const json_t *audience, int64_t now_s, struct auth_grant **ret)
{
        struct key_set *keys;
        enum auth_fault f = AUTH_KID;
        {
                LOCK_SCOPE(&i->lock);
                keys = i->keys;
                if (keys == NULL)
                        return AUTH_KID;
                keys->refs++;
        }
        unsigned fitting = 0;
        for (unsigned k = 0; k < keys->n; k++)
                fitting += fits(&keys->list[k], p);
        for (unsigned k = 0; (f == AUTH_KID || f == AUTH_METHOD) && k < keys->n; k++) { /* keys for different algorithms can share an ID */
                bool only = keys->n == 1 || (fitting == 1 && fits(&keys->list[k], p)); /* then a token need not name it */
                if ((kid.n == 0 && only) || (kid.n > 0 && str_eq(kid, str_of(keys->list[k].kid))) ||
                    (only && keys->list[k].kid[0] == '\0'))
                        f = auth_parts_check(keys->list[k].key, p, audience, now_s, ret);
        }
        LOCK_SCOPE(&i->lock);
        unref(keys);
        return f;
}

/* Verifies the signature, the times and the audience. The other claims may mean anything to the issuer. */
static enum auth_fault verify(struct issuers *s, struct cluster *c, const struct issuer *issuer,
                              struct auth_parts p, int64_t now_s, int64_t *ret_expires_s)
{
        static const char *const checked[] = { "exp", "nbf", "iat", "aud" };
        AUTO_JSON json_t *claims = json_pack("{s:s}", "sub", "-");
        const json_t *audience = issuer->audience;
        struct str kid = json_str(json_object_get(p.head, "kid"));
        struct key_source *i = find(s, issuer);
        struct auth_grant *g = NULL;
        if (i == NULL || kid.n > AUTH_KID_MAX)
                return AUTH_KID;
        for (size_t k = 0; k < ARRAY_LEN(checked); k++)
                json_object_set(claims, checked[k], json_object_get(p.claims, checked[k]));
        p.claims = claims;
        refresh(i, c, issuer, s->old_ns, true);
        enum auth_fault f = check(i, kid, &p, audience, now_s, &g);
        if (f == AUTH_KID) {
                refresh(i, c, issuer, s->again_ns, false); /* it may have a new key */
                f = check(i, kid, &p, audience, now_s, &g);
        }
        *ret_expires_s = g != NULL ? g->expires_s : 0;
        auth_grant_unref(g);
        return f;
}

static bool is_not_signer(enum auth_fault f)
{
        return f == AUTH_KID || f == AUTH_METHOD || f == AUTH_SIGNATURE;
}

/* Several issuers can have the token's URL. Exactly one of them must have its key. */
static enum auth_fault find_signer(struct issuers *s, struct cluster *c,
                                   const struct issuer_list *issuers, const struct auth_parts *p,
                                   int64_t now_s, const struct issuer **ret_issuer,
                                   int64_t *ret_expires_s)
{
        enum auth_fault f = AUTH_KID;
        for (size_t k = 0; k < issuers->n; k++) {
                const struct issuer *one = &issuers->items[k];
                int64_t expires_s = 0;
                if (!str_eq(one->url, json_str(json_object_get(p->claims, "iss"))))
                        continue;
                enum auth_fault by_one = verify(s, c, one, *p, now_s, &expires_s);
                if (is_not_signer(f)) {
                        f = by_one;
                        *ret_issuer = one;
                        *ret_expires_s = expires_s;
                } else if (!is_not_signer(by_one)) {
                        return AUTH_AMBIGUOUS;
                }
        }
        return f;
}

static enum auth_fault check_parts(struct issuers *s, const struct api *api,
                                   const struct auth_parts *p, int64_t now_s, struct buf *bearer,
                                   struct auth_grant **ret)
{
        AUTO_ISSUERS struct issuer_list issuers = { .n = 0 };
        AUTO_JSON json_t *description = NULL;
        struct cluster *c = api->node->cluster;
        int64_t expires_s = 0;
        log_err(LOG_WARN, LOG_FOLDER, external_issuers(c, &issuers), "the list of issuers");
        const struct issuer *issuer =
                external_issuer(&issuers, json_str(json_object_get(p->claims, "iss")));
        if (issuer == NULL)
                return issuers.n > 0 && json_object_get(p->claims, "iss") != NULL
                               ? AUTH_ISSUER
                               : AUTH_METHOD;
        enum auth_fault f = find_signer(s, c, &issuers, p, now_s, &issuer, &expires_s);
        if (f != AUTH_OK)
                return f;
        const struct external_node node = { api->own_keys, api->ui_client };
        AUTO_ERR struct err *e =
                external_describe(c, &node, &issuers, issuer, p->claims, &description);
        if (e != NULL)
                return err_code(e) == ERR_UNAVAILABLE ? AUTH_PENDING : AUTH_CLAIMS;
        if (bearer != NULL)
                buf_adds(bearer, json_str(json_object_get(description, "sub")));
        if ((e = credentials_check_enabled(c, json_str(json_object_get(description, "sub")))) !=
                    NULL ||
            (e = disabled_check(c, description)) != NULL)
                return AUTH_DISABLED;
        if ((e = people_check_id(c, description)) != NULL)
                return err_code(e) == ERR_EXISTS ? AUTH_NAMESAKE : AUTH_CLAIMS;
        log_err_limited(LOG_WARN, LOG_FOLDER, people_record(c, description, PEOPLE_REQUEST),
                        "cannot record the claims of an issuer's user");
        if ((e = people_update(c, description)) != NULL)
                return AUTH_ENDED;
        if ((e = credentials_grant(c, description, ret)) != NULL)
                return AUTH_CLAIMS;
        (*ret)->expires_s = expires_s;
        return AUTH_OK;
}

enum auth_fault api__issuers_check(struct issuers *s, const struct api *api, struct str token,
                                   int64_t now_s, struct buf *bearer, struct auth_grant **ret)
{
        AUTO_ARENA struct arena a;
        struct auth_parts p;
        arena_init(&a, 4096, 0);
        if (!auth_token_parse(&a, token, &p))
                return AUTH_FORM;
        enum auth_fault f = check_parts(s, api, &p, now_s, bearer, ret);
        auth_parts_fini(&p);
        return f;
}

/* ---- life ---- */

struct err *api__issuers_check_config(const struct config *c)
{
        AUTO_JSON json_t *list = NULL;
        struct str text = str_of(config_str_at(c, CONFIG_O_AUTH_OIDC_ALLOWED_ISS));
        const char *ca = config_str_at(c, CONFIG_O_AUTH_OIDC_ISSUER_CA_BUNDLE);
        struct http_endpoint at;
        struct tls_ctx *tls;
        if (text.n == 0)
                return NULL;
        TRY_WRAP(json_parse(text, SIZE_MAX, &list), "auth.oidc.allowed_iss");
        for (size_t i = 0; i < json_array_size(list); i++) {
                TRY_WRAP(http_endpoint_parse(json_str(json_array_get(list, i)), &at),
                         "auth.oidc.allowed_iss");
                if (!at.tls || i == ISSUERS_MAX)
                        return err_new(
                                ERR_INVALID,
                                "auth.oidc.allowed_iss: expecting up to %u addresses with https",
                                ISSUERS_MAX);
        }
        TRY_WRAP(tls_client_new(ca[0] != '\0' ? ca : NULL, false, &tls),
                 "auth.oidc.issuer_ca_bundle");
        tls_ctx_free(tls);
        return NULL;
}

struct err *api__issuers_new(const struct config *c, const struct http_proxies *proxies,
                             struct issuers **ret)
{
        int64_t again = config_int_at(c, CONFIG_O_AUTH_OIDC_JWKS_CACHE_MIN_ROTATION_REFRESH);
        int64_t old = config_int_at(c, CONFIG_O_AUTH_OIDC_JWKS_CACHE_MIN_BACKGROUND_REFRESH);
        struct issuers *s = calloc(1, sizeof(*s));
        if (s == NULL ||
            (s->ca_file = str_dup(str_of(config_str_at(c, CONFIG_O_AUTH_OIDC_ISSUER_CA_BUNDLE)))) ==
                    NULL) {
                free(s);
                return err_static(ERR_NO_MEMORY);
        }
        mutex_init(&s->lock, "api.issuers", RANK_LEAF);
        s->proxies = proxies;
        s->again_ns = again > 0 ? again : AGAIN_NS;
        s->old_ns = old > 0 ? old : OLD_NS;
        *ret = s;
        return NULL;
}

void api__issuers_free(struct issuers *s)
{
        if (s == NULL)
                return;
        for (struct key_source *i = s->list, *next; i != NULL; i = next) {
                next = i->next;
                source_free(i);
        }
        mutex_fini(&s->lock);
        free(s->ca_file);
        free(s);
}
