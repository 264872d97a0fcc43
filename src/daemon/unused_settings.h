/* daemon/unused_settings.h: logs a warning about settings that have no effect. */
#ifndef ORLOP_DAEMON_UNUSED_SETTINGS_H
#define ORLOP_DAEMON_UNUSED_SETTINGS_H

#include "cluster/control.h"

/* Names those that were set since `before`. At the start it is null, and only the configuration is checked. */
void unused_settings_log(const struct snapshot *before, const struct snapshot *after);
/* Warns of the values in a file's initial configuration, which may be null, that the cluster does not have. */
void unused_settings_log_file(const char *path, const json_t *initial, const struct snapshot *s);

#endif
