/* flow/repair/lost_chunks.h: frees the chunks that a lost disk has left on its node's other disks
 * (docs/design/large-objects.md). Threads: workers. */
#ifndef ORLOP_FLOW_REPAIR_LOST_CHUNKS_H
#define ORLOP_FLOW_REPAIR_LOST_CHUNKS_H

#include "flow/flow.h"

/* For an operator: deletes those of all detached disks. Errors of store_release_chunks(). */
MUST_CHECK struct err *flow_release_lost_chunks(struct node *n, uint64_t *ret_files,
                                                uint64_t *ret_bytes);
/* Whether this node has such chunks and needs their space. */
bool flow__lost_chunks_are_in_the_way(struct node *n);
/* Deletes those whose objects are intact on other targets. *ret_files counts them. A stopped token gives CANCELLED. */
MUST_CHECK struct err *flow__release_useless_chunks(struct node *n, uint64_t *ret_files);

#endif
