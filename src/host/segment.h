/* host/segment.h (inside host): the file of one cached segment (docs/format/gateway.md).
 *
 * Nothing is synced. Bytes count only if they match the checksum of their extent, which also depends
 * on the key and the position. So a crash, a flipped bit and a misplaced write all look like damage.
 * Threads: any that may block. */
#ifndef ORLOP_HOST_SEGMENT_H
#define ORLOP_HOST_SEGMENT_H

#include "host/span.h"

/* "ab/" and 32 hex digits. */
#define SEGMENT_PATH_SIZE 36u

/* The file's path within the cache's directory. */
void host__segment_path(struct host_key key, char ret[static SEGMENT_PATH_SIZE]);
/* The key of a file by its last name. False: that is no such name. */
bool host__segment_key(struct str name, struct host_key *ret);

struct segment_file {
        int fd;
        const unsigned char *secret; /* null: the data is not encrypted */
        bool cached_only;            /* a read that would wait for the disk fails with BUSY */
};

/* Writes the bytes of a span. The descriptor serves for one write. Others may use the file at the
 * same time. TOO_LARGE: the file has too many extents. */
MUST_CHECK struct err *host__segment_write(struct segment_file f, const struct host_span *s,
                                           const char *data);
/* Says whether the file has the span's first byte, and ends the span where that answer changes. With
 * `data`, up to `room` bytes of a hit are read and verified, and the span ends with them. CORRUPT. */
MUST_CHECK struct err *host__segment_read(struct segment_file f, struct host_span *s, char *data,
                                          uint32_t room, bool *ret_hit);

#endif
