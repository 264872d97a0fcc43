/* flow/replica/stage.h (inside flow): large object data goes to the holders before the owner commits
 * its record. A holder without space then refuses the write while nothing has changed, and readers
 * never wait for a transfer. Staged data is an open put in the holder's memory, found by a random
 * ticket; a restart or its expiry drops it. Threads: workers. */
#ifndef ORLOP_FLOW_REPLICA_STAGE_H
#define ORLOP_FLOW_REPLICA_STAGE_H

#include "flow/own/source.h"
#include "flow/replica/prefetch.h"
#include "net/rpc.h"

/* One write's data at other targets. All zero: nothing is staged. */
struct staging {
        uint64_t ticket;
        unsigned n;
        char at[2 * BUCKET_COPIES_MAX][NODE_ID_MAX + 1]; /* the targets that have it */
};
/* Sends the data to those holders under `s` that do not have it yet. NO_SPACE, UNAVAILABLE. */
MUST_CHECK struct err *flow__stage(struct node *n, const struct snapshot *s, const struct bucket *b,
                                   struct str name, const struct flow_source *source, struct staging *staging);
/* Describes the data at these targets, with a comma after each, except for this node. */
struct staging flow__staging_of(struct node *n, uint64_t ticket, struct str targets);
/* Tells the targets that the write was refused, so that they free the space now. */
void flow__unstage(struct node *n, const struct staging *staging);

/* At a holder: keeps a put under a ticket until it is taken, unstaged or expired. It is aborted on an error. */
MUST_CHECK struct err *flow__staged_keep(struct node *n, uint64_t ticket, struct put *put);
/* At a holder: takes the data with this ticket, or returns null. The caller ends the put. */
struct put *flow__staged_take(struct node *n, uint64_t ticket);
/* At a holder: keeps a prefetch under a ticket until it is taken, unstaged or expired. It is freed on an error. */
MUST_CHECK struct err *flow__prefetched_keep(struct node *n, uint64_t ticket, struct prefetch *p);
/* Takes the prefetch with this ticket, or returns null. The caller frees it. */
struct prefetch *flow__prefetched_take(struct node *n, uint64_t ticket);
/* Drops staged data that has expired by `now` (clock_mono). */
void flow__staged_expire(struct node *n, int64_t now);
extern const struct rpc_route flow__stage_routes[];

#endif
