/* flow/replica/shared.h (inside flow): copies a version from another target without a second copy of the files that it
 * shares with other versions (docs/design/large-objects.md). Threads: workers. */
#ifndef ORLOP_FLOW_REPLICA_SHARED_H
#define ORLOP_FLOW_REPLICA_SHARED_H

#include "flow/flow.h"
#include "flow/own/parcel.h"
#include "net/rpc.h"

struct shared_fetch {
        const struct parcel *row;          /* the version, under the key that it gets here */
        const struct cluster_member *from; /* the source */
        const struct parcel *there;        /* its row of the version */
        uint64_t epoch;                    /* CONFLICT once another one has begun */
        enum space_purpose purpose;
        bool replaces; /* this node's copy is damaged */
};
/* Returns a put that has the data, as store_put_shared(). UNSUPPORTED: the version should be read as a stream. */
MUST_CHECK struct err *flow__fetch_shared(struct node *n, const struct shared_fetch *f,
                                          struct put **ret);
/* Whether the new owner of an object with one copy should fetch it in this way. */
bool flow__moves_shared(struct node *n, const struct parcel *p);

extern const struct rpc_route flow__shared_routes[];

#endif
