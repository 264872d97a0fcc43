/* flow/shard/select.h: prepares a shard for flow_shard_find() and flow_shard_member(), which require an index. */
#ifndef ORLOP_FLOW_SHARD_SELECT_H
#define ORLOP_FLOW_SHARD_SELECT_H

#include "flow/shard/shard.h"

/* A shard that is too large for an index gets one for these members, in one pass. Only they may then be asked for. */
MUST_CHECK struct err *flow_shard_select(struct flow_shard *s, const struct str *names, size_t n);

#endif
