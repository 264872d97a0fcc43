/* flow/replica/mend.h (inside flow): repairing a damaged copy from another holder. Workers. */
#ifndef ORLOP_FLOW_REPLICA_MEND_H
#define ORLOP_FLOW_REPLICA_MEND_H

#include "flow/flow.h"

/* Replaces the data of one row, or a record that cannot be read. The store calls it for a reader or a
 * scrub that met the damage (store_set_mend). It does not take the name's write lock, which that reader
 * may hold. CORRUPT: no holder has a good copy. */
MUST_CHECK struct err *flow__replica_mend(struct node *n, const struct snapshot *s, const struct bucket *b,
                                          struct str key);
/* The same in a bucket that has been reduced to one copy, from the copies that the rebalance has not
 * dropped yet. UNSUPPORTED: there are none, or this node is not the owner. */
MUST_CHECK struct err *flow__repair_from_surplus(struct node *n, const struct snapshot *s, const struct bucket *b,
                                                 struct str key);
/* Asks for a pass of flow_replica_repair(), because copies were seen to differ. */
void flow__repair_soon(struct node *n, const struct snapshot *s, const struct bucket *b);
#define SEVERAL_BUCKETS UINT64_MAX /* in flow_work.repair_bid */

#endif
