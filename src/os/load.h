/* os/load.h: how short this process is of CPU, memory, disk time and descriptors (docs/operate/quotas-and-rate-limits.md).
 *
 * One task measures and publishes, but only while somebody reads the result. Any thread, including loops. */
#ifndef ORLOP_OS_LOAD_H
#define ORLOP_OS_LOAD_H

#include <stdbool.h>
#include <stdint.h>

/* All in percent. */
struct load {
        int cpu; /* this process's use of the CPUs that it may use; other processes do not count */
        int memory;                        /* not available without swapping */
        int connections;                   /* of their share of the descriptors */
        int disk;                          /* of the busiest disk: see disk_load.h */
        int disk_low, disk_high, disk_max; /* ascending watermarks */
};

/* Null: the load is unknown, which throttles nothing. */
void load_publish(const struct load *l);
/* Whether one of the following was called since the last call. */
bool load_is_wanted(void);
/* How long requests may wait in a queue before further ones are refused; INT64_MAX if nothing is short. */
int64_t load_queue_limit_ns(void);
/* How long a job pauses for the sake of the disks, in percent of the time that it has worked. */
int load_disk_pause_pct(void);

/* Asks streams to leave room on the file system of fd until then (clock_mono), because a failover waits for its syncs. */
void load_spare_disk(int fd, int64_t until_ns);
/* How long a stream must wait before it reads so many bytes from this device (st_dev). */
int64_t load_stream_delay_ns(uint64_t device, uint64_t bytes);

#endif
