/* backend/common/archived.c: see backend/archived.h. */
#include "backend/archived.h"

const char *backend_archive_class(struct str name)
{
        if (str_eq(name, STR("GLACIER")) || str_eq(name, STR("Archive")))
                return "GLACIER";
        return str_eq(name, STR("DEEP_ARCHIVE")) ? "DEEP_ARCHIVE" : NULL;
}
