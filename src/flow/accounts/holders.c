/* flow/accounts/holders.c: see holders.h. */
#include "flow/accounts/holders.h"

#include "cluster/migration.h"
#include <stdio.h>

#include "cluster/document.h"
#include "cluster/many_docs.h"
#include "flow/accounts/issuers.h"
#include "flow/accounts/names.h"
#include "flow/own/teams.h"

#define HOLDER_DOC "authn/held:"
#define NAME_BYTES_MAX 255 /* no user has a longer name */

static bool is_known(const json_t *holder)
{
        return holder != NULL && (json_object_get(holder, HOLDER_UNSURE) == NULL ||
                                  json_object_get(holder, "url") != NULL);
}

bool flow_holders_differ(const json_t *a, const json_t *b)
{
        if (!is_known(a) || !is_known(b))
                return false;
        if (json_is_true(a) || json_is_true(b))
                return !json_equal(a, b);
        return flow_issuer_ends(a, b);
}

bool flow_holder_is_other(const json_t *holder, const struct issuer *issuer)
{
        return flow_holders_differ(holder, issuer->doc);
}

static struct str url_of(const json_t *holder)
{
        return flow_issuer_decode(STR_NONE, holder).url;
}

/* ---- the records ---- */

struct record {
        struct arena arena;
        struct str key, body; /* body.p null: there is none */
        json_t *doc;
};

static void record_fini(struct record *r)
{
        json_decref(r->doc);
        arena_fini(&r->arena);
}

#define AUTO_RECORD __attribute__((cleanup(record_fini)))

/* The caller calls record_fini(), also after an error. */
static struct err *load(struct cluster *c, const char *prefix, const char *kind, struct str name,
                        struct record *r)
{
        r->doc = NULL;
        arena_init(&r->arena, 512, 0);
        r->key = str_printf(&r->arena, "%s%s" STR_FMT, prefix, kind, STR_ARG(name));
        if (r->key.p == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(cluster_doc_get(c, r->key, &r->arena, &r->body));
        return r->body.p != NULL ? json_parse(r->body, SIZE_MAX, &r->doc) : NULL;
}

struct collecting {
        json_t *all;
        struct str from;
};

static struct err *collect(void *arg, struct str key, struct str body)
{
        const struct collecting *k = arg;
        AUTO_JSON json_t *doc = NULL;
        TRY(json_parse(body, SIZE_MAX, &doc));
        if (k->from.n > 0 && !str_eq(k->from, json_str(json_object_get(doc, "from"))))
                return NULL;
        key = str_skip(key, strlen(HOLDER_DOC));
        return json_object_setn_nocheck(k->all, key.p, key.n, json_object_get(doc, "holder")) == 0
                       ? NULL
                       : err_static(ERR_NO_MEMORY);
}

struct err *flow_holders_get(struct cluster *c, struct str from, json_t **ret)
{
        AUTO_JSON json_t *all = json_object();
        TRY(cluster_doc_each(c, STR(HOLDER_DOC), collect, &(struct collecting){ all, from }));
        *ret = json_incref(all);
        return NULL;
}

static struct err *swap(struct cluster *c, const char *kind, struct str name, const json_t *holder,
                        struct str from)
{
        AUTO_RECORD struct record r;
        TRY(load(c, HOLDER_DOC, kind, name, &r));
        struct str source = json_str(json_object_get(r.doc, "from"));
        bool differs = flow_holders_differ(json_object_get(r.doc, "holder"), holder),
             decides = r.doc == NULL || (source.n > 0 && str_eq(source, from));
        if (r.doc != NULL && (decides ? !differs : source.n == 0))
                return NULL;
        AUTO_JSON json_t *doc = json_pack(
                "{s:O, s:o*}", "holder", decides ? holder : json_object_get(r.doc, "holder"),
                "from", decides && from.n > 0 ? json_stringn(from.p, from.n) : NULL);
        AUTO_FREE char *text = json_dumps(doc, JSON_COMPACT);
        return text != NULL ? cluster_doc_swap(c, r.key, r.body, str_of(text))
                            : err_static(ERR_NO_MEMORY);
}

struct err *flow_holder_put(struct cluster *c, const char *kind, struct str name,
                            const json_t *holder, struct str from)
{
        AUTO_JSON json_t *utf8 = json_stringn(name.n > 0 ? name.p : "", name.n);
        unsigned tries = 0;
        struct err *e;
        if (holder == NULL || utf8 == NULL || name.n > NAME_BYTES_MAX || str_find(name, '\0') >= 0)
                return NULL;
        do
                e = swap(c, kind, name, holder, from);
        while (cluster_doc_retry(c, &tries, &e));
        return e;
}

struct err *flow_holders_put_users(struct cluster *c, json_t *names, struct str from)
{
        AUTO_JSON json_t *texts = json_object(),
                         *doc = json_pack("{s:b, s:o*}", "holder", 1, "from",
                                          from.n > 0 ? json_stringn(from.p, from.n) : NULL);
        AUTO_FREE char *text = json_dumps(doc, JSON_COMPACT);
        const char *name;
        json_t *unused;
        json_object_foreach (names, name, unused) {
                char key[sizeof(HOLDER_DOC HELD_USER) + NAME_BYTES_MAX];
                if (strlen(name) > NAME_BYTES_MAX)
                        continue;
                snprintf(key, sizeof(key), HOLDER_DOC HELD_USER "%s", name);
                if (!cluster_doc_exists(c, str_of(key)) &&
                    json_object_set_new(texts, key, json_string(text)) != 0)
                        return err_static(ERR_NO_MEMORY);
        }
        return cluster_docs_add(c, texts);
}

static struct err *update_keys(struct cluster *c, const char *key, const struct issuer *issuer)
{
        AUTO_RECORD struct record r;
        TRY(load(c, HOLDER_DOC, key, STR(""), &r));
        json_t *holder = json_object_get(r.doc, "holder");
        if (issuer->keys.p != NULL)
                json_object_set_new(holder, "keys", json_stringn(issuer->keys.p, issuer->keys.n));
        json_object_set_new(holder, "name_claim", json_string(issuer->name_claim));
        AUTO_FREE char *text = json_dumps(r.doc, JSON_COMPACT);
        return text != NULL ? cluster_doc_swap(c, r.key, r.body, str_of(text))
                            : err_static(ERR_NO_MEMORY);
}

struct err *flow_holders_update_keys(struct cluster *c, const struct issuer *issuer)
{
        AUTO_JSON json_t *all = NULL;
        const char *key;
        json_t *holder;
        TRY(flow_holders_note_claims(c, NULL));
        TRY(flow_holders_get(c, STR_NONE, &all));
        json_object_foreach (all, key, holder)
                if (issuer->created_ns != 0 &&
                    flow_issuer_decode(STR_NONE, holder).created_ns == issuer->created_ns)
                        TRY(update_keys(c, key, issuer));
        return NULL;
}

struct err *flow_holder_is_fixed(struct cluster *c, struct str user, bool *ret)
{
        AUTO_RECORD struct record r;
        bool prefixed = str_find(user, ':') >= 0;
        TRY(load(c, HOLDER_DOC, prefixed ? HELD_ISSUER : HELD_USER, str_cut(&user, ':'), &r));
        *ret = r.doc != NULL && json_object_get(r.doc, "from") == NULL;
        return NULL;
}

struct err *flow_holder_excludes(struct cluster *c, const char *kind, struct str name,
                                 const struct issuer *who, bool *ret)
{
        AUTO_RECORD struct record r;
        TRY(load(c, HOLDER_DOC, kind, name, &r));
        *ret = flow_holder_is_other(json_object_get(r.doc, "holder"), who);
        return NULL;
}

struct err *flow_holder_get(struct cluster *c, const char *kind, struct str name, json_t **ret)
{
        AUTO_RECORD struct record r;
        TRY(load(c, HOLDER_DOC, kind, name, &r));
        *ret = json_incref(json_object_get(r.doc, "holder"));
        return NULL;
}

struct err *flow_holder_had_issuer_name(struct cluster *c, struct str pattern,
                                        const struct issuer *issuer, bool *ret)
{
        AUTO_JSON json_t *all = json_object();
        const char *key;
        json_t *holder;
        TRY(cluster_doc_each(c, STR(HOLDER_DOC HELD_ISSUER), collect,
                             &(struct collecting){ all, STR_NONE }));
        *ret = false;
        json_object_foreach (all, key, holder)
                *ret = *ret || (str_glob(pattern, str_of(key + strlen(HELD_ISSUER))) &&
                                !flow_holder_is_other(holder, issuer));
        return NULL;
}

/* ---- the issuers of the configuration ---- */

struct err *flow_holders_note_listed(struct cluster *c)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(c);
        AUTO_JSON json_t *urls = NULL;
        struct str list = str_of(config_str_at(s->config, CONFIG_O_AUTH_OIDC_ALLOWED_ISS));
        json_t *url;
        size_t i;
        if (list.n > 0)
                TRY(json_parse(list, SIZE_MAX, &urls));
        json_array_foreach (urls, i, url) {
                AUTO_JSON json_t *holder = json_pack("{s:O}", "url", url);
                if (holder == NULL)
                        return err_static(ERR_NO_MEMORY);
                TRY(flow_holder_put(c, HELD_LISTED, json_str(url), holder, STR_NONE));
        }
        return NULL;
}

/* ---- name claims ---- */

static struct err *note_claims(struct cluster *c, json_t *providers)
{
        const char *key;
        json_t *one;
        json_object_foreach (providers, key, one) {
                const struct issuer provider = flow_issuer_decode(STR_NONE, one);
                const char *claim = provider.name_claim, *url = provider.url.p;
                if (strcmp(claim, "sub") == 0 || provider.url.n == 0)
                        continue;
                AUTO_JSON json_t *name = json_pack("s++", claim, " ", url),
                                 *holder = json_pack("{s:s, s:s}", "url", url, "name_claim", claim);
                if (name == NULL || holder == NULL)
                        return err_static(ERR_NO_MEMORY);
                TRY(flow_holder_put(c, HELD_CLAIM, json_str(name), holder, STR_NONE));
        }
        return NULL;
}

struct err *flow_holders_note_claims(struct cluster *c, const json_t *names)
{
        AUTO_JSON json_t *own = NULL;
        if (names == NULL) {
                TRY(flow_names_of(c, true, &own));
                names = own;
        }
        TRY(note_claims(c, json_object_get(names, "issuers")));
        return note_claims(c, json_object_get(names, "held"));
}

struct err *flow_holders_claims(struct cluster *c, struct str url, json_t **ret)
{
        AUTO_JSON json_t *all = json_object(), *claims = json_array();
        const char *key;
        json_t *holder;
        TRY(cluster_doc_each(c, STR(HOLDER_DOC HELD_CLAIM), collect,
                             &(struct collecting){ all, STR_NONE }));
        json_object_foreach (all, key, holder)
                if (str_eq(url_of(holder), url) &&
                    json_array_append(claims, json_object_get(holder, "name_claim")) != 0)
                        return err_static(ERR_NO_MEMORY);
        *ret = json_incref(claims);
        return NULL;
}

/* ---- the migration of a store from before feature level 8 ---- */

struct err *flow_holders_searched(struct cluster *c, int64_t *ret)
{
        AUTO_RECORD struct record r;
        TRY(load(c, ORPHANS_DOC, "", STR(""), &r));
        *ret = r.doc != NULL ? json_integer_value(json_object_get(r.doc, "objects")) : -1;
        return NULL;
}

struct err *flow_holders_check_complete(struct cluster *c)
{
        int64_t objects;
        TRY(flow_holders_searched(c, &objects));
        return objects < 0 ? NULL
                           : err_new(ERR_UNAVAILABLE,
                                     "a new identity provider must wait until the cluster has "
                                     "found the rights from before its upgrade: `orlop cluster "
                                     "upgrade status` shows the progress");
}

static struct err *add_record(json_t *docs, const char *key, json_t *holder)
{
        AUTO_JSON json_t *doc = json_pack("{s:O}", "holder", holder);
        AUTO_FREE char *text = json_dumps(doc, JSON_COMPACT);
        return json_object_set_new(docs, key, json_string(text)) == 0 ? NULL
                                                                      : err_static(ERR_NO_MEMORY);
}

static struct err *begin_search(const struct snapshot *s, json_t *docs)
{
        char key[sizeof(ORPHANS_TARGET_DOC) + NODE_ID_MAX];
        int failed = json_object_set_new(docs, ORPHANS_DOC, json_string("{}"));
        for (unsigned i = 0; i < s->node_count; i++) {
                snprintf(key, sizeof(key), ORPHANS_TARGET_DOC "%s", s->nodes[i].id);
                if (s->nodes[i].target)
                        failed |= json_object_set_new(docs, key, json_string("{}"));
        }
        return failed ? err_static(ERR_NO_MEMORY) : NULL;
}

/* An older ACL may name any person who has no prefix. */
struct err *flow_holders_at_upgrade(struct cluster *c, json_t **ret)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(c);
        AUTO_JSON json_t *docs = json_object(), *names = NULL;
        if (snapshot_predates_0_2(s)) {
                TRY(flow_names_of(c, true, &names));
                TRY(add_record(docs, HOLDER_DOC HELD_EARLIER, json_true()));
                TRY(begin_search(s, docs));
        }
        if (json_object_get(names, "plain") != NULL)
                TRY(add_record(docs, HOLDER_DOC HELD_USERS, json_object_get(names, "plain")));
        *ret = json_incref(docs);
        return NULL;
}

/* ---- new users and issuers ---- */

static struct err *refuse(struct str name, const json_t *holder, struct str release)
{
        return err_new(ERR_EXISTS,
                       "rights that were given to " STR_FMT " of " STR_FMT
                       " would pass to the wrong people: choose another name, or pass them on "
                       "with `orlop user release '" STR_FMT "'`",
                       STR_ARG(name),
                       STR_ARG(json_is_true(holder) ? STR("local users") : url_of(holder)),
                       STR_ARG(release));
}

static struct err *exists(struct cluster *c, const char *prefix, struct str name, bool *ret)
{
        AUTO_RECORD struct record r;
        TRY(load(c, prefix, "", name, &r));
        *ret = r.doc != NULL;
        return NULL;
}

struct err *flow_holders_check_user(struct cluster *c, struct str name)
{
        bool user, has_keys, person;
        TRY(exists(c, USER_DOC, name, &user));
        TRY(exists(c, "user/", name, &has_keys));
        TRY(exists(c, PERSON_DOC, name, &person));
        if (user || has_keys)
                return NULL;
        AUTO_RECORD struct record one;
        TRY(load(c, HOLDER_DOC, HELD_USER, name, &one));
        if (json_is_object(json_object_get(one.doc, "holder")))
                return refuse(name, json_object_get(one.doc, "holder"), name);
        AUTO_RECORD struct record all;
        TRY(load(c, HOLDER_DOC, HELD_USERS, STR(""), &all));
        return person && one.doc == NULL && json_is_object(json_object_get(all.doc, "holder"))
                       ? refuse(name, json_object_get(all.doc, "holder"), STR("*"))
                       : NULL;
}

struct err *flow_holder_was_released(struct cluster *c, struct str name, bool *ret)
{
        return exists(c, HOLDER_DOC HELD_RELEASED, name, ret);
}

/* A replica or a repeated restore records a released name again, so the release is checked too. */
struct err *flow_holder_is_stranger(struct cluster *c, struct str name, bool *ret)
{
        static const char *const known[] = { USER_DOC, "user/",
                                             "authn/removed:", HOLDER_DOC HELD_RELEASED };
        AUTO_JSON json_t *holder = NULL;
        TRY(flow_holder_get(c, HELD_USER, name, &holder));
        bool found = !json_is_true(holder);
        for (size_t i = 0; i < ARRAY_LEN(known) && !found; i++)
                TRY(exists(c, known[i], name, &found));
        *ret = !found;
        return NULL;
}

/* Whether the record is about names that start with "ISSUER:". A condition may have ignored the case. */
static bool has_prefix(struct str key, struct str issuer)
{
        struct str kind = str_cut(&key, ':');
        if (str_eq(kind, STR("issuer")))
                return str_eq(key, issuer);
        return str_eq(kind, STR("user")) && str_find(key, ':') >= 0 &&
               str_eq_nocase(str_cut(&key, ':'), issuer);
}

static struct err *refuse_orphan(const char *key, const char *prefix)
{
        return err_new(ERR_EXISTS,
                       "%s has rights from before feature level 8, and its provider "
                       "is unknown: choose another issuer name, or if the rights are meant for "
                       "this provider, run `orlop user release '%s'`",
                       strchr(key, ':') + 1, prefix);
}

struct err *flow_holders_check_issuer(struct cluster *c, const struct issuer *issuer)
{
        AUTO_JSON json_t *all = NULL;
        struct str name = issuer->name;
        const char *key;
        json_t *holder;
        char prefix[NAME_BYTES_MAX + 2], people[sizeof(prefix) + 16];
        bool present, held;
        TRY(exists(c, ISSUER_DOC, name, &present));
        TRY(exists(c, HOLDER_DOC HELD_ISSUER, name, &held));
        if (!present && !held)
                TRY(flow_holders_check_complete(c));
        TRY(flow_holders_get(c, STR_NONE, &all));
        snprintf(prefix, sizeof(prefix), STR_FMT ":", STR_ARG(name));
        snprintf(people, sizeof(people), "the people %s*", prefix);
        json_object_foreach (all, key, holder) {
                if (!has_prefix(str_of(key), name))
                        continue;
                bool orphan =
                        json_is_true(holder) || json_object_get(holder, HOLDER_UNSURE) != NULL;
                if (orphan && !present)
                        return refuse_orphan(key, prefix);
                if (!orphan && flow_holder_is_other(holder, issuer))
                        return refuse(str_of(people), holder, str_of(prefix));
        }
        holder = json_object_get(all, HELD_GROUPS);
        return issuer->is_default && flow_holder_is_other(holder, issuer)
                       ? refuse(STR("the groups without a prefix"), holder, STR("*"))
                       : NULL;
}

static bool is_meant(struct str key, const json_t *holder, struct str what)
{
        if (str_eq(what, STR("*")))
                return str_find(key, ':') < 0;
        if (str_ends(what, STR(":")) && has_prefix(key, (struct str){ what.p, what.n - 1 }))
                return true;
        return str_eq(url_of(holder), what) ||
               (str_starts(key, STR(HELD_USER)) && str_eq(str_skip(key, strlen(HELD_USER)), what));
}

struct err *flow_holders_release(struct cluster *c, struct str what)
{
        AUTO_JSON json_t *all = NULL;
        const char *key;
        json_t *holder;
        bool found = false;
        if (str_eq(what, STR("*:")))
                return cluster_doc_put(c, STR(ORPHANS_DOC), STR_NONE);
        AUTO_JSON json_t *user = NULL;
        TRY(flow_holder_get(c, HELD_USER, what, &user));
        bool present;
        TRY(exists(c, USER_DOC, what, &present));
        /* That user has the rights already. The record keeps them from the next user of the name. */
        if (present && json_is_true(user))
                return NULL;
        if (user != NULL && str_find(what, ':') < 0)
                TRY(flow_holder_put(c, HELD_RELEASED, what, json_true(), STR_NONE));
        TRY(flow_holders_get(c, STR_NONE, &all));
        json_object_foreach (all, key, holder) {
                char whole[sizeof(HOLDER_DOC HELD_ANY_CLAIM) + NAME_BYTES_MAX];
                if (what.n == 0 || !is_meant(str_of(key), holder, what))
                        continue;
                snprintf(whole, sizeof(whole), HOLDER_DOC "%s", key);
                TRY(cluster_doc_put(c, str_of(whole), STR_NONE));
                found = true;
        }
        return found ? NULL
                     : err_new(ERR_NOT_FOUND,
                               "\"" STR_FMT "\" is not reserved: expected NAME, ISSUER:, a "
                               "provider's URL or *",
                               STR_ARG(what));
}
