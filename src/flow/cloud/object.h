/* flow/cloud/object.h (inside flow): changes of objects whose bucket lives in a cloud. */
#ifndef ORLOP_FLOW_CLOUD_OBJECT_H
#define ORLOP_FLOW_CLOUD_OBJECT_H

#include "flow/cloud/copy.h"

/* flow_protocol.commit in the cloud and here. Afterwards w->attrs.custom is the cloud's metadata, in the arena. */
MUST_CHECK struct err *flow__cloud_commit(struct node *n, const struct bucket *b, struct str name,
                                          struct flow_write *w, struct arena *a);
/* A delete in the cloud and here; cond may be null. Absent already is fine. Bare errors. */
MUST_CHECK struct err *flow__cloud_delete(struct node *n, const struct bucket *b, struct str name,
                                          const struct obj_cond *cond);
/* flow_protocol.set_custom in the cloud and here. Bare errors. */
MUST_CHECK struct err *flow__cloud_set_custom(struct node *n, const struct bucket *b,
                                              struct str name, const struct stamp *only,
                                              struct str custom, bool replace);
/* For store_set_mend(): what proves bad here is made anew, from other targets if the bucket has redundancy, else from the cloud. */
MUST_CHECK struct err *flow__mend(void *node, const struct obj_key *key);
/* As flow_fetch(), for a reader that can read from the cloud instead. It must do that after NO_SPACE and
 * BEING_WRITTEN. */
MUST_CHECK struct err *flow__fetch_for_read(struct node *n, const struct bucket *b,
                                            struct str name);
/* As flow_cloud_head(), with the pairs of backend/archived.h. The result must not be stored. */
MUST_CHECK struct err *flow__cloud_head_for_client(struct node *n, const struct bucket *b,
                                                   struct str name, struct arena *a,
                                                   struct obj_meta *ret);

#endif
