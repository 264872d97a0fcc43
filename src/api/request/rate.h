/* api/request/rate.h (inside api): how often clients may ask for objects of a bucket: its
 * rate_limit.frontend; and what is laid down for buckets and users (flow/own/limits.h). Any worker. */
#ifndef ORLOP_API_REQUEST_RATE_H
#define ORLOP_API_REQUEST_RATE_H

#include "api/request/rates.h"
#include "api/request/request.h"

/* Counts a client's request for an object of r->bucket, if that has a limit and was not counted
 * where it came from. RATE_LIMIT. */
MUST_CHECK struct err *api__rate_check(struct api_req *r);
/* Counts a client's request for r->bucket within what is laid down for the bucket and for who asks: requests where they
 * come in, bytes where they pass (rates_charge()). May ask other nodes (lend.h). RATE_LIMIT; then r->retry_s
 * says when to come again. */
MUST_CHECK struct err *api__limit_check(struct api_req *r);
/* Both checks for a request that reads objects of these distinct buckets. All of its bytes count for each. */
MUST_CHECK struct err *api__limit_check_all(struct api_req *r, const struct bucket *const *buckets,
                                            unsigned n);

#endif
