/* api/objects/conditions.h (inside api): If-Match and If-None-Match in native writes and deletes, and If-Match and
 * If-Range in reads.
 *
 * Each header is "*" or a list of ETags of either API. Workers. */
#ifndef ORLOP_API_OBJECTS_CONDITIONS_H
#define ORLOP_API_OBJECTS_CONDITIONS_H

#include "api/request/request.h"

/* At each node on the request's way: refuses the conditions that this change would not obey. NOT_IMPLEMENTED, INVALID. */
MUST_CHECK struct err *api__check_conditions(struct api_req *r);
/* Whether the request is a plain copy with "If-None-Match: *", which refers to its destination. */
bool api__is_copy_if_absent(struct api_req *r);
/* What the headers require at the commit. *ret stays as it is without them. PRECONDITION. */
MUST_CHECK struct err *api__header_condition(struct api_req *r, struct obj_cond *ret);
/* Takes the result of that commit. It also fails after a change that keeps the ETag: that is CONFLICT, not PRECONDITION. */
MUST_CHECK struct err *api__explain_condition(struct api_req *r, struct err *e);
/* Deletes the object if the headers hold. NOT_FOUND, PRECONDITION, CONFLICT. */
MUST_CHECK struct err *api__delete_on_condition(struct api_req *r);
/* For a read of the version m. PRECONDITION: If-Match names another one. */
MUST_CHECK struct err *api__check_match(struct api_req *r, const struct obj_meta *m);
/* False if If-Range names another object, so that the whole object is sent instead of the range. */
bool api__range_applies(struct api_req *r, const struct obj_meta *m);
/* A change that depends on an ETag tells whether the ETag is right, so it requires the permission to read. FORBIDDEN. */
MUST_CHECK struct err *api__permit_conditions(struct api_req *r);

#endif
