/* backend/azure/put.c: the requests of a write. Blocks of one blob share one list, whoever sends them: their
 * ids have a random part. Those that are never committed go by themselves after a week. */
#include "backend/azure/azure.h"

#include "os/random.h"

static struct cloud_call call_of(const struct backend_put *p)
{
        return (struct cloud_call){ .be = p->be, .bucket = p->bucket, .method = "PUT", .key = p->name };
}

struct err *azure_describe(struct backend_put *p)
{
        struct http_header *s3;
        unsigned n;
        TRY(cloud_headers_with_tags(p, &p->arena, &s3, &n));
        return azure_headers(s3, n, &p->arena, &p->headers, &p->nheaders);
}

/* What was written, by the answer and what was sent. */
static struct err *written(const struct backend_put *p, const struct http_reply *r, struct str md5,
                           struct arena *a, struct backend_object *ret)
{
        struct pairs pairs = { .n = 0 };
        TRY(cloud_sent_pairs(p, a, &pairs));
        return azure_describe_blob(&pairs, r, md5, a, ret);
}

struct err *azure_whole(struct backend_put *p, struct arena *a, struct backend_object *ret)
{
        AUTO_REPLY struct http_reply *r = NULL;
        struct cloud_call c = call_of(p);
        struct http_header h[CLOUD_HEADERS_MAX + 3] = { { STR("x-ms-blob-type"), STR("BlockBlob") },
                                                        { .name = STR("content-md5") } };
        struct str md5;
        c.source = p->source;
        c.length = p->source->size;
        TRY(cloud_md5(&c, &p->arena, &h[1].value, &md5));
        memcpy(h + 2, p->headers, p->nheaders * sizeof(h[0]));
        c.headers = h;
        c.nheaders = p->nheaders + 2;
        TRY(cloud_add_condition(&c, &p->condition, "\"", &p->arena));
        TRY(azure_send(&c, &p->arena, &r));
        return written(p, r, md5, a, ret);
}

/* ---- in blocks ---- */

struct err *azure_start(struct backend_put *p)
{
        p->upload = str_printf(&p->arena, "%016llx", (unsigned long long)random_u64());
        return p->upload.p != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

/* All of one length, as the service wants it. */
static struct str block(const struct backend_put *p, unsigned number, struct arena *a)
{
        struct str id = str_printf(a, STR_FMT "-%06u", STR_ARG(p->upload), number);
        return id.p != NULL ? str_base64(a, id.p, id.n) : id;
}

struct err *azure_part(const struct backend_put *p, unsigned number, uint64_t offset, uint64_t length,
                       struct str *ret_etag)
{
        AUTO_ARENA struct arena a;
        AUTO_REPLY struct http_reply *r = NULL;
        struct cloud_call c = call_of(p);
        struct http_header md5 = { .name = STR("content-md5") };
        arena_init(&a, 4096, 0);
        *ret_etag = STR_NONE; /* the id says all */
        c.query = str_printf(&a, "blockid=" STR_FMT "&comp=block",
                             STR_ARG(str_percent_encode(&a, block(p, number, &a), false)));
        c.source = p->source;
        c.offset = offset;
        c.length = length;
        TRY(cloud_md5(&c, &a, &md5.value, NULL));
        c.headers = &md5;
        c.nheaders = 1;
        return azure_send(&c, &a, &r);
}

struct err *azure_complete(struct backend_put *p, struct arena *a, struct backend_object *ret)
{
        AUTO_REPLY struct http_reply *r = NULL;
        AUTO_BUF struct buf body = BUF_INIT;
        struct cloud_call c = call_of(p);
        struct http_header h[CLOUD_HEADERS_MAX + 2];
        unsigned char md5[16];
        struct str hex = STR("");
        xml_open(&body, "BlockList");
        for (unsigned i = 0; i < p->nparts; i++)
                xml_text(&body, "Latest", block(p, i + 1, &p->arena));
        xml_close(&body, "BlockList");
        TRY(buf_err(&body));
        memcpy(h, p->headers, p->nheaders * sizeof(h[0]));
        c.query = STR("comp=blocklist");
        c.body = buf_str(&body);
        c.headers = h;
        c.nheaders = p->nheaders;
        if (p->about->cksum_type == CKSUM_MD5 && str_from_hex(p->about->cksum, md5, sizeof(md5))) {
                hex = str_arena(a, p->about->cksum);
                h[c.nheaders++] = (struct http_header){ STR("x-ms-blob-content-md5"),
                                                        str_base64(&p->arena, md5, sizeof(md5)) };
        }
        TRY(cloud_add_condition(&c, &p->condition, "\"", &p->arena));
        TRY(azure_send(&c, &p->arena, &r));
        return written(p, r, hex, a, ret);
}

struct err *azure_abort(struct backend_put *p)
{
        (void)p;
        return NULL;
}
