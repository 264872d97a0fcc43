/* flow/layout/write.h (inside flow): cutting a version into slices and storing them.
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
                                         struct str table, const unsigned char *found, enum space_purpose purpose);

/* Encodes bytes as they arrive, at any node. Once it has begun, it continues without up to P targets that fail. */
struct slice_stream;
/* Begins the slices of `size` bytes under a new layout id. `s` and `ref` are borrowed until the end. */
MUST_CHECK struct err *flow__slice_stream_begin(struct node *n, const struct snapshot *s, const struct bucket *b,
                                                const struct layout_ref *ref, uint64_t size, struct slice_stream **ret);
/* Adds bytes. */
MUST_CHECK struct err *flow__slice_stream_write(struct slice_stream *x, const void *p, size_t n);
/* Makes the slices durable after the last byte. *ret_stored is their number, at least D. */
MUST_CHECK struct err *flow__slice_stream_end(struct slice_stream *x, unsigned *ret_stored);
/* Whether this member of the stream's snapshot has failed to take its slice, other than for lack of space. */
bool flow__slice_stream_missed(const struct slice_stream *x, const struct cluster_member *m);
/* Frees it, and drops slices that have not ended. Null is fine. */
void flow__slice_stream_free(struct slice_stream *x);

/* The slices of a version whose record is not committed yet. While it is open, the owner reports its
 * layout as in use. All zero is closed. */
struct layout_write {
        struct list link;
        uint64_t bid;
        struct layout_ref ref;
        uint64_t epoch; /* under which all slices were in place, or 0. Commit under this epoch only. */
        atomic_bool lacking; /* a repair has found that a slice is missing, and left it to this write */
};
/* Opens one with a new id. `bits` are the shape and the size of the table. `name` is borrowed until the end. */
void flow__layout_open(struct node *n, uint64_t bid, struct str name, uint64_t bits, struct layout_write *w);
/* Has all slices of the source in place under the snapshot's epoch, in this shape. It may be called
 * again, and keeps the slices that are still of use. `name` is borrowed until the end. */
MUST_CHECK struct err *flow__layout_write(struct node *n, const struct snapshot *s, const struct bucket *b,
                                          struct str name, uint64_t shape, const struct flow_source *source,
                                          enum space_purpose purpose, struct layout_write *w);
/* Closes it after a commit that may have listed the layout. */
void flow__layout_keep(struct node *n, struct layout_write *w);
/* Closes it and releases the slices. No record may list them. */
void flow__layout_abandon(struct node *n, struct layout_write *w);
/* Whether a write with this layout is open here. */
bool flow__layout_is_open(struct node *n, uint64_t layout);
/* The same for a repair, which marks that write as lacking. */
bool flow__layout_leave_to_write(struct node *n, uint64_t layout);

#endif
