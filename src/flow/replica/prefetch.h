/* flow/replica/prefetch.h (inside flow): the data of a large name that a holder has read ahead of its copy.
 *
 * The copy of a name runs under its write lock. A repair therefore has the holder read the data first, without
 * the lock, while writes continue. This is only a cache: the copy reads whatever it does not find here.
 * Threads: one worker at a time. */
#ifndef ORLOP_FLOW_REPLICA_PREFETCH_H
#define ORLOP_FLOW_REPLICA_PREFETCH_H

#include "flow/replica/local.h"

struct prefetch;
/* Takes the data out of the rows that have some. Returns null if memory is short; the rows are unchanged then. */
struct prefetch *flow__prefetch_new(struct name_row *rows, size_t count);
/* Takes out the data of a version, or returns null. `p` may be null. */
struct staged *flow__prefetch_take(struct prefetch *p, const struct obj_meta *version);
/* Frees it with the data that was not taken. Null is fine. */
void flow__prefetch_free(struct prefetch *p);

#endif
