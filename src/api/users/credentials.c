/* api/users/credentials.c: see credentials.h. */
#include "api/users/credentials.h"

#include "api/users/disabled.h"
#include "api/users/external.h"
#include "api/users/former.h"
#include "api/users/people.h"
#include "auth/token.h"
#include "base/digest.h"
#include "cluster/document.h"
#include "os/clock.h"
#include "os/date.h"

#define FOREVER_S (INT64_MAX / 4)
#define STAMP_BYTES 12

/* Every password is stored with a new random salt. Its digest therefore identifies both the user, as opposed to an earlier
 * one of the same name, and the generation of the password. Nodes of any release change it when they should. */
static void stamp_of(const json_t *user, char ret[static 2 * STAMP_BYTES + 1])
{
        unsigned char digest[DIGEST_MAX];
        struct str stored = json_str(json_object_get(user, "password"));
        digest_of(DIGEST_SHA256, stored.p != NULL ? stored.p : "", stored.n, digest);
        str_to_hex(digest, STAMP_BYTES, ret);
}

void credentials_bind(json_t *description, const json_t *user)
{
        char stamp[2 * STAMP_BYTES + 1];
        stamp_of(user, stamp);
        json_object_set_new(description, CLAIM_USER, json_string(stamp));
}

struct err *credentials_bind_key(struct cluster *c, json_t *description, struct str access)
{
        AUTO_JSON json_t *key = NULL;
        TRY(users_get(c, USERS_S3KEY, access, &key));
        if (key == NULL)
                return NULL;
        json_t *parent = json_pack("[s%I]", access.p, access.n, json_integer_value(json_object_get(key, "created")));
        return json_object_set_new(description, CLAIM_PARENT, parent) == 0 ? NULL : err_static(ERR_NO_MEMORY);
}

bool users_key_unusable(const json_t *doc)
{
        json_int_t expires = json_integer_value(json_object_get(doc, "expires"));
        return (expires != 0 && date_now_ns() >= expires) ||
               json_object_get(doc, "disabled") != NULL;
}

static struct err *check_parent(struct cluster *c, const json_t *description, int64_t *expires_s)
{
        AUTO_JSON json_t *key = NULL;
        const json_t *parent = json_object_get(description, CLAIM_PARENT);
        if (parent == NULL)
                return NULL;
        struct str access = json_str(json_array_get(parent, 0));
        TRY(users_get(c, USERS_S3KEY, access, &key));
        if (users_key_unusable(key))
                return err_new(ERR_UNAUTHORIZED,
                               "the access key " STR_FMT " has expired or is disabled",
                               STR_ARG(access));
        if (json_object_get(key, "expires") !=
            NULL) /* the leeway is for the clocks of other issuers */
                *expires_s = json_integer_value(json_object_get(key, "expires")) / NS_PER_SEC -
                             AUTH_LEEWAY_S;
        if (key != NULL && json_integer_value(json_object_get(key, "created")) ==
                                   json_integer_value(json_array_get(parent, 1)))
                return NULL;
        return err_new(ERR_UNAUTHORIZED, "the access key " STR_FMT " was deleted", STR_ARG(access));
}

static struct err *check_token(struct cluster *c, const json_t *description)
{
        AUTO_ARENA struct arena a;
        struct str key = json_str(json_object_get(description, CLAIM_TOKEN)), body = STR_NONE;
        arena_init(&a, 0, 0);
        if (key.n > 0)
                TRY(cluster_doc_get(c, key, &a, &body));
        return body.p == NULL
                       ? NULL
                       : err_new(ERR_UNAUTHORIZED, "the token that it came from has been revoked");
}

/* Every signed request comes here, and json_pack() is slow. */
json_t *credentials_of_key(struct str user, const json_t *key)
{
        json_t *external = json_object_get(key, "external"),
               *policy = json_object_get(key, "policy");
        AUTO_JSON json_t *description = json_object();
        int failed = json_object_set_new_nocheck(description, AUTH_CLAIM_KEY, json_true());
        if (policy != NULL)
                failed |= json_object_set_nocheck(description, AUTH_CLAIM_LIMIT, policy);
        if (external != NULL) {
                failed |= json_object_update(description, external);
        } else {
                failed |= json_object_set_new_nocheck(description, "sub", json_stringn(user.p, user.n));
                failed |= json_object_set_new_nocheck(description, CLAIM_USER, json_true());
        }
        return failed == 0 ? json_incref(description) : NULL;
}

struct err *credentials_check_enabled(struct cluster *c, struct str name)
{
        bool disabled;
        TRY(users_has(c, USERS_DISABLED, name, &disabled));
        if (!disabled)
                return NULL;
        AUTO_ARENA struct arena a;
        arena_init(&a, 0, 0);
        return err_new(ERR_UNAUTHORIZED, "user %s is disabled", people_name(c, &a, name));
}

static struct err *ended(void)
{
        return err_new(ERR_UNAUTHORIZED, "the user was removed or has a new password");
}

struct err *credentials_check_unbound(struct cluster *c, const json_t *description, int64_t issued_s)
{
        AUTO_JSON json_t *user = NULL;
        TRY(users_get(c, USERS_USER, json_str(json_object_get(description, "sub")), &user));
        if (user == NULL || issued_s < json_integer_value(json_object_get(user, "since")))
                return ended();
        return credentials_check_enabled(c, json_str(json_object_get(description, "sub")));
}

/* *ret null: the description names no user, or is that of a key which has only its policy. */
static struct err *find_user(struct cluster *c, const json_t *description, json_t **ret)
{
        const json_t *bound = json_object_get(description, CLAIM_USER);
        char stamp[2 * STAMP_BYTES + 1];
        if (bound == NULL)
                return NULL;
        TRY(users_get(c, USERS_USER, json_str(json_object_get(description, "sub")), ret));
        if (json_is_true(bound))
                return *ret != NULL || json_object_get(description, AUTH_CLAIM_LIMIT) != NULL ? NULL : ended();
        stamp_of(*ret, stamp);
        return *ret != NULL && str_eq(json_str(bound), str_of(stamp)) ? NULL : ended();
}

static void copy_claim(json_t *to, const json_t *from, const char *name)
{
        const json_t *claim = json_object_get(from, name);
        if (claim != NULL)
                json_object_set_new(to, name, json_deep_copy(claim));
}

/* The policy without its Allow statements; null: nothing is left. */
static json_t *denials_of(const json_t *policy)
{
        json_t *all = json_object_get(policy, "Statement");
        AUTO_JSON json_t *kept = json_array();
        for (size_t i = 0; i < (json_is_array(all) ? json_array_size(all) : 1); i++) {
                json_t *one = json_is_array(all) ? json_array_get(all, i) : all;
                if (str_eq(json_str(json_object_get(one, "Effect")), STR("Deny")))
                        json_array_append(kept, one);
        }
        return json_array_size(kept) > 0 ? json_pack("{s:O*, s:O}", "Version", json_object_get(policy, "Version"), "Statement", kept) : NULL;
}

/* Users may assume any of their roles, so that must not be a way to shed a Deny. */
static struct err *reduce_to_role(struct cluster *c, json_t *role, json_t *claims)
{
        AUTO_JSON json_t *only = json_pack("[O]", role), *had = json_incref(json_object_get(claims, AUTH_CLAIM_ROLES)), *denials = json_object();
        const char *source;
        json_t *policy;
        json_object_foreach(json_object_get(claims, AUTH_CLAIM_POLICIES), source, policy)
                json_object_set_new(denials, source, denials_of(policy));
        json_object_clear(claims);
        json_object_set(claims, AUTH_CLAIM_POLICIES, denials);
        json_object_set(claims, AUTH_CLAIM_ROLE, role);
        TRY(users_add_roles(c, only, claims));
        return json_array_extend(json_object_get(claims, AUTH_CLAIM_ROLES), had) == 0 ? NULL : err_static(ERR_NO_MEMORY);
}

/* Fills `claims` with the rights of this moment. */
static struct err *expand(struct cluster *c, const json_t *description, json_t *claims)
{
        static const char *const own[] = { "admin", "clusters", "buckets", AUTH_CLAIM_POLICIES };
        AUTO_JSON json_t *user = NULL, *roles = json_array();
        json_t *only = json_object_get(description, AUTH_CLAIM_ROLE);
        TRY(find_user(c, description, &user));
        TRY(check_token(c, description));
        bool external = json_object_get(description, AUTH_CLAIM_JWT) != NULL;
        if (user != NULL || external)
                TRY(credentials_check_enabled(c, json_str(json_object_get(description, "sub"))));
        json_array_extend(roles, json_object_get(user, "roles"));
        if (external) {
                TRY(external_add_roles(c, description, roles));
                TRY(disabled_check(c, description));
        } else {
                json_array_extend(roles, json_object_get(description, AUTH_CLAIM_ROLES));
        }
        if (user != NULL)
                users_add_policy(claims, "user", json_str(json_object_get(description, "sub")), json_object_get(user, "policy"));
        else if (json_object_get(description, CLAIM_USER) != NULL)
                users_add_policy(claims, "the", STR("key"), json_object_get(description, AUTH_CLAIM_LIMIT));
        else
                for (size_t i = 0; i < ARRAY_LEN(own); i++)
                        copy_claim(claims, description, own[i]);
        TRY(users_add_roles(c, roles, claims));
        if (external)
                TRY(former_add_denials(c, description, claims));
        if (only == NULL)
                return NULL;
        AUTO_JSON json_t *holder = json_pack("{s:O}", "roles", roles);
        if ((user != NULL || external) && !users_has_role(holder, json_str(only)) &&
            !json_is_true(json_object_get(claims, "admin")))
                return err_new(ERR_UNAUTHORIZED, "the user no longer has the role " STR_FMT,
                               STR_ARG(json_str(only)));
        return reduce_to_role(c, only, claims);
}

struct err *credentials_add_rights(struct cluster *c, json_t *description, size_t max)
{
        AUTO_JSON json_t *claims = json_object();
        TRY(expand(c, description, claims));
        json_object_del(claims, AUTH_CLAIM_POLICIES);
        json_object_del(claims, AUTH_CLAIM_ROLES);
        TRY(users_add_audience(c, claims));
        /* Without the rules of its buckets, the rule of a cluster would permit too much. */
        if (json_dumpb(claims, NULL, 0, JSON_COMPACT) > max) {
                json_object_del(claims, "clusters");
                json_object_del(claims, "buckets");
        }
        return json_object_update(description, claims) == 0 ? NULL : err_static(ERR_NO_MEMORY);
}

struct err *credentials_add_roles(struct cluster *c, json_t *description)
{
        AUTO_JSON json_t *roles = json_array();
        TRY(external_add_roles(c, description, roles));
        return json_object_set(description, AUTH_CLAIM_ROLES, roles) == 0
                       ? NULL
                       : err_static(ERR_NO_MEMORY);
}

static struct err *make_grant(struct cluster *c, const json_t *description, struct auth_grant **ret)
{
        AUTO_JSON json_t *claims = json_object();
        int64_t expires_s = FOREVER_S;
        TRY(check_parent(c, description, &expires_s));
        TRY(expand(c, description, claims));
        copy_claim(claims, description, "sub");
        copy_claim(claims, description, AUTH_CLAIM_LIMIT);
        copy_claim(claims, description, AUTH_CLAIM_KEY);
        *ret = auth_grant_new(claims);
        if (*ret == NULL)
                return err_new(ERR_UNAUTHORIZED, "the roles of " STR_FMT " are invalid, or name more than %d buckets",
                               STR_ARG(json_str(json_object_get(description, "sub"))), AUTH_RULES_MAX);
        (*ret)->expires_s = expires_s;
        return NULL;
}

/* A bucket rule of another role may give less than the assumed role, and keeps applying. */
static struct err *set_ceiling(struct cluster *c, const json_t *description, struct auth_grant *g)
{
        AUTO_JSON json_t *full = json_deep_copy(description);
        json_object_del(full, AUTH_CLAIM_ROLE);
        json_object_del(full, AUTH_CLAIM_LIMIT);
        return make_grant(c, full, &g->ceiling);
}

struct err *credentials_grant(struct cluster *c, const json_t *description, struct auth_grant **ret)
{
        struct auth_grant *g = NULL;
        struct err *e = NULL;
        AUTO_JSON json_t *external = NULL;
        if (json_object_get(description, AUTH_CLAIM_JWT) != NULL) {
                if ((description = external = json_deep_copy(description)) == NULL)
                        return err_static(ERR_NO_MEMORY);
                TRY(people_update(c, external));
        }
        TRY(make_grant(c, description, &g));
        if (json_object_get(description, CLAIM_USER) != NULL)
                e = users_has(c, USERS_USER, str_of(g->user), &g->is_user);
        else
                g->external = json_incref(external);
        if (e == NULL && json_object_get(description, AUTH_CLAIM_ROLE) != NULL) {
                e = set_ceiling(c, description, g->whole != NULL ? g->whole : g);
                const struct auth_grant *ceiling = (g->whole != NULL ? g->whole : g)->ceiling;
                g->size += ceiling != NULL ? ceiling->size : 0;
        }
        if (e != NULL)
                auth_grant_unref(g);
        else
                *ret = g;
        return e;
}
