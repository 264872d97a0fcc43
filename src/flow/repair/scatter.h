/* flow/repair/scatter.h (inside flow): sending each item of a long list only to the targets that it concerns.
 *
 * A walk adds items until the scatter is full. The calls then carry at least half of SCATTER_CALL_MAX items on
 * average, whatever the number of targets. Threads: one worker. */
#ifndef ORLOP_FLOW_REPAIR_SCATTER_H
#define ORLOP_FLOW_REPAIR_SCATTER_H

#include "flow/flow.h"
#include "net/rpc_fields.h"

#define SCATTER_CALL_MAX 256u /* items in one call */
/* A walk ends its batch at these limits, even if the scatter is not full. They bound its memory. */
#define SCATTER_ITEMS_MAX 65536u
#define SCATTER_BYTES_MAX ((size_t)16 << 20)

struct scatter {
        const struct snapshot *snap;
        struct buf *lists; /* for each member of the snapshot, the numbers of its items */
        size_t peers;      /* lists that are not empty */
        size_t total;      /* of their lengths */
        bool bad;          /* memory was short */
};
/* Begins an empty one. */
MUST_CHECK struct err *flow__scatter_init(struct scatter *x, const struct snapshot *s);
/* Frees it. All zero is fine. */
void flow__scatter_fini(struct scatter *x);
#define AUTO_SCATTER __attribute__((cleanup(flow__scatter_fini)))

/* Adds an item to a member's list. Items come in ascending order, and a repeated one is ignored. */
void flow__scatter_add(struct scatter *x, const struct cluster_member *to, unsigned item);
/* Whether further items would make the calls no more efficient. */
static inline bool flow__scatter_is_full(const struct scatter *x)
{
        return x->total >= x->peers * SCATTER_CALL_MAX;
}

/* The items of one call. */
struct scatter_part {
        const struct cluster_member *to;
        const unsigned *items;
        unsigned count;
};
/* The k-th call to a member. Beyond the last one, `count` is 0. */
struct scatter_part flow__scatter_part(const struct scatter *x, unsigned member, unsigned k);

struct scatter_call {
        struct rpc_args args;
        int64_t wait_ns;
        void (*encode)(void *arg, unsigned item, struct buf *body);
        struct err *(*take)(void *arg, const struct scatter_part *part, struct str response);
        void *arg;
};
/* Makes the calls, and passes each response to `take`. A member whose call fails is not called again, and `take` never
 * sees its remaining items. */
MUST_CHECK struct err *flow__scatter_run(struct node *n, const struct scatter *x,
                                         const struct scatter_call *call);

#endif
