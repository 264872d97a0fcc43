/* flow/migrate/wire.h (inside flow): what targets say to each other about slices, as bytes. Pure. Format page: docs/format/slice.md. */
#ifndef ORLOP_FLOW_CODED_WIRE_H
#define ORLOP_FLOW_CODED_WIRE_H

#include "base/buf.h"
#include "store/slices.h"

/* Appends a row: a slice, or the mark of a delete, as its target tells of it. */
void flow__coded_row_encode(const struct store_slice *s, struct buf *b);
/* The next row of a page, borrowed; false at its end. MALFORMED. */
MUST_CHECK struct err *flow__coded_row(struct buf_reader *page, bool *ret_any,
                                       struct store_slice *ret);

/* Before the rows, for those who ask for it: this target has lost disks. No row begins with a zero. */
void flow__coded_lacks_encode(bool may_return, struct buf *b);
/* Whether a page begins with that, which is taken off then. */
bool flow__coded_lacks_decode(struct str *page, bool *ret_may_return);

#endif
