/* cli/settings.h: what the commands for settings (settings.c) and versions (versions.c) share. */
#ifndef ORLOP_CLI_SETTINGS_H
#define ORLOP_CLI_SETTINGS_H

#include "cli/priv.h"

/* A request to /v1/settings or /v1/versions. */
struct cli_target {
        char path[32 + ORLOP_BUCKET_MAX];
        struct buf query;
};
static inline void cli__target_fini(struct cli_target *t)
{
        buf_fini(&t->query);
}
#define AUTO_TARGET __attribute__((cleanup(cli__target_fini)))
/* Fills an all-zero target. `object` may be empty, and `version` null. */
void cli__target_of(const char *resource, const struct orlop_bucket *b, const char *object, const char *version, struct cli_target *t);
/* Adds a query parameter. */
void cli__target_add(struct cli_target *t, const char *key, const char *value);
/* Replaces *page by the next page of the versions below a prefix, or by the first page if it is null. */
enum orlop_code cli__next_versions(const struct cli *c, const struct orlop_bucket *b,
                                   const char *prefix, json_t **page,
                                   struct orlop_error *ret_error);
/* Calls fn for each version and delete marker below a prefix, in order of names. False from fn stops it: CANCELLED. */
enum orlop_code cli__each_version(const struct cli *c, const struct orlop_bucket *b, const char *prefix,
                                  bool (*fn)(void *arg, const json_t *version), void *arg, struct orlop_error *ret_error);
/* "orlop rm --all-versions". */
int cli__rm_all_versions(struct cli *c, const struct cli_args *a);
/* One step of a dry run, for an object or, unless `version` is null, for one of its versions. */
void cli__would_object(const struct cli *c, const char *action, const struct orlop_bucket *b, const char *name, const char *version);

#endif
