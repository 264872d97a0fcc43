/* flow/write/calls.h (inside flow): both ends of the two calls from a writer to another node's
 * owner.h. docs/format/layout.md has their format. Threads: workers. */
#ifndef ORLOP_FLOW_WRITE_CALLS_H
#define ORLOP_FLOW_WRITE_CALLS_H

#include "flow/write/owner.h"
#include "net/rpc.h"

/* flow__write_id_open() at `owner`. CONFLICT: it has a later epoch. */
MUST_CHECK struct err *flow__call_open(struct node *n, const struct cluster_member *owner,
                                       uint64_t epoch, const struct write_subject *subject,
                                       uint64_t *ret);
/* flow__write_id_commit() at `owner`. Without a response, the result is unknown. */
MUST_CHECK struct commit_outcome flow__call_commit(struct node *n,
                                                   const struct cluster_member *owner,
                                                   uint64_t size, const struct write_placed *placed,
                                                   struct write_record *r, struct arena *a);

extern const struct rpc_route flow__write_id_routes[];

#endif
