/* mount/bound.c: files that are the source of a bind mount, such as a subPath in Kubernetes.
 *
 * The kernel never looks such a file up again, so ESTALE cannot lead it to a newer inode. A bound
 * inode therefore takes on the newest version itself, at a moment when no program has it open. */
#include <fcntl.h>

#include "mount/priv.h"

#define LOOKUP_NS NS_PER_SEC        /* from a refusal to the kernel's lookup */
#define BY_NAME_NS (5 * NS_PER_SEC) /* by then, no call that found the inode by name is left */
#define RELEASE_NS (2 * NS_PER_SEC) /* from close() to the kernel's release, or a pin's expiry */
#define POLL_NS (10 * NS_PER_MS)

bool mount_is_bound(const struct mount_inode *inode)
{
        return inode->bound;
}

/* The count of lookups for the name's leaf. It also works for a removed name. */
static unsigned lookups_locked(const struct mount *m, const struct mount_inode *inode)
{
        return m->lookups[inode->name->leaf_hash % ARRAY_LEN(m->lookups)];
}

void mount__bound_note_lookup(struct mount *m, const char *leaf)
{
        m->lookups[mount__leaf_hash(leaf) % ARRAY_LEN(m->lookups)]++;
}

bool mount__bound_detect(struct mount *m, struct mount_inode *inode)
{
        MOUNT_SCOPE(m);
        int64_t now = clock_mono_ns();
        const unsigned before = inode->lookups;
        if (inode->refused_ns == 0) {
                inode->refused_ns = now;
        } else if (now - inode->refused_ns > BY_NAME_NS) {
                inode->bound = true;
        } else {
                while (!inode->bound && lookups_locked(m, inode) == before)
                        if (clock_mono_ns() - now > LOOKUP_NS)
                                inode->bound = true;
                        else
                                mount__await(m, &m->changed, clock_mono_ns() + POLL_NS);
        }
        inode->lookups = lookups_locked(m, inode);
        return inode->bound;
}

/* Gives the inode its place back, after this mount has deleted or replaced the file. */
static int restore_name(struct mount *m, struct mount_inode *inode)
{
        MOUNT_SCOPE(m);
        struct name *old = inode->name;
        if (inode->file)
                return EAGAIN;
        if (!old->former_parent)
                return ENOENT;
        struct name *name = mount__name_get(m, old->former_parent, old->leaf);
        if (!name)
                return ENOMEM;
        mount__outdate(inode);
        inode->name = name;
        mount__name_unref(m, old);
        return EAGAIN;
}

/* EAGAIN: try again, usually because an older version is still open. */
static int update_once(struct mount *m, struct mount_inode *inode, int flags)
{
        struct facts now;
        AUTO_CLAIM struct claim c;
        int error = mount__claim(m, inode, CLAIM_EXCLUSIVE, &c);
        if (error || c.removed)
                return error ? error : restore_name(m, inode);
        if (flags & O_TRUNC)
                return 0;
        error = mount__head(m, c.path.text, &now, NULL);
        MOUNT_SCOPE(m);
        const struct file *f = inode->file;
        if (error || (f && f->state != FILE_CLEAN && !inode->abandoned))
                return error;
        if (now.kind != KIND_FILE)
                return ENOENT;
        if (f) {
                bool has_refused_data = f->draft.fd >= 0 || inode->size != now.size;
                return !has_refused_data && mount__unchanged(m, &inode->stored, &now) ? 0 : EAGAIN;
        }
        inode->stored = now;
        inode->size = now.size;
        inode->mtime_ns = now.mtime_ns;
        inode->abandoned = false;
        return 0;
}

static int update(struct mount *m, struct mount_inode *inode, int flags)
{
        struct backoff p = { .first_ns = NS_PER_MS, .max_ns = RELEASE_NS / 8 };
        int error = update_once(m, inode, flags);
        ASSERT(inode->bound);
        p.deadline_ns = clock_mono_ns() + RELEASE_NS;
        while (error == EAGAIN && backoff_wait(&p)) {
                mount__pins_expire(m);
                error = update_once(m, inode, flags);
        }
        return error == EAGAIN ? ESTALE : error;
}

int mount__bound_open(struct mount *m, struct mount_inode *inode, int flags,
                      struct mount_handle **ret)
{
        int error = update(m, inode, flags);
        if (!error)
                error = mount__open_unchecked(m, inode, flags, ret);
        if (!error)
                (*ret)->ignores_offsets = (flags & O_APPEND) != 0;
        return error;
}

bool mount_is_abandoned(struct mount *m, struct mount_inode *inode)
{
        struct held held = mount__hold_inode(m, inode);
        bool abandoned = inode->abandoned, is_open = inode->file != NULL;
        mount__let_go(&held);
        return abandoned && (is_open || !mount__bound_detect(m, inode) || update(m, inode, 0) != 0);
}
