/* jobs/core/shorten.h (inside jobs): fits an error into a job's report. Any thread. */
#ifndef ORLOP_JOBS_CORE_SHORTEN_H
#define ORLOP_JOBS_CORE_SHORTEN_H

#include <stddef.h>

#include "base/err.h"

/* Copies the text. One that is too long loses its middle, because the name of an object comes
 * first, and the cause or a command last. A command whose path is cut off could delete too much. */
void job__shorten(char *to, size_t size, const char *text);
/* The same for the text of an error. */
void job__shorten_error(char *to, size_t size, const struct err *e);

#endif
