/* api/s3/append.c: PutObject with x-amz-write-offset-bytes, at the object's owner.
 *
 * The old data and the body become one new object (flow/object/extension.h). The commit requires that the old
 * object is still current: of several clients that append at one offset, one succeeds. */
#include <stdio.h>

#include "api/request/count.h"
#include "api/s3/body.h"
#include "api/s3/encrypt.h"
#include "api/s3/headers.h"
#include "api/s3/intake.h"
#include "api/s3/lock.h"
#include "api/s3/ops.h"
#include "api/s3/write.h"
#include "flow/object/condition.h"
#include "flow/object/decrypt.h"
#include "flow/object/extension.h"
#include "flow/cloud/tags.h"
#include "meta/edit.h"

struct appending {
        struct s3_intake in; /* the first: what takes the body knows it alone */
        struct flow_extension *write;
        enum s3_cksum cksum; /* of the whole object */
        struct str pairs;
        char old_etag[FLOW_ETAG_MAX];
};

static struct err *add(void *appending, const void *p, size_t n)
{
        struct appending *a = appending;
        return flow_extension_write(a->write, p, n);
}

static void size_header(struct s3_req *q)
{
        http_resp_headerf(q->r->rs, "x-amz-object-size", "%lu", (unsigned long)(q->t.write_offset + (uint64_t)q->body.rules.length));
}

/* ---- the end ---- */

/* The ETag is no MD5 of the data, which would tell something about it to a user who may only append. */
static struct err *describe(struct appending *a, const char *body_etag, struct buf *pairs)
{
        unsigned char sum[MAX(DIGEST_MAX, S3_CKSUM_MAX)];
        char text[256], hex[33], encoded[S3_CKSUM_TEXT_MAX];
        buf_adds(pairs, a->pairs);
        snprintf(text, sizeof(text), "%s %s", a->old_etag, body_etag);
        digest_of(DIGEST_MD5, text, strlen(text), sum);
        str_to_hex(sum, digest_size(DIGEST_MD5), hex);
        snprintf(text, sizeof(text), "%s" S3_NO_MD5, hex);
        s3_pair_set(pairs, S3_PAIR_ETAG, str_of(text));
        if (a->cksum != S3_CKSUM_NONE) {
                struct s3_cksum_ctx whole = flow_extension_s3_cksum(a->write);
                s3_cksum_final(&whole, sum);
                snprintf(text, sizeof(text), "%s %s %s", s3_cksum_name(a->cksum), s3_cksum_type_name(S3_CKSUM_FULL_OBJECT),
                         s3_cksum_text(a->cksum, sum, encoded));
                s3_pair_set(pairs, S3_PAIR_CKSUM, str_of(text));
        }
        TRY(buf_err(pairs));
        return flow_extension_set_custom(a->write, buf_str(pairs));
}

/* Takes e. If the object has changed while the data was written, the error says what the client must do. */
static struct err *explain_race(struct s3_req *q, struct err *e)
{
        struct obj_meta m;
        if (err_code(e) != ERR_PRECONDITION || q->fault.code != S3_OK || s3_header(q, "if-match").n > 0 ||
            s3_header(q, "if-none-match").n > 0)
                return e;
        err_free(e);
        TRY(flow_head_for_change(q->r->node, q->r->bucket, q->r->object, q->r->arena, &m));
        if (s3_size(&m) != q->t.write_offset)
                return s3_refuse(q, S3_INVALID_WRITE_OFFSET, NULL);
        return s3_refuse(q, S3_OPERATION_ABORTED, "The object was changed during the append: try again");
}

static struct err *taken(struct s3_req *q, void *appending, struct err *e)
{
        struct appending *a = appending;
        enum s3_cksum kind = q->body.rules.cksum;
        struct obj_meta m;
        char of_body[S3_INTAKE_ETAG_MAX], etag[80], text[S3_CKSUM_TEXT_MAX];
        AUTO_BUF struct buf pairs = BUF_INIT;
        e = s3_intake_end(&a->in, e, of_body);
        if (e == NULL)
                e = describe(a, of_body, &pairs);
        if (e != NULL) {
                flow_extension_abort(a->write);
                return e;
        }
        TRY(explain_race(q, flow_extension_commit(a->write, q->r->arena, &m)));
        api__count_done(q->r, API_OP_APPEND, q->body.got);
        http_resp_header(q->r->rs, "ETag", str_of(s3_etag(&m, etag)));
        if (kind != S3_CKSUM_NONE) /* of the body, which the client can compare */
                http_resp_header(q->r->rs, s3_cksum_header(kind), str_of(s3_cksum_text(kind, q->body.cksum_value, text)));
        size_header(q);
        s3_written_header(q, &m);
        s3_expiration_header(q, &m);
        s3_reply_empty(q, 200);
        return NULL;
}

/* ---- the beginning ---- */

/* An append must not publish or relabel data that somebody else has written. */
static struct err *refuse_metadata(struct s3_req *q)
{
        AUTO_BUF struct buf asked = BUF_INIT;
        struct str key, value;
        TRY(s3_pairs_of_request(q, true, &asked));
        for (struct str rest = buf_str(&asked); store_custom_next(&rest, &key, &value);)
                if (str_starts(key, STR("x-amz-meta-")) || str_eq(key, STR(S3_PAIR_TAGS)) || str_eq(key, STR(S3_PAIR_ACL)))
                        return s3_refuse(q, S3_INVALID_REQUEST, "An append to an existing object cannot set its metadata, tags or ACL");
        return NULL;
}

/* The old object's metadata, tags and ACL. Locks are those of the request, or the bucket's default. */
static struct err *choose_pairs(struct s3_req *q, struct str old, struct str *ret)
{
        AUTO_BUF struct buf kept = BUF_INIT, lock = BUF_INIT, all = BUF_INIT;
        struct str rest = old, key, value;
        while (store_custom_next(&rest, &key, &value)) {
                bool of_data = store_custom_is_content(key) && !str_eq(key, STR(S3_PAIR_TAGS)) && !str_eq(key, STR(S3_PAIR_ACL));
                if (of_data || edit_key_is_of_data(key) || store_custom_is_origin(old, key))
                        continue;
                buf_add_lstr(&kept, key);
                buf_add_lstr(&kept, value);
        }
        flow_keep_cloud_tags(q->r->bucket, old, &kept);
        TRY(s3_lock_pairs(q, &lock));
        store_custom_merge(buf_str(&kept), buf_str(&lock), &all);
        *ret = str_arena(q->r->arena, buf_str(&all));
        return kept.bad || lock.bad || all.bad || ret->n != all.n ? err_static(ERR_NO_MEMORY) : NULL;
}

static struct err *check(struct s3_req *q, const struct obj_meta *m)
{
        struct str match = s3_header(q, "if-match"), none = s3_header(q, "if-none-match");
        char text[80];
        struct str etag = str_of(s3_etag(m, text));
        if ((match.n > 0 && !s3_names_etag(match, etag)) || (none.n > 0 && s3_names_etag(none, etag)))
                return s3_refuse(q, S3_PRECONDITION_FAILED, NULL);
        if (s3_size(m) != q->t.write_offset)
                return s3_refuse(q, S3_INVALID_WRITE_OFFSET, NULL);
        return refuse_metadata(q);
}

/* Leaves a->write with the old data in it. */
static struct err *begin(struct s3_req *q, struct flow_object *old, struct appending *a)
{
        struct api_req *r = q->r;
        AUTO_KEY struct data_key old_key;
        enum s3_cksum kind = q->body.rules.cksum;
        enum s3_cksum_type type;
        struct str unused;
        TRY(check(q, &old->meta));
        TRY(choose_pairs(q, old->meta.custom, &a->pairs));
        if (kind == S3_CKSUM_NONE && !s3_object_cksum(&old->meta, &kind, &type, &unused))
                kind = S3_CKSUM_NONE;
        a->cksum = kind;
        (void)flow_etag(&old->meta, a->old_etag);
        struct flow_put_options o = { .size = (int64_t)q->t.write_offset + q->body.rules.length, .custom_replace = true,
                                      .cond = flow_unchanged(r->bucket, &old->meta), .key = &a->in.key, .streams = true };
        o.cond.cksum = str_arena(r->arena, o.cond.cksum); /* the old object is closed before the commit */
        TRY(s3_seal_continued(q, old->meta.custom, &old_key, &a->in.key));
        TRY(flow_object_decrypt_with(old, &old_key));
        const struct flow_extension_base base = { .old = old, .keep = old->meta.size, .s3_cksum = kind, .follows_owner = true };
        return flow_extension_begin(r->node, r->bucket, r->object, &o, &base, &a->write);
}

static struct err *created(struct s3_req *q, struct err *e)
{
        if (e == NULL)
                size_header(q);
        return explain_race(q, e);
}

struct err *s3__append_object(struct s3_req *q)
{
        struct api_req *r = q->r;
        struct appending *a = arena_new(r->arena, struct appending);
        struct flow_object old;
        if (a == NULL)
                return err_static(ERR_NO_MEMORY);
        if (q->body.rules.length <= 0)
                return s3_refuse(q, S3_INVALID_REQUEST, "Request body cannot be empty when 'write offset' is specified.");
        struct err *e = flow_open(r->node, r->bucket, r->object, FLOW_OPEN(.stored = true, .latest = true), r->arena, &old);
        if (err_code(e) == ERR_NOT_FOUND && q->t.write_offset == 0 && s3_header(q, "if-match").n == 0) {
                err_free(e);
                return s3_put_if(q, &(struct obj_cond){ .kind = COND_ABSENT }, created);
        }
        TRY(e);
        e = begin(q, &old, a);
        flow_object_close(&old);
        if (e != NULL) {
                flow_key_wipe(&a->in.key);
                return e;
        }
        s3_intake_begin(&a->in, r, &q->body.rules, add, a);
        return s3_take_body(q, s3_intake_write, taken, a);
}
