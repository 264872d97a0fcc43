/* api/s3/acl_conditions.h (inside api): conditions on the ACL that a request sets. Workers.
 *
 * The same ACL can be sent as x-amz-acl, as x-amz-grant-* headers or as a document. A Deny that
 * names one form applies to all of them. An Allow applies only to the form that it names, because
 * another form can include further grants. */
#ifndef ORLOP_API_S3_ACL_CONDITIONS_H
#define ORLOP_API_S3_ACL_CONDITIONS_H

#include "api/request/policies.h"
#include "api/s3/request.h"

/* Replaces the decision on this question if a Deny matches another form of the request's ACL. */
MUST_CHECK struct err *s3_acl_apply_denials(struct s3_req *q,
                                            const struct policies_question *question,
                                            struct auth_decision *decision);

#endif
