/* flow/list/by_owner.h (inside flow): this target's names, sorted by their owners.
 *
 * While a bucket is not at its owners, each target's part of a job lists its own names at all targets. A target reads
 * a run of its records once for all of them, and each listing then skips to its next name. Only the names are shared:
 * the rows are read afresh. docs/design/scale.md says why no name is missed.
 *
 * A run that is dropped early costs only another scan. Threads: workers. */
#ifndef ORLOP_FLOW_LIST_BY_OWNER_H
#define ORLOP_FLOW_LIST_BY_OWNER_H

#include "flow/list/merge.h"

#define OWNER_RUN_RECORDS 4096u

struct owner_runs;
struct owner_run;
/* All runs together will hold about so many bytes at most. NO_MEMORY. */
MUST_CHECK struct err *flow__owner_runs_new(size_t bytes, struct owner_runs **ret);
/* Null is fine. */
void flow__owner_runs_free(struct owner_runs *all);
/* Frees the runs that nobody has used for a minute. */
void flow__owner_runs_expire(struct owner_runs *all, int64_t now_mono_ns);

/* Returns a reference to a run that covers `name`, and was read after part->since_ns. `s` has the part's epoch.
 * *ret_scanned: there was none, and this call has read one. */
MUST_CHECK struct err *flow__owner_run_get(struct node *n, const struct snapshot *s,
                                           const struct list_part *part, struct str name,
                                           struct owner_run **ret, bool *ret_scanned);
/* Null is fine. */
void flow__owner_run_unref(struct owner_run *r);
/* Whether the name is in the run's range. */
bool flow__owner_run_covers(const struct owner_run *r, struct str name);
/* The owner's first name after this one, or else the beginning of the next run. Empty: the listing has no more. */
struct str flow__owner_run_next(const struct owner_run *r, uint64_t owner, struct str after);

#endif
