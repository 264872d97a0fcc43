/* api/request/capacity.h (inside api): estimates whether a rebalance fits on the disks (docs/design/store.md).
 *
 * A target that does not report its space is assumed to have room. Threads: workers. */
#ifndef ORLOP_API_REQUEST_CAPACITY_H
#define ORLOP_API_REQUEST_CAPACITY_H

#include "api/request/request.h"

/* The member "space" of this target's share of the health report: {room, used, owned: {BUCKET-ID: [BYTES, OBJECTS]}}. */
json_t *capacity_share(struct node *n, const struct snapshot *s);
/* NO_SPACE, with the numbers: the bucket would not fit with these properties. */
MUST_CHECK struct err *capacity_check_props(struct node *n, const struct snapshot *s,
                                            const struct bucket *b,
                                            const struct bucket_props *after);
/* NO_SPACE, with the numbers: the data would not fit without these targets. `gone` is indexed like s->placement. */
MUST_CHECK struct err *capacity_check_leave(struct node *n, const struct snapshot *s,
                                            const bool *gone);
/* The same for other weights, which are indexed like s->placement. */
MUST_CHECK struct err *capacity_check_weights(struct node *n, const struct snapshot *s,
                                              const uint32_t *weights);
/* Appends a warning to `notes` if there is no room to repair the loss of some node. `shares` is indexed like s->members. */
MUST_CHECK struct err *capacity_warn(const struct snapshot *s, const json_t *shares, json_t *notes);

#endif
