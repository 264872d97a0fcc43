/* net/http_sequence.h: a body of the type application/http, which is a sequence of requests or of responses
 * (RFC 9112, 10.2). Each has a Content-Length. Pure; any thread. Errors: MALFORMED. */
#ifndef ORLOP_NET_HTTP_SEQUENCE_H
#define ORLOP_NET_HTTP_SEQUENCE_H

#include "base/buf.h"
#include "net/http_parse.h"

#define HTTP_SEQUENCE_HEAD_MAX ((size_t)16 << 10)

/* The head of one request, while it arrives. All zero at first; buf_fini() ends its text. */
struct http_sequence_head {
        struct buf text;
        size_t resume;
        bool is_complete;
        struct http_head head; /* a complete head, which borrows from the text */
};
/* Takes bytes from *in, up to the end of the head. */
MUST_CHECK struct err *http_sequence_take_head(struct http_sequence_head *h, struct str *in);

/* Appends a response. Each of the header lines ends in CRLF. */
void http_sequence_add_response(struct buf *out, int status, struct str lines, struct str body);
/* Cuts the next response off *in, from which the results borrow. */
MUST_CHECK struct err *http_sequence_next_response(struct str *in, struct http_response_head *ret,
                                                   struct str *ret_body);

#endif
