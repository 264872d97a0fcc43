/* cluster/raft/patience.h (raft engine only): the election timeout, which grows on slow disks. Pure.
 *
 * A candidate and then a voter each store a term and a vote, and the candidate must not start
 * again meanwhile. Leases do not depend on this timeout: fresh.h always uses the shortest one. */
#ifndef ORLOP_CLUSTER_RAFT_PATIENCE_H
#define ORLOP_CLUSTER_RAFT_PATIENCE_H

#include <stdbool.h>
#include <stdint.h>

/* It starts as zeros, and describes the time since the last stable leader. */
struct raft_patience {
        int64_t store_ms;  /* the slowest write of a term or a vote */
        unsigned stores;   /* each election takes two */
        int64_t leader_ms; /* since when a leader is known, or 0 */
};

/* This voter has stored a term or a vote. */
void raft_patience_stored(struct raft_patience *p, int64_t took_ms);
/* The timeout from now on, which is at least base_ms. */
unsigned raft_patience_ms(struct raft_patience *p, unsigned base_ms, bool has_leader,
                          int64_t now_ms);

#endif
