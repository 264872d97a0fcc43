/* flow/replica/choice.h: a name's other holders, as the candidates of a choice (host/choice.h).
 *
 * Only speed depends on the result. A choice borrows its snapshot. Threads: workers, unless noted. */
#ifndef ORLOP_FLOW_REPLICA_CHOICE_H
#define ORLOP_FLOW_REPLICA_CHOICE_H

#include "flow/flow.h"
#include "host/choice.h"
#include "net/rpc.h"

enum flow_preference {
        PREFER_NEAR, /* for data: a holder with this node's label, and then the owner, unless it is much busier */
        PREFER_OWNER,  /* for metadata */
        PREFER_OTHERS, /* the client has not reached the owner */
};

/* Begins a choice. It is empty if the bucket is not replicated. */
void flow_choice_begin(struct node *n, const struct snapshot *s, const struct bucket *b,
                       uint64_t digest, enum flow_preference preference, struct host_choice *ret);
/* Makes the call end with TIMEOUT if its response does not begin soon. A null choice does nothing. */
void flow_choice_watch(struct host_choice *c, struct rpc_request *rq);

/* Whether this node sends so many long responses (net/load.h) that it looks for another holder. Loops may call it. */
bool flow_is_busy(struct node *n);
/* Asks the other holders for their load. Returns one that is much less busy than this node, or null. */
const struct cluster_member *flow_less_busy_holder(struct node *n, const struct snapshot *s,
                                                   const struct bucket *b, uint64_t digest);

/* ---- inside flow ---- */

/* A choice for one of many blocks of a hot object. It takes the least busy holder, and among equals goes by `turn`. */
void flow__choice_of_block(struct node *n, const struct snapshot *s, const struct bucket *b,
                           uint64_t digest, uint64_t turn, struct host_choice *ret);
/* A choice for the question whether a revision is confirmed. It also returns the owner. */
void flow__choice_of_witness(struct node *n, const struct snapshot *s, const struct bucket *b,
                             uint64_t digest, struct host_choice *ret);
/* Whether a call to the target has lately failed or timed out. */
bool flow__is_avoided(struct node *n, const struct cluster_member *m);
/* Notes that a call to the target has failed. */
void flow__avoid(struct node *n, const struct cluster_member *m);
/* For rpc_request.gives_up of a call that may rightly take long: whether the target has stopped responding at all. */
bool flow__has_gone_silent(struct node *n, const struct cluster_member *m, int64_t waited_ns);

#endif
