/* host/holds.h (inside host): the ranges that responses in progress have yet to send. Memory and
 * disks evict them last. Threads: any, also under the lock of the memory or of a disk. */
#ifndef ORLOP_HOST_HOLDS_H
#define ORLOP_HOST_HOLDS_H

#include "host/cache.h"
#include "os/thread.h"

struct host_holds {
        struct hold_chain {
                struct mutex lock; /* guards the list */
                struct list all;
        } chains[256];
};

/* It starts without any hold. */
void host__holds_init(struct host_holds *all);
/* After the last hold has ended. */
void host__holds_fini(struct host_holds *all);
/* Adds a hold until host_hold_end(). */
void host__holds_add(struct host_holds *all, struct host_hold *h);
/* Whether a hold covers any of these bytes of a segment. */
bool host__is_held(struct host_holds *all, struct host_key segment, uint32_t from, uint32_t to);

#endif
