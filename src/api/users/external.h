/* api/users/external.h (inside api): users of OpenID Connect issuers. An identity is an issuer and
 * a name (docs/design/access.md). Workers. */
#ifndef ORLOP_API_USERS_EXTERNAL_H
#define ORLOP_API_USERS_EXTERNAL_H

#include "api/users/rights.h"
#include "flow/accounts/issuer.h"
#include "flow/own/teams.h"

#define CLAIM_LOGIN "orlop_login" /* in a token of the cluster: the description of a person */

/* Those of `orlop issuer add` come first, and then those of auth.oidc.allowed_iss. */
struct issuer_list {
        struct issuer *items;
        size_t n;
        json_t *docs; /* what the items point into, as `orlop issuer ls` gets it */
};
/* Reads all issuers into an empty list, which the caller ends also after an error. */
MUST_CHECK struct err *external_issuers(struct cluster *c, struct issuer_list *ret);
/* Frees what the list holds. */
void external_issuers_fini(struct issuer_list *issuers);
#define AUTO_ISSUERS __attribute__((cleanup(external_issuers_fini)))

/* The first issuer of that list with this URL, or null. Borrowed. */
const struct issuer *external_issuer(const struct issuer_list *issuers, struct str url);
/* The issuer of the user whom external_describe() has described, or null. Borrowed. */
const struct issuer *external_issuer_of(const struct issuer_list *issuers,
                                        const json_t *description);
/* Reads the list, and finds that issuer in it. UNAUTHORIZED: the issuer was removed. */
MUST_CHECK struct err *external_find_issuer(struct cluster *c, const json_t *description,
                                            struct issuer_list *issuers, const struct issuer **ret);
/* Whether the name of a user or group starts with an issuer's prefix. */
bool external_is_qualified(const struct issuer_list *issuers, struct str name);
/* Whether no issuer can have this name, because other names start with it and a colon. */
bool external_is_never_issuer(struct str name);

/* The issuer whose person would have this ID now, or null. Borrowed from `issuers`. */
MUST_CHECK struct err *external_issuer_of_id(struct cluster *c, const struct issuer_list *issuers,
                                             struct str id, const struct issuer **ret);

/* What only this node knows. */
struct external_node {
        const json_t *own_keys; /* its access keys, by user */
        struct str client;      /* the console's OAuth client ID */
};
/* Describes the bearer of a verified token (credentials.h). The caller json_decref()s, also on
 * error. UNAUTHORIZED: the token has no name. */
MUST_CHECK struct err *external_describe(struct cluster *c, const struct external_node *node,
                                         const struct issuer_list *issuers,
                                         const struct issuer *issuer, const json_t *claims,
                                         json_t **ret);
/* Appends the roles that such a description has now. UNAUTHORIZED: the issuer was removed or
 * changed, or the name has become that of a user of the cluster. */
MUST_CHECK struct err *external_add_roles(struct cluster *c, const json_t *description,
                                          json_t *roles);
/* The groups in these claims, as the keys of an object. issuer null: the claims are from a
 * certificate or a self-signed token. The caller json_decref()s. */
json_t *external_groups(const struct issuer *issuer, const json_t *claims);
/* The roles of the groups in claims that are from no issuer. The caller json_decref()s. */
MUST_CHECK struct err *external_roles_of_groups(struct cluster *c, const json_t *claims,
                                                json_t **ret);

/* Whether groups are read from this top-level claim. */
bool external_holds_groups(const struct issuer *issuer, struct str claim);
/* Whether the token refers to its groups instead of listing them, as Entra ID's do above 200. */
bool external_omits_groups(const struct issuer *issuer, const json_t *claims);

#endif
