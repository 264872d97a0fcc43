/* store/read_ahead.c: how far a reader of the page cache is ahead. See read_ahead.h. */
#include "store/read_ahead.h"

#include "store/cache.h"
#include "store/disks/runs.h"
#include "store/read_ahead_priv.h"

#define SPREAD_WINDOW_MAX ((uint64_t)256 << 20)
#define SPREAD_WINDOW_SHARE 16u /* of the page cache */

uint64_t content_window(const struct content *c)
{
        uint64_t window =
                c->spread ? MIN((atomic_load(&c->store->nmp) + 2) * c->record.max_chunk_size,
                                SPREAD_WINDOW_MAX)
                          : 0;
        if (c->store->o.page_cache > 0)
                window = MIN(window, c->store->o.page_cache / SPREAD_WINDOW_SHARE);
        uint64_t share = MAX(window, READ_AHEAD_WINDOW) /
                         (1 + atomic_load_explicit(&c->mp->reading, memory_order_relaxed));
        return MAX(share / READ_AHEAD_STEP, 1) * READ_AHEAD_STEP;
}

bool content_reads_in_runs(const struct content *c)
{
        return c->nslots > 0 && disk_may_seek(c->mp);
}

bool content_disk_is_busy(const struct content *c)
{
        return c->nslots > 0 && read_queue_is_busy(&c->mp->read_queue);
}

uint64_t read_ahead_next_end(const struct content_slot *s, uint64_t offset, uint64_t from,
                             uint64_t end)
{
        const struct content *c = s->content;
        if (!content_reads_in_runs(c) || end - offset <= RUN_ABOVE)
                return offset / READ_AHEAD_STEP * READ_AHEAD_STEP + content_window(c);
        if (from - offset >= (c->spread ? content_window(c) : RUN_ABOVE))
                return from;
        uint64_t to = MIN(from + disk_run_length(c->mp), s->offset + s->size);
        return MAX(to, offset + READ_AHEAD_STEP);
}
