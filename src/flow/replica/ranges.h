/* flow/replica/ranges.h (inside flow): reads ranges of a version from whichever other target has them.
 *
 * The target that is asked neither repairs nor asks a third one, so damaged copies never wait for each other.
 * Threads: workers. */
#ifndef ORLOP_FLOW_REPLICA_RANGES_H
#define ORLOP_FLOW_REPLICA_RANGES_H

#include "flow/replica/calls.h"
#include "flow/replica/stage.h"
#include "net/rpc.h"

/* Reads exactly n bytes of a version from other targets. UNAVAILABLE: no target has sent them. */
MUST_CHECK struct err *flow__fetch_range(void *node, const struct obj_key *key,
                                         const struct obj_meta *m, uint64_t offset, void *p,
                                         size_t n);
/* As flow__fetch_range(), with the errors of chunk_hooks.fetch. */
MUST_CHECK struct err *flow__fetch_lost_range(struct node *node, const struct obj_key *key,
                                              const struct obj_meta *m, uint64_t offset, void *p,
                                              size_t n);

/* The same from one target, which has the version as `there`. */
MUST_CHECK struct err *flow__fetch_range_at(struct node *n, const struct cluster_member *at,
                                            const struct parcel *there, uint64_t offset, void *p,
                                            size_t length);

/* The data of a write that is staged at other targets. */
struct staged_data {
        struct node *node;
        struct staging staging;
};
/* The source that reads it from any of them. It borrows `d`. */
struct flow_source flow__staged_source(struct staged_data *d, uint64_t size);

extern const struct rpc_route flow__range_routes[];

#endif
