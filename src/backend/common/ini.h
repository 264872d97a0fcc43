/* backend/common/ini.h: the settings files of AWS's and Oracle's tools.
 *
 * Both read them with Python's configparser, and this follows its rules: "key = value" or
 * "key: value", and a line that is indented further than the setting before it belongs to that
 * setting. Lines can have any length. Pure; any thread. */
#ifndef ORLOP_BACKEND_COMMON_INI_H
#define ORLOP_BACKEND_COMMON_INI_H

#include "base/err.h"
#include "base/str.h"

/* A section's header or a setting. The texts are valid only during the callback. */
struct ini_line {
        unsigned number;
        bool is_header;
        struct str section;
        struct str parent; /* the key of the setting that contains this one, or empty */
        struct str key, value;
};

typedef struct err *ini_fn(void *arg, const struct ini_line *line);

/* Calls fn for each header and setting, and stops at its first error. The text can have any form
 * that text_plain() accepts. MALFORMED names the line. */
MUST_CHECK struct err *ini_read(struct str text, ini_fn *fn, void *arg);

#endif
