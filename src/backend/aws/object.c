/* backend/aws/object.c: objects of a cloud that speaks S3: what their headers say, reads and deletes.
 *
 * Kept beside the object here, under the names of the wire: "source", "ETag", "LastModified", "version"; and, as by our own S3 front, the standard headers of its
 * content and x-amz-meta-*, in lower case. */
#include "backend/aws/aws.h"

#include "backend/archived.h"
#include "backend/encryption.h"
#include "os/clock.h"
#include "s3/when.h"

/* ---- metadata ---- */

/* An entity tag is the MD5 of a content that came in one piece, and was not encrypted by a key service. */
static struct str md5_of(const struct http_reply *r, struct str etag)
{
        unsigned char digest[16];
        bool plain = !backend_encryption_hides_md5(http_reply_header(r, STR(AWS_SSE))) &&
                     http_reply_header(r, STR(AWS_SSE "-customer-algorithm")).n == 0;
        return plain && str_from_hex(etag, digest, sizeof(digest)) ? etag : STR("");
}

static void add_header(struct pairs *p, struct str lower_name, struct str value)
{
        if (str_starts(lower_name, STR("x-amz-meta-")) || backend__is_standard(lower_name))
                pairs_add(p, lower_name, value);
}

/* What the cloud says in any case. */
static struct err *add_own(struct pairs *p, const struct http_reply *r, struct str etag, struct arena *a, struct backend_object *ret)
{
        struct str version = http_reply_header(r, STR("x-amz-version-id"));
        ret->etag = str_arena(a, backend__unquote(etag));
        ret->cksum_type = CKSUM_MD5;
        ret->cksum = md5_of(r, ret->etag);
        pairs_add(p, STR("ETag"), ret->etag);
        pairs_add(p, STR("source"), STR("aws"));
        if (!str_eq(version, STR("null")))
                pairs_add(p, STR("version"), version);
        return pairs_pack(p, a, &ret->custom);
}

/* All but the size. */
static struct err *describe(const struct http_reply *r, struct arena *a, struct backend_object *ret)
{
        struct pairs p = { .n = 0 };
        struct str name, value, date = http_reply_header(r, STR("Last-Modified"));
        int64_t seconds = 0;
        for (unsigned i = 0; http_reply_header_at(r, i, &name, &value); i++)
                add_header(&p, backend__lower(a, name), value);
        pairs_add(&p, STR("LastModified"), date);
        cloud_add_tag_count(&p, http_reply_header(r, STR("x-amz-tagging-count")));
        ret->mtime_ns = s3_when_http(date, &seconds) ? seconds * NS_PER_SEC : 0;
        ret->archive_class =
                backend_archive_class(http_reply_header(r, STR("x-amz-storage-class")));
        ret->restore = ret->archive_class != NULL
                               ? str_arena(a, http_reply_header(r, STR("x-amz-restore")))
                               : STR_NONE;
        aws_add_encryption(r, &p);
        return add_own(&p, r, http_reply_header(r, STR("ETag")), a, ret);
}

struct err *aws_written(const struct http_reply *r, struct str etag, const struct http_header *headers, unsigned n, struct arena *a,
                                struct backend_object *ret)
{
        struct pairs p = { .n = 0 };
        for (unsigned i = 0; i < n; i++)
                if (str_eq(headers[i].name, STR("x-amz-tagging")))
                        cloud_add_sent_tag_count(&p, headers[i].value, a);
                else
                        add_header(&p, headers[i].name, headers[i].value);
        aws_add_encryption(r, &p);
        return add_own(&p, r, etag, a, ret);
}

/* ---- calls ---- */

/* Cloudflare R2 and Google decompress an object that is stored with gzip unless the request accepts gzip, and then send
 * no length. Requests do not always accept it, because other servers would then compress plain objects. */
static struct err *open_object(struct cloud_call *c, struct arena *a, struct backend_object *ret, struct http_reply **ret_reply)
{
        struct http_reply *r;
        TRY(aws_send(c, a, &r));
        if (http_reply_length(r) < 0 && !c->accept_gzip) {
                http_reply_close(r);
                c->accept_gzip = true;
                TRY(aws_send(c, a, &r));
        }
        return backend__opened(r, describe(r, a, ret), ret, ret_reply);
}

struct err *aws_head(struct backends *be, const struct bucket *b, struct str name, struct arena *a, struct backend_object *ret)
{
        AUTO_REPLY struct http_reply *r = NULL;
        return open_object(&(struct cloud_call){ .be = be, .bucket = b, .method = "HEAD", .key = name }, a, ret, &r);
}

struct err *aws_get(struct backends *be, const struct bucket *b, struct str name, const struct backend_range *range,
                    struct arena *a, struct backend_object *ret, struct http_reply **ret_body)
{
        struct cloud_call c = { .be = be, .bucket = b, .method = "GET", .key = name };
        TRY(cloud_range(range, "\"", a, &c));
        c.accept_gzip = range != NULL && str_eq(pairs_get(range->of->custom, STR("content-encoding")), STR("gzip"));
        return open_object(&c, a, ret, ret_body);
}

struct err *aws_delete(struct backends *be, const struct bucket *b, struct str name, struct cloud_condition *condition)
{
        AUTO_ARENA struct arena a;
        AUTO_REPLY struct http_reply *r = NULL;
        arena_init(&a, 4096, 0);
        struct cloud_call c = { .be = be, .bucket = b, .method = "DELETE", .key = name };
        TRY(cloud_add_condition(&c, condition, "\"", &a));
        return aws_send(&c, &a, &r);
}

/* ---- tags ---- */

struct err *aws_get_tags(struct backends *be, const struct bucket *b, struct str name, struct arena *a, struct str *ret)
{
        int status = 0;
        const struct cloud_call c = { .be = be, .bucket = b, .method = "GET", .key = name, .query = STR("tagging="), .ret_status = &status };
        const struct xml_node *root;
        struct err *e = aws_ask(&c, a, "Tagging", &root, NULL);
        bool sent_object = status == 200 && (err_code(e) == ERR_MALFORMED || err_code(e) == ERR_TOO_LARGE);
        if (e != NULL && (sent_object || status == 501 || e->code == ERR_INVALID))
                return err_recode(e, ERR_NOT_IMPLEMENTED, "this S3 server does not support tags");
        TRY(e);
        return cloud_tags_read(root, a, ret);
}

/* The tags are read first, because a server that ignores the sub-resource would store the document as the object. */
struct err *aws_set_tags(struct backends *be, const struct bucket *b, struct str name, struct str tags)
{
        AUTO_ARENA struct arena a;
        AUTO_REPLY struct http_reply *r = NULL;
        struct http_header md5 = { .name = STR("content-md5") };
        struct cloud_call c = { .be = be, .bucket = b, .method = "PUT", .key = name, .query = STR("tagging=") };
        struct str unused;
        arena_init(&a, 4096, 0);
        TRY(aws_get_tags(be, b, name, &a, &unused));
        TRY(cloud_tags_write("Tagging", tags, &a, &c.body));
        TRY(cloud_md5(&c, &a, &md5.value, NULL));
        c.headers = &md5;
        c.nheaders = 1;
        return aws_send(&c, &a, &r);
}
