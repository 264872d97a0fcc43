/* api/s3/ops.h (inside api): the operations of S3, their handlers, and where they are done. */
#ifndef ORLOP_API_S3_OPS_H
#define ORLOP_API_S3_OPS_H

#include "api/s3/request.h"

enum s3_where {
        S3_HERE,      /* at the node that was asked */
        S3_AT_LEADER, /* changes of the cluster's state */
        S3_AT_OWNER   /* by the target that has the object or the upload */
};
struct s3_op_row {
        s3_handler_fn *fn; /* null: not implemented */
        enum s3_where where;
};
extern const struct s3_op_row s3_ops[S3_OP_COUNT];

/* The cause of the changes that this request makes. */
struct change_cause s3_cause_of(const struct s3_req *q);
/* Runs the handler of q->t.op, which belongs here. */
MUST_CHECK struct err *s3_handle(struct s3_req *q);
s3_handler_fn s3__list_buckets, s3__create_bucket, s3__head_bucket, s3__delete_bucket,
        s3__get_location, s3__list_objects, s3__get_versioning, s3__put_versioning,
        s3__delete_objects, s3__get_object_lock, s3__put_object_lock;
s3_handler_fn s3__get_policy, s3__put_policy, s3__delete_policy, s3__get_policy_status,
        s3__get_bucket_acl, s3__put_bucket_acl, s3__get_object_acl, s3__put_object_acl,
        s3__get_cors, s3__put_cors, s3__delete_cors, s3__preflight, s3__get_lifecycle,
        s3__put_lifecycle, s3__delete_lifecycle, s3__get_encryption, s3__put_encryption,
        s3__delete_encryption, s3__get_bucket_tags, s3__put_bucket_tags, s3__delete_bucket_tags,
        s3__get_notification, s3__put_notification, s3__get_public_access, s3__put_public_access,
        s3__delete_public_access, s3__get_ownership, s3__put_ownership, s3__delete_ownership,
        s3__get_fixed, s3__get_logging, s3__put_logging;
s3_handler_fn s3__get_replication, s3__put_replication, s3__delete_replication, s3__transfer_versions;
s3_handler_fn s3__get_object, s3__put_object, s3__delete_object, s3__copy_object,
        s3__get_attributes, s3__get_tags, s3__put_tags, s3__delete_tags, s3__get_retention,
        s3__put_retention, s3__get_legal_hold, s3__put_legal_hold, s3__append_object,
        s3__rename_object;
s3_handler_fn s3__create_upload, s3__upload_part, s3__upload_part_copy, s3__complete_upload,
        s3__abort_upload, s3__list_uploads, s3__list_parts;

#endif
