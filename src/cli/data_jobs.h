/* cli/data_jobs.h: commands that start a job which prepares data, and wait for it (etl_run.c, sort.c). */
#ifndef ORLOP_CLI_DATA_JOBS_H
#define ORLOP_CLI_DATA_JOBS_H

#include "cli/priv.h"

/* "orlop etl run". */
int cli__run_etl_run(struct cli *c, const struct cli_args *a);
/* "orlop etl failures". */
int cli__run_etl_failures(struct cli *c, const struct cli_args *a);
/* "orlop shard sort". */
int cli__run_shard_sort(struct cli *c, const struct cli_args *a);
/* Prints "NAME: REASON" of a failed object on one line. */
void cli__print_etl_failure(FILE *f, const char *before, const json_t *failure);

#endif
