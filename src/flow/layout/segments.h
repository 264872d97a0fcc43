/* flow/layout/segments.h (inside flow): where an object's bytes are in the slices of its layout
 * (docs/format/layout.md). Pure; any thread.
 *
 * An object is normally encoded as one segment. One that was joined from parts which are not whole
 * stripes has a segment for each part, and its slices begin with a table of their sizes. The table is
 * encoded like a segment of its own, so it survives what the data survives. */
#ifndef ORLOP_FLOW_LAYOUT_SEGMENTS_H
#define ORLOP_FLOW_LAYOUT_SEGMENTS_H

#include "base/buf.h"
#include "base/err.h"
#include "ec/position.h"

/* Four bits of a layout id give the size of its table; 0 means that it has none. */
#define LAYOUT_TABLE_MASK (UINT64_C(15) << 7)
/* The size of the table with its padding, or 0. It is the first piece of every slice. */
uint32_t flow__table_size(uint64_t layout);
/* The bits of a layout id for a table of this length, or 0 if it is too long. */
uint64_t flow__table_bits(size_t length);
/* Appends `count` segments of one size to a table. */
void flow__table_add(struct buf *table, uint64_t count, uint64_t size);

/* Makes the segments of an object of `size` bytes. `table` is ignored if the layout has none.
 * CORRUPT: it is malformed, or describes another size. */
MUST_CHECK struct err *flow__segments_init(uint64_t layout, uint64_t size, struct str table, struct segments *ret);
/* Frees them. All zero is fine. */
void flow__segments_fini(struct segments *s);

#endif
