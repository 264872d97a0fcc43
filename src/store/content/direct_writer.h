/* store/content/direct_writer.h (inside store): appends to a file past the page cache.
 *
 * The caller fills pooled buffers, and a helper thread writes them in order. The disk thus works
 * while more data arrives, as it does with the page cache. A failed write is reported by a later call.
 * Threads: a writer belongs to one worker at a time. */
#ifndef ORLOP_STORE_CONTENT_DIRECT_WRITER_H
#define ORLOP_STORE_CONTENT_DIRECT_WRITER_H

#include "base/lend.h"
#include "os/buffers.h"
#include "os/pool.h"

/* The file's space is allocated in steps of this size. Queued data then counts as used space, and
 * files that are written at the same time get long extents. */
#define DIRECT_ALLOCATE_STEP ((uint64_t)8 << 20)
/* On a hard disk, a step is four times the bytes received, up to this size. */
#define DIRECT_ALLOCATE_MAX ((uint64_t)64 << 20)

struct direct_writer;
struct content_writer;

/* A hard disk's writers take turns, and each writes what has been queued meanwhile as one run.
 * All zero: the disk has no seeks. */
struct write_turns {
        void *(*take)(void *disk);
        void (*give)(void *turn);
        void *disk;
};

/* Has a content writer use a direct writer from now on, if memory allows. Repeated calls do nothing. */
void content_writer_go_direct(struct content_writer *w, struct buffers *buffers,
                              struct pool *helpers, struct write_turns turns, int64_t size_hint);
/* See lend_fn. Only a direct writer lends memory. */
struct lent content_writer_lend(struct content_writer *w);
/* Continues a CRC32C over all data of the writer. It is derived from the block checksums. */
uint32_t content_writer_crc32c(const struct content_writer *w, uint32_t crc);

/* All arguments must outlive it. size_hint: of the whole file, or -1. Null: out of memory. */
struct direct_writer *direct_writer_new(int fd, struct buffers *buffers, struct pool *helpers,
                                        struct write_turns turns, int64_t size_hint);
/* The free part of the buffer for `offset`, which is the end of all data so far. If it is empty, there is no
 * buffer or the offset is not aligned: flush the writer, and write to the file yourself. */
struct lent direct_writer_room(struct direct_writer *d, uint64_t offset);
/* Takes bytes that fit that room. They are not copied if they are there already. */
MUST_CHECK struct err *direct_writer_append(struct direct_writer *d, const void *p, size_t n);
/* The offset up to which the file's space was allocated. */
uint64_t direct_writer_allocated(const struct direct_writer *d);
/* Starts to write a partly filled buffer too. */
void direct_writer_start(struct direct_writer *d);
/* Returns when the file has all data, and no helper uses the descriptor. */
MUST_CHECK struct err *direct_writer_flush(struct direct_writer *d);
/* Frees the space that was allocated beyond the final size of the file. */
MUST_CHECK struct err *direct_writer_trim(struct direct_writer *d, uint64_t size);
/* Drops what is queued, and waits for a running write. Null is fine. */
void direct_writer_free(struct direct_writer *d);

#endif
