/* store/scratch.h: scratch files that outlast an operation, such as the reports of finished jobs.
 *
 * Unlike a file of store_scratch(), such a file does not keep its disk busy: the store closes it when the disk is
 * disabled or detached. Threads: any worker. */
#ifndef ORLOP_STORE_SCRATCH_H
#define ORLOP_STORE_SCRATCH_H

#include "store/store.h"

struct mountpath;
struct store_spill;

/* Creates an empty file on the disk with the most free space. NO_SPACE, IO. */
MUST_CHECK struct err *store_spill_new(struct store *s, struct store_spill **ret);
/* A descriptor for one read or write, which the caller closes. MOUNTPATH_NOT_FOUND: the disk has left. */
MUST_CHECK struct err *store_spill_open(struct store_spill *f, int *ret_fd);
/* Writes through such a descriptor, within the space that clients may use. NO_SPACE, IO. */
MUST_CHECK struct err *store_spill_write(struct store_spill *f, int fd, const void *p, size_t n,
                                         uint64_t offset);
/* Deletes the file. Call it before the store is closed. Null is fine. */
void store_spill_free(struct store_spill *f);
/* Inside store: deletes the files of a disk that leaves. */
void store__spills_close(struct mountpath *mp);

#endif
