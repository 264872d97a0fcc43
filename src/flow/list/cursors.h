/* flow/list/cursors.h (inside flow): what a listing has read from other targets, retained for its next page.
 *
 * A page needs the next name of every target, but uses only a few of the rows that it gets. With the rest, later pages
 * call a target only when its rows are used up. All those rows were read after the listing's first page was requested,
 * so the listing has every object that was acknowledged before that (docs/design/scale.md).
 *
 * A cursor that is lost costs only calls. Threads: any. */
#ifndef ORLOP_FLOW_LIST_CURSORS_H
#define ORLOP_FLOW_LIST_CURSORS_H

#include "flow/list/merge.h"

#define LIST_CURSORS_MAX 64u

struct list_cursors;
/* Without any cursor. All together will hold at most so many bytes. NO_MEMORY. */
MUST_CHECK struct err *flow__list_cursors_new(size_t bytes, struct list_cursors **ret);
/* Null is fine. */
void flow__list_cursors_free(struct list_cursors *c);
/* Frees those that are too old to be used. */
void flow__list_cursors_expire(struct list_cursors *c, int64_t now_mono_ns);
/* Takes out the parts that a listing's previous page has left; null if there are none, or they are too old. */
struct list_remotes *flow__list_cursors_take(struct list_cursors *c, uint64_t listing);
/* Takes over the parts of a page that is full. The cursors that were used least recently make room. */
void flow__list_cursors_put(struct list_cursors *c, uint64_t listing, struct list_remotes *r);
/* Frees what a listing has left, if anything. */
void flow__list_cursors_drop(struct list_cursors *c, uint64_t listing);

#endif
