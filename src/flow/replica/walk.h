/* flow/replica/walk.h (inside flow): walking this node's names of a replicated bucket in batches, with
 * what the other holders have of each. The rebalance and the health count share it. Workers. */
#ifndef ORLOP_FLOW_REPLICA_WALK_H
#define ORLOP_FLOW_REPLICA_WALK_H

#include "flow/replica/calls.h"

struct walk_layout {
        unsigned name; /* index */
        uint64_t layout;
};
struct walk_batch {
        unsigned n;
        struct str names[SURVEY_NAMES_MAX];
        /* Whether some row of the name is stored as a backup here, and whether some row is not. */
        bool backup[SURVEY_NAMES_MAX], counted[SURVEY_NAMES_MAX];
        bool misshapen[SURVEY_NAMES_MAX]; /* some version has to be converted (layout/convert.h) */
        struct buf sliced;                /* struct walk_layout: the versions that are stored as slices */
        uint64_t held;                    /* the rows that store_held() counts */
        struct survey survey;
};
typedef struct err *walk_batch_fn(void *arg, const struct walk_batch *batch);
/* Calls fn for each batch of names that have a head here; tombstones and placeholders count. An
 * error of fn ends the walk. The survey covers all versions. With a baseline (baseline.h) other than 0, it leaves
 * out the names that show no change since then, and a batch can be empty. */
MUST_CHECK struct err *flow__replica_walk(struct node *n, const struct snapshot *s,
                                          const struct bucket *b, uint64_t baseline,
                                          walk_batch_fn *fn, void *arg);
/* The same without a baseline, from the name `position` to the last, and then from the first to that one. After an error of fn,
 * `position` is the start of the next batch. After success it is empty. */
MUST_CHECK struct err *flow__replica_walk_from(struct node *n, const struct snapshot *s,
                                               const struct bucket *b, struct buf *position,
                                               walk_batch_fn *fn, void *arg);

#endif
