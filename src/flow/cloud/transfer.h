/* flow/cloud/transfer.h: which writes wait for a transfer to a cloud. Pure. */
#ifndef ORLOP_FLOW_CLOUD_TRANSFER_H
#define ORLOP_FLOW_CLOUD_TRANSFER_H

#include "flow/flow.h"

/* Whether a commit sends the whole object to a cloud, which then decides its ETag and metadata. */
bool flow_commit_is_transfer(const struct bucket *b);

#endif
