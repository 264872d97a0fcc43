/* flow/cloud/blob.h: watching and stopping a blob download that a GET has started, so that it can be shown as a job. Workers. */
#ifndef ORLOP_FLOW_CLOUD_BLOB_H
#define ORLOP_FLOW_CLOUD_BLOB_H

#include "flow/flow.h"

/* Returns a reference to the blob download that is fetching o, or null if there is none or a job already watches it. */
struct flow_arrival *flow_blob_take(const struct flow_object *o);
/* Waits for the download and returns its result. go_on() gets the number of new bytes; returning false cancels the download and its readers. */
MUST_CHECK struct err *flow_blob_watch(struct flow_arrival *v, bool (*go_on)(void *arg, uint64_t bytes), void *arg);
/* Drops the reference. */
void flow_blob_release(struct flow_arrival *v);

#endif
