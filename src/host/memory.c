/* host/memory.c: see memory.h.
 *
 * A segment can have thousands of short pieces, so those are hashed by their position too. Large
 * buffers are reused, because fresh pages cost more than the bytes that are copied into them. */
#include "host/memory.h"

#include "base/hash.h"
#include "os/bulk.h"
#include "os/clock.h"
#include "os/thread.h"

#include <stdlib.h>

#define GRAIN ((uint32_t)32 << 10) /* larger buffers are multiples of it, and are reused */
#define TIGHT_PIECE (4 * GRAIN)
#define PAGE 4096u
#define SPARES_MAX 64u
#define SPARE_BYTES_MAX ((size_t)64 << 20)
#define SHARE_WAIT_NS (20 * NS_PER_SEC) /* for another reader's fetch */
#define FIRST_CHAINS 64u
#define HELD_LOOKS 64u /* held pieces that one eviction passes over */
#define STRIPES 256u
#define LONG_PIECES (HOST_SEGMENT / HOST_ISLAND) /* in place of a position */

struct host_memory {
        struct mutex lock; /* guards everything */
        size_t limit, bytes;
        struct host_holds *holds;
        size_t retained_bytes;
        struct list retained; /* without a reference; the least recently used first */
        struct list spares;   /* the most recently used first */
        size_t spare_count, spare_bytes;
        struct stripe {
                struct cond fetched;
                unsigned fetches; /* that have begun */
        } stripes[STRIPES];
        size_t piece_count, chain_count;
        struct list *chains;
};

static struct stripe *stripe_of(struct host_memory *m, struct host_key key)
{
        return &m->stripes[key.low % STRIPES];
}

static struct list *chain_of(struct host_memory *m, struct host_key key, uint32_t position)
{
        return &m->chains[(hash_mix(key.low) + position) % m->chain_count];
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

static struct host_piece *take_unused_locked(struct host_memory *m, struct list *link)
{
        struct host_piece *p = LIST_ENTRY(link, struct host_piece, unused);
        ASSERT(p->refs == 0);
        list_remove(&p->unused);
        list_remove(&p->chain);
        if (p->state != PIECE_RETAINED) {
                m->spare_count--;
                m->spare_bytes -= p->capacity;
        } else {
                m->retained_bytes -= cost_of(p->capacity);
        }
        return p;
}

static void discard_locked(struct host_memory *m, struct host_piece *p, struct list *garbage)
{
        m->bytes -= cost_of(p->capacity);
        m->piece_count--;
        list_append(garbage, &p->unused);
}

static bool fits(const struct host_piece *p, uint32_t capacity)
{
        return p->capacity >= capacity && p->capacity <= capacity + capacity / 4;
}

static bool is_held(const struct host_piece *p)
{
        return host__is_held(p->memory->holds, p->span.key, p->span.from, p->span.to);
}

/* Held pieces go only if the retained ones alone exceed the limit, and then the newest goes first. */
static struct list *choose_victim_locked(struct host_memory *m)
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
        }
        return m->retained_bytes > m->limit ? newest : NULL;
}

/* Returns an unused buffer that fits. Otherwise it has made as much room for a new one as it can. */
static struct host_piece *make_room_locked(struct host_memory *m, uint32_t capacity,
                                           struct list *garbage)
{
        for (struct list *at = m->spares.next; capacity > GRAIN && at != &m->spares; at = at->next)
                if (fits(LIST_ENTRY(at, struct host_piece, unused), capacity))
                        return take_unused_locked(m, at);
        for (struct list *victim;
             m->bytes + capacity > m->limit && (victim = choose_victim_locked(m)) != NULL;) {
                struct host_piece *p = take_unused_locked(m, victim);
                if (fits(p, capacity))
                        return p;
                discard_locked(m, p, garbage);
        }
        return NULL;
}

struct host_piece *host__piece_new(struct host_memory *m, const struct host_span *s)
{
        ASSERT(s->from < s->to && s->to <= host_segment_size(s));
        uint32_t n = host_span_length(s);
        uint32_t capacity = n <= GRAIN ? n : (n + GRAIN - 1) / GRAIN * GRAIN;
        struct list garbage;
        list_init(&garbage);
        mutex_lock(&m->lock);
        if (capacity > m->limit / 2) /* one read must not empty a small cache */
                capacity =
                        MIN(capacity, MAX((uint32_t)(m->limit / 2) / GRAIN * GRAIN, TIGHT_PIECE));
        struct host_piece *p = make_room_locked(m, capacity, &garbage);
        if (p == NULL && m->bytes + capacity > m->limit)
                capacity = MIN(capacity, TIGHT_PIECE);
        m->bytes += p == NULL ? cost_of(capacity) : 0;
        m->piece_count += p == NULL;
        mutex_unlock(&m->lock);
        free_all(&garbage);
        if (p == NULL && (p = allocate(capacity)) == NULL) {
                LOCK_SCOPE(&m->lock);
                m->bytes -= cost_of(capacity);
                m->piece_count--;
                return NULL;
        }
        *p = (struct host_piece){
                .span = *s, .data = p->data, .memory = m, .refs = 1, .capacity = p->capacity
        };
        p->span.to = s->from + MIN(n, capacity);
        list_init(&p->chain);
        list_init(&p->unused);
        return p;
}

struct host_piece *host__piece_ref(struct host_piece *p)
{
        LOCK_SCOPE(&p->memory->lock);
        ASSERT(p->refs > 0);
        p->refs++;
        return p;
}

static void release_locked(struct host_memory *m, struct host_piece *p, struct list *garbage)
{
        ASSERT(p->state != PIECE_FETCHING);
        if (p->state != PIECE_RETAINED)
                list_remove(&p->chain);
        if (p->state == PIECE_RETAINED) {
                list_append(&m->retained, &p->unused);
                m->retained_bytes += cost_of(p->capacity);
        } else if (p->capacity > GRAIN) {
                list_prepend(&m->spares, &p->unused);
                m->spare_count++;
                m->spare_bytes += p->capacity;
        } else {
                discard_locked(m, p, garbage);
        }
        while (m->spare_count > SPARES_MAX || m->spare_bytes > SPARE_BYTES_MAX)
                discard_locked(m, take_unused_locked(m, m->spares.prev), garbage);
        (void)make_room_locked(m, 0, garbage);
}

void host__piece_unref(struct host_piece *p)
{
        if (p == NULL)
                return;
        struct host_memory *m = p->memory;
        struct list garbage;
        list_init(&garbage);
        mutex_lock(&m->lock);
        if (--p->refs == 0)
                release_locked(m, p, &garbage);
        mutex_unlock(&m->lock);
        free_all(&garbage);
}

/* ---- sharing ---- */

/* On a miss, the span ends before the next long piece. */
static struct host_piece *look_up_locked(struct host_memory *m, struct host_span *s)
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

struct host_piece *host__memory_find(struct host_memory *m, struct host_span *s,
                                     unsigned *ret_ticket)
{
        struct stripe *stripe = stripe_of(m, s->key);
        int64_t deadline = clock_mono_ns() + SHARE_WAIT_NS;
        struct host_piece *p;
        LOCK_SCOPE(&m->lock);
        while ((p = look_up_locked(m, s)) != NULL) {
                if (p->state != PIECE_FETCHING) {
                        m->retained_bytes -= p->refs == 0 ? cost_of(p->capacity) : 0;
                        list_remove(&p->unused);
                        p->refs++;
                        return p;
                }
                if (!cond_wait_until(&stripe->fetched, &m->lock, deadline))
                        break;
        }
        *ret_ticket = stripe->fetches;
        return NULL;
}

bool host__memory_has(struct host_memory *m, struct host_span *s)
{
        LOCK_SCOPE(&m->lock);
        const struct host_piece *p = look_up_locked(m, s);
        if (p != NULL)
                s->to = MIN(s->to, p->span.to);
        return p != NULL;
}

/* The newest piece is found first, so that nobody waits again for a fetch that hangs. */
static void link_locked(struct host_memory *m, struct host_piece *p)
{
        bool is_long = host_span_length(&p->span) >= HOST_ISLAND;
        list_prepend(chain_of(m, p->span.key, is_long ? LONG_PIECES : p->span.from / HOST_ISLAND),
                     &p->chain);
}

/* Without memory, the chains just get longer. */
static void grow_locked(struct host_memory *m, size_t count)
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

static void share_locked(struct host_memory *m, struct host_piece *p)
{
        if (m->piece_count > m->chain_count)
                grow_locked(m, 4 * m->chain_count);
        link_locked(m, p);
        stripe_of(m, p->span.key)->fetches++;
}

bool host__piece_begin_fetch(struct host_piece *p, unsigned ticket)
{
        LOCK_SCOPE(&p->memory->lock);
        ASSERT(p->state == PIECE_PRIVATE);
        if (stripe_of(p->memory, p->span.key)->fetches != ticket)
                return false;
        share_locked(p->memory, p);
        p->state = PIECE_FETCHING;
        return true;
}

void host__piece_end_fetch(struct host_piece *p, bool succeeded)
{
        LOCK_SCOPE(&p->memory->lock);
        ASSERT(p->state == PIECE_PRIVATE || p->state == PIECE_FETCHING);
        if (!succeeded)
                list_remove(&p->chain);
        else if (p->state == PIECE_PRIVATE)
                share_locked(p->memory, p);
        p->state = succeeded ? PIECE_SHARED : PIECE_PRIVATE;
        cond_broadcast(&stripe_of(p->memory, p->span.key)->fetched);
}

void host__piece_retain(struct host_piece *p)
{
        LOCK_SCOPE(&p->memory->lock);
        ASSERT(p->state == PIECE_SHARED && p->refs > 0);
        p->state = PIECE_RETAINED;
}

void host__memory_drop(struct host_memory *m, struct host_key segment)
{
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
        mutex_unlock(&m->lock);
        free_all(&garbage);
}

/* ---- life ---- */

struct host_memory *host__memory_new(size_t limit, struct host_holds *holds)
{
        struct host_memory *m = calloc(1, sizeof(*m));
        if (m != NULL)
                grow_locked(m, FIRST_CHAINS);
        if (m == NULL || m->chains == NULL) {
                free(m);
                return NULL;
        }
        m->limit = limit;
        m->holds = holds;
        mutex_init(&m->lock, "host.memory", RANK_LEAF);
        list_init(&m->retained);
        list_init(&m->spares);
        for (size_t i = 0; i < STRIPES; i++)
                cond_init(&m->stripes[i].fetched);
        return m;
}

void host__memory_set_limit(struct host_memory *m, size_t limit)
{
        struct list garbage;
        list_init(&garbage);
        mutex_lock(&m->lock);
        m->limit = limit;
        (void)make_room_locked(m, 0, &garbage);
        mutex_unlock(&m->lock);
        free_all(&garbage);
}

void host__memory_free(struct host_memory *m)
{
        if (m == NULL)
                return;
        host__memory_set_limit(m, 0);
        for (size_t i = 0; i < STRIPES; i++)
                cond_fini(&m->stripes[i].fetched);
        mutex_fini(&m->lock);
        free(m->chains);
        free(m);
}

size_t host__memory_bytes(struct host_memory *m)
{
        LOCK_SCOPE(&m->lock);
        return m->bytes;
}

size_t host__memory_limit(struct host_memory *m)
{
        LOCK_SCOPE(&m->lock);
        return m->limit;
}
