/* api/users/external.c: see external.h. */
#include "api/users/external.h"

#include <stdio.h>

#include "cluster/document.h"
#include "flow/accounts/holders.h"
#include "flow/accounts/issuers.h"
#include "s3/policy.h"

static struct str text(const json_t *object, const char *member)
{
        return json_str(json_object_get(object, member));
}

static bool is_named(const json_t *issuer)
{
        return json_object_get(issuer, "name") != NULL;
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

struct err *external_issuers(struct cluster *c, json_t **ret)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(c);
        AUTO_JSON json_t *named = NULL, *urls = NULL, *audience = NULL, *all = json_array();
        bool has_default = false;
        const char *name;
        json_t *one;
        size_t i;
        TRY(users_all(c, USERS_ISSUER, &named));
        TRY(parse_list(config_str_at(s->config, CONFIG_O_AUTH_OIDC_ALLOWED_ISS), &urls));
        TRY(parse_list(config_str_at(s->config, CONFIG_O_AUTH_REQUIRED_CLAIMS_AUD), &audience));
        json_object_foreach (named, name, one) {
                has_default = has_default || json_is_true(json_object_get(one, "default"));
                if (json_object_update_new(one, json_pack("{s:s, s:s+}", "name", name, "prefix",
                                                          name, ":")) != 0 ||
                    json_array_append(all, one) != 0)
                        return err_static(ERR_NO_MEMORY);
        }
        json_array_foreach (urls, i, one) {
                if (external_issuer(all, json_str(one)) != NULL)
                        continue;
                json_t *issuer = json_pack("{s:O, s:O, s:s+}", "url", one, "audience", audience,
                                           "prefix", json_string_value(one), "#");
                bool taken = i > 0 || has_default;
                if (json_array_append_new(all, issuer) != 0)
                        return err_static(ERR_NO_MEMORY);
                if (!taken)
                        TRY(flow_holder_excludes(c, HELD_GROUPS, STR(""), issuer, &taken));
                json_object_set_new(issuer, "default", json_boolean(!taken));
        }
        *ret = json_incref(all);
        return NULL;
}

const json_t *external_issuer(const json_t *issuers, struct str url)
{
        for (size_t i = 0; i < json_array_size(issuers); i++)
                if (str_eq(text(json_array_get(issuers, i), "url"), url))
                        return json_array_get(issuers, i);
        return NULL;
}

const json_t *external_issuer_of(const json_t *issuers, const json_t *description)
{
        struct str url = text(json_object_get(description, AUTH_CLAIM_JWT), "iss");
        for (size_t i = 0; i < json_array_size(issuers); i++) {
                const json_t *one = json_array_get(issuers, i);
                if (str_eq(text(one, "url"), url) &&
                    str_starts(text(description, "sub"), text(one, "prefix")))
                        return one;
        }
        return external_issuer(issuers, url);
}

bool external_is_never_issuer(struct str name)
{
        return str_eq(name, STR("system")) || str_eq(name, STR("https")) ||
               str_eq(name, STR("arn"));
}

bool external_is_qualified(const json_t *issuers, struct str name)
{
        for (size_t i = 0; i < json_array_size(issuers); i++)
                if (str_starts(name, text(json_array_get(issuers, i), "prefix")))
                        return true;
        return str_starts(name, STR("https://")) && str_find(name, '#') >= 0;
}

/* ---- names ---- */

static struct str name_in(const json_t *issuer, const json_t *claims)
{
        const char *claim = flow_issuer_name_claim(issuer);
        const json_t *verified = json_object_get(claims, "email_verified");
        if (strcmp(claim, "email") == 0 &&
            (json_is_false(verified) || contains(verified, STR("false"))))
                return STR_NONE;
        return json_str(s3_claim(claims, str_of(claim)));
}

static struct err *is_reserved(struct cluster *c, const json_t *issuer, struct str name, bool *ret)
{
        AUTO_JSON json_t *mark = NULL;
        struct str rest = name, prefix = str_cut(&rest, ':');
        TRY(users_get(c, USERS_DISABLED, name, &mark));
        *ret = text(mark, "url").n > 0 && !str_eq(text(mark, "url"), text(issuer, "url"));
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
static struct err *may_omit_prefix(struct cluster *c, const json_t *issuers, const json_t *issuer,
                                   struct str name, bool *ret)
{
        AUTO_ARENA struct arena a;
        char key[AUTH_USER_MAX + 8];
        struct str has_keys;
        bool user, removed, reserved;
        arena_init(&a, 0, 0);
        *ret = false;
        if (is_named(issuer) || !json_is_true(json_object_get(issuer, "default")) ||
            external_is_qualified(issuers, name))
                return NULL;
        snprintf(key, sizeof(key), "user/" STR_FMT, STR_ARG(name));
        TRY(cluster_doc_get(c, str_of(key), &a, &has_keys));
        TRY(users_has(c, USERS_USER, name, &user));
        TRY(users_has(c, USERS_REMOVED, name, &removed));
        TRY(is_reserved(c, issuer, name, &reserved));
        *ret = !user && !removed && !reserved && has_keys.p == NULL;
        return NULL;
}

struct err *external_issuer_of_id(struct cluster *c, const json_t *issuers, struct str id,
                                  const json_t **ret)
{
        *ret = NULL;
        for (size_t i = 0; *ret == NULL && i < json_array_size(issuers); i++) {
                const json_t *issuer = json_array_get(issuers, i);
                bool plain;
                TRY(may_omit_prefix(c, issuers, issuer, id, &plain));
                if (plain || str_starts(id, text(issuer, "prefix")))
                        *ret = issuer;
        }
        return NULL;
}

/* Other applications have a claim `admin` too. */
static bool is_for_this_cluster(struct cluster *c, struct str client, const json_t *issuer,
                                const json_t *claims)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(c);
        const json_t *aud = json_object_get(claims, "aud");
        return json_array_size(json_object_get(issuer, "audience")) > 0 || aud == NULL ||
               contains(aud, str_of(s->uuid)) || contains(aud, client);
}

/* A provider that had no plain names at the upgrade gets them once their reservations are known. */
static struct err *check_names_known(struct cluster *c, const json_t *issuer)
{
        AUTO_JSON json_t *holder = NULL;
        if (is_named(issuer) || !json_is_true(json_object_get(issuer, "default")))
                return NULL;
        TRY(flow_holder_get(c, HELD_USERS, STR(""), &holder));
        return holder == NULL ? flow_holders_check_complete(c) : NULL;
}

struct err *external_describe(struct cluster *c, const struct external_node *node,
                              const json_t *issuers, const json_t *issuer, const json_t *claims,
                              json_t **ret)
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
        *ret = json_pack("{s:s+%, s:o, s:O*}", "sub", bare ? "" : text(issuer, "prefix").p, name.p,
                         name.n, AUTH_CLAIM_JWT, json_deep_copy(claims), CLAIM_ISSUER,
                         json_object_get(issuer, "created"));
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
static struct str groups_claim(const json_t *issuer, size_t i)
{
        static const char *const usual[] = { "groups", "roles", "cognito:groups",
                                             "realm_access.roles" };
        const json_t *chosen = json_object_get(issuer, "groups_claims");
        if (json_array_size(chosen) > 0)
                return i < json_array_size(chosen) ? json_str(json_array_get(chosen, i)) : STR_NONE;
        return i < ARRAY_LEN(usual) ? str_of(usual[i]) : STR_NONE;
}

json_t *external_groups(const json_t *issuer, const json_t *claims)
{
        json_t *groups = json_object();
        for (size_t i = 0; groups_claim(issuer, i).p != NULL; i++)
                add_groups(groups, s3_claim(claims, groups_claim(issuer, i)));
        add_kubernetes_groups(groups, text(claims, "sub"));
        return groups;
}

/* `group` is written as in a role. */
static bool is_member(const json_t *issuers, const json_t *issuer, const json_t *groups,
                      struct str group)
{
        struct str prefix = text(issuer, "prefix");
        bool takes_bare = issuer == NULL || json_is_true(json_object_get(issuer, "default"));
        if (issuer != NULL && str_starts(group, prefix))
                group = str_skip(group, prefix.n);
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

static struct err *add_roles(struct cluster *c, const json_t *issuers, const json_t *issuer,
                             const json_t *claims, json_t *names)
{
        AUTO_JSON json_t *roles = NULL, *groups = external_groups(issuer, claims);
        struct str admins = text(issuer, "admin_group");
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
        AUTO_JSON json_t *issuers = NULL, *names = json_array();
        TRY(external_issuers(c, &issuers));
        TRY(add_roles(c, issuers, NULL, claims, names));
        *ret = json_incref(names);
        return NULL;
}

static bool has_audience(const json_t *issuer, const json_t *claims)
{
        const json_t *audience = json_object_get(issuer, "audience");
        for (size_t i = 0; i < json_array_size(audience); i++)
                if (contains(json_object_get(claims, "aud"), json_str(item(audience, i))))
                        return true;
        return json_array_size(audience) == 0;
}

struct err *external_add_roles(struct cluster *c, const json_t *description, json_t *roles)
{
        AUTO_JSON json_t *issuers = NULL;
        TRY(external_issuers(c, &issuers));
        const json_t *claims = json_object_get(description, AUTH_CLAIM_JWT);
        const json_t *issuer = external_issuer_of(issuers, description);
        json_int_t added = json_integer_value(json_object_get(description, CLAIM_ISSUER));
        if (issuer == NULL || added != json_integer_value(json_object_get(issuer, "created")) ||
            !has_audience(issuer, claims))
                return err_new(ERR_UNAUTHORIZED, "the user's issuer was removed or changed");

        struct str name = text(description, "sub"), prefix = text(issuer, "prefix");
        bool valid;
        if (str_starts(name, prefix))
                valid = str_eq(str_skip(name, prefix.n), name_in(issuer, claims));
        else
                TRY(may_omit_prefix(c, issuers, issuer, name, &valid));
        if (!valid)
                return err_new(ERR_UNAUTHORIZED,
                               "the user has another name now: sign in again, and create new keys");
        return add_roles(c, issuers, issuer, claims, roles);
}

bool external_holds_groups(const json_t *issuer, struct str claim)
{
        struct str path;
        for (size_t i = 0; (path = groups_claim(issuer, i)).p != NULL; i++)
                if (str_starts(path, claim) && (path.n == claim.n || path.p[claim.n] == '.'))
                        return true;
        return false;
}

bool external_omits_groups(const json_t *issuer, const json_t *claims)
{
        const char *name;
        json_t *unused;
        json_object_foreach (json_object_get(claims, "_claim_names"), name, unused)
                if (external_holds_groups(issuer, str_of(name)))
                        return true;
        return false;
}
