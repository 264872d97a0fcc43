/* api/forwarded.h (inside api): the entry of the native port, which also takes the requests that
 * gateways without secrets have received at their S3 ports. */
#ifndef ORLOP_API_FORWARDED_H
#define ORLOP_API_FORWARDED_H

#include "net/server.h"

/* Sets the handlers of `app` that depend on the API: before_body, on_loop, handle and refuse. */
void api__native_port(struct http_app *app);

#endif
