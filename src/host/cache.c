/* host/cache.c: see cache.h.
 *
 * A reader holds the piece in which it stands. The next piece comes from memory, from the segment's
 * disk, or from the cluster. Memory retains only what no disk has taken, because the kernel's page
 * cache has the rest. */
#include "host/cache.h"

#include "base/hash.h"
#include "host/disk.h"

#include <stdatomic.h>
#include <stdlib.h>

#define BACKLOG_MAX ((size_t)4 * HOST_SEGMENT) /* for each disk; more would need fresh pages */
#define LOOKS_MAX 4u /* a reader that others keep overtaking then fetches unannounced */
#define FIRST_FETCH ((uint64_t)64 << 10) /* of data that is still arriving */

/* Immutable, except for the counters. */
struct host_cache {
        struct host_memory *memory;
        _Atomic uint64_t bytes[HOST_SOURCES];
        unsigned disk_count, lost_disks;
        struct {
                struct host_disk *disk;
                uint64_t seed;
        } disks[];
};

/* Rendezvous hashing: if a disk is lost or added, the others retain their segments. Null: no disk. */
static struct host_disk *disk_of(const struct host_cache *c, struct host_key key)
{
        struct host_disk *best = NULL;
        uint64_t most = 0;
        for (unsigned i = 0; i < c->disk_count; i++) {
                uint64_t weight = hash_mix(key.low ^ c->disks[i].seed);
                if (weight >= most) {
                        best = c->disks[i].disk;
                        most = weight;
                }
        }
        return best;
}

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
static struct err *fetch(struct host_reader *r, struct host_disk *disk, struct host_piece *p)
{
        uint32_t n = host_span_length(&p->span);
        struct err *e = r->fetch(r->arg, p->span.segment_at + p->span.from, p->data, n);
        host__piece_end_fetch(p, e == NULL);
        if (e != NULL) {
                host__piece_unref(p);
                return e;
        }
        count(r->cache, HOST_CLUSTER, n);
        if (disk == NULL || !host__disk_write(disk, p, r->secret))
                host__piece_retain(p);
        r->piece = p;
        r->source = HOST_CLUSTER;
        return NULL;
}

static struct err *load(struct host_reader *r, const struct host_span *wanted,
                        struct host_splice *to)
{
        struct host_memory *m = r->cache->memory;
        struct host_disk *disk = disk_of(r->cache, wanted->key);
        for (unsigned looks = 1, ticket = 0;; looks++) {
                struct host_span s = *wanted;
                r->source = HOST_MEMORY;
                if ((r->piece = host__memory_find(m, &s, &ticket)) != NULL)
                        return NULL;
                r->source = HOST_DISK;
                if (disk != NULL &&
                    (r->piece = host__disk_read(disk, m, &s, r->secret, to)) != NULL)
                        return NULL;
                struct host_piece *p = host__piece_new(m, &s);
                if (p == NULL)
                        return err_static(ERR_NO_MEMORY);
                if (host__piece_begin_fetch(p, ticket) || looks == LOOKS_MAX)
                        return fetch(r, disk, p);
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
        if (r->source != HOST_CLUSTER)
                count(r->cache, r->source, n);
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

bool host_cache_missing(struct host_cache *c, struct host_key key, uint64_t size, uint64_t from,
                        uint64_t to, uint64_t *ret_from, uint64_t *ret_to)
{
        uint64_t at = from;
        while (at < to) {
                struct host_span s = span_of(key, size, at, to);
                struct host_disk *disk = disk_of(c, s.key);
                bool has = host__memory_has(c->memory, &s) ||
                           (disk != NULL && host__disk_has(disk, &s));
                if (has && from < at)
                        break;
                at += host_span_length(&s);
                if (has)
                        from = at;
        }
        *ret_from = from;
        *ret_to = at;
        return from < at;
}

/* ---- life ---- */

static struct err *open_disks(struct host_cache *c, const struct host_cache_options *o)
{
        for (unsigned i = 0; i < o->dir_count; i++) {
                const struct host_disk_options how = { .dir = o->dirs[i],
                                                       .limit = o->disk_bytes / o->dir_count,
                                                       .backlog = MIN(o->memory / 4 / o->dir_count,
                                                                      BACKLOG_MAX),
                                                       .disks = o->dir_count };
                struct host_disk *d = NULL;
                TRY(host__disk_open(&how, &d));
                c->disks[c->disk_count].disk = d;
                c->disks[c->disk_count].seed = hash_xxh3(how.dir, strlen(how.dir));
                ++*(d != NULL ? &c->disk_count : &c->lost_disks);
        }
        return NULL;
}

struct err *host_cache_new(const struct host_cache_options *o, struct host_cache **ret)
{
        struct host_cache *c = calloc(1, sizeof(*c) + o->dir_count * sizeof(c->disks[0]));
        if (c == NULL)
                return err_static(ERR_NO_MEMORY);
        c->memory = host__memory_new(o->memory);
        struct err *e = c->memory != NULL ? open_disks(c, o) : err_static(ERR_NO_MEMORY);
        if (e != NULL)
                host_cache_free(c);
        else
                *ret = c;
        return e;
}

void host_cache_free(struct host_cache *c)
{
        bool closed = true;
        if (c == NULL)
                return;
        for (unsigned i = 0; i < c->disk_count; i++)
                closed &= host__disk_close(c->disks[i].disk);
        if (closed) /* otherwise a thread that hangs still uses it */
                host__memory_free(c->memory);
        free(c);
}

void host_cache_set_memory(struct host_cache *c, size_t bytes)
{
        host__memory_set_limit(c->memory, bytes);
}

bool host_cache_has_disk(const struct host_cache *c)
{
        return c != NULL && c->disk_count > 0;
}

struct host_cache_stats host_cache_stats(struct host_cache *c)
{
        struct host_cache_stats s = { .from_memory = c->bytes[HOST_MEMORY],
                                      .from_disk = c->bytes[HOST_DISK],
                                      .from_cluster = c->bytes[HOST_CLUSTER],
                                      .memory_bytes = host__memory_bytes(c->memory),
                                      .disk.errors = c->lost_disks };
        for (unsigned i = 0; i < c->disk_count; i++)
                host__disk_add_stats(c->disks[i].disk, &s.disk);
        return s;
}
