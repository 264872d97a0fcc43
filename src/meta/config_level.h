/* meta/config_level.h: the options that nodes of the previous release cannot load. */
#ifndef ORLOP_META_CONFIG_LEVEL_H
#define ORLOP_META_CONFIG_LEVEL_H

#include "meta/config.h"

/* The name of an option that differs from its default and requires feature level 6, or null. */
const char *config_newer_option(const struct config *c);
/* CONFLICT if it has a value that releases before feature level 7 cannot read. */
MUST_CHECK struct err *config_check_before_level_7(const struct config *c);

#endif
