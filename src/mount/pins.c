/* mount/pins.c: the second attempt at an open (see reopen.h), for programs in another PID namespace.
 *
 * FUSE gives all their threads the ID 0, so a second attempt cannot be told from a first. Instead, a refused open makes
 * its file name contended for some seconds. Each lookup of that name pins the version that it finds, by opening it.
 * The kernel must not cache such a lookup. Every open of that inode has then made its own lookup, and needs no check. */
#include <fcntl.h>

#include "mount/priv.h"

#define CONTENDED_NS (5 * NS_PER_SEC)
#define PINNED_NS NS_PER_SEC

struct contention {
        bool any, reads, empties;
};

static struct contention contention_locked(const struct mount *m, uint64_t leaf)
{
        struct contention c = { .any = false };
        int64_t now = clock_mono_ns();
        for (size_t i = 0; now < m->pins.contended_until_ns && i < REFUSALS_MAX; i++) {
                const struct refusal *r = &m->pins.refusals[i];
                if (r->leaf == leaf && now < r->until_ns) {
                        c.any = true;
                        c.reads |= (r->flags & O_ACCMODE) != O_WRONLY;
                        c.empties |= (r->flags & O_TRUNC) != 0;
                }
        }
        return c;
}

static void note_refusal(struct mount *m, const struct mount_inode *inode, int flags)
{
        struct pins *p = &m->pins;
        MOUNT_SCOPE(m);
        p->contended_until_ns = clock_mono_ns() + CONTENDED_NS;
        p->refusals[p->refused++ % REFUSALS_MAX] =
                (struct refusal){ inode->name->leaf_hash, flags, p->contended_until_ns };
}

/* The oldest pin, if it has expired or if `room` pins have no place. */
static struct mount_handle *take_oldest_locked(struct pins *p, size_t room)
{
        const struct pin *oldest = &p->v[p->first % PINS_MAX];
        if (p->n == 0 || (p->n + room <= PINS_MAX && clock_mono_ns() < oldest->until_ns))
                return NULL;
        p->first++;
        p->n--;
        return oldest->handle;
}

void mount__pins_expire(struct mount *m)
{
        struct mount_handle *h;
        do {
                struct held held = mount__hold_any(m);
                if (m->pins.n > 0)
                        mount__hold_all(&held);
                h = take_oldest_locked(&m->pins, 0);
                mount__let_go(&held);
                mount_close(h);
        } while (h);
}

static void pin(struct mount *m, struct mount_handle *h)
{
        struct pins *p = &m->pins;
        mount__lock(m);
        struct mount_handle *oldest = take_oldest_locked(p, 1);
        h->pins = h->flushed = true;
        h->file->pinning_readers += !(h->flags & O_PATH);
        p->v[(p->first + p->n++) % PINS_MAX] = (struct pin){ h, clock_mono_ns() + PINNED_NS };
        mount__unlock(m);
        mount_close(oldest);
}

int mount__pins_lookup(struct mount *m, struct mount_inode *folder, const char *leaf,
                       struct mount_inode **ret)
{
        struct mount_handle *h;
        mount__pins_expire(m);
        struct held held = mount__hold_any(m);
        struct contention c = contention_locked(m, mount__leaf_hash(leaf));
        mount__let_go(&held);
        if (!c.any)
                return mount_lookup(m, folder, leaf, ret);
        int error = mount_open_name(m, folder, leaf, c.reads ? O_RDONLY : O_PATH, ret, &h);
        if (!error)
                pin(m, h);
        else if (error != ENOENT && error != EINTR && error != ETIMEDOUT) /* a folder or a link */
                error = mount_lookup(m, folder, leaf, ret);
        return error;
}

/* Emptying needs no data. If it was refused because the file has readers, they now see it, as on a local disk. */
static bool is_prepared(struct mount *m, struct mount_inode *inode, int flags)
{
        INODE_SCOPE(m, inode);
        if (!inode->file)
                return false;
        if (flags & O_TRUNC)
                return contention_locked(m, inode->name->leaf_hash).empties;
        LIST_FOREACH (l, &inode->file->handles) {
                const struct mount_handle *h = LIST_ENTRY(l, struct mount_handle, link);
                if (h->pins && (!(h->flags & O_PATH) || (flags & O_ACCMODE) == O_WRONLY))
                        return !inode->cacheable;
        }
        return false;
}

int mount__pins_open(struct mount *m, struct mount_inode *inode, int flags,
                     struct mount_handle **ret)
{
        mount__pins_expire(m);
        int error = is_prepared(m, inode, flags) ? mount__open_unchecked(m, inode, flags, ret)
                                                 : mount_open(m, inode, flags, ret);
        if (error == ESTALE)
                note_refusal(m, inode, flags);
        return error;
}

bool mount_allow_caching(struct mount *m, struct mount_inode *inode)
{
        INODE_SCOPE(m, inode);
        if (inode->kind != KIND_FILE || !contention_locked(m, inode->name->leaf_hash).any)
                inode->cacheable = true;
        return inode->cacheable;
}
