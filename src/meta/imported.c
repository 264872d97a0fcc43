/* meta/imported.c: see meta/imported.h. */
#include "meta/imported.h"

bool imported_id_valid(struct str id)
{
        for (size_t i = 0; i < id.n; i++)
                if ((unsigned char)id.p[i] <= ' ' || (unsigned char)id.p[i] >= 0x7f)
                        return false;
        return id.n > 0 && id.n <= IMPORTED_ID_MAX;
}

struct str imported_pair(struct arena *a, uint64_t born, struct str id, struct str source)
{
        return str_printf(a, "%016lx " STR_FMT " " STR_FMT, (unsigned long)born, STR_ARG(id), STR_ARG(source));
}

struct str imported_id(struct str value, uint64_t born)
{
        uint64_t of;
        if (value.n == 0 || !str_hex64(str_cut(&value, ' '), &of) || of != born)
                return STR_NONE;
        struct str id = str_cut(&value, ' ');
        return imported_id_valid(id) ? id : STR_NONE;
}

struct str imported_source(struct str value)
{
        (void)str_cut(&value, ' ');
        (void)str_cut(&value, ' ');
        return value;
}
