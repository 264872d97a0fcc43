/* api/s3/find.c: what a request names: the bucket, the object, the version.
 *
 * A request that names no version means the current one. Where the bucket keeps versions that may
 * be a delete marker: there is no object then, and the answer says why. Ids are those of
 * meta/version.h. */
#include "api/s3/find.h"

#include "api/request/redirect_sign.h"
#include "api/request/request.h"
#include "api/request/tokens.h"
#include "api/s3/headers.h"
#include "api/s3/request.h"
#include "api/state.h"
#include "backend/backend.h"
#include "flow/object/version_id.h"
#include "flow/object/versions.h"
#include "os/clock.h"

#define TRIES 16 /* records that change while they are judged */

/* The configuration, versions, locks and ACLs of a cloud's bucket are managed in that cloud. */
static bool works_on_clouds(enum s3_op op)
{
        static const enum s3_op list[] = {
                S3_OP_PREFLIGHT,        S3_OP_HEAD_BUCKET,     S3_OP_GET_LOCATION,
                S3_OP_LIST_OBJECTS,     S3_OP_LIST_OBJECTS_V2, S3_OP_GET_OBJECT,
                S3_OP_HEAD_OBJECT,      S3_OP_PUT_OBJECT,      S3_OP_COPY_OBJECT,
                S3_OP_DELETE_OBJECT,    S3_OP_CREATE_UPLOAD,   S3_OP_UPLOAD_PART,
                S3_OP_UPLOAD_PART_COPY, S3_OP_COMPLETE_UPLOAD, S3_OP_ABORT_UPLOAD,
                S3_OP_LIST_UPLOADS,     S3_OP_LIST_PARTS,      S3_OP_DELETE_OBJECTS,
                S3_OP_GET_ATTRIBUTES,   S3_OP_RENAME_OBJECT,   S3_OP_GET_OBJECT_TAGGING,
                S3_OP_PUT_OBJECT_TAGGING, S3_OP_DELETE_OBJECT_TAGGING,
        };
        for (size_t i = 0; i < ARRAY_LEN(list); i++)
                if (op == list[i])
                        return true;
        return false;
}

struct err *s3_check_cloud(struct s3_req *q, struct str version)
{
        char text[192];
        bool works = works_on_clouds(q->t.op) && (version.n == 0 || str_eq(version, STR("null")));
        if (works || !bck_is_remote(&q->r->bck))
                return NULL;
        return s3_refuse(q, S3_NOT_IMPLEMENTED, "%s is a cloud's bucket: its settings, versions, locks and ACLs are managed in that cloud",
                         bck_text(&q->r->bck, text));
}

/* Settings that decide who may use a name. A bucket with backend_bck has its own. */
bool s3_is_about_rights(enum s3_op op)
{
        static const enum s3_op list[] = {
                S3_OP_PREFLIGHT,         S3_OP_GET_POLICY,           S3_OP_PUT_POLICY,     S3_OP_DELETE_POLICY,
                S3_OP_GET_POLICY_STATUS, S3_OP_GET_BUCKET_ACL,       S3_OP_PUT_BUCKET_ACL, S3_OP_GET_PUBLIC_ACCESS,
                S3_OP_PUT_PUBLIC_ACCESS, S3_OP_DELETE_PUBLIC_ACCESS, S3_OP_GET_CORS,       S3_OP_PUT_CORS,
                S3_OP_DELETE_CORS,
        };
        for (size_t i = 0; i < ARRAY_LEN(list); i++)
                if (op == list[i])
                        return true;
        return false;
}

struct err *s3_find_other_bucket(struct s3_req *q, struct str name, const struct bucket **ret)
{
        const struct bucket *b = snapshot_bucket_s3(q->r->snap, name);
        if (b == NULL || bck_is_system(&b->bck))
                return s3_refuse(q, S3_NO_SUCH_BUCKET, NULL);
        return api_find_bucket(q->r, &snapshot_bucket_s3_named(q->r->snap, name)->bck, ret);
}

static bool needs_bucket(enum s3_op op)
{
        return op != S3_OP_LIST_BUCKETS && op != S3_OP_CREATE_BUCKET && op != S3_OP_PREFLIGHT;
}

/* What an operation counts as. */
static enum api_op op_counted(enum s3_op op)
{
        switch (op) {
        case S3_OP_GET_OBJECT:
                return API_OP_GET;
        case S3_OP_HEAD_OBJECT:
                return API_OP_HEAD;
        case S3_OP_PUT_OBJECT:
        case S3_OP_POST_OBJECT:
        case S3_OP_COPY_OBJECT:
        case S3_OP_UPLOAD_PART:
        case S3_OP_UPLOAD_PART_COPY:
                return API_OP_PUT;
        case S3_OP_DELETE_OBJECT:
                return API_OP_DELETE;
        case S3_OP_RENAME_OBJECT:
                return API_OP_RENAME;
        default:
                return API_OP_NONE;
        }
}

/* The native API cannot list uploads, so these operations accept "PROVIDER:NAMESPACE:NAME" for any of its buckets. A key of
 * no user reaches those only if the native API is open to all. */
static bool has_full_name(const struct s3_req *q)
{
        bool of_uploads = q->t.op == S3_OP_LIST_UPLOADS || q->t.op == S3_OP_LIST_PARTS || q->t.op == S3_OP_ABORT_UPLOAD;
        return of_uploads && str_find(q->t.bucket, ':') >= 0 &&
               (q->passed_on || q->r->grant != NULL || !api__tokens_asked(q->r->api->tokens, q->r->snap));
}

static struct err *find_by_full_name(struct s3_req *q)
{
        struct api_req *r = q->r;
        struct str name = q->t.bucket, provider = str_cut(&name, ':'), space = str_cut(&name, ':');
        TRY(bck_make(name, provider, space, &r->bck));
        backend_cluster_name(r->node->backends, &r->bck);
        r->object = q->t.key;
        if (snapshot_bucket(r->snap, &r->bck) == NULL && r->snap->member_count > 1) {
                TRY(cluster_sync(r->node->cluster, clock_mono_ns() + NS_PER_SEC));
                api__repin(r);
        }
        if (snapshot_bucket(r->snap, &r->bck) == NULL || bck_is_system(&r->bck))
                return s3_refuse(q, S3_NO_SUCH_BUCKET, NULL);
        return api_find_bucket(r, &r->bck, &r->bucket);
}

/* Buckets of several providers can have one name, and a new bucket can take that name over at any time. */
static struct err *check_provider(struct s3_req *q)
{
        struct str expected = api__query_value(q->r->rq->query, "orlop-provider");
        char text[192];
        if (expected.p == NULL || str_eq(expected, str_of(provider_name(q->r->bck.provider))))
                return NULL;
        return s3_refuse(q, S3_INVALID_BUCKET_STATE,
                         "this bucket cannot be used through S3, where its name stands for %s: use the orlop command",
                         bck_text(&q->r->bck, text));
}

struct err *s3_find_bucket(struct s3_req *q)
{
        struct api_req *r = q->r;
        if (q->t.bucket.p == NULL)
                return NULL;
        r->bucket = NULL;
        if (has_full_name(q))
                return find_by_full_name(q);
        if (q->t.bucket.n > BUCKET_NAME_MAX ||
            !str_copy(r->bck.name, sizeof(r->bck.name), q->t.bucket))
                return needs_bucket(q->t.op) ? s3_refuse(q, S3_NO_SUCH_BUCKET, NULL) : NULL;
        r->object = q->t.key;
        if (!needs_bucket(q->t.op) && q->t.op != S3_OP_PREFLIGHT)
                return NULL;
        r->bucket = snapshot_bucket_s3(r->snap, q->t.bucket);
        /* another node may have made it a moment ago */
        if (r->bucket == NULL && r->snap->member_count > 1) {
                TRY(cluster_sync(r->node->cluster, clock_mono_ns() + NS_PER_SEC));
                api__repin(r);
                r->bucket = snapshot_bucket_s3(r->snap, q->t.bucket);
        }
        if (r->bucket != NULL && bck_is_system(&r->bucket->bck)) /* only administrators may use it, by the native API */
                r->bucket = NULL;
        if (r->bucket == NULL)
                return q->t.op == S3_OP_PREFLIGHT ? NULL : s3_refuse(q, S3_NO_SUCH_BUCKET, NULL);
        r->bck = snapshot_bucket_s3_named(r->snap, q->t.bucket)->bck;
        TRY(check_provider(q));
        r->itself = s3_is_about_rights(q->t.op);
        TRY(api_find_bucket(r, &r->bck, &r->bucket));
        r->op = q->t.appends ? API_OP_APPEND : op_counted(q->t.op);
        return s3_check_cloud(q, s3_param(q, S3_P_VERSION_ID));
}

struct err *s3_version_parse(struct s3_req *q, const struct bucket *b, struct str name, struct str text, uint64_t *ret)
{
        if (text.n == 0)
                return s3_refuse(q, S3_INVALID_ARGUMENT, "Version id cannot be the empty string");
        struct err *e = flow_version_resolve(q->r->node, b, name, text, ret);
        if (err_code(e) != ERR_INVALID)
                return e;
        err_free(e);
        return s3_refuse(q, S3_INVALID_ARGUMENT, "Invalid version id specified");
}

/* An error that says that a delete marker is what there is. */
static struct err *is_marker(struct s3_req *q, const struct obj_meta *m, enum s3_code code)
{
        char buf[17], date[32];
        struct str id = flow_version_text(m, buf);
        q->error_lines = str_printf(
                q->r->arena,
                "x-amz-delete-marker: true\r\nx-amz-version-id: " STR_FMT "\r\nLast-Modified: %s\r\n",
                STR_ARG(id), clock_http_date(m->mtime_ns, date));
        return s3_refuse(q, code, NULL);
}

/* There is no such object: because of a delete marker? Takes e. */
static struct err *not_found(struct s3_req *q, struct err *e)
{
        struct obj_meta m;
        if (err_code(e) != ERR_NOT_FOUND || !s3_keeps_versions(q))
                return e;
        struct err *none =
                flow_current_version(q->r->node, q->r->bucket, q->r->object, q->r->arena, &m);
        bool marker = none == NULL && m.marker;
        err_free(none);
        if (!marker)
                return e;
        err_free(e);
        return is_marker(q, &m, S3_NO_SUCH_KEY);
}

/* The one that the request names. NoSuchVersion; MethodNotAllowed for a delete marker. */
static struct err *find_named(struct s3_req *q, struct str *ret_key, struct obj_meta *ret)
{
        uint64_t id = 0;
        TRY(s3_version_parse(q, q->r->bucket, q->r->object, s3_param(q, S3_P_VERSION_ID), &id));
        struct err *e = flow_find_version(q->r->node, q->r->bucket, q->r->object, id, q->r->arena,
                                          ret_key, ret);
        if (err_code(e) == ERR_NOT_FOUND) {
                err_free(e);
                return s3_refuse(q, S3_NO_SUCH_VERSION, NULL);
        }
        TRY(e);
        return ret->marker ? is_marker(q, ret, S3_METHOD_NOT_ALLOWED) : NULL;
}

struct err *s3_find(struct s3_req *q, struct str *ret_key, struct obj_meta *ret)
{
        if (s3_param(q, S3_P_VERSION_ID).p != NULL)
                return find_named(q, ret_key, ret);
        *ret_key = q->r->object;
        return not_found(q, flow_head(q->r->node, q->r->bucket, q->r->object, q->r->arena, ret));
}

struct err *s3_open(struct s3_req *q, struct flow_object *ret)
{
        struct api_req *r = q->r;
        const struct flow_fetch_options how = { .partial = s3_header(q, "range").n > 0 };
        struct obj_meta m;
        struct str key;
        uint64_t id;
        if (q->opened != NULL) {
                *ret = *q->opened;
                q->opened = NULL;
                return NULL;
        }
        if (s3_param(q, S3_P_VERSION_ID).p == NULL)
                return not_found(q, flow_open(r->node, r->bucket, r->object,
                                              FLOW_OPEN(.stored = true, .place = FLOW_AT_HOLDER,
                                                        .download = true, .arriving = &how),
                                              r->arena, ret));
        TRY(s3_version_parse(q, q->r->bucket, q->r->object, s3_param(q, S3_P_VERSION_ID), &id));
        struct err *e = flow_open_version(r->node, r->bucket, r->object, id, r->arena, &key, ret);
        if (err_code(e) != ERR_NOT_FOUND)
                return e;
        err_free(e);
        TRY(find_named(q, &key, &m)); /* says why */
        return err_new(ERR_BUSY, "the version is changing");
}

struct err *s3_change_pairs(struct s3_req *q, struct str pairs,
                            struct err *(*may)(struct s3_req *q, const struct obj_meta *m,
                                               void *arg),
                            void *arg)
{
        for (unsigned i = 0; i < TRIES; i++) {
                struct obj_meta m;
                struct str key;
                TRY(s3_find(q, &key, &m));
                if (may != NULL)
                        TRY(may(q, &m, arg));
                struct err *e =
                        flow_set_custom_of(q->r->node, q->r->bucket, key, m.stamp, pairs, false);
                if (err_code(e) != ERR_PRECONDITION && err_code(e) != ERR_NOT_FOUND) {
                        if (e == NULL)
                                s3_version_header(q, &m);
                        return e;
                }
                err_free(e); /* it was changed meanwhile */
        }
        return err_new(ERR_BUSY, "the object keeps changing while its permissions are checked; try again");
}
