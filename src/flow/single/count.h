/* flow/single/count.h (inside flow): the health of a bucket with one copy. */
#ifndef ORLOP_FLOW_SINGLE_COUNT_H
#define ORLOP_FLOW_SINGLE_COUNT_H

#include "flow/census.h"

/* flow_protocol.count. It needs no scan, because the store counts its objects. */
MUST_CHECK struct err *flow__single_count(const struct census_walk *w);

#endif
