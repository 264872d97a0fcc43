/* flow/own/cause.h: who causes the changes that this thread makes, for the change log and for fencing jobs. Workers. */
#ifndef ORLOP_FLOW_OWN_CAUSE_H
#define ORLOP_FLOW_OWN_CAUSE_H

#include "base/str.h"

struct backend_entry;
struct http_req;
enum change_via {
        VIA_PLAIN,
        VIA_FORM,
        VIA_COPY,
        VIA_COMPLETION,
        VIA_LIFECYCLE,
        VIA_MAINTENANCE, /* clients see no difference afterwards, so nothing is logged */
        VIA_REPLICATION, /* by the source of a replica; logged as VIA_PLAIN */
        VIA_EVICTION     /* by a job that frees space; logged as VIA_PLAIN with a flag */
};
/* All zero: a job. */
struct change_cause {
        enum change_via via;
        struct str user, address; /* borrowed */
        uint64_t narrowing; /* of the user's grant, for the jobs that the request starts */
        uint64_t request;
        const struct backend_entry *listed; /* null, or a job's object as its cloud has just listed it; this saves a HEAD */
        uint64_t listed_bid;
        uint64_t fence; /* if not 0, changes are refused unless this is snapshot_owners_epoch() */
        uint64_t sent;  /* if not 0, the epoch in which another node has sent the request here */
        const struct http_req *client; /* null, or the request that waits for the change */
        uint64_t map;   /* with `client`: the version of the cluster map in which it was sent here */
        uint64_t since; /* obj_cond.since for the writes of a job that repeats its work */
};
/* This thread's. */
struct change_cause flow_cause(void);
/* Sets it, and returns the previous one. */
struct change_cause flow_cause_swap(struct change_cause cause);
/* This thread's, with another `via`. VIA_MAINTENANCE stays. */
struct change_cause flow_cause_via(enum change_via via);
static inline void flow_cause_restore(const struct change_cause *previous)
{
        (void)flow_cause_swap(*previous);
}
/* Sets it until the end of the block. */
#define CAUSE_SCOPE(cause)                                                                                             \
        __attribute__((cleanup(flow_cause_restore), unused)) const struct change_cause previous_cause_ = flow_cause_swap(cause)

#endif
