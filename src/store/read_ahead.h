/* store/read_ahead.h: a reader announces its range, and the disk reads its blocks all at once.
 *
 * The blocks go into the page cache, so a reader that stalls holds no memory and no thread.
 * Threads: workers. */
#ifndef ORLOP_STORE_READ_AHEAD_H
#define ORLOP_STORE_READ_AHEAD_H

#include "store/store.h"

#define READ_AHEAD_WINDOW ((uint64_t)8 << 20)
/* The window moves in large steps, so that a rotating disk seeks rarely among several readers. */
#define READ_AHEAD_STEP ((uint64_t)2 << 20)

/* Belongs to one reader, which sets `end` and starts with `requested` at 0. */
struct read_ahead {
        uint64_t end;       /* the reader will read in order up to here */
        uint64_t requested; /* the disk was asked for the bytes before this offset */
};

/* How far a reader may be ahead. The readers that wait for a disk share one window, so that small
 * requests do not queue behind a whole window of each stream. That of a spread object covers all disks. */
uint64_t content_window(const struct content *c);

/* The reader is at `offset`. Starts the reads of the next window, and does not wait for them. */
static inline void content_read_ahead(struct content *c, struct read_ahead *a, uint64_t offset)
{
        uint64_t from = MAX(a->requested, offset);
        uint64_t to = MIN(a->end, offset / READ_AHEAD_STEP * READ_AHEAD_STEP + content_window(c));
        if (from >= to)
                return;
        content_will_need(c, from, to - from);
        a->requested = to;
}

#endif
