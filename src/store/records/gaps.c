/* store/records/gaps.c: see gaps.h. The range of the slowest scan is remembered until slow scans
 * have together done enough work. Compacting it then makes room for the next worst range. */
#include "store/records/gaps.h"

#include "base/macros.h"
#include "store/upkeep.h"

#define SCAN_LEAST 64u /* skipped keys that make a scan slow, besides SKIPPED_PER_FOUND */
#define SKIPPED_PER_FOUND 4u
#define COMPACTION_LEAST 20000u /* skipped keys of all scans that justify a compaction */

static _Atomic uint64_t skipped_total;

void gaps_count(uint64_t skipped)
{
        if (skipped > 0)
                skipped_total += skipped;
}

uint64_t store_skipped_records(void)
{
        return skipped_total;
}

static void set_bound(struct buf *b, struct str key)
{
        buf_clear(b);
        buf_adds(b, key);
}

void gaps_note(struct gaps *g, struct str from, struct str to, uint64_t found, uint64_t skipped)
{
        gaps_count(skipped);
        if (skipped < SCAN_LEAST + SKIPPED_PER_FOUND * found || atomic_exchange(&g->busy, true))
                return;
        g->skipped += skipped;
        if (skipped >= g->worst) {
                g->worst = skipped;
                set_bound(&g->from, from.n > 0 ? from : STR("\0"));
                set_bound(&g->to, to);
        }
        g->busy = false;
}

bool gaps_take(struct gaps *g, struct buf *ret_from, struct buf *ret_to)
{
        if (atomic_exchange(&g->busy, true))
                return false;
        bool due = g->skipped >= COMPACTION_LEAST && !g->from.bad && !g->to.bad;
        if (due) {
                buf_adds(ret_from, buf_str(&g->from));
                buf_adds(ret_to, buf_str(&g->to));
                g->skipped = g->worst = 0;
        }
        g->busy = false;
        return due && !ret_from->bad && !ret_to->bad;
}

void gaps_fini(struct gaps *g)
{
        buf_fini(&g->from);
        buf_fini(&g->to);
}
