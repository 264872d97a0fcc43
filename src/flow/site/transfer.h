/* flow/site/transfer.h: versions that another site or `orlop import` sends (s3/transfer.h), at whichever node gets them.
 * Threads: workers. */
#ifndef ORLOP_FLOW_SITE_TRANSFER_H
#define ORLOP_FLOW_SITE_TRANSFER_H

#include "flow/flow.h"
#include "net/rpc.h"

enum transfer_sender {
        SENDER_CLIENT,
        SENDER_SOURCE, /* of this replica */
        SENDER_READER, /* can only list */
};
/* Reads entries to the end of `read`, has their owners carry them out, and appends a result for each. An error is one of
 * the request as a whole; earlier entries may have been carried out. */
MUST_CHECK struct err *flow_transfer(struct node *n, const struct bucket *b,
                                     enum transfer_sender by, source_fn *read, void *arg,
                                     struct buf *ret);
/* Appends what TRANSFER_LIST returns for a name. */
MUST_CHECK struct err *flow__versions_of(struct node *n, const struct bucket *b, struct str name, struct buf *ret);

extern const struct rpc_route flow__transfer_routes[];

#endif
