/* gateway/batch.c: see batch.h.
 *
 * The gateway does not parse the request. The node decides it, and describes the members of the TAR
 * file instead of sending them. If the cache lacks some, the request is repeated for just those. The
 * gateway then writes the TAR file. A node sends its usual response for other formats and for ETL. */
#include "gateway/batch.h"

#include "archive/archive.h"
#include "gateway/forward.h"
#include "gateway/read.h"
#include "gateway/response.h"
#include "host/prefetch.h"

#define TAR_BLOCK 512u
#define ITEMS_MAX 65536u
#define DESCRIPTION_MAX ((int64_t)32 << 20)
#define FAILURES_MAX 4u /* of responses, for one read */
#define PREFETCH_MEMBERS 32u
#define UNREQUESTED UINT64_MAX

struct member {
        struct gateway_item item;
        uint64_t position;     /* of its first byte in the open response, or UNREQUESTED */
        struct host_hold hold; /* until it is sent, if it is cached */
};

struct assembly {
        struct gateway_req *r;
        struct str after; /* the end of a multipart response */
        struct member *members;
        unsigned count;

        struct gateway_call *call; /* the open response; may be null */
        uint64_t position;         /* of its next byte */

        unsigned current; /* the member that is being sent */
        uint64_t sent;    /* bytes of its data */
        struct buf frame; /* what precedes its data */
        size_t frame_sent;
        struct host_reader cached;
        char *buffer;
        struct body_part part;
        unsigned prefetched; /* see prefetch(); 0: no data has waited for a disk yet */
};

/* ---- reading ahead ---- */

/* Call it after member i has waited for a disk, and for all members after that. The members before
 * *next have been requested already. */
static void prefetch(const struct assembly *a, unsigned i, bool with_data, unsigned *next)
{
        for (*next = MAX(*next, i + 1); *next < MIN(a->count, i + 1 + PREFETCH_MEMBERS); ++*next) {
                const struct member *m = &a->members[*next];
                const struct gateway_extent *x = &m->item.extent;
                if (x->length > 0 && x->caching != CACHING_NEVER &&
                    (!with_data || m->position == UNREQUESTED))
                        host_cache_prefetch(a->r->cache, x->key, x->size, x->offset,
                                            x->offset + x->length, with_data);
        }
}

/* ---- fetching ---- */

/* A cached member is held, because the batch's own fetches would evict it from a full cache. */
static bool is_missing(const struct assembly *a, struct member *m)
{
        const struct gateway_extent *x = &m->item.extent;
        uint64_t end = x->offset + x->length, from, to;
        if (x->length == 0 || x->caching == CACHING_NEVER)
                return x->length > 0;
        host_hold_end(&m->hold);
        host_hold_begin(&m->hold, a->r->cache, x->key, x->offset, end);
        if (!host_cache_missing(a->r->cache, x->key, x->size, x->offset, end, &from, &to))
                return false;
        host_hold_end(&m->hold);
        return true;
}

/* Chooses the members from the current one on that must be fetched. `needed` is one in any case. It
 * writes the header, and the stamps with which the response must begin. Returns their data's length. */
static uint64_t choose_missing(struct assembly *a, const struct member *needed, struct buf *line,
                               struct buf *stamps)
{
        uint64_t length = 0;
        unsigned waits = host_thread_disk_waits(), prefetched = 0;
        buf_adds(line, STR(GATEWAY_BATCH_HEADER ": "));
        size_t set_at = line->n;
        buf_printf(line, "%0*d\r\n", (int)(a->count + 3) / 4, 0);
        for (unsigned i = a->current; i < a->count && !line->bad; i++) {
                struct member *m = &a->members[i];
                ASSERT(m != NULL);
                m->position = m == needed || is_missing(a, m) ? length : UNREQUESTED;
                if (host_thread_disk_waits() != waits)
                        prefetch(a, i, false, &prefetched);
                if (m->position == UNREQUESTED)
                        continue;
                gateway_set_add(line->p + set_at, i);
                buf_add_u64(stamps, m->item.stamp);
                length += m->item.extent.length;
        }
        return length;
}

static struct err *request_missing(struct assembly *a, const struct member *needed)
{
        AUTO_BUF struct buf line = BUF_INIT, stamps = BUF_INIT;
        AUTO_CALL struct gateway_call *c = NULL;
        gateway__call_close(&a->call);
        uint64_t length = choose_missing(a, needed, &line, &stamps);
        char *received = buf_reserve(&stamps, stamps.n);
        TRY(err_first(buf_err(&line), buf_err(&stamps)));
        if (length == 0)
                return NULL;
        TRY(gateway__forward_again(a->r, buf_str(&line), &c));
        bool fits = http_reply_header(c->reply, STR(GATEWAY_BATCH_HEADER)).p != NULL &&
                    http_reply_length(c->reply) == (int64_t)(stamps.n + length);
        if (fits)
                TRY(gateway__call_read_all(c, received, stamps.n));
        if (!fits || memcmp(received, stamps.p, stamps.n) != 0)
                return err_new(ERR_CONFLICT,
                               "an object was replaced while the batch was being read");
        a->call = gateway__call_take(&c);
        a->position = 0;
        return NULL;
}

static struct err *read_at(struct assembly *a, uint64_t position, char *p, size_t n)
{
        TRY(gateway__call_skip(a->call, position - a->position));
        a->position = position + n;
        return gateway__call_read_all(a->call, p, n);
}

/* Reads bytes of the current member. The offset is that in its object. */
static struct err *fetch(void *assembly, uint64_t offset, char *p, size_t n)
{
        struct assembly *a = assembly;
        const struct member *m = &a->members[a->current];
        uint64_t within = offset - m->item.extent.offset;
        ASSERT(offset >= m->item.extent.offset && within + n <= m->item.extent.length);
        for (unsigned failures = 1;; failures++) {
                if (a->call == NULL || m->position == UNREQUESTED ||
                    m->position + within < a->position)
                        TRY(request_missing(a, m));
                struct err *e = read_at(a, m->position + within, p, n);
                if (e == NULL || failures == FAILURES_MAX)
                        return e;
                err_free(e);
                gateway__call_close(&a->call);
        }
}

/* A node sends a whole member, even if a part of it is cached, or another read has just fetched it. */
static size_t discard(void *assembly, uint64_t offset, size_t n)
{
        struct assembly *a = assembly;
        const struct member *m = &a->members[a->current];
        if (a->call == NULL || m->position == UNREQUESTED)
                return 0;
        uint64_t end = m->position + (offset - m->item.extent.offset) + n;
        ASSERT(end >= a->position);
        AUTO_ERR struct err *e = read_at(a, end, NULL, 0);
        if (e != NULL)
                gateway__call_close(&a->call);
        return e == NULL ? n : 0;
}

/* ---- the archive ---- */

static const char zeros[2 * TAR_BLOCK];

static size_t padding_of(const struct gateway_item *item)
{
        return -item->extent.length % TAR_BLOCK;
}

/* Adds the current member's header to the frame, or the end of the response. */
static struct err *begin_member(struct assembly *a)
{
        if (a->current == a->count) {
                buf_add(&a->frame, zeros, sizeof(zeros));
                buf_adds(&a->frame, a->after);
                return buf_err(&a->frame);
        }
        const struct gateway_item *item = &a->members[a->current].item;
        archive_tar_head(&a->frame, item->name, item->extent.length, 0, 0);
        if (item->extent.caching != CACHING_NEVER) {
                a->cached = gateway__reader_of(a->r->g, &item->extent);
                a->cached.fetch = fetch;
                a->cached.discard = discard;
                a->cached.arg = a;
        }
        return buf_err(&a->frame);
}

static struct err *next_member(struct assembly *a)
{
        host_hold_end(&a->members[a->current].hold);
        host_reader_fini(&a->cached);
        buf_clear(&a->frame);
        buf_add(&a->frame, zeros, padding_of(&a->members[a->current++].item));
        a->frame_sent = a->sent = 0;
        return begin_member(a);
}

/* Writes up to `room` bytes of the frame or of the current member's data. */
static struct err *write_some(struct assembly *a, char *p, size_t room, size_t *ret_n)
{
        if (a->frame_sent < a->frame.n) {
                *ret_n = MIN(room, a->frame.n - a->frame_sent);
                memcpy(p, a->frame.p + a->frame_sent, *ret_n);
                a->frame_sent += *ret_n;
                return NULL;
        }
        const struct gateway_extent *x = &a->members[a->current].item.extent;
        uint64_t offset = x->offset + a->sent;
        *ret_n = (size_t)MIN((uint64_t)room, x->length - a->sent);
        a->sent += *ret_n;
        if (*ret_n == 0)
                return next_member(a);
        if (x->caching == CACHING_NEVER)
                return fetch(a, offset, p, *ret_n);
        unsigned waits = host_thread_disk_waits();
        TRY(host_reader_copy(&a->cached, offset, p, *ret_n, x->offset + x->length));
        if (a->prefetched > 0 || host_thread_disk_waits() != waits)
                prefetch(a, a->current, true, &a->prefetched);
        return NULL;
}

static struct err *next_part(void *assembly, const struct body_part **ret, unsigned *ret_n)
{
        struct assembly *a = assembly;
        size_t used = 0, n = 0;
        for (; used < BUFFER_SIZE && (a->current < a->count || a->frame_sent < a->frame.n);
             used += n)
                TRY(write_some(a, a->buffer + used, BUFFER_SIZE - used, &n));
        a->part = (struct body_part){ .mem = a->buffer, .length = (int64_t)used };
        *ret = &a->part;
        *ret_n = 1;
        return NULL;
}

static void end_assembly(void *assembly)
{
        struct assembly *a = assembly;
        for (unsigned i = a->current; a->members != NULL && i < a->count; i++)
                host_hold_end(&a->members[i].hold);
        host_reader_fini(&a->cached);
        gateway__call_close(&a->call);
        gateway__buffer_give(&a->r->g->buffers, a->buffer);
        buf_fini(&a->frame);
}

/* ---- the description ---- */

static void *allocate(struct gateway_req *r, size_t n)
{
        AUTO_ERR struct err *e = http_budget_take(&r->g->memory, &r->rq->charge, n);
        return e == NULL ? arena_zalloc(r->rq->arena, n) : NULL;
}

/* *ret_length is that of the client's response. */
static struct err *read_description(struct assembly *a, struct gateway_call *c,
                                    uint64_t *ret_length)
{
        int64_t size = http_reply_length(c->reply);
        char *text = size > 0 && size <= DESCRIPTION_MAX ? allocate(a->r, (size_t)size) : NULL;
        if (text == NULL)
                return err_static(ERR_OVERLOAD);
        TRY(gateway__call_read_all(c, text, (size_t)size));
        struct buf_reader in = buf_reader_of((struct str){ text, (size_t)size });
        buf_adds(&a->frame, buf_get_lstr(&in));
        a->after = buf_get_lstr(&in);
        a->count = buf_get_u32(&in);
        if (in.bad || a->count > ITEMS_MAX)
                return err_new(ERR_UNAVAILABLE, "the description of a batch is malformed");
        if ((a->members = allocate(a->r, a->count * sizeof(*a->members))) == NULL)
                return err_static(ERR_OVERLOAD);
        *ret_length = a->frame.n + sizeof(zeros) + a->after.n;
        for (unsigned i = 0; i < a->count; i++) {
                struct gateway_item *item = &a->members[i].item;
                if (!gateway_item_read(&in, item))
                        return err_new(ERR_UNAVAILABLE, "the description of item %u is malformed",
                                       i);
                *ret_length += archive_tar_head_size(item->name, item->extent.length, 0) +
                               item->extent.length + padding_of(item);
        }
        return NULL;
}

static struct err *respond(struct assembly *a)
{
        struct gateway_req *r = a->r;
        AUTO_CALL struct gateway_call *c = NULL;
        uint64_t length = 0;
        TRY(gateway__forward(r, STR(GATEWAY_BATCH_HEADER ": " GATEWAY_DESCRIBE "\r\n"), &c));
        if (http_reply_header(c->reply, STR(GATEWAY_BATCH_HEADER)).p == NULL)
                return gateway__pass_response(r, &c);
        gateway__pass_head(r, c);
        TRY(read_description(a, c, &length));
        gateway__call_close(&c);
        if ((a->buffer = gateway__buffer_take(&r->g->buffers)) == NULL)
                return err_static(ERR_OVERLOAD);
        TRY(request_missing(a, NULL));
        TRY(begin_member(a));
        http_resp_parts(r->rs, next_part, (int64_t)length, end_assembly, a);
        return NULL;
}

struct err *gateway__batch(struct gateway_req *r)
{
        struct assembly *a = arena_new(r->rq->arena, struct assembly);
        if (a == NULL)
                return err_static(ERR_NO_MEMORY);
        a->r = r;
        struct err *e = respond(a);
        if (r->rs->arg != a)
                end_assembly(a);
        return gateway__start_over_if(r, e);
}
