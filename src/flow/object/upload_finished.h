/* flow/object/upload_finished.h (inside flow): removes a replicated upload whose object is committed.
 * Threads: workers. */
#ifndef ORLOP_FLOW_OBJECT_UPLOAD_FINISHED_H
#define ORLOP_FLOW_OBJECT_UPLOAD_FINISHED_H

#include "flow/object/upload_records.h"
#include "net/rpc.h"

/* As flow__upload_remove(), but also if the owner has changed since the commit. */
MUST_CHECK struct err *flow__upload_finished(const struct upload_record *u);

extern const struct rpc_route flow__upload_finished_routes[];

#endif
