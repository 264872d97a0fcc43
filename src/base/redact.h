/* base/redact.h: keeps credentials in URLs out of messages and logs. Pure; any thread. */
#ifndef ORLOP_BASE_REDACT_H
#define ORLOP_BASE_REDACT_H

#include <stddef.h>

/* Overwrites the user, the password and the query values of each HTTP URL in the text with '*'. */
void redact_urls(char *text, size_t n);
/* Removes the user, password, query and fragment from the links in a job's description: "LINK", "LINK -> DESTINATION", or
 * free text. A link at the start needs no scheme, and the text may have been truncated. The text only becomes shorter. */
void redact_links(char *text);

#endif
