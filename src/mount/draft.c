/* mount/draft.c: the changes of a file that are not stored yet. Only written bytes take scratch space. */
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "mount/priv.h"

#define FILE_MAX ((uint64_t)5 << 40)

static void changed(struct file *f, uint64_t size, enum file_event event)
{
        LOCK_SCOPE(&f->m->lock);
        f->inode->size = size;
        f->inode->mtime_ns = clock_wall_ns();
        mount__step_locked(f, event);
}

int mount__draft_recall(struct file *f, const char *path, uint64_t start, uint64_t end)
{
        if (!mount__upload_is_evicted(f->draft.upload, start, end))
                return 0;
        return path[0] ? mount__store(f, path) : EIO;
}

/* A program that rewrites a file under a lock expects that nobody else has written it, so that save is conditional. */
int mount__draft_empty(struct file *f)
{
        bool creates = f->draft.intent == DRAFT_CREATES;
        enum locks locks = mount__locks(f->m, f->inode->name, &f->inode->stored);
        if (locks == LOCKS_STALE)
                return ESTALE;
        mount__draft_reset(f);
        f->was_locked = locks == LOCKS_HELD;
        f->draft.keep = 0;
        f->draft.intent = creates ? DRAFT_CREATES : f->was_locked ? DRAFT_EDITS : DRAFT_REPLACES;
        changed(f, 0, EVENT_EMPTIED);
        return 0;
}

/* A resize that changes nothing here is done only if the object is still the same. */
static int check_unchanged(struct file *f, const char *path)
{
        struct facts now;
        int error = mount__head_latest(f->m, path, &now, NULL);
        LOCK_SCOPE(&f->m->lock);
        if (error || mount__unchanged(f->m, &f->inode->stored, &now))
                return error;
        mount__outdate(f->inode);
        return ESTALE;
}

int mount__draft_resize(struct file *f, const char *path, uint64_t size)
{
        struct draft *d = &f->draft;
        if (size == 0)
                return mount__draft_empty(f);
        if (size > FILE_MAX)
                return EFBIG;
        if (f->state == FILE_BROKEN)
                return f->error;
        if (size == f->inode->size)
                return f->state == FILE_CLEAN && path[0] ? check_unchanged(f, path) : 0;
        if (size < mount__upload_extent(d->upload)) { /* an upload cannot drop parts */
                int error = mount__draft_recall(f, path, 0, UINT64_MAX);
                if (error)
                        return error;
                mount__upload_drop(d);
        }
        if (d->fd >= 0 && ftruncate(d->fd, (off_t)size) != 0)
                return errno;
        mount__upload_revise(d->upload, MIN(size, f->inode->size), UINT64_MAX);
        mount__ranges_cut(&d->written, size);
        d->keep = MIN(d->keep, size);
        if (d->intent == DRAFT_APPENDS)
                d->intent = DRAFT_EDITS;
        changed(f, size, EVENT_WRITTEN);
        return 0;
}

static int write_once(const struct mount_handle *h, const char *p, size_t n, uint64_t at)
{
        struct file *f = h->file;
        struct draft *d = &f->draft;
        int error = d->fd < 0 ? mount__scratch_new(f->m, &d->fd) : 0;
        if (error)
                return error;
        mount__upload_revise(d->upload, MIN(at, f->inode->size), at + n);
        mount__room_await(f, n);
        if (mount__is_dismissed()) /* the program was told that nothing is written */
                return EINTR;
        error = mount__scratch_write(d->fd, p, n, at);
        if (error)
                return error;
        if (!mount__ranges_add(&d->written, at, at + n))
                return ENOMEM;
        /* For "> file", a shell closes a duplicate of the descriptor first, which stores the empty file. */
        if (d->intent == DRAFT_APPENDS && !(h->flags & O_APPEND && at == f->inode->size))
                d->intent = h->flags & O_TRUNC && f->inode->size == 0 && !f->was_locked
                                    ? DRAFT_REPLACES
                                    : DRAFT_EDITS;
        changed(f, MAX(f->inode->size, at + n), EVENT_WRITTEN);
        return 0;
}

/* A full disk gets a few seconds after the last upload that could free space. */
static int write_with_room(const struct mount_handle *h, const char *path, const char *p, size_t n,
                           uint64_t at)
{
        struct file *f = h->file;
        struct backoff pause = { .first_ns = 20 * NS_PER_MS, .max_ns = NS_PER_SEC, .attempts = 9 };
        int64_t deadline_ns = clock_mono_ns() + f->m->o.patience_ms * NS_PER_MS;
        for (;;) {
                int error = mount__draft_recall(f, path, at, at + n);
                if (error)
                        return error;
                error = write_once(h, p, n, at);
                if (error != ENOSPC)
                        return error;
                if (mount__upload_make_room(f->draft.upload) || mount__room_reclaim(f->m))
                        continue;
                if (mount__interrupted(f->m))
                        return EINTR;
                if (f->m->sending > 0 && clock_mono_ns() < deadline_ns)
                        pause.failures = 0;
                /* What was added to the end of an object can be stored now without destroying anything. */
                const struct ranges *written = &f->draft.written;
                if (path[0] && !f->draft.upload && f->draft.intent != DRAFT_REPLACES &&
                    written->n > 0 && f->draft.keep == f->inode->stored.size &&
                    written->v[0].start >= f->draft.keep) {
                        error = mount__store(f, path);
                        if (error)
                                return error;
                } else if (!backoff_wait(&pause)) {
                        mount__say(f->m, "%s is full: free space there, or use another --scratch",
                                   f->m->o.scratch);
                        return ENOSPC;
                }
        }
}

int mount__draft_write(const struct mount_handle *h, const char *path, const char *p, size_t n,
                       uint64_t at)
{
        struct file *f = h->file;
        if (f->state == FILE_BROKEN)
                return f->error;
        if (at + n > FILE_MAX)
                return EFBIG;
        int64_t began_ns = clock_mono_ns();
        int error = write_with_room(h, path, p, n, at);
        if (!error && path[0] && f->inode->kind == KIND_FILE) {
                mount__accept();
                error = mount__upload_advance(f, path, at, at + n);
        }
        mount__room_note_write(f, n, began_ns);
        if (error && error != EINTR) {
                mount__save_failed(f, path, strerror(error));
                LOCK_SCOPE(&f->m->lock);
                f->error = error;
                mount__step_locked(f, EVENT_WRITE_FAILED);
        }
        return error;
}

int mount__draft_read(struct file *f, const char *path, char *p, size_t n, uint64_t at)
{
        const struct draft *d = &f->draft;
        int error = 0;
        for (uint64_t end = at + n; at < end && !error; at += n, p += n) {
                struct byte_range next = mount__ranges_next(&d->written, at);
                n = MIN(end, next.start <= at ? next.end : next.start) - at;
                if (next.start <= at) {
                        error = mount__scratch_read(d->fd, p, n, at);
                } else if (at < d->keep) {
                        n = MIN(n, d->keep - at);
                        error = mount__content_read(f, path, p, n, at);
                } else {
                        memset(p, 0, n);
                }
        }
        return error;
}
