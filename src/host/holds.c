/* host/holds.c: see holds.h. */
#include "host/holds.h"

#define RANK_HOLDS ((enum lock_rank)(RANK_LEAF + 1))

/* All segments of a version have the same high half. */
static struct hold_chain *chain_of(struct host_holds *all, struct host_key key)
{
        return &all->chains[key.high % ARRAY_LEN(all->chains)];
}

void host__holds_init(struct host_holds *all)
{
        for (size_t i = 0; i < ARRAY_LEN(all->chains); i++) {
                mutex_init(&all->chains[i].lock, "host.holds", RANK_HOLDS);
                list_init(&all->chains[i].all);
        }
}

void host__holds_fini(struct host_holds *all)
{
        for (size_t i = 0; i < ARRAY_LEN(all->chains); i++) {
                ASSERT(list_empty(&all->chains[i].all));
                mutex_fini(&all->chains[i].lock);
        }
}

void host__holds_add(struct host_holds *all, struct host_hold *h)
{
        ASSERT(h->chain == NULL);
        h->chain = chain_of(all, h->key);
        LOCK_SCOPE(&h->chain->lock);
        list_append(&h->chain->all, &h->link);
}

void host_hold_end(struct host_hold *h)
{
        if (h->chain == NULL)
                return;
        LOCK_SCOPE(&h->chain->lock);
        list_remove(&h->link);
        h->chain = NULL;
}

bool host__is_held(struct host_holds *all, struct host_key segment, uint32_t from, uint32_t to)
{
        struct hold_chain *chain = chain_of(all, segment);
        LOCK_SCOPE(&chain->lock);
        LIST_FOREACH (at, &chain->all) {
                struct host_hold *h = LIST_ENTRY(at, struct host_hold, link);
                uint64_t base = (segment.low - h->key.low) * HOST_SEGMENT;
                if (h->key.high == segment.high && base + from < h->to && h->from < base + to)
                        return true;
        }
        return false;
}
