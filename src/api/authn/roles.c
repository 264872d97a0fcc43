/* api/authn/roles.c: roles. A change counts at once for all credentials of the role's users. */
#include "api/authn/authn.h"
#include "api/request/policies.h"
#include "api/request/reply.h"
#include "api/request/tokens.h"
#include "api/users/external.h"
#include "api/users/people.h"
#include "auth/role.h"
#include "flow/accounts/arrivals.h"
#include "flow/accounts/names.h"
#include "flow/own/limits.h"
#include "flow/own/teams.h"

bool authn_by_admin(struct api_req *r)
{
        struct auth_grant *g = NULL;
        if (r->may != ACCESS_ALL && http_req_header(r->rq, STR("Authorization")).n > 0)
                err_free(api__token_grant(r, &g));
        bool admin = r->may == ACCESS_ALL || (g != NULL && g->admin);
        auth_grant_unref(g);
        return admin;
}

/* Anybody may list roles, as in AIStore. Their policies are for administrators. */
struct err *authn_role_list(struct api_req *r)
{
        json_t *all;
        TRY(users_roles(r->node->cluster, &all));
        for (size_t i = authn_by_admin(r) ? 0 : json_array_size(all); i-- > 0;)
                json_object_del(json_array_get(all, i), "policy");
        return authn_reply(r, all);
}

static struct err *unknown(struct str name)
{
        return err_new(ERR_NOT_FOUND, "role " STR_FMT " does not exist", STR_ARG(name));
}

struct err *authn_role_get(struct api_req *r)
{
        json_t *role;
        TRY(users_role(r->node->cluster, r->items[2], &role));
        if (role != NULL && !authn_by_admin(r))
                json_object_del(role, "policy");
        return role != NULL ? authn_reply(r, role) : unknown(r->items[2]);
}

static struct err *check_builtin(struct api_req *r, struct str name)
{
        bool admin = json_is_true(json_get_nocase(r->env.doc, "admin"));
        return !admin && !str_eq(name, STR(USERS_ADMIN_ROLE)) ? NULL :
               err_new(ERR_FORBIDDEN, "role \"" USERS_ADMIN_ROLE "\" is built-in, and the only one that permits everything");
}

/* A restore or replication can bring a second default issuer. */
static struct err *check_groups(struct api_req *r, const json_t *groups)
{
        AUTO_ISSUERS struct issuer_list issuers = { .n = 0 };
        const json_t *one;
        unsigned defaults = 0;
        size_t i;
        TRY(external_issuers(r->node->cluster, &issuers));
        for (i = 0; i < issuers.n; i++)
                defaults += issuers.items[i].is_default;
        json_array_foreach (groups, i, one)
                if (defaults > 1 && !external_is_qualified(&issuers, json_str(one)))
                        return err_new(ERR_INVALID,
                                       "group " STR_FMT " could belong to several issuers: "
                                       "write ISSUER:" STR_FMT,
                                       STR_ARG(json_str(one)), STR_ARG(json_str(one)));
        return NULL;
}

/* The document of the message: rules, description, and, which are Orlop's, a policy and groups of other issuers. */
static struct err *read_role(struct api_req *r, const json_t *old, json_t **ret)
{
        json_t *desc = json_get_nocase(r->env.doc, "desc"), *groups = json_object_get(r->env.doc, "groups"), *group;
        size_t i;
        json_array_foreach(groups, i, group)
                if (json_string_length(group) == 0)
                        return err_new(ERR_MALFORMED, "\"groups\": expecting a list of names");
        TRY(check_groups(r, groups));
        json_t *policy = json_get_nocase(r->env.doc, "policy");
        if (policy != NULL)
                TRY(policies_check_identity(r, policy));
        TRY(people_check_own_policy(r->node->cluster, policy, json_object_get(old, "policy")));
        TRY(auth_role_read(r->env.doc, ret));
        if (policy != NULL)
                json_object_set(*ret, "policy", policy);
        if (json_array_size(groups) > 0)
                json_object_set(*ret, "groups", groups);
        if (json_is_string(desc))
                json_object_set(*ret, "desc", desc);
        else
                json_object_set_new(*ret, "desc", json_string(""));
        return NULL;
}

/* "own_buckets" limits the list of buckets to those that the role's members can use. Null in the message
 * selects that, unless the cluster has only roles without it, as after an upgrade. */
static struct err *choose_listing(struct api_req *r, const json_t *old, json_t *role)
{
        AUTO_JSON json_t *roles = NULL;
        json_t *wish = json_object_get(r->env.doc, "own_buckets"), *other;
        const char *name;
        json_object_set(role, "own_buckets",
                        json_is_boolean(wish) ? wish : json_object_get(old, "own_buckets"));
        if (old != NULL || !json_is_null(wish))
                return NULL;
        TRY(users_all(r->node->cluster, USERS_ROLE, &roles));
        bool own = json_object_size(roles) == 0;
        json_object_foreach (roles, name, other)
                own = own || json_object_get(other, "own_buckets") != NULL;
        if (own)
                json_object_set(role, "own_buckets", json_true());
        return NULL;
}

/* "etl" is the right to define ETLs. A message without that member leaves it as it is. */
static struct err *choose_etl(struct api_req *r, const json_t *old, json_t *role)
{
        const json_t *wish = json_object_get(r->env.doc, "etl");
        if (wish != NULL && !json_is_boolean(wish))
                return err_new(ERR_MALFORMED, "\"etl\": expecting true or false");
        json_object_del(role, "etl");
        if (json_is_true(wish != NULL ? wish : json_object_get(old, "etl")))
                json_object_set(role, "etl", json_true());
        return NULL;
}

struct err *authn_role_add(struct api_req *r)
{
        AUTO_JSON json_t *known = NULL, *role = NULL;
        TRY(authn_body(r));
        struct str name = json_str(json_get_nocase(r->env.doc, "name"));
        TRY(check_builtin(r, name));
        TRY(authn_check_name("role", name));
        TRY(users_get(r->node->cluster, USERS_ROLE, name, &known));
        if (known != NULL)
                return err_new(ERR_EXISTS, "role " STR_FMT " already exists", STR_ARG(name));
        TRY(flow_arrivals_check_role(r->node->cluster, name));
        TRY(read_role(r, NULL, &role));
        TRY(choose_listing(r, NULL, role));
        TRY(choose_etl(r, NULL, role));
        TRY(flow_names_hold(r->node->cluster, NULL, STR_NONE, role));
        TRY(users_swap(r->node->cluster, USERS_ROLE, name, NULL, role));
        api_reply_empty(r, 200);
        return NULL;
}

/* Wire: rules are added, or take the place of those for the same cluster or bucket; none goes. "replace" is Orlop's:
 * then the message has all rules and groups. The policy stays unless the message has another, or null. */
struct err *authn_role_set(struct api_req *r)
{
        AUTO_JSON json_t *role = NULL, *more = NULL;
        TRY(authn_body(r));
        TRY(check_builtin(r, r->items[2]));
        TRY(users_get(r->node->cluster, USERS_ROLE, r->items[2], &role));
        if (role == NULL)
                return unknown(r->items[2]);
        AUTO_JSON json_t *old = json_deep_copy(role);
        TRY(read_role(r, old, &more));
        bool whole = json_is_true(json_object_get(r->env.doc, "replace"));
        json_t *desc = json_object_get(more, "desc");
        if (json_string_length(desc) > 0)
                json_object_set(role, "desc", desc);
        if (json_object_get(more, "policy") != NULL)
                json_object_set(role, "policy", json_object_get(more, "policy"));
        if (json_is_null(json_object_get(r->env.doc, "policy")))
                json_object_del(role, "policy");
        if (!whole)
                auth_role_add(role, more, false);
        json_object_set(more, "desc", json_object_get(role, "desc"));
        json_object_set(more, "policy", json_object_get(role, "policy"));
        TRY(choose_listing(r, old, whole ? more : role));
        TRY(choose_etl(r, old, whole ? more : role));
        TRY(flow_names_hold(r->node->cluster, NULL, STR_NONE, whole ? more : role));
        TRY(users_swap(r->node->cluster, USERS_ROLE, r->items[2], old, whole ? more : role));
        api_reply_empty(r, 200);
        return NULL;
}

struct err *authn_role_remove(struct api_req *r)
{
        AUTO_JSON json_t *role = NULL;
        TRY(check_builtin(r, r->items[2]));
        TRY(users_get(r->node->cluster, USERS_ROLE, r->items[2], &role));
        if (role == NULL)
                return unknown(r->items[2]);
        TRY(users_check_own(r->node->cluster, USERS_ROLE, r->items[2]));
        TRY(authn_check_own_where(r->node->cluster, USERS_USER, "roles", str_eq, r->items[2]));
        struct str quota = str_printf(r->arena, LIMITS_DOC TEAM_ROLE STR_FMT, STR_ARG(r->items[2]));
        TRY(quota.p != NULL ? cluster_doc_put(r->node->cluster, quota, STR_NONE)
                            : err_static(ERR_NO_MEMORY));
        /* A role that comes again under the same name must not be somebody's by accident. */
        TRY(users_remove_items(r->node->cluster, USERS_USER, "roles", str_eq, r->items[2]));
        TRY(users_put(r->node->cluster, USERS_ROLE, r->items[2], NULL));
        api_reply_empty(r, 200);
        return NULL;
}
