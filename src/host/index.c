/* host/index.c: see index.h.
 *
 * New data is always admitted, and evicts what was used least recently. An evicted segment is remembered, and returns
 * only if it proves to be more popular than the next victim. Training reads each sample once in every epoch, so none is:
 * the cache then retains a fixed part of the data set, and hits as often as its size allows.
 *
 * What fits into the cache, such as a model, returns at once. That is a large object by itself, or a
 * group (key.h) that was complete before its first segment was evicted. */
#include "host/index.h"

#include "base/hash.h"
#include "base/list.h"
#include "os/clock.h"
#include "os/lane.h"
#include "os/thread.h"

#include <stdlib.h>

#define EVICTED_PER_RETAINED 16u
#define IDLE_NS                                                                                    \
        (NS_PER_SEC * 3600 * 24) /* a victim that was not used for so long gives way to anything */
#define LARGE_PART 3u /* a larger part of the cache than this is no shard of a data set */
#define MODEL_PART                                                                                 \
        8u /* and a larger part than this is taken for a model, not for a folder of one */
#define PAGE 4096u
#define HELD_EXCESS ((uint64_t)8 * HOST_SEGMENT) /* twice the backlog of writes */
#define TABLES 64u
#define FIRST_BUCKETS 16u
#define RANK_TABLE ((enum lock_rank)(RANK_LEAF + 1))

struct entry {
        struct host_key key;
        struct entry *next;
        struct list order;
        /* If it is retained: its last use, and its size on the disk. If it was evicted: the bytes that were fetched since. */
        int64_t time_ns;
        uint64_t bytes;
        uint16_t writers;
        uint16_t pages; /* its size on the disk, also after it was evicted */
        bool retained;
        enum __attribute__((packed)) {
                FIRST_STAY,
                RETURNED,  /* and not read since */
                CONFIRMED, /* it was read after its return */
                IN_CYCLE,  /* another return evicted it before that, so together they do not fit */
                EXPECTED,  /* it was evicted, and returns in any case */
        } history;
};

struct group {
        uint64_t pages;         /* of its retained and remembered segments */
        unsigned evicted : 31;  /* segments that are remembered */
        unsigned overflows : 1; /* new data has arrived since the first of them was evicted */
};

_Static_assert(sizeof(struct entry) + 4 * sizeof(void *) <= HOST_INDEX_ENTRY_BYTES,
               "with its buckets, and what malloc() adds");

/* For host__index_has(), the lock is held while a chain or an entry's `retained` changes. */
struct table {
        struct mutex lock;
        struct entry **buckets;
        size_t bucket_count, count;
        char gap[LANE_GAP];
};

struct host_index {
        struct table *tables;
        size_t entries_max;
        struct list retained, evicted; /* the oldest first */
        size_t retained_count, evicted_count;
        uint64_t bytes;
        uint64_t others; /* the limit of the other disks */
        struct host_holds *holds;
        uint64_t returning; /* the key's high half, if the last admission was a return; else 0 */
        struct group groups[UINT16_MAX + 1];
};

struct host_index *host__index_new(size_t entries, struct host_holds *holds)
{
        struct host_index *x = calloc(1, sizeof(*x));
        struct table *tables = calloc(TABLES, sizeof(*tables));
        bool complete = true;
        if (x == NULL || tables == NULL) {
                free(x);
                free(tables);
                return NULL;
        }
        for (struct table *t = tables; t < tables + TABLES; t++) {
                mutex_init(&t->lock, "host.index", RANK_TABLE);
                t->bucket_count = FIRST_BUCKETS;
                t->buckets = calloc(FIRST_BUCKETS, sizeof(*t->buckets));
                complete &= t->buckets != NULL;
        }
        x->tables = tables;
        x->entries_max = MAX(entries, (size_t)4);
        x->holds = holds;
        list_init(&x->retained);
        list_init(&x->evicted);
        if (complete)
                return x;
        host__index_free(x);
        return NULL;
}

void host__index_free(struct host_index *x)
{
        if (x == NULL)
                return;
        LIST_FOREACH_SAFE (at, next, &x->retained)
                free(LIST_ENTRY(at, struct entry, order));
        LIST_FOREACH_SAFE (at, next, &x->evicted)
                free(LIST_ENTRY(at, struct entry, order));
        for (struct table *t = x->tables; t < x->tables + TABLES; t++) {
                mutex_fini(&t->lock);
                free(t->buckets);
        }
        free(x->tables);
        free(x);
}

/* ---- the table ---- */

static struct table *table_of(const struct host_index *x, struct host_key key)
{
        return &x->tables[(hash_mix(key.low) >> 40) % TABLES];
}

/* Where the key's entry is linked, or would be. */
static struct entry **link_of(const struct host_index *x, struct host_key key)
{
        const struct table *t = table_of(x, key);
        struct entry **at = &t->buckets[hash_mix(key.low) % t->bucket_count];
        while (*at != NULL && !host_key_eq((*at)->key, key))
                at = &(*at)->next;
        return at;
}

/* Without memory, the chains just get longer. */
static void grow_locked(struct host_index *x, struct table *t)
{
        struct entry **old = t->buckets, **larger = calloc(2 * t->bucket_count, sizeof(*larger));
        size_t count = t->bucket_count;
        if (larger == NULL)
                return;
        t->buckets = larger;
        t->bucket_count *= 2;
        for (size_t i = 0; i < count; i++)
                for (struct entry *e = old[i], *next; e != NULL; e = next) {
                        next = e->next;
                        e->next = NULL;
                        *link_of(x, e->key) = e;
                }
        free(old);
}

static struct group *group_of(struct host_index *x, const struct entry *e)
{
        return &x->groups[host_key_group(e->key)];
}

static void unlist(struct host_index *x, struct entry *e)
{
        if (!e->retained && --group_of(x, e)->evicted == 0)
                group_of(x, e)->overflows = false;
        list_remove(&e->order);
        --*(e->retained ? &x->retained_count : &x->evicted_count);
        x->bytes -= e->retained ? e->bytes : 0;
}

static void enlist(struct host_index *x, struct entry *e, bool retained, int64_t now_ns)
{
        if (!retained)
                group_of(x, e)->evicted++;
        mutex_lock(&table_of(x, e->key)->lock);
        e->retained = retained;
        mutex_unlock(&table_of(x, e->key)->lock);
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
        struct table *t = table_of(x, key);
        e->key = key;
        mutex_lock(&t->lock);
        if (t->count++ >= t->bucket_count)
                grow_locked(x, t);
        *link_of(x, key) = e;
        mutex_unlock(&t->lock);
        enlist(x, e, true, now_ns);
        return e;
}

static void drop(struct host_index *x, struct entry *e)
{
        struct table *t = table_of(x, e->key);
        mutex_lock(&t->lock);
        *link_of(x, e->key) = e->next;
        t->count--;
        mutex_unlock(&t->lock);
        group_of(x, e)->pages -= e->pages;
        unlist(x, e);
        free(e);
}

static void set_size(struct host_index *x, struct entry *e, uint64_t bytes)
{
        ASSERT(e->retained);
        x->bytes = x->bytes - e->bytes + bytes;
        e->bytes = bytes;
        group_of(x, e)->pages -= e->pages;
        e->pages = (uint16_t)((MIN(bytes, (uint64_t)HOST_SEGMENT) + PAGE - 1) / PAGE);
        group_of(x, e)->pages += e->pages;
}

static void make_newest(struct host_index *x, struct entry *e)
{
        list_remove(&e->order);
        list_append(e->retained ? &x->retained : &x->evicted, &e->order);
}

/* ---- the policy ---- */

bool host__index_has(const struct host_index *x, struct host_key key)
{
        LOCK_SCOPE(&table_of(x, key)->lock);
        const struct entry *e = *link_of(x, key);
        return e != NULL && e->retained;
}

void host__index_hit(struct host_index *x, struct host_key key, int64_t now_ns)
{
        struct entry *e = *link_of(x, key);
        if (e == NULL || !e->retained)
                return;
        if (e->history == RETURNED)
                e->history = CONFIRMED;
        e->time_ns = now_ns;
        make_newest(x, e);
}

static bool is_over(const struct host_index *x, uint64_t limit, uint64_t more_bytes,
                    size_t more_entries)
{
        return x->bytes + more_bytes > limit ||
               x->retained_count + more_entries > x->entries_max / 4;
}

bool host__index_remembers(const struct host_index *x, struct host_key key)
{
        return *link_of(x, key) != NULL;
}

bool host__index_has_room(const struct host_index *x, const struct host_span *s, uint64_t limit)
{
        return !is_over(x, limit, host_segment_size(s) + PAGE, 1);
}

void host__index_set_others(struct host_index *x, uint64_t limit)
{
        x->others = limit;
}

void host__index_expect(struct host_index *x, struct host_key key, int64_t now_ns)
{
        struct entry *e = *link_of(x, key);
        if (e != NULL && !e->retained)
                e->history = EXPECTED;
        host__index_hit(x, key, now_ns);
}

static bool fits(struct host_index *x, const struct entry *e, const struct host_span *s,
                 uint64_t limit)
{
        const struct group *g = group_of(x, e);
        uint64_t cache = limit + x->others, group = g->pages * PAGE;
        bool is_whole = MAX(e->pages * PAGE, host_span_length(s)) >= host_segment_size(s);
        bool is_large = s->object_size > cache / LARGE_PART && is_whole;
        bool is_model = e->history != IN_CYCLE || (group > limit / MODEL_PART && group <= limit);
        return s->object_size <= cache && (is_large || (is_model && !g->overflows));
}

/* A held segment will soon be read, so it counts as used now. */
static struct entry *oldest_unheld(struct host_index *x, int64_t now_ns)
{
        struct list *at = x->retained.next;
        for (size_t i = 0; i < x->retained_count; i++) {
                struct entry *e = LIST_ENTRY(at, struct entry, order);
                at = at->next;
                if (e->writers > 0)
                        continue;
                if (x->holds == NULL || !host__is_held(x->holds, e->key, 0, HOST_SEGMENT))
                        return e;
                e->time_ns = now_ns;
                make_newest(x, e);
        }
        return NULL;
}

/* Between two uses of one sample, any other is read at most twice. */
static bool may_return(struct host_index *x, struct entry *e, const struct host_span *s,
                       uint64_t limit, int64_t now_ns)
{
        if (!is_over(x, limit, host_segment_size(s), 1) || list_empty(&x->retained) ||
            e->history == EXPECTED || fits(x, e, s, limit))
                return true;
        const struct entry *victim = LIST_ENTRY(x->retained.next, struct entry, order);
        if (e->time_ns <= victim->time_ns || e->bytes == 0) {
                e->time_ns = now_ns;
                e->bytes = 0;
        }
        e->bytes += host_span_length(s);
        make_newest(x, e);
        /* The margin is less than the first fetch of a third read, so that all of that read returns. */
        return e->bytes > 2 * host_segment_size(s) + MIN(host_segment_size(s) / 2, 8 * PAGE) ||
               now_ns - victim->time_ns > IDLE_NS;
}

bool host__index_admit(struct host_index *x, const struct host_span *s, uint64_t limit,
                       int64_t now_ns)
{
        struct entry *e = *link_of(x, s->key);
        if (is_over(x, limit, 0, 0) && oldest_unheld(x, now_ns) == NULL)
                return false;
        if (e != NULL && !e->retained) {
                if (!may_return(x, e, s, limit, now_ns))
                        return false;
                unlist(x, e);
                enlist(x, e, true, now_ns);
                e->history = RETURNED;
        }
        if (e == NULL && (e = add(x, s->key, now_ns)) == NULL)
                return false;
        if (e->history == FIRST_STAY && group_of(x, e)->evicted > 0 &&
            is_over(x, limit, host_span_length(s), 0))
                group_of(x, e)->overflows = true;
        x->returning = e->history == RETURNED ? e->key.high : 0;
        e->writers++;
        e->time_ns = now_ns;
        make_newest(x, e);
        set_size(x, e, e->bytes + host_span_length(s));
        return true;
}

void host__index_written(struct host_index *x, struct host_key key, uint64_t bytes)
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

void host__index_found(struct host_index *x, struct host_key key, uint64_t bytes, int64_t now_ns)
{
        struct entry *e = *link_of(x, key) == NULL ? add(x, key, now_ns) : NULL;
        if (e == NULL)
                return;
        set_size(x, e, bytes);
        list_remove(&e->order);
        list_prepend(&x->retained, &e->order);
}

void host__index_forget(struct host_index *x, struct host_key key)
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

/* If all segments are held, the excess stays for as long as it is small, which lets the writes that
 * were admitted end. A greater one means that the disk is needed by others. */
static struct entry *choose_victim(struct host_index *x, uint64_t limit, int64_t now_ns)
{
        struct entry *e = oldest_unheld(x, now_ns);
        if (e != NULL || !is_over(x, limit + HELD_EXCESS, 0, 0))
                return e;
        LIST_FOREACH (at, &x->retained)
                if (LIST_ENTRY(at, struct entry, order)->writers == 0)
                        return LIST_ENTRY(at, struct entry, order);
        return NULL;
}

bool host__index_evict(struct host_index *x, uint64_t limit, int64_t now_ns, struct host_key *ret)
{
        struct entry *e = is_over(x, limit, 0, 0) ? choose_victim(x, limit, now_ns) : NULL;
        if (e == NULL)
                return false;
        *ret = e->key;
        if (e->history == RETURNED && x->returning != 0 && x->returning != e->key.high)
                e->history = IN_CYCLE;
        unlist(x, e);
        enlist(x, e, false, now_ns);
        limit_evicted(x);
        return true;
}

uint64_t host__index_bytes(const struct host_index *x)
{
        return x->bytes;
}
