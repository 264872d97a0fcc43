/* api/users/token_keys.c: see token_keys.h. */
#define LOG_FOLDER "api"
#include "api/users/token_keys.h"

#include <stdlib.h>

#include "api/users/credentials.h"
#include "api/users/external.h"
#include "base/log_limit.h"
#include "os/clock.h"
#include "os/date.h"
#include "os/key_pair.h"
#include "os/thread.h"

#define KEYS_MAX 16 /* in the state: as many changes as tokens outlive */

struct known {
        struct known *next;
        char id[KEY_ID_MAX + 1];
        struct signing_key *key;
};
struct token_keys {
        struct master_keys *seal;
        atomic_bool told;   /* that this node can not open a key: once is enough */
        struct mutex lock;
        struct known *list; /* guarded by lock; what is in it stays */
};

struct err *token_keys_new(struct master_keys *seal, struct token_keys **ret)
{
        struct token_keys *k = calloc(1, sizeof(*k));
        if (k == NULL)
                return err_static(ERR_NO_MEMORY);
        k->seal = seal;
        mutex_init(&k->lock, "api.token_keys", RANK_LEAF);
        *ret = k;
        return NULL;
}

void token_keys_free(struct token_keys *k)
{
        if (k == NULL)
                return;
        for (struct known *x = k->list, *next; x != NULL; x = next) {
                next = x->next;
                signing_key_free(x->key);
                free(x);
        }
        mutex_fini(&k->lock);
        free(k);
}

/* ---- documents ---- */

static void wipe(struct buf *b)
{
        if (b->p != NULL)
                explicit_bzero(b->p, b->n);
}

/* What is sealed is "ID PEM": it is worth nothing in the document of another key. */
static struct err *seal_doc(struct token_keys *k, const char *id, json_t *doc)
{
        AUTO_BUF struct buf plain = BUF_INIT, sealed = BUF_INIT;
        const char *pem = json_string_value(json_object_get(doc, "key"));
        if (pem == NULL || !flow_master_keys_exist(k->seal))
                return NULL;
        buf_printf(&plain, "%s %s", id, pem);
        struct err *e = buf_err(&plain);
        if (e == NULL)
                e = flow_master_wrap(k->seal, buf_str(&plain), &sealed);
        wipe(&plain);
        TRY(e);
        json_object_del(doc, "key");
        return json_object_set_new(doc, "sealed", json_stringn(sealed.p, sealed.n)) == 0 ? NULL : err_static(ERR_NO_MEMORY);
}

static struct err *open_doc(struct token_keys *k, struct str id, json_t *doc)
{
        AUTO_BUF struct buf plain = BUF_INIT;
        struct str sealed = json_str(json_object_get(doc, "sealed"));
        if (sealed.n == 0)
                return NULL;
        struct err *e = flow_master_unwrap(k->seal, sealed, &plain);
        struct str pem = buf_str(&plain);
        if (e == NULL && !str_eq(str_cut(&pem, ' '), id))
                e = err_new(ERR_CORRUPT, "it belongs to another key");
        if (e == NULL)
                json_object_set_new(doc, "key", json_stringn(pem.p, pem.n));
        wipe(&plain);
        return err_wrap(e, "the cluster's token-signing key " STR_FMT, STR_ARG(id));
}

struct err *token_keys_get(struct token_keys *k, struct cluster *c, struct str id, json_t **ret)
{
        AUTO_JSON json_t *doc = NULL;
        *ret = NULL;
        TRY(users_get(c, USERS_KEY, id, &doc));
        if (doc != NULL)
                TRY(open_doc(k, id, doc));
        *ret = json_incref(doc);
        return NULL;
}

struct err *token_keys_all(struct token_keys *k, struct cluster *c, json_t **ret)
{
        AUTO_JSON json_t *keys = NULL;
        const char *id;
        json_t *doc;
        TRY(users_all(c, USERS_KEY, &keys));
        json_object_foreach(keys, id, doc)
                TRY(open_doc(k, str_of(id), doc));
        *ret = json_incref(keys);
        return NULL;
}

/* ---- keys ---- */

static const struct signing_key *recall(struct token_keys *k, struct str id)
{
        LOCK_SCOPE(&k->lock);
        for (const struct known *x = k->list; x != NULL; x = x->next)
                if (str_eq(id, str_of(x->id)))
                        return x->key;
        return NULL;
}

/* The key of a document; it is its name's for ever, since that is its thumbprint. */
static struct err *open_key(struct token_keys *k, struct str id, json_t *doc, const struct signing_key **ret)
{
        *ret = recall(k, id);
        if (*ret != NULL)
                return NULL;
        TRY(open_doc(k, id, doc));
        struct known *x = calloc(1, sizeof(*x));
        if (x == NULL)
                return err_static(ERR_NO_MEMORY);
        struct err *e = signing_key_new(json_str(json_object_get(doc, "key")), STR_NONE, &x->key);
        if (e != NULL) {
                free(x);
                return err_wrap(e, "the cluster's token-signing key " STR_FMT, STR_ARG(id));
        }
        str_copy(x->id, sizeof(x->id), id);
        LOCK_SCOPE(&k->lock);
        x->next = k->list;
        k->list = x;
        *ret = x->key;
        return NULL;
}

/* Replaces the grant of a token's own claims. */
static struct err *bring_up_to_date(struct cluster *c, const json_t *claims, struct auth_grant **grant)
{
        int64_t issued_s = json_integer_value(json_object_get(claims, "iat")), expires_s = (*grant)->expires_s;
        struct auth_grant *now;
        const json_t *person = json_object_get(claims, CLAIM_LOGIN);
        if (person == NULL && json_object_get(claims, CLAIM_USER) == NULL &&
            json_object_get(claims, AUTH_CLAIM_ROLES) == NULL) {
                bool service = strcmp((*grant)->user, TOKEN_SERVICE_USER) == 0 && expires_s - issued_s <= TOKEN_SERVICE_LIFE_S;
                bool login = json_object_get(claims, "iss") != NULL && !service;
                (*grant)->is_user = login;
                return login ? credentials_check_unbound(c, claims, issued_s) : NULL;
        }
        TRY(credentials_grant(c, person != NULL ? person : claims, &now));
        now->expires_s = expires_s;
        auth_grant_unref(*grant);
        *grant = now;
        return NULL;
}

static enum auth_fault check_parts(struct token_keys *k, struct cluster *c,
                                   const struct auth_parts *p, int64_t now_s, struct buf *bearer,
                                   struct auth_grant **ret)
{
        AUTO_JSON json_t *doc = NULL;
        const struct signing_key *key = NULL;
        struct str id = json_str(json_object_get(p->head, "kid"));
        struct err *e = id.n == KEY_ID_MAX ? users_get(c, USERS_KEY, id, &doc) : NULL;
        if (e == NULL && doc != NULL)
                e = open_key(k, id, doc, &key);
        if (e != NULL)
                log_err(atomic_exchange(&k->told, true) ? LOG_DEBUG : LOG_WARN, LOG_FOLDER, e, "this node cannot verify tokens");
        struct auth_grant *g = NULL;
        enum auth_fault f = key != NULL ? auth_parts_check(key, p, NULL, now_s, &g) : AUTH_KID;
        if (f != AUTH_OK)
                return f;
        if (bearer != NULL)
                buf_adds(bearer, str_of(g->user));
        e = bring_up_to_date(c, p->claims, &g);
        if (e == NULL) {
                *ret = g;
                return AUTH_OK;
        }
        AUTO_ERR struct err *disabled = credentials_check_enabled(c, str_of(g->user));
        auth_grant_unref(g);
        log_err_limited(err_code(e) == ERR_UNAUTHORIZED ? LOG_DEBUG : LOG_WARN, LOG_FOLDER, e, "a token");
        return disabled != NULL ? AUTH_DISABLED : AUTH_ENDED;
}

enum auth_fault token_keys_check(struct token_keys *k, struct cluster *c, struct str token,
                                 int64_t now_s, struct buf *bearer, struct auth_grant **ret)
{
        AUTO_ARENA struct arena a;
        struct auth_parts p;
        arena_init(&a, 4096, 0);
        if (!auth_token_parse(&a, token, &p))
                return AUTH_KID;
        enum auth_fault f = check_parts(k, c, &p, now_s, bearer, ret);
        auth_parts_fini(&p);
        return f;
}

/* The name of the newest key, or of the oldest; null: there is none. Borrowed. */
static const char *extreme(const json_t *keys, bool newest)
{
        const char *id, *best = NULL;
        json_t *doc;
        json_int_t at = 0;
        json_object_foreach((json_t *)(uintptr_t)keys, id, doc) {
                json_int_t created = json_integer_value(json_object_get(doc, "created"));
                if (best == NULL || (newest ? created > at : created < at)) {
                        best = id;
                        at = created;
                }
        }
        return best;
}

const char *token_keys_newest(const json_t *keys)
{
        return extreme(keys, true);
}

struct err *token_keys_sign(struct token_keys *k, struct cluster *c, const json_t *claims, struct buf *ret)
{
        AUTO_JSON json_t *keys = NULL;
        const struct signing_key *key;
        TRY(users_all(c, USERS_KEY, &keys));
        const char *id = token_keys_newest(keys);
        if (id == NULL)
                return err_new(ERR_NOT_FOUND, "there is no token-signing key: add a user first");
        TRY(open_key(k, str_of(id), json_object_get(keys, id), &key));
        AUTO_FREE char *text = json_dumps(claims, JSON_COMPACT);
        return text != NULL ? auth_token_make(key, str_of(id), str_of(text), ret) : err_static(ERR_NO_MEMORY);
}

/* Those that were made before there was anything to seal them with. */
static struct err *seal_old(struct token_keys *k, struct cluster *c, json_t *keys)
{
        const char *id;
        json_t *doc;
        json_object_foreach(keys, id, doc) {
                if (json_object_get(doc, "key") == NULL)
                        continue;
                TRY(seal_doc(k, id, doc));
                if (json_object_get(doc, "key") == NULL)
                        TRY(users_put(c, USERS_KEY, str_of(id), doc));
        }
        return NULL;
}

struct err *token_keys_make(struct token_keys *k, struct cluster *c)
{
        AUTO_ARENA struct arena a;
        AUTO_BUF struct buf pem = BUF_INIT;
        AUTO_JSON json_t *keys = NULL;
        struct key_public public;
        arena_init(&a, 0, 0);
        TRY(users_all(c, USERS_KEY, &keys));
        TRY(key_pair_make(&pem));
        TRY(key_pair_public(&a, buf_str(&pem), &public));
        /* It must become the newest key, even if a wrong clock dated the previous one. */
        int64_t previous = json_integer_value(json_object_get(json_object_get(keys, extreme(keys, true)), "created"));
        json_t *doc = json_pack("{s:s%, s:I}", "key", pem.p, pem.n, "created", (json_int_t)MAX(date_now_ns(), previous + 1));
        struct err *e = seal_doc(k, public.id, doc);
        if (e == NULL)
                e = users_put(c, USERS_KEY, str_of(public.id), doc);
        json_decref(doc);
        explicit_bzero(pem.p, pem.n);
        if (e == NULL)
                e = seal_old(k, c, keys);
        if (e == NULL && json_object_size(keys) >= KEYS_MAX)
                e = users_put(c, USERS_KEY, str_of(extreme(keys, false)), NULL);
        return e;
}
