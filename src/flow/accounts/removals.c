/* flow/accounts/removals.c: see removals.h. */
#include "flow/accounts/removals.h"

#include <stdio.h>

#include "base/hash.h"
#include "cluster/many_docs.h"
#include "flow/accounts/accounts.h"
#include "flow/accounts/denials.h"
#include "flow/accounts/holders.h"
#include "flow/own/teams.h"

#define REMOVAL_DOC "authn/gone:"
#define ID_CHARS 16
#define KEY_SIZE (sizeof(REMOVAL_DOC) + ID_CHARS)

static long long number(const json_t *doc, const char *member)
{
        return json_integer_value(json_object_get(doc, member));
}

/* A revived account, and a rotated key in its grace period, count as new accounts. */
static const char *id_of(const char *key, const json_t *doc, char buf[static ID_CHARS + 1])
{
        char name[256], text[320];
        snprintf(text, sizeof(text), "%s %lld %lld %d", flow_account_text(key, name),
                 number(doc, number(doc, "created") != 0 ? "created" : "since"),
                 number(doc, "revived"), json_object_get(doc, "rotated") != NULL);
        snprintf(buf, ID_CHARS + 1, "%016llx",
                 (unsigned long long)hash_xxh64(text, strlen(text), 0));
        return buf;
}

static struct str key_of(const char *id, char buf[static KEY_SIZE])
{
        snprintf(buf, KEY_SIZE, REMOVAL_DOC "%.16s", id);
        return str_of(buf);
}

static bool is_recorded(struct cluster *c, const char *id)
{
        char key[KEY_SIZE];
        return cluster_doc_exists(c, key_of(id, key));
}

struct err *flow_removal_record(struct cluster *c, const char *key, const json_t *doc)
{
        char id[ID_CHARS + 1], buf[KEY_SIZE];
        if (doc == NULL || !flow_account_gives_access(key))
                return NULL;
        return cluster_doc_put(c, key_of(id_of(key, doc, id), buf), STR("{}"));
}

static struct err *store_all(struct cluster *c, json_t *removals)
{
        AUTO_JSON json_t *texts = json_object(), *empty = json_string("{}");
        char key[KEY_SIZE];
        const char *id;
        json_t *unused;
        json_object_foreach (removals, id, unused)
                if (json_object_set(texts, key_of(id, key).p, empty) != 0)
                        return err_static(ERR_NO_MEMORY);
        return cluster_docs_add(c, texts);
}

static struct err *collect(void *into, struct str key, struct str body)
{
        struct str id = str_skip(key, sizeof(REMOVAL_DOC) - 1);
        (void)body;
        return json_object_setn(into, id.p, id.n, json_true()) == 0 ? NULL
                                                                    : err_static(ERR_NO_MEMORY);
}

struct err *flow_removals_get(struct cluster *c, json_t **ret)
{
        AUTO_JSON json_t *all = json_object();
        TRY(cluster_doc_each(c, STR(REMOVAL_DOC), collect, all));
        *ret = json_incref(all);
        return NULL;
}

struct err *flow_removals_among(struct cluster *c, json_t *accounts, json_t **ret)
{
        AUTO_JSON json_t *found = json_object();
        char id[ID_CHARS + 1];
        const char *key;
        json_t *doc;
        json_object_foreach (accounts, key, doc)
                if (is_recorded(c, id_of(key, doc, id)) &&
                    json_object_set(found, id, json_true()) != 0)
                        return err_static(ERR_NO_MEMORY);
        *ret = json_incref(found);
        return NULL;
}

static struct str range_key(unsigned range, const char *suffix, char buf[static KEY_SIZE])
{
        ASSERT(range < REMOVAL_RANGES);
        snprintf(buf, KEY_SIZE, REMOVAL_DOC "%02x%s", range, suffix);
        return str_of(buf);
}

size_t flow_removals_count(struct cluster *c, unsigned range)
{
        char from[KEY_SIZE], to[KEY_SIZE];
        return cluster_docs_count(c, range_key(range, "", from), range_key(range, "~", to));
}

struct err *flow_removals_of_range(struct cluster *c, unsigned range, json_t *into)
{
        char prefix[KEY_SIZE];
        return cluster_doc_each(c, range_key(range, "", prefix), collect, into);
}

bool flow_removals_have(const json_t *removals, const char *key, const json_t *doc)
{
        char id[ID_CHARS + 1];
        return json_is_object(doc) && json_object_get(removals, id_of(key, doc, id)) != NULL;
}

bool flow_removals_forbid(const json_t *removals, const char *key, const json_t *doc)
{
        return !str_starts(str_of(key), STR(ROLE_DOC)) && flow_removals_have(removals, key, doc);
}

/* As `orlop issuer rm` does. */
static struct err *end_issuer(struct node *n, json_t *accounts, const char *issuer_key)
{
        const struct issuer issuer =
                flow_issuer_at(issuer_key, json_object_get(accounts, issuer_key));
        AUTO_JSON json_t *ended = json_pack("{s:O}", issuer_key, issuer.doc);
        const char *key;
        json_t *doc;
        if (ended == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(flow_denials_hold_issuer(n->cluster, &issuer));
        TRY(flow_holders_update_keys(n->cluster, &issuer));
        json_object_foreach (accounts, key, doc) {
                bool changed;
                TRY(flow_denials_release_groups(n->cluster, ended, key, doc, &changed));
                if (changed)
                        TRY(flow_account_put(n, key, doc));
        }
        return NULL;
}

/* The records are stored last, so that an interrupted call is repeated in full. */
struct err *flow_removals_apply(struct node *n, json_t *removals)
{
        AUTO_JSON json_t *fresh = json_object(), *accounts = json_object(), *users = json_object();
        const char *key;
        json_t *doc;
        uint64_t unused;
        json_object_foreach (removals, key, doc) {
                if (strlen(key) != ID_CHARS || !str_hex64(str_of(key), &unused))
                        return err_new(ERR_INVALID, "the record of a removal is malformed");
                if (!is_recorded(n->cluster, key))
                        json_object_set(fresh, key, doc);
        }
        if (json_object_size(fresh) > 0)
                TRY(flow_accounts_get(n, ACCOUNTS_ACCESS, accounts));
        json_object_foreach (accounts, key, doc) {
                bool orphan =
                        flow_account_gives_access(key) && flow_account_depends(key, doc, users);
                if (orphan)
                        TRY(flow_removal_record(n->cluster, key, doc));
                if (!orphan && !flow_removals_forbid(fresh, key, doc))
                        continue;
                if (flow_is_issuer(key))
                        TRY(end_issuer(n, accounts, key));
                json_object_set(users, key, doc);
                TRY(flow_account_put(n, key, json_null()));
        }
        return store_all(n->cluster, fresh);
}
