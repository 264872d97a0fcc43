/* flow/replica/page_survey.h (inside flow): which names a page can change while their bucket is unsettled
 * (docs/design/pages.md#while-targets-change). Threads: workers. */
#ifndef ORLOP_FLOW_REPLICA_PAGE_SURVEY_H
#define ORLOP_FLOW_REPLICA_PAGE_SURVEY_H

#include "flow/flow.h"

/* Clears ready[i] unless the name can be changed without first copying it, or its data, to a holder. It looks only at
 * those of the at most RPC_BULK_MAX names for which ready[i] is set. The caller has taken them over and holds their
 * write locks. There is one call to each holder, which waits a few seconds at most. */
void flow__need_no_copies(struct node *n, const struct snapshot *s, const struct bucket *b,
                          const struct str *names, bool *ready, unsigned count);

#endif
