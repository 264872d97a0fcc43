/* cli/usable.h: the cluster's estimate of how much more data fits (docs/reference/report-formats.md). */
#ifndef ORLOP_CLI_USABLE_H
#define ORLOP_CLI_USABLE_H

#include "cli/priv.h"

/* Asks for a bucket's row. It prints nothing, and returns null if the request fails.
 * The caller json_decref()s. */
json_t *cli_usable_of(const struct cli *c, const struct orlop_bucket *b);
/* Prints the figures of a row, which may be null, and ends the line. */
void cli_usable_print(const json_t *row);
/* Prints the rows of a health report as a section of "orlop status". */
void cli_usable_print_all(const json_t *rows);

#endif
