/* api/users/docs.c: see docs.h. */
#include "api/users/docs.h"

#include "cluster/document.h"
#include "flow/accounts/issuer.h"
#include "flow/accounts/mark.h"
#include "flow/accounts/removals.h"
#include "flow/site/followed.h"

/* No '/' before the name: a document that ends in one and a number goes with the bucket of that
 * number. */
static const char *const prefixes[USERS_KINDS] = {
        [USERS_USER] = "authn/user:",
        [USERS_ROLE] = "authn/role:",
        [USERS_CLUSTER] = "authn/cluster:",
        [USERS_KEY] = "authn/token-key:",
        [USERS_S3KEY] = USERS_S3KEY_DOC,
        [USERS_OPTIONS] = "authn/options:",
        [USERS_REMOVED] = "authn/removed:",
        [USERS_ISSUER] = ISSUER_DOC,
        [USERS_DISABLED] = DISABLED_DOC,
        [USERS_GROUPS] = "authn/groups:",
        [USERS_ISSUER_KEYS] = "authn/issuer-keys:",
};

static struct str key_of(struct arena *a, enum users_kind kind, struct str name)
{
        struct str prefix = str_of(prefixes[kind]);
        char *key = arena_alloc(a, prefix.n + name.n + 1);
        if (key == NULL)
                return STR_NONE;
        memcpy(key, prefix.p, prefix.n);
        str_copy(key + prefix.n, name.n + 1, name);
        return (struct str){ key, prefix.n + name.n };
}

struct err *users_get(struct cluster *c, enum users_kind kind, struct str name, json_t **ret)
{
        AUTO_ARENA struct arena a;
        struct str body;
        arena_init(&a, 512, 0); /* every signed request comes here, and malloc() is fastest for small sizes */
        struct str key = key_of(&a, kind, name);
        *ret = NULL;
        if (key.p == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(cluster_doc_get(c, key, &a, &body));
        return body.p != NULL ? json_parse(body, SIZE_MAX, ret) : NULL;
}

struct err *users_has(struct cluster *c, enum users_kind kind, struct str name, bool *ret)
{
        AUTO_JSON json_t *doc = NULL;
        *ret = false;
        TRY(users_get(c, kind, name, &doc));
        *ret = doc != NULL;
        return NULL;
}

struct all {
        json_t *docs;
        size_t prefix;
};

static struct err *add(void *arg, struct str key, struct str body)
{
        struct all *all = arg;
        json_t *doc;
        struct str name = str_skip(key, all->prefix);
        TRY(json_parse(body, SIZE_MAX, &doc));
        return json_object_setn_new(all->docs, name.p, name.n, doc) == 0 ? NULL : err_static(ERR_NO_MEMORY);
}

struct err *users_all(struct cluster *c, enum users_kind kind, json_t **ret)
{
        AUTO_JSON json_t *docs = json_object();
        struct all all = { docs, strlen(prefixes[kind]) };
        TRY(cluster_doc_each(c, str_of(prefixes[kind]), add, &all));
        *ret = json_incref(docs);
        return NULL;
}

struct err *users_check_own(struct cluster *c, enum users_kind kind, struct str name)
{
        AUTO_ARENA struct arena a;
        arena_init(&a, 0, 0);
        struct str key = key_of(&a, kind, name);
        return key.p != NULL ? flow_check_own_account(c, key.p) : err_static(ERR_NO_MEMORY);
}

struct err *users_put(struct cluster *c, enum users_kind kind, struct str name, const json_t *doc)
{
        AUTO_ARENA struct arena a;
        arena_init(&a, 0, 0);
        struct str key = key_of(&a, kind, name);
        AUTO_FREE char *text = doc != NULL ? json_dumps(doc, JSON_COMPACT) : NULL;
        if (key.p == NULL || (doc != NULL && text == NULL))
                return err_static(ERR_NO_MEMORY);
        AUTO_JSON json_t *old = NULL;
        TRY(users_get(c, kind, name, &old));
        if (old != NULL && !json_equal(old, doc))
                TRY(flow_check_own_account(c, key.p));
        if (doc == NULL)
                TRY(flow_removal_record(c, key.p, old));
        return cluster_doc_put(c, key, str_of(text));
}

struct err *users_swap(struct cluster *c, enum users_kind kind, struct str name, const json_t *old, const json_t *doc)
{
        AUTO_ARENA struct arena a;
        AUTO_JSON json_t *current = NULL;
        arena_init(&a, 0, 0);
        struct str key = key_of(&a, kind, name), stored;
        AUTO_FREE char *text = doc != NULL ? json_dumps(doc, JSON_COMPACT) : NULL;
        if (key.p == NULL || (doc != NULL && text == NULL))
                return err_static(ERR_NO_MEMORY);
        TRY(cluster_doc_get(c, key, &a, &stored));
        if (stored.p != NULL)
                TRY(json_parse(stored, SIZE_MAX, &current));
        if (current != old && !json_equal(current, old))
                return err_static(ERR_CONFLICT);
        if (old != NULL)
                TRY(flow_check_own_account(c, key.p));
        if (doc == NULL)
                TRY(flow_removal_record(c, key.p, old));
        return cluster_doc_swap(c, key, stored, str_of(text));
}

struct err *users_remove_items(struct cluster *c, enum users_kind kind, const char *member,
                               bool (*matches)(struct str item, struct str text), struct str text)
{
        AUTO_JSON json_t *all = NULL;
        const char *name;
        json_t *doc;
        TRY(users_all(c, kind, &all));
        json_object_foreach (all, name, doc) {
                AUTO_JSON json_t *old = json_deep_copy(doc);
                json_t *list = json_object_get(doc, member);
                for (size_t i = json_array_size(list); i-- > 0;)
                        if (matches(json_str(json_array_get(list, i)), text))
                                json_array_remove(list, i);
                if (!json_equal(old, doc))
                        TRY(users_swap(c, kind, str_of(name), old, doc));
        }
        return NULL;
}

bool users_any(struct cluster *c, enum users_kind kind)
{
        AUTO_ARENA struct arena a;
        struct str key = STR_NONE, body;
        arena_init(&a, 0, 0);
        err_free(cluster_doc_first(c, str_of(prefixes[kind]), &a, &key, &body));
        return key.p != NULL;
}

bool users_ever_existed(struct cluster *c)
{
        const char *const kinds[] = { "user/", prefixes[USERS_USER], prefixes[USERS_REMOVED] };
        AUTO_ARENA struct arena a;
        arena_init(&a, 0, 0);
        for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
                struct str key = STR_NONE, body;
                AUTO_ERR struct err *e = cluster_doc_first(c, str_of(kinds[i]), &a, &key, &body);
                if (e != NULL || key.p != NULL)
                        return true;
        }
        return false;
}
