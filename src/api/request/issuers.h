/* api/request/issuers.h (inside api): issuers of tokens whose keys change by themselves (OpenID Connect): their keys are fetched when a token names one that is not known,
 * and now and then. Workers: it may wait for an issuer. */
#ifndef ORLOP_API_REQUEST_ISSUERS_H
#define ORLOP_API_REQUEST_ISSUERS_H

#include "auth/token.h"
#include "cluster/control.h"

struct issuers;
struct http_proxies;
/* Sets up the issuers that the configuration allows, or sets *ret to null if there are none. `proxies` must outlive them.
 * Fails with INVALID if a URL is not https, or if the CA bundle cannot be read. */
MUST_CHECK struct err *api__issuers_new(const struct config *c, const struct http_proxies *proxies, struct issuers **ret);
/* Null is fine. */
void api__issuers_free(struct issuers *s);
/* As auth_token_check, by the key that the token names of its issuer's. Roles of the cluster that have a group of the
 * token's permit what they do, too. */
enum auth_fault api__issuers_check(struct issuers *s, struct cluster *c, struct str token, const json_t *audience, int64_t now_s,
                                   struct auth_grant **ret);

#endif
