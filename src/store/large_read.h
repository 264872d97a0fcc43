/* store/large_read.h: reads a long range for a response, 2 MiB at a time (docs/design/store.md).
 *
 * A piece is verified before it is returned. It is either in a pooled buffer that the disk has filled
 * directly, or in the page cache, where later readers need not verify it again.
 * Threads: one worker at a time; loops may free a reader. */
#ifndef ORLOP_STORE_LARGE_READ_H
#define ORLOP_STORE_LARGE_READ_H

#include "os/large_io.h"
#include "store/read_ahead.h"

struct large_read;

struct large_piece {
        const char
                *mem; /* null: the bytes are in `file`, whose descriptor has a guard (os/guard.h) */
        struct content_part file;
};

/* What the caller does with data in the page cache. */
enum large_use {
        LARGE_TAKES_FILES, /* it sends this reader's descriptors without copying from them */
        LARGE_SENDS_FILES, /* it sends descriptors too, but wants only memory from this reader */
        LARGE_COPIES,      /* it would copy from a descriptor, as TLS does */
};

/* c must outlive the reader. Null: content_read() is as good. */
struct large_read *large_read_new(struct content *c, uint64_t offset, uint64_t end,
                                  enum large_use use);
/* The next piece, which is valid until the next call. Its length is in ret->file.
 * False: use content_read() for the rest, which reports damage or finds another copy. */
bool large_read_next(struct large_read *r, struct large_piece *ret);
#define LARGE_WHOLE_PIECES 24u /* 32 MiB, also in parts of 5 MiB */
/* Instead of that, for a reader without LARGE_TAKES_FILES: reads and verifies all pieces, and returns their number. They
 * are in memory until the reader is freed. 0: read the range in another way. */
unsigned large_read_whole(struct large_read *r, struct large_piece ret[static LARGE_WHOLE_PIECES]);
/* Does not wait for running reads. Null is fine. */
void large_read_free(struct large_read *r);
/* The mappings through which a reader loads the page cache. All zero at first. */
struct large_maps {
        struct large_map *due, *ahead;
};
/* Releases them, and leaves all zero. */
void large_maps_fini(struct large_maps *maps);
/* As content_read_ahead(), in huge pages, for a long range that is read by content_read(). It may wait
 * for the bytes at `offset`. The reader ends with large_maps_fini(). */
void large_read_ahead(struct content *c, struct read_ahead *a, struct large_maps *maps,
                      uint64_t offset);
/* Whether a range belongs in the page cache, and is worth large pages there. */
bool large_read_caches(const struct content *c, uint64_t offset, uint64_t end, bool copies);
/* As content_verify(), for such a range. sendfile() takes less CPU time for large pages. */
MUST_CHECK struct err *large_read_verify(struct content *c, uint64_t offset, uint64_t end);

/* As store_open_object(), for a caller that has no other source, and will probably content_collect()
 * all data. One read may then get the data and its checksums, so damage may show only there.
 * Only one thread at a time may use the caller's reference. */
MUST_CHECK struct err *store_open_download(struct store *s, const struct obj_key *key,
                                           struct content **ret);
/* At least `size` bytes for content_collect(). Null: out of memory. */
struct shared_memory *large_read_memory(struct store *s, size_t size);
/* The same for a caller that has reserved no memory. Null: the pools are in use. */
struct shared_memory *large_read_bounded_memory(struct store *s, size_t size);

#endif
