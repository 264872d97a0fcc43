/* store/disks/detached.c: see store/detached.h. */
#include "store/detached.h"

#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "base/hash.h"
#include "store/engine.h"

static const char *note_path(const char *dir, const char *path, char ret[static PATH_MAX])
{
        snprintf(ret, PATH_MAX, "%s/orlop/detached-%016llx", dir,
                 (unsigned long long)hash_xxh64(path, strlen(path), 0));
        return ret;
}

bool store_was_detached(const char *path, const char *dir)
{
        char note[PATH_MAX];
        return access(note_path(dir, path, note), F_OK) == 0;
}

void store_keep_attached(struct store *s, const char *path)
{
        for (unsigned i = 0; i < atomic_load(&s->nmp); i++)
                if (strcmp(s->mp[i]->path, path) == 0)
                        atomic_store(&s->mp[i]->detached, false);
}

void store__note_detached(struct store *s, const struct mountpath *detached)
{
        char note[PATH_MAX];
        for (unsigned i = 0; i < atomic_load(&s->nmp); i++) {
                const struct mountpath *mp = s->mp[i];
                if (atomic_load(&mp->state) != MOUNTPATH_ACTIVE || atomic_load(&mp->hangs_ns) != 0)
                        continue;
                log_err(LOG_WARN, LOG_FOLDER,
                        file_replace(AT_FDCWD, note_path(mp->path, detached->path, note), STR_NONE,
                                     0600),
                        "the next start may attach %s again: remove it from the node's options",
                        detached->path);
        }
}
