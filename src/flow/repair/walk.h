/* flow/repair/walk.h (inside flow): walking this node's names of a replicated bucket in batches, with
 * what the other holders have of each. The rebalance and the health count share it. Workers.
 *
 * A name is sent only to its holders in the current and the unsettled placements. A batch grows with the number of
 * targets, so that the calls stay full (scatter.h). */
#ifndef ORLOP_FLOW_REPAIR_WALK_H
#define ORLOP_FLOW_REPAIR_WALK_H

#include "flow/replica/calls.h"

struct walk_layout {
        unsigned name; /* index */
        uint64_t layout;
};
struct walk_name {
        struct str name;
        /* Whether some row of the name is stored as a backup here, and whether some row is not. */
        bool backup, counted;
        bool misshapen; /* some version has to be converted (layout/convert.h) */
        /* This node's report, and then those of the targets that were asked about this name and responded. */
        struct replica_report *reports;
        unsigned targets;
};
struct walk_batch {
        unsigned n;
        struct walk_name *names;
        struct buf sliced; /* struct walk_layout: the versions that are stored as slices */
        uint64_t held;     /* the rows that store_held() counts */
        struct str next;   /* the first name of the next batch; empty at the end of the range */
        int64_t asked_ns;  /* clock_mono before the other targets were asked */
};
typedef struct err *walk_batch_fn(void *arg, const struct walk_batch *batch);
/* The report of one target about a name, or null. */
const struct replica_report *flow__walk_report(const struct walk_name *name, const char *target);

/* All zero: the whole bucket. */
struct walk_range {
        struct str from, to; /* the first name, and one beyond the last; empty: no limit */
        struct str only;     /* if not empty, these names instead (buf_add_lstr) */
        uint64_t
                baseline; /* if not 0, the names that show no change since then are left out (baseline.h) */
};
/* Calls fn for each batch of names that have a head here; tombstones and placeholders count. An
 * error of fn ends the walk. The reports cover all versions. With a baseline, a batch can be empty. */
MUST_CHECK struct err *flow__replica_walk(struct node *n, const struct snapshot *s,
                                          const struct bucket *b, const struct walk_range *range,
                                          walk_batch_fn *fn, void *arg);
/* Walks from the name `position` to the last, and then from the first to that one. Batches shrink as the deadline
 * (clock_mono) approaches. After an error of fn, `position` is the start of the next batch. After success it is empty. */
MUST_CHECK struct err *flow__replica_walk_from(struct node *n, const struct snapshot *s,
                                               const struct bucket *b, struct buf *position,
                                               int64_t deadline, walk_batch_fn *fn, void *arg);
/* Calls fn for one batch of these names, which need no record here. Only their heads are compared. */
MUST_CHECK struct err *flow__replica_compare(struct node *n, const struct snapshot *s,
                                             const struct bucket *b, const struct str *names,
                                             unsigned count, walk_batch_fn *fn, void *arg);

#endif
