/* base/printable.h: which characters of other people's text may reach a terminal or a log. Pure; any thread. */
#ifndef ORLOP_BASE_PRINTABLE_H
#define ORLOP_BASE_PRINTABLE_H

#include "base/str.h"

/* The code point of the valid UTF-8 character of `length` bytes at p. */
uint32_t printable_code_point(const char *p, size_t length);
/* The length of the character at the start of s, which is not empty. 0: it is invalid UTF-8, a control character (C0, DEL, C1),
 * a separator of lines, or a character that overrides the direction of the text after it. */
size_t printable_length(struct str s);

#endif
