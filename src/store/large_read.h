/* store/large_read.h: reads a long range for a response, 2 MiB at a time (docs/design/store.md).
 *
 * A piece is verified before it is returned. It is either in a pooled buffer that the disk has filled
 * directly, or in the page cache, where later readers need not verify it again.
 * Threads: one worker at a time; loops may free a reader. */
#ifndef ORLOP_STORE_LARGE_READ_H
#define ORLOP_STORE_LARGE_READ_H

#include "store/read_ahead.h"

struct large_read;

struct large_piece {
        const char
                *mem; /* null: the bytes are in `file`, whose descriptor has a guard (os/guard.h) */
        struct content_part file;
};

/* c must outlive the reader. `takes_files`: the caller can use a descriptor without copying from it.
 * Null: content_read() is as good. */
struct large_read *large_read_new(struct content *c, uint64_t offset, uint64_t end,
                                  bool takes_files);
/* The next piece, which is valid until the next call. Its length is in ret->file.
 * False: use content_read() for the rest, which reports damage or finds another copy. */
bool large_read_next(struct large_read *r, struct large_piece *ret);
/* Does not wait for running reads. Null is fine. */
void large_read_free(struct large_read *r);
/* As content_read_ahead(), in huge pages, for a long range that is read by content_read(). It may wait
 * for the bytes at `offset`. */
void large_read_ahead(struct content *c, struct read_ahead *a, uint64_t offset);

#endif
