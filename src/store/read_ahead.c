/* store/read_ahead.c: see read_ahead.h. */
#include "store/read_ahead.h"

/* The window moves in large steps, so that a rotating disk seeks rarely among several readers. */
#define STEP ((uint64_t)2 << 20)

void content_read_ahead(struct content *c, struct read_ahead *a, uint64_t offset)
{
        uint64_t from = MAX(a->requested, offset);
        uint64_t to = MIN(a->end, offset / STEP * STEP + READ_AHEAD_WINDOW);
        if (from >= to)
                return;
        content_will_need(c, from, to - from);
        a->requested = to;
}
