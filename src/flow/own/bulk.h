/* flow/own/bulk.h: changing many objects side by side, so that the changes share syncs and calls to the other holders
 * (net/rpc_bulk.h). Threads: workers. */
#ifndef ORLOP_FLOW_OWN_BULK_H
#define ORLOP_FLOW_OWN_BULK_H

#include "flow/flow.h"
#include "net/rpc_bulk.h"

/* Calls fn for each i below count, in any order, on workers that have the caller's cause (cause.h). Each call should
 * change one name of the bucket, which this node owns. */
void flow_bulk_each(struct node *n, const struct bucket *b, unsigned count, rpc_bulk_fn *fn,
                    void *arg);
/* The same for any work, with at most `width` calls of fn at a time. */
void flow_bulk_run(struct node *n, unsigned width, unsigned count, rpc_bulk_fn *fn, void *arg);
/* The same without shared calls, so that no call of fn waits for another one. */
void flow__bulk_apart(struct node *n, unsigned count, rpc_bulk_fn *fn, void *arg);

#endif
