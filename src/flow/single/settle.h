/* flow/single/settle.h (inside flow): taking over what earlier owners have (rule 2 of
 * docs/design/cluster.md). */
#ifndef ORLOP_FLOW_SINGLE_SETTLE_H
#define ORLOP_FLOW_SINGLE_SETTLE_H

#include "flow/own/begin.h"
#include "flow/own/parcel.h"

/* Whether a target other than this one and `except` (a target's id, or null) may hold something
 * newer of a key than a record here that was confirmed under epoch `since`. */
bool flow__others_pending(const struct snapshot *s, uint64_t bid, uint64_t digest, uint64_t since,
                          const char *except);
/* flow_protocol.is_current. */
bool flow__is_settled(struct node *n, const struct snapshot *s, const struct bucket *b,
                      uint64_t digest, const struct obj_meta *head);
/* flow_protocol.take_over. It sets o->partial. */
MUST_CHECK struct err *flow__single_take_over(struct node *n, struct flow_ownership *o,
                                              const struct bucket *b, struct flow_takeover *t);

/* ---- for a protocol that adds spares ---- */

struct settling;
/* Stands in for lost owners, after the others have responded. *ret_done: it has installed the newest state itself. */
typedef struct err *stand_in_fn(struct settling *s, bool *ret_done);
struct settling {
        struct node *node;
        const struct snapshot *snap;
        const struct bucket *bucket;
        uint64_t digest, epoch;
        struct obj_key key;
        enum flow_use use;
        int64_t deadline;
        struct arena arena;
        bool here; /* a record lies here: */
        struct obj_meta local;
        const struct cluster_member *asked[CLUSTER_EARLIER_MAX];
        unsigned nasked;
        bool cloud; /* the bucket lives in a cloud, which has the truth: who is down need not be asked */
        bool partial;                      /* somebody was passed by */
        const struct cluster_member *from; /* who has the newest, null: nobody */
        struct parcel newest;
        stand_in_fn *stand_in; /* or null */
        const void *hint;      /* of the flow_takeover */
        const struct cluster_member
                *down; /* with a stand-in: the earlier owner that went down last */
        bool lost;     /* the stand-in is consulted */
};
/* flow__single_take_over() with a stand-in. */
MUST_CHECK struct err *flow__settle(struct node *n, struct flow_ownership *o,
                                    const struct bucket *b, struct flow_takeover *t,
                                    stand_in_fn *stand_in);
/* Goes on without a target that is down. UNAVAILABLE, unless the operation is right whatever that target holds.
 * CONFLICT: it is too early for a cloud bucket; try again. */
MUST_CHECK struct err *flow__settle_without(struct settling *s, const struct cluster_member *m);
/* Whether a state with this stamp replaces the local one. */
bool flow__settle_is_newer(const struct settling *s, struct stamp stamp);

#endif
