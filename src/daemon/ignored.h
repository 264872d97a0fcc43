/* daemon/ignored.h: warnings about options and keys that have no effect. They are collected while
 * the settings are read, and logged once the log has its file and format. Main thread. */
#ifndef ORLOP_DAEMON_IGNORED_H
#define ORLOP_DAEMON_IGNORED_H

#include "daemon/settings.h"

/* Adds a warning, unless there is an equal one. */
__attribute__((format(printf, 2, 3))) void ignored_warn(struct settings *s, const char *format,
                                                        ...);
/* Adds "WHAT has no effect: WHY". */
void ignored_note(struct settings *s, const char *what, const char *why);
/* Adds the warnings for options that another option, or its absence, leaves without effect. */
void ignored_find(struct settings *s);
/* Logs all warnings. */
void ignored_log(const struct settings *s);

#endif
