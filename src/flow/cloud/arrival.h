/* flow/cloud/arrival.h (inside flow): objects of clouds on their way here (docs/design/clouds.md).
 *
 * All who want an object that is not here share one flight. Who wants it here waits for its end; who only reads it follows
 * the bytes as they come. Workers; errors are bare. */
#ifndef ORLOP_FLOW_CLOUD_ARRIVAL_H
#define ORLOP_FLOW_CLOUD_ARRIVAL_H

#include "flow/flow.h"

/* As flow_fetch(). With options, a full cache refuses the copy with NO_SPACE (cloud/cache.h). Writes pass none. */
MUST_CHECK struct err *flow__arrival_wait(struct node *n, const struct bucket *b, struct str name,
                                          const struct flow_fetch_options *o);
/* Opens it while it arrives. If it is cached by then, *ret is left as it is. Closing the reader does not stop the fetch.
 * Reads fail with the error of the fetch, or with CONFLICT if the copy has been dropped again. */
MUST_CHECK struct err *flow__arrival_open(struct node *n, const struct bucket *b, struct str name,
                                          const struct flow_fetch_options *o,
                                          struct flow_object *ret);

#endif
