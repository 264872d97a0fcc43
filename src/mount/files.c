/* mount/files.c: files that are open: who reads, who writes. */
#include <fcntl.h>
#include <unistd.h>

#include "mount/priv.h"
#include "os/clock.h"

static bool writes(int flags)
{
        return (flags & O_ACCMODE) != O_RDONLY;
}

/* The mount's lock is held. Null: no memory. */
static struct file *take(struct mount *m, struct mount_node *node, int flags)
{
        struct file *f = node->file;
        if (!f) {
                f = calloc(1, sizeof(*f));
                if (!f)
                        return NULL;
                f->m = m;
                f->node = node;
                f->facts = node->facts;
                atomic_init(&f->fd, -1);
                mutex_init(&f->lock, "file", RANK_FLOW);
                cond_init(&f->changed);
                node->file = f;
        }
        f->handles++;
        node->refs++;
        if (writes(flags) && f->writers++ == 0)
                list_append(&m->here, &node->here);
        return f;
}

void mount__file_free(struct file *f)
{
        int fd = atomic_load(&f->fd);
        mount__content_close(f);
        if (fd >= 0)
                close(fd);
        cond_fini(&f->changed);
        mutex_fini(&f->lock);
        free(f);
}

void mount_close(struct mount *m, struct mount_node *node, int flags)
{
        struct file *f = node->file;
        if (writes(flags) && f->dirty && !f->failed)
                (void)mount__draft_store(f); /* what was written by memory after the last close; it has said so if that failed */
        mutex_lock(&m->lock);
        if (writes(flags) && --f->writers == 0) {
                list_remove(&node->here);
                if (f->dirty && node->known)
                        mount__leave(m, node); /* its name leads to what the server has */
        }
        bool last = --f->handles == 0;
        if (last)
                node->file = NULL;
        mutex_unlock(&m->lock);
        if (last)
                mount__file_free(f);
        mount_forget(m, node, 1);
}

/* ESTALE means that another client has replaced the object, so nothing is left to retain. */
static int retain(struct file *f)
{
        int error = mount__draft_fill(f);
        return error == ESTALE ? 0 : error;
}

int mount__retain(struct mount *m, const char *name)
{
        mutex_lock(&m->lock);
        struct mount_node *node = mount__find(m, name);
        struct file *f = node && node->file ? take(m, node, O_RDONLY) : NULL;
        mutex_unlock(&m->lock);
        if (!f)
                return 0;
        int error = retain(f);
        mount_close(m, node, O_RDONLY);
        return error;
}

/* An object that others read is not emptied under their hands: they retain it, and the name gets a new node. */
static int open_truncated(struct mount *m, struct file *f)
{
        mutex_lock(&m->lock);
        bool is_read = f->handles > 1 && f->writers == 1 && atomic_load(&f->fd) < 0;
        mutex_unlock(&m->lock);
        if (!is_read)
                return mount__draft_resize(f, 0);
        int error = retain(f);
        if (error)
                return error;
        LOCK_SCOPE(&m->lock);
        mount__leave(m, f->node);
        return ESTALE;
}

int mount_open(struct mount *m, struct mount_node *node, int flags)
{
        mutex_lock(&m->lock);
        struct file *f = node->folder ? NULL : take(m, node, flags);
        mutex_unlock(&m->lock);
        int error = 0;
        if (!f)
                return node->folder ? EISDIR : ENOMEM;
        if (writes(flags) && (flags & O_TRUNC))
                error = open_truncated(m, f);
        else if (atomic_load(&f->fd) < 0)
                error = mount__content_open(f);
        if (error)
                mount_close(m, node, flags);
        return error;
}

int mount_create(struct mount *m, struct mount_node *folder, const char *name, int flags, struct mount_node **ret)
{
        const struct facts none = { .mtime_ns = clock_wall_ns() };
        struct mount_node *node;
        struct name full;
        int error = mount__new_name(m, folder, name, &full);
        if (error)
                return error;
        mutex_lock(&m->lock);
        node = mount__enter(m, full.text, false, &none);
        struct file *f = node ? take(m, node, flags | O_WRONLY) : NULL;
        mutex_unlock(&m->lock);
        error = f ? mount__draft_resize(f, 0) : ENOMEM;
        if (f && !error)
                f->fresh = true;
        if (f && error)
                mount_close(m, node, flags | O_WRONLY);
        if (node && error)
                mount_forget(m, node, 1);
        if (!error)
                *ret = node;
        return error;
}

int mount_read(struct mount *m, struct mount_node *node, void *p, size_t n, uint64_t offset, size_t *ret_n)
{
        struct file *f = node->file;
        int fd = atomic_load(&f->fd);
        (void)m;
        if (fd < 0) {
                int error = mount__content_read(f, p, n, offset, ret_n);
                fd = atomic_load(&f->fd); /* the object may have been retained and deleted meanwhile */
                if (error != ESTALE || fd < 0)
                        return error;
        }
        ssize_t got = pread(fd, p, n, (off_t)offset);
        if (got < 0)
                return errno;
        *ret_n = (size_t)got;
        return 0;
}

int mount_write(struct mount *m, struct mount_node *node, const void *p, size_t n, uint64_t offset)
{
        (void)m;
        return mount__draft_write(node->file, p, n, offset);
}

int mount_store(struct mount *m, struct mount_node *node)
{
        (void)m;
        return mount__draft_store(node->file);
}

/* ---- attributes ---- */

static int resize(struct mount *m, struct mount_node *node, uint64_t size)
{
        int error = mount_open(m, node, size > 0 ? O_WRONLY : O_WRONLY | O_TRUNC);
        if (error)
                return error;
        error = size > 0 ? mount__draft_resize(node->file, size) : 0;
        if (!error && node->file->writers == 1) /* else it is stored when they close */
                error = mount__draft_store(node->file);
        mount_close(m, node, O_WRONLY);
        return error;
}

/* The time of a file that is being written goes along with it. */
static bool noted(struct mount *m, struct mount_node *node, int64_t mtime_ns)
{
        LOCK_SCOPE(&m->lock);
        bool waits = node->file && node->file->dirty;
        if (waits)
                node->file->mtime_ns = mtime_ns;
        return waits;
}

static int set_time(struct mount *m, struct mount_node *node, int64_t mtime_ns)
{
        struct backoff p = { .failures = 0 };
        char pair[80];
        const char *custom[] = { pair, NULL };
        struct name name;
        int error;
        if (node->folder || noted(m, node, mtime_ns))
                return 0;
        mount__time_text(mtime_ns, pair);
        mount__name(m, node, &name);
        do
                error = mount__errno(orlop_set_custom(m->h, &m->o.bucket, name.text, custom, false, NULL));
        while (mount__again(m, &p, &error));
        if (error)
                return error;
        LOCK_SCOPE(&m->lock);
        node->facts.mtime_ns = mtime_ns;
        return 0;
}

int mount_set(struct mount *m, struct mount_node *node, int64_t size, int64_t mtime_ns)
{
        int error = size >= 0 ? resize(m, node, (uint64_t)size) : 0;
        return error || mtime_ns < 0 ? error : set_time(m, node, mtime_ns);
}
