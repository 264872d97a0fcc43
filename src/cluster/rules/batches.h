/* cluster/rules/batches.h (inside cluster): when the primary acts on what its lease table says. Every change goes to every
 * node, and every epoch leaves a placement to rebalance, so events that belong together become one change
 * (docs/design/scale.md). Waiting is always safe: it equals a late message.
 *
 * Pure: time is an argument, nothing is locked. `e` is the placements of the current state. Errors: NO_MEMORY. */
#ifndef ORLOP_CLUSTER_RULES_BATCHES_H
#define ORLOP_CLUSTER_RULES_BATCHES_H

#include "cluster/rules/leases.h"

/* Since when the primary has been gathering each kind of event; 0: there is none. */
struct batches {
        int64_t down_ns, back_ns, clean_ns;
        int64_t retry_ns; /* until then, returns that would be refused are not proposed again */
        uint64_t epoch; /* the current one, */
        int64_t epoch_ns; /* first seen then */
};

/* The member IDs of one change. */
struct batch {
        char (*ids)[NODE_ID_MAX + 1]; /* heap */
        unsigned n;
};
/* Frees and zeroes it. */
void cluster__batch_fini(struct batch *b);

/* The changes that are due, in the order in which they are to be made. Each may be empty. */
struct agenda {
        struct batch clean; /* their rebalance in `epoch` is complete */
        struct batch down;  /* they are condemned (cluster__leases_condemn) */
        struct batch back;
        bool back_forced; /* they may return although a planned change would be refused */
        uint64_t epoch;
};
/* Frees and zeroes it. */
void cluster__agenda_fini(struct agenda *a);
/* What is due now. `self` is never declared down; leaving: nor does it return. */
MUST_CHECK struct err *cluster__agenda(struct batches *b, struct leases *l, const struct epochs *e, int64_t now_ns,
                                       const char *self, bool leaving, struct agenda *ret);
/* For how long a report of a complete rebalance waits for others, at most. */
int64_t cluster__batch_report_wait_ns(unsigned members);

#endif
