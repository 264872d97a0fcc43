/* flow/coded/protocol.h (inside flow): the old erasure coding's row for protocol/table.c. Threads: workers. */
#ifndef ORLOP_FLOW_CODED_PROTOCOL_H
#define ORLOP_FLOW_CODED_PROTOCOL_H

#include "flow/coded/coded.h"
#include "flow/replica/predecessor.h"

extern const struct flow_protocol flow__coded_protocol;
extern const struct flow_predecessor flow__coded_predecessor;

/* flow_protocol.count. */
MUST_CHECK struct err *flow__coded_count(const struct census_walk *w);
/* flow_protocol.rebalance. */
MUST_CHECK struct err *flow__coded_pass(struct node *n, const struct snapshot *s,
                                        const struct bucket *b, struct roll_call *roll,
                                        unsigned workers, flow_go_on_fn *go_on, void *arg,
                                        struct flow_moved *ret);
/* flow_spares.list_open. */
MUST_CHECK struct err *flow__list_slices_open(struct node *n, const struct snapshot *snap,
                                              const struct bucket *b, struct str prefix,
                                              struct str from, struct list_source **ret);
/* flow_spares.list_close. */
void flow__list_slices_close(struct list_source *src);

#endif
