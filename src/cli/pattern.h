/* cli/pattern.h: names by wildcards, as a shell has them. Pure.
 *
 *   *      any characters but "/"
 *   **     any characters
 *   ?      one character but "/"
 *   [a-z]  one of these; [!a-z] one but these and "/"
 *
 * A "[" that nothing closes means itself. */
#ifndef ORLOP_CLI_PATTERN_H
#define ORLOP_CLI_PATTERN_H

#include "base/str.h"

/* Bytes before the first wildcard; all when there is none. */
size_t cli_pattern_plain(struct str pattern);
/* Whether there is one. */
bool cli_pattern_is(const char *text);
/* Whether it has a "[" that nothing closes. */
bool cli_pattern_is_unclosed(struct str pattern);
/* Whether all of the name fits. */
bool cli_pattern_match(struct str pattern, struct str name);

#endif
