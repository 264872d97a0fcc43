/* host/cache.c: see cache.h.
 *
 * A reader holds the piece in which it stands. The next piece comes from memory, from the segment's
 * disk, or from the cluster. Memory retains only what no disk has taken, because the kernel's page
 * cache has the rest. */
#include "host/cache.h"

#include "host/disks.h"
#include "host/prefetch.h"

#include <stdatomic.h>
#include <stdlib.h>

#define LOOKS_MAX 4u /* a reader that others keep overtaking then fetches unannounced */
#define FIRST_FETCH ((uint64_t)64 << 10) /* of data that is still arriving */

/* Immutable, except for the counters. */
struct host_cache {
        struct host_memory *memory;
        _Atomic uint64_t bytes[HOST_SOURCES];
        struct host_disks *disks;
        struct host_holds holds;
};

static struct host_span span_of(struct host_key key, uint64_t size, uint64_t offset, uint64_t until)
{
        ASSERT(offset < until && until <= size);
        uint64_t at = offset - offset % HOST_SEGMENT;
        return (struct host_span){ .key = { key.high, key.low + offset / HOST_SEGMENT },
                                   .segment_at = at,
                                   .object_size = size,
                                   .from = (uint32_t)(offset - at),
                                   .to = (uint32_t)MIN(until - at, (uint64_t)HOST_SEGMENT) };
}

static void count(struct host_cache *c, enum host_source source, size_t bytes)
{
        atomic_fetch_add_explicit(&c->bytes[source], bytes, memory_order_relaxed);
}

/* ---- reading ---- */

/* Takes the piece. */
static struct err *fetch(struct host_reader *r, struct host_piece *p)
{
        uint32_t n = host_span_length(&p->span);
        struct err *e = r->fetch(r->arg, p->span.segment_at + p->span.from, p->data, n);
        host__piece_end_fetch(p, e == NULL);
        if (e != NULL) {
                host__piece_unref(p);
                return e;
        }
        count(r->cache, HOST_CLUSTER, n);
        struct host_disk *disk = host__disks_choose(r->cache->disks, &p->span);
        if (!r->no_store && (disk == NULL || !host__disk_write(disk, p, r->secret)))
                host__piece_retain(p);
        r->piece = p;
        r->source = HOST_CLUSTER;
        return NULL;
}

static struct err *load(struct host_reader *r, const struct host_span *wanted,
                        struct host_splice *to)
{
        struct host_memory *m = r->cache->memory;
        for (unsigned looks = 1, ticket = 0;; looks++) {
                struct host_span s = *wanted;
                r->source = HOST_MEMORY;
                if ((r->piece = host__memory_find(m, &s, &ticket)) != NULL)
                        return NULL;
                r->source = HOST_DISK;
                struct host_disk *disk = host__disks_find(r->cache->disks, &s);
                if (disk != NULL &&
                    (r->piece = host__disk_read(disk, m, &s, r->secret, to)) != NULL)
                        return NULL;
                struct host_piece *p = host__piece_new(m, &s);
                if (p == NULL)
                        return err_static(ERR_NO_MEMORY);
                if (host__piece_begin_fetch(p, ticket) || looks == LOOKS_MAX)
                        return fetch(r, p);
                host__piece_unref(p);
        }
}

static void drop_piece(struct host_reader *r)
{
        host__piece_unref(r->piece);
        r->piece = NULL;
}

static struct err *seek(struct host_reader *r, uint64_t offset, uint64_t until,
                        struct host_splice *to)
{
        const struct host_span s = span_of(r->key, r->size, offset, until);
        const struct host_span *held = r->piece != NULL ? &r->piece->span : NULL;
        if (held != NULL && host_key_eq(held->key, s.key) && held->from <= s.from &&
            s.from < held->to)
                return NULL;
        drop_piece(r);
        return load(r, &s, to);
}

struct err *host_reader_seek(struct host_reader *r, uint64_t offset, uint64_t until)
{
        return seek(r, offset, until, NULL);
}

/* Up to `most` bytes of the reader's piece. */
static struct str take(struct host_reader *r, uint64_t offset, uint64_t most)
{
        const struct host_span *s = &r->piece->span;
        uint64_t at = offset - s->segment_at;
        ASSERT(s->from <= at && at < s->to);
        size_t n = (size_t)MIN(s->to - at, most);
        if (r->source != HOST_CLUSTER) {
                size_t fetched = r->discard != NULL ? r->discard(r->arg, offset, n) : 0;
                ASSERT(fetched <= n);
                count(r->cache, r->source, n - fetched);
                count(r->cache, HOST_CLUSTER, fetched);
        }
        return (struct str){ r->piece->data + (at - s->from), n };
}

struct err *host_reader_lend(struct host_reader *r, uint64_t offset, uint64_t until, bool splices,
                             struct host_part *ret)
{
        struct host_splice to = { .pipe = &r->pipe };
        TRY(seek(r, offset, until, splices ? &to : NULL));
        struct str bytes = take(r, offset, to.length > 0 ? to.length : until - offset);
        if (to.length == 0) {
                *ret = (struct host_part){ bytes.p, bytes.n, -1 };
                return NULL;
        }
        ASSERT(bytes.p == r->piece->data && bytes.n == to.length);
        *ret = (struct host_part){ NULL, bytes.n, r->pipe->read_fd };
        if (bytes.n == host_span_length(&r->piece->span)) /* the next read gets a warm buffer */
                drop_piece(r);
        return NULL;
}

struct err *host_reader_copy(struct host_reader *r, uint64_t offset, char *p, size_t n,
                             uint64_t until)
{
        ASSERT(offset + n <= until);
        for (size_t done = 0; done < n;) {
                TRY(host_reader_seek(r, offset + done, until));
                struct str part = take(r, offset + done, n - done);
                memcpy(p + done, part.p, part.n);
                done += part.n;
        }
        if (offset + n == until)
                host_reader_fini(r);
        return NULL;
}

uint64_t host_arriving_until(uint64_t from, uint64_t offset, uint64_t until)
{
        ASSERT(from <= offset);
        return MIN(until, offset + FIRST_FETCH * (1 + (offset - from) / FIRST_FETCH / 4));
}

void host_reader_fini(struct host_reader *r)
{
        drop_piece(r);
        pipe_give(r->pipe);
        r->pipe = NULL;
}

/* ---- what is cached ---- */

/* Whether the span's first byte is cached. It ends the span where that answer changes. */
static bool has(struct host_cache *c, struct host_span *s)
{
        if (host__memory_has(c->memory, s))
                return true;
        struct host_disk *disk = host__disks_find(c->disks, s);
        return disk != NULL && host__disk_has(disk, s);
}

uint64_t host_cache_count(struct host_cache *c, struct host_key key, uint64_t size)
{
        uint64_t cached = 0;
        struct host_span s;
        for (uint64_t at = 0; at < size; at += host_span_length(&s)) {
                s = span_of(key, size, at, size);
                cached += has(c, &s) ? host_span_length(&s) : 0;
        }
        return cached;
}

/* The end of the last missing byte in [from, to), or `from`. It searches the last segment first. */
static uint64_t end_of_missing(struct host_cache *c, struct host_key key, uint64_t size,
                               uint64_t from, uint64_t to)
{
        uint64_t end = from;
        while (end == from && to > from) {
                uint64_t first = MAX(from, (to - 1) / HOST_SEGMENT * HOST_SEGMENT);
                struct host_span s;
                for (uint64_t at = first; at < to; at += host_span_length(&s)) {
                        s = span_of(key, size, at, to);
                        end = has(c, &s) ? end : s.segment_at + s.to;
                }
                to = first;
        }
        return end;
}

bool host_cache_missing(struct host_cache *c, struct host_key key, uint64_t size, uint64_t from,
                        uint64_t to, uint64_t *ret_from, uint64_t *ret_to)
{
        for (struct host_span s; from < to; from += host_span_length(&s)) {
                s = span_of(key, size, from, to);
                if (has(c, &s))
                        continue;
                *ret_from = from;
                *ret_to = end_of_missing(c, key, size, s.segment_at + s.to, to);
                return true;
        }
        return false;
}

void host_cache_prefetch(struct host_cache *c, struct host_key key, uint64_t size, uint64_t from,
                         uint64_t to, bool with_data)
{
        const struct host_span s = span_of(key, size, from, to);
        host__disks_prefetch(c->disks, &s, with_data);
}

/* ---- what stays ---- */

void host_hold_begin(struct host_hold *h, struct host_cache *c, struct host_key key, uint64_t from,
                     uint64_t to)
{
        h->key = key;
        h->from = from;
        h->to = to;
        host__holds_add(&c->holds, h);
}

/* A piece that stayed in memory would never be fetched again, and so never reach a disk. */
bool host_cache_drop(struct host_cache *c, struct host_key key, uint64_t size)
{
        const uint64_t largest = UINT64_C(64) << 40; /* the size may come from a damaged file */
        return host__disks_drop(c->disks, key, MIN(size, largest));
}

void host_cache_expect(struct host_cache *c, struct host_key key, uint64_t from, uint64_t to)
{
        if (to - from > host__disks_limit(c->disks))
                return;
        for (uint64_t i = from / HOST_SEGMENT; i * HOST_SEGMENT < to; i++) {
                const struct host_key segment = { key.high, key.low + i };
                host__disks_expect(c->disks, segment);
                host__memory_drop(c->memory, segment);
        }
}

bool host_is_no_store(struct str cache_control)
{
        while (cache_control.n > 0)
                if (str_eq_nocase(str_trim(str_cut(&cache_control, ',')), STR("no-store")))
                        return true;
        return false;
}

/* ---- life ---- */

struct err *host_cache_new(const struct host_cache_options *o, struct host_cache **ret)
{
        struct host_cache *c = calloc(1, sizeof(*c));
        if (c == NULL)
                return err_static(ERR_NO_MEMORY);
        host__holds_init(&c->holds);
        c->memory = host__memory_new(o->memory, &c->holds);
        struct err *e = c->memory != NULL ? host__disks_open(o, &c->holds, &c->disks)
                                          : err_static(ERR_NO_MEMORY);
        if (e != NULL)
                host_cache_free(c);
        else
                *ret = c;
        return e;
}

void host_cache_free(struct host_cache *c)
{
        if (c == NULL || !host__disks_close(c->disks)) /* a thread that hangs still uses it */
                return;
        host__memory_free(c->memory);
        host__holds_fini(&c->holds);
        free(c);
}

void host_cache_set_memory(struct host_cache *c, size_t bytes)
{
        host__memory_set_limit(c->memory, bytes);
}

bool host_cache_has_disk(const struct host_cache *c)
{
        return c != NULL && host__disks_limit(c->disks) > 0;
}

uint64_t host_cache_capacity(struct host_cache *c)
{
        uint64_t on_disks = host__disks_limit(c->disks);
        return on_disks > 0 ? on_disks
                            : host__memory_limit(c->memory) / 2; /* fetches need the rest */
}

struct host_cache_stats host_cache_stats(struct host_cache *c)
{
        return (struct host_cache_stats){ .from_memory = c->bytes[HOST_MEMORY],
                                          .from_disk = c->bytes[HOST_DISK],
                                          .from_cluster = c->bytes[HOST_CLUSTER],
                                          .memory_bytes = host__memory_bytes(c->memory),
                                          .disk = host__disks_stats(c->disks) };
}
