/* api/request/capacity.h (inside api): estimates how much more data fits on the disks, and whether a rebalance
 * does (docs/design/store.md).
 *
 * The checks assume that a target which does not report its space has room. Threads: workers. */
#ifndef ORLOP_API_REQUEST_CAPACITY_H
#define ORLOP_API_REQUEST_CAPACITY_H

#include "api/request/request.h"

/* The member "space" of this target's share of the health report: {room, used, owned: {BUCKET-ID: [BYTES, OBJECTS]},
 * usable, below_high, disks}. `room` is for repairs, and `usable` for clients. `measure`: the disks are sampled first. */
json_t *capacity_share(struct node *n, const struct snapshot *s, bool measure);
/* The member "usable" of the health report: a row for each redundancy in use (docs/reference/report-formats.md).
 * `shares` is indexed like s->members. The caller json_decref()s. */
MUST_CHECK struct err *capacity_usable(const struct snapshot *s, const json_t *shares,
                                       json_t **ret);
/* Such a row for one bucket, within its quotas. It asks all targets. The caller json_decref()s. */
MUST_CHECK struct err *capacity_usable_of(struct node *n, const struct snapshot *s,
                                          const struct bucket *b, json_t **ret);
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
