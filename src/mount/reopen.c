/* mount/reopen.c: see reopen.h. */
#include "mount/reopen.h"

#include <fcntl.h>

#include "mount/priv.h"

#define ATTEMPTS_MAX 256u
#define EXPIRY_NS (30 * NS_PER_SEC) /* the thread may have been killed */

struct attempt {
        pid_t thread;
        int flags;
        int64_t since_ns;
        struct mount_handle *handle; /* null before the lookup */
        uint64_t refused;            /* the number of the inode; 0 after a lookup */
};

struct reopens {
        struct mount *m;
        struct mutex lock; /* guards the rest */
        _Atomic size_t n;  /* may be read without it */
        struct attempt v[ATTEMPTS_MAX];
};

struct reopens *mount_reopens_new(struct mount *m)
{
        struct reopens *r = calloc(1, sizeof(*r));
        if (!r)
                return NULL;
        r->m = m;
        mutex_init(&r->lock, "mount.reopens", RANK_LEAF);
        return r;
}

void mount_reopens_free(struct reopens *r)
{
        if (r)
                mutex_fini(&r->lock);
        free(r);
}

static void remember(struct reopens *r, pid_t thread, int flags, struct mount_handle *handle,
                     uint64_t refused)
{
        mutex_lock(&r->lock);
        bool fits = r->n < ATTEMPTS_MAX;
        if (fits)
                r->v[r->n++] = (struct attempt){ thread, flags, clock_mono_ns(), handle, refused };
        mutex_unlock(&r->lock);
        if (!fits)
                mount_close(handle);
}

static bool is_expired(const struct attempt *a)
{
        return clock_mono_ns() - a->since_ns > EXPIRY_NS;
}

static bool take_own_or_expired(struct reopens *r, pid_t thread, struct attempt *ret)
{
        if (r->n == 0)
                return false;
        LOCK_SCOPE(&r->lock);
        for (size_t i = 0; i < r->n; i++)
                if (r->v[i].thread == thread || is_expired(&r->v[i])) {
                        *ret = r->v[i];
                        r->v[i] = r->v[--r->n];
                        return true;
                }
        return false;
}

static bool take(struct reopens *r, pid_t thread, struct attempt *ret)
{
        while (take_own_or_expired(r, thread, ret)) {
                if (!is_expired(ret))
                        return true;
                mount_close(ret->handle);
        }
        return false;
}

int mount_reopens_lookup(struct reopens *r, pid_t thread, struct mount_inode *folder,
                         const char *leaf, struct mount_inode **ret)
{
        struct attempt a;
        mount__bound_note_lookup(r->m, leaf);
        if (thread == 0)
                return mount__pins_lookup(r->m, folder, leaf, ret);
        if (!take(r, thread, &a))
                return mount_lookup(r->m, folder, leaf, ret);
        mount_close(a.handle);
        a.handle = NULL;
        int error =
                mount_open_name(r->m, folder, leaf, a.flags & ~(O_TRUNC | O_CREAT), ret, &a.handle);
        if (error && error != ENOENT) /* a folder or a link on the way to the file */
                error = mount_lookup(r->m, folder, leaf, ret);
        if (!error)
                remember(r, thread, a.flags, a.handle, 0);
        return error;
}

int mount_reopens_open(struct reopens *r, pid_t thread, struct mount_inode *inode, int flags,
                       struct mount_handle **ret)
{
        struct attempt a;
        bool second = thread != 0 && take(r, thread, &a);
        if (second && a.refused == inode->number)
                inode->bound = true;
        if (inode->bound) {
                mount_close(second ? a.handle : NULL);
                return mount__bound_open(r->m, inode, flags, ret);
        }
        if (thread == 0) {
                int error = mount__pins_open(r->m, inode, flags, ret);
                bool bound = error == ESTALE && mount__bound_detect(r->m, inode);
                return bound ? mount__bound_open(r->m, inode, flags, ret) : error;
        }
        bool prepared = second && a.handle && a.handle->file->inode == inode && a.flags == flags;
        if (!prepared || (flags & (O_ACCMODE | O_TRUNC)) == (O_RDONLY | O_TRUNC)) {
                mount_close(second ? a.handle : NULL);
                int error = mount_open(r->m, inode, flags, ret);
                if (error == ESTALE && !second)
                        remember(r, thread, flags, NULL, inode->number);
                return error;
        }
        mount__lock(r->m);
        a.handle->flags |= flags & O_TRUNC;
        mount__unlock(r->m);
        int error = flags & O_TRUNC ? mount_resize(a.handle, 0) : 0;
        if (error)
                mount_close(a.handle);
        else
                *ret = a.handle;
        return error;
}
