/* store/direct_range.h: a range of local data past the page cache, for a reader that does not send it as it is.
 *
 * It follows the rules for plain responses (docs/design/store.md, "Reads"). Its memory comes from the store's
 * bounded pools, so a reader that stalls needs no reservation. It reports no errors: after any failure the caller
 * uses content_read(), which reports damage or finds another copy.
 * Threads: one worker at a time; loops may end it. */
#ifndef ORLOP_STORE_DIRECT_RANGE_H
#define ORLOP_STORE_DIRECT_RANGE_H

#include "store/large_read.h"

/* All zero: it has no range. */
struct direct_range {
        struct content *content;
        uint64_t at, end;
        struct str piece;             /* the verified bytes from `at` on */
        size_t room;                  /* not 0: one read of this size is still to be made */
        struct shared_memory *memory; /* of that read */
        struct large_read *large;     /* for a longer range */
};

/* Replaces the range, and reads nothing yet. It has none if this one belongs in the page cache. c must outlive it. */
void direct_range_begin(struct direct_range *r, struct content *c, uint64_t offset, uint64_t end);
/* The next verified bytes from `offset` on, which are valid until the next call.
 * Empty: it does not have that byte, or it would have to go back or to skip far. */
struct str direct_range_at(struct direct_range *r, uint64_t offset);
/* Copies n bytes. False: it does not have them all. */
bool direct_range_read(struct direct_range *r, uint64_t offset, void *p, size_t n);
/* Releases the memory, and leaves all zero. */
void direct_range_end(struct direct_range *r);

#endif
