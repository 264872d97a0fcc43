/* cli/filter.h: --include and --exclude.
 *
 * pattern_covers() in base/pattern.h decides what a pattern matches.
 * An exclusion always wins, so the order of the options does not matter. */
#ifndef ORLOP_CLI_FILTER_H
#define ORLOP_CLI_FILTER_H

#include "cli/args.h"

/* All zero selects everything. The inclusions are borrowed. */
struct cli_filter {
        const char *include[CLI_OPTIONS_MAX];
        char **exclude;
        unsigned includes, excludes;
        _Atomic bool *included; /* null, or set when a name matches an inclusion */
};
/* Reads the options. INVALID. */
MUST_CHECK struct err *cli_filter_of(const struct cli_args *a, struct cli_filter *ret);
/* Frees the exclusions, also after an error. */
void cli_filter_fini(struct cli_filter *f);
/* Whether an exclusion covers the name. */
bool cli_filter_excludes(const struct cli_filter *f, const char *name, bool directory);
/* Whether a file or object is selected. */
bool cli_filter_selects(const struct cli_filter *f, const char *name);
/* Whether a name that begins with the prefix is outside the directory of that name, as "run10/a" is for "run1". */
bool cli_prefix_overreaches(const char *prefix, const char *name);
/* The part of a name that filters see, when it was listed with this prefix. */
const char *cli_prefix_relative(const char *prefix, const char *name);

#endif
