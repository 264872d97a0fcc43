/* cluster/weights.h: changes the weights of targets. Threads: workers, on the primary. */
#ifndef ORLOP_CLUSTER_WEIGHTS_H
#define ORLOP_CLUSTER_WEIGHTS_H

#include "cluster/control.h"

struct cluster_weight {
        struct str node; /* the ID of a target or of its member */
        uint64_t weight;
};
struct cluster_weights {
        const struct cluster_weight *list;
        size_t n;
        bool by_size; /* the list has the sizes of all targets; otherwise, those not in it keep their weights */
        uint64_t smap_version; /* on which the change is based; 0: any */
};

/* Begins an epoch if the shares change. INVALID, NODE_NOT_FOUND, CONFLICT, and the errors of any change. */
MUST_CHECK struct err *cluster_set_weights(struct cluster *c, const struct cluster_weights *w);
/* Changes nothing, and returns the weights that the targets of `p` would get in a placement. */
MUST_CHECK struct err *cluster_preview_weights(struct cluster *c, const struct cluster_weights *w,
                                               const struct placement *p, uint32_t *ret);

#endif
