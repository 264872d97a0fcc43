/* flow/read/heat.h: finds the objects whose data is read repeatedly (docs/design/redundancy.md).
 *
 * Each node judges by the requests that it sees. Only speed depends on the result. Objects are identified by
 * snapshot_digest(). Threads: any, also loops; nothing waits. */
#ifndef ORLOP_FLOW_READ_HEAT_H
#define ORLOP_FLOW_READ_HEAT_H

#include "flow/flow.h"

/* A response of this length costs about as much as a redirect. Shorter reads count as this many bytes. */
#define HEAT_SHORT (UINT64_C(8) << 10)

struct flow_heat;
/* Null: out of memory. */
struct flow_heat *flow__heat_new(void);
/* Starts the probes of targets (probes.h). */
MUST_CHECK struct err *flow__heat_start(struct node *n);
/* Stops them, and waits for their calls. It may be repeated. */
void flow__heat_stop(struct node *n);
/* Null is fine. */
void flow__heat_free(struct flow_heat *h);

/* Whether the cluster can spread the reads of an object. */
static inline bool flow_can_spread(const struct snapshot *s)
{
        return s->placement.n > 1;
}

struct heat_read {
        uint64_t digest;
        uint64_t range;  /* any number that is equal for equal ranges */
        uint64_t length; /* 0: unknown, so the object's last known length is assumed */
        uint64_t size;   /* of the object; 0: unknown */
};
/* Counts a read that this node has served or passed on. */
void flow_heat_count(struct node *n, const struct heat_read *read, int64_t now_mono_ns);

struct heat {
        bool warm;       /* its data is worth caching here */
        bool hot;        /* it is warm, and makes up much of this node's reads */
        uint64_t length; /* of its last read, or 0 */
};
/* The present state of an object. */
struct heat flow_heat_of(struct node *n, uint64_t digest, int64_t now_mono_ns);
/* The target whose turn it is to serve a hot object, or null if none responds. */
const struct cluster_node *flow_heat_next_target(struct node *n, const struct snapshot *s,
                                                 uint64_t digest);

#endif
