/* store/change.h (inside store): what change.c does at start, and for other changes without bytes. */
#ifndef ORLOP_STORE_CHANGE_H
#define ORLOP_STORE_CHANGE_H

#include "store/commit/commit.h"
#include "store/engine.h"

/* A change that removes, and its outcome, which it takes: waits a while for a full disk that has yet to follow
 * (op->behind). Nobody stands in the set: such a disk is opened anew. */
MUST_CHECK struct err *store__await_copies(struct store *s, const struct commit_op *op, struct err *e);
/* Ends the renames between mountpaths that a crash left half-done; the store is open. */
MUST_CHECK struct err *store__rename_recover(struct store *s, struct mountpath *mp);
/* Hands a change to the commit thread of op->key's mountpath; in a mixed set the object is brought there first if need
 * be. The caller stands in the set. NOT_FOUND becomes IO while a mountpath could not be opened. */
MUST_CHECK struct err *store__commit_here(struct mp_set *set, struct commit_op *op);

/* ---- what single changes share with pages (page.c) ---- */

/* The operation of store_delete(). Like the following ones, it borrows its arguments. */
static inline struct commit_op store__delete_op(struct mp_set *set, const struct obj_key *key, const struct obj_cond *cond, bool fast)
{
        return (struct commit_op){ .kind = COMMIT_DELETE, .fast = fast, .key = *key, .cond = cond, .set = set };
}
/* Takes the error of that operation, and returns the result of the delete. */
MUST_CHECK struct err *store__delete_outcome(const struct commit_op *op, struct err *e);
/* The operation of store_put_marker(). versions.c */
struct commit_op store__marker_op(struct mp_set *set, const struct obj_key *key, enum versions keep, const struct obj_cond *cond,
                                  bool fast, struct put_attrs *memory);
/* The operation of store_name_confirm(). names.c, like the following functions */
struct commit_op store__confirm_op(struct mp_set *set, const struct obj_key *key, const struct revision *revision, uint64_t epoch,
                                   struct obj_cond *memory);
/* The operation of store_name_replace(). */
struct commit_op store__replace_op(struct mp_set *set, uint64_t bid, const struct revision *expect, const struct name_row *rows, size_t n);
/* Whether the rows are valid, and their data is in memory or in single files on `home`. */
bool store__rows_fit_page(const struct mountpath *home, const struct name_row *rows, size_t n);
/* Notes whether the files of the rows must stay, after a commit with the result e. */
void store__rows_committed(const struct name_row *rows, size_t n, const struct err *e);
/* After that operation: updates what the rows' data files say about themselves. */
void store__describe_rows(struct mp_set *set, uint64_t bid, const struct name_row *rows, size_t n);

#endif
