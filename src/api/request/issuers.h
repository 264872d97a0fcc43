/* api/request/issuers.h (inside api): issuers of tokens whose keys change by themselves (OpenID Connect): their keys are fetched when a token names one that is not known,
 * and now and then. Workers: it may wait for an issuer. */
#ifndef ORLOP_API_REQUEST_ISSUERS_H
#define ORLOP_API_REQUEST_ISSUERS_H

#include "auth/token.h"
#include "cluster/control.h"

struct api;
struct issuer;
struct issuers;
struct http_proxies;
/* Checks auth.oidc. Fails with INVALID if a URL is not https, or if the CA bundle cannot be read. */
MUST_CHECK struct err *api__issuers_check_config(const struct config *c);
/* An empty cache of keys, with the settings of auth.oidc. `proxies` must outlive it. */
MUST_CHECK struct err *api__issuers_new(const struct config *c, const struct http_proxies *proxies, struct issuers **ret);
/* Null is fine. */
void api__issuers_free(struct issuers *s);
/* As auth_token_check, with the keys and the audience of the token's issuer (users/external.h).
 * bearer: as for token_keys_check(). */
enum auth_fault api__issuers_check(struct issuers *s, const struct api *api, struct str token,
                                   int64_t now_s, struct buf *bearer, struct auth_grant **ret);
/* Fetches an issuer's keys, only to tell whether that works. */
MUST_CHECK struct err *api__issuers_probe(struct issuers *s, const struct issuer *issuer);

#endif
