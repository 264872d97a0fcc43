/* host/memory.c: see memory.h.
 *
 * A segment can have thousands of short pieces, so those are hashed by their position too. Large
 * buffers are reused, because fresh pages cost more than the bytes that are copied into them.
 *
 * On a large host, the segments are divided among shards. These share one limit, and the
 * least recently used piece of all is evicted first. */
#include "host/memory.h"

#include "base/hash.h"
#include "os/bulk.h"
#include "os/clock.h"
#include "os/lane.h"
#include "os/sysinfo.h"
#include "os/thread.h"

#include <stdatomic.h>
#include <stdlib.h>

#define GRAIN ((uint32_t)32 << 10) /* larger buffers are multiples of it, and are reused */
#define TIGHT_PIECE (4 * GRAIN)
#define LEAN_PIECE (GRAIN / 2)
#define TIGHT_EXCESS_LEAST ((size_t)4 << 20) /* see capacity_at() */
#define PAGE 4096u
#define SPARES_MAX 64u                     /* of one shard */
#define SPARE_BYTES_MAX ((size_t)64 << 20) /* of all, but each shard may keep two segments */
#define SHARDS_MAX 64u                     /* each has a bit in make_room() */
#define CPUS_PER_SHARD 4u
#define SHARE_WAIT_NS (20 * NS_PER_SEC) /* for another reader's fetch */
#define FIRST_CHAINS 64u
#define HELD_LOOKS 64u /* held pieces that one eviction passes over */
#define STRIPES 256u
#define LONG_PIECES (HOST_SEGMENT / HOST_ISLAND) /* in place of a position */

struct memory_shard {
        struct host_memory *all;
        struct mutex lock;             /* guards the rest */
        _Atomic size_t retained_bytes; /* may be read without the lock */
        _Atomic int64_t victim_ns;     /* the same: see note_victim_locked() */
        struct list retained;          /* without a reference; the least recently used first */
        struct list spares;            /* the most recently used first */
        size_t spare_count, spare_bytes;
        struct stripe {
                struct cond fetched;
                unsigned fetches; /* that have begun */
        } stripes[STRIPES];
        size_t linked, chain_count; /* `linked` pieces are in the chains */
        struct list *chains;
        char gap[LANE_GAP];
};

struct host_memory {
        _Atomic size_t bytes;
        char gap[LANE_GAP];
        _Atomic size_t limit;
        struct host_holds *holds;
        size_t spare_bytes_max; /* of one shard */
        unsigned n;
        struct memory_shard shards[];
};

/* The chains use the hash's low bits. */
static struct memory_shard *shard_of(struct host_memory *all, struct host_key key)
{
        return &all->shards[(hash_mix(key.low) >> 40) % all->n];
}

static struct stripe *stripe_of(struct memory_shard *m, struct host_key key)
{
        return &m->stripes[key.low % STRIPES];
}

static struct list *chain_of(struct memory_shard *m, struct host_key key, uint32_t position)
{
        return &m->chains[(hash_mix(key.low) + position) % m->chain_count];
}

static void unlink_locked(struct memory_shard *m, struct host_piece *p)
{
        m->linked -= !list_empty(&p->chain);
        list_remove(&p->chain);
}

/* ---- buffers ---- */

static size_t cost_of(uint32_t capacity)
{
        return sizeof(struct host_piece) + capacity;
}

static struct host_piece *allocate(uint32_t capacity)
{
        struct host_piece *p = malloc(sizeof(*p));
        if (p == NULL)
                return NULL;
        p->capacity = capacity;
        p->data = capacity == HOST_SEGMENT ? bulk_map(capacity)
                  : capacity > GRAIN       ? aligned_alloc(PAGE, capacity)
                                           : malloc(capacity);
        if (p->data != NULL)
                return p;
        free(p);
        return NULL;
}

/* Returning pages takes long, so the lock is not held. */
static void free_all(struct list *garbage)
{
        LIST_FOREACH_SAFE (at, next, garbage) {
                struct host_piece *p = LIST_ENTRY(at, struct host_piece, unused);
                if (p->capacity == HOST_SEGMENT)
                        bulk_unmap(p->data, p->capacity);
                else
                        free(p->data);
                free(p);
        }
}

static struct host_piece *take_unused_locked(struct memory_shard *m, struct list *link)
{
        struct host_piece *p = LIST_ENTRY(link, struct host_piece, unused);
        ASSERT(p->refs == 0);
        list_remove(&p->unused);
        unlink_locked(m, p);
        if (p->state != PIECE_RETAINED) {
                m->spare_count--;
                m->spare_bytes -= p->capacity;
        } else {
                m->retained_bytes -= cost_of(p->capacity);
        }
        return p;
}

static void discard_locked(struct memory_shard *m, struct host_piece *p, struct list *garbage)
{
        m->all->bytes -= cost_of(p->capacity);
        list_append(garbage, &p->unused);
}

static bool fits(const struct host_piece *p, uint32_t capacity)
{
        return p->capacity >= capacity && p->capacity <= capacity + capacity / 4;
}

static bool is_held(const struct host_piece *p)
{
        return host__is_held(p->shard->all->holds, p->span.key, p->span.from, p->span.to);
}

static size_t retained_bytes(const struct host_memory *all)
{
        size_t sum = 0;
        for (unsigned i = 0; i < all->n; i++)
                sum += all->shards[i].retained_bytes;
        return sum;
}

static bool lacks_room(const struct host_memory *all, uint32_t capacity)
{
        return all->bytes + capacity > all->limit;
}

/* Held pieces go only if the retained ones alone exceed the limit, and then the newest goes first. */
static struct list *choose_victim_locked(struct memory_shard *m)
{
        struct list *newest = m->retained.prev;
        if (m->spare_count > 0)
                return m->spares.prev;
        for (unsigned i = 0; i < HELD_LOOKS && !list_empty(&m->retained); i++) {
                struct list *oldest = m->retained.next;
                if (!is_held(LIST_ENTRY(oldest, struct host_piece, unused)))
                        return oldest;
                list_remove(oldest);
                list_append(&m->retained, oldest);
                LIST_ENTRY(oldest, struct host_piece, unused)->used_ns = clock_mono_ns();
        }
        return !list_empty(&m->retained) && retained_bytes(m->all) > m->all->limit ? newest : NULL;
}

/* Tells other threads how long the shard's next victim has been unused. A spare buffer goes first. */
static void note_victim_locked(struct memory_shard *m)
{
        int64_t ns = INT64_MAX;
        if (m->spare_count > 0)
                ns = 0;
        else if (!list_empty(&m->retained))
                ns = LIST_ENTRY(m->retained.next, struct host_piece, unused)->used_ns;
        m->victim_ns = ns;
}

static struct host_piece *take_spare(struct memory_shard *m, uint32_t capacity)
{
        LOCK_SCOPE(&m->lock);
        LIST_FOREACH (at, &m->spares) {
                if (!fits(LIST_ENTRY(at, struct host_piece, unused), capacity))
                        continue;
                struct host_piece *p = take_unused_locked(m, at);
                note_victim_locked(m);
                return p;
        }
        return NULL;
}

/* `skipped` has a bit for each shard. Null: no other shard has an unused piece. */
static struct memory_shard *shard_to_evict(struct host_memory *all, uint64_t skipped)
{
        struct memory_shard *best = NULL;
        int64_t oldest = INT64_MAX;
        for (unsigned i = 0; i < all->n; i++) {
                int64_t ns = all->shards[i].victim_ns;
                if (ns < oldest && !(skipped >> i & 1)) {
                        oldest = ns;
                        best = &all->shards[i];
                }
        }
        return best;
}

/* Returns an evicted buffer that fits. Otherwise it has made as much room for a new one as it can. */
static struct host_piece *make_room(struct host_memory *all, uint32_t capacity)
{
        struct host_piece *found = NULL;
        struct memory_shard *m;
        uint64_t skipped = 0;
        struct list garbage;
        list_init(&garbage);
        while (found == NULL && lacks_room(all, capacity) &&
               (m = shard_to_evict(all, skipped)) != NULL) {
                LOCK_SCOPE(&m->lock);
                struct list *victim = choose_victim_locked(m);
                struct host_piece *p = victim != NULL ? take_unused_locked(m, victim) : NULL;
                if (p == NULL)
                        skipped |= UINT64_C(1) << (m - all->shards);
                else if (fits(p, capacity))
                        found = p;
                else
                        discard_locked(m, p, &garbage);
                note_victim_locked(m);
        }
        free_all(&garbage);
        return found;
}

/* Every paused reader holds a piece, so short pieces may exceed the limit. When they have added
 * half to it, further pieces are so small that the limit of connections bounds their sum. */
static uint32_t capacity_at(size_t bytes, size_t limit, uint32_t wanted)
{
        if (bytes + wanted <= limit)
                return wanted;
        bool is_crowded = bytes > limit + MAX(limit / 2, TIGHT_EXCESS_LEAST);
        return MIN(wanted, is_crowded ? LEAN_PIECE : TIGHT_PIECE);
}

/* Counts a new buffer, and returns its capacity. */
static uint32_t reserve(struct host_memory *all, uint32_t wanted)
{
        size_t bytes = all->bytes;
        uint32_t capacity;
        do
                capacity = capacity_at(bytes, all->limit, wanted);
        while (!atomic_compare_exchange_weak(&all->bytes, &bytes, bytes + cost_of(capacity)));
        return capacity;
}

struct host_piece *host__piece_new(struct host_memory *all, const struct host_span *s)
{
        ASSERT(s->from < s->to && s->to <= host_segment_size(s));
        uint32_t n = host_span_length(s);
        uint32_t capacity = n <= GRAIN ? n : (n + GRAIN - 1) / GRAIN * GRAIN;
        struct memory_shard *own = shard_of(all, s->key);
        size_t half = all->limit / 2;
        if (capacity > half) /* one read must not empty a small cache */
                capacity = MIN(capacity, MAX((uint32_t)half / GRAIN * GRAIN, TIGHT_PIECE));
        struct host_piece *p = capacity > GRAIN ? take_spare(own, capacity) : NULL;
        if (p == NULL)
                p = make_room(all, capacity);
        if (p == NULL) {
                capacity = reserve(all, capacity);
                if ((p = allocate(capacity)) == NULL) {
                        all->bytes -= cost_of(capacity);
                        return NULL;
                }
        }
        *p = (struct host_piece){
                .span = *s, .data = p->data, .shard = own, .refs = 1, .capacity = p->capacity
        };
        p->span.to = s->from + MIN(n, capacity);
        list_init(&p->chain);
        list_init(&p->unused);
        return p;
}

struct host_piece *host__piece_ref(struct host_piece *p)
{
        LOCK_SCOPE(&p->shard->lock);
        ASSERT(p->refs > 0);
        p->refs++;
        return p;
}

static void release_locked(struct memory_shard *m, struct host_piece *p, struct list *garbage)
{
        ASSERT(p->state != PIECE_FETCHING);
        if (p->state != PIECE_RETAINED)
                unlink_locked(m, p);
        if (p->state == PIECE_RETAINED) {
                p->used_ns = clock_mono_ns();
                list_append(&m->retained, &p->unused);
                m->retained_bytes += cost_of(p->capacity);
        } else if (p->capacity > GRAIN) {
                list_prepend(&m->spares, &p->unused);
                m->spare_count++;
                m->spare_bytes += p->capacity;
        } else {
                discard_locked(m, p, garbage);
        }
        while (m->spare_count > SPARES_MAX || m->spare_bytes > m->all->spare_bytes_max)
                discard_locked(m, take_unused_locked(m, m->spares.prev), garbage);
        note_victim_locked(m);
}

void host__piece_unref(struct host_piece *p)
{
        if (p == NULL)
                return;
        struct memory_shard *m = p->shard;
        struct list garbage;
        list_init(&garbage);
        mutex_lock(&m->lock);
        bool is_last = --p->refs == 0;
        if (is_last)
                release_locked(m, p, &garbage);
        mutex_unlock(&m->lock);
        free_all(&garbage);
        if (is_last)
                (void)make_room(m->all, 0);
}

/* ---- sharing ---- */

/* On a miss, the span ends before the next long piece. */
static struct host_piece *look_up_locked(struct memory_shard *m, struct host_span *s)
{
        uint32_t own = s->from / HOST_ISLAND, end = s->to;
        const uint32_t positions[] = { LONG_PIECES, own, own - 1 };
        for (unsigned i = 0; i < (own > 0 ? 3 : 2); i++) {
                const struct list *chain = chain_of(m, s->key, positions[i]);
                LIST_FOREACH (at, chain) {
                        struct host_piece *p = LIST_ENTRY(at, struct host_piece, chain);
                        if (!host_key_eq(p->span.key, s->key) || p->span.to <= s->from)
                                continue;
                        if (p->span.from <= s->from)
                                return p;
                        if (host_span_length(&p->span) >= HOST_ISLAND)
                                end = MIN(end, p->span.from);
                }
        }
        s->to = end;
        return NULL;
}

struct host_piece *host__memory_find(struct host_memory *all, struct host_span *s,
                                     unsigned *ret_ticket)
{
        struct memory_shard *m = shard_of(all, s->key);
        struct stripe *stripe = stripe_of(m, s->key);
        int64_t deadline = clock_mono_ns() + SHARE_WAIT_NS;
        struct host_piece *p;
        LOCK_SCOPE(&m->lock);
        while ((p = look_up_locked(m, s)) != NULL) {
                if (p->state != PIECE_FETCHING) {
                        m->retained_bytes -= p->refs == 0 ? cost_of(p->capacity) : 0;
                        list_remove(&p->unused);
                        p->refs++;
                        note_victim_locked(m);
                        return p;
                }
                if (!cond_wait_until(&stripe->fetched, &m->lock, deadline))
                        break;
        }
        *ret_ticket = stripe->fetches;
        return NULL;
}

bool host__memory_has(struct host_memory *all, struct host_span *s)
{
        struct memory_shard *m = shard_of(all, s->key);
        LOCK_SCOPE(&m->lock);
        const struct host_piece *p = look_up_locked(m, s);
        if (p != NULL)
                s->to = MIN(s->to, p->span.to);
        return p != NULL;
}

/* The newest piece is found first, so that nobody waits again for a fetch that hangs. */
static void link_locked(struct memory_shard *m, struct host_piece *p)
{
        bool is_long = host_span_length(&p->span) >= HOST_ISLAND;
        list_prepend(chain_of(m, p->span.key, is_long ? LONG_PIECES : p->span.from / HOST_ISLAND),
                     &p->chain);
}

/* Without memory, the chains just get longer. */
static void grow_locked(struct memory_shard *m, size_t count)
{
        struct list *old = m->chains, *chains = malloc(count * sizeof(*chains));
        size_t old_count = m->chain_count;
        if (chains == NULL)
                return;
        for (size_t i = 0; i < count; i++)
                list_init(&chains[i]);
        m->chains = chains;
        m->chain_count = count;
        for (size_t i = 0; i < old_count; i++)
                LIST_FOREACH_SAFE (at, next, &old[i])
                        link_locked(m, LIST_ENTRY(at, struct host_piece, chain));
        free(old);
}

static void share_locked(struct memory_shard *m, struct host_piece *p)
{
        if (++m->linked > m->chain_count)
                grow_locked(m, 4 * m->chain_count);
        link_locked(m, p);
        stripe_of(m, p->span.key)->fetches++;
}

bool host__piece_begin_fetch(struct host_piece *p, unsigned ticket)
{
        LOCK_SCOPE(&p->shard->lock);
        ASSERT(p->state == PIECE_PRIVATE);
        if (stripe_of(p->shard, p->span.key)->fetches != ticket)
                return false;
        share_locked(p->shard, p);
        p->state = PIECE_FETCHING;
        return true;
}

void host__piece_end_fetch(struct host_piece *p, bool succeeded)
{
        LOCK_SCOPE(&p->shard->lock);
        ASSERT(p->state == PIECE_PRIVATE || p->state == PIECE_FETCHING);
        if (!succeeded)
                unlink_locked(p->shard, p);
        else if (p->state == PIECE_PRIVATE)
                share_locked(p->shard, p);
        p->state = succeeded ? PIECE_SHARED : PIECE_PRIVATE;
        cond_broadcast(&stripe_of(p->shard, p->span.key)->fetched);
}

void host__piece_retain(struct host_piece *p)
{
        LOCK_SCOPE(&p->shard->lock);
        ASSERT(p->state == PIECE_SHARED && p->refs > 0);
        p->state = PIECE_RETAINED;
}

void host__memory_drop(struct host_memory *all, struct host_key segment)
{
        struct memory_shard *m = shard_of(all, segment);
        struct list garbage;
        list_init(&garbage);
        mutex_lock(&m->lock);
        for (uint32_t position = 0; position <= LONG_PIECES; position++) {
                struct list *chain = chain_of(m, segment, position);
                LIST_FOREACH_SAFE (at, next, chain) {
                        struct host_piece *p = LIST_ENTRY(at, struct host_piece, chain);
                        if (host_key_eq(p->span.key, segment) && p->refs == 0 && !is_held(p))
                                discard_locked(m, take_unused_locked(m, &p->unused), &garbage);
                }
        }
        note_victim_locked(m);
        mutex_unlock(&m->lock);
        free_all(&garbage);
}

/* ---- life ---- */

static bool shard_init(struct memory_shard *m, struct host_memory *all)
{
        grow_locked(m, FIRST_CHAINS);
        if (m->chains == NULL)
                return false;
        m->all = all;
        m->victim_ns = INT64_MAX;
        mutex_init(&m->lock, "host.memory", RANK_LEAF);
        list_init(&m->retained);
        list_init(&m->spares);
        for (size_t i = 0; i < STRIPES; i++)
                cond_init(&m->stripes[i].fetched);
        return true;
}

struct host_memory *host__memory_new(size_t limit, struct host_holds *holds)
{
        unsigned n = MIN(MAX(sysinfo_cpus() / CPUS_PER_SHARD, 1u), SHARDS_MAX);
        struct host_memory *all = calloc(1, sizeof(*all) + n * sizeof(all->shards[0]));
        if (all == NULL)
                return NULL;
        all->limit = limit;
        all->holds = holds;
        all->spare_bytes_max = MAX(SPARE_BYTES_MAX / n, (size_t)2 * HOST_SEGMENT);
        while (all->n < n && shard_init(&all->shards[all->n], all))
                all->n++;
        if (all->n == n)
                return all;
        host__memory_free(all);
        return NULL;
}

void host__memory_set_limit(struct host_memory *all, size_t limit)
{
        all->limit = limit;
        (void)make_room(all, 0);
}

void host__memory_free(struct host_memory *all)
{
        if (all == NULL)
                return;
        host__memory_set_limit(all, 0);
        for (struct memory_shard *m = all->shards; m < all->shards + all->n; m++) {
                for (size_t i = 0; i < STRIPES; i++)
                        cond_fini(&m->stripes[i].fetched);
                mutex_fini(&m->lock);
                free(m->chains);
        }
        free(all);
}

size_t host__memory_bytes(struct host_memory *all)
{
        return all->bytes;
}

size_t host__memory_limit(struct host_memory *all)
{
        return all->limit;
}
