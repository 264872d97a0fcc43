/* mount/draft.c: the changes of a file that are not stored yet. Only written bytes take scratch space. */
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "mount/priv.h"

static void changed(struct file *f, uint64_t size, enum file_event event)
{
        MOUNT_SCOPE(f->m);
        f->inode->size = size;
        f->inode->mtime_ns = clock_wall_ns();
        mount__step_locked(f, event);
}

int mount__draft_recall(struct file *f, const char *path, uint64_t start, uint64_t end)
{
        if (!mount__upload_is_evicted(f->draft.upload, start, end))
                return 0;
        if (!path[0] || f->state == FILE_CLEAN) /* it was deleted or discarded */
                return EIO;
        if (!mount__draft_overwrites(f))
                return mount__store_early(f, path);
        mount__say(f->m,
                   "%s: the data has left the scratch space, and storing the unfinished file would "
                   "replace the old one: wait until its writer closes it, write it under a new "
                   "name and rename it, or provide more scratch space",
                   path);
        return ENOSPC;
}

static void note_broken(struct file *f, const char *path, int error)
{
        mount__save_failed(f, path, strerror(error));
        MOUNT_SCOPE(f->m);
        f->error = error;
        mount__step_locked(f, EVENT_WRITE_FAILED);
}

int mount__draft_recall_or_break(struct file *f, const char *path, uint64_t start, uint64_t end)
{
        int error = mount__draft_recall(f, path, start, end);
        if (error == ENOSPC || error == ESTALE)
                note_broken(f, path, error);
        return error;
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
        MOUNT_SCOPE(f->m);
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
                int error = mount__draft_recall_or_break(f, path, 0, UINT64_MAX);
                if (error)
                        return error;
                mount__upload_drop(d);
        }
        if (d->fd >= 0 && ftruncate(d->fd, (off_t)size) != 0)
                return errno;
        mount__upload_revise(d->upload, MIN(size, f->inode->size), UINT64_MAX);
        uint64_t before = mount__ranges_space(&d->written, size, FILE_MAX);
        mount__ranges_cut(&d->written, size);
        mount__scratch_freed(f, before - mount__ranges_space(&d->written, size, FILE_MAX));
        d->keep = MIN(d->keep, size);
        if (d->intent == DRAFT_APPENDS)
                d->intent = DRAFT_EDITS;
        changed(f, size, EVENT_WRITTEN);
        return 0;
}

/* An archive's writer completes the header of a member, and then begins the next header at the end
 * of the file. Completing a header can take several writes. Call it before the range is added. */
static void note_order(struct draft *d, uint64_t start, uint64_t end)
{
        bool returns = d->written.n > 0 && end <= d->written.v[d->written.n - 1].end;
        if (d->returned && !returns)
                d->resumed = start;
        d->returned = returns;
}

/* EDQUOT: the quota is used up. ENOSPC: the disk is full. */
static int write_once(const struct mount_handle *h, const char *p, size_t n, uint64_t at)
{
        struct file *f = h->file;
        struct draft *d = &f->draft;
        int error = d->fd < 0 ? mount__scratch_new(f->m, &d->fd) : 0;
        if (error)
                return error;
        mount__upload_revise(d->upload, MIN(at, f->inode->size), at + n);
        if (mount__is_dismissed()) /* the program was told that nothing is written */
                return EINTR;
        uint64_t growth = mount__ranges_growth(&d->written, at, at + n);
        if (!mount__room_take(f, growth))
                return EDQUOT;
        note_order(d, at, at + n);
        error = mount__scratch_write(d->fd, p, n, at);
        if (!error && !mount__ranges_add(&d->written, at, at + n))
                error = ENOMEM;
        if (error) {
                mount__scratch_freed(f, growth);
                return error;
        }
        /* For "> file", a shell closes a duplicate of the descriptor first, which stores the empty file. */
        if (d->intent == DRAFT_APPENDS && !(h->flags & O_APPEND && at == f->inode->size))
                d->intent = h->flags & O_TRUNC && f->inode->size == 0 && !f->was_locked
                                    ? DRAFT_REPLACES
                                    : DRAFT_EDITS;
        changed(f, MAX(f->inode->size, at + n), EVENT_WRITTEN);
        return 0;
}

/* Whether the draft can be stored now without destroying anything: it only adds to the end of the
 * object, or the object is an earlier state of what this handle is writing. */
static bool can_store_early(const struct mount_handle *h)
{
        const struct draft *d = &h->file->draft;
        if (d->upload || d->intent == DRAFT_REPLACES || d->written.n == 0)
                return false;
        if (d->keep == 0) /* a new file waits, so that it does not appear unfinished */
                return d->intent == DRAFT_APPENDS || (h->file->inode->stored.kind != KIND_ABSENT &&
                                                      h->file->inode->stored.size == 0);
        return h->began_empty ||
               (d->keep == h->file->inode->stored.size && d->written.v[0].start >= d->keep);
}

/* The last resort for a new file whose parts do not become complete, for example because of gaps.
 * An old object is never given up for space. */
static bool must_store_early(const struct file *f, int error, uint64_t growth)
{
        return f->draft.keep == 0 && f->draft.written.n > 0 && f->draft.space >= growth &&
               !mount__draft_overwrites(f) &&
               (error == EDQUOT || (!f->draft.upload && f->draft.intent != DRAFT_REPLACES));
}

static int write_with_room(const struct mount_handle *h, const char *path, const char *p, size_t n,
                           uint64_t at)
{
        struct file *f = h->file;
        struct room_wait w = mount__room_wait_begin();
        for (;;) {
                uint64_t growth = mount__ranges_growth(&f->draft.written, at, at + n);
                mount__room_await(f, path, growth, w.began_ns);
                int error = mount__draft_recall(f, path, at, at + n);
                if (error)
                        return error;
                error = write_once(h, p, n, at);
                if (error != ENOSPC && error != EDQUOT)
                        return error;
                if (mount__room_make(f, path))
                        continue;
                if (mount__interrupted(f->m))
                        return EINTR;
                if (!path[0] || !can_store_early(h)) {
                        if (mount__room_wait(f->m, &w, growth) ||
                            (error == EDQUOT && mount__upload_squeeze(f, path)) ||
                            mount__room_drop_copy(f, path))
                                continue;
                        if (path[0] && mount__draft_overwrites(f))
                                mount__say(f->m,
                                           "%s needs more scratch space because it overwrites an "
                                           "object: write it under a new name and rename it",
                                           path);
                        if (!path[0] || !must_store_early(f, error, growth))
                                return mount__room_refuse(f->m, error);
                }
                error = mount__store_early(f, path);
                if (error)
                        return error;
                w.pause.failures = 0;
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
                if (!error)
                        mount__room_spare(f, path);
        }
        mount__room_note_write(f, n, began_ns);
        if (error && error != EINTR)
                note_broken(f, path, error);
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
