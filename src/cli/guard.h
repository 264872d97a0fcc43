/* cli/guard.h: checks that keep a command from destroying what the user did not name. Main thread. */
#ifndef ORLOP_CLI_GUARD_H
#define ORLOP_CLI_GUARD_H

#include "cli/priv.h"

/* Reserves a destination for one source. `claims` is a JSON object that lives as long as the command.
 * False: the source must be skipped. That is reported as a failure, unless the same source was named twice. */
bool cli__claim(struct cli_work *w, json_t *claims, const char *source, const char *destination);
/* Whether an object is one of the sources of cp or mv. Their last argument is the destination. */
bool cli__is_source(const struct cli_args *a, const struct orlop_bucket *b, const char *object);
/* Warns once, by *warned, if a listed name is outside the directory that the prefix seems to name. */
void cli__warn_overreach(const char *prefix, const char *name, bool *warned);
/* On a terminal, asks before objects outside that directory are moved. Returns an exit code. */
int cli__confirm_overreach(const struct cli *c, const struct cli_uri *u, bool *warned);
/* Warns if the destination of one object is a directory without its final "/". With `ask`, a person at a terminal must
 * confirm it. Returns an exit code. */
int cli__confirm_object_name(const struct cli *c, const char *uri, bool ask);
/* Refuses an empty argument, and reports a local destination that looks like a mistyped URI. Returns an exit code. */
int cli__check_paths(const struct cli_args *a, bool removes_source);
/* In a dry run, fails if the destination bucket does not exist. Returns an exit code. */
int cli__check_dry_bucket(const struct cli *c, const struct orlop_bucket *b);
/* For a dry run: whether a file, or with a final "/" a directory, could be created. Prints why not. `planned` is a JSON
 * object that collects the paths of one command. One thread at a time. */
bool cli__plan_path(json_t *planned, const char *path);
/* Whether a file has this checksum. Any thread. */
bool cli__file_has(const char *path, const char *type, const char *want);

#endif
