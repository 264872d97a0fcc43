/* flow/layout/local.h (inside flow): the slices that this target stores. It has at most one of each
 * layout. Threads: workers. */
#ifndef ORLOP_FLOW_LAYOUT_LOCAL_H
#define ORLOP_FLOW_LAYOUT_LOCAL_H

#include "flow/flow.h"
#include "flow/layout/layout.h"
#include "store/slices.h"

/* Identifies the slices of one version. */
struct layout_ref {
        struct str name; /* of the object, without a version */
        uint64_t layout;
};
/* Appends it to a list (docs/format/layout.md). */
void flow__layout_ref_encode(const struct layout_ref *ref, struct buf *b);
/* Reads the next one; its name is borrowed. MALFORMED. */
MUST_CHECK struct err *flow__layout_ref_decode(struct buf_reader *in, struct layout_ref *ret);
/* Checks one that came from another target. MALFORMED. */
MUST_CHECK struct err *flow__layout_ref_check(const struct layout_ref *ref);

/* The key of the slice in the store; its name is in `memory`. */
struct obj_key flow__slice_key(uint64_t bid, const struct layout_ref *ref, char memory[static SLICE_NAME_MAX]);
/* Begins to store a slice. It replaces another one of the same layout. NO_SPACE. */
MUST_CHECK struct err *flow__slice_begin(struct node *n, uint64_t bid, const struct layout_ref *ref, uint64_t size,
                                         enum space_purpose purpose, struct put **ret);
/* Commits it durably as the slice with this index, and ends the put whatever the outcome. If `epoch` is
 * not 0, it is committed under that epoch only, because another owner may count on the slice that it replaces. */
MUST_CHECK struct err *flow__slice_commit(struct node *n, struct put *put, unsigned index, uint64_t epoch);
#define SLICE_PARTIAL 0x80 /* added to the index of a slice that has chunks on a disk that is not in service */
/* The index in a slice's record, or -1. */
int flow__slice_index_of(const struct obj_meta *m);
/* The index of the slice that is here, possibly with SLICE_PARTIAL, or -1 if there is none or its record is damaged. */
MUST_CHECK struct err *flow__slice_index(struct node *n, uint64_t bid, const struct layout_ref *ref, int *ret);
/* Opens the slice with this index. NOT_FOUND. */
MUST_CHECK struct err *flow__slice_open(struct node *n, uint64_t bid, const struct layout_ref *ref, unsigned index,
                                        struct content **ret);
/* Removes the slice if there is one. This is not synced: the sweep removes what a crash brings back. */
MUST_CHECK struct err *flow__slice_remove(struct node *n, uint64_t bid, const struct layout_ref *ref);

#endif
