/* net/http_url.h: URLs of webhooks and redirects. Pure; any thread. Results are in the arena. */
#ifndef ORLOP_NET_HTTP_URL_H
#define ORLOP_NET_HTTP_URL_H

#include "net/http_client.h"

/* As http_url_split(), but the scheme is required. The error shows nothing of the URL, because its
 * path and its query may be secret. INVALID. */
MUST_CHECK struct err *http_url_split_webhook(struct arena *a, struct str url,
                                              struct http_endpoint *ret, struct str *ret_target);

/* Resolves a reference, such as the Location of a redirect, against the request's endpoint and
 * target (RFC 3986, section 5.2). The result has no fragment. INVALID: it is no HTTP URL. */
MUST_CHECK struct err *http_url_resolve(struct arena *a, const struct http_endpoint *at,
                                        struct str target, struct str reference, struct str *ret);

#endif
