/* flow/migrate/convert.h (inside flow): what the conversion of a bucket needs of its old slices
 * (docs/design/erasure-coding.md#conversion). */
#ifndef ORLOP_FLOW_MIGRATE_CONVERT_H
#define ORLOP_FLOW_MIGRATE_CONVERT_H

#include "flow/replica/predecessor.h"
#include "net/rpc.h"

extern const struct flow_predecessor flow__coded_predecessor;
extern const struct rpc_route flow__coded_routes[];

#endif
