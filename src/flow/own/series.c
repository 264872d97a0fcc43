/* flow/own/series.c: the node's counters by bucket.
 *
 * Chains of a hash table. Who counts only reads them; who needs a new series, once in the life of a
 * bucket, takes a spin lock for the few steps that add it. A series may be given away while somebody
 * still counts in it: that moment's count has the wrong name then, and nothing worse. */
#include <sched.h>
#include <stdlib.h>
#include <string.h>

#include "flow/stats.h"

static struct stat_series *find(struct stat_series *from, uint64_t bid, const char *job)
{
        for (; from != NULL; from = atomic_load_explicit(&from->next, memory_order_acquire))
                if (atomic_load_explicit(&from->bid, memory_order_acquire) == bid &&
                    atomic_load_explicit(&from->job, memory_order_relaxed) == job)
                        return from;
        return NULL;
}

static void hold(struct flow_stats *s)
{
        while (atomic_flag_test_and_set_explicit(&s->busy, memory_order_acquire))
                sched_yield();
}

static void release(struct flow_stats *s)
{
        atomic_flag_clear_explicit(&s->busy, memory_order_release);
}

/* One that no bucket has, or a new one at the head; null: there are too many. */
static struct stat_series *room(struct flow_stats *s, struct stat_series *_Atomic *chain)
{
        struct stat_series *head = atomic_load(chain), *of = head;
        while (of != NULL && atomic_load(&of->bid) != 0)
                of = atomic_load(&of->next);
        if (of != NULL || s->series == STAT_SERIES_MAX)
                return of;
        of = calloc(1, sizeof(*of));
        if (of == NULL)
                return NULL;
        s->series++;
        atomic_store(&of->next, head);
        atomic_store_explicit(chain, of, memory_order_release);
        return of;
}

static struct stat_series *add(struct flow_stats *s, struct stat_series *_Atomic *chain, uint64_t bid, const char *job)
{
        hold(s);
        struct stat_series *of = find(atomic_load(chain), bid, job);
        if (of == NULL) {
                of = room(s, chain);
                if (of != NULL) {
                        atomic_store(&of->job, job);
                        atomic_store_explicit(&of->bid, bid, memory_order_release);
                }
        }
        release(s);
        return of != NULL ? of : &s->unnamed;
}

struct stat_series *stat_series(struct flow_stats *s, uint64_t bid, const char *job)
{
        struct stat_series *_Atomic *chain = &s->chains[(bid ^ bid >> 32) % STAT_CHAINS];
        struct stat_series *of = find(atomic_load_explicit(chain, memory_order_acquire), bid, job);
        if (of != NULL)
                return of;
        return bid != 0 ? add(s, chain, bid, job) : &s->unnamed;
}

/* Without memory the series goes on without lanes. */
static void add_lanes(struct stat_series *of)
{
        struct stat_lane *lanes = aligned_alloc(LANE_GAP, LANES * sizeof(*lanes)), *none = NULL;
        if (lanes == NULL)
                return;
        memset(lanes, 0, LANES * sizeof(*lanes));
        if (!atomic_compare_exchange_strong(&of->lanes, &none, lanes))
                free(lanes);
}

void stat_add_of(struct flow_stats *s, struct stat_series *of, enum flow_stat id, int64_t n)
{
        struct stat_lane *lanes = id < STAT_HOT ? atomic_load_explicit(&of->lanes, memory_order_acquire) : NULL;
        stat_add(s, id, n);
        if (lanes != NULL) {
                atomic_fetch_add_explicit(&lanes[lane_self()].v[id], n, memory_order_relaxed);
                return;
        }
        bool requests = id == STAT_ASKED_GET_N || id == STAT_GET_N || id == STAT_ASKED_PUT_N || id == STAT_PUT_N;
        if (atomic_fetch_add_explicit(&of->v[id], n, memory_order_relaxed) == STAT_BUSY && requests)
                add_lanes(of);
}

int64_t stat_get_of(const struct stat_series *of, enum flow_stat id)
{
        const struct stat_lane *lanes = id < STAT_HOT ? atomic_load_explicit(&of->lanes, memory_order_acquire) : NULL;
        int64_t sum = atomic_load_explicit(&of->v[id], memory_order_relaxed);
        for (unsigned i = 0; lanes != NULL && i < LANES; i++)
                sum += atomic_load_explicit(&lanes[i].v[id], memory_order_relaxed);
        return sum;
}

void stat_transfer(struct flow_stats *s, struct stat_series *of, enum flow_stat id, uint64_t size, int64_t ns)
{
        stat_add_of(s, of, id, 1);
        stat_add_of(s, of, id + 1, (int64_t)size);
        stat_add_of(s, of, id + 2, ns);
}

void stat_remote(struct flow_stats *s, uint64_t bid, enum flow_stat id, uint64_t size, int64_t ns)
{
        struct stat_series *of = stat_series(s, bid, NULL);
        if (id == STAT_REMOTE_HEAD_N) {
                stat_add_of(s, of, id, 1);
                stat_add_of(s, of, STAT_REMOTE_HEAD_NS_TOTAL, ns);
        } else {
                stat_transfer(s, of, id, size, ns);
        }
}

void stat_job_put(struct flow_stats *s, uint64_t bid, const char *job, uint64_t size)
{
        struct stat_series *of = stat_series(s, bid, job);
        stat_add_of(s, of, STAT_JOB_PUT_N, 1);
        stat_add_of(s, of, STAT_JOB_PUT_SIZE, (int64_t)size);
}

static void reset(_Atomic int64_t *v, unsigned n, bool errors_only)
{
        static const char *const names[] = {
#define X(id, wire, kind, roles) wire,
                FLOW_STATS(X)
#undef X
        };
        for (unsigned i = 0; i < n; i++)
                if (!errors_only || strncmp(names[i], "err.", 4) == 0)
                        atomic_store_explicit(&v[i], 0, memory_order_relaxed);
}

static void reset_series(struct stat_series *of, bool errors_only)
{
        struct stat_lane *lanes = atomic_load(&of->lanes);
        reset(of->v, STAT_COUNT, errors_only);
        for (unsigned i = 0; lanes != NULL && i < LANES; i++)
                reset(lanes[i].v, STAT_HOT, errors_only);
}

void stat_series_each(struct flow_stats *s, bool (*fn)(void *arg, const struct stat_series *of), void *arg)
{
        (void)fn(arg, &s->unnamed);
        for (unsigned i = 0; i < STAT_CHAINS; i++)
                for (struct stat_series *of = atomic_load(&s->chains[i]); of != NULL; of = atomic_load(&of->next)) {
                        if (atomic_load(&of->bid) == 0 || fn(arg, of))
                                continue;
                        hold(s);
                        reset_series(of, false);
                        atomic_store(&of->bid, 0);
                        release(s);
                }
}

void stat_activity(struct flow_stats *s, uint64_t bid, enum flow_activity kind, uint64_t objects, uint64_t bytes)
{
        if (objects == 0 || !atomic_load(&s->watched))
                return;
        struct stat_series *of = stat_series(s, bid, NULL);
        atomic_fetch_add(&of->activity[kind].bytes, bytes);
        atomic_fetch_add(&of->activity[kind].objects, objects);
        if (!atomic_load(&s->active))
                atomic_store(&s->active, true);
}

struct err *stat_activity_take(struct flow_stats *s, stat_activity_fn *fn, void *arg)
{
        atomic_store(&s->watched, true);
        if (!atomic_exchange(&s->active, false))
                return NULL;
        for (unsigned i = 0; i < STAT_CHAINS; i++)
                for (struct stat_series *of = atomic_load(&s->chains[i]); of != NULL; of = atomic_load(&of->next))
                        for (enum flow_activity k = 0; k < ACTIVITY_COUNT; k++)
                                if (atomic_load(&of->activity[k].objects) > 0)
                                        TRY(fn(arg, atomic_load(&of->bid), k, atomic_exchange(&of->activity[k].objects, 0),
                                               atomic_exchange(&of->activity[k].bytes, 0)));
        return NULL;
}

void stat_reset(struct flow_stats *s, bool errors_only)
{
        for (unsigned i = 0; i < LANES; i++)
                reset(s->v[i], STAT_COUNT, errors_only);
        reset_series(&s->unnamed, errors_only);
        for (unsigned i = 0; i < STAT_CHAINS; i++)
                for (struct stat_series *of = atomic_load(&s->chains[i]); of != NULL; of = atomic_load(&of->next))
                        reset_series(of, errors_only);
}

void stat_series_end(struct flow_stats *s)
{
        for (unsigned i = 0; i < STAT_CHAINS; i++)
                for (struct stat_series *of = atomic_exchange(&s->chains[i], NULL), *next; of != NULL; of = next) {
                        next = atomic_load(&of->next);
                        free(atomic_load(&of->lanes));
                        free(of);
                }
        free(atomic_exchange(&s->unnamed.lanes, NULL));
        s->series = 0;
}
