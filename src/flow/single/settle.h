/* flow/single/settle.h (inside flow): taking over what earlier owners have (rule 2 of
 * docs/design/cluster.md). */
#ifndef ORLOP_FLOW_SINGLE_SETTLE_H
#define ORLOP_FLOW_SINGLE_SETTLE_H

#include "flow/own/begin.h"

/* Whether a target other than this one and `except` (a target's id, or null) may hold something
 * newer of a key than a record here that was confirmed under epoch `since`. */
bool flow__others_pending(const struct snapshot *s, uint64_t bid, uint64_t digest, uint64_t since,
                          const char *except);
/* flow_protocol.is_current. */
bool flow__is_settled(struct node *n, const struct snapshot *s, const struct bucket *b,
                      uint64_t digest, const struct obj_meta *head);
/* flow_protocol.take_over. It sets o->partial. */
MUST_CHECK struct err *flow__single_take_over(struct node *n, struct flow_ownership *o,
                                              const struct bucket *b, struct flow_takeover *t);

#endif
