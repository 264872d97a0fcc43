/* gateway/body.h (inside gateway): reads a client's request body, and retains up to 16 MiB of it, so
 * that it can be sent to another node. Threads: one worker at a time. */
#ifndef ORLOP_GATEWAY_BODY_H
#define ORLOP_GATEWAY_BODY_H

#include "gateway/buffers.h"
#include "net/http.h"

#define KEPT_BUFFERS 65u /* 16 MiB, and the chunk signatures of S3 */

/* Only the first two members are set at first. */
struct kept_body {
        struct http_req *rq;
        struct buffer_pool *pool;
        uint64_t received;
        bool dropped; /* its beginning was overwritten, so it cannot be sent again */
        bool failed;  /* reading it has failed */
        char *buffers[KEPT_BUFFERS];
};

/* Whether the body is certainly short enough to be retained. */
static inline bool gateway__body_is_short(const struct kept_body *b)
{
        return b->rq->body_length >= 0 &&
               (uint64_t)b->rq->body_length <= KEPT_BUFFERS * BUFFER_SIZE;
}
/* Lends the bytes at this offset until the next call; none at the end. The offset is the end of the
 * last result, or 0 unless the body was dropped. OVERLOAD, and the errors of http_req_read(). */
MUST_CHECK struct err *gateway__body_at(struct kept_body *b, uint64_t offset, struct str *ret);
/* Returns the buffers. Any thread. */
void gateway__body_fini(struct kept_body *b);

#endif
