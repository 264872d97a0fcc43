/* base/pattern.h: names by wildcards, as a shell has them. Pure.
 *
 *   *      any characters but "/"
 *   **     any characters
 *   ?      one character but "/"
 *   [a-z]  one of these; [!a-z] one but these and "/"
 *
 * A "[" that nothing closes means itself. */
#ifndef ORLOP_BASE_PATTERN_H
#define ORLOP_BASE_PATTERN_H

#include "base/str.h"

/* Bytes before the first wildcard; all when there is none. */
size_t pattern_plain(struct str pattern);
/* Whether there is one. */
bool pattern_is(const char *text);
/* Whether it has a "[" that nothing closes. */
bool pattern_is_unclosed(struct str pattern);
/* Whether all of the name fits. */
bool pattern_match(struct str pattern, struct str name);
/* The rule of --include and --exclude: whether the pattern matches whole elements of a relative name, at any depth.
 * A leading "/" anchors it at the top, and a trailing "/" restricts it to directories. A directory that matches stands
 * for everything below it. */
bool pattern_covers(const char *text, const char *name, bool directory);

#endif
