/* api/users/former.h: keeps a Deny in force for a person whom it names by a former name or group.
 *
 * Issuers change through commands, the configuration, restores and replication. This decision is made when a person's rights
 * are looked up, so it covers all of them. A name that may mean the person counts as theirs (docs/design/access.md). Workers. */
#ifndef ORLOP_API_USERS_FORMER_H
#define ORLOP_API_USERS_FORMER_H

#include "api/users/docs.h"

/* Adds such restrictions as policies to the claims (auth/grant.h) of the person whom external_describe() has described. The
 * claims have the person's roles already. */
MUST_CHECK struct err *former_add_denials(struct cluster *c, const json_t *description,
                                          json_t *claims);

#endif
