/* flow/host/index.c: see index.h.
 *
 * New data is always admitted, and evicts what was used least recently. An evicted segment is remembered, and returns
 * only if it proves to be more popular than the next victim. Training reads each sample once in every epoch, so none is:
 * the cache then retains a fixed part of the data set, and hits as often as its size allows. */
#include "flow/host/index.h"

#include "base/hash.h"
#include "os/clock.h"

#include <stdlib.h>

#define EVICTED_PER_RETAINED 16u
#define IDLE_NS                                                                                    \
        (NS_PER_SEC * 3600 * 24) /* a victim that was not used for so long gives way to anything */
#define FIRST_BUCKETS 1024u

struct entry {
        struct host_key key;
        struct entry *next;
        struct list order;
        /* If it is retained: its last use, and its size on the disk. If it was evicted: the bytes that were fetched since. */
        int64_t time_ns;
        uint64_t bytes;
        unsigned writers;
        bool retained;
};

_Static_assert(sizeof(struct entry) + 4 * sizeof(void *) <= HOST_INDEX_ENTRY_BYTES,
               "with its buckets, and what malloc() adds");

struct host_index {
        struct entry **buckets;
        size_t bucket_count, entries_max;
        struct list retained, evicted; /* the oldest first */
        size_t retained_count, evicted_count;
        uint64_t bytes;
};

struct host_index *flow__host_index_new(size_t entries)
{
        struct host_index *x = calloc(1, sizeof(*x));
        struct entry **buckets = calloc(FIRST_BUCKETS, sizeof(*buckets));
        if (x == NULL || buckets == NULL) {
                free(x);
                free(buckets);
                return NULL;
        }
        *x = (struct host_index){ .buckets = buckets,
                                  .bucket_count = FIRST_BUCKETS,
                                  .entries_max = MAX(entries, (size_t)4) };
        list_init(&x->retained);
        list_init(&x->evicted);
        return x;
}

void flow__host_index_free(struct host_index *x)
{
        if (x == NULL)
                return;
        LIST_FOREACH_SAFE (at, next, &x->retained)
                free(LIST_ENTRY(at, struct entry, order));
        LIST_FOREACH_SAFE (at, next, &x->evicted)
                free(LIST_ENTRY(at, struct entry, order));
        free(x->buckets);
        free(x);
}

/* ---- the table ---- */

/* Where the key's entry is linked, or would be. */
static struct entry **link_of(const struct host_index *x, struct host_key key)
{
        struct entry **at = &x->buckets[hash_mix(key.low) % x->bucket_count];
        while (*at != NULL && !host_key_eq((*at)->key, key))
                at = &(*at)->next;
        return at;
}

/* Without memory, the chains just get longer. */
static void grow(struct host_index *x)
{
        struct entry **old = x->buckets, **larger = calloc(2 * x->bucket_count, sizeof(*larger));
        size_t count = x->bucket_count;
        if (larger == NULL)
                return;
        x->buckets = larger;
        x->bucket_count *= 2;
        for (size_t i = 0; i < count; i++)
                for (struct entry *e = old[i], *next; e != NULL; e = next) {
                        next = e->next;
                        e->next = NULL;
                        *link_of(x, e->key) = e;
                }
        free(old);
}

static void unlist(struct host_index *x, struct entry *e)
{
        list_remove(&e->order);
        --*(e->retained ? &x->retained_count : &x->evicted_count);
        x->bytes -= e->retained ? e->bytes : 0;
}

static void enlist(struct host_index *x, struct entry *e, bool retained, int64_t now_ns)
{
        e->retained = retained;
        e->time_ns = now_ns;
        e->bytes = 0;
        list_append(retained ? &x->retained : &x->evicted, &e->order);
        ++*(retained ? &x->retained_count : &x->evicted_count);
}

static struct entry *add(struct host_index *x, struct host_key key, int64_t now_ns)
{
        struct entry *e = calloc(1, sizeof(*e));
        if (e == NULL)
                return NULL;
        if (x->retained_count + x->evicted_count >= x->bucket_count)
                grow(x);
        e->key = key;
        *link_of(x, key) = e;
        enlist(x, e, true, now_ns);
        return e;
}

static void drop(struct host_index *x, struct entry *e)
{
        *link_of(x, e->key) = e->next;
        unlist(x, e);
        free(e);
}

static void set_size(struct host_index *x, struct entry *e, uint64_t bytes)
{
        ASSERT(e->retained);
        x->bytes = x->bytes - e->bytes + bytes;
        e->bytes = bytes;
}

static void make_newest(struct host_index *x, struct entry *e)
{
        list_remove(&e->order);
        list_append(e->retained ? &x->retained : &x->evicted, &e->order);
}

/* ---- the policy ---- */

bool flow__host_index_use(struct host_index *x, struct host_key key, int64_t now_ns)
{
        struct entry *e = *link_of(x, key);
        if (e == NULL || !e->retained)
                return false;
        e->time_ns = now_ns;
        make_newest(x, e);
        return true;
}

static bool is_over(const struct host_index *x, uint64_t limit, uint64_t more_bytes,
                    size_t more_entries)
{
        return x->bytes + more_bytes > limit ||
               x->retained_count + more_entries > x->entries_max / 4;
}

/* Between two uses of one sample, any other is read at most twice. */
static bool may_return(struct host_index *x, struct entry *e, const struct host_piece *p,
                       uint64_t limit, int64_t now_ns)
{
        if (!is_over(x, limit, p->segment_size, 1) || list_empty(&x->retained))
                return true;
        const struct entry *victim = LIST_ENTRY(x->retained.next, struct entry, order);
        if (e->time_ns <= victim->time_ns || e->bytes == 0) {
                e->time_ns = now_ns;
                e->bytes = 0;
        }
        e->bytes += p->n;
        make_newest(x, e);
        return e->bytes > (uint64_t)p->segment_size * 5 / 2 || now_ns - victim->time_ns > IDLE_NS;
}

bool flow__host_index_admit(struct host_index *x, const struct host_piece *p, uint64_t limit,
                            int64_t now_ns)
{
        struct entry *e = *link_of(x, p->key);
        if (e != NULL && !e->retained) {
                if (!may_return(x, e, p, limit, now_ns))
                        return false;
                unlist(x, e);
                enlist(x, e, true, now_ns);
        }
        if (e == NULL && (e = add(x, p->key, now_ns)) == NULL)
                return false;
        e->writers++;
        e->time_ns = now_ns;
        make_newest(x, e);
        set_size(x, e, e->bytes + p->n);
        return true;
}

void flow__host_index_written(struct host_index *x, struct host_key key, uint64_t bytes)
{
        struct entry *e = *link_of(x, key);
        ASSERT(e != NULL && e->retained && e->writers > 0);
        if (--e->writers > 0)
                return;
        if (bytes > 0)
                set_size(x, e, bytes);
        else
                drop(x, e);
}

void flow__host_index_found(struct host_index *x, struct host_key key, uint64_t bytes,
                            int64_t now_ns)
{
        struct entry *e = *link_of(x, key) == NULL ? add(x, key, now_ns) : NULL;
        if (e == NULL)
                return;
        set_size(x, e, bytes);
        list_remove(&e->order);
        list_prepend(&x->retained, &e->order);
}

void flow__host_index_forget(struct host_index *x, struct host_key key)
{
        struct entry *e = *link_of(x, key);
        if (e != NULL && e->writers == 0)
                drop(x, e);
}

static void limit_evicted(struct host_index *x)
{
        size_t most = MIN(EVICTED_PER_RETAINED * (x->retained_count + 1),
                          x->entries_max - x->entries_max / 4);
        for (struct list *at = x->evicted.next; x->evicted_count > most;) {
                struct entry *e = LIST_ENTRY(at, struct entry, order);
                at = at->next;
                drop(x, e);
        }
}

bool flow__host_index_evict(struct host_index *x, uint64_t limit, int64_t now_ns,
                            struct host_key *ret)
{
        if (!is_over(x, limit, 0, 0))
                return false;
        LIST_FOREACH (at, &x->retained) {
                struct entry *e = LIST_ENTRY(at, struct entry, order);
                if (e->writers > 0)
                        continue;
                *ret = e->key;
                unlist(x, e);
                enlist(x, e, false, now_ns);
                limit_evicted(x);
                return true;
        }
        return false;
}

uint64_t flow__host_index_bytes(const struct host_index *x)
{
        return x->bytes;
}
