/* api/users/disabled.h: disables users, and keeps a person disabled when their ID changes.
 *
 * A person gets another ID when their issuer is renamed, changes its name claim, or moves in
 * auth.oidc.allowed_iss. The mark of a disabled person therefore says who was meant
 * (flow/accounts/mark.h), and tokens are compared with all marks. Workers. */
#ifndef ORLOP_API_USERS_DISABLED_H
#define ORLOP_API_USERS_DISABLED_H

#include "api/users/docs.h"

/* Disables a local user or a person. */
MUST_CHECK struct err *disabled_add(struct cluster *c, struct str id);
/* Enables a user, also under their former IDs. *ret_former: one of those was disabled. */
MUST_CHECK struct err *disabled_remove(struct cluster *c, struct str id, bool *ret_former);
/* Deletes the mark of a local user. A person who had the name before stays disabled. */
MUST_CHECK struct err *disabled_remove_local(struct cluster *c, struct str name);
/* Completes the marks of an issuer's people, before the issuer is changed or removed. */
MUST_CHECK struct err *disabled_retain(struct cluster *c, struct str issuer_name, bool removes);
/* UNAUTHORIZED: the person whom external_describe() has described is disabled, under any ID. */
MUST_CHECK struct err *disabled_check(struct cluster *c, const json_t *description);

#endif
