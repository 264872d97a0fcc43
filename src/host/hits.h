/* host/hits.h (inside host): collects the hits of one disk, so that its index learns of many under
 * one acquisition of the disk's lock. Threads: any. */
#ifndef ORLOP_HOST_HITS_H
#define ORLOP_HOST_HITS_H

#include "host/index.h"

struct host_hits;

/* Null: out of memory. */
struct host_hits *host__hits_new(void);
/* Null is fine. */
void host__hits_free(struct host_hits *h);
/* False: there is no room, so the caller must apply the others and then this hit. */
bool host__hits_add(struct host_hits *h, struct host_key segment, int64_t now_ns);
/* Passes all hits to the index, the oldest first. Call it under the index's lock, before each
 * decision of the index. */
void host__hits_apply(struct host_hits *h, struct host_index *x);

#endif
