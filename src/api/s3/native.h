/* api/s3/native.h (inside api): S3's operations on behalf of a request of the native API.
 *
 * Settings and versions have one implementation and one set of policy actions. The native routes (native_settings.c,
 * native_versions.c) only translate their parameters, values and errors. Threads: workers. */
#ifndef ORLOP_API_S3_NATIVE_H
#define ORLOP_API_S3_NATIVE_H

#include "api/s3/request.h"

/* Prepares the operation on the request's bucket and on its parameters "object", "version" and "bypass-governance". It finds
 * the bucket, and decides whether the requester may perform the operation. */
MUST_CHECK struct err *s3_native_begin(struct api_req *r, enum s3_op op, struct s3_req **ret);
/* The same with a canned ACL (n 0: none) and S3's document, which policies can have conditions on. */
MUST_CHECK struct err *s3_native_begin_change(struct api_req *r, enum s3_op op,
                                              struct str canned_acl, struct str document,
                                              struct s3_req **ret);
typedef struct err *s3_native_fn(struct s3_req *q, void *arg);
/* Calls `perform`, or passes the request on to the node that must, and follows a change of the owner.
 * *ret_responded: the request has its response, and not from `perform`. */
MUST_CHECK struct err *s3_native_do(struct s3_req *q, s3_native_fn *perform, void *arg, bool *ret_responded);
/* Performs it on this node. *ret is the body of S3's response, in the arena; the request has no response yet. After an
 * error of S3, q->fault has its code. */
MUST_CHECK struct err *s3_native_run(struct s3_req *q, struct str body, struct str *ret);

#endif
