/* flow/host/disk.h (inside flow): the level of the host's cache that is on a disk.
 *
 * No failure of that disk reaches a caller, and none waits for it longer than some seconds: threads of its own make all
 * file calls, and the disk is bypassed while one of them hangs. Threads: workers. */
#ifndef ORLOP_FLOW_HOST_DISK_H
#define ORLOP_FLOW_HOST_DISK_H

#include "base/err.h"
#include "flow/host/piece.h"

struct host_disk;

struct host_disk_stats {
        uint64_t bytes, limit; /* on the disk */
        uint64_t damaged;      /* segments */
        uint64_t errors;       /* file calls that have failed or hung */
};

/* Opens the cache below `dir`. With `limit` 0, it takes half of the space that is free or its own. `backlog` limits the
 * bytes that wait to be written. The errors are the operator's mistakes: no permission, no directory, or IN_USE. */
MUST_CHECK struct err *flow__disk_open(const char *dir, uint64_t limit, size_t backlog,
                                       struct host_disk **ret);
/* Waits for the writes, and frees it. False: the disk hangs, so some pieces are still in use. Null is fine. */
bool flow__disk_close(struct host_disk *d);
/* Whether it is worth trying to read from this segment. */
bool flow__disk_may_have(struct host_disk *d, struct host_key key);
/* Fills a new piece, and shortens it to the blocks that the disk has. False: it lacks the first block, and the caller
 * must drop the piece; *ret_next is then the offset of the next block that it has, or the segment's size. */
bool flow__disk_read(struct host_disk *d, struct host_piece *p, uint32_t *ret_next);
/* Writes a piece in the background, if the cache admits it. It may wait for earlier writes. */
void flow__disk_write(struct host_disk *d, struct host_piece *p);
/* The numbers of this moment. */
struct host_disk_stats flow__disk_stats(struct host_disk *d);

#endif
