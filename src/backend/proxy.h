/* backend/proxy.h: the HTTP proxy of the clouds, for other requests that leave the site. */
#ifndef ORLOP_BACKEND_PROXY_H
#define ORLOP_BACKEND_PROXY_H

#include "net/http_proxy.h"

/* Reads HTTPS_PROXY and NO_PROXY. All texts are in the arena. After an error, *ret has no proxy. INVALID. */
MUST_CHECK struct err *backend_environment_https_proxy(struct arena *a, struct http_proxies *ret);

#endif
