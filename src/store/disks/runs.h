/* store/disks/runs.h (inside store): decides whether a disk is read and written in long runs.
 *
 * Many virtual SSDs claim to be rotational, so the kernel's flag counts only until direct reads
 * prove faster than any hard disk (docs/design/store.md). Threads: any. */
#ifndef ORLOP_STORE_DISKS_RUNS_H
#define ORLOP_STORE_DISKS_RUNS_H

#include "os/large_io.h"
#include "store/engine.h"

#define RUN_ABOVE ((uint64_t)4 << 20) /* shorter reads do not wait for the runs of others */
#define RUN_MAX ((uint64_t)LARGE_RUN_PIECES * LARGE_IO_SIZE)

/* Whether the disk may be a hard disk. This justifies only what costs an SSD little. */
bool disk_may_seek(const struct mountpath *mp);
/* Whether its reads have also been as slow as a hard disk's. */
bool disk_seeks(const struct mountpath *mp);
/* Notes how long a direct read has taken. */
void disk_note_read(struct mountpath *mp, uint64_t bytes, int64_t took_ns);
/* The length of the next run: a multiple of LARGE_IO_SIZE, up to RUN_MAX. */
uint64_t disk_run_length(const struct mountpath *mp);

#endif
