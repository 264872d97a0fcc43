/* flow/accounts/issuers.h: keeps the people of one identity provider from getting the rights of another's, when issuers and
 * roles are added, restored or replicated. Sets of accounts are those of accounts.h. */
#ifndef ORLOP_FLOW_ACCOUNTS_ISSUERS_H
#define ORLOP_FLOW_ACCOUNTS_ISSUERS_H

#include "flow/accounts/issuer.h"
#include "flow/flow.h"

#define ISSUER_CONFIGURED                                                                          \
        "allowed_iss" /* in flow_issuers_of(): the configuration's default issuer */

/* Checks one of the `incoming` accounts against the issuers that `own` retains. EXISTS: it is an issuer that would accept
 * another issuer's tokens, or it uses a name that means another provider here. */
MUST_CHECK struct err *flow_issuers_check(json_t *own, json_t *incoming, const char *key);
/* The issuers among this cluster's accounts, and the roles that have groups. The caller json_decref()s *ret, also after an
 * error. */
MUST_CHECK struct err *flow_issuers_of(struct cluster *c, json_t *accounts, json_t **ret);
/* The issuers among these accounts, with only the members that identify a provider and its people. The caller json_decref()s. */
json_t *flow_issuers_outline(json_t *accounts);
/* A person's access key is bound to the creation of their issuer. Binds `doc` to `to`, if it is such a key of `from`. */
void flow_issuer_rebind(json_t *doc, const struct issuer *from, const struct issuer *to);
/* Whether a change of an issuer's document removes it, or gives its name to another provider. */
bool flow_issuer_ends(const json_t *before, const json_t *after);

/* Without its issuer, "NAME:GROUP" would be a group of the default issuer, or of the next issuer of that name. */

/* EXISTS: the role has a group of one of the `missing` issuers. */
MUST_CHECK struct err *flow_issuers_check_missing(json_t *missing, const json_t *role);
/* Removes such groups, and returns whether there were any. */
bool flow_issuers_remove_groups(json_t *missing, json_t *role);

#endif
