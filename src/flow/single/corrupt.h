/* flow/single/corrupt.h (inside flow): a corrupt object with one copy, whose key has a new owner.
 *
 * The data cannot move, but clients must be able to delete or overwrite the object. So the new owner
 * stores a placeholder (store/lost.h), against which it decides the change. The previous owner keeps
 * its file until the new owner has a newer record. Threads: workers. */
#ifndef ORLOP_FLOW_SINGLE_CORRUPT_H
#define ORLOP_FLOW_SINGLE_CORRUPT_H

#include "flow/flow.h"
#include "flow/own/parcel.h"
#include "net/rpc.h"

/* Stores a placeholder for the member's record `p`, if that member proves that its data is corrupt.
 * Otherwise it returns `failure`, the error of the transfer, which it takes in any case. */
MUST_CHECK struct err *flow__take_over_corrupt(struct node *n, const struct snapshot *s,
                                               const struct cluster_member *from,
                                               const struct parcel *p, struct err *failure);
/* At the previous owner, for an object that it could not send because of damage: marks the object
 * as moved if the owner has a newer record. CORRUPT: the owner has none. */
MUST_CHECK struct err *flow__drop_corrupt(struct node *n, const struct cluster_member *owner,
                                          const struct obj_key *key);

/* The previous owner's end of the proof. */
extern const struct rpc_route flow__corrupt_routes[];

#endif
