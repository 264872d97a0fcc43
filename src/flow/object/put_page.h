/* flow/object/put_page.h: writes of clients that share a page (page.h). Threads: workers. */
#ifndef ORLOP_FLOW_OBJECT_PUT_PAGE_H
#define ORLOP_FLOW_OBJECT_PUT_PAGE_H

#include "flow/flow.h"

/* Whether the owner of such an object is likely to commit it in a page. Any node can tell. */
bool flow_put_suits_page(struct node *n, const struct snapshot *s, const struct bucket *b,
                         uint64_t size);
/* Commits as many of these writes as it can, which were begun `in_memory` and have all their data. Each still ends with
 * flow_put_commit(), which returns its result, or commits it singly. The arenas are those of these later calls. */
void flow_put_commit_page(struct flow_put *const *puts, struct arena *const *arenas, unsigned n);
/* Whether the write has its result already. */
bool flow_put_is_decided(const struct flow_put *p);

#endif
