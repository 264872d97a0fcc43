/* base/redact.h: keeps credentials in URLs out of messages and logs. Pure; any thread. */
#ifndef ORLOP_BASE_REDACT_H
#define ORLOP_BASE_REDACT_H

#include <stddef.h>

/* Overwrites the user, the password and the query values of each HTTP URL in the text with '*'. */
void redact_urls(char *text, size_t n);

#endif
