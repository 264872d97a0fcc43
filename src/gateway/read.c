/* gateway/read.c: see read.h.
 *
 * The first call names the version that was read last, and the first run of it that the cache lacks.
 * The node decides the request, describes the current version, and sends only that run. No cached
 * byte is used before that response. The request is repeated for each further run, and after a
 * failure; the node must then have the same version.
 *
 * The cache lets any one of several readers fetch the next bytes. So a response is parked between
 * two fetches, where the next of those readers can take it over. */
#include "gateway/read.h"

#include "base/hash.h"
#include "gateway/forward.h"
#include "gateway/report.h"
#include "gateway/response.h"
#include "gateway/versions.h"
#include "net/http_forward.h"
#include "os/pipes.h"

#include <inttypes.h>
#include <stdlib.h>

#define SKIP_MAX ((uint64_t)1 << 20) /* discarding more costs more than a new call */
#define FAILURES_MAX 4u              /* of responses in a row, without a byte between them */
#define PART_MIN ((size_t)64 << 10)  /* sending less is not worth waking the client */
#define PIPE_LEAD ((size_t)8 << 10)  /* covers the bytes that arrive with the headers */
#define FETCH_SLOTS 4096u

/* A response that still has the bytes [at, end) of a version. */
struct stream {
        struct gateway_call *call; /* null: there is none */
        uint64_t at, end;
};

struct reading {
        struct gateway_req *r;
        struct gateway_extent extent;
        uint64_t at;               /* of the client's next byte */
        struct body_part parts[2]; /* the second may be empty */
        struct host_reader cached;
        char *buffer;               /* instead, if the bytes are not cached */
        struct pooled_pipe *pipe;   /* null, or most bytes bypass the buffer */
        _Atomic uint64_t *fetching; /* the slot in which it has announced its fetch */
        struct stream stream;       /* guarded by the lock of all reads while it is parked */
        struct list parked;
};

struct gateway_reads {
        struct mutex lock;
        struct list parked;
        _Atomic uint64_t fetching[FETCH_SLOTS]; /* hashes of a name and a range; 0: free */
};

static uint64_t end_of(const struct reading *x)
{
        return x->extent.offset + x->extent.length;
}

/* ---- streams ---- */

static bool reaches(const struct stream *s, uint64_t offset)
{
        return s->call != NULL && s->at <= offset && offset < s->end && offset - s->at <= SKIP_MAX;
}

static void park(struct reading *x)
{
        struct gateway_reads *reads = x->r->g->reads;
        LOCK_SCOPE(&reads->lock);
        if (x->stream.call != NULL)
                list_append(&reads->parked, &x->parked);
}

/* If another reader's stream fits the offset better, the two exchange their streams. */
static void unpark(struct reading *x, uint64_t offset)
{
        struct gateway_reads *reads = x->r->g->reads;
        LOCK_SCOPE(&reads->lock);
        list_remove(&x->parked);
        list_init(&x->parked);
        if (offset == end_of(x) || (x->stream.call != NULL && x->stream.at == offset))
                return;
        LIST_FOREACH (link, &reads->parked) {
                struct reading *other = LIST_ENTRY(link, struct reading, parked);
                const struct stream s = other->stream;
                if (s.call != NULL && s.at == offset &&
                    host_key_eq(other->extent.key, x->extent.key)) {
                        other->stream = x->stream;
                        x->stream = s;
                        return;
                }
        }
}

/* Takes *c, a response to `want`, as the reading's stream. */
static struct err *take_stream(struct reading *x, const struct gateway_want *want,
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
        ASSERT(x->stream.call == NULL);
        if (length > 0)
                x->stream = (struct stream){ gateway__call_take(c), offset, offset + length };
        gateway__call_close(c);
        return NULL;
}

/* Requests [from, to), and the bytes after them up to the next that are cached. */
static struct err *open_stream(struct reading *x, uint64_t from, uint64_t to)
{
        struct gateway_want want = { .key = x->extent.key, .from = from, .to = end_of(x) };
        AUTO_BUF struct buf line = BUF_INIT;
        AUTO_CALL struct gateway_call *c = NULL;
        uint64_t next;
        if (x->buffer == NULL && to < want.to &&
            (!host_cache_missing(x->cached.cache, want.key, x->extent.size, to, end_of(x), &next,
                                 &want.to) ||
             next != to))
                want.to = to;
        gateway__call_close(&x->stream.call);
        gateway_want_write(&line, &want);
        TRY(buf_err(&line));
        TRY(gateway__forward_again(x->r, buf_str(&line), &c));
        return take_stream(x, &want, &c);
}

static struct err *read_stream(struct stream *s, uint64_t offset, char *p, size_t n, size_t *ret_n)
{
        ASSERT(reaches(s, offset));
        TRY(gateway__call_skip(s->call, offset - s->at));
        TRY(gateway__call_read(s->call, p, n, ret_n));
        s->at = offset + *ret_n;
        return NULL;
}

/* Reads 1 to n bytes, whichever node fails. */
static struct err *receive(struct reading *x, uint64_t offset, char *p, size_t n, size_t *ret_n)
{
        ASSERT(n > 0 && offset >= x->extent.offset && offset + n <= end_of(x));
        for (unsigned failures = 1;; failures++) {
                if (!reaches(&x->stream, offset))
                        TRY(open_stream(x, offset, offset + n));
                struct err *e = read_stream(&x->stream, offset, p, n, ret_n);
                if (e != NULL || x->stream.at == x->stream.end)
                        gateway__call_close(&x->stream.call);
                if (e == NULL || failures == FAILURES_MAX)
                        return e;
                err_free(e);
        }
}

static struct err *fetch(void *reading, uint64_t offset, char *p, size_t n)
{
        struct reading *x = reading;
        unpark(x, offset);
        for (size_t done = 0, got = 0; done < n; done += got)
                TRY(receive(x, offset + done, p + done, n - done, &got));
        park(x);
        return NULL;
}

/* ---- the client's body ---- */

static struct err *fill_buffer(struct reading *x, struct str *ret)
{
        uint64_t most = x->pipe != NULL ? PIPE_LEAD : BUFFER_SIZE;
        size_t room = (size_t)MIN(end_of(x) - x->at, most), used = 0;
        for (size_t got = 0; used < (x->pipe != NULL ? 1 : MIN(room, PART_MIN)); used += got)
                TRY(receive(x, x->at + used, x->buffer + used, room - used, &got));
        *ret = (struct str){ x->buffer, used };
        return NULL;
}

/* Takes only what has already arrived, so fill_buffer() does all waiting and handles all failures. */
static struct body_part fill_pipe(struct reading *x, uint64_t offset)
{
        struct stream *s = &x->stream;
        if (x->pipe == NULL || s->call == NULL)
                return (struct body_part){ .length = 0 };
        ASSERT(s->at == offset);
        size_t n = http_reply_splice(s->call->reply, x->pipe->write_fd, PIPE_SIZE);
        s->at += n;
        if (s->at == s->end)
                gateway__call_close(&s->call);
        return (struct body_part){ x->pipe->read_fd, BODY_PART_PIPE, (int64_t)n, NULL };
}

static struct err *lend_part(struct reading *x)
{
        struct host_part part;
        uint64_t until = x->extent.is_arriving
                                 ? host_arriving_until(x->extent.offset, x->at, end_of(x))
                                 : end_of(x);
        TRY(host_reader_lend(&x->cached, x->at, until, !x->r->rq->tls, &part));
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
        x->parts[1] = fill_pipe(x, x->at + bytes.n);
        return NULL;
}

static struct err *next_part(void *reading, const struct body_part **ret, unsigned *ret_n)
{
        struct reading *x = reading;
        if (x->at > x->extent.offset) /* begin_body() has loaded the first */
                TRY(load_part(x));
        x->at += (uint64_t)(x->parts[0].length + x->parts[1].length);
        *ret = x->parts;
        *ret_n = x->parts[1].length > 0 ? 2 : 1;
        return NULL;
}

static void end_reading(void *reading)
{
        struct reading *x = reading;
        if (x->cached.cache != NULL) {
                unpark(x, end_of(x));
                host_reader_fini(&x->cached);
        }
        if (x->fetching != NULL)
                atomic_store(x->fetching, 0);
        gateway__call_close(&x->stream.call);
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

static bool is_without_tls(const struct reading *x)
{
        return !x->r->rq->tls && x->stream.call != NULL &&
               str_starts(str_of(x->stream.call->url.text), STR("http://"));
}

static struct err *begin_body(struct reading *x)
{
        struct forwarder *g = x->r->g;
        x->at = x->extent.offset;
        if (g->o.cache != NULL && x->extent.caching != CACHING_NEVER) {
                const struct known_version v = { x->r->subject.version, x->extent.key,
                                                 x->extent.size };
                gateway__version_note(g->versions, &v);
                x->cached = gateway__reader_of(g, &x->extent);
                x->cached.fetch = fetch;
                x->cached.arg = x;
                park(x);
        } else if ((x->buffer = gateway__buffer_take(&g->buffers)) == NULL) {
                return err_static(ERR_OVERLOAD);
        } else if (x->extent.length > PART_MIN && is_without_tls(x)) {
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

/* False: another reader has announced the same. */
static bool announce_fetch(struct reading *x, struct str range)
{
        uint64_t hash = x->r->subject.version + x->r->subject.part + gateway_tag(range), found = 0;
        _Atomic uint64_t *slot = &x->r->g->reads->fetching[hash % FETCH_SLOTS];
        if (atomic_compare_exchange_strong(slot, &found, hash))
                x->fetching = slot;
        return x->fetching != NULL || found != hash;
}

static struct gateway_want first_want(struct reading *x)
{
        struct forwarder *g = x->r->g;
        struct gateway_want want = { .any_version = true, .to = UINT64_MAX };
        struct known_version v;
        if (g->o.cache == NULL)
                return want;
        struct str range = http_req_header(x->r->rq, STR("Range"));
        if (gateway__version_find(g->versions, x->r->subject.version, &v) ||
            gateway__version_find(g->versions, x->r->subject.name, &v)) {
                uint64_t offset, length;
                if (range.n == 0 || http_range(range, v.size, &offset, &length) != RANGE_ONE) {
                        offset = 0;
                        length = v.size;
                }
                want = (struct gateway_want){ .key = v.key };
                if (!host_cache_missing(g->o.cache, v.key, v.size, offset, offset + length,
                                        &want.from, &want.to))
                        return (struct gateway_want){ .key = v.key };
        }
        return announce_fetch(x, range) ? want : (struct gateway_want){ .any_version = true };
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
        return NULL;
}

static struct err *respond(struct reading *x)
{
        const struct gateway_want want = first_want(x);
        AUTO_CALL struct gateway_call *c = NULL;
        TRY(first_call(x->r, &want, &x->extent, &c));
        if (c == NULL)
                return NULL;
        gateway__pass_head(x->r, c);
        TRY(take_stream(x, &want, &c));
        return x->extent.length > 0 ? begin_body(x) : NULL;
}

struct err *gateway__read(struct gateway_req *r)
{
        struct reading *x = arena_new(r->rq->arena, struct reading);
        if (x == NULL)
                return err_static(ERR_NO_MEMORY);
        x->r = r;
        list_init(&x->parked);
        struct err *e = respond(x);
        if (r->rs->arg != x)
                end_reading(x);
        return gateway__start_over_if(r, e);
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
        if (r->g->o.cache != NULL && x.caching != CACHING_NEVER)
                http_resp_headerf(r->rs, GATEWAY_COUNT_HEADER, "%" PRIu64,
                                  gateway_cached_bytes(r->g->o.cache, x.key, x.size));
        return NULL;
}

struct gateway_reads *gateway__reads_new(void)
{
        struct gateway_reads *reads = calloc(1, sizeof(*reads));
        if (reads != NULL) {
                mutex_init(&reads->lock, "gateway.reads", RANK_LEAF);
                list_init(&reads->parked);
        }
        return reads;
}

void gateway__reads_free(struct gateway_reads *reads)
{
        if (reads == NULL)
                return;
        ASSERT(list_empty(&reads->parked));
        mutex_fini(&reads->lock);
        free(reads);
}
