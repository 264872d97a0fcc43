/* api/gateway_routes.h (inside api): /v1/gateways, and the same reports on the cluster port. */
#ifndef ORLOP_API_GATEWAY_ROUTES_H
#define ORLOP_API_GATEWAY_ROUTES_H

#include "api/route.h"
#include "net/rpc.h"

extern const struct api_route api_routes_gateways[];
/* Their context is the front. */
extern const struct rpc_route api_calls_of_gateways[];
/* At a trusted gateway: starts the task that sends its reports. */
MUST_CHECK struct err *api__gateway_reports_start(struct api *a);

#endif
