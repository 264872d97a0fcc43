/* store/chunk/writer.h (inside store): writes one stream as chunks. Full chunks are synced by other threads while the
 * next ones arrive, which keeps several disks busy. Owned by one worker at a time. */
#ifndef ORLOP_STORE_CHUNK_WRITER_H
#define ORLOP_STORE_CHUNK_WRITER_H

#include "base/lend.h"
#include "store/chunk/joined.h"
#include "store/chunk/plan.h"

struct chunk_writer;
/* The chunks are added to `into`, which is empty. `into`, `home` and `key` must outlive the writer. On success it takes
 * `first`, a file at home with the data so far, which may be null. */
MUST_CHECK struct err *chunk_writer_new(struct joined *into, struct mountpath *home,
                                        const struct obj_key *key, struct chunk_plan plan,
                                        struct content_writer *first, struct chunk_writer **ret);
/* Appends bytes. See store_put_under_lock() for the flag. After an error, all further calls fail. */
MUST_CHECK struct err *chunk_writer_write(struct chunk_writer *w, const void *data, size_t n,
                                          bool under_lock);
/* See store_put_flush(). */
MUST_CHECK struct err *chunk_writer_flush(struct chunk_writer *w);
/* See content_writer_write_back(). */
void chunk_writer_write_back(struct chunk_writer *w);
/* Reads what was written. After one call, several threads may read until the next write. */
MUST_CHECK struct err *chunk_writer_read(struct chunk_writer *w, uint64_t offset, void *p,
                                         size_t n);
/* Ends the last chunk, and waits until all chunks and their names are durable. */
MUST_CHECK struct err *chunk_writer_finish(struct chunk_writer *w);
/* Must come before joined_end(). Null is fine. */
void chunk_writer_free(struct chunk_writer *w);
/* See lend_fn. The memory never reaches beyond the current chunk. */
struct lent chunk_writer_lend(struct chunk_writer *w);
/* See store_put_crc32c(). */
uint32_t chunk_writer_crc32c(const struct chunk_writer *w);

#endif
