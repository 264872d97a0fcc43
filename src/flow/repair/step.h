/* flow/repair/step.h (inside flow): one step of a pass, which walks the names or the slices of one bucket. Workers. */
#ifndef ORLOP_FLOW_REPAIR_STEP_H
#define ORLOP_FLOW_REPAIR_STEP_H

#include "flow/own/owner.h"
#include "flow/repair/position.h"
#include "flow/repair/walk.h"

#define STEP_CHUNK 256u /* names or slices that are repaired side by side */
#define STEP_WORKERS_MAX 64u
/* A batch can take hours. A surplus copy is not dropped on the strength of older reports than this. */
#define STEP_REPORT_AGE_NS (60 * NS_PER_SEC)

/* What a step has yet to visit. */
struct repair_due {
        bool all;
        struct buf names; /* otherwise these (buf_add_lstr) */
        size_t last;      /* the offset of the last one */
};

struct space_limit;
struct repair_step {
        struct node *node;
        const struct snapshot *snap; /* the newest */
        const struct bucket *bucket;
        unsigned workers;
        flow_go_on_fn *go_on; /* as in flow_rebalance_pass() */
        void *arg;
        struct walk_range range;
        bool last_copies; /* it repairs only what has one copy or D slices, and drops nothing */
        struct space_limit *limit; /* peers.h; null: there is none */

        /* Results. */
        struct flow_moved *sum; /* is added to; `left` counts what failed or was held back */
        uint64_t failures;      /* `left` of this step without what was held back */
        struct repair_position *position; /* its key follows the walk; may be null */
        struct repair_due *left;          /* gets the names that are left; may be null */
        size_t left_max;                  /* with more bytes of them, all are due */
};

/* Notes that the walk has dealt with everything before `key`. */
void flow__step_advance(struct repair_step *step, struct str key);
/* Notes a name that a later attempt must visit again. One thread at a time. */
void flow__step_leave(struct repair_step *step, struct str name);
/* How many workers repair items of this mean size. */
unsigned flow__step_workers(const struct repair_step *step, uint64_t mean_size);
/* CONFLICT if another epoch has begun. */
MUST_CHECK struct err *flow__step_check(const struct repair_step *step);

#endif
