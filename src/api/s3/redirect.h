/* api/s3/redirect.h (inside api): GETs of large objects that are redirected to their owner (orlopd --s3-redirect).
 *
 * The edge authorizes the request and passes it on as usual. The owner responds with the version instead of the data, and
 * the edge signs a URL for that version (docs/format/redirect.md). Threads: workers. */
#ifndef ORLOP_API_S3_REDIRECT_H
#define ORLOP_API_S3_REDIRECT_H

#include "api/s3/request.h"

#define S3_GRANT_KEY "orlop-grant"

struct http_reply;

/* At the edge: adds the header that lets the owner leave the data out, if this GET may be redirected there. */
void s3_redirect_offer(struct s3_req *q, const struct cluster_member *owner, struct buf *head);
/* At the owner, before it sends `length` bytes of this version. True: it has responded with the version instead. */
bool s3_redirect_accept(struct s3_req *q, const struct obj_meta *m, uint64_t length);
/* At the edge: whether this is such a response. */
bool s3_redirect_is_accepted(const struct http_reply *reply);
/* Then redirects the client. Takes the reply. */
MUST_CHECK struct err *s3_redirect(struct s3_req *q, const struct cluster_member *owner,
                                   struct http_reply *reply);
/* At the owner: verifies the signature of a request with S3_GRANT_KEY. That takes the place of authorizing it. */
MUST_CHECK struct err *s3_redirect_verify(struct s3_req *q);
/* UNAVAILABLE if the request was redirected for another version than this one. */
MUST_CHECK struct err *s3_redirect_check_version(const struct s3_req *q, const struct obj_meta *m);

#endif
