/* flow/replica/choice.h: which of a name's other holders a read goes to, and when it moves on to the next
 * (docs/design/redundancy.md#the-choice-of-a-holder).
 *
 *   for (flow_choice_begin(…, &c); (m = flow_choice_next(&c)) != NULL;) {
 *           flow_choice_watch(&c, &rq);
 *           … call m …
 *           flow_choice_done(&c, responded);
 *   }
 *
 * Only speed depends on the result. A choice borrows its snapshot. Threads: workers, unless noted. */
#ifndef ORLOP_FLOW_REPLICA_CHOICE_H
#define ORLOP_FLOW_REPLICA_CHOICE_H

#include "flow/flow.h"
#include "net/rpc.h"

/* What this node has lately seen of the other targets. Null: out of memory. It ends with free(). */
struct flow_peers *flow__peers_new(void);

enum flow_preference {
        PREFER_NEAR, /* for data: a holder with this node's label, and then the owner, unless it is much busier */
        PREFER_OWNER,  /* for metadata */
        PREFER_OTHERS, /* the client has not reached the owner */
};

/* The members are choice.c's. */
struct flow_choice {
        struct node *node;
        unsigned n;
        struct flow_candidate {
                const struct cluster_member *member;
                struct flow_peer *peer;
                bool owner, near, used;
                unsigned timeouts; /* in this read */
        } all[BUCKET_COPIES_MAX];  /* in the order of preference */
        bool by_load, evenly;
        bool without_fallback; /* the caller does not ask the owner afterwards */
        int64_t first_patience_ns;
        /* The call in progress: */
        struct flow_candidate *current;
        unsigned level;
        int64_t began_ns;
        bool timed_out;
};

/* Begins a choice. It is empty if the bucket is not replicated. */
void flow_choice_begin(struct node *n, const struct snapshot *s, const struct bucket *b,
                       uint64_t digest, enum flow_preference preference, struct flow_choice *ret);
/* Returns the next holder to call. Null: none but the owner is left, and the caller asks it without a time limit. */
const struct cluster_member *flow_choice_next(struct flow_choice *c);
/* Makes the call end with TIMEOUT if its response does not begin soon. */
void flow_choice_watch(struct flow_choice *c, struct rpc_request *rq);
/* Ends the call. A holder that has responded, also with an error, is not returned again. */
void flow_choice_done(struct flow_choice *c, bool responded);

/* Counts a long response of a target as load, until flow_transfer_end(). */
struct flow_peer *flow_transfer_begin(struct node *n, const struct cluster_member *from);
/* Null is fine. Loops may call it. */
void flow_transfer_end(struct flow_peer *p);

/* Whether this node sends so many long responses (net/load.h) that it looks for another holder. Loops may call it. */
bool flow_is_busy(struct node *n);
/* Asks the other holders for their load. Returns one that is much less busy than this node, or null. */
const struct cluster_member *flow_less_busy_holder(struct node *n, const struct snapshot *s,
                                                   const struct bucket *b, uint64_t digest);

/* ---- inside flow ---- */

/* A choice for one of many blocks of a hot object. It takes the least busy holder, and among equals goes by `turn`. */
void flow__choice_of_block(struct node *n, const struct snapshot *s, const struct bucket *b,
                           uint64_t digest, uint64_t turn, struct flow_choice *ret);
/* A choice for the question whether a revision is confirmed. It also returns the owner. */
void flow__choice_of_witness(struct node *n, const struct snapshot *s, const struct bucket *b,
                             uint64_t digest, struct flow_choice *ret);
/* The holder that flow_choice_next() would return, without a call. */
const struct cluster_member *flow__choice_peek(struct flow_choice *c);
/* Whether a call to the target has lately failed or timed out. */
bool flow__is_avoided(struct node *n, const struct cluster_member *m);
/* Notes that a call to the target has failed. */
void flow__avoid(struct node *n, const struct cluster_member *m);
/* For rpc_request.gives_up of a call that may rightly take long: whether the target has stopped responding at all. */
bool flow__has_gone_silent(struct node *n, const struct cluster_member *m, int64_t waited_ns);

#endif
