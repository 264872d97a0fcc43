/* gateway/fields.h (inside gateway): what RFC 9110 and 9111 require of an intermediary's header
 * fields. Pure. */
#ifndef ORLOP_GATEWAY_FIELDS_H
#define ORLOP_GATEWAY_FIELDS_H

#include "net/http_client.h"
#include "net/http_parse.h"

#define GATEWAY_VIA "orlop" /* its pseudonym (RFC 9110 7.6.3) */

/* Whether an S3 signature covers the field, which must then reach the node unchanged. */
bool gateway__is_signed(const struct http_head *h, struct str name);
/* Whether a field of the request concerns only the client's connection (RFC 9110 7.6.1). */
bool gateway__is_request_hop(const struct http_head *h, struct str name);
/* The same for a field of a node's response. */
bool gateway__is_response_hop(const struct http_reply *reply, struct str name);
/* Whether the request has no-store, or asks S3 to put that into the response. */
bool gateway__request_is_no_store(const struct http_head *h);
/* Whether the response has no-store. */
bool gateway__response_is_no_store(const struct http_reply *reply);

#endif
