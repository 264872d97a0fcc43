/* api/users/rights.h (inside api): what users may do, by their roles. Workers. */
#ifndef ORLOP_API_USERS_RIGHTS_H
#define ORLOP_API_USERS_RIGHTS_H

#include "api/users/docs.h"
#include "auth/grant.h"

#define USERS_ADMIN_ROLE "Admin" /* may do everything; is not stored, and can not be changed */

/* Whether a user's document names this role. */
bool users_has_role(const json_t *user, struct str role);
/* The same for the administrators' role. */
bool users_is_admin(const json_t *user);
/* A role as the wire has it, with the present aliases of clusters; *ret null: there is none. The
 * caller json_decref()s. */
MUST_CHECK struct err *users_role(struct cluster *c, struct str name, json_t **ret);
/* All roles, as a list of the same. */
MUST_CHECK struct err *users_roles(struct cluster *c, json_t **ret);
/* Adds the rights, policies and names of these roles to claims (auth/grant.h). Roles that do not exist are skipped. */
MUST_CHECK struct err *users_add_roles(struct cluster *c, const json_t *names, json_t *claims);
/* Adds a policy to claims; null is fine. kind and name say whose it is: "role", "readers". */
void users_add_policy(json_t *claims, const char *kind, struct str name, json_t *policy);
/* Adds "aud": the clusters that the claims give rights in. */
MUST_CHECK struct err *users_add_audience(struct cluster *c, json_t *claims);
/* The UUID of a cluster that is named by it or by its alias; borrowed from clusters (users_all()),
 * or `name` itself. */
const char *users_cluster_id(const json_t *clusters, const char *name);

#endif
