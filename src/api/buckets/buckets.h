/* api/buckets/buckets.h (inside api): buckets: listings, summaries, properties. Workers. */
#ifndef ORLOP_API_BUCKETS_BUCKETS_H
#define ORLOP_API_BUCKETS_BUCKETS_H

#include "api/request/request.h"

/* GET /v1/buckets…: lists of buckets, lists of objects, summaries. */
api_handler_fn api__bucket_list_any, api__summary_get;
/* HEAD /v1/buckets/B with bsumm_remote. */
api_handler_fn api__summary_head;

/* A Go time layout ("02 Jan 06 15:04 MST", "2006-01-02T15:04:05Z07:00"), applied in UTC: appended
 * to b. Words that are no part of a time are copied. */
void api__time_layout(struct buf *b, struct str layout, int64_t wall_ns);

/* How many copies of an object these properties ask for. */
int64_t api__copies_of(const struct bucket_props *p);
/* More copies than before need as many mountpaths on every target: INVALID. before: null for a new
 * bucket. */
MUST_CHECK struct err *api__check_copies(struct api_req *r, const struct bucket_props *before,
                                         const struct bucket_props *after);
/* The bucket behind it (backend_bck), if that is another one than before, becomes known, and r's client
 * must be allowed to use it. MISSING_BACKEND, and what the cloud says. */
MUST_CHECK struct err *api__check_behind(struct api_req *r, struct bucket_props *after);
/* The properties of a bucket that r is to make: the defaults, and what it wants (null: nothing
 * more). */
MUST_CHECK struct err *api__bucket_new(struct api_req *r, const json_t *wanted, struct bucket_props *ret);
/* What r->bucket's properties would be after this change; refuses what can not be. */
MUST_CHECK struct err *api__bucket_check(struct api_req *r, const json_t *patch, struct bucket_props *ret);
/* Makes the change (null: a reset), by which the bucket is erasure-coded; answers with the id of
 * the job for the objects that are there. */
MUST_CHECK struct err *api__bucket_code(struct api_req *r, const json_t *patch, const struct bucket_props *after);
/* Adds to a patch for a backend bucket the erasure code that its front has now, or has just lost. */
void api__add_coding_patch(json_t *patch, const struct bucket_props *before, const struct bucket_props *front,
                           const struct bucket_props *backend);
/* The backend gets only a `redundancy` that the request names, not a front's default. A new front does not reduce it to one copy. */
void api__add_redundancy_patch(json_t *patch, const struct api_req *r, const struct bucket_props *before,
                               const struct bucket_props *front, const struct bucket_props *backend);

#endif
