/* gateway/read.c: see read.h.
 *
 * One call names the version that was read last, and the range from its first missing byte to its
 * last. The node decides the request, describes the current version, and sends only that range. No
 * cached byte is used before that response.
 *
 * A second call could be refused, so the read makes sure of all other bytes before the first: it
 * holds them in the cache, or joins a download that will bring them. It repeats the request only if
 * a node or the cache fails, and the node must then have the same version. */
#include "gateway/read.h"

#include "gateway/download.h"
#include "gateway/fields.h"
#include "gateway/forward.h"
#include "gateway/response.h"
#include "gateway/versions.h"
#include "net/http_forward.h"
#include "os/pipes.h"

#include <inttypes.h>

#define FAILURES_MAX 4u             /* of responses in a row, without a byte between them */
#define PART_MIN ((size_t)64 << 10) /* sending less is not worth waking the client */
#define PIPE_LEAD ((size_t)8 << 10) /* covers the bytes that arrive with the headers */
#define SHORT ((uint64_t)512 << 10) /* so much is in transit anyway when the headers arrive */
#define SEEKING ((uint64_t)1 << 20) /* a client that has read more probably wants the rest */
#define AHEAD_PART 16u /* a long read fetches this part of what it has sent in one step */

struct reading {
        struct gateway_req *r;
        struct gateway_extent extent; /* a guess until the node has responded */
        uint64_t at;                  /* of the client's next byte */
        struct body_part parts[2];    /* the second may be empty */
        struct download *download;    /* may be null */
        struct announcement announcement;
        struct host_hold hold;
        struct host_reader cached;
        char *buffer;             /* instead, if the bytes are not cached */
        struct pooled_pipe *pipe; /* null, or most bytes bypass the buffer */
        bool is_paced;            /* the client's socket takes little more than the client reads */
};

static uint64_t end_of(const struct reading *x)
{
        return x->extent.offset + x->extent.length;
}

/* ---- downloads ---- */

/* Takes d, which may be null. */
static void use_download(struct reading *x, struct download *d)
{
        gateway__download_leave(&x->download);
        x->download = d;
}

/* Readers of one download move at their own speeds, so the cache must have room for all of it. */
static struct download *join_download(struct reading *x, uint64_t from, uint64_t to)
{
        struct download *d = gateway__download_join(x->r->g->downloads, x->extent.key, from, to);
        if (d != NULL && d->end - from > host_cache_capacity(x->r->cache))
                gateway__download_leave(&d);
        return d;
}

static void hold_extent(struct reading *x)
{
        host_hold_end(&x->hold);
        host_hold_begin(&x->hold, x->r->cache, x->extent.key, x->extent.offset, end_of(x));
}

/* Returns what a node must send of the held extent. If that is nothing, the read has joined a
 * download, or needs none. */
static struct gateway_want plan(struct reading *x)
{
        struct host_cache *cache = x->r->cache;
        const struct gateway_extent *e = &x->extent;
        struct gateway_want want = { .key = e->key };
        struct download *d = join_download(x, e->offset, end_of(x));
        uint64_t coming = d != NULL ? d->at : 0; /* what arrives from here on is held */
        if (!host_cache_missing(cache, e->key, e->size, e->offset, end_of(x), &want.from,
                                &want.to)) {
                gateway__download_leave(&d);
                use_download(x, NULL);
        } else if (d != NULL && d != x->download && coming <= want.from && want.to <= d->end) {
                host_cache_expect(cache, e->key, coming, d->end);
                use_download(x, d);
                want.from = want.to = 0;
        } else {
                gateway__download_leave(&d);
        }
        return want;
}

/* Takes *c, a response to `want`. If it has a body, that becomes the read's download. */
static struct err *take_response(struct reading *x, const struct gateway_want *want,
                                 struct gateway_call **c)
{
        struct gateway_extent extent;
        uint64_t offset, length;
        if (!gateway_extent_parse(http_reply_header((*c)->reply, STR(GATEWAY_CACHED_HEADER)),
                                  &extent) ||
            !host_key_eq(extent.key, x->extent.key) || extent.offset != x->extent.offset ||
            extent.length != x->extent.length)
                return err_new(ERR_CONFLICT, "the object was replaced while it was being read");
        gateway_narrow(&extent, want, &offset, &length);
        if (http_reply_length((*c)->reply) != (int64_t)length)
                return err_new(ERR_UNAVAILABLE, "%s has sent other bytes than requested",
                               (*c)->url.text);
        if (length == 0) {
                gateway__call_close(c);
                return NULL;
        }
        use_download(x, gateway__download_new(c, extent.key, offset, offset + length));
        if (x->download == NULL)
                return err_static(ERR_NO_MEMORY);
        if (x->extent.caching != CACHING_NEVER)
                gateway__download_share(x->download);
        return NULL;
}

/* After a failure: gets a download for [from, to), and for all that is missing after it. */
static struct err *ask_again(struct reading *x, uint64_t from, uint64_t to)
{
        struct gateway_want want = { .key = x->extent.key, .from = from, .to = end_of(x) };
        AUTO_BUF struct buf line = BUF_INIT;
        AUTO_CALL struct gateway_call *c = NULL;
        uint64_t next;
        if (x->extent.caching != CACHING_NEVER) {
                if (!host_cache_missing(x->r->cache, want.key, x->extent.size, to, end_of(x), &next,
                                        &want.to))
                        want.to = to;
                use_download(x, join_download(x, from, from + 1));
                if (x->download != NULL && x->download->end >= want.to)
                        return NULL;
        }
        use_download(x, NULL);
        gateway_want_write(&line, &want);
        TRY(buf_err(&line));
        TRY(gateway__forward_again(x->r, buf_str(&line), &c));
        return take_response(x, &want, &c);
}

/* Reads 1 to n bytes, whichever node fails. */
static struct err *receive(struct reading *x, uint64_t offset, char *p, size_t n, bool is_lean,
                           size_t *ret_n)
{
        ASSERT(n > 0 && offset >= x->extent.offset && offset + n <= end_of(x));
        for (unsigned failures = 0;; failures++) {
                *ret_n = 0;
                struct err *e = NULL;
                if (x->download != NULL)
                        e = gateway__download_read(x->download, offset, p, n, is_lean, ret_n);
                if (e == NULL && *ret_n > 0)
                        return NULL;
                if (failures == FAILURES_MAX)
                        return e != NULL ? e : err_static(ERR_UNAVAILABLE);
                err_free(e);
                TRY(ask_again(x, offset, offset + n));
        }
}

/* The cache's limit bounds the readers that hold a long piece, but not those with a short one. */
static struct err *fetch(void *reading, uint64_t offset, char *p, size_t n)
{
        for (size_t done = 0, got = 0; done < n; done += got)
                TRY(receive(reading, offset + done, p + done, n - done, n <= PART_MIN, &got));
        return NULL;
}

/* A download also brings the cached bytes between two missing ones. */
static size_t discard(void *reading, uint64_t offset, size_t n)
{
        struct reading *x = reading;
        return x->download != NULL ? (size_t)gateway__download_skip(x->download, offset + n) : 0;
}

/* ---- the client's body ---- */

static struct err *fill_buffer(struct reading *x, struct str *ret)
{
        uint64_t most = x->pipe != NULL ? PIPE_LEAD : BUFFER_SIZE;
        size_t room = (size_t)MIN(end_of(x) - x->at, most), used = 0;
        for (size_t got = 0; used < (x->pipe != NULL ? 1 : MIN(room, PART_MIN)); used += got)
                TRY(receive(x, x->at + used, x->buffer + used, room - used, false, &got));
        *ret = (struct str){ x->buffer, used };
        return NULL;
}

/* Takes only what has already arrived, so fill_buffer() does all waiting and handles all failures. */
static struct body_part fill_pipe(struct reading *x)
{
        if (x->pipe == NULL)
                return (struct body_part){ .length = 0 };
        size_t n = gateway__download_splice(x->download, x->pipe->write_fd, PIPE_SIZE);
        return (struct body_part){ x->pipe->read_fd, BODY_PART_PIPE, (int64_t)n, NULL };
}

/* How far the next step may fetch. Many clients seek by asking for the rest of the object, and hang
 * up after a few bytes. So the steps start small, and grow with what the client has taken. */
static uint64_t horizon(const struct reading *x)
{
        const struct download *d = x->download;
        if (d == NULL || x->at >= d->end)
                return end_of(x);
        uint64_t end = MIN(end_of(x), d->end), arrived = d->at;
        uint64_t until = host_arriving_until(x->extent.offset, x->at, end);
        if (x->at < arrived)
                return MIN(end, arrived);
        if (x->extent.is_arriving)
                return until;
        if (x->extent.length <= SHORT)
                return end;
        uint64_t most = MAX(SHORT, (x->at - x->extent.offset) / AHEAD_PART / SHORT * SHORT);
        return MIN(until, x->at + most);
}

/* The socket would take megabytes that such a client never reads. */
static void pace(struct reading *x)
{
        bool paces = x->download != NULL && end_of(x) == x->extent.size &&
                     x->at - x->extent.offset < SEEKING && end_of(x) - x->at > SEEKING;
        if (paces != x->is_paced)
                http_req_limit_unsent(x->r->rq, paces ? PART_MIN : 0);
        x->is_paced = paces;
}

static struct err *lend_part(struct reading *x)
{
        struct host_part part;
        x->hold.from = x->at;
        TRY(host_reader_lend(&x->cached, x->at, horizon(x), !x->r->rq->tls, &part));
        x->parts[0] =
                (struct body_part){ part.pipe_fd, BODY_PART_PIPE, (int64_t)part.length, part.data };
        return NULL;
}

static struct err *load_part(struct reading *x)
{
        struct str bytes;
        if (x->buffer == NULL)
                return lend_part(x);
        TRY(fill_buffer(x, &bytes));
        x->parts[0] = (struct body_part){ .mem = bytes.p, .length = (int64_t)bytes.n };
        x->parts[1] = fill_pipe(x);
        return NULL;
}

static struct err *next_part(void *reading, const struct body_part **ret, unsigned *ret_n)
{
        struct reading *x = reading;
        if (x->at > x->extent.offset) /* begin_body() has loaded the first */
                TRY(load_part(x));
        x->at += (uint64_t)(x->parts[0].length + x->parts[1].length);
        pace(x);
        *ret = x->parts;
        *ret_n = x->parts[1].length > 0 ? 2 : 1;
        return NULL;
}

static void end_reading(void *reading)
{
        struct reading *x = reading;
        gateway__announcement_end(&x->announcement);
        host_hold_end(&x->hold);
        host_reader_fini(&x->cached);
        gateway__download_leave(&x->download);
        gateway__buffer_give(&x->r->g->buffers, x->buffer);
        pipe_give(x->pipe);
        explicit_bzero(x->extent.secret, sizeof(x->extent.secret));
}

struct host_reader gateway__reader_of(struct forwarder *g, const struct gateway_extent *x)
{
        ASSERT(g->o.cache != NULL && x->caching != CACHING_NEVER);
        return (struct host_reader){ .cache = g->o.cache,
                                     .key = x->key,
                                     .size = x->size,
                                     .secret = x->caching == CACHING_ENCRYPTED ? x->secret : NULL };
}

static struct err *begin_body(struct reading *x, bool has_tls)
{
        struct forwarder *g = x->r->g;
        x->at = x->extent.offset;
        if (x->extent.caching != CACHING_NEVER) {
                x->cached = gateway__reader_of(g, &x->extent);
                x->cached.fetch = fetch;
                x->cached.discard = discard;
                x->cached.arg = x;
        } else if ((x->buffer = gateway__buffer_take(&g->buffers)) == NULL) {
                return err_static(ERR_OVERLOAD);
        } else if (x->extent.length > PART_MIN && !has_tls) {
                x->pipe = pipe_take();
        }
        TRY(load_part(x));
        if (x->parts[0].mem != NULL && (uint64_t)x->parts[0].length == x->extent.length)
                http_resp_mem(x->r->rs, (struct str){ x->parts[0].mem, x->extent.length },
                              end_reading, x);
        else
                http_resp_parts(x->r->rs, next_part, (int64_t)x->extent.length, end_reading, x);
        return NULL;
}

/* ---- the first call ---- */

static const struct gateway_want everything = { .any_version = true, .to = UINT64_MAX };

/* Guesses the extent from the version that was read last. */
static struct gateway_want plan_by_name(struct reading *x, struct str range)
{
        const struct gateway_req *r = x->r;
        struct gateway_extent *e = &x->extent;
        struct known_version v;
        if (!gateway__version_find(r->g->versions, r->subject.version, &v) &&
            !gateway__version_find(r->g->versions, r->subject.name, &v))
                return everything;
        *e = (struct gateway_extent){ .key = v.key, .size = v.size };
        if (range.n == 0 || http_range(range, v.size, &e->offset, &e->length) != RANGE_ONE) {
                e->offset = 0;
                e->length = v.size;
        }
        hold_extent(x);
        return plan(x);
}

static struct gateway_want first_want(struct reading *x)
{
        const struct gateway_req *r = x->r;
        if (r->cache == NULL)
                return everything;
        struct str range = http_req_header(r->rq, STR("Range"));
        x->announcement = gateway__announcement_of(
                r->g->downloads, r->subject.version + r->subject.part + gateway_tag(range));
        struct gateway_want want = plan_by_name(x, range);
        return want.from == want.to || gateway__announce(&x->announcement) ? want
                                                                           : plan_by_name(x, range);
}

/* A response without object data is passed on, and leaves *ret null. */
static struct err *first_call(struct gateway_req *r, const struct gateway_want *want,
                              struct gateway_extent *ret_extent, struct gateway_call **ret)
{
        AUTO_BUF struct buf line = BUF_INIT;
        gateway_want_write(&line, want);
        TRY(buf_err(&line));
        TRY(gateway__forward(r, buf_str(&line), ret));
        struct str extent = http_reply_header((*ret)->reply, STR(GATEWAY_CACHED_HEADER));
        if (extent.p == NULL || http_reply_status((*ret)->reply) / 100 != 2)
                return gateway__pass_response(r, ret);
        if (!gateway_extent_parse(extent, ret_extent))
                return err_new(ERR_UNAVAILABLE, "%s has sent a malformed header", (*ret)->url.text);
        if (r->cache == NULL || gateway__response_is_no_store((*ret)->reply))
                ret_extent->caching = CACHING_NEVER;
        return NULL;
}

/* After a wrong guess, a download may be needless, or too short: a failed If-Range, for example,
 * turns a range into the whole object. The client has no byte yet, so a refusal cuts nothing off. */
static struct err *plan_again(struct reading *x)
{
        const struct download *d = x->download;
        if (d != NULL && d->end - d->at == x->extent.length && x->extent.length <= SHORT)
                return NULL;
        uint64_t from = d != NULL ? d->at : 0, to = d != NULL ? d->end : 0;
        const struct gateway_want want = plan(x);
        bool is_covered = want.from == want.to || (from <= want.from && want.to <= to);
        return is_covered ? NULL : ask_again(x, want.from, want.to);
}

/* The eviction policy knows a model by its folder, but a hub's files are cached by their hashes. */
static bool is_hub_model(const struct gateway_req *r)
{
        return r->subject.kind == SUBJECT_HUB && !str_starts(r->rq->path, STR("/hf/datasets/"));
}

static struct err *respond(struct reading *x)
{
        struct gateway_req *r = x->r;
        const struct gateway_want want = first_want(x);
        const struct gateway_extent guess = x->extent, *e = &x->extent;
        AUTO_CALL struct gateway_call *c = NULL;
        TRY(first_call(r, &want, &x->extent, &c));
        if (c == NULL)
                return NULL;
        bool has_tls = r->rq->tls || gateway__has_tls(&c->url);
        bool was_right = host_key_eq(guess.key, e->key) && guess.offset == e->offset &&
                         guess.length == e->length;
        if (!was_right || e->caching == CACHING_NEVER)
                use_download(x, NULL);
        if (!was_right && e->caching != CACHING_NEVER)
                hold_extent(x);
        gateway__pass_head(r, c);
        TRY(take_response(x, &want, &c));
        if (e->length == 0)
                return NULL;
        if (e->caching != CACHING_NEVER) {
                TRY(was_right ? NULL : plan_again(x));
                gateway__version_note(r->g->versions, &(struct known_version){ r->subject.version,
                                                                               e->key, e->size });
                if (x->download != NULL && is_hub_model(r))
                        host_cache_expect(r->cache, e->key, e->offset, end_of(x));
        } else if (x->download != NULL && x->download->end < end_of(x)) {
                use_download(x, NULL);
        }
        gateway__announcement_end(&x->announcement);
        return begin_body(x, has_tls);
}

struct err *gateway__read(struct gateway_req *r)
{
        struct reading *x = arena_new(r->rq->arena, struct reading);
        if (x == NULL)
                return err_static(ERR_NO_MEMORY);
        x->r = r;
        struct err *e = respond(x);
        if (r->rs->arg != x)
                end_reading(x);
        return gateway__start_over_if(r, e);
}

void gateway__drop_if_gone(struct gateway_req *r)
{
        enum http_method method = r->rq->method;
        struct known_version v;
        bool is_gone = method == HTTP_DELETE ? r->rs->status / 100 == 2
                                             : (method == HTTP_GET || method == HTTP_HEAD) &&
                                                       r->rs->status == 404;
        if (is_gone && r->subject.object.n > 0 && !r->subject.is_about_part &&
            r->g->o.cache != NULL &&
            gateway__version_find(r->g->versions, r->subject.version, &v) &&
            host_cache_drop(r->g->o.cache, v.key, v.size))
                gateway__version_note(r->g->versions, &(struct known_version){ .name = v.name });
}

struct err *gateway__count_cached(struct gateway_req *r)
{
        AUTO_CALL struct gateway_call *c = NULL;
        struct gateway_extent x = { .caching = CACHING_NEVER };
        TRY(first_call(r, &(struct gateway_want){ .any_version = true }, &x, &c));
        if (c == NULL && r->rs->status / 100 != 2)
                return NULL;
        http_resp_reset(r->rs);
        http_resp_status(r->rs, 200);
        if (x.caching == CACHING_NEVER)
                return NULL;
        if (str_eq(http_req_header(r->rq, STR(GATEWAY_COUNT_HEADER)), STR(GATEWAY_COUNT_LOAD)))
                host_cache_expect(r->cache, x.key, 0, x.size);
        http_resp_headerf(r->rs, GATEWAY_COUNT_HEADER, "%" PRIu64,
                          host_cache_count(r->cache, x.key, x.size));
        return NULL;
}
