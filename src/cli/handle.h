/* cli/handle.h: opens liborlop's handles for a command. */
#ifndef ORLOP_CLI_HANDLE_H
#define ORLOP_CLI_HANDLE_H

#include "cli/priv.h"

/* Opens a handle with the command's options and login. A null endpoint is that of the environment.
 * It prints failures, and returns an exit code. */
int cli__open(const struct cli_args *a, const char *endpoint, struct orlop **ret);

#endif
