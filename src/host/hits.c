/* host/hits.c: see hits.h. */
#include "host/hits.h"

#include "os/lane.h"
#include "os/thread.h"

#include <stdatomic.h>
#include <stdlib.h>

#define LANE_HITS 32u
#define RANK_HITS ((enum lock_rank)(RANK_LEAF + 1))

struct hit {
        struct host_key segment;
        int64_t ns;
};

struct host_hits {
        struct hit_lane {
                struct mutex lock; /* guards the rest */
                unsigned n;
                struct hit hits[LANE_HITS];
                char gap[LANE_GAP];
        } lanes[LANES];
        _Atomic uint64_t filled;              /* a bit for each lane that has hits */
        struct hit sorted[LANES * LANE_HITS]; /* guarded by the index's lock */
};

_Static_assert(LANES <= 64, "each lane has a bit");

struct host_hits *host__hits_new(void)
{
        struct host_hits *h = calloc(1, sizeof(*h));
        for (unsigned i = 0; h != NULL && i < LANES; i++)
                mutex_init(&h->lanes[i].lock, "host.hits", RANK_HITS);
        return h;
}

void host__hits_free(struct host_hits *h)
{
        for (unsigned i = 0; h != NULL && i < LANES; i++)
                mutex_fini(&h->lanes[i].lock);
        free(h);
}

bool host__hits_add(struct host_hits *h, struct host_key segment, int64_t now_ns)
{
        unsigned number = lane_self();
        struct hit_lane *lane = &h->lanes[number];
        LOCK_SCOPE(&lane->lock);
        if (lane->n == LANE_HITS)
                return false;
        if (lane->n == 0)
                atomic_fetch_or(&h->filled, UINT64_C(1) << number);
        lane->hits[lane->n++] = (struct hit){ segment, now_ns };
        return true;
}

static int by_time(const void *a, const void *b)
{
        const struct hit *x = a, *y = b;
        return (x->ns > y->ns) - (x->ns < y->ns);
}

void host__hits_apply(struct host_hits *h, struct host_index *x)
{
        size_t n = 0;
        for (uint64_t filled = atomic_exchange(&h->filled, 0); filled != 0; filled &= filled - 1) {
                struct hit_lane *lane = &h->lanes[__builtin_ctzll(filled)];
                LOCK_SCOPE(&lane->lock);
                memcpy(h->sorted + n, lane->hits, lane->n * sizeof(lane->hits[0]));
                n += lane->n;
                lane->n = 0;
        }
        qsort(h->sorted, n, sizeof(h->sorted[0]), by_time);
        for (size_t i = 0; i < n; i++)
                host__index_hit(x, h->sorted[i].segment, h->sorted[i].ns);
}
