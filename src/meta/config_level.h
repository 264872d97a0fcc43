/* meta/config_level.h: the options that nodes of the previous release cannot load. */
#ifndef ORLOP_META_CONFIG_LEVEL_H
#define ORLOP_META_CONFIG_LEVEL_H

#include "meta/config.h"

/* The name of an option that differs from its default and requires feature level 6, or null. */
const char *config_newer_option(const struct config *c);

#endif
