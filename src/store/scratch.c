/* store/scratch.c: room for what somebody keeps for a while: files without a name, gone with their descriptor or with the
 * process. */
#include "store/content/content_priv.h"
#include "store/disks/room.h"
#include "store/engine.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "os/random.h"

/* Where the file system has no O_TMPFILE: a name that is gone at once. */
static struct err *open_unlinked(int dir, int *ret_fd)
{
        char name[40] = "scratch-";

        random_id(name + 8, 20);
        TRY(file_open(dir, name, O_CREAT | O_EXCL | O_RDWR, 0600, ret_fd));
        return file_unlink(dir, name);
}

struct err *store_scratch(struct store *s, int *ret_fd)
{
        unsigned most = atomic_load(&s->nmp), n, best = 0;
        AUTO_FREE struct mountpath_info *info = calloc(most, sizeof(*info));
        struct mountpath *mp;
        struct err *e;

        if (!info)
                return err_static(ERR_NO_MEMORY);
        TRY(store__space_check(s));
        TRY(store_mountpaths(s, info, most, &n));
        for (unsigned i = 1; i < n; i++)
                if (info[i].state == MOUNTPATH_ACTIVE &&
                    (info[best].state != MOUNTPATH_ACTIVE || info[i].fs.avail > info[best].fs.avail))
                        best = i;
        mp = n ? s->mp[info[best].index] : NULL;
        if (!mp || !mountpath_enter(mp))
                return err_new(ERR_IO, "no mountpath is active");
        e = file_open(mp->contents->work_fd, ".", O_TMPFILE | O_RDWR, 0600, ret_fd);
        if (e && (e->sys == EOPNOTSUPP || e->sys == EISDIR || e->sys == EINVAL || e->sys == ENOSYS)) {
                err_free(e);
                e = open_unlinked(mp->contents->work_fd, ret_fd);
        }
        mountpath_leave(mp);
        return e;
}
