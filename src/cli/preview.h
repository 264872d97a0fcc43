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
/* preview_jobs.c */
cli_preview_fn cli__preview_job_start;
/* preview_settings.c */
cli_preview_fn cli__preview_props, cli__preview_config, cli__preview_quota_rm,
        cli__preview_role_set;

/* Prints what the bucket's lifecycle rules would delete now. */
int cli__preview_lifecycle(struct cli *c, const struct orlop_bucket *b);
/* The same for a value of the setting "lifecycle" that need not be stored. */
int cli__preview_rules(struct cli *c, const struct orlop_bucket *b, const json_t *rules);
/* Reads a bucket's properties. */
int cli__read_props(struct cli *c, const struct orlop_bucket *b, json_t **ret);
/* Reads a setting of an entry of cli__each_version(), or with null, of the bucket. *ret is null if
 * it is not set, or if the version has been deleted. */
int cli__read_setting(struct cli *c, const struct orlop_bucket *b, const json_t *version,
                      const char *name, json_t **ret);

#endif
