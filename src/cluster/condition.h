/* cluster/condition.h: what is wrong with this node's copy of the cluster metadata.
 * Threads: any. Only cluster_await_current() blocks. */
#ifndef ORLOP_CLUSTER_CONDITION_H
#define ORLOP_CLUSTER_CONDITION_H

#include "cluster/control.h"

struct cluster_condition {
        char state_error[256]; /* why the state directory cannot be written, or "" */
        bool state_gone;       /* with that error: its disk was lost or emptied */
        const char *hindrance; /* why the disk of its Raft log could fail the next vote, or null */
        uint64_t differs_at;   /* the entry at which a voter has another hash, or 0 */
};
/* The condition at this moment. */
void cluster_condition(struct cluster *c, struct cluster_condition *ret);
/* Why this node has stopped applying changes that the cluster has made, or null. Cheap. */
const char *cluster_staleness(struct cluster *c);
/* The same as an error: UNAVAILABLE. */
MUST_CHECK struct err *cluster_check_current(struct cluster *c);
/* Waits for the changes that the primary had at the last heartbeat. Without a lease, asks the primary. UNAVAILABLE. */
MUST_CHECK struct err *cluster_await_current(struct cluster *c);
/* At the primary: whether this member lacks entries of the Raft log, and has stopped storing them. */
bool cluster_voter_is_stuck(struct cluster *c, const struct snapshot *s,
                            const struct cluster_member *m);

#endif
