/* api/s3/relay.h (inside api): a GET whose data passes from the owner through another node.
 *
 * The owner names the version that it sends. If the transfer breaks, the other node reads the rest of
 * that version from its other copies or its slices. Threads: workers; loops may describe. */
#ifndef ORLOP_API_S3_RELAY_H
#define ORLOP_API_S3_RELAY_H

#include "api/s3/request.h"
#include "net/http_client.h"

/* At the owner: names the stored version, if this range of its plaintext will be streamed through another node. */
void s3_relay_describe(struct s3_req *q, const struct obj_meta *stored, uint64_t offset,
                       uint64_t length);
/* Passes on the owner's response to a GET, which it takes. UNAVAILABLE: it was cut off before the client got anything. */
MUST_CHECK struct err *s3_relay(struct s3_req *q, const struct cluster_member *from,
                                struct http_reply *reply);

#endif
