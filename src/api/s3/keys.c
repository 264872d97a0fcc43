/* api/s3/keys.c: who may sign: access keys of the environment and a file, which hold for this node,
 * and of the cluster's state (documents "s3key/<access key>"), which hold for all.
 *
 * While there is no key or user at all, neither API requires credentials: the daemon listens on
 * loopback alone then, or was told --insecure. */
#define LOG_FOLDER "api"
#include "api/s3/keys.h"

#include "api/api.h"
#include "api/request/tokens.h"
#include "api/s3/request.h"
#include "flow/crypt/master_keys.h"
#include "api/state.h"
#include "api/users/credentials.h"
#include "api/users/s3_keys.h"
#include "base/json.h"
#include "base/log_limit.h"
#include "os/clock.h"
#include "os/file.h"
#include "os/secret.h"
#include "s3/sig.h"

#define FILE_MAX ((size_t)1 << 20)

struct s3_key {
        char access[S3_ACCESS_KEY_MAX + 1], secret[S3_SECRET_MAX + 1], user[S3_USER_MAX + 1], display[S3_USER_MAX + 1];
};
struct s3_keys {
        struct s3_key *list;
        size_t n;
        struct s3_sig_keys *cache;
        struct master_keys *seal;
};

static void wipe(struct buf *b)
{
        if (b->p != NULL)
                explicit_bzero(b->p, b->n);
}

static struct err *add(struct s3_keys *k, struct str access, struct str secret, struct str user, struct str display)
{
        struct s3_key *list = realloc(k->list, (k->n + 1) * sizeof(*list));
        if (list == NULL)
                return err_static(ERR_NO_MEMORY);
        k->list = list;
        memset(&list[k->n], 0, sizeof(list[0]));
        if (access.n == 0 || secret.n == 0 || !str_copy(list[k->n].access, sizeof(list[0].access), access) ||
            !str_copy(list[k->n].secret, sizeof(list[0].secret), secret) ||
            !str_copy(list[k->n].user, sizeof(list[0].user), user.n > 0 ? user : STR(USERS_ROOT)))
                return err_new(ERR_INVALID, "an access key, its secret and its user must have 1 to %d characters each", S3_USER_MAX);
        str_copy(list[k->n].display, sizeof(list[0].display), display);
        k->n++;
        return NULL;
}

/* Errors name no value and no unknown member: either may be a secret in the wrong place. */
static struct err *add_item(struct s3_keys *k, json_t *item)
{
        static const char *const members[] = { "access_key", "secret_key", "user", "display_name" };
        struct str values[ARRAY_LEN(members)];
        size_t known = 0;
        for (size_t i = 0; i < ARRAY_LEN(members); i++) {
                const json_t *one = json_object_get(item, members[i]);
                if (one != NULL && !json_is_string(one))
                        return err_new(ERR_MALFORMED, "\"%s\" must be a string", members[i]);
                values[i] = json_str(one);
                known += one != NULL;
        }
        if (!json_is_object(item) || known != json_object_size(item))
                return err_new(ERR_MALFORMED, "expecting an object with no other members than \"user\", \"access_key\", \"secret_key\" and \"display_name\"");
        if (json_object_get(item, "user") != NULL && values[2].n == 0)
                return err_new(ERR_INVALID, "\"user\" is empty");
        for (size_t i = 0; i < k->n; i++) {
                const struct s3_key *old = &k->list[i];
                bool same = str_eq(values[1], str_of(old->secret)) && str_eq(values[2].n > 0 ? values[2] : STR(USERS_ROOT), str_of(old->user));
                if (str_eq(values[0], str_of(old->access)) && !same)
                        return err_new(ERR_INVALID, "its access key was given before, with another secret or user");
        }
        return add(k, values[0], values[1], values[2], values[3]);
}

static struct err *add_file(struct s3_keys *k, const char *path)
{
        AUTO_BUF struct buf b = BUF_INIT;
        AUTO_JSON json_t *doc = NULL;
        struct err *e = secret_read_private(path, FILE_MAX, &b);
        if (e == NULL)
                e = json_parse_file(buf_str(&b), FILE_MAX, &doc);
        wipe(&b);
        TRY(e);
        if (!json_is_array(doc))
                return err_new(ERR_MALFORMED, "expecting a list of {user, access_key, secret_key}");
        if (json_array_size(doc) == 0)
                return err_new(ERR_INVALID, "the list has no keys, which would leave S3 open: add a key, or start without --s3-keys");
        for (size_t i = 0; i < json_array_size(doc); i++)
                TRY_WRAP(add_item(k, json_array_get(doc, i)), "key %zu", i + 1);
        return NULL;
}

struct err *api__s3_keys_new(const char *file, struct str access, struct str secret, struct master_keys *seal, struct s3_keys **ret)
{
        struct s3_keys *k = calloc(1, sizeof(*k));
        if (k == NULL)
                return err_static(ERR_NO_MEMORY);
        k->seal = seal;
        struct err *e = s3_sig_keys_new(&k->cache);
        if (e == NULL && (access.n > 0 || secret.n > 0))
                e = err_wrap(add(k, access, secret, STR_NONE, STR_NONE), "ORLOP_ACCESS_KEY and ORLOP_SECRET_KEY (or MINIO_ROOT_USER and MINIO_ROOT_PASSWORD)");
        if (e == NULL && file != NULL)
                e = err_wrap(add_file(k, file), "--s3-keys %s", file);
        if (e != NULL) {
                api__s3_keys_free(k);
                return e;
        }
        *ret = k;
        return NULL;
}

void api__s3_keys_free(struct s3_keys *k)
{
        if (k == NULL)
                return;
        s3_sig_keys_free(k->cache);
        for (size_t i = 0; i < k->n; i++)
                explicit_bzero(&k->list[i], sizeof(k->list[i]));
        free(k->list);
        free(k);
}

struct s3_sig_keys *api__s3_keys_cache(struct s3_keys *k)
{
        return k->cache;
}

uint64_t api_s3_keys_fingerprint(const struct api *a)
{
        uint64_t sum = 0;
        for (size_t i = 0; i < a->s3_keys->n; i++)
                sum += hash_xxh3(a->s3_keys->list[i].access, strlen(a->s3_keys->list[i].access));
        return sum;
}

/* ---- the state ---- */

/* The document of this key, parsed; null: there is none. */
static struct err *find_doc(struct cluster *c, struct arena *a, const char *prefix, struct str name, json_t **ret)
{
        struct str key = str_printf(a, "%s" STR_FMT, prefix, STR_ARG(name)), have, body;
        *ret = NULL;
        if (key.p == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(cluster_doc_first(c, key, a, &have, &body));
        return str_eq(have, key) ? json_parse(body, FILE_MAX, ret) : NULL;
}

bool api__s3_keys_sealed(const struct s3_keys *k)
{
        return flow_master_keys_exist(k->seal);
}

/* What is sealed is "access secret": it is worth nothing in the document of another key. */
struct err *api__s3_keys_write_secret(const struct s3_keys *k, struct json_w *j, struct str access, struct str secret)
{
        AUTO_BUF struct buf plain = BUF_INIT, sealed = BUF_INIT;
        if (!api__s3_keys_sealed(k)) {
                jw_str(j, "secret", secret);
                return NULL;
        }
        buf_printf(&plain, STR_FMT " " STR_FMT, STR_ARG(access), STR_ARG(secret));
        struct err *e = buf_err(&plain);
        if (e == NULL)
                e = flow_master_wrap(k->seal, buf_str(&plain), &sealed);
        wipe(&plain);
        TRY(e);
        jw_str(j, "sealed", buf_str(&sealed));
        return buf_err(&sealed);
}

/* A user is written before his first key, and stays: who removes the last key does not open the
 * door to everybody. */
bool api__s3_keys_exist(struct s3_keys *k, struct cluster *c, struct arena *a)
{
        struct str key = STR_NONE, body;
        if (k->n == 0)
                log_err(LOG_WARN, LOG_FOLDER, cluster_doc_first(c, STR(S3_USER_DOC), a, &key, &body), "access keys");
        return k->n > 0 || key.p != NULL;
}

bool api_s3_has_keys(struct api *a)
{
        AUTO_ARENA struct arena arena;
        arena_init(&arena, 0, 0);
        return api_asks_tokens(a) || api__s3_keys_exist(a->s3_keys, a->node->cluster, &arena);
}

void api_always_ask(struct api *a, bool native, bool s3)
{
        AUTO_ARENA struct arena arena;
        arena_init(&arena, 0, 0);
        api__tokens_always(a->tokens, native, s3, api__s3_keys_exist(a->s3_keys, a->node->cluster, &arena));
}

/* A key of this node follows the user of its name, if there is one. The key of a removed user stays invalid. */
static struct err *find_own(const struct s3_key *key, struct cluster *c, struct s3_key_found *ret)
{
        AUTO_JSON json_t *user = NULL, *removed = NULL;
        const json_t *access;
        size_t i;
        TRY(users_get(c, USERS_USER, str_of(key->user), &user));
        TRY(users_get(c, USERS_REMOVED, str_of(key->user), &removed));
        if (user == NULL && removed != NULL)
                return NULL;
        json_array_foreach(json_object_get(removed, "keys"), i, access)
                if (str_eq(json_str(access), str_of(key->access)))
                        return NULL;
        ret->secret = str_of(key->secret);
        ret->user = str_of(key->user);
        ret->bound = user != NULL;
        return NULL;
}

static struct err *find_stored(struct s3_keys *k, struct cluster *c, struct arena *a, struct str access, struct s3_key_found *ret)
{
        AUTO_JSON json_t *doc = NULL;
        TRY(find_doc(c, a, S3_KEY_DOC, access, &doc));
        ret->bound = doc == NULL;
        if (doc == NULL)
                TRY(users_get(c, USERS_S3KEY, access, &doc));
        if (doc == NULL || users_key_unusable(doc))
                return NULL;
        ret->user = str_arena(a, json_str(json_object_get(doc, "user")));
        ret->expires_s = json_integer_value(json_object_get(doc, "expires")) / NS_PER_SEC;
        ret->doc = json_incref(doc);
        return users_key_secret(k->seal, doc, access, a, &ret->secret);
}

bool api__s3_keys_find(struct s3_keys *k, struct cluster *c, struct arena *a, struct str access, struct s3_key_found *ret)
{
        size_t i = 0;
        while (i < k->n && !str_eq(access, str_of(k->list[i].access)))
                i++;
        *ret = (struct s3_key_found){ .bound = false };
        struct err *e = i < k->n ? find_own(&k->list[i], c, ret) : find_stored(k, c, a, access, ret);
        bool found = e == NULL && ret->secret.n > 0 && ret->user.n > 0;
        log_err_limited(LOG_WARN, LOG_FOLDER, e, "access key " STR_FMT, STR_ARG(access));
        return found;
}

struct search {
        struct str user;
        bool found;
};

static struct err *note_user(void *arg, struct str key, struct str body)
{
        AUTO_JSON json_t *doc = NULL;
        struct search *s = arg;
        (void)key;
        TRY(json_parse(body, SIZE_MAX, &doc));
        s->found = s->found || (str_eq(json_str(json_object_get(doc, "user")), s->user) && !users_key_unusable(doc));
        return NULL;
}

bool api__s3_keys_unbound(struct s3_keys *k, struct cluster *c, struct str user)
{
        struct search s = { .user = user };
        for (size_t i = 0; i < k->n && !s.found; i++) {
                struct s3_key_found key = { .bound = false };
                if (str_eq(user, str_of(k->list[i].user)))
                        log_err(LOG_WARN, LOG_FOLDER, find_own(&k->list[i], c, &key), "access keys");
                s.found = key.secret.n > 0 && !key.bound;
        }
        log_err(LOG_WARN, LOG_FOLDER, cluster_doc_each(c, STR(S3_KEY_DOC), note_user, &s), "access keys");
        return s.found;
}

json_t *api__s3_keys_by_user(const struct s3_keys *k)
{
        json_t *all = json_object();
        for (size_t i = 0; i < k->n; i++) {
                if (json_object_get(all, k->list[i].user) == NULL)
                        json_object_set_new(all, k->list[i].user, json_array());
                json_array_append_new(json_object_get(all, k->list[i].user), json_string(k->list[i].access));
        }
        return all;
}

struct str api__s3_keys_display(struct s3_keys *k, struct cluster *c, struct arena *a, struct str user)
{
        struct str name = STR_NONE;
        json_t *doc;
        for (size_t i = 0; i < k->n; i++)
                if (k->list[i].display[0] != '\0' && str_eq(user, str_of(k->list[i].user)))
                        return str_of(k->list[i].display);
        struct err *e = find_doc(c, a, S3_USER_DOC, user, &doc);
        if (e == NULL && doc != NULL)
                name = str_arena(a, json_str(json_object_get(doc, "display_name")));
        if (e == NULL)
                json_decref(doc);
        log_err(LOG_WARN, LOG_FOLDER, e, "user " STR_FMT, STR_ARG(user));
        return name.n > 0 ? name : user;
}

struct s3_owner s3_named(const struct s3_req *q, struct str user)
{
        return (struct s3_owner){ user,
                                  api__s3_keys_display(q->r->api->s3_keys, q->r->node->cluster,
                                                       q->r->arena, user) };
}

bool api__s3_keys_know(struct s3_keys *k, struct cluster *c, struct arena *a, struct str user)
{
        json_t *doc = NULL;
        for (size_t i = 0; i < k->n; i++)
                if (str_eq(user, str_of(k->list[i].user)))
                        return true;
        struct err *e = find_doc(c, a, S3_USER_DOC, user, &doc);
        if (e == NULL && doc == NULL)
                e = users_get(c, USERS_USER, user, &doc);
        if (e == NULL && doc == NULL) /* a person who has signed in */
                e = users_get(c, USERS_GROUPS, user, &doc);
        bool known = e == NULL && doc != NULL;
        if (e == NULL)
                json_decref(doc);
        log_err(LOG_WARN, LOG_FOLDER, e, "user " STR_FMT, STR_ARG(user));
        return known;
}
