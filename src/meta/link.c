/* meta/link.c: see link.h. */
#include "meta/link.h"

struct err *link_file_name(struct arena *a, struct str url, struct str *ret)
{
        struct str path = url;
        for (size_t i = 0; i < path.n; i++)
                if (path.p[i] == '?' || path.p[i] == '#')
                        path.n = i;
        ptrdiff_t scheme = str_find_str(path, STR("://"));
        if (scheme >= 0)
                path = str_skip(path, (size_t)scheme + 3);
        size_t last = path.n;
        while (last > 0 && path.p[last - 1] != '/')
                last--;
        if (last == 0 || last == path.n)
                return err_new(ERR_INVALID,
                               "download: \"" STR_FMT "\" has no file name: expecting object_name",
                               STR_ARG(url));
        return str_percent_decode(a, str_skip(path, last), false, ret);
}
