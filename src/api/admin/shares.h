/* api/admin/shares.h (inside api): how the placement divides the data among the targets.
 *
 * Copies and slices are spread over the failure domains first, and by weight second. A small domain
 * therefore fills up before the others. The shares are estimates. Threads: any. */
#ifndef ORLOP_API_ADMIN_SHARES_H
#define ORLOP_API_ADMIN_SHARES_H

#include "base/json.h"
#include "cluster/control.h"

/* For each redundancy that a bucket has: {redundancy, usable, targets: {TARGET: SHARE}}. A share is
 * the part of all objects of which the target stores a copy or slice. `usable` is the part of the
 * capacity that is in use when the first target is full. The caller json_decref()s the array. */
MUST_CHECK struct err *shares_describe(const struct snapshot *s, json_t **ret);
/* Appends a warning if uneven failure domains leave much of the capacity unusable. */
MUST_CHECK struct err *shares_warn(const struct snapshot *s, json_t *warnings);

#endif
