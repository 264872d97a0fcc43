/* store/atime.c: see atime.h. */
#include "store/atime.h"

#include "store/cache.h"

#define EVICTING_NS (600 * NS_PER_SEC)
#define DAY_NS (86400 * NS_PER_SEC)

static _Atomic int64_t *unrecorded_read_ns(struct store *s, uint64_t bid)
{
        return &s->unrecorded_reads_ns[bid % ARRAY_LEN(s->unrecorded_reads_ns)];
}

bool content__atime_is_due(const struct content *c, int64_t atime_ns)
{
        int64_t age_ns = atime_ns - c->record.atime_ns;
        if (age_ns < EVICTING_NS)
                return false;
        if (age_ns >= DAY_NS || store__evicts(c->store, c->key.bid))
                return true;
        _Atomic int64_t *last_ns = unrecorded_read_ns(c->store, c->key.bid);
        if (atime_ns - atomic_load(last_ns) > NS_PER_SEC)
                atomic_store(last_ns, atime_ns);
        return false;
}

int64_t store_latest_read_ns(struct store *s, uint64_t bid, int64_t atime_ns)
{
        int64_t last_ns = atomic_load(unrecorded_read_ns(s, bid));
        return last_ns > 0 && last_ns > atime_ns ? MIN(last_ns, atime_ns + DAY_NS) : atime_ns;
}
