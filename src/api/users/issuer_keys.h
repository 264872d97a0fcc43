/* api/users/issuer_keys.h (inside api): the key set (JWKS) that a named issuer last published, in
 * the cluster's metadata. A node that starts while the issuer is down uses it. Threads: workers. */
#ifndef ORLOP_API_USERS_ISSUER_KEYS_H
#define ORLOP_API_USERS_ISSUER_KEYS_H

#include "api/users/docs.h"
#include "flow/accounts/issuer.h"

/* Stores a key set that has just been fetched. */
MUST_CHECK struct err *issuer_keys_save(struct cluster *c, const struct issuer *issuer,
                                        json_t *keys);
/* *ret is null if no recent key set is stored. The caller json_decref()s. */
MUST_CHECK struct err *issuer_keys_load(struct cluster *c, const struct issuer *issuer,
                                        json_t **ret);

#endif
