/* api/users/external.h (inside api): users of OpenID Connect issuers. An identity is an issuer and
 * a name (docs/design/access.md). Workers.
 *
 * An issuer is {url, audience, prefix, default}. `prefix` stands before the names of its users and
 * groups. Groups without a prefix belong to the one issuer that has `default`. An issuer of
 * `orlop issuer add` also has {name, created}, and may have {name_claim, groups_claims,
 * admin_group, client, ca, key_lifetime, login_lifetime, scope, client_secret, keys}.
 * An issuer of auth.oidc.allowed_iss has none of these. */
#ifndef ORLOP_API_USERS_EXTERNAL_H
#define ORLOP_API_USERS_EXTERNAL_H

#include "api/users/rights.h"
#include "flow/own/teams.h"

#define CLAIM_LOGIN "orlop_login" /* in a token of the cluster: the description of a person */

/* The list of all issuers. The caller json_decref()s. */
MUST_CHECK struct err *external_issuers(struct cluster *c, json_t **ret);
/* The first issuer of that list with this URL, or null. Borrowed. */
const json_t *external_issuer(const json_t *issuers, struct str url);
/* The issuer of the user whom external_describe() has described, or null. Borrowed. */
const json_t *external_issuer_of(const json_t *issuers, const json_t *description);
/* Whether the name of a user or group starts with an issuer's prefix. */
bool external_is_qualified(const json_t *issuers, struct str name);
/* Whether no issuer can have this name, because other names start with it and a colon. */
bool external_is_never_issuer(struct str name);

/* The issuer whose person would have this ID now, or null. Borrowed from `issuers`. */
MUST_CHECK struct err *external_issuer_of_id(struct cluster *c, const json_t *issuers,
                                             struct str id, const json_t **ret);

/* What only this node knows. */
struct external_node {
        const json_t *own_keys; /* its access keys, by user */
        struct str client;      /* the console's OAuth client ID */
};
/* Describes the bearer of a verified token (credentials.h). The caller json_decref()s, also on
 * error. UNAUTHORIZED: the token has no name. */
MUST_CHECK struct err *external_describe(struct cluster *c, const struct external_node *node,
                                         const json_t *issuers, const json_t *issuer,
                                         const json_t *claims, json_t **ret);
/* Appends the roles that such a description has now. UNAUTHORIZED: the issuer was removed or
 * changed, or the name has become that of a user of the cluster. */
MUST_CHECK struct err *external_add_roles(struct cluster *c, const json_t *description,
                                          json_t *roles);
/* The groups in these claims, as the keys of an object. issuer null: the claims are from a
 * certificate or a self-signed token. The caller json_decref()s. */
json_t *external_groups(const json_t *issuer, const json_t *claims);
/* The roles of the groups in claims that are from no issuer. The caller json_decref()s. */
MUST_CHECK struct err *external_roles_of_groups(struct cluster *c, const json_t *claims,
                                                json_t **ret);

/* Whether groups are read from this top-level claim. */
bool external_holds_groups(const json_t *issuer, struct str claim);
/* Whether the token refers to its groups instead of listing them, as Entra ID's do above 200. */
bool external_omits_groups(const json_t *issuer, const json_t *claims);

#endif
