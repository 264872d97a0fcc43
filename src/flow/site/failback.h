/* flow/site/failback.h: returns a promoted bucket to its former source
 * (docs/design/recovery.md). The client drives it in bounded steps. Threads: workers of the primary. */
#ifndef ORLOP_FLOW_SITE_FAILBACK_H
#define ORLOP_FLOW_SITE_FAILBACK_H

#include "flow/site/config.h"

/* Takes the next step, and updates `state` for the one after it. `to` has rules for the whole
 * bucket. `state` begins with `dry_run` and `allow_loss`, and ends with the `step` "done".
 * Each step replaces its `differences`. After an error, the client can start from the beginning.
 * Without a response, it can also repeat the step. UNAVAILABLE: an earlier step is still running. */
MUST_CHECK struct err *flow_site_failback(struct node *n, const struct bucket *b,
                                          const struct site_config *to, json_t *state);

#endif
