/* flow/host/cache.c: see cache.h.
 *
 * All data passes through memory as pieces, which are verified once and then shared. A reader holds the piece in which
 * it stands. When slow clients hold all of the memory in that way, new pieces are small. */
#include "flow/host/cache.h"

#include "base/digest.h"
#include "flow/own/claim.h"
#include "os/clock.h"
#include "os/thread.h"

#include <endian.h>
#include <stdlib.h>

#define DISK_PIECE (16 * HOST_BLOCK)
#define SMALL_PIECE (2 * HOST_BLOCK)
#define SHARE_WAIT_NS (20 * NS_PER_SEC) /* for another reader's fetch */
#define BYTES_PER_BUCKET ((size_t)16 << 10)

struct host_cache {
        struct host_disk *disk; /* may be null */
        size_t limit;
        atomic_size_t bytes; /* of all pieces, including those that only readers and writes hold */
        _Atomic uint64_t read[HOST_SOURCES];
        struct mutex lock; /* guards the lists, which hold one reference to each of their pieces */
        struct list use;   /* the least recently used first */
        size_t bucket_count;
        struct list buckets[];
};

/* ---- memory ---- */

static struct list *bucket_of(struct host_cache *c, struct host_key key)
{
        return &c->buckets[hash_mix(key.low) % c->bucket_count];
}

static bool contains(const struct host_piece *p, struct host_key key, uint32_t at)
{
        return host_key_eq(p->key, key) && at >= p->from && at - p->from < p->n;
}

/* Returns a new reference to the piece that has this offset. Otherwise it lowers *end to the start of the next piece. */
static struct host_piece *find(struct host_cache *c, struct host_key key, uint32_t at,
                               uint32_t *end)
{
        LOCK_SCOPE(&c->lock);
        LIST_FOREACH (link, bucket_of(c, key)) {
                struct host_piece *p = LIST_ENTRY(link, struct host_piece, bucket);
                if (contains(p, key, at)) {
                        list_remove(&p->use);
                        list_append(&c->use, &p->use);
                        return flow__piece_ref(p);
                }
                if (host_key_eq(p->key, key) && p->from > at)
                        *end = MIN(*end, p->from);
        }
        return NULL;
}

static void keep(struct host_cache *c, struct host_piece *p)
{
        LOCK_SCOPE(&c->lock);
        list_append(bucket_of(c, p->key), &flow__piece_ref(p)->bucket);
        list_append(&c->use, &p->use);
}

/* Drops pieces until at most `most` bytes are in use. False: readers and writes alone hold more. */
static bool shrink(struct host_cache *c, size_t most)
{
        while (atomic_load(&c->bytes) > most) {
                mutex_lock(&c->lock);
                struct host_piece *p = list_empty(&c->use)
                                               ? NULL
                                               : LIST_ENTRY(c->use.next, struct host_piece, use);
                if (p != NULL) {
                        list_remove(&p->use);
                        list_remove(&p->bucket);
                }
                mutex_unlock(&c->lock);
                if (p == NULL)
                        return false;
                flow__piece_unref(p);
        }
        return true;
}

/* ---- loading ---- */

/* Blocks of one segment. */
struct span {
        struct host_key key;
        uint64_t segment_at; /* in the object */
        uint32_t segment_size, from, to;
};

static struct host_piece *piece_for(struct host_cache *c, const struct span *s, uint32_t most)
{
        uint32_t n = MIN(s->to - s->from, most);
        if (!shrink(c, c->limit - MIN(c->limit, (size_t)n)))
                n = MIN(n, SMALL_PIECE);
        return flow__piece_new(s->key, s->segment_size, s->from, n, &c->bytes);
}

/* After a miss, the span ends before the next block that the disk has. */
static struct host_piece *load_from_disk(struct host_cache *c, struct span *s)
{
        struct host_piece *p = c->disk != NULL && flow__disk_may_have(c->disk, s->key)
                                       ? piece_for(c, s, DISK_PIECE)
                                       : NULL;
        uint32_t next;
        if (p == NULL || flow__disk_read(c->disk, p, &next))
                return p;
        ASSERT(next > s->from);
        s->to = MIN(s->to, next);
        flow__piece_unref(p);
        return NULL;
}

static struct err *load_from_cluster(struct host_reader *r, const struct span *s)
{
        struct host_piece *p = piece_for(r->node->host, s, HOST_SEGMENT);
        struct err *e = p != NULL ? r->fetch(r->arg, s->segment_at + p->from, p->data, p->n)
                                  : err_static(ERR_NO_MEMORY);
        if (e == NULL)
                r->piece = p;
        else
                flow__piece_unref(p);
        return e;
}

/* The caller has claimed the segment, and so may find what another reader has just loaded. */
static struct err *load(struct host_reader *r, struct span *s)
{
        struct host_cache *c = r->node->host;
        if ((r->piece = find(c, s->key, s->from, &s->to)) != NULL)
                return NULL;
        r->piece = load_from_disk(c, s);
        r->source = r->piece != NULL ? HOST_DISK : HOST_CLUSTER;
        if (r->piece == NULL)
                TRY(load_from_cluster(r, s));
        keep(c, r->piece);
        if (r->source == HOST_CLUSTER && c->disk != NULL)
                flow__disk_write(c->disk, r->piece);
        return NULL;
}

static struct span span_of(const struct host_reader *r, uint64_t offset, uint64_t until)
{
        uint64_t at = offset - offset % HOST_SEGMENT,
                 size = MIN(r->size - at, (uint64_t)HOST_SEGMENT);
        uint64_t end = (until - at + HOST_BLOCK - 1) / HOST_BLOCK * HOST_BLOCK;
        return (struct span){ .key = { r->first.high, r->first.low + offset / HOST_SEGMENT },
                              .segment_at = at,
                              .segment_size = (uint32_t)size,
                              .from = (uint32_t)(offset - at - offset % HOST_BLOCK),
                              .to = (uint32_t)MIN(end, size) };
}

/* Makes r->piece the one that has the span's first block. */
static struct err *seek(struct host_reader *r, struct span s)
{
        struct host_cache *c = r->node->host;
        struct flow_claim claim;
        uint32_t unused = s.to;
        if (r->piece != NULL && contains(r->piece, s.key, s.from))
                return NULL;
        flow__host_reader_fini(r);
        r->source = HOST_MEMORY;
        if ((r->piece = find(c, s.key, s.from, &unused)) != NULL) {
                if (c->disk != NULL) /* the disk must not evict what is read most */
                        (void)flow__disk_may_have(c->disk, s.key);
                return NULL;
        }
        const struct host_key key = s.key;
        AUTO_ERR struct err *late =
                flow__claim(r->node, 0, (struct str){ (const char *)&key, sizeof(key) },
                            clock_mono_ns() + SHARE_WAIT_NS, &claim);
        struct err *e = load(r, &s);
        if (late == NULL)
                flow__unclaim(r->node, &claim);
        return e;
}

struct err *flow__host_read(struct host_reader *r, uint64_t offset, char *p, size_t n,
                            uint64_t until)
{
        ASSERT(offset + n <= until && until <= r->size);
        for (size_t done = 0, step; done < n; done += step) {
                TRY(seek(r, span_of(r, offset + done, until)));
                size_t at = (size_t)((offset + done) % HOST_SEGMENT) - r->piece->from;
                step = MIN(n - done, r->piece->n - at);
                if (p == NULL)
                        continue;
                memcpy(p + done, r->piece->data + at, step);
                atomic_fetch_add_explicit(&r->node->host->read[r->source], step,
                                          memory_order_relaxed);
        }
        if (p != NULL && offset + n == until)
                flow__host_reader_fini(r);
        return NULL;
}

void flow__host_reader_fini(struct host_reader *r)
{
        flow__piece_unref(r->piece);
        r->piece = NULL;
}

struct host_key flow__host_key(const char *cluster, const struct obj_key *key,
                               const struct obj_meta *version)
{
        const uint64_t numbers[] = { htole64(key->bid), htole64(version->stamp.hlc),
                                     htole64(version->stamp.node), htole64(version->size) };
        char text[sizeof(numbers) + CLUSTER_UUID_MAX + 1 + OBJECT_KEY_MAX];
        unsigned char digest[DIGEST_MAX];
        size_t name_at = sizeof(numbers) + strlen(cluster) + 1;
        uint64_t halves[2];
        ASSERT(name_at + key->name.n <= sizeof(text));
        memcpy(text, numbers, sizeof(numbers));
        memcpy(text + sizeof(numbers), cluster, name_at - sizeof(numbers));
        memcpy(text + name_at, key->name.p, key->name.n);
        digest_of(DIGEST_SHA256, text, name_at + key->name.n, digest);
        memcpy(halves, digest, sizeof(halves));
        return (struct host_key){ be64toh(halves[0]), be64toh(halves[1]) };
}

/* ---- life ---- */

struct err *flow_host_cache_new(const struct host_cache_options *o, struct host_cache **ret)
{
        size_t count = o->memory / BYTES_PER_BUCKET + 1;
        struct host_cache *c = calloc(1, sizeof(*c) + count * sizeof(c->buckets[0]));
        if (c == NULL)
                return err_static(ERR_NO_MEMORY);
        c->limit = o->memory;
        c->bucket_count = count;
        mutex_init(&c->lock, "host.cache", RANK_LEAF);
        list_init(&c->use);
        for (size_t i = 0; i < count; i++)
                list_init(&c->buckets[i]);
        struct err *e = o->dir != NULL
                                ? flow__disk_open(o->dir, o->disk_bytes, o->memory / 4, &c->disk)
                                : NULL;
        if (e != NULL)
                flow_host_cache_free(c);
        else
                *ret = c;
        return e;
}

void flow_host_cache_free(struct host_cache *c)
{
        if (c == NULL || !flow__disk_close(c->disk)) /* a thread that hangs still uses it */
                return;
        (void)shrink(c, 0);
        mutex_fini(&c->lock);
        free(c);
}

bool flow_host_has_disk(const struct node *n)
{
        return n->host != NULL && n->host->disk != NULL;
}

struct host_cache_stats flow_host_cache_stats(struct host_cache *c)
{
        struct host_cache_stats s = { .from_memory = c->read[HOST_MEMORY],
                                      .from_disk = c->read[HOST_DISK],
                                      .from_cluster = c->read[HOST_CLUSTER],
                                      .memory_bytes = c->bytes };
        if (c->disk != NULL)
                s.disk = flow__disk_stats(c->disk);
        return s;
}
