/* flow/own/begin.h (inside flow): what every operation on a key does before it looks, and around
 * its change: rules 1 to 3 of docs/design/cluster.md, beside own/owner.h. */
#ifndef ORLOP_FLOW_OWN_BEGIN_H
#define ORLOP_FLOW_OWN_BEGIN_H

#include "flow/own/gate.h"
#include "flow/own/owner.h"

#define FLOW_WAIT_NS                                                                               \
        (10 * NS_PER_SEC) /* longest wait for an epoch to open or for other targets' answers */

/* Early refusal of a write whose key is another target's, before anything is read from the
 * client. NOT_OWNER. */
MUST_CHECK struct err *flow__check_owner(struct node *n, const struct bucket *b, struct str name);
/* What an operation does with a key: reads it, decides by what is there, replaces it whatever
 * it is, or deletes it. A write that replaces need not ask a target that has been down for a while (rule
 * 3 makes it right), except in a versioned bucket. The ownership is then `partial`, and what is here must
 * not decide anything. */
enum flow_use { FLOW_READS, FLOW_CHANGES, FLOW_REPLACES, FLOW_DELETES };
/* flow_own() for a write. */
MUST_CHECK struct err *flow__own_for(struct node *n, const struct bucket *b, struct str name, enum flow_use use,
                                     struct flow_ownership *ret);
struct flow_takeover {
        struct str key;
        enum flow_use use;
        bool discards;                       /* the operation needs no object data, so a corrupt object will do (single/corrupt.h) */
        int64_t deadline;                    /* clock_mono */
        const struct cluster_member *source; /* out: as in flow_own() */
};
/* flow_own() in its general form. */
MUST_CHECK struct err *flow__own(struct node *n, const struct bucket *b, struct flow_takeover *t, struct flow_ownership *ret);
/* flow_own() for a write, and into the gate, as often as the epoch changes in between. Ends with
 * flow__end() and flow_own_end(). */
MUST_CHECK struct err *flow__begin(struct node *n, const struct bucket *b, struct str name,
                                   struct flow_ownership *ret, struct gate_pass *ret_pass);
/* Whether the newest epoch here is still the ownership's: what was not found is then really
 * absent. */
bool flow__is_current(struct node *n, const struct flow_ownership *o);

/* UNAVAILABLE if the bucket has the old erasure coding, and its conversion has not begun. Its owners' records alone are
 * not the truth, and a change would leave its slices outdated. */
MUST_CHECK struct err *flow__check_usable(const struct bucket *b);

/* The member that owns a key now. UNAVAILABLE: there is none. */
MUST_CHECK struct err *flow__owner_of(const struct snapshot *s, const struct bucket *b,
                                      struct str name, const struct cluster_member **ret);
/* The bucket as it is now: what a long request saw at its begin may be old. Of s, or b itself. */
const struct bucket *flow__bucket_now(const struct snapshot *s, const struct bucket *b);

/* Gives a NOT_FOUND of the store the wire's text (`ais://b/o does not exist`); other errors are
 * wrapped with the object's name, but for NOT_OWNER. Takes e; null stays null. */
struct err *flow__object_err(struct err *e, const struct bucket *b, struct str name);

#endif
