/* flow/accounts/arrivals.h: keeps rights that arrive from elsewhere from this cluster's roles and
 * users of the same name (docs/design/access.md). Threads: workers. */
#ifndef ORLOP_FLOW_ACCOUNTS_ARRIVALS_H
#define ORLOP_FLOW_ACCOUNTS_ARRIVALS_H

#include "base/json.h"
#include "cluster/control.h"

/* From feature level 15 on, reserves the roles that an arriving bucket policy favors, unless this
 * cluster has them. from: as for flow_holder_put(). */
MUST_CHECK struct err *flow_arrivals_hold_roles(struct cluster *c, const json_t *policy,
                                                struct str from);
/* EXISTS: a new role of this name would get such rights. */
MUST_CHECK struct err *flow_arrivals_check_role(struct cluster *c, struct str name);
/* Lets a new role have the name. NOT_FOUND: it is not reserved. */
MUST_CHECK struct err *flow_arrivals_release_role(struct cluster *c, struct str name);

/* A set of the names that get rights from another cluster. It is a JSON object, whose keys are
 * "user NAME" and "role NAME". */

/* Adds the names that a policy favors. `users` has the other cluster's users as keys, or is null;
 * they are added if a variable gives each of them a folder. */
MUST_CHECK struct err *flow_arrivals_add_policy(json_t *set, const json_t *policy, json_t *users);
/* Adds the users of an ACL in its stored form. */
MUST_CHECK struct err *flow_arrivals_add_acl(json_t *set, struct str acl);
/* Adds the names of a bucket's setting, in the form of flow/site/settings.h. */
MUST_CHECK struct err *flow_arrivals_add_setting(json_t *set, const json_t *value, json_t *users);
/* INVALID: this cluster has some of these names too. The requester's own name does not count. */
MUST_CHECK struct err *flow_arrivals_check(struct cluster *c, json_t *set, struct str requester);

#endif
