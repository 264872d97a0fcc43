/* cli/upgrade.h: the oldest cluster that the command supports. */
#ifndef ORLOP_CLI_UPGRADE_H
#define ORLOP_CLI_UPGRADE_H

#include "base/json.h"

#define CLI_UPGRADE_PATH "/v1/orlop/upgrade"

/* Checks the response to a GET of CLI_UPGRADE_PATH. UNSUPPORTED: the feature level is too low, so
 * the cluster could store permissions or settings with another meaning. */
MUST_CHECK struct err *cli_upgrade_check(const json_t *status);

#endif
