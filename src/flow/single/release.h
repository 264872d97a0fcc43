/* flow/single/release.h (inside flow): the new owner of a key makes a previous owner give up its copy.
 *
 * An owner that replaces or deletes an object with one copy leaves the older object at the previous owner until the
 * rebalance gets there. If the new owner were lost before that, the older object would be served again. So before a
 * change, the previous owner marks its copy as moved, as the rebalance would. Threads: workers. */
#ifndef ORLOP_FLOW_SINGLE_RELEASE_H
#define ORLOP_FLOW_SINGLE_RELEASE_H

#include "flow/flow.h"
#include "net/rpc.h"

/* Has the member mark its object as moved, unless that is newer than `stamp`. The caller owns the key in `epoch` and has
 * durably stored the record with this stamp. */
MUST_CHECK struct err *flow__release(struct node *n, const struct cluster_member *m, const struct obj_key *key, struct stamp stamp,
                                     uint64_t epoch, int64_t deadline_mono_ns);

/* The other end. */
extern const struct rpc_route flow__release_routes[];

#endif
