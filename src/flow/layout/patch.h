/* flow/layout/patch.h (inside flow): slices that are spread over a target's disks and have lost some chunks. The target
 * computes only those chunks from the other slices. Threads: workers. */
#ifndef ORLOP_FLOW_LAYOUT_PATCH_H
#define ORLOP_FLOW_LAYOUT_PATCH_H

#include "flow/layout/calls.h"

/* The store's hook for a range of the slice with this key and record. */
MUST_CHECK struct err *flow__slice_compute(struct node *n, const struct obj_key *key,
                                           const struct obj_meta *m, uint64_t offset, void *p,
                                           size_t length);
/* At the owner: asks these targets to complete their partial slices, and `damaged`, which may be null, to replace its
 * corrupt chunks. The slices that are complete afterwards are added to survey->has. */
void flow__slices_patch(struct node *n, const struct snapshot *s, uint64_t bid,
                        const struct layout_ref *ref, const struct slice_targets *t,
                        const struct cluster_member *damaged, struct slice_survey *survey);

#endif
