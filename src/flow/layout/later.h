/* flow/layout/later.h (inside flow): work on slices that no request waits for. It is queued in memory
 * only; the sweep and the scrub find what a restart forgets. Any thread. */
#ifndef ORLOP_FLOW_LAYOUT_LATER_H
#define ORLOP_FLOW_LAYOUT_LATER_H

#include "flow/layout/local.h"

/* Starts one task for releases and one for repairs, which can take an hour. */
MUST_CHECK struct err *flow__layouts_start(struct node *n);
/* Stops them, and drops what is queued. They need not have been started. */
void flow__layouts_stop(struct node *n);
/* Frees the queue, after the last request has ended. */
void flow__layouts_free(struct node *n);

/* Removes the slices of a layout that no record can list again. That waits a few seconds, so that a
 * reader that has just read the record can still open them. */
void flow__release_later(struct node *n, uint64_t bid, const struct layout_ref *ref);
/* Has this target's slice rebuilt, because a reader found it damaged. After a failure, requests
 * for the same slice are ignored for a minute. */
void flow__mend_later(struct node *n, uint64_t bid, const struct layout_ref *ref);
/* The same at once, for the store (store_set_mend); `key` is the slice's. */
MUST_CHECK struct err *flow__slice_mend(struct node *n, const struct obj_key *key);

#endif
