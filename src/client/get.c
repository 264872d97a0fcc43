/* client/get.c: reading an object: stream, compare with its checksum, and go on after a lost connection.
 *
 * A body that breaks off is asked for again from where it stopped, at most three times, provided that the object is still the same: the answer's
 * size, version and checksum (or else its ETag) must not have changed.
 *
 * For an erasure-coded object the first answer may be a plan (plan.h). If that fails, ordinary requests get the rest.
 *
 * A large body is read in ranges over several connections. The first response stays open meanwhile, because it still has
 * the version after an overwrite or a delete. If a range fails, that response provides the rest. */
#include <inttypes.h>
#include <stdio.h>

#include "base/hash.h"
#include "client/plan.h"
#include "client/priv.h"
#include "client/ranges.h"
#include "os/clock.h"

#define READ_SIZE ((size_t)256 << 10)
#define RESUMES_MAX 3
#define BEFORE_RANGES ((uint64_t)1 << 20) /* comes from the first response, so that the first bytes do not wait for a range */
#define SLICE_SILENCE_NS (10 * NS_PER_SEC)
#define NO_PLANS_NS (30 * NS_PER_SEC)

/* The rest of the caller's memory. */
struct room {
        char *p;
        size_t left;
};

struct get {
        struct orlop *h;
        const struct orlop_bucket *b;
        const char *object;
        const struct orlop_get_options *o;
        bool (*write)(void *arg, const void *p, size_t n); /* null: the body goes to `room` */
        void *arg;
        struct room room;
        struct orlop_info info;   /* of the first answer */
        uint64_t start, length;   /* of the body within the object; length of the whole body */
        uint64_t done;            /* bytes given to the caller */
        struct cksum_ctx *cksum;  /* null: not verified */
        bool continues;           /* it is one range of a parallel download */
        bool no_wait;             /* as in client_request; it uses no further threads either */
        bool begun;               /* the caller has been told of a version */
        enum { PLAN_ASSUME, PLAN_SURVEY, PLAN_NONE } plan; /* what the next request asks for */
};

static bool is_range(const struct orlop_get_options *o)
{
        return o->offset != 0 || o->length != 0;
}

static void range_header(struct client_request *rq, const struct orlop_get_options *o)
{
        char text[64];
        if (o->offset < 0)
                snprintf(text, sizeof(text), "bytes=%" PRId64, o->offset);
        else if (o->length > 0)
                snprintf(text, sizeof(text), "bytes=%" PRId64 "-%" PRId64, o->offset, o->offset + o->length - 1);
        else
                snprintf(text, sizeof(text), "bytes=%" PRId64 "-", o->offset);
        client__header_add(rq, "Range", text);
}

/* With `latest`, each range would ask the cloud. */
static bool may_use_ranges(const struct get *g)
{
        return g->h->streams > 1 && !g->h->latest && !g->o->archive_path && !g->no_wait;
}

/* Asks from what is already here. */
static enum orlop_code get_send(struct get *g, struct http_reply **ret, struct orlop_error *ret_error)
{
        AUTO_REQUEST struct client_request rq;
        client__request_init(&rq, "GET", "/v1/objects");
        client__path_add(&rq, g->b->name);
        client__path_add(&rq, g->object);
        client__query_bucket(&rq, g->b);
        if (g->h->latest)
                client__query_add(&rq, "latest-ver", "true");
        if (g->o->archive_path)
                client__query_add(&rq, "archpath", g->o->archive_path);
        if (g->plan != PLAN_NONE)
                client__header_add(&rq, "Orlop-Plan", g->plan == PLAN_SURVEY ? "survey" : "assume");
        if (!g->begun && may_use_ranges(g))
                client__header_add(&rq, "Orlop-Parallel", "1");
        if (g->continues)
                client__header_add(&rq, "Orlop-Continues", "1");
        if (g->done > 0) {
                char text[64];
                snprintf(text, sizeof(text), "bytes=%" PRIu64 "-%" PRIu64, g->start + g->done, g->start + g->length - 1);
                client__header_add(&rq, "Range", text);
        } else if (is_range(g->o)) {
                range_header(&rq, g->o);
        }
        rq.no_wait = g->no_wait;
        rq.is_range = is_range(g->o);
        return client__send_read(g->h, &rq, g->b, g->object, ret, ret_error);
}

/* Offset of "bytes 5-9/100". */
static uint64_t content_range_start(const struct http_reply *r)
{
        struct str v = http_reply_header(r, STR("Content-Range"));
        uint64_t n = 0;
        if (str_starts(v, STR("bytes ")))
                v = str_skip(v, 6);
        (void)str_u64(str_cut(&v, '-'), &n);
        return n;
}

/* Total size of "bytes 5-9/100". */
static bool content_range_size(const struct http_reply *r, uint64_t *ret)
{
        struct str v = http_reply_header(r, STR("Content-Range"));
        str_cut(&v, '/');
        return str_u64(v, ret);
}

static enum orlop_code first_head(struct get *g, const struct http_reply *r, const struct plan *plan, struct orlop_error *ret_error)
{
        client__info(r, &g->info);
        g->length = g->info.size;
        g->start = content_range_start(r);
        (void)content_range_size(r, &g->info.size);
        if (plan) {
                g->info.size = plan->size;
                g->start = plan->offset;
                g->length = plan->end - plan->offset;
        }
        g->begun = true;
        g->plan = PLAN_NONE;
        bool whole = !is_range(g->o) && !g->o->archive_path && (plan || http_reply_status(r) == 200);
        enum cksum_type type;
        if (whole && !g->o->no_verify && g->info.cksum_value[0] && cksum_type_parse(str_of(g->info.cksum_type), &type)) {
                g->cksum = cksum_new(type);
                if (!g->cksum)
                        return client__error(ret_error, ORLOP_NO_MEMORY, "out of memory");
        }
        if (g->o->on_info && !g->o->on_info(g->arg, &g->info, g->length))
                return client__error(ret_error, ORLOP_CANCELLED, "cancelled");
        return ORLOP_OK;
}

static enum orlop_code changed(struct orlop_error *ret_error)
{
        return client__error(ret_error, ORLOP_CONFLICT, "the object changed while it was being read");
}

/* Whether a later answer goes on with the same content. */
static enum orlop_code next_head(const struct get *g, const struct http_reply *r, struct orlop_error *ret_error)
{
        struct orlop_info now;
        client__info(r, &now);
        /* A cloud's object has the bucket's checksum and a version only while it is cached. */
        bool comparable = now.cksum_value[0] && strcmp(now.cksum_type, g->info.cksum_type) == 0;
        bool by_etag = !comparable && now.etag[0] && g->info.etag[0];
        bool same = by_etag ? strcmp(now.etag, g->info.etag) == 0 : strcmp(now.cksum_value, g->info.cksum_value) == 0;
        if (!by_etag || (now.version[0] && g->info.version[0]))
                same = same && strcmp(now.version, g->info.version) == 0;
        if (!same || (content_range_size(r, &now.size) && g->info.size > 0 && now.size != g->info.size))
                return changed(ret_error);
        if ((g->done > 0 && http_reply_status(r) != 206) || content_range_start(r) != g->start + g->done)
                return changed(ret_error);
        return ORLOP_OK;
}

static struct err *read_reply(void *reply, void *p, size_t n, size_t *ret_n)
{
        return http_reply_read(reply, p, n, ret_n);
}

static bool fill(struct room *to, const void *p, size_t n)
{
        if (n > to->left)
                return false;
        if (p != to->p)
                memcpy(to->p, p, n);
        to->p += n;
        to->left -= n;
        return true;
}

static bool deliver(void *get, const void *p, size_t n)
{
        struct get *g = get;
        if (g->cksum)
                cksum_update(g->cksum, p, n);
        g->done += n;
        return g->write ? g->write(g->arg, p, n) : fill(&g->room, p, n);
}

static enum orlop_code read_body(struct get *g, source_fn *read, void *from, uint64_t until, char *piece,
                                 struct orlop_error *ret_error)
{
        while (g->done < until) {
                /* Once the room is full, a read into the piece finds the body's end or its excess. */
                char *to = g->room.left ? g->room.p : piece;
                size_t n, most = g->room.left ? MIN(g->room.left, READ_SIZE) : READ_SIZE;
                struct err *e = read(from, to, most, &n);
                if (e)
                        return client__error_of(ret_error, e);
                if (n == 0)
                        return ORLOP_OK;
                if (!deliver(g, to, n))
                        return client__error(ret_error, ORLOP_CANCELLED, "cancelled");
        }
        return ORLOP_OK;
}

/* Before the caller is told of a version, a failure is OK and leaves g->begun false. */
static enum orlop_code follow_plan(struct get *g, struct http_reply *r, char *piece, struct orlop_error *ret_error)
{
        AUTO_BUF struct buf text = BUF_INIT;
        __attribute__((cleanup(client__plan_fini))) struct plan plan = { .size = 0 };
        if (g->plan == PLAN_NONE)
                return client__error(ret_error, ORLOP_FAILED, "the server sent a read plan instead of the data");
        AUTO_ERR struct err *e = http_reply_read_all(r, PLAN_BYTES_MAX, &text);
        if (!e)
                e = client__plan_parse(buf_str(&text), &plan);
        if (!e)
                e = client__plan_open(&plan, g->h, MIN(g->h->timeout_ns, SLICE_SILENCE_NS));
        if (!e) {
                enum orlop_code code = first_head(g, r, &plan, ret_error);
                return code ? code : read_body(g, client__plan_read, &plan, UINT64_MAX, piece, ret_error);
        }
        if (e->code == ERR_CANCELLED)
                return client__error(ret_error, ORLOP_CANCELLED, "cancelled");
        if (e->code == ERR_IO || e->code == ERR_TIMEOUT)
                g->h->no_plans_until_ns = clock_mono_ns() + NO_PLANS_NS;
        g->plan = e->code == ERR_NOT_FOUND && g->plan == PLAN_ASSUME ? PLAN_SURVEY : PLAN_NONE;
        return ORLOP_OK;
}

/* ---- several connections ---- */

static enum orlop_code read_range(void *parallel, uint64_t offset, char *p, size_t n, struct orlop_error *ret_error);

struct parallel {
        struct get *get;
        uint64_t start;           /* of the ranges, within the body */
        struct http_reply *first; /* has been read up to `first_at` */
        uint64_t first_at;
        int64_t first_read_ns;
        struct err *first_failed;
        char *piece;
};

/* Drops some bytes of the first response that the ranges have delivered. */
static void advance_first(struct parallel *x)
{
        size_t n = 0;
        ASSERT(x->first_at < x->get->done && !x->first_failed);
        x->first_failed = http_reply_read(x->first, x->piece, (size_t)MIN(x->get->done - x->first_at, (uint64_t)READ_SIZE), &n);
        if (!x->first_failed && n == 0)
                x->first_failed = err_new(ERR_CLOSED, "the response was cut off");
        x->first_at += n;
        x->first_read_ns = clock_mono_ns();
}

static bool deliver_range(void *parallel, const void *p, size_t n)
{
        struct parallel *x = parallel;
        for (size_t at = 0; at < n; at += READ_SIZE) {
                if (!deliver(x->get, (const char *)p + at, MIN(n - at, READ_SIZE)))
                        return false;
                if (!x->first_failed && clock_mono_ns() - x->first_read_ns >= NS_PER_SEC) /* a server closes a stalled response */
                        advance_first(x);
        }
        return true;
}

/* On success, either all is delivered or the first response continues where the ranges ended. */
static enum orlop_code read_parallel(struct get *g, struct http_reply *r, char *piece, struct orlop_error *ret_error)
{
        /* Concurrent downloads use several connections already. This also bounds the memory of a process. */
        static atomic_bool in_use;
        struct parallel x = { g, g->done, r, g->done, clock_mono_ns(), NULL, piece };
        if (atomic_exchange(&in_use, true))
                return ORLOP_OK;
        enum orlop_code code = client__read_ranges(&(struct ranges){ g->h, g->length - g->done, read_range, deliver_range, &x }, NULL);
        atomic_store(&in_use, false);
        while (code && code != ORLOP_CANCELLED && !x.first_failed && x.first_at < g->done)
                advance_first(&x);
        if (code && code != ORLOP_CANCELLED && x.first_failed)
                return client__error_of(ret_error, x.first_failed);
        err_free(x.first_failed);
        return code == ORLOP_CANCELLED ? client__error(ret_error, code, "cancelled") : ORLOP_OK;
}

/* Ranges of two versions could not be told apart without a checksum. */
static bool wants_ranges(const struct get *g)
{
        return may_use_ranges(g) && g->length >= RANGES_BODY_MIN && g->info.cksum_value[0];
}

/* ---- the whole read ---- */

static enum orlop_code take_reply(struct get *g, struct http_reply *r, char *piece, struct orlop_error *ret_error)
{
        if (http_reply_status(r) == 203 && http_reply_header(r, STR("Orlop-Plan")).p)
                return follow_plan(g, r, piece, ret_error);
        bool is_first = !g->begun;
        enum orlop_code code = g->begun ? next_head(g, r, ret_error) : first_head(g, r, NULL, ret_error);
        if (!code && is_first && wants_ranges(g)) {
                code = read_body(g, read_reply, r, BEFORE_RANGES, piece, ret_error);
                if (!code)
                        code = read_parallel(g, r, piece, ret_error);
                if (g->done == g->length)
                        return code;
        }
        return code ? code : read_body(g, read_reply, r, UINT64_MAX, piece, ret_error);
}

static bool worth_resuming(const struct get *g, enum orlop_code code)
{
        return (code == ORLOP_CONNECTION || code == ORLOP_TIMEOUT) && g->done < g->length && (g->done == 0 || !g->o->archive_path);
}

static enum orlop_code get_all(struct get *g, char *piece, struct orlop_error *ret_error)
{
        enum orlop_code code = ORLOP_OK;
        for (int attempt = 0; attempt <= RESUMES_MAX; attempt += g->begun) {
                struct http_reply *r;
                code = get_send(g, &r, ret_error);
                if (code)
                        return code == ORLOP_RANGE && g->begun ? changed(ret_error) : code;
                code = take_reply(g, r, piece, ret_error);
                http_reply_close(r);
                if (code ? !worth_resuming(g, code) : g->begun)
                        break;
        }
        return code;
}

/* Reads a range as the continuation of the first answer, so it must have the same version. */
static enum orlop_code read_range(void *parallel, uint64_t offset, char *p, size_t n, struct orlop_error *ret_error)
{
        const struct parallel *x = parallel;
        const struct get *whole = x->get;
        offset += x->start;
        const struct orlop_get_options o = { .offset = (int64_t)(whole->start + offset), .length = (int64_t)n };
        struct get g = { .h = whole->h, .b = whole->b, .object = whole->object, .o = &o, .room = { p, n }, .info = whole->info,
                         .start = whole->start + offset, .length = n, .continues = true, .begun = true, .plan = PLAN_NONE };
        AUTO_FREE char *piece = malloc(READ_SIZE);
        enum orlop_code code = piece ? get_all(&g, piece, ret_error) : client__error(ret_error, ORLOP_NO_MEMORY, "out of memory");
        return !code && g.room.left > 0 ? changed(ret_error) : code;
}

static enum orlop_code verify(struct get *g, struct orlop_error *ret_error)
{
        char hex[CKSUM_HEX_MAX];
        if (!g->cksum)
                return ORLOP_OK;
        cksum_final(g->cksum, hex);
        if (str_eq_nocase(str_of(hex), str_of(g->info.cksum_value)))
                return ORLOP_OK;
        return client__error(ret_error, ORLOP_CHECKSUM, "%s of the data is %s, the server says %s", g->info.cksum_type, hex,
                             g->info.cksum_value);
}

static enum orlop_code get_verified(struct get *g, struct orlop_error *ret_error)
{
        if (g->o->archive_path || clock_mono_ns() < g->h->no_plans_until_ns)
                g->plan = PLAN_NONE;
        AUTO_FREE char *piece = malloc(READ_SIZE);
        if (!piece)
                return client__error(ret_error, ORLOP_NO_MEMORY, "out of memory");
        enum orlop_code code = get_all(g, piece, ret_error);
        if (!code)
                code = verify(g, ret_error);
        cksum_free(g->cksum);
        return code;
}

static bool fits_exactly(void *size, const struct orlop_info *info, uint64_t body_length)
{
        (void)info;
        return body_length == *(size_t *)size;
}

enum orlop_code client__get_sized(struct orlop *h, const struct orlop_bucket *b, const char *object, char *p, size_t size)
{
        static const struct orlop_get_options o = { .on_info = fits_exactly };
        struct get g = { .h = h, .b = b, .object = object, .o = &o, .arg = &size, .room = { p, size }, .no_wait = true };
        enum orlop_code code = get_verified(&g, NULL);
        return (g.begun && g.length != size) || (!code && g.room.left > 0) ? ORLOP_CONFLICT : code;
}

enum orlop_code orlop_get(struct orlop *h, const struct orlop_bucket *b, const char *object, const struct orlop_get_options *o,
                          bool (*write)(void *arg, const void *p, size_t n), void *arg, struct orlop_info *ret_info,
                          struct orlop_error *ret_error)
{
        static const struct orlop_get_options none;
        struct get g = { .h = h, .b = b, .object = object, .o = o ? o : &none, .write = write, .arg = arg };
        enum orlop_code code = get_verified(&g, ret_error);
        if (!code && ret_info)
                *ret_info = g.info;
        return code;
}

enum orlop_code orlop_get_into(struct orlop *h, const struct orlop_bucket *b, const char *object,
                               int64_t offset, void *p, size_t n, size_t *ret_n,
                               struct orlop_info *ret_info, struct orlop_error *ret_error)
{
        if (n == 0 || n > (uint64_t)(INT64_MAX - MAX(offset, (int64_t)0)))
                return client__error(ret_error, ORLOP_INVALID,
                                     "cannot read a range of %zu bytes at offset %" PRId64, n, offset);
        const struct orlop_get_options o = { .offset = offset, .length = (int64_t)n };
        struct get g = { .h = h, .b = b, .object = object, .o = &o, .room = { p, n } };
        enum orlop_code code = get_verified(&g, ret_error);
        if (code)
                return code;
        *ret_n = n - g.room.left;
        if (ret_info)
                *ret_info = g.info;
        return ORLOP_OK;
}
