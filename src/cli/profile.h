/* cli/profile.h: named clusters and remembered logins, in $XDG_CONFIG_HOME/orlop/profiles.json (docs/design/clients.md).
 * Main thread, before other threads start. */
#ifndef ORLOP_CLI_PROFILE_H
#define ORLOP_CLI_PROFILE_H

#include "cli/priv.h"

/* Puts the selected profile and its remembered login into the environment, where liborlop and orlop-mount read them. */
MUST_CHECK struct err *cli_profile_apply(const struct cli_args *a);
/* Whether a profile has this name. */
bool cli_profile_exists(struct str name);
/* Removes all variables that carry a token. */
void cli_profile_unset_token(void);
/* Ends "orlop login": remembers the token with --save or on a terminal, and prints it, or the response, without --save. */
int cli_login_finish(const struct cli *c, const struct cli_args *a, const char *token,
                     const json_t *response);
/* Deletes the remembered login, and returns its token. NOT_FOUND. */
MUST_CHECK struct err *cli_login_forget(struct buf *ret_token);
/* "orlop profile set", "use", "rm" and "ls". */
int cli__run_profile_set(struct cli *c, const struct cli_args *a);
int cli__run_profile_use(struct cli *c, const struct cli_args *a);
int cli__run_profile_rm(struct cli *c, const struct cli_args *a);
int cli__run_profile_ls(struct cli *c, const struct cli_args *a);

#endif
