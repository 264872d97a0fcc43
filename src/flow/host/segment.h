/* flow/host/segment.h (inside flow): the file of one cached segment (docs/format/gateway.md).
 *
 * Nothing is synced. A block counts only if it matches its checksum, which also depends on the key and the position. So a
 * crash, a flipped bit and a misplaced write all look like damage. Threads: any that may block. */
#ifndef ORLOP_FLOW_HOST_SEGMENT_H
#define ORLOP_FLOW_HOST_SEGMENT_H

#include "base/err.h"
#include "base/str.h"
#include "flow/host/piece.h"

/* "ab/" and 32 hex digits. */
#define SEGMENT_PATH_SIZE 36u

/* The file's path within the cache's directory. */
void flow__segment_path(struct host_key key, char ret[static SEGMENT_PATH_SIZE]);
/* The key of a file by its last name. False: that is no such name. */
bool flow__segment_key(struct str name, struct host_key *ret);
/* Writes the blocks of a piece. */
MUST_CHECK struct err *flow__segment_write(int fd, const struct host_piece *p);
/* Reads into p->data as far as the file has consecutive blocks from p->from on, and sets *ret_n. If it lacks the first
 * block, *ret_next is where the next block is that it has, or the segment's size. CORRUPT. */
MUST_CHECK struct err *flow__segment_read(int fd, struct host_piece *p, uint32_t *ret_n,
                                          uint32_t *ret_next);

#endif
