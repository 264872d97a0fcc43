/* backend/aws/put.c: the requests by which put.c writes to a cloud that speaks S3. */
#include "backend/aws/aws.h"

#include "backend/encryption.h"
#include "base/digest.h"
#include "s3/grants.h"

#define KEPT_MAX 16u
#define REQUIRED_MAX (BACKEND_ENCRYPTION_HEADERS_MAX + 1) /* headers that a policy can require */

static struct cloud_call call_of(const struct backend_put *p, const char *method)
{
        return (struct cloud_call){ .be = p->be, .bucket = p->bucket, .method = method, .key = p->name };
}

struct err *aws_describe(struct backend_put *p)
{
        struct http_header *metadata;
        unsigned n;
        TRY(cloud_headers_with_tags(p, &p->arena, &metadata, &n));
        p->headers = arena_alloc(&p->arena, (n + REQUIRED_MAX) * sizeof(*p->headers));
        if (p->headers == NULL)
                return err_static(ERR_NO_MEMORY);
        memcpy(p->headers, metadata, n * sizeof(*metadata));
        n += backend_encryption_headers(p->bucket, p->headers + n);
        struct str acl = pairs_get(p->about->custom, STR(S3_PAIR_ACL));
        if (acl.n > 0) /* see backend__is_owner_acl() */
                p->headers[n++] = (struct http_header){ STR("x-amz-acl"), acl };
        p->nheaders = n;
        return NULL;
}

/* A cloud knows no change of metadata alone: the object is copied onto itself, there. */
struct err *aws_set_custom(struct backends *be, const struct bucket *b, struct str name, const struct backend_object *now, struct str custom, bool merge)
{
        AUTO_ARENA struct arena a;
        const struct xml_node *root;
        struct http_header *h;
        unsigned n;
        arena_init(&a, 4096, 0);
        TRY(cloud_headers(b, custom, merge ? now->custom : STR_NONE, &a, &h, &n));
        unsigned k = 3;
        struct http_header all[CLOUD_HEADERS_MAX + KEPT_MAX + 3] = {
                { STR("x-amz-copy-source"), str_printf(&a, "/%s/" STR_FMT, b->bck.name, STR_ARG(str_percent_encode(&a, name, true))) },
                { STR("x-amz-copy-source-if-match"), str_printf(&a, "\"" STR_FMT "\"", STR_ARG(now->etag)) },
                { STR("x-amz-metadata-directive"), STR("REPLACE") },
        };
        if (all[0].value.p == NULL || all[1].value.p == NULL)
                return err_static(ERR_NO_MEMORY);
        memcpy(all + k, h, n * sizeof(*h));
        k += n;
        TRY(aws_keep_headers(be, b, name, &a, all, ARRAY_LEN(all), &k));
        struct cloud_call c = { .be = be, .bucket = b, .method = "PUT", .key = name, .headers = all, .nheaders = k };
        return aws_ask(&c, &a, "CopyObjectResult", &root, NULL);
}

/* ---- in parts ---- */

struct err *aws_start(struct backend_put *p)
{
        struct cloud_call c = call_of(p, "POST");
        const struct xml_node *root;
        c.query = STR("uploads=");
        c.headers = p->headers;
        c.nheaders = p->nheaders;
        TRY(aws_ask(&c, &p->arena, "InitiateMultipartUploadResult", &root, NULL));
        p->upload = str_percent_encode(&p->arena, xml_child_text(root, "UploadId"), false);
        return p->upload.n > 0 ? NULL : err_new(ERR_MALFORMED, "an upload without an id");
}

struct err *aws_part(const struct backend_put *p, unsigned number, uint64_t offset, uint64_t length, struct str *ret_etag)
{
        AUTO_ARENA struct arena a;
        AUTO_REPLY struct http_reply *r = NULL;
        struct cloud_call c = call_of(p, "PUT");
        struct http_header md5 = { .name = STR("content-md5") };
        arena_init(&a, 4096, 0);
        c.query = str_printf(&a, "partNumber=%u&uploadId=" STR_FMT, number, STR_ARG(p->upload));
        c.source = p->source;
        c.offset = offset;
        c.length = length;
        TRY(cloud_md5(&c, &a, &md5.value, NULL));
        c.headers = &md5;
        c.nheaders = 1;
        TRY(aws_send(&c, &a, &r));
        return cloud_part_tag(r, ret_etag);
}

/* The tag that S3 gives to what these parts make. */
static struct err *tag_of_parts(const struct backend_put *p, struct arena *a, struct str *ret)
{
        unsigned char sum[DIGEST_MAX];
        char hex[33];
        struct digest d;
        digest_init(&d, DIGEST_MD5);
        for (unsigned i = 0; i < p->nparts; i++) {
                if (!str_from_hex(backend__unquote(p->etags[i]), sum, 16))
                        return err_new(ERR_UNAVAILABLE, "the cloud does not say whether the upload was completed");
                digest_update(&d, sum, 16);
        }
        digest_final(&d, sum);
        str_to_hex(sum, 16, hex);
        *ret = str_printf(a, "%s-%u", hex, p->nparts);
        return ret->p != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

/* An upload that is gone (e, taken) was completed when the object is what its parts make: the answer to the
 * try before was lost. S3 also responds with 404 to If-Match if the object was deleted: e then stays NOT_FOUND, which
 * put.c takes for a failed condition. So it does for any guard, because that write can be repeated. */
static struct err *is_complete(struct backend_put *p, struct arena *a, struct backend_object *ret, struct err *e)
{
        struct str tag;
        struct err *e2 = tag_of_parts(p, &p->arena, &tag);
        if (e2 == NULL)
                e2 = aws_head(p->be, p->bucket, p->name, a, ret);
        if (e2 == NULL && str_eq(ret->etag, tag)) {
                err_free(e);
                return NULL;
        }
        bool deleted = p->condition.wanted.kind == BACKEND_IF_SAME && err_code(e2) == ERR_NOT_FOUND;
        err_free(e2);
        if (deleted || p->condition.wanted.guard)
                return e;
        return err_recode(e, ERR_UNAVAILABLE, "the upload is gone");
}

static void write_parts(const struct backend_put *p, struct buf *b)
{
        xml_open(b, "CompleteMultipartUpload");
        for (unsigned i = 0; i < p->nparts; i++) {
                xml_open(b, "Part");
                xml_uint(b, "PartNumber", i + 1);
                xml_text(b, "ETag", p->etags[i]);
                xml_close(b, "Part");
        }
        xml_close(b, "CompleteMultipartUpload");
}

struct err *aws_complete(struct backend_put *p, struct arena *a, struct backend_object *ret)
{
        AUTO_REPLY struct http_reply *r = NULL;
        AUTO_BUF struct buf body = BUF_INIT;
        struct cloud_call c = call_of(p, "POST");
        const struct xml_node *root;
        write_parts(p, &body);
        TRY(buf_err(&body));
        c.query = str_printf(&p->arena, "uploadId=" STR_FMT, STR_ARG(p->upload));
        c.body = buf_str(&body);
        TRY(cloud_add_condition(&c, &p->condition, "\"", &p->arena));
        struct err *e = aws_ask(&c, &p->arena, "CompleteMultipartUploadResult", &root, &r);
        if (err_code(e) == ERR_NOT_FOUND)
                return is_complete(p, a, ret, e);
        TRY(e);
        struct str etag = xml_child_text(root, "ETag");
        if (etag.n == 0) /* Ceph 16 leaves it empty */
                err_free(tag_of_parts(p, &p->arena, &etag));
        return aws_written(r, etag, p->headers, p->nheaders, a, ret);
}

struct err *aws_abort(struct backend_put *p)
{
        AUTO_REPLY struct http_reply *r = NULL;
        struct cloud_call c = call_of(p, "DELETE");
        c.query = str_printf(&p->arena, "uploadId=" STR_FMT, STR_ARG(p->upload));
        return aws_send(&c, &p->arena, &r);
}

/* ---- in one ---- */

struct err *aws_whole(struct backend_put *p, struct arena *a, struct backend_object *ret)
{
        AUTO_REPLY struct http_reply *r = NULL;
        struct cloud_call c = call_of(p, "PUT");
        struct http_header h[CLOUD_HEADERS_MAX + REQUIRED_MAX + 1] = { { .name = STR("content-md5") } };
        c.source = p->source;
        c.length = p->source->size;
        TRY(cloud_md5(&c, &p->arena, &h[0].value, NULL)); /* a bucket that locks what is written wants it */
        memcpy(h + 1, p->headers, p->nheaders * sizeof(h[0]));
        c.headers = h;
        c.nheaders = p->nheaders + 1;
        TRY(cloud_add_condition(&c, &p->condition, "\"", &p->arena));
        TRY(aws_send(&c, &p->arena, &r));
        return aws_written(r, http_reply_header(r, STR("ETag")), p->headers, p->nheaders, a, ret);
}
