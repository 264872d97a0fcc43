/* flow/changes/peek.h (inside flow): looks at the entries of the change log without taking them.
 * Threads: any that may block. */
#ifndef ORLOP_FLOW_CHANGES_PEEK_H
#define ORLOP_FLOW_CHANGES_PEEK_H

#include "flow/changes/log.h"

/* Gets the name, kind and time of an entry. An entry that cannot be read has no name. */
typedef struct err *change_peek_fn(void *arg, const struct changed_name *c, bool *ret_enough);
/* Visits the same entries as flow_change_log_times() with this cursor, up to the time `until`. */
MUST_CHECK struct err *flow_change_log_peek(struct node *n, struct str queue,
                                            struct change_cursor cursor, uint64_t until,
                                            change_peek_fn *visit, void *arg);

#endif
