/* net/http_duplex.h: requests to a server that responds while it still reads the request's body. */
#ifndef ORLOP_NET_HTTP_DUPLEX_H
#define ORLOP_NET_HTTP_DUPLEX_H

struct http_client;

/* Call it before the client's first request. http_client_send() then does not stop sending when the
 * response begins: http_reply_read() sends the rest, so `body_arg` must outlive the reply.
 * A request with a body must have a known length, no expect_continue and no TLS. */
void http_client_set_duplex(struct http_client *c);

#endif
