/* api/s3/ops.c: the table of operations: who handles each, and where. */
#include "api/s3/ops.h"

#include "api/s3/outside.h"
#include "api/s3/write.h"
#include "cluster/document.h"

#include "api/s3/request.h"

const struct s3_op_row s3_ops[S3_OP_COUNT] = {
        [S3_OP_LIST_BUCKETS] = { s3__list_buckets, S3_HERE },
        [S3_OP_CREATE_BUCKET] = { s3__create_bucket, S3_AT_LEADER },
        [S3_OP_HEAD_BUCKET] = { s3__head_bucket, S3_HERE },
        [S3_OP_DELETE_BUCKET] = { s3__delete_bucket, S3_AT_LEADER },
        [S3_OP_LIST_OBJECTS] = { s3__list_objects, S3_HERE },
        [S3_OP_LIST_OBJECTS_V2] = { s3__list_objects, S3_HERE },
        [S3_OP_LIST_VERSIONS] = { s3__list_objects, S3_HERE },
        [S3_OP_DELETE_OBJECTS] = { s3__delete_objects, S3_HERE },
        [S3_OP_GET_LOCATION] = { s3__get_location, S3_HERE },
        [S3_OP_GET_VERSIONING] = { s3__get_versioning, S3_HERE },
        [S3_OP_PUT_VERSIONING] = { s3__put_versioning, S3_AT_LEADER },
        [S3_OP_GET_OBJECT_LOCK] = { s3__get_object_lock, S3_HERE },
        [S3_OP_PUT_OBJECT_LOCK] = { s3__put_object_lock, S3_AT_LEADER },
        [S3_OP_GET_RETENTION] = { s3__get_retention, S3_AT_OWNER },
        [S3_OP_PUT_RETENTION] = { s3__put_retention, S3_AT_OWNER },
        [S3_OP_GET_LEGAL_HOLD] = { s3__get_legal_hold, S3_AT_OWNER },
        [S3_OP_PUT_LEGAL_HOLD] = { s3__put_legal_hold, S3_AT_OWNER },
        [S3_OP_GET_BUCKET_ACL] = { s3__get_bucket_acl, S3_HERE },
        [S3_OP_PUT_BUCKET_ACL] = { s3__put_bucket_acl, S3_AT_LEADER },
        [S3_OP_GET_POLICY] = { s3__get_policy, S3_HERE },
        [S3_OP_PUT_POLICY] = { s3__put_policy, S3_AT_LEADER },
        [S3_OP_DELETE_POLICY] = { s3__delete_policy, S3_AT_LEADER },
        [S3_OP_GET_POLICY_STATUS] = { s3__get_policy_status, S3_HERE },
        [S3_OP_GET_CORS] = { s3__get_cors, S3_HERE },
        [S3_OP_PUT_CORS] = { s3__put_cors, S3_AT_LEADER },
        [S3_OP_DELETE_CORS] = { s3__delete_cors, S3_AT_LEADER },
        [S3_OP_GET_LIFECYCLE] = { s3__get_lifecycle, S3_HERE },
        [S3_OP_PUT_LIFECYCLE] = { s3__put_lifecycle, S3_AT_LEADER },
        [S3_OP_DELETE_LIFECYCLE] = { s3__delete_lifecycle, S3_AT_LEADER },
        [S3_OP_GET_ENCRYPTION] = { s3__get_encryption, S3_HERE },
        [S3_OP_PUT_ENCRYPTION] = { s3__put_encryption, S3_AT_LEADER },
        [S3_OP_DELETE_ENCRYPTION] = { s3__delete_encryption, S3_AT_LEADER },
        [S3_OP_GET_BUCKET_TAGGING] = { s3__get_bucket_tags, S3_HERE },
        [S3_OP_PUT_BUCKET_TAGGING] = { s3__put_bucket_tags, S3_AT_LEADER },
        [S3_OP_DELETE_BUCKET_TAGGING] = { s3__delete_bucket_tags, S3_AT_LEADER },
        [S3_OP_GET_NOTIFICATION] = { s3__get_notification, S3_HERE },
        [S3_OP_PUT_NOTIFICATION] = { s3__put_notification, S3_AT_LEADER },
        [S3_OP_GET_PUBLIC_ACCESS] = { s3__get_public_access, S3_HERE },
        [S3_OP_PUT_PUBLIC_ACCESS] = { s3__put_public_access, S3_AT_LEADER },
        [S3_OP_DELETE_PUBLIC_ACCESS] = { s3__delete_public_access, S3_AT_LEADER },
        [S3_OP_GET_OWNERSHIP] = { s3__get_ownership, S3_HERE },
        [S3_OP_PUT_OWNERSHIP] = { s3__put_ownership, S3_AT_LEADER },
        [S3_OP_DELETE_OWNERSHIP] = { s3__delete_ownership, S3_AT_LEADER },
        [S3_OP_GET_ACCELERATE] = { s3__get_fixed, S3_HERE },
        [S3_OP_GET_LOGGING] = { s3__get_logging, S3_HERE },
        [S3_OP_PUT_LOGGING] = { s3__put_logging, S3_AT_LEADER },
        [S3_OP_GET_REPLICATION] = { s3__get_replication, S3_HERE },
        [S3_OP_PUT_REPLICATION] = { s3__put_replication, S3_AT_LEADER },
        [S3_OP_DELETE_REPLICATION] = { s3__delete_replication, S3_AT_LEADER },
        [S3_OP_TRANSFER_VERSIONS] = { s3__transfer_versions, S3_HERE },
        [S3_OP_GET_REQUEST_PAYMENT] = { s3__get_fixed, S3_HERE },
        [S3_OP_GET_WEBSITE] = { s3__get_fixed, S3_HERE },
        [S3_OP_PREFLIGHT] = { s3__preflight, S3_HERE },
        [S3_OP_GET_OBJECT_ACL] = { s3__get_object_acl, S3_AT_OWNER },
        [S3_OP_PUT_OBJECT_ACL] = { s3__put_object_acl, S3_AT_OWNER },
        [S3_OP_GET_OBJECT] = { s3__get_object, S3_AT_OWNER },
        [S3_OP_HEAD_OBJECT] = { s3__get_object, S3_AT_OWNER },
        [S3_OP_PUT_OBJECT] = { s3__put_object, S3_AT_OWNER },
        [S3_OP_COPY_OBJECT] = { s3__copy_object, S3_AT_OWNER },
        [S3_OP_RENAME_OBJECT] = { s3__rename_object, S3_AT_OWNER },
        [S3_OP_DELETE_OBJECT] = { s3__delete_object, S3_AT_OWNER },
        [S3_OP_GET_ATTRIBUTES] = { s3__get_attributes, S3_AT_OWNER },
        [S3_OP_GET_OBJECT_TAGGING] = { s3__get_tags, S3_AT_OWNER },
        [S3_OP_PUT_OBJECT_TAGGING] = { s3__put_tags, S3_AT_OWNER },
        [S3_OP_DELETE_OBJECT_TAGGING] = { s3__delete_tags, S3_AT_OWNER },
        [S3_OP_CREATE_UPLOAD] = { s3__create_upload, S3_AT_OWNER },
        [S3_OP_UPLOAD_PART] = { s3__upload_part, S3_AT_OWNER },
        [S3_OP_UPLOAD_PART_COPY] = { s3__upload_part_copy, S3_AT_OWNER },
        [S3_OP_COMPLETE_UPLOAD] = { s3__complete_upload, S3_AT_OWNER },
        [S3_OP_ABORT_UPLOAD] = { s3__abort_upload, S3_AT_OWNER },
        [S3_OP_LIST_UPLOADS] = { s3__list_uploads, S3_HERE },
        [S3_OP_LIST_PARTS] = { s3__list_parts, S3_AT_OWNER },
};

struct change_cause s3_cause_of(const struct s3_req *q)
{
        struct change_cause cause = { .user = q->user, .address = s3_asker(q), .client = q->r->rq, .map = q->r->map };
        (void)str_hex64(str_of(q->id), &cause.request);
        if (q->passed_on)
                (void)str_u64(http_req_header(q->r->rq, STR("Orlop-S3-Epoch")), &cause.sent);
        if (q->form != NULL || (q->passed_on && http_req_header(q->r->rq, STR("Orlop-S3-Form")).p != NULL))
                cause.via = VIA_FORM;
        else if (q->t.op == S3_OP_COPY_OBJECT)
                cause.via = VIA_COPY;
        return cause;
}

struct err *s3_handle(struct s3_req *q)
{
        s3_handler_fn *fn = q->t.appends ? s3__append_object : s3_ops[q->t.op].fn;
        q->r->role_target = s3_ops[q->t.op].where == S3_AT_OWNER;
        if (fn == NULL)
                return s3_refuse(q, S3_NOT_IMPLEMENTED, NULL);
        q->r->cause = s3_cause_of(q);
        CAUSE_SCOPE(q->r->cause);
        struct err *e = fn(q);
        /* Another request has changed the bucket's configuration since the handler read it. */
        for (unsigned tries = 0; s3_ops[q->t.op].where == S3_AT_LEADER && cluster_doc_retry(q->r->node->cluster, &tries, &e);)
                e = fn(q);
        return err_code(e) == ERR_PRECONDITION ? s3_write_conflict(q, e) : e;
}
