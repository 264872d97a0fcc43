/* os/disk_load.h: how close a disk is to its limit, judged by its latency.
 *
 * NVMe, RAID and cloud volumes serve many requests at once, so the kernel calls them 100% utilized
 * far below their limit. Near the limit, requests queue. The load is therefore the share of the
 * latency that exceeds the disk's best, and at most the kernel's utilization. Pure functions. */
#ifndef ORLOP_OS_DISK_LOAD_H
#define ORLOP_OS_DISK_LOAD_H

#include "os/file.h"

/* It starts as zeros. */
struct disk_load {
        struct disk_stats previous;
        uint64_t best_read_us, best_write_us; /* for a request of up to 128 KiB; 0: unknown */
};

/* Takes the next sample, and returns the load in percent since the previous one. */
int disk_load_pct(struct disk_load *d, const struct disk_stats *now, uint64_t period_ms);

#endif
