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
/* The same for a reader. This function and flow__arrival_open() do not wait for a slow change of the object. They
 * return BEING_WRITTEN instead, so that the caller reads from the cloud. */
MUST_CHECK struct err *flow__arrival_wait_for_read(struct node *n, const struct bucket *b,
                                                   struct str name);
/* Opens it while it arrives. If it is cached by then, *ret is left as it is. Closing the reader does not stop the fetch.
 * Reads fail with the error of the fetch, or with CONFLICT if the copy has been dropped again. */
MUST_CHECK struct err *flow__arrival_open(struct node *n, const struct bucket *b, struct str name,
                                          const struct flow_fetch_options *o,
                                          struct flow_object *ret);
/* If `o` is such a reader, its fetch stays readable while another node pins its `born` (own/pins.h). */
bool flow__arrival_retain(const struct flow_object *o);
/* Opens a retained fetch again, also after its end, for a read up to `until`. False: it is gone. */
bool flow__arrival_rejoin(struct node *n, const struct obj_key *key, uint64_t born, uint64_t until,
                          struct flow_object *ret);

#endif
