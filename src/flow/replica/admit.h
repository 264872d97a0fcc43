/* flow/replica/admit.h (inside flow): admission of small replicated writes (docs/design/store.md).
 *
 * Small data reaches the holders after the owner's commit, when a refusal would leave the name
 * unconfirmed. So the owner asks first. A holder responds with a grant, which covers further
 * writes for a second. Threads: workers. */
#ifndef ORLOP_FLOW_REPLICA_ADMIT_H
#define ORLOP_FLOW_REPLICA_ADMIT_H

#include "flow/flow.h"
#include "net/rpc.h"

/* NO_SPACE: another holder of the name has no room. A holder that does not respond is no error here. */
MUST_CHECK struct err *flow__admit(struct node *n, const struct snapshot *s, const struct bucket *b,
                                   struct str name, uint64_t size);
/* The same for data that gets a file. False: a holder is short of space or inodes, so the data must be staged. */
bool flow__admit_file(struct node *n, const struct snapshot *s, const struct bucket *b,
                      struct str name, uint64_t size);
/* Renews the grants of the holders of these names now. A page may use a whole grant at once, and a disk that has been
 * filled since the last renewal would fail it after the owner's commit. */
void flow__admit_afresh(struct node *n, const struct snapshot *s, const struct bucket *b,
                        const struct str *names, unsigned count);
/* flow__admit() for a copy that a conversion is about to give the holders, which must fit their space for repairs. */
MUST_CHECK struct err *flow__admit_repair(struct node *n, const struct snapshot *s,
                                          const struct bucket *b, struct str key, uint64_t size);
/* The step of flow_work.grant_renewal: renews the grants that were used recently, so that no write waits for one. */
MUST_CHECK struct err *flow__admit_renew(void *node);
/* GET /data/replica/admit. */
rpc_handler_fn flow__admit_serve;

#endif
