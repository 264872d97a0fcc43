/* cli/preview.h: dry runs of the commands whose work the cluster does. They only read, print the
 * steps with cli__would(), and return an exit code. Main thread. */
#ifndef ORLOP_CLI_PREVIEW_H
#define ORLOP_CLI_PREVIEW_H

#include "cli/priv.h"

typedef int cli_preview_fn(struct cli *c, const struct cli_args *a);

/* preview_objects.c */
cli_preview_fn cli__preview_promote, cli__preview_fetch, cli__preview_evict;
/* preview_removals.c */
cli_preview_fn cli__preview_user_rm, cli__preview_role_rm, cli__preview_key_rm,
        cli__preview_issuer_rm, cli__preview_etl_rm, cli__preview_node_rm, cli__preview_detach;

#endif
