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

#endif
