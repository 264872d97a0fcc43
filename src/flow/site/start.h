/* flow/site/start.h: starts a replication, unless it would destroy the destination's data.
 * Threads: workers. */
#ifndef ORLOP_FLOW_SITE_START_H
#define ORLOP_FLOW_SITE_START_H

#include "flow/site/config.h"

enum site_start {
        SITE_CHECK,      /* count what would be destroyed first */
        SITE_ALLOW_LOSS, /* the caller has counted, or accepts the loss */
        SITE_RESUME,     /* after a failback; `since_ns` is retained */
};
/* Starts or changes the replication of a bucket, and creates the destination if necessary.
 * INVALID: the destination refuses, does not respond, or would lose data. */
MUST_CHECK struct err *flow_site_set(struct node *n, const struct bucket *b,
                                     const struct site_config *c, enum site_start how);
/* Stops the replication of a bucket. The destination stays as it is. */
MUST_CHECK struct err *flow_site_remove(struct node *n, uint64_t bid);
/* Counts the losses of one page of names into `survey`, an object that is empty at first and has
 * `next` while there are more pages. INVALID, after the last page: the loss is unacceptable. */
MUST_CHECK struct err *flow_site_survey(struct node *n, const struct bucket *b,
                                        const struct site_config *c, json_t *survey);

#endif
