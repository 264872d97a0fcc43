/* os/progress.h: tells a slow disk from one that hangs (docs/design/disks.md).
 *
 * A watch must not time a piece of work, because a busy disk can take minutes for it. It measures
 * the time since the last sign of progress. All times are those of clock_mono_ns(). */
#ifndef ORLOP_OS_PROGRESS_H
#define ORLOP_OS_PROGRESS_H

#include "os/clock.h"
#include "os/file.h"

/* A call that takes this long is slow, and its watch should sample the device. */
#define PROGRESS_SLOW_NS NS_PER_SEC

/* From now on, each file call that this thread completes stores the time in *stamp. Null ends
 * that. Returns the previous stamp. */
_Atomic int64_t *progress_track(_Atomic int64_t *stamp);
/* Reports a completed step that has not used os/file.h. */
void progress_note(void);

/* When a disk last completed requests that had queued. Quick requests do not count, because they
 * cannot explain why another call still waits. It starts as zeros. */
struct backlog {
        _Atomic int64_t read_ns, write_ns;
        struct disk_stats previous; /* this and sampled_ns belong to the sampling thread */
        int64_t sampled_ns;
};

/* Takes the device's counters. Call it every second while a call is slow. */
void backlog_update(struct backlog *b, const struct disk_stats *stats, int64_t now);
/* The same for a device of /proc/diskstats. An unknown device shows no progress. */
void backlog_sample(struct backlog *b, const char *disk);

#endif
