/* flow/repair/findings.h (inside flow): finding the slices of many layouts, for the walks of repairs and health.
 *
 * A layout is sent only to the targets that should have its slices, now or in an unsettled placement. Threads: one
 * worker. */
#ifndef ORLOP_FLOW_REPAIR_FINDINGS_H
#define ORLOP_FLOW_REPAIR_FINDINGS_H

#include "flow/layout/local.h"
#include "flow/repair/scatter.h"

struct slice_finding {
        struct layout_ref ref;
        struct slice_targets targets; /* in the current placement */
        uint32_t filled;              /* a bit for each of those that has a slice */
        /* A bit for the index of each complete slice: on those targets, and on any that responded. */
        uint32_t placed, anywhere;
};
/* The number of different slices in such bits. */
static inline unsigned slices_in(uint32_t bits)
{
        return (unsigned)__builtin_popcount(bits);
}

/* Sets the targets of a finding that has only its ref, and adds it to the scatter as the i-th item. */
void flow__finding_add(struct scatter *x, const struct bucket *b, struct slice_finding *f,
                       unsigned i);
/* Asks the targets, and then reads this one. `without` lists targets whose slices are ignored (census.h), or is null. */
MUST_CHECK struct err *flow__findings_ask(struct node *n, const struct scatter *x,
                                          const struct bucket *b, const char *without,
                                          struct slice_finding *findings, unsigned count);

#endif
