/* See rebuilt_disk.h. */
#include "api/admin/rebuilt_disk.h"

#include <string.h>

#include "cluster/control.h"
#include "store/faults.h"

bool disk_is_rebuilt(struct store *store, const struct snapshot *s, const struct mountpath_info *d)
{
        for (size_t i = 0; i < s->mountpath_count; i++)
                if (strcmp(s->mountpaths[i].path, d->path) == 0)
                        return s->mountpaths[i].enabled && !d->unopened &&
                               store_mountpath_is_released(store, d->index);
        return false;
}
