/* store/recent.h (inside store): remembers which ranges were read past the page cache, so that their next read loads it.
 *
 * It is a Bloom filter with one hash, and is emptied when it has seen more than the page cache could hold. A wrong
 * result costs only CPU time. Threads: any. */
#ifndef ORLOP_STORE_RECENT_H
#define ORLOP_STORE_RECENT_H

#include <stdbool.h>
#include <stdint.h>

/* A first read bypasses the page cache from this length on. Ranges that begin in the same unit count as one. */
#define RECENT_UNIT ((uint64_t)256 << 10)

struct recent;

/* For a page cache of this size. Release it with free(). Null: out of memory. */
struct recent *recent_new(uint64_t page_cache);
/* Whether the range at this offset was noted. `file` is a random number that identifies the data. */
bool recent_has(const struct recent *r, uint64_t file, uint64_t offset);
/* Notes it, and returns whether it is new. */
bool recent_note(struct recent *r, uint64_t file, uint64_t offset, uint64_t length);
/* In a bucket that is larger than memory, chance decides instead: whether this short read loads the page cache. */
bool recent_keeps(uint64_t salt);

#endif
