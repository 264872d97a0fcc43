/* api/users/s3_keys.c: see s3_keys.h. */
#include "api/users/s3_keys.h"

#include <ctype.h>

#include "api/users/credentials.h"
#include "auth/token.h"
#include "base/hash.h"
#include "os/clock.h"

#define PLAIN "s3key/"       /* s3/keys.h */

struct taking {
        struct cluster *c;
        struct str name;
};

/* Spares parsing the keys of all other users. Writers of JSON never escape letters and digits. */
static bool may_belong(struct str body, struct str name)
{
        for (size_t i = 0; i < name.n; i++)
                if (!isalnum((unsigned char)name.p[i]) && strchr("._-@", name.p[i]) == NULL)
                        return true;
        return str_find_str(body, name) >= 0;
}

/* *ret null: the key is another user's. */
static struct err *parse_own(struct str body, struct str name, json_t **ret)
{
        AUTO_JSON json_t *doc = NULL;
        if (may_belong(body, name))
                TRY(json_parse(body, SIZE_MAX, &doc));
        *ret = doc != NULL && str_eq(json_str(json_object_get(doc, "user")), name) ? json_incref(doc) : NULL;
        return NULL;
}

/* First there, then gone here: in between it is worth what it was. */
static struct err *take(void *arg, struct str key, struct str body)
{
        const struct taking *t = arg;
        AUTO_JSON json_t *doc = NULL;
        TRY(parse_own(body, t->name, &doc));
        if (doc == NULL)
                return NULL;
        TRY(users_put(t->c, USERS_S3KEY, str_skip(key, sizeof(PLAIN) - 1), doc));
        return cluster_doc_put(t->c, key, STR_NONE);
}

struct err *users_take_s3_keys(struct cluster *c, struct str name)
{
        struct taking t = { c, name };
        return cluster_doc_each(c, STR(PLAIN), take, &t);
}

static struct err *drop(void *arg, struct str key, struct str body)
{
        const struct taking *t = arg;
        AUTO_JSON json_t *doc = NULL;
        TRY(parse_own(body, t->name, &doc));
        return doc != NULL ? users_put(t->c, USERS_S3KEY,
                                       str_skip(key, sizeof(USERS_S3KEY_DOC) - 1), NULL)
                           : NULL;
}

struct err *users_drop_s3_keys(struct cluster *c, struct str name)
{
        struct taking t = { c, name };
        return cluster_doc_each(c, STR(USERS_S3KEY_DOC), drop, &t);
}

/* ---- using a key ---- */

struct err *users_key_secret(struct master_keys *seal, const json_t *doc, struct str access, struct arena *a, struct str *ret)
{
        AUTO_BUF struct buf plain = BUF_INIT;
        struct str sealed = json_str(json_object_get(doc, "sealed"));
        *ret = str_arena(a, json_str(json_object_get(doc, "secret")));
        if (sealed.n == 0)
                return NULL;
        struct err *e = flow_master_unwrap(seal, sealed, &plain);
        struct str secret = buf_str(&plain);
        if (e == NULL && !str_eq(str_cut(&secret, ' '), access))
                e = err_new(ERR_CORRUPT, "its encrypted secret belongs to another key");
        if (e == NULL)
                *ret = str_arena(a, secret);
        if (plain.p != NULL)
                explicit_bzero(plain.p, plain.n);
        return e;
}

struct err *users_key_grant(struct cluster *c, struct master_keys *seal, struct str pair, struct auth_grant **ret)
{
        AUTO_JSON json_t *doc = NULL, *description = NULL;
        AUTO_ARENA struct arena a;
        struct str given = pair, access = str_cut(&given, ':'), secret = STR_NONE;
        arena_init(&a, 0, 0);
        TRY(users_get(c, USERS_S3KEY, access, &doc));
        if (doc != NULL)
                TRY(users_key_secret(seal, doc, access, &a, &secret));
        if (secret.n == 0 || secret.n != given.n || !hash_equal_ct(secret.p, given.p, given.n))
                return err_new(ERR_UNAUTHORIZED, "ACCESS-KEY:SECRET is wrong, or the key has neither a user nor a policy");
        if (users_key_unusable(doc))
                return err_new(ERR_UNAUTHORIZED, "the access key has expired or is disabled");
        description = credentials_of_key(json_str(json_object_get(doc, "user")), doc);
        TRY(credentials_grant(c, description, ret));
        if (json_object_get(doc, "expires") != NULL) /* the leeway is for the clocks of other issuers */
                (*ret)->expires_s = json_integer_value(json_object_get(doc, "expires")) / NS_PER_SEC - AUTH_LEEWAY_S;
        return NULL;
}
