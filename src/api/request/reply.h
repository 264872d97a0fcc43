/* api/request/reply.h (inside api): the forms of answers, good and bad. Any thread. */
#ifndef ORLOP_API_REQUEST_REPLY_H
#define ORLOP_API_REQUEST_REPLY_H

#include "api/request/request.h"

/* Answers. */
void api_reply_empty(struct api_req *r, int status);
/* JSON with the wire's content type and final newline; takes the buffer's memory. */
MUST_CHECK struct err *api_reply_json(struct api_req *r, struct buf *b);
/* Adds the header Ais-Bucket-Props. */
MUST_CHECK struct err *api__bucket_props_header(struct api_req *r, const struct bucket *b);
/* "invalid request URI: …" of an unknown path. */
struct err *api__bad_uri(struct api_req *r);
/* Starts a JSON writer that follows api_wants_pretty. */
void api__json(struct api_req *r, struct json_w *w, struct buf *b);
/* Raw text (job ids). */
void api_reply_text(struct api_req *r, int status, struct str text);
/* A body of this type; takes the buffer's memory. */
MUST_CHECK struct err *api_reply_buf(struct api_req *r, const char *content_type, struct buf *b);
/* The same for a body that has reserved some of its bytes while it grew, with api__reserve_response(). */
MUST_CHECK struct err *api_reply_reserved(struct api_req *r, const char *content_type,
                                          struct buf *b, size_t reserved);
/* Whether Accept names application/msgpack. */
bool api_accepts_msgpack(const struct api_req *r);
/* Takes e. Work that was cancelled by the request's token becomes UNAVAILABLE, so that the client repeats it. */
MUST_CHECK struct err *api_explain_cancel(struct err *e);
/* Fills rs with the wire's error (body, or Hdr-Error for HEAD) and frees e. */
void api_reply_err(struct api_req *r, struct err *e);
/* The header Retry-After. */
void api__retry_after(struct api_req *r);
/* Status, wire type code of an error code. */
struct api_error_row {
        int status;
        const char *tcode; /* "" = omitted */
        const char *s3;
};
/* The row of a code. */
const struct api_error_row *api_error_row(enum err_code code);
/* As api_reply_err(), with another row than that of the error's code. */
void api__reply_err_as(struct api_req *r, struct err *e, const struct api_error_row *row);

#endif
