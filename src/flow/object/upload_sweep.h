/* flow/object/upload_sweep.h: the thread that removes what is left of replicated uploads: the parts of
 * those that were completed or aborted, and the uploads to buckets that no longer exist. It also deletes abandoned
 * appends, replicated or not. */
#ifndef ORLOP_FLOW_OBJECT_UPLOAD_SWEEP_H
#define ORLOP_FLOW_OBJECT_UPLOAD_SWEEP_H

#include "flow/flow.h"
#include "meta/upload_key.h"

/* Iterates over the system buckets that store uploads. *at is 0 at first. Null at the end. */
const struct bucket *flow_next_uploads_bucket(const struct snapshot *s, size_t *at);
/* Has the parts with this prefix removed without waiting for the next sweep. Any thread. */
void flow__sweep_parts_soon(struct node *n, uint64_t bid, const char prefix[static UPLOAD_KEY_SIZE]);

/* Has the next sweep begin now. Any thread. */
void flow_sweep_uploads_soon(struct node *n);

/* Starts the thread. */
MUST_CHECK struct err *flow__upload_sweep_start(struct node *n);
/* Ends the thread, if there is one. */
void flow__upload_sweep_stop(struct node *n);
/* Frees its queue. */
void flow__upload_sweep_free(struct node *n);

#endif
