/* api/users/external.c: see external.h. */
#include "api/users/external.h"

#include <stdio.h>

#include "cluster/document.h"
#include "flow/site/holders.h"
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

bool external_is_qualified(const json_t *issuers, struct str name)
{
        for (size_t i = 0; i < json_array_size(issuers); i++)
                if (str_starts(name, text(json_array_get(issuers, i), "prefix")))
                        return true;
        return str_starts(name, STR("https://")) && str_find(name, '#') >= 0;
}

/* ---- names ---- */

const char *external_name_claim(const json_t *issuer)
{
        return text(issuer, "name_claim").n > 0 ? text(issuer, "name_claim").p : "sub";
}

static struct str name_in(const json_t *issuer, const json_t *claims)
{
        const char *claim = external_name_claim(issuer);
        const json_t *verified = json_object_get(claims, "email_verified");
        if (strcmp(claim, "email") == 0 &&
            (json_is_false(verified) || contains(verified, STR("false"))))
                return STR_NONE;
        return json_str(s3_claim(claims, str_of(claim)));
}

static struct err *is_reserved(struct cluster *c, const json_t *issuer, struct str name, bool *ret)
{
        struct str rest = name, prefix = str_cut(&rest, ':');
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

struct err *external_disable(struct cluster *c, struct str id)
{
        AUTO_JSON json_t *issuers = NULL, *mark = NULL;
        bool seen;
        TRY(users_get(c, USERS_DISABLED, id, &mark));
        if (json_object_get(mark, "url") != NULL)
                return NULL;
        if (mark == NULL)
                mark = json_object();
        TRY(external_issuers(c, &issuers));
        TRY(users_has(c, USERS_GROUPS, id, &seen));
        for (size_t i = 0; i < json_array_size(issuers); i++) {
                const json_t *issuer = json_array_get(issuers, i);
                bool plain;
                TRY(may_omit_prefix(c, issuers, issuer, id, &plain));
                if (plain && json_object_set(mark, "url", json_object_get(issuer, "url")) != 0)
                        return err_static(ERR_NO_MEMORY);
                if (plain && seen) /* enabling a local user of this name would enable the person */
                        TRY(flow_holder_put(c, HELD_USER, id, mark, STR_NONE));
        }
        return users_put(c, USERS_DISABLED, id, mark);
}

/* The part of a person's ID that is the claim `sub`; STR_NONE for anybody else. */
static struct str subject_in(const json_t *issuer, struct str id)
{
        struct str prefix = text(issuer, "prefix");
        return str_starts(id, prefix) && strcmp(external_name_claim(issuer), "sub") == 0
                       ? str_skip(id, prefix.n)
                       : STR_NONE;
}

static struct err *mark_by_url(struct cluster *c, const json_t *issuer, struct str subject,
                               const json_t *mark)
{
        AUTO_BUF struct buf name = BUF_INIT;
        buf_printf(&name, STR_FMT "#" STR_FMT, STR_ARG(text(issuer, "url")), STR_ARG(subject));
        TRY(buf_err(&name));
        return users_put(c, USERS_DISABLED, buf_str(&name), mark);
}

struct err *external_enable(struct cluster *c, struct str id, bool *ret_former)
{
        AUTO_JSON json_t *issuers = NULL;
        *ret_former = false;
        TRY(external_issuers(c, &issuers));
        for (size_t i = 0; i < json_array_size(issuers); i++) {
                AUTO_JSON json_t *mark = NULL;
                const json_t *issuer = json_array_get(issuers, i);
                bool plain;
                TRY(may_omit_prefix(c, issuers, issuer, id, &plain));
                struct str subject = plain ? id : subject_in(issuer, id);
                if (subject.n == 0)
                        continue;
                AUTO_JSON json_t *claims =
                        json_pack("{s:O, s:s%}", "iss", json_object_get(issuer, "url"), "sub",
                                  subject.p, subject.n);
                AUTO_ERR struct err *refused = external_check_former_names(c, claims);
                *ret_former = *ret_former || refused != NULL;
                TRY(mark_by_url(c, issuer, subject, NULL));
                TRY(users_get(c, USERS_DISABLED, subject, &mark));
                if (json_equal(json_object_get(mark, "url"), json_object_get(issuer, "url")))
                        TRY(users_put(c, USERS_DISABLED, subject, NULL));
        }
        return users_put(c, USERS_DISABLED, id, NULL);
}

struct err *external_retain_disabled(struct cluster *c, struct str name)
{
        AUTO_JSON json_t *issuers = NULL, *disabled = NULL;
        const json_t *issuer = NULL, *one;
        const char *id;
        json_t *mark;
        size_t i;
        TRY(external_issuers(c, &issuers));
        json_array_foreach (issuers, i, one)
                if (str_eq(text(one, "name"), name))
                        issuer = one;
        json_array_foreach (issuers, i, one) /* the URL would not tell their people apart */
                if (one != issuer && str_eq(text(one, "url"), text(issuer, "url")))
                        return NULL;
        TRY(users_all(c, USERS_DISABLED, &disabled));
        json_object_foreach (issuer != NULL ? disabled : NULL, id, mark)
                if (subject_in(issuer, str_of(id)).n > 0)
                        TRY(mark_by_url(c, issuer, subject_in(issuer, str_of(id)), mark));
        return NULL;
}

struct err *external_check_former_names(struct cluster *c, const json_t *claims)
{
        AUTO_ARENA struct arena a;
        AUTO_JSON json_t *mark = NULL;
        struct str url = text(claims, "iss"), name = text(claims, "sub");
        bool disabled;
        arena_init(&a, 512, 0);
        struct str whole = str_printf(&a, STR_FMT "#" STR_FMT, STR_ARG(url), STR_ARG(name));
        if (whole.p == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(users_has(c, USERS_DISABLED, whole, &disabled));
        TRY(users_get(c, USERS_DISABLED, name, &mark));
        if (!disabled && (mark == NULL || !str_eq(text(mark, "url"), url)))
                return NULL;
        return err_new(ERR_UNAUTHORIZED, "the user is disabled as " STR_FMT,
                       STR_ARG(disabled ? whole : name));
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
                return err_new(ERR_UNAUTHORIZED, "the user has another name now: sign in again");
        TRY(external_check_former_names(c, claims));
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
