/* api/s3/token.c: S3 for who has a bearer token: each operation in terms of the native API's access
 * bits. */
#include "api/request/tokens.h"
#include "api/s3/authorize.h"
#include "api/s3/request.h"
#include "auth/grant.h"

/* What is not here is for administrators. */
static const uint64_t needs[S3_OP_COUNT] = {
        [S3_OP_LIST_BUCKETS] = ACCESS_LIST_BUCKETS,
        [S3_OP_CREATE_BUCKET] = ACCESS_CREATE,
        [S3_OP_HEAD_BUCKET] = ACCESS_HEAD_BCK,
        [S3_OP_DELETE_BUCKET] = ACCESS_DESTROY,
        [S3_OP_LIST_OBJECTS] = ACCESS_LIST,
        [S3_OP_LIST_OBJECTS_V2] = ACCESS_LIST,
        [S3_OP_LIST_VERSIONS] = ACCESS_LIST,
        [S3_OP_LIST_UPLOADS] = ACCESS_LIST,
        [S3_OP_DELETE_OBJECTS] = ACCESS_DELETE_OBJ,
        [S3_OP_GET_LOCATION] = ACCESS_HEAD_BCK,
        [S3_OP_GET_BUCKET_ACL] = ACCESS_HEAD_BCK,
        [S3_OP_PUT_BUCKET_ACL] = ACCESS_SET_ACL,
        [S3_OP_GET_POLICY] = ACCESS_HEAD_BCK,
        [S3_OP_PUT_POLICY] = ACCESS_SET_ACL,
        [S3_OP_DELETE_POLICY] = ACCESS_SET_ACL,
        [S3_OP_GET_POLICY_STATUS] = ACCESS_HEAD_BCK,
        [S3_OP_GET_CORS] = ACCESS_HEAD_BCK,
        [S3_OP_PUT_CORS] = ACCESS_PATCH,
        [S3_OP_DELETE_CORS] = ACCESS_PATCH,
        [S3_OP_GET_LIFECYCLE] = ACCESS_HEAD_BCK,
        [S3_OP_PUT_LIFECYCLE] = ACCESS_PATCH,
        [S3_OP_DELETE_LIFECYCLE] = ACCESS_PATCH,
        [S3_OP_GET_BUCKET_TAGGING] = ACCESS_HEAD_BCK,
        [S3_OP_PUT_BUCKET_TAGGING] = ACCESS_PATCH,
        [S3_OP_DELETE_BUCKET_TAGGING] = ACCESS_PATCH,
        [S3_OP_GET_VERSIONING] = ACCESS_HEAD_BCK,
        [S3_OP_PUT_VERSIONING] = ACCESS_PATCH,
        [S3_OP_GET_OBJECT_LOCK] = ACCESS_HEAD_BCK,
        [S3_OP_PUT_OBJECT_LOCK] = ACCESS_PATCH,
        [S3_OP_GET_ENCRYPTION] = ACCESS_HEAD_BCK,
        [S3_OP_PUT_ENCRYPTION] = ACCESS_PATCH,
        [S3_OP_DELETE_ENCRYPTION] = ACCESS_PATCH,
        [S3_OP_GET_PUBLIC_ACCESS] = ACCESS_HEAD_BCK,
        [S3_OP_PUT_PUBLIC_ACCESS] = ACCESS_SET_ACL,
        [S3_OP_DELETE_PUBLIC_ACCESS] = ACCESS_SET_ACL,
        [S3_OP_GET_OWNERSHIP] = ACCESS_HEAD_BCK,
        [S3_OP_PUT_OWNERSHIP] = ACCESS_SET_ACL,
        [S3_OP_DELETE_OWNERSHIP] = ACCESS_SET_ACL,
        [S3_OP_GET_ACCELERATE] = ACCESS_HEAD_BCK,
        [S3_OP_GET_LOGGING] = ACCESS_HEAD_BCK,
        [S3_OP_GET_REPLICATION] = ACCESS_HEAD_BCK,
        [S3_OP_GET_REQUEST_PAYMENT] = ACCESS_HEAD_BCK,
        [S3_OP_GET_WEBSITE] = ACCESS_HEAD_BCK,
        [S3_OP_GET_NOTIFICATION] = ACCESS_HEAD_BCK,
        [S3_OP_PUT_NOTIFICATION] = ACCESS_PATCH,
        [S3_OP_GET_OBJECT] = ACCESS_GET,
        [S3_OP_HEAD_OBJECT] = ACCESS_HEAD_OBJ,
        [S3_OP_PUT_OBJECT] = ACCESS_PUT,
        [S3_OP_COPY_OBJECT] = ACCESS_PUT,
        [S3_OP_RENAME_OBJECT] = ACCESS_MOVE_OBJ,
        [S3_OP_DELETE_OBJECT] = ACCESS_DELETE_OBJ,
        [S3_OP_GET_ATTRIBUTES] = ACCESS_HEAD_OBJ,
        [S3_OP_GET_OBJECT_ACL] = ACCESS_HEAD_OBJ,
        [S3_OP_PUT_OBJECT_ACL] = ACCESS_SET_ACL,
        [S3_OP_GET_OBJECT_TAGGING] = ACCESS_HEAD_OBJ,
        [S3_OP_PUT_OBJECT_TAGGING] = ACCESS_PUT,
        [S3_OP_DELETE_OBJECT_TAGGING] = ACCESS_PUT,
        [S3_OP_GET_RETENTION] = ACCESS_HEAD_OBJ,
        [S3_OP_PUT_RETENTION] = ACCESS_UPDATE_OBJ,
        [S3_OP_GET_LEGAL_HOLD] = ACCESS_HEAD_OBJ,
        [S3_OP_PUT_LEGAL_HOLD] = ACCESS_UPDATE_OBJ,
        [S3_OP_CREATE_UPLOAD] = ACCESS_PUT,
        [S3_OP_UPLOAD_PART] = ACCESS_PUT,
        [S3_OP_UPLOAD_PART_COPY] = ACCESS_PUT,
        [S3_OP_COMPLETE_UPLOAD] = ACCESS_PUT,
        [S3_OP_ABORT_UPLOAD] = ACCESS_PUT,
        [S3_OP_LIST_PARTS] = ACCESS_PUT,
};

struct err *s3_token_identify(struct s3_req *q, struct str *ret_user)
{
        char text[200];
        struct err *e = api__token_grant(q->r, &q->r->grant);
        if (e != NULL && err_code(e) != ERR_UNAUTHORIZED)
                return e;
        if (e != NULL) {
                err_text(e, text, sizeof(text));
                err_free(e);
                bool is_session =
                        str_starts(http_req_header(q->r->rq, STR("Authorization")), STR("AWS"));
                return s3_refuse(q, is_session ? S3_INVALID_TOKEN : S3_ACCESS_DENIED, "%s", text);
        }
        *ret_user = str_of(q->r->grant->user);
        return NULL;
}

struct auth_action s3_action_of(enum s3_op op, bool of_version)
{
        return (struct auth_action){ .rights = needs[op] != 0 ? needs[op] : ACCESS_ADMIN, .name = s3_op_action(op, of_version), .op = op };
}

enum s3_op s3_op_of_right(uint64_t bits)
{
        static const enum s3_op first[] = { S3_OP_GET_OBJECT, S3_OP_HEAD_OBJECT, S3_OP_PUT_OBJECT, S3_OP_DELETE_OBJECT,
                                            S3_OP_LIST_OBJECTS_V2, S3_OP_HEAD_BUCKET, S3_OP_DELETE_BUCKET, S3_OP_PUT_POLICY,
                                            S3_OP_PUT_LIFECYCLE, S3_OP_PUT_RETENTION };
        for (size_t i = 0; i < ARRAY_LEN(first); i++)
                if (needs[first[i]] == bits)
                        return first[i];
        return S3_OP_NONE;
}
