/* backend/oci/object.c: objects: what their headers say, reads and deletes. */
#include "backend/oci/oci.h"

#include "os/clock.h"
#include "s3/when.h"

#define META "opc-meta-"

struct err *oci_describe_object(struct pairs *p, const struct http_reply *r, struct arena *a, struct backend_object *ret)
{
        struct str date = http_reply_header(r, STR("last-modified")), md5 = http_reply_header(r, STR("content-md5"));
        int64_t seconds = 0;
        ret->etag = str_arena(a, backend__unquote(http_reply_header(r, STR("etag"))));
        ret->mtime_ns = s3_when_http(date, &seconds) ? seconds * NS_PER_SEC : 0;
        ret->cksum_type = CKSUM_MD5;
        ret->cksum = cloud_hex(backend__first(md5, http_reply_header(r, STR("opc-content-md5"))), 16, a);
        pairs_add(p, STR("ETag"), ret->etag);
        pairs_add(p, STR("source"), STR("oci"));
        pairs_add(p, STR("md5"), ret->cksum);
        pairs_add(p, STR("Last-Modified"), date);
        return pairs_pack(p, a, &ret->custom);
}

static struct err *open_object(const struct cloud_call *c, struct arena *a, struct backend_object *ret,
                               struct http_reply **ret_reply)
{
        struct pairs p = { .n = 0 };
        struct str name, value;
        struct http_reply *r;
        TRY(oci_send(c, a, &r));
        for (unsigned i = 0; http_reply_header_at(r, i, &name, &value); i++) {
                struct str lower = backend__lower(a, name);
                if (str_eq(lower, STR(META "orlop-expires"))) /* a header that the service does not keep */
                        pairs_add(&p, STR("expires"), value);
                else if (str_eq(lower, STR(OCI_NO_METADATA)))
                        continue;
                else if (str_starts(lower, STR(META)))
                        pairs_add(&p, str_printf(a, "x-amz-meta-" STR_FMT, STR_ARG(str_skip(lower, sizeof(META) - 1))), value);
                else if (backend__is_standard(lower))
                        pairs_add(&p, lower, value);
        }
        return backend__opened(r, oci_describe_object(&p, r, a, ret), ret, ret_reply);
}

struct err *oci_head(struct backends *be, const struct bucket *b, struct str name, struct arena *a, struct backend_object *ret)
{
        AUTO_REPLY struct http_reply *r = NULL;
        struct cloud_call c = { .be = be, .bucket = b, .method = "HEAD", .key = name, .path = oci_path(b, "/o", name, a) };
        return open_object(&c, a, ret, &r);
}

struct err *oci_get(struct backends *be, const struct bucket *b, struct str name, const struct backend_range *range, struct arena *a,
                    struct backend_object *ret, struct http_reply **ret_body)
{
        struct cloud_call c = { .be = be, .bucket = b, .method = "GET", .key = name, .path = oci_path(b, "/o", name, a) };
        TRY(cloud_range(range, "", a, &c));
        return open_object(&c, a, ret, ret_body);
}

struct err *oci_delete(struct backends *be, const struct bucket *b, struct str name, struct cloud_condition *condition)
{
        AUTO_ARENA struct arena a;
        AUTO_REPLY struct http_reply *r = NULL;
        arena_init(&a, 4096, 0);
        struct cloud_call c = { .be = be, .bucket = b, .method = "DELETE", .key = name, .path = oci_path(b, "/o", name, &a) };
        TRY(cloud_add_condition(&c, condition, "", &a));
        return oci_send(&c, &a, &r);
}
