/* host/prefetch.h: lets one thread keep the cache's disks busy, although it reads its ranges one
 * after the other. Threads: workers. */
#ifndef ORLOP_HOST_PREFETCH_H
#define ORLOP_HOST_PREFETCH_H

#include "host/cache.h"

/* How often this thread has found that the kernel had not cached what it needed from a disk. */
unsigned host_thread_disk_waits(void);
/* Has the kernel load, in the background, what host_cache_missing() needs for the beginning of
 * [from, to). `with_data` adds the first bytes of the range. */
void host_cache_prefetch(struct host_cache *c, struct host_key key, uint64_t size, uint64_t from,
                         uint64_t to, bool with_data);

#endif
