/* flow/replica/confirmed.h (inside flow): the states of names that this node has learned to be confirmed.
 *
 * A state that was confirmed stays so, and therefore nothing is invalidated. The table has a fixed size, and may forget
 * any entry. Threads: any, also loops; nothing waits. */
#ifndef ORLOP_FLOW_REPLICA_CONFIRMED_H
#define ORLOP_FLOW_REPLICA_CONFIRMED_H

#include "store/object.h"

struct confirmed;
/* A table of at most so many bytes, about 11 for each name. Null: out of memory. It ends with free(). */
struct confirmed *flow__confirmed_new(size_t bytes);
/* Notes the stamp of a name's head, in place of an earlier one. */
void flow__confirmed_add(struct confirmed *t, const struct obj_key *key, struct stamp stamp);
/* Whether this stamp was noted. */
bool flow__confirmed_has(struct confirmed *t, const struct obj_key *key, struct stamp stamp);
/* Whether some stamp of the name was probably noted. Only speed may depend on it. */
bool flow__confirmed_knows(struct confirmed *t, const struct obj_key *key);

#endif
