/* flow/layout/sizes.h (inside flow): a cache of the sizes of sliced versions, for names that have many.
 *
 * A slice does not know its version, so without the cache each repair of one would read all rows of its name.
 * The size that belongs to a layout never changes. Any thread. */
#ifndef ORLOP_FLOW_LAYOUT_SIZES_H
#define ORLOP_FLOW_LAYOUT_SIZES_H

#include "flow/replica/local.h"

/* Remembers the layouts of a name if it has many versions, in place of the name that was added longest ago. */
void flow__sizes_remember(struct node *n, const struct name_state *state);
/* The size of the version that had this layout, or 0. */
uint64_t flow__sizes_find(struct node *n, uint64_t layout);

#endif
