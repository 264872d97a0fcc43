/* api/objects/slices.h (inside api): GETs whose client reads the slices itself (docs/format/read-plan.md). Workers. */
#ifndef ORLOP_API_OBJECTS_SLICES_H
#define ORLOP_API_OBJECTS_SLICES_H

#include "api/request/request.h"
#include "flow/flow.h"

/* Makes the plan for a range of `o` the status and body of the response. False: the data must be sent. */
bool api__reply_plan(struct api_req *r, const struct flow_object *o, uint64_t offset,
                     uint64_t length);
/* The size from which this batch omits erasure-coded objects of r->bucket, so that its client gets them by plans. 0: none. */
uint64_t api__batch_omits_from(struct api_req *r);
/* Serves one of a plan's URLs. */
MUST_CHECK struct err *api__slice_get(struct api_req *r);

#endif
