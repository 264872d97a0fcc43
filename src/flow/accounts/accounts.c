/* flow/accounts/accounts.c: see accounts.h. The documents are described in docs/format/control.md. */
#include "flow/accounts/accounts.h"

#include <stdio.h>

#include "cluster/document.h"
#include "cluster/many_docs.h"
#include "flow/accounts/holders.h"
#include "flow/accounts/mark.h"
#include "flow/crypt/data_key.h"
#include "flow/crypt/master_keys.h"
#include "flow/own/limits.h"

#define HERE "this cluster" /* replaces the UUID in a role */

/* A document comes after those that it depends on. */
static const struct kind {
        const char *prefix, *noun;
        enum { OTHER, PRINCIPAL, ACCESS_KEY, NAMED_KEY, ABOUT_USER } is;
} kinds[] = {
        { NAMED_KEY_DOC, "encryption key", NAMED_KEY },
        { ROLE_DOC, "role", PRINCIPAL },
        { USER_DOC, "user", PRINCIPAL },
        { DISABLED_DOC, "disabled user", ABOUT_USER },
        { "authn/removed:", "removed user", ABOUT_USER },
        { ISSUER_DOC, "issuer", PRINCIPAL },
        { PERSON_DOC, "groups of user", ABOUT_USER },
        { "user/", "key owner", ABOUT_USER },
        { "s3key/", "access key", ACCESS_KEY },
        { "authn/s3key:", "access key", ACCESS_KEY },
        { LIMITS_DOC LIMITS_USER, "quota of user", ABOUT_USER },
        { LIMITS_DOC TEAM_ROLE, "quota of role", OTHER },
        { LIMITS_DOC TEAM_GROUP, "quota of group", OTHER },
};

static const struct kind *kind_of(const char *key)
{
        for (size_t i = 0; i < ARRAY_LEN(kinds); i++)
                if (str_starts(str_of(key), str_of(kinds[i].prefix)))
                        return &kinds[i];
        return NULL;
}

const char *flow_account_text(const char *key, char buf[static 256])
{
        const struct kind *k = kind_of(key);
        if (k != NULL)
                snprintf(buf, 256, "%s %.200s", k->noun, key + strlen(k->prefix));
        else
                snprintf(buf, 256, "%.200s", key);
        return buf;
}

bool flow_account_gives_access(const char *key)
{
        const struct kind *k = kind_of(key);
        return k != NULL && (k->is == PRINCIPAL || k->is == ACCESS_KEY);
}

bool flow_account_is_person(const char *key)
{
        return str_starts(str_of(key), STR(PERSON_DOC));
}

/* Another site needs no record of a person who has only signed in. */
static bool is_keyless(json_t *person)
{
        const char *client;
        json_t *claims;
        json_object_foreach (person, client, claims)
                if (json_object_get(claims, PERSON_KEYLESS) == NULL)
                        return false;
        return true;
}

/* Retains the newest claims for each client. */
static struct err *merge_person(struct cluster *c, const char *key, json_t *person)
{
        AUTO_ARENA struct arena a;
        AUTO_JSON json_t *merged = NULL;
        const char *client;
        json_t *claims;
        struct str old;
        arena_init(&a, 0, 0);
        TRY(cluster_doc_get(c, str_of(key), &a, &old));
        TRY(json_parse(old.p != NULL ? old : STR("{}"), SIZE_MAX, &merged));
        json_object_foreach (person, client, claims) {
                json_t *known = json_object_get(merged, client);
                if (json_number_value(json_object_get(claims, "iat")) >=
                    json_number_value(json_object_get(known, "iat")))
                        json_object_set(merged, client, claims);
                else if (json_object_get(claims, PERSON_KEYLESS) == NULL)
                        json_object_del(known, PERSON_KEYLESS);
        }
        AUTO_FREE char *text = json_dumps(merged, JSON_COMPACT);
        if (text == NULL)
                return err_static(ERR_NO_MEMORY);
        return str_eq(old, str_of(text)) ? NULL
                                         : cluster_doc_swap(c, str_of(key), old, str_of(text));
}

static bool has(const json_t *keys, const char *prefix, struct str name)
{
        char key[512];
        snprintf(key, sizeof(key), "%s" STR_FMT, prefix, STR_ARG(name));
        return json_object_get(keys, key) != NULL;
}

bool flow_account_depends(const char *key, const json_t *doc, const json_t *keys)
{
        const json_t *roles = json_object_get(doc, "roles");
        const struct kind *k = kind_of(key);
        for (size_t i = 0; i < json_array_size(roles); i++)
                if (has(keys, ROLE_DOC, json_str(json_array_get(roles, i))))
                        return true;
        return k != NULL && has(keys, USER_DOC,
                                k->is == ABOUT_USER ? str_of(key + strlen(k->prefix))
                                                    : json_str(json_object_get(doc, "user")));
}

/* The parser bounds the depth. NOLINTNEXTLINE(misc-no-recursion) */
static void rename_cluster(json_t *j, const char *from, const char *to)
{
        const char *key;
        json_t *v;
        size_t i;
        json_array_foreach (j, i, v)
                rename_cluster(v, from, to);
        json_object_foreach (j, key, v) {
                if ((strcmp(key, "id") == 0 || strcmp(key, "uuid") == 0) &&
                    str_eq(json_str(v), str_of(from)))
                        json_string_set(v, to);
                else
                        rename_cluster(v, from, to);
        }
}

static struct err *replace_member(json_t *doc, const char *old, const char *name, struct str value)
{
        json_object_del(doc, old);
        return json_object_set_new(doc, name, json_stringn(value.p, value.n)) == 0
                       ? NULL
                       : err_static(ERR_NO_MEMORY);
}

/* The plaintext is "ACCESS-KEY SECRET". */
static struct err *decrypt_secret(struct node *n, const char *access_key, json_t *doc)
{
        AUTO_SECRET struct buf plain = BUF_INIT;
        TRY_WRAP(flow_master_unwrap(n->master_keys, json_str(json_object_get(doc, "sealed")),
                                    &plain),
                 "access key %s", access_key);
        return replace_member(doc, "sealed", "secret",
                              str_skip(buf_str(&plain), strlen(access_key) + 1));
}

static struct err *encrypt_secret(struct node *n, const char *access_key, json_t *doc)
{
        AUTO_SECRET struct buf plain = BUF_INIT;
        AUTO_BUF struct buf wrapped = BUF_INIT;
        buf_printf(&plain, "%s " STR_FMT, access_key,
                   STR_ARG(json_str(json_object_get(doc, "secret"))));
        TRY(buf_err(&plain));
        TRY(flow_master_wrap(n->master_keys, buf_str(&plain), &wrapped));
        return replace_member(doc, "secret", "sealed", buf_str(&wrapped));
}

struct collecting {
        account_filter_fn *omits; /* may be null */
        void *arg;
        json_t *into;
};

static struct err *collect(void *collecting, struct str key, struct str body)
{
        const struct collecting *c = collecting;
        json_t *doc;
        if (c->omits != NULL && c->omits(c->arg, key, body))
                return NULL;
        TRY(json_parse(body, SIZE_MAX, &doc));
        return json_object_setn_new_nocheck(c->into, key.p, key.n, doc) == 0
                       ? NULL
                       : err_static(ERR_NO_MEMORY);
}

struct err *flow_accounts_get(struct node *n, enum accounts_form form, json_t *into)
{
        return flow_accounts_get_except(n, form, NULL, NULL, into);
}

struct err *flow_accounts_get_except(struct node *n, enum accounts_form form,
                                     account_filter_fn *omits, void *arg, json_t *into)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        for (const struct kind *k = kinds; k < kinds + ARRAY_LEN(kinds); k++) {
                AUTO_JSON json_t *docs = json_object();
                const char *key;
                json_t *doc;
                if (form == ACCOUNTS_ACCESS && !flow_account_gives_access(k->prefix))
                        continue;
                if (form == ACCOUNTS_STORED || k->is != NAMED_KEY)
                        TRY(cluster_doc_each(n->cluster, str_of(k->prefix), collect,
                                             &(struct collecting){ omits, arg, docs }));
                json_object_foreach (docs, key, doc) {
                        rename_cluster(doc, s->uuid, HERE);
                        if (form == ACCOUNTS_PLAIN && k->is == ACCESS_KEY &&
                            json_object_get(doc, "sealed") != NULL)
                                TRY(decrypt_secret(n, key + strlen(k->prefix), doc));
                        if (form == ACCOUNTS_PLAIN && flow_account_is_person(key) &&
                            is_keyless(doc))
                                continue;
                        if (json_object_set_nocheck(into, key, doc) != 0)
                                return err_static(ERR_NO_MEMORY);
                }
        }
        return NULL;
}

struct err *flow_account_check(struct node *n, enum accounts_form form, const char *key,
                               const json_t *doc)
{
        AUTO_SECRET struct buf plain = BUF_INIT;
        const struct kind *k = kind_of(key);
        struct str wrapped = json_str(json_object_get(doc, "sealed"));
        char text[256];
        if (k == NULL || (form == ACCOUNTS_PLAIN && k->is == NAMED_KEY) ||
            !(json_is_object(doc) || (form == ACCOUNTS_PLAIN && json_is_null(doc))))
                return err_new(ERR_INVALID, "\"%s\" cannot be restored into another cluster", key);
        struct str name = str_of(key + strlen(k->prefix));
        bool user = strcmp(k->prefix, USER_DOC) == 0 || strcmp(k->prefix, "user/") == 0;
        if (json_is_object(doc) && user)
                return flow_holders_check_user(n->cluster, name);
        if (json_is_object(doc) && flow_is_issuer(key)) {
                const struct issuer issuer = flow_issuer_at(key, doc);
                return flow_holders_check_issuer(n->cluster, &issuer);
        }
        AUTO_ERR struct err *e =
                wrapped.n > 0 ? flow_master_unwrap(n->master_keys, wrapped, &plain) : NULL;
        return e == NULL ? NULL
                         : err_new(ERR_INVALID,
                                   "%s is encrypted with a master key that this cluster lacks: add "
                                   "that key to the file of --s3-seal-keys on every node",
                                   flow_account_text(key, text));
}

/* Turns another cluster's document into the form that this cluster stores. */
static struct err *adopt(struct node *n, const char *key, json_t *doc)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        const struct kind *k = kind_of(key);
        ASSERT(k != NULL);
        rename_cluster(doc, HERE, s->uuid);
        bool encrypts = k->is == ACCESS_KEY && flow_master_keys_exist(n->master_keys) &&
                        json_object_get(doc, "secret") != NULL;
        return encrypts ? encrypt_secret(n, key + strlen(k->prefix), doc) : NULL;
}

struct err *flow_accounts_add(struct node *n, json_t *docs)
{
        AUTO_JSON json_t *texts = json_object();
        const char *key;
        json_t *doc;
        json_object_foreach (docs, key, doc) {
                AUTO_JSON json_t *own = json_deep_copy(doc);
                ASSERT(!flow_is_issuer(key));
                TRY(adopt(n, key, own));
                AUTO_FREE char *text = json_dumps(own, JSON_COMPACT);
                if (json_object_set_new(texts, key, json_string(text)) != 0)
                        return err_static(ERR_NO_MEMORY);
        }
        return cluster_docs_add(n->cluster, texts);
}

struct err *flow_account_put(struct node *n, const char *key, const json_t *doc)
{
        AUTO_JSON json_t *own = json_deep_copy(doc);
        const struct kind *k = kind_of(key);
        ASSERT(k != NULL);
        if (flow_is_issuer(key))
                TRY(flow_holders_note_claims(n->cluster, NULL));
        if (json_is_null(doc)) /* a cluster without key owners would accept unsigned requests */
                return strcmp(k->prefix, "user/") == 0
                               ? NULL
                               : cluster_doc_put(n->cluster, str_of(key), STR_NONE);
        TRY(adopt(n, key, own));
        if (flow_account_is_person(key)) {
                unsigned tries = 0;
                struct err *e;
                do
                        e = merge_person(n->cluster, key, own);
                while (cluster_doc_retry(n->cluster, &tries, &e));
                return e;
        }
        AUTO_FREE char *text = json_dumps(own, JSON_COMPACT);
        return text != NULL ? cluster_doc_put(n->cluster, str_of(key), str_of(text))
                            : err_static(ERR_NO_MEMORY);
}
