/* store/scratch.c: room for what somebody keeps for a while: files without a name, gone with their descriptor or with the
 * process. */
#include "store/scratch.h"
#include "store/content/content_priv.h"
#include "store/disks/reservation.h"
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

/* On success, the caller leaves the mountpath. */
static struct err *create(struct store *s, struct mountpath **ret_mp, int *ret_fd)
{
        unsigned most = atomic_load(&s->nmp), n, best = 0;
        AUTO_FREE struct mountpath_info *info = calloc(most, sizeof(*info));
        struct mountpath *mp;
        struct err *e;

        if (!info)
                return err_static(ERR_NO_MEMORY);
        TRY(store__space_await(s));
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
        if (e)
                mountpath_leave(mp);
        else
                *ret_mp = mp;
        return e;
}

struct err *store_scratch(struct store *s, int *ret_fd)
{
        struct mountpath *mp;
        TRY(create(s, &mp, ret_fd));
        mountpath_leave(mp);
        return NULL;
}

struct store_spill {
        struct mountpath *mp;
        struct list
                link; /* in mp->spills while `fd` is open; guarded by mp->spills_lock, like `fd` */
        int fd;
};

struct err *store_spill_new(struct store *s, struct store_spill **ret)
{
        AUTO_FREE struct store_spill *f = calloc(1, sizeof(*f));
        if (f == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(create(s, &f->mp, &f->fd));
        mutex_lock(&f->mp->spills_lock);
        list_append(&f->mp->spills, &f->link);
        mutex_unlock(&f->mp->spills_lock);
        mountpath_leave(f->mp);
        *ret = f;
        f = NULL;
        return NULL;
}

struct err *store_spill_open(struct store_spill *f, int *ret_fd)
{
        LOCK_SCOPE(&f->mp->spills_lock);
        if (f->fd < 0)
                return err_new(ERR_MOUNTPATH_NOT_FOUND,
                               "its disk %s of node %s was disabled or detached", f->mp->path,
                               f->mp->store->target_id);
        int fd = fcntl(f->fd, F_DUPFD_CLOEXEC, 0);
        if (fd < 0)
                return err_sys(errno, "open a scratch file on %s", f->mp->path);
        *ret_fd = fd;
        return NULL;
}

struct err *store_spill_write(struct store_spill *f, int fd, const void *p, size_t n,
                              uint64_t offset)
{
        AUTO_RESERVATION struct reservation space = { .purpose = SPACE_FOR_CLIENT };
        if (mountpath_enter(f->mp)) { /* a disk that has left has no other writers */
                struct err *e = reservation_cover(&space, f->mp, n);
                mountpath_leave(f->mp);
                TRY(e);
        }
        return file_pwrite_full(fd, p, n, (int64_t)offset);
}

/* The caller closes the descriptor without the lock, because that can wait for the disk. */
static int take_fd_locked(struct store_spill *f)
{
        int fd = f->fd;
        if (fd >= 0)
                list_remove(&f->link);
        f->fd = -1;
        return fd;
}

void store_spill_free(struct store_spill *f)
{
        if (f == NULL)
                return;
        mutex_lock(&f->mp->spills_lock);
        int fd = take_fd_locked(f);
        mutex_unlock(&f->mp->spills_lock);
        cleanup_fd(&fd);
        free(f);
}

void store__spills_close(struct mountpath *mp)
{
        for (bool more = true; more;) {
                mutex_lock(&mp->spills_lock);
                more = !list_empty(&mp->spills);
                int fd =
                        more ? take_fd_locked(LIST_ENTRY(mp->spills.next, struct store_spill, link))
                             : -1;
                mutex_unlock(&mp->spills_lock);
                cleanup_fd(&fd);
        }
}
