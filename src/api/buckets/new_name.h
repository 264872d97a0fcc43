/* api/buckets/new_name.h (inside api): whether a bucket may get another name, by a rename or a restore.
 *
 * Roles and the policies of users and keys name buckets by name. A new name must not give the requester a right, and must
 * not silently lift anybody's restriction (docs/design/access.md). Workers, at the primary. */
#ifndef ORLOP_API_BUCKETS_NEW_NAME_H
#define ORLOP_API_BUCKETS_NEW_NAME_H

#include "api/request/request.h"

/* FORBIDDEN: the requester would gain a right. CONFLICT: a restriction would be lifted; an administrator overrides that
 * with the query parameter force=true. */
MUST_CHECK struct err *new_name_check(struct api_req *r, uint64_t bid, const struct bck *from, const struct bck *to);

#endif
