/* cluster/rules/epochs.h (inside cluster): which targets own keys, and since when: the placements of the state as a value, and
 * how they change (rules 1 to 4 of docs/design/cluster.md). Pure: no clock, no lock, no I/O.
 *
 * The current placement is the newest; an earlier one is kept until each of its targets has said that it holds nothing
 * foreign any more. Errors: NO_MEMORY and those named. */
#ifndef ORLOP_CLUSTER_RULES_EPOCHS_H
#define ORLOP_CLUSTER_RULES_EPOCHS_H

#include "cluster/control.h"

/* Changes that nobody asked for (a target is down) go on beyond CLUSTER_EARLIER_MAX, up to this. */
#define EPOCHS_EARLIER_HARD 64
#define EPOCHS_TARGETS_MAX 1024

struct epoch_target {
        char id[NODE_ID_MAX + 1];
        bool pending; /* may still hold something of this placement that is not its own */
        unsigned domain; /* index of the first one that it may be lost together with; its own: nobody before it */
        bool departed;   /* it was removed from the cluster after it had completed a rebalance of this placement */
        bool crashed;    /* it crashed while it was pending, and may have lost writes */
        uint32_t weight; /* for meta/placement.h; 0 for all targets or for none */
};
struct epoch_set {
        uint64_t epoch;
        uint64_t first_bid; /* buckets from this number on were made under it or later; 0: not known */
        unsigned n;
        struct epoch_target *targets; /* sorted by id; heap */
        uint64_t renewals; /* how many epochs in a row before this one had the same targets */
};
struct epochs {
        struct epoch_set current; /* nothing pending */
        struct epoch_set earlier[EPOCHS_EARLIER_HARD]; /* newest first */
        unsigned earlier_count;
};

/* Copies; ret is independent. */
MUST_CHECK struct err *cluster__epochs_clone(const struct epochs *e, struct epochs *ret);
/* Frees and zeroes. */
void cluster__epochs_fini(struct epochs *e);
/* The first placement: epoch 1. ids sorted, without repetition. */
MUST_CHECK struct err *cluster__epochs_first(struct epochs *e, const char *const *ids, unsigned n);
/* Another set of targets, or the same with other domains (null: each alone) or weights (null: equal), becomes the next epoch; the same one changes
 * nothing (*ret_changed false). The one before becomes an earlier placement with all its targets pending. CONFLICT when too many are unsettled: CLUSTER_EARLIER_MAX,
 * forced: EPOCHS_EARLIER_HARD. */
MUST_CHECK struct err *cluster__epochs_change(struct epochs *e, const char *const *ids, unsigned n, const unsigned *domains,
                                              const uint32_t *weights, bool forced, bool *ret_changed);
/* Begins the next epoch with the same targets. CONFLICT: too many placements are unsettled. */
MUST_CHECK struct err *cluster__epochs_renew(struct epochs *e);
/* The same up to EPOCHS_EARLIER_HARD. */
MUST_CHECK struct err *cluster__epochs_renew_forced(struct epochs *e);
/* This target holds nothing foreign under this epoch: it is struck off every earlier placement; those without pending
 * targets are settled and go. CONFLICT when the epoch is not the current one. *ret_changed: whether anything differs. */
MUST_CHECK struct err *cluster__epochs_clean(struct epochs *e, const char *target, uint64_t epoch, bool *ret_changed);
/* What only this target held is given up. Returns whether anything differs. */
bool cluster__epochs_strike(struct epochs *e, const char *target);
/* The target is being removed from the cluster: marks it as departed where it is not pending. */
void cluster__epochs_depart(struct epochs *e, const char *target);
/* Marks the target as crashed where it is pending. */
void cluster__epochs_crashed(struct epochs *e, const char *target);
/* Whether an earlier placement still waits for this target. */
bool cluster__epochs_pending(const struct epochs *e, const char *target);
/* Whether this target was an owner in the current placement. */
bool cluster__epochs_owns(const struct epochs *e, const char *target);
/* Whether targets may return now, by a forced change. From CLUSTER_EARLIER_MAX unsettled placements on they wait, unless
 * most of these cannot be settled without absent targets. */
bool cluster__epochs_admit_return(const struct epochs *e);
/* Whether this target may act under an epoch before the current one, and so must confirm before that is opened. */
bool cluster__epochs_must_confirm(const struct epochs *e, const char *target);

#endif
