/* host/disks.h (inside host): all disks of a cache: how much each may use, and which one has a
 * segment. Threads: workers, unless noted. */
#ifndef ORLOP_HOST_DISKS_H
#define ORLOP_HOST_DISKS_H

#include "host/disk.h"

struct host_disks;

/* Waits some seconds at most for the disks. The errors are those of host_cache_new(). The caller
 * closes *ret, which may be set after an error too. */
MUST_CHECK struct err *host__disks_open(const struct host_cache_options *o,
                                        struct host_holds *holds, struct host_disks **ret);
/* Null is fine. False: a disk hangs, so the holds and some pieces are still in use. */
bool host__disks_close(struct host_disks *all);
/* The disk that has a file for the span's segment, or null. */
struct host_disk *host__disks_find(struct host_disks *all, const struct host_span *s);
/* The disk to which the span is to be written, or null. */
struct host_disk *host__disks_choose(struct host_disks *all, const struct host_span *s);
/* See host_cache_prefetch(). */
void host__disks_prefetch(struct host_disks *all, const struct host_span *s, bool with_data);
/* See host_cache_drop(). */
bool host__disks_drop(struct host_disks *all, struct host_key key, uint64_t size);
/* host__index_expect() for each disk. */
void host__disks_expect(struct host_disks *all, struct host_key segment);
/* The bytes that all disks together may use now. Any thread. */
uint64_t host__disks_limit(const struct host_disks *all);
/* The numbers of this moment. Any thread. */
struct host_disk_stats host__disks_stats(struct host_disks *all);

#endif
