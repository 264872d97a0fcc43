/* flow/object/upload_drain.h: waits for the uploads and appends that have data on this target, before an erase.
 * Threads: one worker. */
#ifndef ORLOP_FLOW_OBJECT_UPLOAD_DRAIN_H
#define ORLOP_FLOW_OBJECT_UPLOAD_DRAIN_H

#include "flow/flow.h"

/* Returns when the data of those that exist now is gone, because they were completed or aborted. It aborts none.
 * CONFLICT: one of them has stopped sending; the error names it. CANCELLED: the thread's token is stopped. */
MUST_CHECK struct err *flow_uploads_drain(struct node *n);

#endif
