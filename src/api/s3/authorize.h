/* api/s3/authorize.h (inside api): who asks, and whether he may do what he asks for. Workers. */
#ifndef ORLOP_API_S3_AUTHORIZE_H
#define ORLOP_API_S3_AUTHORIZE_H

#include "api/s3/request.h"
#include "api/s3/rules.h"
#include "auth/authorize.h"
#include "s3/policy.h"

/* Whether q's user may do what q asks for. AccessDenied. After s3_find_bucket(). */
MUST_CHECK struct err *s3_authorize(struct s3_req *q);
/* Whether he may delete this object of q's bucket; with a version: that one, permanently.
 * etag: the request's condition, or empty. AccessDenied. */
MUST_CHECK struct err *s3_authorize_delete(struct s3_req *q, struct str key, struct str version, struct str etag);

/* Whether an operation is refused although its action is allowed for this reason. Access logs are written to another
 * bucket, and replication uses the nodes' credentials. */
bool s3_reaches_too_far(const struct api_req *r, const struct auth_grant *g, enum s3_op op, enum auth_reason why);

/* Whether a response must omit what this operation would return for an object of q's bucket: a
 * policy denies the operation, or that cannot be decided. */
bool s3_is_withheld(struct s3_req *q, enum s3_op op, struct str key, struct str version);
/* Whether that can apply to a header of the response to GetObject. */
bool s3_withholds_any(struct s3_req *q);
/* Removes such headers from the response to GetObject or HeadObject. */
void s3_withhold_headers(struct s3_req *q);

/* The rights that the bucket's property `access` withholds from everybody, as far as they concern S3. */
uint64_t s3_rights_closed(const struct bucket *b);

/* ---- token.c ---- */

/* Who asks by a bearer token: sets q->r->grant. AccessDenied. */
MUST_CHECK struct err *s3_token_identify(struct s3_req *q, struct str *ret_user);
/* An operation as an action; of_version: the request names a version. */
struct auth_action s3_action_of(enum s3_op op, bool of_version);
/* The operation that says most about a right, or S3_OP_NONE. */
enum s3_op s3_op_of_right(uint64_t bits);

#endif
