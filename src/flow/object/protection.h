/* flow/object/protection.h: the copies and slices of an object, as HEAD and listings report them.
 * They follow from the placement, and no other target is asked. Pure; any thread. */
#ifndef ORLOP_FLOW_OBJECT_PROTECTION_H
#define ORLOP_FLOW_OBJECT_PROTECTION_H

#include "flow/flow.h"

struct flow_protection {
        unsigned copies;       /* on all holders, including their mirrors; 1 with slices */
        unsigned data, parity; /* 0 without slices */
        unsigned nothers;
        const char *others
                [BUCKET_COPIES_MAX]; /* the counted targets except the owner; the snapshot's */
};
/* For the owner's record. A holder counts if it is up and does not wait for a rebalance to get its copy. */
struct flow_protection flow_protection(const struct snapshot *s, const struct bucket *b,
                                       struct str name, const struct obj_meta *m);
/* The copies for a row of a listing, which does not say whether the object has slices. */
unsigned flow_listed_copies(const struct snapshot *s, const struct bucket *b, struct str name,
                            const struct obj_meta *m);

#endif
