/* api/users/external.c: see external.h. */
#include "api/users/external.h"

#include <stdio.h>
#include <stdlib.h>

#include "cluster/document.h"
#include "flow/accounts/holders.h"
#include "flow/accounts/mark.h"
#include "s3/policy.h"

static struct str text(const json_t *object, const char *member)
{
        return json_str(json_object_get(object, member));
}

static bool is_named(const struct issuer *issuer)
{
        return issuer->name.n > 0;
}

/* A claim may be one value in place of a list. */
static const json_t *item(const json_t *claim, size_t i)
{
        return json_is_array(claim) ? json_array_get(claim, i) : i == 0 ? claim : NULL;
}

static bool contains(const json_t *claim, struct str value)
{
        for (size_t i = 0; item(claim, i) != NULL; i++)
                if (str_eq(json_str(item(claim, i)), value))
                        return true;
        return false;
}

/* ---- issuers ---- */

static struct err *parse_list(const char *value, json_t **ret)
{
        return json_parse(value[0] != '\0' ? str_of(value) : STR("[]"), SIZE_MAX, ret);
}

/* Takes doc. The list has room for it. */
static struct err *append(struct issuer_list *list, json_t *doc)
{
        if (json_array_append_new(list->docs, doc) != 0)
                return err_static(ERR_NO_MEMORY);
        list->items[list->n++] = flow_issuer_decode(text(doc, "name"), doc);
        return NULL;
}

/* Only the first can be the default, and only if the groups without a prefix are free. */
static struct err *append_configured(struct cluster *c, struct issuer_list *list, json_t *url,
                                     json_t *audience, bool first)
{
        bool taken = !first;
        for (size_t i = 0; i < list->n; i++)
                taken = taken || list->items[i].is_default;
        TRY(append(list, json_pack("{s:O, s:O, s:s+}", "url", url, "audience", audience, "prefix",
                                   json_string_value(url), "#")));
        struct issuer *issuer = &list->items[list->n - 1];
        if (!taken)
                TRY(flow_holder_excludes(c, HELD_GROUPS, STR(""), issuer, &taken));
        issuer->is_default = !taken;
        json_object_set_new(json_array_get(list->docs, list->n - 1), "default",
                            json_boolean(!taken));
        return NULL;
}

struct err *external_issuers(struct cluster *c, struct issuer_list *ret)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(c);
        AUTO_JSON json_t *named = NULL, *urls = NULL, *audience = NULL;
        AUTO_ISSUERS struct issuer_list list = { .docs = json_array() };
        const char *name;
        json_t *one;
        size_t i;
        TRY(users_all(c, USERS_ISSUER, &named));
        TRY(parse_list(config_str_at(s->config, CONFIG_O_AUTH_OIDC_ALLOWED_ISS), &urls));
        TRY(parse_list(config_str_at(s->config, CONFIG_O_AUTH_REQUIRED_CLAIMS_AUD), &audience));
        list.items =
                calloc(json_object_size(named) + json_array_size(urls) + 1, sizeof(*list.items));
        if (list.items == NULL)
                return err_static(ERR_NO_MEMORY);
        json_object_foreach (named, name, one) {
                if (json_object_update_new(
                            one, json_pack("{s:s, s:s+}", "name", name, "prefix", name, ":")) != 0)
                        return err_static(ERR_NO_MEMORY);
                TRY(append(&list, json_incref(one)));
        }
        json_array_foreach (urls, i, one)
                if (external_issuer(&list, json_str(one)) == NULL)
                        TRY(append_configured(c, &list, one, audience, i == 0));
        *ret = list;
        list = (struct issuer_list){ .n = 0 };
        return NULL;
}

void external_issuers_fini(struct issuer_list *issuers)
{
        json_decref(issuers->docs);
        free(issuers->items);
}

const struct issuer *external_issuer(const struct issuer_list *issuers, struct str url)
{
        for (size_t i = 0; i < issuers->n; i++)
                if (str_eq(issuers->items[i].url, url))
                        return &issuers->items[i];
        return NULL;
}

const struct issuer *external_issuer_of(const struct issuer_list *issuers,
                                        const json_t *description)
{
        struct str url = text(json_object_get(description, AUTH_CLAIM_JWT), "iss");
        for (size_t i = 0; i < issuers->n; i++) {
                const struct issuer *one = &issuers->items[i];
                if (str_eq(one->url, url) && str_starts(text(description, "sub"), one->prefix))
                        return one;
        }
        return external_issuer(issuers, url);
}

static struct err *issuer_changed(void)
{
        return err_new(ERR_UNAUTHORIZED, "the user's issuer was removed or changed");
}

struct err *external_find_issuer(struct cluster *c, const json_t *description,
                                 struct issuer_list *issuers, const struct issuer **ret)
{
        TRY(external_issuers(c, issuers));
        *ret = external_issuer_of(issuers, description);
        return *ret != NULL ? NULL : issuer_changed();
}

bool external_is_never_issuer(struct str name)
{
        return str_eq(name, STR("system")) || str_eq(name, STR("https")) ||
               str_eq(name, STR("arn"));
}

bool external_is_qualified(const struct issuer_list *issuers, struct str name)
{
        for (size_t i = 0; i < issuers->n; i++)
                if (str_starts(name, issuers->items[i].prefix))
                        return true;
        return str_starts(name, STR("https://")) && str_find(name, '#') >= 0;
}

/* ---- names ---- */

static struct str name_in(const struct issuer *issuer, const json_t *claims)
{
        const char *claim = issuer->name_claim;
        const json_t *verified = json_object_get(claims, "email_verified");
        if (strcmp(claim, "email") == 0 &&
            (json_is_false(verified) || contains(verified, STR("false"))))
                return STR_NONE;
        return json_str(s3_claim(claims, str_of(claim)));
}

static struct err *is_reserved(struct cluster *c, const struct issuer *issuer, struct str name,
                               bool *ret)
{
        AUTO_JSON json_t *doc = NULL;
        struct str rest = name, prefix = str_cut(&rest, ':');
        TRY(users_get(c, USERS_DISABLED, name, &doc));
        const struct disabled_mark mark = flow_mark_decode(name, doc);
        *ret = mark.has_url && !str_eq(mark.url, issuer->url);
        if (!*ret)
                TRY(flow_holder_excludes(c, HELD_USER, name, issuer, ret));
        if (!*ret)
                TRY(flow_holder_excludes(c, HELD_USERS, STR(""), issuer, ret));
        return *ret || prefix.n == name.n
                       ? NULL
                       : flow_holder_excludes(c, HELD_ISSUER, prefix, issuer, ret);
}

/* Stored policies name the users of auth.oidc.allowed_iss without a prefix. The first of those
 * issuers keeps such a name unless somebody else has it or had it. */
static struct err *may_omit_prefix(struct cluster *c, const struct issuer_list *issuers,
                                   const struct issuer *issuer, struct str name, bool *ret)
{
        AUTO_ARENA struct arena a;
        char key[AUTH_USER_MAX + 8];
        struct str has_keys;
        bool user, removed, reserved;
        arena_init(&a, 0, 0);
        *ret = false;
        if (is_named(issuer) || !issuer->is_default || external_is_qualified(issuers, name))
                return NULL;
        snprintf(key, sizeof(key), "user/" STR_FMT, STR_ARG(name));
        TRY(cluster_doc_get(c, str_of(key), &a, &has_keys));
        TRY(users_has(c, USERS_USER, name, &user));
        TRY(users_has(c, USERS_REMOVED, name, &removed));
        TRY(is_reserved(c, issuer, name, &reserved));
        *ret = !user && !removed && !reserved && has_keys.p == NULL;
        return NULL;
}

struct err *external_issuer_of_id(struct cluster *c, const struct issuer_list *issuers,
                                  struct str id, const struct issuer **ret)
{
        *ret = NULL;
        for (size_t i = 0; *ret == NULL && i < issuers->n; i++) {
                const struct issuer *issuer = &issuers->items[i];
                bool plain;
                TRY(may_omit_prefix(c, issuers, issuer, id, &plain));
                if (plain || str_starts(id, issuer->prefix))
                        *ret = issuer;
        }
        return NULL;
}

/* Other applications have a claim `admin` too. */
static bool is_for_this_cluster(struct cluster *c, struct str client, const struct issuer *issuer,
                                const json_t *claims)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(c);
        const json_t *aud = json_object_get(claims, "aud");
        return json_array_size(issuer->audience) > 0 || aud == NULL ||
               contains(aud, str_of(s->uuid)) || contains(aud, client);
}

/* A provider that had no plain names at the upgrade gets them once their reservations are known. */
static struct err *check_names_known(struct cluster *c, const struct issuer *issuer)
{
        AUTO_JSON json_t *holder = NULL;
        if (is_named(issuer) || !issuer->is_default)
                return NULL;
        TRY(flow_holder_get(c, HELD_USERS, STR(""), &holder));
        return holder == NULL ? flow_holders_check_complete(c) : NULL;
}

struct err *external_describe(struct cluster *c, const struct external_node *node,
                              const struct issuer_list *issuers, const struct issuer *issuer,
                              const json_t *claims, json_t **ret)
{
        static const char *const rights[] = { "admin", "clusters", "buckets", AUTH_CLAIM_POLICIES,
                                              AUTH_CLAIM_LIMIT };
        struct str name = name_in(issuer, claims);
        bool bare;
        if (name.n == 0)
                return err_new(ERR_UNAUTHORIZED, "the token has no name");
        TRY(check_names_known(c, issuer));
        TRY(may_omit_prefix(c, issuers, issuer, name, &bare));
        bare = bare && json_object_getn(node->own_keys, name.p, name.n) == NULL;
        *ret = json_pack("{s:s+%, s:o, s:o*}", "sub", bare ? "" : issuer->prefix.p, name.p, name.n,
                         AUTH_CLAIM_JWT, json_deep_copy(claims), CLAIM_ISSUER,
                         is_named(issuer) ? json_integer(issuer->created_ns) : NULL);
        if (*ret == NULL)
                return err_static(ERR_NO_MEMORY);
        for (size_t i = 0; !is_named(issuer) && i < ARRAY_LEN(rights); i++) {
                json_object_set(*ret, rights[i], json_object_get(claims, rights[i]));
                json_object_del(json_object_get(*ret, AUTH_CLAIM_JWT), rights[i]);
        }
        if (!is_for_this_cluster(c, node->client, issuer, claims))
                json_object_del(*ret, "admin");
        return NULL;
}

/* ---- groups ---- */

static void add_groups(json_t *groups, const json_t *claim)
{
        for (size_t i = 0; item(claim, i) != NULL; i++)
                if (json_string_length(item(claim, i)) > 0)
                        json_object_set(groups, json_string_value(item(claim, i)), json_true());
}

/* The token of "system:serviceaccount:NAMESPACE:NAME" has no claim for groups. */
static void add_kubernetes_groups(json_t *groups, struct str subject)
{
        static const char account[] = "system:serviceaccount:";
        if (!str_starts(subject, STR(account)))
                return;
        struct str rest = str_skip(subject, sizeof(account) - 1), space = str_cut(&rest, ':');
        AUTO_JSON json_t *list =
                json_pack("[s, s, s+%]", subject.p, "system:serviceaccounts",
                          "system:serviceaccounts:", space.n > 0 ? space.p : "", space.n);
        add_groups(groups, list);
}

/* The name of an issuer's i-th claim for groups; STR_NONE after the last. */
static struct str groups_claim(const struct issuer *issuer, size_t i)
{
        static const char *const usual[] = { "groups", "roles", "cognito:groups",
                                             "realm_access.roles" };
        const json_t *chosen = issuer != NULL ? issuer->groups_claims : NULL;
        if (json_array_size(chosen) > 0)
                return i < json_array_size(chosen) ? json_str(json_array_get(chosen, i)) : STR_NONE;
        return i < ARRAY_LEN(usual) ? str_of(usual[i]) : STR_NONE;
}

json_t *external_groups(const struct issuer *issuer, const json_t *claims)
{
        json_t *groups = json_object();
        for (size_t i = 0; groups_claim(issuer, i).p != NULL; i++)
                add_groups(groups, s3_claim(claims, groups_claim(issuer, i)));
        add_kubernetes_groups(groups, text(claims, "sub"));
        return groups;
}

/* `group` is written as in a role. */
static bool is_member(const struct issuer_list *issuers, const struct issuer *issuer,
                      const json_t *groups, struct str group)
{
        bool takes_bare = issuer == NULL || issuer->is_default;
        if (issuer != NULL && str_starts(group, issuer->prefix))
                group = str_skip(group, issuer->prefix.n);
        else if (!takes_bare || external_is_qualified(issuers, group))
                return false;
        return json_object_getn(groups, group.p, group.n) != NULL;
}

static bool denies(const json_t *role)
{
        const json_t *statements = json_object_get(json_object_get(role, "policy"), "Statement");
        for (size_t i = 0; item(statements, i) != NULL; i++)
                if (str_eq(text(item(statements, i), "Effect"), STR("Deny")))
                        return true;
        return false;
}

static struct err *add_roles(struct cluster *c, const struct issuer_list *issuers,
                             const struct issuer *issuer, const json_t *claims, json_t *names)
{
        AUTO_JSON json_t *roles = NULL, *groups = external_groups(issuer, claims);
        struct str admins = issuer != NULL ? issuer->admin_group : STR_NONE;
        const char *name;
        json_t *role;
        TRY(users_all(c, USERS_ROLE, &roles));
        if (admins.n > 0 && json_object_get(groups, admins.p) != NULL)
                json_array_append_new(names, json_string(USERS_ADMIN_ROLE));
        json_object_foreach (roles, name, role) {
                const json_t *given_to = json_object_get(role, "groups");
                bool has = false;
                if (given_to != NULL && external_omits_groups(issuer, claims) && denies(role))
                        return err_new(ERR_UNAUTHORIZED,
                                       "the token omits its groups, and role %s has a Deny", name);
                for (size_t i = 0; i < json_array_size(given_to) && !has; i++)
                        has = is_member(issuers, issuer, groups, json_str(item(given_to, i)));
                if (has && json_array_append_new(names, json_string(name)) != 0)
                        return err_static(ERR_NO_MEMORY);
        }
        return NULL;
}

struct err *external_roles_of_groups(struct cluster *c, const json_t *claims, json_t **ret)
{
        AUTO_ISSUERS struct issuer_list issuers = { .n = 0 };
        AUTO_JSON json_t *names = json_array();
        TRY(external_issuers(c, &issuers));
        TRY(add_roles(c, &issuers, NULL, claims, names));
        *ret = json_incref(names);
        return NULL;
}

static bool has_audience(const struct issuer *issuer, const json_t *claims)
{
        const json_t *audience = issuer->audience;
        for (size_t i = 0; i < json_array_size(audience); i++)
                if (contains(json_object_get(claims, "aud"), json_str(item(audience, i))))
                        return true;
        return json_array_size(audience) == 0;
}

struct err *external_add_roles(struct cluster *c, const json_t *description, json_t *roles)
{
        AUTO_ISSUERS struct issuer_list issuers = { .n = 0 };
        const json_t *claims = json_object_get(description, AUTH_CLAIM_JWT);
        const struct issuer *issuer;
        TRY(external_find_issuer(c, description, &issuers, &issuer));
        if (json_integer_value(json_object_get(description, CLAIM_ISSUER)) != issuer->created_ns ||
            !has_audience(issuer, claims))
                return issuer_changed();

        struct str name = text(description, "sub"), prefix = issuer->prefix;
        bool valid;
        if (str_starts(name, prefix))
                valid = str_eq(str_skip(name, prefix.n), name_in(issuer, claims));
        else
                TRY(may_omit_prefix(c, &issuers, issuer, name, &valid));
        if (!valid)
                return err_new(ERR_UNAUTHORIZED,
                               "the user has another name now: sign in again, and create new keys");
        return add_roles(c, &issuers, issuer, claims, roles);
}

bool external_holds_groups(const struct issuer *issuer, struct str claim)
{
        struct str path;
        for (size_t i = 0; (path = groups_claim(issuer, i)).p != NULL; i++)
                if (str_starts(path, claim) && (path.n == claim.n || path.p[claim.n] == '.'))
                        return true;
        return false;
}

bool external_omits_groups(const struct issuer *issuer, const json_t *claims)
{
        const char *name;
        json_t *unused;
        json_object_foreach (json_object_get(claims, "_claim_names"), name, unused)
                if (external_holds_groups(issuer, str_of(name)))
                        return true;
        return false;
}
