/* flow/site/unanswered.h: requests to another S3 service that got no response.
 *
 * Such a request can take effect until its signature expires. That is harmless unless its name
 * changes again, so the name's other changes are sent, but stay in the backlog until then. The
 * record is in the cluster metadata (docs/format/transfer.md). Threads: any that may block. */
#ifndef ORLOP_FLOW_SITE_UNANSWERED_H
#define ORLOP_FLOW_SITE_UNANSWERED_H

#include "flow/site/link.h"

/* Records that requests for these entries may have been sent until sent_ns. An entry without a
 * name stands for all names, and `made` is 0 for a request of a comparison. */
MUST_CHECK struct err *flow__unanswered_add(const struct site_link *l,
                                            const struct changed_name *entries, unsigned n,
                                            int64_t sent_ns);
/* After that, for the entries of another target. If a name has changed again, its new owner may
 * have finished that change already, so the entry itself has to stay in the backlog. */
MUST_CHECK struct err *flow__unanswered_hold_superseded(const struct site_link *l,
                                                        const struct changed_name *entries,
                                                        unsigned n, int64_t sent_ns);
/* Reads the record, which may be null. The caller json_decref()s. */
MUST_CHECK struct err *flow__unanswered_get(const struct site_link *l, json_t **ret);
/* Until when a request can undo this entry's change; 0: none is recorded. */
int64_t flow__unanswered_until(const json_t *record, const struct changed_name *entry);

#endif
