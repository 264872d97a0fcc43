/* api/machines.h (inside api): what `orlop doctor` needs to know about each node. docs/reference/report-formats.md describes the
 * response. Threads: workers. */
#ifndef ORLOP_API_ADMIN_MACHINES_H
#define ORLOP_API_ADMIN_MACHINES_H

#include "api/request/request.h"
#include "net/rpc.h"

/* GET /v1/orlop/machines, for administrators. */
api_handler_fn machines_get;
/* GET /node/machine of the cluster port: this node's part. */
rpc_handler_fn machines_serve;

#endif
