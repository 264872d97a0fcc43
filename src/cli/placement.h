/* cli/placement.h: the commands for the weights of targets. */
#ifndef ORLOP_CLI_PLACEMENT_H
#define ORLOP_CLI_PLACEMENT_H

#include "cli/priv.h"

/* cluster placement */
int cli__run_placement(struct cli *c, const struct cli_args *a);
/* cluster placement set */
int cli__run_placement_set(struct cli *c, const struct cli_args *a);
/* Reports the rebalance with this ID ("": none), and waits for it with --wait. membership.c implements it. */
int cli__report_rebalance(struct cli *c, const struct cli_args *a, const char *what,
                          const char *id);

#endif
