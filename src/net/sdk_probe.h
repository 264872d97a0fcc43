/* net/sdk_probe.h: the uploads of AIStore's Python SDK.
 *
 * Over HTTPS, the SDK first sends a probe: a PUT without its body. It sends the data only to the
 * location of a redirect, and takes any other response for the result of the upload. A probe
 * announces the real length, or 0 if the data is a stream.
 *
 * Threads: any. Nothing waits. */
#ifndef ORLOP_NET_SDK_PROBE_H
#define ORLOP_NET_SDK_PROBE_H

#include "net/server.h"

/* Whether the request may be a probe. It must then be redirected, and never be stored. */
bool sdk_is_probe(const struct http_req *rq);

/* Whether an upload must not be redirected, because its data may be a stream. The SDK would follow
 * the redirect with only the part of the stream that it has not read yet. */
bool sdk_needs_relay(const struct http_req *rq);

/* Redirects a probe to the URL that it came to, or below `base` if it names no host. The redirect
 * permits nothing, so it has no signature, and any node behind a load balancer can serve it. */
void sdk_redirect_back(const struct http_req *rq, struct http_resp *rs, struct str base);

#endif
