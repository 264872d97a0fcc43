/* cli/whoami.h: what the cluster says about the user and itself, so that commands offer only what will work. */
#ifndef ORLOP_CLI_WHOAMI_H
#define ORLOP_CLI_WHOAMI_H

#include "cli/priv.h"

#define WHOAMI_PATH "/v1/authn/whoami"

/* Whether the cluster has finished its upgrade to 0.4.0. Earlier releases ignore options that they do not know, so if
 * `option` is not null, that is required. Prints failures, and returns an exit code. */
int cli_check_upgraded(struct cli *c, const char *option, bool *ret);

#endif
