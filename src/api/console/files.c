/* api/console/files.c: see files.h. CMake writes a row for each file into files.inc. */
#include "api/console/files.h"

static const struct {
        const char *path;
        const unsigned char *data;
        size_t size;
} files[] = {
#include "api/console/files.inc"
};

struct str console__file(struct str path)
{
        for (size_t i = 0; i < ARRAY_LEN(files); i++)
                if (str_eq(path, str_of(files[i].path)))
                        return (struct str){ (const char *)files[i].data, files[i].size };
        return STR_NONE;
}
