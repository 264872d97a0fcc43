/* flow/layout/write.h (inside flow): cutting a version into slices and storing them, at its owner.
 * Threads: workers. Errors: NO_SPACE at a target; UNAVAILABLE: a target does not respond. */
#ifndef ORLOP_FLOW_LAYOUT_WRITE_H
#define ORLOP_FLOW_LAYOUT_WRITE_H

#include "base/list.h"
#include "flow/layout/local.h"
#include "flow/own/source.h"

/* Encodes the source, and stores those slices that the targets of the snapshot's placement lack.
 * `found` is what a survey found of the layout (calls.h), or null if no target has a slice yet.
 * `table` is the layout's table of segments, if it has one (segments.h). */
MUST_CHECK struct err *flow__slices_fill(struct node *n, const struct snapshot *s, const struct bucket *b,
                                         const struct layout_ref *ref, const struct flow_source *source,
                                         struct str table, const unsigned char *found);

/* The slices of a version whose record is not committed yet. While it is open, the owner reports its
 * layout as in use. All zero is closed. */
struct layout_write {
        struct list link;
        uint64_t bid;
        struct layout_ref ref;
        uint64_t epoch; /* under which all slices were in place, or 0. Commit under this epoch only. */
};
/* Has all slices of the source in place under the snapshot's epoch, in this shape. It may be called
 * again, and keeps the slices that are still of use. `name` is borrowed until the end. */
MUST_CHECK struct err *flow__layout_write(struct node *n, const struct snapshot *s, const struct bucket *b,
                                          struct str name, uint64_t shape, const struct flow_source *source,
                                          struct layout_write *w);
/* Closes it after a commit that may have listed the layout. */
void flow__layout_keep(struct node *n, struct layout_write *w);
/* Closes it and releases the slices. No record may list them. */
void flow__layout_abandon(struct node *n, struct layout_write *w);
/* Whether a write with this layout is open here. */
bool flow__layout_is_open(struct node *n, uint64_t layout);

#endif
