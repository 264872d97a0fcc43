/* store/recent.h (inside store): counts how often a range was read past the page cache, so that a later read loads it.
 *
 * It is a counting Bloom filter with one hash, and is emptied when it has seen more than the page cache could hold. A wrong
 * result costs only CPU time. Threads: any. */
#ifndef ORLOP_STORE_RECENT_H
#define ORLOP_STORE_RECENT_H

#include <stdbool.h>
#include <stdint.h>

/* A first read bypasses the page cache from this length on. Ranges that begin in the same unit count as one. */
#define RECENT_UNIT ((uint64_t)256 << 10)

/* So many reads bypass it for a reader that copies the bytes, as TLS does. Loading the page cache costs that reader
 * more CPU time than a direct read, and saves none later. It only relieves the disk of data that is read often. */
#define RECENT_COPIED_READS 2u

/* Whether the read that follows so many others bypasses the page cache. */
static inline bool recent_bypasses(unsigned earlier_reads, bool copies)
{
        return earlier_reads < (copies ? RECENT_COPIED_READS : 1);
}

struct recent;

/* For a page cache of this size. Release it with free(). Null: out of memory. */
struct recent *recent_new(uint64_t page_cache);
/* How often the range at this offset was noted, up to RECENT_COPIED_READS. `file` is a random number that identifies the data. */
unsigned recent_reads(const struct recent *r, uint64_t file, uint64_t offset);
/* Notes a read of it, and returns the count before that read. */
unsigned recent_note(struct recent *r, uint64_t file, uint64_t offset, uint64_t length);
/* In a bucket that is larger than memory, chance decides instead: whether this short read loads the page cache. */
bool recent_keeps(uint64_t salt);

#endif
