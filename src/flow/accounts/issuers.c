/* flow/accounts/issuers.c: see issuers.h. */
#include "flow/accounts/issuers.h"

#include "flow/accounts/member.h"
#include "flow/own/teams.h"

void flow_issuer_rebind(json_t *doc, const struct issuer *from, const struct issuer *to)
{
        json_t *external = json_object_get(doc, "external");
        if (from->created_ns != 0 && to->created_ns != 0 && str_eq(from->url, to->url) &&
            member_number(external, CLAIM_ISSUER) == from->created_ns)
                json_object_set_new(external, CLAIM_ISSUER, json_integer(to->created_ns));
}

bool flow_issuer_ends(const json_t *before, const json_t *after)
{
        const struct issuer old = flow_issuer_decode(STR_NONE, before),
                            next = flow_issuer_decode(STR_NONE, after);
        return before != NULL && !flow_issuers_are_one_provider(&old, &next);
}

static const char *name_of(const char *key)
{
        return key + strlen(ISSUER_DOC);
}

/* name.p null: whether it is a default issuer. */
static bool is_named(const char *key, const json_t *doc, struct str name)
{
        if (!flow_is_issuer(key))
                return false;
        return name.p != NULL ? str_eq(name, str_of(name_of(key)))
                              : flow_issuer_at(key, doc).is_default;
}

/* The first such issuer, or null. */
static const json_t *find(json_t *accounts, struct str name)
{
        const char *key;
        json_t *doc;
        json_object_foreach (accounts, key, doc)
                if (is_named(key, doc, name))
                        return doc;
        return NULL;
}

struct err *flow_issuers_of(struct cluster *c, json_t *accounts, json_t **ret)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(c);
        AUTO_JSON json_t *urls = NULL;
        struct str configured = str_of(config_str_at(s->config, CONFIG_O_AUTH_OIDC_ALLOWED_ISS));
        const char *key;
        json_t *doc;
        *ret = json_object();
        json_object_foreach (accounts, key, doc)
                if ((flow_is_issuer(key) || json_object_get(doc, "groups") != NULL) &&
                    json_object_set(*ret, key, doc) != 0)
                        return err_static(ERR_NO_MEMORY);
        if (configured.n > 0 && find(accounts, STR_NONE) == NULL)
                TRY(json_parse(configured, SIZE_MAX, &urls));
        if (json_array_size(urls) > 0 &&
            json_object_set(*ret, ISSUER_CONFIGURED, json_array_get(urls, 0)) != 0)
                return err_static(ERR_NO_MEMORY);
        return NULL;
}

json_t *flow_issuers_outline(json_t *accounts)
{
        static const char *const members[] = { "url", "keys", "created", "default", "name_claim" };
        json_t *all = json_object(), *doc;
        const char *key;
        json_object_foreach (accounts, key, doc) {
                if (!flow_is_issuer(key))
                        continue;
                json_t *one = json_object();
                for (size_t i = 0; i < ARRAY_LEN(members); i++)
                        json_object_set(one, members[i], json_object_get(doc, members[i]));
                json_object_set_new(all, key, one);
        }
        return all;
}

/* ---- the groups of an issuer that is absent ---- */

/* The name of the issuer among `issuers` whose prefix the group has; otherwise STR_NONE. */
static struct str issuer_among(json_t *issuers, struct str group)
{
        struct str name = str_find(group, ':') >= 0 ? str_cut(&group, ':') : STR_NONE;
        return name.p != NULL && find(issuers, name) != NULL ? name : STR_NONE;
}

struct err *flow_issuers_check_missing(json_t *missing, const json_t *role)
{
        const json_t *group;
        size_t i;
        json_array_foreach (json_object_get(role, "groups"), i, group) {
                struct str name = issuer_among(missing, json_str(group));
                if (name.p != NULL)
                        return err_new(ERR_EXISTS,
                                       "the receiving cluster lacks issuer " STR_FMT
                                       ", so rights would pass to the wrong people: "
                                       "add that issuer there, or remove its groups from the role",
                                       STR_ARG(name));
        }
        return NULL;
}

bool flow_issuers_remove_groups(json_t *missing, json_t *role)
{
        json_t *groups = json_object_get(role, "groups");
        size_t before = json_array_size(groups);
        for (size_t i = before; i-- > 0;)
                if (issuer_among(missing, json_str(json_array_get(groups, i))).p != NULL)
                        json_array_remove(groups, i);
        return json_array_size(groups) < before;
}

/* ---- names that mean another provider ---- */

static struct err *check_provider(const char *own_key, const json_t *own, const json_t *other)
{
        if (!json_is_object(other) || !flow_issuer_ends(own, other))
                return NULL;
        return err_new(ERR_EXISTS,
                       "issuer %s of the receiving cluster is another provider, so rights would "
                       "pass to the wrong people: "
                       "run `orlop issuer rm %s` there, and remove its groups from the roles",
                       name_of(own_key), name_of(own_key));
}

/* An issuer cannot become the default later, so both must arrive from the other cluster. */
static struct err *check_default(json_t *own, const char *own_key, json_t *incoming)
{
        const json_t *theirs = find(incoming, STR_NONE);
        const char *key;
        json_t *doc;
        json_object_foreach (incoming, key, doc) {
                if (doc != theirs || !flow_issuer_ends(json_object_get(own, own_key), doc))
                        continue;
                bool both = strcmp(key, own_key) != 0 && json_object_get(own, key) != NULL;
                return err_new(ERR_EXISTS,
                               "groups without a prefix belong to the default issuer %s, but the "
                               "receiving cluster's default is another provider: write them as "
                               "ISSUER:GROUP, or run `orlop issuer rm` there for %s%s%s, which "
                               "deletes their people's keys",
                               name_of(key), name_of(own_key), both ? " and " : "",
                               both ? name_of(key) : "");
        }
        return NULL;
}

/* `name` is a person or a group: "ISSUER:NAME", or any other text for the default issuer. */
static struct err *check_name(json_t *own, json_t *incoming, struct str name)
{
        struct str issuer = str_find(name, ':') >= 0 ? str_cut(&name, ':') : STR_NONE;
        if (find(own, issuer) == NULL && find(incoming, issuer) == NULL)
                issuer = STR_NONE;
        const char *key;
        json_t *doc;
        json_object_foreach (own, key, doc)
                if (is_named(key, doc, issuer))
                        TRY(issuer.p != NULL ? check_provider(key, doc, find(incoming, issuer))
                                             : check_default(own, key, incoming));
        return NULL;
}

static struct err *check_groups(json_t *own, json_t *incoming, const json_t *role)
{
        const json_t *group;
        size_t i;
        json_array_foreach (json_object_get(role, "groups"), i, group)
                TRY(check_name(own, incoming, json_str(group)));
        return NULL;
}

/* A default issuer takes the groups without a prefix from the first of auth.oidc.allowed_iss. */
static struct err *check_configured(json_t *own, const char *role, json_t *alone)
{
        const struct issuer incoming = flow_issuer_decode(STR_NONE, find(alone, STR_NONE));
        struct str url = member_text(own, ISSUER_CONFIGURED);
        const json_t *group;
        size_t i;
        if (url.p == NULL || incoming.doc == NULL || str_eq(url, incoming.url))
                return NULL;
        json_array_foreach (json_object_get(json_object_get(own, role), "groups"), i, group) {
                struct str name = json_str(group);
                if (issuer_among(own, name).p == NULL && issuer_among(alone, name).p == NULL &&
                    !str_starts(name, STR("https://")))
                        return err_new(ERR_EXISTS,
                                       "its people would get the rights of group " STR_FMT
                                       " of another provider: write that group as \"" STR_FMT
                                       "#" STR_FMT "\" in the roles of the receiving cluster",
                                       STR_ARG(name), STR_ARG(url), STR_ARG(name));
        }
        return NULL;
}

static struct err *check_issuer(json_t *own, const char *key, json_t *doc)
{
        AUTO_JSON json_t *alone = json_pack("{s:O}", key, doc);
        const struct issuer issuer = flow_issuer_at(key, doc);
        const char *own_key;
        json_t *other;
        if (alone == NULL)
                return err_static(ERR_NO_MEMORY);
        json_object_foreach (own, own_key, other) {
                if (!flow_is_issuer(own_key)) {
                        TRY(err_first(check_groups(own, alone, other),
                                      check_configured(own, own_key, alone)));
                        continue;
                }
                const struct issuer present = flow_issuer_at(own_key, other);
                if (str_eq(present.name, issuer.name))
                        TRY(check_provider(own_key, other, doc));
                else if (flow_issuers_collide(&issuer, &present))
                        return err_new(
                                ERR_EXISTS,
                                "it would accept the tokens of issuer %s of the receiving cluster: "
                                "first run `orlop issuer rm %s` there",
                                name_of(own_key), name_of(own_key));
        }
        return NULL;
}

struct err *flow_issuers_check(json_t *own, json_t *incoming, const char *key)
{
        json_t *doc = json_object_get(incoming, key);
        if (!json_is_object(doc))
                return NULL;
        if (flow_is_issuer(key))
                return check_issuer(own, key, doc);
        if (str_starts(str_of(key), STR(PERSON_DOC)))
                return check_name(own, incoming, str_of(key + strlen(PERSON_DOC)));
        return check_groups(own, incoming, doc);
}
