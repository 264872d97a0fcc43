/* cli/bench/s3.c: see s3.h. The client is that of cloud buckets. */
#include "cli/bench/s3.h"

#include <inttypes.h>
#include <string.h>

#include "base/xml.h"
#include "cli/s3_call.h"
#include "net/http_client.h"
#include "os/clock.h"

#define ATTEMPTS 5
#define PAUSE_NS (200 * NS_PER_MS)
#define AVOID_NS (5 * NS_PER_SEC) /* an endpoint that has not responded */
#define READ_STEP ((size_t)64 << 10)
#define ETAG_SIZE 160

/* Workers change only the atomic members, and the ETags of their own parts. */
struct bench_s3 {
        struct backends *clients[BENCH_ENDPOINTS_MAX];
        unsigned count;
        struct bucket bucket;
        _Atomic uint64_t retries;
        _Atomic int64_t avoided_until_ns[BENCH_ENDPOINTS_MAX];
        _Atomic unsigned responded; /* the endpoint of the last response */
        char *upload;               /* the query parameter with the upload's ID */
        char (*etags)[ETAG_SIZE];   /* by part */
};

static struct err *add_client(struct bench_s3 *s, const struct backend_options *o)
{
        TRY(backends_new(o, &s->clients[s->count]));
        s->count++;
        return NULL;
}

struct err *bench_s3_open(struct bench *b)
{
        AUTO_ARENA struct arena a;
        struct backend_options o;
        arena_init(&a, 1024, 0);
        struct bench_s3 *s = b->s3 = calloc(1, sizeof(*s));
        if (s == NULL)
                return err_static(ERR_NO_MEMORY);
        s->bucket.bck.provider = PROVIDER_AWS;
        str_copy(s->bucket.bck.name, sizeof(s->bucket.bck.name), str_of(b->at.bucket.name));
        const char *ca = cli_opt(b->args, "ca-file");
        if (b->other_store) {
                backend_environment(&a, &o);
                o.ca = ca != NULL ? str_of(ca) : o.ca;
                o.endpoint = str_of(cli_opt(b->args, "s3-endpoint"));
                return add_client(s, &o);
        }
        const struct cli_s3_key key = cli_s3_key_of_environment();
        if (key.access.n == 0)
                return err_new(ERR_INVALID, "S3 requests require an access key: set "
                                            "ORLOP_ACCESS_KEY and ORLOP_SECRET_KEY");
        for (unsigned i = 0; i < b->handle_count; i++) {
                o = (struct backend_options){
                        .access_key = key.access,
                        .secret_key = key.secret,
                        .session_token = key.session,
                        .region = STR("us-east-1"),
                        .endpoint = str_printf(&a, "%s/s3", orlop_endpoint(b->handles[i])),
                        .ca = str_of(ca ? ca : getenv("ORLOP_CA_FILE")),
                };
                if (o.endpoint.p == NULL)
                        return err_static(ERR_NO_MEMORY);
                TRY(add_client(s, &o));
        }
        return NULL;
}

void bench_s3_close(struct bench_s3 *s)
{
        if (s == NULL)
                return;
        for (unsigned i = 0; i < s->count; i++)
                backends_free(s->clients[i]);
        free(s->upload);
        free(s->etags);
        free(s);
}

uint64_t bench_s3_retries(const struct bench_s3 *s)
{
        return s != NULL ? s->retries : 0;
}

/* The first endpoint from this turn on that has not failed lately. False: all have. */
static bool choose(const struct bench_s3 *s, unsigned turn, unsigned *ret)
{
        ASSERT(s->count > 0);
        for (unsigned i = 0; i < s->count; i++) {
                *ret = (turn + i) % s->count;
                if (s->avoided_until_ns[*ret] <= clock_mono_ns())
                        return true;
        }
        *ret = turn % s->count;
        return false;
}

/* Requests without a document are retried here, so that the attempts can be counted. The client
 * retries the others at one endpoint, so they begin at the endpoint that responded last. */
static struct err *send(struct bench_s3 *s, unsigned turn, struct backend_s3_call call,
                        struct arena *a, struct http_reply **ret)
{
        int status;
        unsigned at;
        call.once = call.root == NULL;
        call.ret_status = call.ret_status != NULL ? call.ret_status : &status;
        (void)choose(s, call.once ? turn : s->responded, &at);
        for (unsigned pauses = 0, attempt = 1;; attempt++) {
                *call.ret_status = 0;
                struct err *e = backend_s3_call(s->clients[at], &s->bucket, &call, a, ret);
                if (err_code(e) != ERR_UNAVAILABLE) {
                        s->responded = at;
                        return e;
                }
                bool silent = *call.ret_status == 0;
                if (silent)
                        s->avoided_until_ns[at] = clock_mono_ns() + AVOID_NS;
                bool fails_over = choose(s, at + 1, &at) && silent && attempt < s->count;
                if (!fails_over && (!call.once || ++pauses == ATTEMPTS))
                        return e;
                err_free(e);
                s->retries++;
                if (!fails_over)
                        clock_sleep_ns(PAUSE_NS * pauses);
        }
}

struct err *bench_s3_call(struct bench_s3 *s, unsigned turn, const struct backend_s3_call *call,
                          struct arena *a)
{
        struct http_reply *reply;
        TRY(send(s, turn, *call, a, &reply));
        http_reply_close(reply);
        return NULL;
}

static struct err *generate(void *arg, uint64_t offset, void *p, size_t n)
{
        struct bench_cursor at = *(const struct bench_cursor *)arg;
        at.offset += offset;
        bench_data_fill(&at, p, n);
        return NULL;
}

struct err *bench_s3_put(struct bench_s3 *s, unsigned turn, const char *name, unsigned part,
                         struct bench_cursor at, uint64_t size)
{
        AUTO_ARENA struct arena a;
        struct http_reply *reply;
        arena_init(&a, 4096, 0);
        const struct backend_source source = { size, generate, &at };
        struct str query = part > 0 ? str_printf(&a, "partNumber=%u&%s", part, s->upload) : STR("");
        const struct backend_s3_call call = { .method = "PUT",
                                              .key = str_of(name),
                                              .query = query,
                                              .source = &source,
                                              .length = size };
        TRY(query.p != NULL ? send(s, turn, call, &a, &reply) : err_static(ERR_NO_MEMORY));
        if (part > 0)
                str_copy(s->etags[part - 1], ETAG_SIZE, http_reply_header(reply, STR("ETag")));
        http_reply_close(reply);
        return NULL;
}

struct err *bench_s3_get(struct bench_s3 *s, unsigned turn, const char *name, uint64_t offset,
                         uint64_t length, bool (*check)(void *arg, const void *p, size_t n),
                         void *arg)
{
        AUTO_ARENA struct arena a;
        AUTO_FREE char *data = malloc(READ_STEP);
        struct http_reply *reply;
        char bytes[64];
        size_t n = 0;
        arena_init(&a, 4096, 0);
        snprintf(bytes, sizeof(bytes), "bytes=%" PRIu64 "-%" PRIu64, offset, offset + length - 1);
        const struct http_header range = { STR("range"), str_of(bytes) };
        const struct backend_s3_call call = {
                .method = "GET", .key = str_of(name), .headers = &range, .nheaders = length > 0
        };
        TRY(data != NULL ? send(s, turn, call, &a, &reply) : err_static(ERR_NO_MEMORY));
        struct err *e;
        do
                e = http_reply_read(reply, data, READ_STEP, &n);
        while (e == NULL && n > 0 && check(arg, data, n));
        http_reply_close(reply);
        return e;
}

struct err *bench_s3_delete(struct bench_s3 *s, unsigned turn, const char *name)
{
        AUTO_ARENA struct arena a;
        arena_init(&a, 4096, 0);
        const struct backend_s3_call call = { .method = "DELETE", .key = str_of(name) };
        struct err *e = bench_s3_call(s, turn, &call, &a);
        if (err_code(e) != ERR_NOT_FOUND)
                return e;
        err_free(e);
        return NULL;
}

struct err *bench_s3_first_name(struct bench_s3 *s, const char *prefix, const char *after,
                                char ret[static ORLOP_OBJECT_MAX + 1])
{
        AUTO_ARENA struct arena a;
        AUTO_BUF struct buf query = BUF_INIT;
        const struct xml_node *page;
        arena_init(&a, 4096, 0);
        buf_adds(&query, STR("list-type=2&max-keys=1&prefix="));
        buf_add_percent(&query, str_of(prefix), false);
        if (after[0] != '\0') {
                buf_adds(&query, STR("&start-after="));
                buf_add_percent(&query, str_of(after), false);
        }
        TRY(buf_err(&query));
        const struct backend_s3_call call = { .method = "GET",
                                              .query = buf_str(&query),
                                              .root = "ListBucketResult",
                                              .ret_xml = &page };
        TRY(bench_s3_call(s, 0, &call, &a));
        const struct xml_node *first = xml_child(page, "Contents");
        ret[0] = '\0';
        if (first != NULL && !str_copy(ret, ORLOP_OBJECT_MAX + 1, xml_child_text(first, "Key")))
                return err_new(ERR_MALFORMED, "the listing has a name that is too long");
        return NULL;
}

struct err *bench_s3_begin(struct bench_s3 *s, const char *name, unsigned parts)
{
        AUTO_ARENA struct arena a;
        AUTO_BUF struct buf query = BUF_INIT;
        const struct xml_node *begun;
        arena_init(&a, 4096, 0);
        ASSERT(s->etags == NULL && parts > 0);
        s->etags = calloc(parts, ETAG_SIZE);
        const struct backend_s3_call call = { .method = "POST",
                                              .key = str_of(name),
                                              .query = STR("uploads="),
                                              .body = STR(""),
                                              .root = "InitiateMultipartUploadResult",
                                              .ret_xml = &begun };
        TRY(s->etags != NULL ? bench_s3_call(s, 0, &call, &a) : err_static(ERR_NO_MEMORY));
        buf_adds(&query, STR("uploadId="));
        buf_add_percent(&query, xml_child_text(begun, "UploadId"), false);
        TRY(buf_err(&query));
        s->upload = str_dup(buf_str(&query));
        return s->upload != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

struct err *bench_s3_end(struct bench_s3 *s, const char *name, unsigned parts)
{
        AUTO_ARENA struct arena a;
        AUTO_BUF struct buf list = BUF_INIT;
        const struct xml_node *completed;
        struct backend_s3_call call = { .method = "DELETE",
                                        .key = str_of(name),
                                        .query = str_of(s->upload) };
        arena_init(&a, 4096, 0);
        if (parts == 0)
                return bench_s3_call(s, 0, &call, &a);
        buf_adds(&list, STR("<CompleteMultipartUpload>"));
        for (unsigned i = 0; i < parts; i++) {
                buf_printf(&list, "<Part><PartNumber>%u</PartNumber>", i + 1);
                xml_text(&list, "ETag", str_of(s->etags[i]));
                buf_adds(&list, STR("</Part>"));
        }
        buf_adds(&list, STR("</CompleteMultipartUpload>"));
        TRY(buf_err(&list));
        call.method = "POST";
        call.body = buf_str(&list);
        call.root = "CompleteMultipartUploadResult";
        call.ret_xml = &completed;
        return bench_s3_call(s, 0, &call, &a);
}
