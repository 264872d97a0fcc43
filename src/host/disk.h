/* host/disk.h (inside host): one disk of the cache.
 *
 * No failure of the disk reaches a caller, and none waits for it longer than some seconds: threads
 * of its own make all calls that may block, and the disk is bypassed while one of them hangs.
 * Threads: workers. */
#ifndef ORLOP_HOST_DISK_H
#define ORLOP_HOST_DISK_H

#include "host/memory.h"
#include "os/pipes.h"

struct host_disk;

struct host_disk_options {
        const char *dir;
        uint64_t limit; /* 0: half of the space that is free or its own */
        size_t backlog; /* the bytes that may wait to be written */
        unsigned disks; /* of the whole cache */
};

/* Opens the cache below a directory. *ret is null if the disk is unusable, which is logged. The
 * errors are the operator's mistakes: the path is no directory, or IN_USE. */
MUST_CHECK struct err *host__disk_open(const struct host_disk_options *o, struct host_disk **ret);
/* Waits for the writes, and frees it. False: the disk hangs, so some pieces are still in use. */
bool host__disk_close(struct host_disk *d);
/* Whether the disk has the span's first byte. It ends the span where that answer changes. */
bool host__disk_has(struct host_disk *d, struct host_span *s);

/* Asks a read to also put the file's pages into a pipe, if that saves a copy. */
struct host_splice {
        struct pooled_pipe **pipe; /* empty, or null until a read takes one */
        size_t length;             /* the result: so many of the piece's first bytes are in it */
};

/* Returns a private piece with the span's beginning. Otherwise it ends the span in the same way.
 * `to` may be null. */
struct host_piece *host__disk_read(struct host_disk *d, struct host_memory *m, struct host_span *s,
                                   const unsigned char *secret, struct host_splice *to);
/* Writes a piece in the background. It may wait for earlier writes. False: it was not admitted. */
bool host__disk_write(struct host_disk *d, struct host_piece *p, const unsigned char *secret);
/* Adds the numbers of this moment. */
void host__disk_add_stats(struct host_disk *d, struct host_disk_stats *sum);

#endif
