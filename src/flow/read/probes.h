/* flow/read/probes.h (inside flow): notices a failed target before it is declared down.
 *
 * A node does not learn whether its redirects succeed, so it calls the targets to which it spreads hot objects. Only
 * the choice among targets depends on the result. Threads: any, also loops; a task makes the calls. */
#ifndef ORLOP_FLOW_READ_PROBES_H
#define ORLOP_FLOW_READ_PROBES_H

#include "flow/flow.h"
#include "os/background.h"

#define PROBE_TARGETS 1024u /* further targets are not probed */

/* It starts as zeros, and its owner stops the task. */
struct flow_probes {
        struct task task;
        struct node *node;
        struct probe {
                atomic_bool wanted;
                _Atomic uint64_t
                        silent; /* the digest of the target if its last probe failed, or 0 */
        } of[PROBE_TARGETS];    /* by the index in the placement */
};

/* Starts the task, which sleeps while no object is hot. */
MUST_CHECK struct err *flow__probes_start(struct flow_probes *all, struct node *n);
/* Whether the target at this index of the placement has not failed its last probe. It is probed again soon. */
bool flow__target_responds(struct flow_probes *all, const struct placement *p, unsigned at);

#endif
