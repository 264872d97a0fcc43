/* cluster/condition.h: what is wrong with this node's copy of the cluster metadata, for health.
 * Threads: any. No call waits for a disk. */
#ifndef ORLOP_CLUSTER_CONDITION_H
#define ORLOP_CLUSTER_CONDITION_H

#include "cluster/control.h"

struct cluster_condition {
        char state_error[256]; /* why the state directory cannot be written, or "" */
        bool state_gone;       /* with that error: its disk was lost or emptied */
};
/* The condition at this moment. */
void cluster_condition(struct cluster *c, struct cluster_condition *ret);

#endif
