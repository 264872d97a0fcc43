/* api/users/rights.c: see rights.h. */
#include "api/users/rights.h"

#include <stdio.h>
#include <stdlib.h>

#include "auth/role.h"

bool users_has_role(const json_t *user, struct str role)
{
        const json_t *name;
        size_t i;
        json_array_foreach(json_object_get(user, "roles"), i, name)
                if (str_eq(json_str(name), role))
                        return true;
        return false;
}

bool users_is_admin(const json_t *user)
{
        return users_has_role(user, STR(USERS_ADMIN_ROLE));
}

const char *users_cluster_id(const json_t *clusters, const char *name)
{
        const char *id;
        json_t *one;
        if (name[0] == '\0' || json_object_get(clusters, name) != NULL)
                return name;
        json_object_foreach((json_t *)(uintptr_t)clusters, id, one)
                if (str_eq(json_str(json_object_get(one, "alias")), str_of(name)))
                        return id;
        return name;
}

/* ---- roles ---- */

/* Aliases that clusters had when the rule was made become what they are now. */
static void name_clusters(json_t *rules, const json_t *clusters, bool with_alias)
{
        json_t *rule;
        size_t i;
        json_array_foreach(rules, i, rule) {
                const char *id = users_cluster_id(clusters, json_string_value(json_object_get(rule, "id")));
                json_t *alias = json_object_get(json_object_get(clusters, id), "alias");
                json_object_set_new(rule, "id", json_string(id));
                if (with_alias && json_string_length(alias) > 0)
                        json_object_set(rule, "alias", alias);
        }
}

/* Takes nothing. */
static json_t *wire_role(const char *name, const json_t *doc, const json_t *clusters)
{
        json_t *role = json_pack("{s:s, s:O, s:o, s:O, s:b}", "name", name, "desc", json_object_get(doc, "desc"),
                                 "clusters", json_deep_copy(json_object_get(doc, "clusters")), "buckets",
                                 json_object_get(doc, "buckets"), "admin", 0);
        name_clusters(json_object_get(role, "clusters"), clusters, true);
        if (json_array_size(json_object_get(doc, "groups")) > 0)
                json_object_set(role, "groups", json_object_get(doc, "groups"));
        if (json_object_get(doc, "policy") != NULL)
                json_object_set(role, "policy", json_object_get(doc, "policy"));
        json_object_set(role, "etl", json_object_get(doc, "etl"));
        return role;
}

static json_t *admin_role(void)
{
        return json_pack("{s:s, s:s, s:n, s:n, s:b}", "name", USERS_ADMIN_ROLE, "desc", "Administrators may do everything",
                         "clusters", "buckets", "admin", 1);
}

struct err *users_role(struct cluster *c, struct str name, json_t **ret)
{
        AUTO_JSON json_t *doc = NULL, *clusters = NULL;
        AUTO_FREE char *text = str_dup(name);
        *ret = NULL;
        if (text == NULL)
                return err_static(ERR_NO_MEMORY);
        if (str_eq(name, STR(USERS_ADMIN_ROLE))) {
                *ret = admin_role();
                return NULL;
        }
        TRY(users_get(c, USERS_ROLE, name, &doc));
        TRY(users_all(c, USERS_CLUSTER, &clusters));
        *ret = doc != NULL ? wire_role(text, doc, clusters) : NULL;
        return NULL;
}

struct err *users_roles(struct cluster *c, json_t **ret)
{
        AUTO_JSON json_t *roles = NULL, *clusters = NULL;
        json_t *doc;
        const char *name;
        TRY(users_all(c, USERS_ROLE, &roles));
        TRY(users_all(c, USERS_CLUSTER, &clusters));
        *ret = json_array();
        json_array_append_new(*ret, admin_role());
        json_object_foreach(roles, name, doc)
                json_array_append_new(*ret, wire_role(name, doc, clusters));
        return NULL;
}

/* ---- a user ---- */

static int by_text(const void *a, const void *b)
{
        return strcmp(*(const char *const *)a, *(const char *const *)b);
}

/* The clusters that a token is for, each once, in order. */
static json_t *audience_of(const json_t *claims, const json_t *clusters)
{
        json_t *ids = json_object(), *list = json_array();
        const json_t *rule;
        const char *id;
        json_t *unused;
        size_t i, n = 0;
        json_array_foreach(json_object_get(claims, "clusters"), i, rule)
                json_object_set(ids, json_string_value(json_object_get(rule, "id")), json_true());
        json_array_foreach(json_object_get(claims, "buckets"), i, rule) {
                const json_t *ns = json_object_get(json_object_get(rule, "bck"), "namespace");
                json_t *uuid = json_object_get(ns, "uuid");
                if (json_string_length(uuid) > 0)
                        json_object_set(ids, json_string_value(uuid), json_true());
        }
        if (json_is_true(json_object_get(claims, "admin")))
                json_object_update(ids, (json_t *)(uintptr_t)clusters);
        json_object_del(ids, "");
        const char **sorted = calloc(json_object_size(ids) + 1, sizeof(*sorted));
        json_object_foreach(ids, id, unused)
                if (sorted != NULL)
                        sorted[n++] = id;
        if (n > 0)
                qsort(sorted, n, sizeof(*sorted), by_text);
        for (i = 0; i < n; i++)
                json_array_append_new(list, json_string(sorted[i]));
        free(sorted);
        json_decref(ids);
        return list;
}

struct err *users_add_audience(struct cluster *c, json_t *claims)
{
        AUTO_JSON json_t *clusters = NULL;
        TRY(users_all(c, USERS_CLUSTER, &clusters));
        AUTO_JSON json_t *audience = audience_of(claims, clusters);
        if (json_array_size(audience) > 0)
                json_object_set(claims, "aud", audience);
        return NULL;
}

void users_add_policy(json_t *claims, const char *kind, struct str name, json_t *policy)
{
        char source[AUTH_USER_MAX + 16];
        if (policy == NULL)
                return;
        if (json_object_get(claims, AUTH_CLAIM_POLICIES) == NULL)
                json_object_set_new(claims, AUTH_CLAIM_POLICIES, json_object());
        snprintf(source, sizeof(source), "%s " STR_FMT, kind, STR_ARG(name));
        if (json_object_set(json_object_get(claims, AUTH_CLAIM_POLICIES), source, policy) != 0)
                json_object_set(claims, AUTH_CLAIM_POLICIES, json_false()); /* no grant can be made without its Deny */
}

struct err *users_add_roles(struct cluster *c, const json_t *names, json_t *claims)
{
        AUTO_JSON json_t *clusters = NULL, *had = json_array(), *holder = json_pack("{s:O}", "roles", names);
        json_t *name;
        size_t i;
        bool admin = users_is_admin(holder);
        TRY(users_all(c, USERS_CLUSTER, &clusters));
        if (admin || json_object_get(claims, "admin") == NULL)
                json_object_set_new(claims, "admin", json_boolean(admin));
        if (admin)
                json_object_set_new(claims, "clusters", json_null());
        json_array_foreach(names, i, name) {
                AUTO_JSON json_t *role = NULL;
                TRY(users_get(c, USERS_ROLE, json_str(name), &role));
                if (role != NULL || str_eq(json_str(name), STR(USERS_ADMIN_ROLE)))
                        json_array_append(had, name);
                users_add_policy(claims, "role", json_str(name), json_object_get(role, "policy"));
                name_clusters(json_object_get(role, "clusters"), clusters, false);
                if (!admin)
                        auth_role_add(claims, role, true);
        }
        return json_object_set(claims, AUTH_CLAIM_ROLES, had) == 0 ? NULL : err_static(ERR_NO_MEMORY);
}
