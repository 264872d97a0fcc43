/* cli/replication.h: orlop replication. */
#ifndef ORLOP_CLI_REPLICATION_H
#define ORLOP_CLI_REPLICATION_H

#include "cli/priv.h"

extern const struct cli_option cli__replication_set_options[], cli__replication_failback_options[],
        cli__replication_resync_options[];
typedef int cli_replication_fn(struct cli *c, const struct cli_args *a);
cli_replication_fn cli__run_replication_set, cli__run_replication_show, cli__run_replication_wait,
        cli__run_replication_verify, cli__run_replication_resync, cli__run_replication_rm,
        cli__run_replication_promote, cli__run_replication_demote, cli__run_replication_failback;
/* Prints the rows of /v1/replication as a table. */
void cli__print_replication(const json_t *rows);
extern const struct cli_option cli__replication_promote_options[];

#endif
