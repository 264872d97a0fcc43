/* api/request/rate.h (inside api): how often clients may ask for objects of a bucket: its
 * rate_limit.frontend; and what is laid down for buckets and users (flow/own/limits.h). Any worker. */
#ifndef ORLOP_API_REQUEST_RATE_H
#define ORLOP_API_REQUEST_RATE_H

#include "api/request/rates.h"
#include "api/request/request.h"

/* Counts a client's request for an object of r->bucket, if that has a limit and was not counted
 * where it came from. RATE_LIMIT. */
MUST_CHECK struct err *api__rate_check(struct api_req *r);
/* Admits an authorized request by its effects (effects.h). It counts for the limits of its user, of r->bucket (which may
 * be null) and of every other bucket that it uses: requests where they come in, bytes where they pass (rates_charge()).
 * The properties `access` and `rate_limit` of those other buckets apply too. May ask other nodes (lend.h). ACCESS.
 * RATE_LIMIT; then r->retry_s says when to come again. */
MUST_CHECK struct err *api__limit_check(struct api_req *r);

#endif
