/* backend/oci/put.c: the requests of a write. */
#include "backend/oci/oci.h"

static struct cloud_call call_of(const struct backend_put *p, const char *method, const char *kind, struct arena *a)
{
        return (struct cloud_call){ .be = p->be, .bucket = p->bucket, .method = method, .key = p->name,
                                    .path = oci_path(p->bucket, kind, p->name, a) };
}

struct err *oci_headers(const struct bucket *b, struct str custom, struct str under, struct arena *a, struct http_header **ret, unsigned *ret_n)
{
        TRY(cloud_headers(b, custom, under, a, ret, ret_n));
        for (unsigned i = 0; i < *ret_n; i++) {
                struct str *name = &(*ret)[i].name;
                if (str_starts(*name, STR("x-amz-meta-")))
                        *name = str_printf(a, "opc-meta-" STR_FMT, STR_ARG(str_skip(*name, 11)));
                else if (str_eq(*name, STR("expires")))
                        *name = STR("opc-meta-orlop-expires");
                if (name->p == NULL)
                        return err_static(ERR_NO_MEMORY);
        }
        return NULL;
}

struct err *oci_describe(struct backend_put *p)
{
        return oci_headers(p->bucket, p->about->custom, STR_NONE, &p->arena, &p->headers, &p->nheaders);
}

static struct err *written(const struct backend_put *p, const struct http_reply *r, struct arena *a, struct backend_object *ret)
{
        struct pairs pairs = { .n = 0 };
        TRY(cloud_sent_pairs(p, a, &pairs));
        return oci_describe_object(&pairs, r, a, ret);
}

struct err *oci_whole(struct backend_put *p, struct arena *a, struct backend_object *ret)
{
        AUTO_REPLY struct http_reply *r = NULL;
        struct cloud_call c = call_of(p, "PUT", "/o", &p->arena);
        struct http_header h[CLOUD_HEADERS_MAX + 1] = { { .name = STR("content-md5") } };
        c.source = p->source;
        c.length = p->source->size;
        TRY(cloud_md5(&c, &p->arena, &h[0].value, NULL));
        memcpy(h + 1, p->headers, p->nheaders * sizeof(h[0]));
        c.headers = h;
        c.nheaders = p->nheaders + 1;
        TRY(cloud_add_condition(&c, &p->condition, "", &p->arena));
        TRY(oci_send(&c, &p->arena, &r));
        return written(p, r, a, ret);
}

/* ---- in parts ---- */

static const char *member_of(struct str header)
{
        static const char *const names[][2] = {
                { "cache-control", "cacheControl" },       { "content-disposition", "contentDisposition" },
                { "content-encoding", "contentEncoding" }, { "content-language", "contentLanguage" },
                { "content-type", "contentType" },
        };
        for (size_t i = 0; i < ARRAY_LEN(names); i++)
                if (str_eq(header, str_of(names[i][0])))
                        return names[i][1];
        return NULL;
}

struct err *oci_start(struct backend_put *p)
{
        AUTO_REPLY struct http_reply *r = NULL;
        AUTO_BUF struct buf body = BUF_INIT;
        AUTO_JSON json_t *doc = NULL;
        struct cloud_call c = { .be = p->be, .bucket = p->bucket, .method = "POST", .key = p->name,
                                .path = oci_path(p->bucket, "/u", STR_NONE, &p->arena) };
        struct json_w w;
        jw_init(&w, &body, false);
        jw_object(&w, NULL);
        jw_str(&w, "object", p->name);
        for (unsigned i = 0; i < p->nheaders; i++)
                if (member_of(p->headers[i].name) != NULL)
                        jw_str(&w, member_of(p->headers[i].name), p->headers[i].value);
        jw_object(&w, "metadata");
        for (unsigned i = 0; i < p->nheaders; i++)
                if (member_of(p->headers[i].name) == NULL) {
                        struct str key = str_arena(&p->arena, p->headers[i].name);
                        if (key.p == NULL)
                                return err_static(ERR_NO_MEMORY);
                        jw_str(&w, key.p, p->headers[i].value);
                }
        jw_object_end(&w);
        jw_object_end(&w);
        TRY(buf_err(&body));
        c.body = buf_str(&body);
        TRY(oci_send(&c, &p->arena, &r));
        TRY(cloud_read_json(r, &doc));
        struct str id = json_str(json_object_get(doc, "uploadId"));
        if (id.n == 0)
                return err_new(ERR_MALFORMED, "an upload without an id");
        p->upload = str_percent_encode(&p->arena, id, false);
        return p->upload.p != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

struct err *oci_part(const struct backend_put *p, unsigned number, uint64_t offset, uint64_t length, struct str *ret_etag)
{
        AUTO_ARENA struct arena a;
        AUTO_REPLY struct http_reply *r = NULL;
        arena_init(&a, 4096, 0);
        struct cloud_call c = call_of(p, "PUT", "/u", &a);
        struct http_header md5 = { .name = STR("content-md5") };
        c.query = str_printf(&a, "uploadId=" STR_FMT "&uploadPartNum=%u", STR_ARG(p->upload), number);
        c.source = p->source;
        c.offset = offset;
        c.length = length;
        TRY(cloud_md5(&c, &a, &md5.value, NULL));
        c.headers = &md5;
        c.nheaders = 1;
        TRY(oci_send(&c, &a, &r));
        return cloud_part_tag(r, ret_etag);
}

struct err *oci_complete(struct backend_put *p, struct arena *a, struct backend_object *ret)
{
        AUTO_REPLY struct http_reply *r = NULL;
        AUTO_BUF struct buf body = BUF_INIT;
        struct cloud_call c = call_of(p, "POST", "/u", &p->arena);
        struct json_w w;
        jw_init(&w, &body, false);
        jw_object(&w, NULL);
        jw_array(&w, "partsToCommit");
        for (unsigned i = 0; i < p->nparts; i++) {
                jw_object(&w, NULL);
                jw_int(&w, "partNum", i + 1);
                jw_str(&w, "etag", p->etags[i]);
                jw_object_end(&w);
        }
        jw_array_end(&w);
        jw_object_end(&w);
        TRY(buf_err(&body));
        c.query = str_printf(&p->arena, "uploadId=" STR_FMT, STR_ARG(p->upload));
        c.body = buf_str(&body);
        TRY(cloud_add_condition(&c, &p->condition, "", &p->arena));
        TRY(oci_send(&c, &p->arena, &r));
        return written(p, r, a, ret);
}

struct err *oci_abort(struct backend_put *p)
{
        AUTO_REPLY struct http_reply *r = NULL;
        struct cloud_call c = call_of(p, "DELETE", "/u", &p->arena);
        c.query = str_printf(&p->arena, "uploadId=" STR_FMT, STR_ARG(p->upload));
        return oci_send(&c, &p->arena, &r);
}
