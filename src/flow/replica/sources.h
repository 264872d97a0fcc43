/* flow/replica/sources.h (inside flow): finding the data of a version on other targets.
 *
 * A target may have it under another key or stamp, because its copy of the name is older or newer.
 * Threads: workers. */
#ifndef ORLOP_FLOW_REPLICA_SOURCES_H
#define ORLOP_FLOW_REPLICA_SOURCES_H

#include "flow/replica/calls.h"

/* Uses the data that the target `at` has in its row `there`. */
typedef struct err *use_source_fn(void *arg, const struct cluster_member *at,
                                  const struct parcel *there);
/* Calls fn for each other target that has a record of the row's version, holders first, until it
 * succeeds. NO_SPACE ends the search. UNAVAILABLE: no call succeeded. */
MUST_CHECK struct err *flow__try_sources(struct node *n, const struct parcel *row,
                                         use_source_fn *fn, void *arg);
/* As flow__try_sources(). *ret_unreachable: the search has failed, but a target that is down or
 * unavailable may have a copy. */
MUST_CHECK struct err *flow__search_sources(struct node *n, const struct parcel *row,
                                            use_source_fn *fn, void *arg, bool *ret_unreachable);
/* Whether no other target can have intact data of the version: all of them respond, and have all
 * disks that may come back. */
bool flow__data_is_lost(struct node *n, const struct parcel *row);
/* Before this node drops its copy of a name that has fewer holders than before: has them verify
 * their data and repair it. Fails while one of them lacks data that is intact here. */
MUST_CHECK struct err *flow__verify_holders(struct node *n, const struct snapshot *s,
                                            const struct bucket *b, struct str name);
/* The same for one holder, and one version whose data is intact here. */
MUST_CHECK struct err *flow__verify_holder(struct node *n, const struct snapshot *s,
                                           const struct cluster_member *at,
                                           const struct parcel *row);
/* Whether the bucket has more copies in an unsettled placement than in the current one. */
bool flow__is_losing_copies(const struct snapshot *s, const struct bucket *b);

#endif
