/* flow/replica/name_limit.h (inside flow): the limit on the metadata of all versions of one name.
 *
 * A repair copies a name in one message (NAME_STATE_MAX), so a larger name could not be repaired. Threads: workers. */
#ifndef ORLOP_FLOW_REPLICA_NAME_LIMIT_H
#define ORLOP_FLOW_REPLICA_NAME_LIMIT_H

#include "flow/replica/local.h"

#define NAME_BYTES_MAX                                                                             \
        (NAME_STATE_MAX / 4 * 3) /* the value of flow_work.name_bytes_max outside tests */

/* Call it under the name's write lock before adding a version. `head` is its current record. TOO_LARGE. */
MUST_CHECK struct err *flow__check_name_limit(struct node *n, const struct obj_key *key,
                                              const struct obj_meta *head);

#endif
