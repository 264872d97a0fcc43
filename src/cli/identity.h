/* cli/identity.h (inside cli): commands for issuers, and for disabling and rotating credentials. */
#ifndef ORLOP_CLI_IDENTITY_H
#define ORLOP_CLI_IDENTITY_H

#include "cli/priv.h"

/* Sends a request to PLACE/NAME, or to PLACE if name is null, and prints a failure. body and
 * ret_text may be null. The caller frees the text. */
int cli__authn_call(struct cli *c, const char *method, const char *place, const char *name,
                    struct buf *body, char **ret_text);
/* The same with the body {"token"}, from the text of a token file. */
int cli__authn_send_token(struct cli *c, const char *method, const char *place, const char *name,
                          struct str token, char **ret_text);

/* The commands of these names. */
int cli__run_issuer_add(struct cli *c, const struct cli_args *a);
int cli__run_issuer_set(struct cli *c, const struct cli_args *a);
int cli__run_issuer_ls(struct cli *c, const struct cli_args *a);
int cli__run_issuer_rm(struct cli *c, const struct cli_args *a);
int cli__run_token_explain(struct cli *c, const struct cli_args *a);
int cli__run_s3_key_rotate(struct cli *c, const struct cli_args *a);
/* Each of these serves both "disable" and "enable". */
int cli__run_user_switch(struct cli *c, const struct cli_args *a);
int cli__run_user_release(struct cli *c, const struct cli_args *a);
int cli__run_role_release(struct cli *c, const struct cli_args *a);
int cli__run_s3_key_switch(struct cli *c, const struct cli_args *a);

#endif
