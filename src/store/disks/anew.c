/* store/disks/anew.c: a disk begins anew: what is in its directory is set aside, in
 * orlop/old-SECONDS/orlop: that is a disk of its own, from which objects can be had. The files of the control plane stay: they are no part of the store, and may
 * be in use. */
#include "store/content/identity.h"
#include "store/disks/empty.h"
#include "store/engine.h"

#include <stdio.h>
#include <unistd.h>

struct aside {
        int orlop_fd, old_fd;
};

static bool is_of_store(const char *name)
{
        return strcmp(name, "control") != 0 && !str_starts(str_of(name), STR("raft")) && !str_starts(str_of(name), STR("old-"));
}

static struct err *move(void *arg, const char *name, unsigned char type)
{
        const struct aside *a = arg;

        (void)type;
        return is_of_store(name) ? file_rename(a->orlop_fd, name, a->old_fd, name) : NULL;
}

static struct err *refuse_store(void *arg, const char *name, unsigned char type)
{
        (void)arg;
        (void)type;
        return is_of_store(name) ? err_new(ERR_CONFLICT, "%s exists", name) : NULL;
}

bool store_mountpath_is_empty(const struct mountpath_info *m)
{
        char orlop[sizeof(m->path) + sizeof("/orlop")];

        if (m->state != MOUNTPATH_DISABLED || access(m->path, W_OK) != 0)
                return false;
        (void)snprintf(orlop, sizeof(orlop), "%s/orlop", m->path);
        AUTO_ERR struct err *e = file_each(AT_FDCWD, orlop, refuse_store, NULL);
        return e == NULL || e->code == ERR_NOT_FOUND;
}

static struct err *set_aside(const char *path, int orlop_fd)
{
        struct aside a = { orlop_fd, -1 };
        char name[24], inside[40];
        struct err *e;

        (void)snprintf(name, sizeof(name), "old-%lld", (long long)(clock_wall_ns() / NS_PER_SEC));
        (void)snprintf(inside, sizeof(inside), "%s/orlop", name);
        TRY(file_mkdir(orlop_fd, name, 0700));
        TRY(file_mkdir(orlop_fd, inside, 0700));
        TRY(file_open_dir(orlop_fd, inside, &a.old_fd));
        e = file_each(orlop_fd, ".", move, &a);
        close(a.old_fd);
        TRY(e);
        log_warn("%s is attached as an empty disk: its old data is in %s/orlop/%s and can be deleted; to "
                 "restore objects that only it had, run `orlop mountpath recover %s/orlop/%s`", path, path, name, path, name);
        return file_sync(orlop_fd);
}

struct err *store_mountpath_anew(struct store *s, const char *path)
{
        AUTO_FREE struct mountpath_info *have = calloc(STORE_MOUNTPATHS_MAX, sizeof(*have));
        AUTO_FD int orlop_fd = -1;
        struct mountpath_identity id;
        unsigned n;

        if (!have)
                return err_static(ERR_NO_MEMORY);
        TRY(store_mountpaths(s, have, STORE_MOUNTPATHS_MAX, &n));
        for (unsigned i = 0; i < n; i++) {
                bool changed;
                if (strcmp(have[i].path, path) != 0)
                        continue;
                if (!have[i].unopened && atomic_load(&s->mp[have[i].index]->open))
                        return err_new(ERR_INVALID, "%s is in use: detach it before you attach it as an empty disk", path);
                TRY(store_mountpath_detach(s, path, true, &changed));
        }
        struct err *e = mountpath_lock(path, false, s->cluster_uuid, s->target_id, &orlop_fd, &id);
        if (err_code(e) == ERR_NOT_FOUND) { /* an empty one */
                err_free(e);
                return NULL;
        }
        TRY(e);
        return set_aside(path, orlop_fd);
}
