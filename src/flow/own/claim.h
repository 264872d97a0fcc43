/* flow/own/claim.h (inside flow): writers of one key at its owner, one after the other. Workers. */
#ifndef ORLOP_FLOW_OWN_CLAIM_H
#define ORLOP_FLOW_OWN_CLAIM_H

#include "base/list.h"
#include "flow/flow.h"

/* Set in a bucket's id: who makes an object anew that is bad here excludes others who would, not its writers. */
#define BID_MENDS (UINT64_C(1) << 61)
/* Likewise: one repair at a time copies a large name to its holders. */
#define BID_COPIES (UINT64_C(1) << 59)
/* Likewise: a rename holds its old name from the copy to the delete (docs/design/mount.md#renames). */
#define BID_RENAMES (UINT64_C(1) << 57)
struct flow_stripe;
struct flow_claim {
        struct list link;
        struct flow_stripe *in;
        uint64_t bid;
        struct str name;
        /* These are guarded by the stripe's lock. */
        int64_t revocable_ns; /* from when on another writer may revoke it; 0: never */
        bool revoked;
};
/* Waits until nobody else changes this key here. The name is borrowed. UNAVAILABLE. */
MUST_CHECK struct err *flow__claim(struct node *n, uint64_t bid, struct str name, int64_t deadline,
                                   struct flow_claim *ret);
/* The same without waiting: false if somebody changes it. */
bool flow__try_claim(struct node *n, uint64_t bid, struct str name, struct flow_claim *ret);
/* The holder is about to write data, which can hang with a disk inside the kernel. Another writer may revoke the claim
 * if that takes longer than `patience_ns`. */
void flow__claim_allow_revoking(struct flow_claim *c, int64_t patience_ns);
/* Ends that period. Returns whether the caller still has the claim. It calls flow__unclaim() in either case. */
bool flow__claim_retain(struct flow_claim *c);
/* Ends it. */
void flow__unclaim(struct node *n, struct flow_claim *c);

#endif
