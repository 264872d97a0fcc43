/* flow/replica/predecessor.h (inside flow): the redundancy that a bucket had before it became replicated. It stands in
 * for an object's old owner until all holders have the object. flow/migrate implements it. Threads: workers. */
#ifndef ORLOP_FLOW_REPLICA_PREDECESSOR_H
#define ORLOP_FLOW_REPLICA_PREDECESSOR_H

#include "flow/replica/calls.h"
#include "flow/work.h"

struct walk_batch; /* repair/walk.h */

struct flow_predecessor {
        /* At the owner, under the name's write lock. If the old slices have an object or a delete that is newer than
         * `newest`, it replaces the revision `here`, as an unconfirmed revision of the snapshot's epoch. `unheard` is
         * the old owner if it has not said what it has, otherwise null.
         * UNAVAILABLE: more targets are missing than the old slices tolerate. CONFLICT: start again. */
        struct err *(*restore)(struct node *n, const struct snapshot *s, const struct bucket *b,
                               struct str name, const char *unheard, struct revision here,
                               struct stamp newest, enum space_purpose purpose, bool *ret_restored);
        /* Replaces the damaged data of this head, and leaves its record as it is. CORRUPT: too few slices are left. */
        struct err *(*restore_data)(struct node *n, const struct snapshot *s,
                                    const struct bucket *b, struct str name,
                                    const struct obj_meta *head);
        /* As flow__replica_walk(), over the names of which this target has old slices. Only the batch's names and their
         * reports are set. */
        struct err *(*walk)(struct node *n, const struct snapshot *s, const struct bucket *b,
                            struct err *(*fn)(void *arg, const struct walk_batch *batch),
                            void *arg);
};

#endif
