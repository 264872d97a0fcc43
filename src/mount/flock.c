/* mount/flock.c: see flock.h. */
#include "mount/flock.h"

#include <errno.h>
#include <sys/file.h>

static struct mount_handle *handle_of(const struct fuse_file_info *fi)
{
        return (struct mount_handle *)(uintptr_t)fi->fh;
}

static struct mount_lock range_of(const struct fuse_file_info *fi, const struct flock *lock)
{
        uint64_t start = (uint64_t)lock->l_start;
        return (struct mount_lock){
                .mode = lock->l_type == F_WRLCK   ? MOUNT_EXCLUSIVE
                        : lock->l_type == F_RDLCK ? MOUNT_SHARED
                                                  : MOUNT_UNLOCKED,
                .owner = fi->lock_owner,
                .start = start,
                .end = lock->l_len > 0 ? start + (uint64_t)lock->l_len : UINT64_MAX,
                .pid = lock->l_pid,
        };
}

void kernel_getlk(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi, struct flock *lock)
{
        static const short types[] = {
                [MOUNT_UNLOCKED] = F_UNLCK, [MOUNT_SHARED] = F_RDLCK, [MOUNT_EXCLUSIVE] = F_WRLCK
        };
        const struct mount_lock wanted = range_of(fi, lock);
        const struct mount_lock held = mount_lock_test(handle_of(fi), &wanted);
        const struct flock reply = {
                .l_type = types[held.mode],
                .l_start = (off_t)held.start,
                .l_len = held.end == UINT64_MAX ? 0 : (off_t)(held.end - held.start),
                .l_pid = held.pid,
        };
        (void)ino;
        fuse_reply_lock(req, &reply);
}

static bool is_interrupted(void *req)
{
        return fuse_req_interrupted(req);
}

static void reply(void *req, int error)
{
        fuse_reply_err(req, error);
}

static void interrupt(fuse_req_t req, void *m)
{
        if (mount_lock_cancel(m, req))
                fuse_reply_err(req, EINTR);
}

static void set(fuse_req_t req, const struct fuse_file_info *fi, const struct mount_lock *l,
                bool waits)
{
        const struct mount_waiter waiter = { req, is_interrupted, reply };
        if (waits) /* now, because another thread can reply as soon as the request waits */
                fuse_req_interrupt_func(req, interrupt, fuse_req_userdata(req));
        int error = mount_lock(handle_of(fi), l, waits ? &waiter : NULL);
        if (error != EINPROGRESS)
                fuse_reply_err(req, error);
}

void kernel_setlk(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi, struct flock *lock,
                  int waits)
{
        const struct mount_lock l = range_of(fi, lock);
        (void)ino;
        set(req, fi, &l, waits);
}

void kernel_flock(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi, int operation)
{
        const struct mount_lock l = {
                .mode = operation & LOCK_EX   ? MOUNT_EXCLUSIVE
                        : operation & LOCK_SH ? MOUNT_SHARED
                                              : MOUNT_UNLOCKED,
                .is_flock = true,
                .owner = fi->fh,
                .end = UINT64_MAX,
        };
        (void)ino;
        set(req, fi, &l, !(operation & LOCK_NB));
}
