/* store/disks/reads.h (inside store): reads that return UNAVAILABLE when their disk hangs.
 *
 * The caller reads what is cached, and a helper waits for the rest (handover.h).
 * The caller has entered the mountpath or its set. Threads: workers. */
#ifndef ORLOP_STORE_DISKS_READS_H
#define ORLOP_STORE_DISKS_READS_H

#include "os/large_io.h"
#include "store/disks/handover.h"
#include "store/disks/runs.h"

/* Makes all opens and reads of the mountpath's finished data files behave in this way. */
void disk_guard_files(struct mountpath *mp);
/* Reads up to one huge page of a data file into the page cache (large_map_load()). With `ahead`, a
 * helper waits for it. Errors show when the bytes are read. */
void disk_load_huge(struct mountpath *mp, struct content_id id, struct shared_fd *file,
                    struct large_map *map, uint64_t offset, size_t n, bool ahead);
/* The store's buffers with a range of a file. A new one begins at each multiple of LARGE_IO_SIZE. */
struct read_pieces {
        struct iovec list[LARGE_RUN_PIECES];
        unsigned count;
};
/* Starts a direct read into such buffers. Null: that is impossible now. With `ahead`, and for a run, the
 * caller waits for no slot. End it with disk_read_finish() or disk_forget(), which need no mountpath. */
struct handover *disk_read_start(struct mountpath *mp, struct shared_fd *file, uint64_t offset,
                                 size_t n, bool ahead);
/* Waits for such a read. On success, the caller owns the buffers. */
MUST_CHECK struct err *disk_read_finish(struct handover *h, struct read_pieces *ret);
/* Appends the self-description of a data file to b. `read` is content_file_self() or
 * content_file_self_for_copy(). */
MUST_CHECK struct err *disk_read_self(struct mountpath *mp, struct content_id id,
                                      struct err *(*read)(struct content_file *f, struct buf *b),
                                      struct buf *b);
/* See records_get(). */
MUST_CHECK struct err *disk_get(struct mountpath *mp, enum records_family f, struct str key,
                                struct records_value *ret);
/* See records_blob_read(). *ret is null if the database has to be asked. */
MUST_CHECK struct err *disk_read_blob(struct mountpath *mp, struct str key,
                                      const struct blob_read *read, char **ret);
/* The record that `mp` itself holds, also a dead one. Its texts are in b. NOT_FOUND. */
MUST_CHECK struct err *store__record_here(struct mountpath *mp, const struct obj_key *key,
                                          struct buf *b, struct record *ret);

struct disk_iter;
/* See records_iter_new(). With `under_lock`, a helper reads the rows in batches. Without it, the
 * caller reads them, and waits for as long as the disk hangs. */
MUST_CHECK struct err *disk_iter_new(struct mountpath *mp, enum records_family f, struct str lower,
                                     struct str upper, bool under_lock, struct disk_iter **ret);
/* See records_iter_seek(). */
void disk_iter_seek(struct disk_iter *it, struct str key);
/* See records_iter_next(). */
void disk_iter_next(struct disk_iter *it);
/* See records_iter_valid(). */
bool disk_iter_valid(const struct disk_iter *it);
/* See records_iter_key(). */
struct str disk_iter_key(const struct disk_iter *it);
/* See records_iter_value(). */
struct str disk_iter_value(const struct disk_iter *it);
/* See records_iter_error(). */
MUST_CHECK struct err *disk_iter_error(const struct disk_iter *it);
/* Frees it. */
void disk_iter_free(struct disk_iter *it);

#endif
