/* net/http_forward.h: requests of a proxy, whose headers must arrive as its client has signed them.
 *
 * The calls are begin, send as often as needed, end and finish. Nothing is ever sent twice. Sending
 * stops when the response is here. Threads and errors: as in net/http_client.h. */
#ifndef ORLOP_NET_HTTP_FORWARD_H
#define ORLOP_NET_HTTP_FORWARD_H

#include "net/http_client.h"

/* rq->head has all headers, including Host, Expect and the body's framing, from a parsed request.
 * With rq->expect_continue, it waits for the peer to agree. The caller closes *ret, which may be set
 * after an error too. */
MUST_CHECK struct err *http_forward_begin(struct http_client *c,
                                          const struct http_client_request *rq,
                                          struct http_reply **ret);
/* Sends a piece of the body that is not its last. */
MUST_CHECK struct err *http_forward_send(struct http_reply *r, struct str piece, bool as_chunk);
/* Sends the last piece, which is empty as a chunk. It sets *ret_sent unless the peer certainly lacks
 * the end of the request. */
MUST_CHECK struct err *http_forward_end(struct http_reply *r, struct str piece, bool as_chunk,
                                        bool *ret_sent);
/* Waits for the response's headers. It takes the result of sending, because a peer may refuse a
 * request and close the connection before its end. */
MUST_CHECK struct err *http_forward_finish(struct http_reply *r, struct err *sending);

/* Moves up to n bytes of the response's body into a pipe, if they have arrived and can be moved
 * without a copy. Returns their number. It never waits, and leaves any failure to the next read. */
size_t http_reply_splice(struct http_reply *r, int pipe_fd, size_t n);
struct http_req;
/* Lets the client's socket take only about so many bytes that it cannot send yet. 0 ends that. */
void http_req_limit_unsent(struct http_req *rq, size_t bytes);
/* As the offset of a body_part: its descriptor is a pipe that already holds all of the part.
 * The client's connection must not have TLS. */
#define BODY_PART_PIPE INT64_C(-1)

/* Frees the unused part of the connection's buffers, before a long pause in reading the body. */
void http_reply_shrink(struct http_reply *r);

#endif
