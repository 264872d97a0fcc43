/* api/s3/rename.c: RenameObject, at the owner of the old name.
 *
 * A retry reaches the same node, which remembers the client tokens of its last renames in memory. */
#include "api/request/count.h"
#include "api/s3/headers.h"
#include "api/s3/ops.h"
#include "api/state.h"
#include "base/digest.h"
#include "flow/object/condition.h"

#define SOURCE "x-amz-rename-source-"
#define TOKEN_MAX 64

/* ---- client tokens ---- */

static void mix(struct digest *d, struct str s)
{
        digest_update(d, &s.n, sizeof(s.n));
        if (s.n > 0)
                digest_update(d, s.p, s.n);
}

static uint64_t mixed(struct digest *d)
{
        unsigned char sum[DIGEST_MAX];
        uint64_t first;
        digest_final(d, sum);
        memcpy(&first, sum, sizeof(first));
        return first;
}

/* ret->token 0: the request has none. */
static struct err *identify(struct s3_req *q, struct s3_rename_done *ret)
{
        static const char *const conditions[] = { "if-match", "if-none-match", "if-modified-since", "if-unmodified-since",
                                                  SOURCE "if-match", SOURCE "if-none-match", SOURCE "if-modified-since",
                                                  SOURCE "if-unmodified-since" };
        struct str token = s3_header(q, "x-amz-client-token");
        struct digest d;
        *ret = (struct s3_rename_done){ .token = 0 };
        if (token.n > TOKEN_MAX)
                return s3_refuse(q, S3_INVALID_ARGUMENT, "x-amz-client-token has more than %d characters", TOKEN_MAX);
        if (token.n == 0)
                return NULL;
        digest_init(&d, DIGEST_SHA256);
        digest_update(&d, &q->r->bucket->bid, sizeof(q->r->bucket->bid));
        mix(&d, q->user);
        mix(&d, token);
        ret->token = mixed(&d) | 1;
        digest_init(&d, DIGEST_SHA256);
        mix(&d, q->t.rename_source);
        mix(&d, q->t.key);
        for (size_t i = 0; i < ARRAY_LEN(conditions); i++)
                mix(&d, s3_header(q, conditions[i]));
        ret->parameters = mixed(&d);
        return NULL;
}

static bool recall(struct api *a, uint64_t token, uint64_t *ret_parameters)
{
        LOCK_SCOPE(&a->lock);
        for (size_t i = 0; i < S3_RENAMES_REMEMBERED; i++)
                if (a->s3_renames[i].token == token) {
                        *ret_parameters = a->s3_renames[i].parameters;
                        return true;
                }
        return false;
}

static void remember(struct api *a, const struct s3_rename_done *done)
{
        LOCK_SCOPE(&a->lock);
        a->s3_renames[a->s3_rename_count++ % S3_RENAMES_REMEMBERED] = *done;
}

/* ---- conditions ---- */

static bool has_conditions(const struct s3_req *q, const char *prefix)
{
        for (unsigned i = 0; i < q->t.nheaders; i++) {
                struct str name = q->t.headers[i].name;
                if (name.n > strlen(prefix) && str_eq_nocase((struct str){ name.p, strlen(prefix) }, str_of(prefix)))
                        return true;
        }
        return false;
}

static struct err *source_condition(struct s3_req *q, struct obj_cond *ret)
{
        struct api_req *r = q->r;
        struct obj_meta m;
        if (!has_conditions(q, SOURCE "if-"))
                return NULL;
        TRY(flow_head_for_change(r->node, r->bucket, q->t.rename_source, r->arena, &m));
        *ret = flow_unchanged(r->bucket, &m);
        return s3_judge_conditions(q, SOURCE, &m);
}

static struct err *destination_condition(struct s3_req *q, struct obj_cond *ret)
{
        struct api_req *r = q->r;
        struct obj_meta m;
        if (!has_conditions(q, "if-"))
                return NULL;
        struct err *e = flow_head_for_change(r->node, r->bucket, r->object, r->arena, &m);
        if (err_code(e) == ERR_NOT_FOUND) {
                err_free(e);
                ret->kind = COND_ABSENT;
                bool required = s3_header(q, "if-match").n > 0 || s3_header(q, "if-modified-since").n > 0;
                return required ? s3_refuse(q, S3_PRECONDITION_FAILED, NULL) : NULL;
        }
        TRY(e);
        *ret = flow_unchanged(r->bucket, &m);
        e = s3_judge_conditions(q, "", &m);
        if (q->fault.code != S3_NOT_MODIFIED)
                return e;
        err_free(e); /* that is the response to a read */
        return s3_refuse(q, S3_PRECONDITION_FAILED, NULL);
}

/* ---- the operation ---- */

static struct err *rename_object(struct s3_req *q)
{
        struct api_req *r = q->r;
        struct obj_cond from = { .kind = COND_NONE }, to = from;
        struct obj_meta m;
        TRY_WRAP(object_stored_name_check(q->t.rename_source), "x-amz-rename-source");
        TRY(source_condition(q, &from));
        TRY(destination_condition(q, &to));
        if (str_eq(q->t.rename_source, r->object))
                return flow_head_for_change(r->node, r->bucket, r->object, r->arena, &m);
        return flow_rename_if(r->node, r->bucket, q->t.rename_source, &from, r->object, &to, NULL);
}

struct err *s3__rename_object(struct s3_req *q)
{
        struct s3_rename_done id;
        uint64_t earlier = 0;
        TRY(identify(q, &id));
        if (id.token != 0 && recall(q->r->api, id.token, &earlier)) {
                if (earlier != id.parameters)
                        return s3_refuse(q, S3_IDEMPOTENCY_MISMATCH, NULL);
        } else {
                TRY(rename_object(q));
                if (id.token != 0)
                        remember(q->r->api, &id);
                api__count_done(q->r, API_OP_RENAME, 0);
        }
        s3_reply_empty(q, 200);
        return NULL;
}
