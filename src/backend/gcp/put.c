/* backend/gcp/put.c: the requests of a write. One request has the object's resource and its bytes; a large
 * object uses a resumable upload, whose last chunk makes it visible. */
#include "backend/gcp/gcp.h"

#include "os/random.h"

#define CHUNK_UNIT ((uint64_t)256 * 1024) /* every chunk except the last is a multiple of this */
#define STALLS_MAX 4u                     /* chunks in a row of which Google has stored nothing */

static struct cloud_call call_of(const struct backend_put *p, const char *method)
{
        return (struct cloud_call){ .be = p->be, .bucket = p->bucket, .method = method, .key = p->name };
}

struct err *gcp_put_describe(struct backend_put *p)
{
        return cloud_headers(p->bucket, p->about->custom, STR_NONE, &p->arena, &p->headers, &p->nheaders);
}

/* Google refuses an upload whose data is labelled with another type than its resource. */
static struct str content_type(const struct backend_put *p)
{
        for (unsigned i = 0; i < p->nheaders; i++)
                if (str_eq(p->headers[i].name, STR("content-type")))
                        return p->headers[i].value;
        return STR("application/octet-stream");
}

/* Google stores the object only if its data matches the CRC32C in here. */
static struct err *write_resource(struct backend_put *p, struct buf *b)
{
        struct cloud_call c = { .source = p->source, .length = p->source->size };
        char hex[CKSUM_HEX_MAX];
        unsigned char crc[4];
        struct json_w w;
        TRY(cloud_digest(&c, CKSUM_CRC32C, hex));
        ASSERT(str_from_hex(str_of(hex), crc, sizeof(crc)));
        jw_init(&w, b, false);
        jw_object(&w, NULL);
        jw_str(&w, "name", p->name);
        jw_str(&w, "crc32c", str_base64(&p->arena, crc, sizeof(crc)));
        gcp_write_resource(&w, p->headers, p->nheaders, &p->arena);
        jw_object_end(&w);
        return buf_err(b);
}

static struct str upload_path(const struct backend_put *p, struct arena *a)
{
        return str_printf(a, "/upload/storage/v1/b/%s/o", p->bucket->bck.name);
}

/* ---- in one ---- */

/* The bytes between two texts. */
struct framed {
        const struct backend_source *source;
        struct str before, behind;
};

static void copy_text(struct str text, uint64_t *offset, char **p, size_t *n)
{
        if (*offset >= text.n) {
                *offset -= text.n;
                return;
        }
        size_t k = MIN(*n, text.n - (size_t)*offset);
        memcpy(*p, text.p + *offset, k);
        *p += k;
        *n -= k;
        *offset = 0;
}

static struct err *read_framed(void *arg, uint64_t offset, void *to, size_t n)
{
        const struct framed *f = arg;
        char *p = to;
        copy_text(f->before, &offset, &p, &n);
        if (offset < f->source->size && n > 0) {
                size_t k = (size_t)MIN((uint64_t)n, f->source->size - offset);
                TRY(f->source->read(f->source->arg, offset, p, k));
                p += k;
                n -= k;
                offset = 0;
        } else {
                offset -= MIN(offset, f->source->size);
        }
        copy_text(f->behind, &offset, &p, &n);
        ASSERT(n == 0);
        return NULL;
}

static struct err *write_before(struct backend_put *p, struct str boundary, struct buf *b)
{
        buf_printf(b, "--" STR_FMT "\r\nContent-Type: application/json\r\n\r\n", STR_ARG(boundary));
        TRY(write_resource(p, b));
        buf_printf(b, "\r\n--" STR_FMT "\r\nContent-Type: " STR_FMT "\r\n\r\n", STR_ARG(boundary), STR_ARG(content_type(p)));
        return buf_err(b);
}

struct err *gcp_whole(struct backend_put *p, struct arena *a, struct backend_object *ret)
{
        AUTO_BUF struct buf before = BUF_INIT;
        AUTO_JSON json_t *o = NULL;
        struct cloud_call c = call_of(p, "POST");
        struct str boundary = str_printf(&p->arena, "%016llx%016llx", (unsigned long long)random_u64(),
                                         (unsigned long long)random_u64());
        struct http_header type = { STR("content-type"),
                                    str_printf(&p->arena, "multipart/related; boundary=" STR_FMT, STR_ARG(boundary)) };
        TRY(write_before(p, boundary, &before));
        struct framed f = { p->source, buf_str(&before), str_printf(&p->arena, "\r\n--" STR_FMT "--\r\n", STR_ARG(boundary)) };
        struct backend_source body = { f.before.n + p->source->size + f.behind.n, read_framed, &f };
        c.path = upload_path(p, &p->arena);
        TRY(gcp_conditional_query("uploadType=multipart", &p->condition, &p->arena, &c.query));
        c.headers = &type;
        c.nheaders = 1;
        c.source = &body;
        c.length = body.size;
        if (f.behind.p == NULL || type.value.p == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(cloud_add_condition(&c, &p->condition, NULL, &p->arena));
        TRY(gcp_ask(&c, &p->arena, &o));
        return gcp_describe(o, a, ret);
}

/* ---- resumable uploads ---- */

/* p->upload is the query of the session's URL. Its host and path are not used: emulators and private endpoints report
 * addresses that this node cannot reach. */
static struct err *open_session(struct backend_put *p)
{
        AUTO_REPLY struct http_reply *r = NULL;
        AUTO_BUF struct buf body = BUF_INIT;
        struct cloud_call c = call_of(p, "POST");
        const struct http_header h[] = {
                { STR("content-type"), STR("application/json") },
                { STR("x-upload-content-type"), content_type(p) },
                { STR("x-upload-content-length"), str_printf(&p->arena, "%llu", (unsigned long long)p->source->size) },
        };
        if (h[2].value.p == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(write_resource(p, &body));
        c.path = upload_path(p, &p->arena);
        TRY(gcp_conditional_query("uploadType=resumable", &p->condition, &p->arena, &c.query));
        c.headers = h;
        c.nheaders = ARRAY_LEN(h);
        c.body = buf_str(&body);
        TRY(gcp_send(&c, &p->arena, &r));
        struct str query = http_reply_header(r, STR("Location"));
        (void)str_cut(&query, '?');
        if (query.n == 0)
                return err_new(ERR_UNAVAILABLE, "Google's response names no upload session");
        p->upload = str_arena(&p->arena, query);
        return p->upload.p != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

/* Sends the bytes from *at to end, and moves *at to what Google has stored, which can be less. Google ignores bytes
 * that it has already, so a chunk can be sent twice. *ret_object is set when the upload is complete. */
static struct err *send_chunk(const struct backend_put *p, uint64_t *at, uint64_t end, json_t **ret_object)
{
        AUTO_ARENA struct arena a;
        AUTO_REPLY struct http_reply *r = NULL;
        struct cloud_call c = call_of(p, "PUT");
        uint64_t last = 0;
        arena_init(&a, 4096, 0);
        struct http_header range = { STR("content-range"), str_printf(&a, "bytes %llu-%llu/%llu", (unsigned long long)*at,
                                                                      (unsigned long long)end - 1, (unsigned long long)p->source->size) };
        if (range.value.p == NULL)
                return err_static(ERR_NO_MEMORY);
        c.path = upload_path(p, &a);
        c.query = p->upload;
        c.headers = &range;
        c.nheaders = 1;
        c.source = p->source;
        c.offset = *at;
        c.length = end - *at;
        c.resumable = true;
        struct err *e = gcp_send(&c, &a, &r);
        if (err_code(e) == ERR_NOT_FOUND)
                return err_recode(e, ERR_UNAVAILABLE, "the upload session has expired");
        TRY(e);
        if (http_reply_status(r) != 308) {
                *at = p->source->size;
                return cloud_read_json(r, ret_object);
        }
        struct str stored = http_reply_header(r, STR("Range")); /* "bytes=0-N"; absent: nothing */
        (void)str_cut(&stored, '-');
        *at = str_u64(stored, &last) ? MIN(last + 1, end) : 0;
        return NULL;
}

static struct err *send_range(const struct backend_put *p, uint64_t at, uint64_t end, json_t **ret_object)
{
        uint64_t step = p->step - p->step % CHUNK_UNIT, reached = at;
        for (unsigned stalls = 0; at < end;) {
                TRY(send_chunk(p, &at, MIN(at + step, end), ret_object));
                stalls = at > reached ? 0 : stalls + 1;
                reached = MAX(reached, at);
                if (stalls == STALLS_MAX)
                        return err_new(ERR_UNAVAILABLE, "Google does not store the upload beyond byte %llu", (unsigned long long)at);
        }
        return NULL;
}

/* Where the last chunk starts. It is short, because the commit is made inside the epoch's fence. */
static uint64_t last_chunk(const struct backend_put *p)
{
        return (p->source->size - 1) / CHUNK_UNIT * CHUNK_UNIT;
}

struct err *gcp_start(struct backend_put *p)
{
        AUTO_JSON json_t *o = NULL;
        TRY(open_session(p));
        TRY(send_range(p, 0, last_chunk(p), &o));
        return o == NULL ? NULL : err_new(ERR_UNAVAILABLE, "Google completed the upload before its last chunk");
}

/* If the response is lost, the retry gets the same one: a completed session keeps returning its object. */
struct err *gcp_complete(struct backend_put *p, struct arena *a, struct backend_object *ret)
{
        AUTO_JSON json_t *o = NULL;
        TRY(send_range(p, last_chunk(p), p->source->size, &o));
        return o != NULL ? gcp_describe(o, a, ret) : err_new(ERR_UNAVAILABLE, "Google has all data, but did not complete the upload");
}

struct err *gcp_abort(struct backend_put *p)
{
        AUTO_REPLY struct http_reply *r = NULL;
        struct cloud_call c = call_of(p, "DELETE");
        c.path = upload_path(p, &p->arena);
        c.query = p->upload;
        c.body = STR("");
        c.resumable = true;
        return gcp_send(&c, &p->arena, &r);
}
