/* net/raw.h: sendfile to clients, and between nodes that trust the network (docs/format/plain-record.md).
 * Threads: the one that handles the request. */
#ifndef ORLOP_NET_RAW_H
#define ORLOP_NET_RAW_H

#include "net/http.h"

/* Whether files leave this connection without a copy: it has no TLS, or kernel TLS. */
bool http_req_can_sendfile(const struct http_req *rq);
/* Whether both ends of this call between nodes trust the network. */
bool http_req_takes_raw(const struct http_req *rq);
/* After http_resp_parts(): the files of that body leave without a checksum, and without regard to
 * their guards (os/guard.h). The receiver must verify them. */
void http_req_send_raw(struct http_req *rq);

#endif
