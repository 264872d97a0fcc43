/* flow/site/issuers.h: keeps the people of one identity provider from getting the rights of another's, when issuers and
 * roles are added, restored or replicated. Sets of accounts are those of accounts.h. Pure functions. */
#ifndef ORLOP_FLOW_SITE_ISSUERS_H
#define ORLOP_FLOW_SITE_ISSUERS_H

#include "base/json.h"

#define ISSUER_DOC "authn/issuer:"

/* Whether both issuers could accept the same token. */
bool flow_issuers_collide(const json_t *issuer, const json_t *other);
/* Checks one of the `incoming` accounts against the issuers that `own` retains. EXISTS: it is an issuer that would accept
 * another issuer's tokens, or it uses a name that means another provider here. */
MUST_CHECK struct err *flow_issuers_check(json_t *own, json_t *incoming, const char *key);
/* The issuers among these accounts, and the roles that have groups. The caller json_decref()s *ret, also after an error. */
MUST_CHECK struct err *flow_issuers_of(json_t *accounts, json_t **ret);

#endif
