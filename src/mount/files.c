/* mount/files.c: opening, using and closing files and symbolic links. */
#include <fcntl.h>
#include <string.h>

#include "mount/priv.h"

#define OPEN_TRIES 20u

static bool writes(int flags)
{
        return (flags & O_ACCMODE) != O_RDONLY || flags & (O_CREAT | O_TRUNC);
}

/* O_CREAT alone does not change a file that exists. */
static int check_rights(const struct claim *c, int flags)
{
        return writes(flags & ~O_CREAT) ? mount__check_writable(c) : 0;
}

static bool reads(int flags)
{
        return (flags & O_ACCMODE) != O_WRONLY && !(flags & O_PATH);
}

/* ---- references ---- */

static struct mount_handle *handle_new(struct mount *m, struct mount_inode *inode, int flags)
{
        INODE_SCOPE(m, inode);
        struct mount_handle *h = malloc(sizeof(*h));
        struct file *f = inode->file || !h ? inode->file : malloc(sizeof(*f));
        if (!h || !f) {
                free(h);
                return NULL;
        }
        if (!inode->file) {
                *f = (struct file){ .m = m,
                                    .inode = inode,
                                    .draft = { .fd = -1, .keep = inode->size, .id = ++m->tick },
                                    .retained_fd = -1 };
                list_init(&f->pieces);
                list_init(&f->handles);
                list_init(&f->locks);
                LOCK_SCOPE(&m->files_lock);
                list_append(&m->files, &f->link);
                inode->file = f;
                inode->refs++;
        }
        *h = (struct mount_handle){ .file = f, .flags = flags };
        list_append(&f->handles, &h->link);
        f->refs++;
        f->readers += reads(flags);
        f->writers += writes(flags);
        return h;
}

static void file_unref(struct file *f)
{
        struct mount *m = f->m;
        struct held held = mount__hold_inode(m, f->inode);
        if (m->leader == f)
                mount__hold_all(&held);
        bool last = --f->refs == 0;
        if (last) {
                f->inode->file = NULL;
                m->unsaved_files -= f->state != FILE_CLEAN;
                mutex_lock(&m->files_lock);
                list_remove(&f->link);
                mutex_unlock(&m->files_lock);
                mount__content_drop_locked(f);
                mount__room_leave_locked(f);
        }
        mount__let_go(&held);
        if (!last)
                return;
        mount__draft_free(f);
        mount_forget(m, f->inode, 1);
        free(f);
}

static void handle_free(struct mount_handle *h)
{
        struct file *f = h->file;
        struct held held = mount__hold_inode(f->m, f->inode);
        f->pinning_readers -= h->pins && reads(h->flags);
        f->readers -= reads(h->flags);
        f->writers -= writes(h->flags);
        list_remove(&h->link);
        mount__let_go(&held);
        free(h);
        file_unref(f);
}

void mount__file_abort(struct file *f)
{
        struct path path;
        if (f->state == FILE_DIRTY && mount__path(f->m, f->inode->name, &path) == 0)
                mount__say(f->m, "%s was not closed, and so it was not stored", path.text);
        LIST_FOREACH_SAFE (l, next, &f->handles) {
                mount__locks_release(LIST_ENTRY(l, struct mount_handle, link));
                free(LIST_ENTRY(l, struct mount_handle, link));
        }
        f->refs = 1;
        file_unref(f);
}

/* The next open file within the claim, with a reference. */
static struct file *next_file(const struct claim *c, const struct list *after,
                              struct path *ret_path)
{
        MOUNT_SCOPE(c->m);
        for (struct list *l = after->next; l != &c->m->files; l = l->next) {
                struct file *f = LIST_ENTRY(l, struct file, link);
                if (mount__is_within(f->inode->name, c->name) &&
                    mount__path(c->m, f->inode->name, ret_path) == 0) {
                        f->refs++;
                        return f;
                }
        }
        return NULL;
}

int mount__each_file(const struct claim *c, int (*fn)(struct file *f, const char *path))
{
        struct path path;
        int error = 0;
        ASSERT(c->mode == CLAIM_EXCLUSIVE);
        for (struct file *f = next_file(c, &c->m->files, &path), *next; f; f = next) {
                error = fn(f, path.text);
                next = error ? NULL : next_file(c, &f->link, &path);
                file_unref(f);
        }
        return error;
}

/* ---- opening ---- */

int mount__retain(struct file *f, const char *path)
{
        if (f->readers == 0 || f->inode->abandoned)
                return 0;
        int error = f->state == FILE_CLEAN ? 0 : mount__draft_recall(f, path, 0, UINT64_MAX);
        if (!error && f->retained_fd < 0 && f->draft.keep > 0) {
                f->retained_size = f->draft.keep;
                error = mount__download(f->m, path, &f->inode->stored, f->retained_size,
                                        &f->readers, &f->retained_fd);
                if (error == ENOSPC) { /* as if another client had deleted the object */
                        if (f->readers > f->pinning_readers)
                                mount__say(f->m,
                                           "%s is being deleted or replaced while it is open, and "
                                           "does not fit in the scratch space: further reads of "
                                           "the old file can fail with ESTALE",
                                           path);
                        return 0;
                }
        }
        if (error == ENOSPC && f->readers == f->pinning_readers)
                return 0;
        return error == ESTALE ? 0 : error; /* the data or the readers are gone already */
}

/* Programs that only read the file retain its data, and the name gets another inode (ESTALE).
 * A locked file is emptied in place, because locks belong to the inode. */
static int open_emptied(const struct mount_handle *h, const char *path)
{
        struct file *f = h->file;
        mount__lock(f->m);
        bool only_read = f->readers - f->pinning_readers > reads(h->flags) &&
                         f->state == FILE_CLEAN && f->inode->size > 0 && list_empty(&f->locks);
        LIST_FOREACH (l, &f->handles) {
                const struct mount_handle *other = LIST_ENTRY(l, struct mount_handle, link);
                if (other != h && writes(other->flags) && (!other->flushed || reads(other->flags)))
                        only_read = false;
        }
        mount__unlock(f->m);
        if (!only_read || !path[0])
                return mount__draft_empty(f);
        int error = mount__retain(f, path);
        return error ? error : ESTALE;
}

static int open_claimed(const struct claim *c, struct mount_inode *inode, int flags, bool verify,
                        struct mount_handle **ret)
{
        struct mount *m = c->m;
        if (inode->kind == KIND_FOLDER)
                return EISDIR;
        if (check_rights(c, flags))
                return EACCES;
        struct mount_handle *h = handle_new(m, inode, flags);
        if (!h)
                return ENOMEM;
        struct file *f = h->file;
        struct held held = mount__hold_inode(m, inode);
        /* A removed file can be opened through /proc while it has its data. */
        bool usable = c->removed ? f->refs > 1 && (f->retained_fd >= 0 || f->draft.keep == 0)
                                 : c->name->inode == inode;
        mount__let_go(&held);
        int error = usable ? 0 : ESTALE;
        if (!error && flags & O_TRUNC)
                error = open_emptied(h, c->path.text);
        else if (!error && verify && f->state == FILE_CLEAN && !c->removed && !m->o.frozen)
                error = mount__content_open(f, c->path.text, reads(flags));
        if (error == ESTALE) {
                MOUNT_SCOPE(m);
                mount__outdate(inode);
        }
        if (error)
                handle_free(h);
        else
                *ret = h;
        return error;
}

bool mount_keeps_cache(struct mount_handle *h)
{
        struct mount_inode *inode = h->file->inode;
        INODE_SCOPE(h->file->m, inode);
        bool same = inode->open_etag == inode->stored.etag;
        inode->open_etag = inode->stored.etag;
        return !inode->bound && (same || !mount__is_ambiguous(h->file->m, &inode->stored));
}

int mount_open(struct mount *m, struct mount_inode *inode, int flags, struct mount_handle **ret)
{
        AUTO_CLAIM struct claim c;
        int error = mount__claim(m, inode, flags & O_TRUNC ? CLAIM_EXCLUSIVE : CLAIM_SHARED, &c);
        return error ? error : open_claimed(&c, inode, flags, true, ret);
}

int mount__open_unchecked(struct mount *m, struct mount_inode *inode, int flags,
                          struct mount_handle **ret)
{
        AUTO_CLAIM struct claim c;
        int error = mount__claim(m, inode, flags & O_TRUNC ? CLAIM_EXCLUSIVE : CLAIM_SHARED, &c);
        if (!error)
                error = check_rights(&c, flags);
        if (error)
                return error;
        struct mount_handle *h = handle_new(m, inode, flags);
        if (!h)
                return ENOMEM;
        error = flags & O_TRUNC ? mount__draft_empty(h->file) : 0;
        if (error)
                handle_free(h);
        else
                *ret = h;
        return error;
}

static int create(const struct claim *c, enum kind kind, int flags, struct mount_inode **ret_inode,
                  struct mount_handle **ret)
{
        struct mount *m = c->m;
        if (mount__check_new(c))
                return EINVAL;
        if (mount__check_writable(c))
                return EACCES;
        mount__lock(m);
        struct mount_inode *inode =
                mount__enter(m, c->name, &(struct facts){ .mtime_ns = clock_wall_ns() });
        mount__unlock(m);
        if (!inode)
                return ENOMEM;
        struct mount_handle *h = handle_new(m, inode, flags);
        MOUNT_SCOPE(m);
        if (!h) {
                mount__unref(m, inode, 1);
                return ENOMEM;
        }
        inode->kind = kind;
        if (flags & (O_EXCL | O_TRUNC))
                h->file->draft.intent = flags & O_EXCL ? DRAFT_CREATES : DRAFT_REPLACES;
        mount__step_locked(h->file, EVENT_EMPTIED);
        mount__touch(c->name->parent);
        *ret_inode = inode;
        *ret = h;
        return 0;
}

static int open_name(const struct claim *c, enum kind kind, int flags,
                     struct mount_inode **ret_inode, struct mount_handle **ret)
{
        bool verify = reads(flags) || !(flags & O_APPEND);
        int error = ESTALE;
        for (unsigned i = 1; i <= OPEN_TRIES && error == ESTALE; i++) {
                struct mount_inode *inode;
                error = mount__resolve(c, &inode);
                if (error)
                        return error == ENOENT && flags & O_CREAT
                                       ? create(c, kind, flags, ret_inode, ret)
                                       : error;
                if (flags & O_CREAT && flags & O_EXCL)
                        error = EEXIST;
                else if (inode->kind != kind)
                        error = inode->kind == KIND_FOLDER ? EISDIR : ELOOP;
                else
                        error = open_claimed(c, inode, flags, verify && i < OPEN_TRIES, ret);
                if (error)
                        mount_forget(c->m, inode, 1);
                else
                        *ret_inode = inode;
        }
        return error;
}

int mount_open_name(struct mount *m, struct mount_inode *folder, const char *leaf, int flags,
                    struct mount_inode **ret_inode, struct mount_handle **ret)
{
        AUTO_CLAIM struct claim c;
        int error = mount__claim_in(
                m, folder, leaf, flags & (O_CREAT | O_TRUNC) ? CLAIM_EXCLUSIVE : CLAIM_SHARED, &c);
        return error ? error : open_name(&c, KIND_FILE, flags, ret_inode, ret);
}

int mount_create(struct mount *m, struct mount_inode *folder, const char *leaf, int flags,
                 struct mount_inode **ret_inode, struct mount_handle **ret)
{
        AUTO_CLAIM struct claim c;
        int error = mount__claim_in(m, folder, leaf, CLAIM_EXCLUSIVE, &c);
        if (error)
                return error;
        mount__lock(m);
        bool is_known = c.name->inode || c.name->note != NOTE_NONE;
        mount__unlock(m);
        return (is_known ? open_name : create)(&c, KIND_FILE, flags | O_CREAT, ret_inode, ret);
}

/* ---- data ---- */

static int recall_for(const struct mount_handle *h, const char *path, uint64_t start, uint64_t end)
{
        return writes(h->flags) ? mount__draft_recall_or_break(h->file, path, start, end)
                                : mount__draft_recall(h->file, path, start, end);
}

/* EAGAIN: it requires an exclusive claim. */
static int read_as(const struct mount_handle *h, enum claim_mode mode, void *p, size_t n,
                   uint64_t offset, size_t *ret_n)
{
        struct file *f = h->file;
        AUTO_CLAIM struct claim c;
        int error = mount__claim(f->m, f->inode, mode, &c);
        if (error)
                return error;
        offset = MIN(offset, f->inode->size);
        n = MIN(n, f->inode->size - offset);
        if (mount__upload_is_evicted(f->draft.upload, offset, offset + n))
                error = mode == CLAIM_SHARED ? EAGAIN : recall_for(h, c.path.text, offset, offset + n);
        if (!error)
                error = mount__draft_read(f, c.path.text, p, n, offset);
        if (!error)
                *ret_n = n;
        return error;
}

int mount_read(struct mount_handle *h, void *p, size_t n, uint64_t offset, size_t *ret_n)
{
        int error = read_as(h, CLAIM_SHARED, p, n, offset, ret_n);
        return error == EAGAIN ? read_as(h, CLAIM_EXCLUSIVE, p, n, offset, ret_n) : error;
}

static int claim_to_change(struct mount_handle *h, struct claim *ret)
{
        int error = mount__claim(h->file->m, h->file->inode, CLAIM_EXCLUSIVE, ret);
        if (!error)
                h->flushed = false;
        return error;
}

int mount_write(struct mount_handle *h, const void *p, size_t n, uint64_t offset)
{
        AUTO_CLAIM struct claim c;
        int error = claim_to_change(h, &c);
        if (error)
                return error;
        h->began_empty |= h->file->draft.keep == 0 || h->flags & O_TRUNC;
        error = mount__draft_write(h, c.path.text, p, n,
                                   h->ignores_offsets ? h->file->inode->size : offset);
        /* A shell ignores the result of close(), so `>>` has to learn of a refusal here. */
        if (!error && h->flags & O_APPEND && h->file->m->doubts_appends &&
            h->file->draft.intent == DRAFT_APPENDS) {
                error = mount__store(h->file, c.path.text);
                h->file->m->doubts_appends = error != 0;
        }
        return error;
}

int mount_resize(struct mount_handle *h, uint64_t size)
{
        AUTO_CLAIM struct claim c;
        int error = claim_to_change(h, &c);
        return error ? error : mount__draft_resize(h->file, c.path.text, size);
}

int mount_sync(struct mount_handle *h)
{
        AUTO_CLAIM struct claim c;
        int error = claim_to_change(h, &c);
        return error ? error : mount__store(h->file, c.path.text);
}

/* ---- closing ---- */

/* The kernel releases a handle only after close() has returned. By then the name must not show the refused data. */
static void abandon_if_closed(struct file *f)
{
        MOUNT_SCOPE(f->m);
        bool used = false;
        LIST_FOREACH (l, &f->handles) {
                const struct mount_handle *h = LIST_ENTRY(l, struct mount_handle, link);
                if (writes(h->flags) && !h->flushed)
                        return;
                used = used || !h->flushed;
        }
        f->inode->abandoned = !used;
        mount__outdate(f->inode);
}

int mount_flush(struct mount_handle *h)
{
        if (!writes(h->flags))
                return 0;
        AUTO_CLAIM struct claim c;
        int error = claim_to_change(h, &c);
        if (error)
                return error;
        h->flushed = true;
        error = mount__store(h->file, c.path.text);
        if (error)
                abandon_if_closed(h->file);
        MOUNT_SCOPE(c.m);
        h->closed_ns = clock_mono_ns();
        return error;
}

/* A mapping can write after the last close(). Only the log can tell if those changes are lost. */
static void close_claimed(struct mount_handle *h, const struct claim *c)
{
        struct file *f = h->file;
        if (f->writers == 1 && f->state == FILE_DIRTY)
                (void)mount__store(f, c->path.text);
        if (f->writers == 1 && f->state != FILE_CLEAN && !c->removed) {
                mount__lock(f->m);
                mount__step_locked(f, EVENT_DISCARDED);
                mount__outdate(f->inode);
                f->inode->abandoned = f->refs == 1;
                mount__unlock(f->m);
        }
        handle_free(h);
}

void mount_close(struct mount_handle *h)
{
        AUTO_CLAIM struct claim c = { .m = NULL };
        if (!h)
                return;
        mount__locks_release(h);
        if (!writes(h->flags)) {
                handle_free(h);
                return;
        }
        int error;
        while ((error = mount__claim(h->file->m, h->file->inode, CLAIM_EXCLUSIVE, &c)) == EINTR)
                mount__release(&c);
        if (error)
                handle_free(h);
        else
                close_claimed(h, &c);
}

/* ---- symbolic links: small objects that contain their target ---- */

int mount_symlink(struct mount *m, struct mount_inode *folder, const char *leaf, const char *target,
                  struct mount_inode **ret)
{
        if (mount__is_cloud(m)) /* a cloud's listings lack the metadata */
                return EPERM;
        struct mount_inode *inode = NULL;
        struct mount_handle *h = NULL;
        AUTO_CLAIM struct claim c;
        int error = mount__claim_in(m, folder, leaf, CLAIM_EXCLUSIVE, &c);
        if (!error)
                error = open_name(&c, KIND_LINK, O_WRONLY | O_CREAT | O_EXCL, &inode, &h);
        if (error)
                return error;
        error = mount__draft_write(h, c.path.text, target, strlen(target), 0);
        if (!error)
                error = mount__store(h->file, c.path.text);
        close_claimed(h, &c);
        if (error)
                mount_forget(m, inode, 1);
        else
                *ret = inode;
        return error;
}

struct target {
        char *text;
        bool too_long;
};

static bool add_to_target(void *arg, const void *p, size_t n)
{
        struct target *t = arg;
        size_t used = strlen(t->text);
        t->too_long = !str_copy(t->text + used, MOUNT_LINK_MAX - used, (struct str){ p, n });
        return !t->too_long;
}

int mount_readlink(struct mount *m, struct mount_inode *inode, char ret[static MOUNT_LINK_MAX])
{
        struct backoff p = { .failures = 0 };
        struct orlop_info info;
        struct target t = { .text = ret };
        AUTO_CLAIM struct claim c;
        int error = mount__claim(m, inode, CLAIM_SHARED, &c);
        if (error || c.removed)
                return error ? error : ESTALE;
        do {
                ret[0] = '\0';
                error = mount__errno(orlop_get(m->h, &m->o.bucket, c.path.text, NULL, add_to_target,
                                               &t, &info, NULL));
        } while (mount__again(m, &p, &error));
        return t.too_long || error == ENOENT || (!error && mount__facts(&info).kind != KIND_LINK)
                       ? ESTALE
                       : error;
}
