/* store/atime.c: see atime.h. */
#include "store/atime.h"

#include "store/cache.h"

#define EVICTING_NS (600 * NS_PER_SEC)

static _Atomic int64_t *unrecorded_read_ns(struct store *s, uint64_t bid)
{
        return &s->unrecorded_reads_ns[bid % ARRAY_LEN(s->unrecorded_reads_ns)];
}

bool content__atime_is_due(const struct content *c, int64_t atime_ns)
{
        int64_t age_ns = atime_ns - c->record.atime_ns;
        if (age_ns < EVICTING_NS)
                return false;
        if (age_ns >= ATIME_LAG_NS || store__evicts(c->store, c->key.bid))
                return true;
        _Atomic int64_t *last_ns = unrecorded_read_ns(c->store, c->key.bid);
        if (atime_ns - atomic_load(last_ns) > NS_PER_SEC)
                atomic_store(last_ns, atime_ns);
        return false;
}

int64_t store_latest_read_ns(struct store *s, uint64_t bid, int64_t atime_ns)
{
        int64_t last_ns = atomic_load(unrecorded_read_ns(s, bid));
        return last_ns > 0 && last_ns > atime_ns ? MIN(last_ns, atime_ns + ATIME_LAG_NS) : atime_ns;
}

/* ---- lists of reads ---- */

void store_read_add(struct buf *list, const struct store_read *r)
{
        buf_add_u64(list, r->key.bid);
        buf_add_u64(list, (uint64_t)r->time_ns);
        buf_add_lstr(list, r->key.name);
}

bool store_read_next(struct buf_reader *in, struct store_read *ret)
{
        if (in->p == in->end)
                return false;
        ret->key.bid = buf_get_u64(in);
        ret->time_ns = (int64_t)buf_get_u64(in);
        ret->key.name = buf_get_lstr(in);
        in->bad |= ret->time_ns < 0 || ret->key.name.n == 0 || ret->key.name.n > OBJECT_KEY_MAX;
        return !in->bad;
}

void content__queue_read(const struct content *c, int64_t before_ns, int64_t now_ns)
{
        int64_t stored_ns = c->record.atime_ns;
        if (c->mp == NULL ||
            (before_ns - stored_ns) / ATIME_REPORT_NS == (now_ns - stored_ns) / ATIME_REPORT_NS)
                return;
        struct store *s = c->store;
        LOCK_SCOPE(&s->reads_lock);
        size_t size = c->key.name.n + 32;
        if (s->reads.n + size <= STORE_READS_MAX && buf_reserve(&s->reads, size) != NULL)
                store_read_add(&s->reads, &(struct store_read){ c->key, now_ns });
        else
                s->reads_lost++;
}

struct buf store_take_reads(struct store *s, uint64_t *ret_lost)
{
        LOCK_SCOPE(&s->reads_lock);
        struct buf list = s->reads;
        *ret_lost = s->reads_lost;
        s->reads = (struct buf)BUF_INIT;
        s->reads_lost = 0;
        return list;
}
