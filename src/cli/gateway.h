/* cli/gateway.h: the commands about gateways. Each returns an exit code. */
#ifndef ORLOP_CLI_GATEWAY_H
#define ORLOP_CLI_GATEWAY_H

#include "cli/priv.h"

#define CLI_GATEWAY_SELF "/v1/gateways/self"

/* orlop gateway ls */
int cli__run_gateway_ls(struct cli *c, const struct cli_args *a);
/* orlop gateway warm */
int cli__run_gateway_warm(struct cli *c, const struct cli_args *a);

#endif
