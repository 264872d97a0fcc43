/* mount/store.c: making a draft the object.
 *
 * A file that replaces its object is one PUT or one multipart upload. Any other draft is a conditional edit: look at the
 * object, decide whether the changes apply to it, and send them on the condition that the object is still the same. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "mount/priv.h"
#include "os/file.h"

/* The last append of each recent mount, as "MOUNT.DRAFT.SIZE". It keeps an append whose response was lost from being repeated. */
#define APPENDS "orlop-appends"
#define APPENDS_TEXT 1000
#define AS_HEADER "x-amz-meta-" /* before APPENDS, where S3 has to carry it */
#define CONFLICTS_NS (60 * NS_PER_SEC)

struct storing {
        struct file *file;
        const char *path;
        bool replaces; /* any version */
        struct facts result;
        struct orlop_error why;
        char mtime[TIME_TEXT], appends[APPENDS_TEXT];
        const char *custom[3];
};

static void note_attempt(struct file *f)
{
        f->draft.sent = (struct facts){ .kind = f->inode->kind,
                                        .size = f->inode->size,
                                        .mtime_ns = f->inode->mtime_ns,
                                        .exact_time = true };
}

static int put(struct storing *s, int fd, uint64_t size)
{
        struct mount *m = s->file->m;
        struct body body = { .fd = fd, .ranges = &(struct byte_range){ 0, size }, .n = 1 };
        const struct orlop_put_options o = { CLIENT_EDIT_CKSUM, body.cksum, s->custom, false };
        struct orlop_info info;
        int error = mount__body_prepare(&body);
        if (!error)
                error = mount__errno(
                        orlop_put(m->h, &m->o.bucket, s->path, &body.source, &o, &info, &s->why));
        if (!error)
                s->result = mount__facts_at(&info, s->path);
        return error;
}

/* EAGAIN: the edit's condition does not hold. */
static int send_edit(struct storing *s, const struct client_edit *edit, struct body *changes)
{
        struct mount *m = s->file->m;
        struct orlop_info info;
        note_attempt(s->file);
        int error = mount__require_edits(m);
        if (!error)
                error = mount__body_prepare(changes);
        if (!error)
                error = mount__errno(client_edit(m->h, &m->o.bucket, s->path, edit,
                                                 &changes->source, &info, &s->why));
        if (!error)
                s->result = mount__facts_at(&info, s->path);
        return error == EBUSY && s->why.status == 412 ? EAGAIN : error;
}

/* Writes the new list of appends. Returns the offset in the draft from which the object lacks its bytes. */
static uint64_t record_append(struct storing *s, const char *old)
{
        const struct file *f = s->file;
        uint64_t from = f->draft.keep, id, draft, size;
        size_t n = (size_t)snprintf(s->appends, APPENDS_TEXT,
                                    APPENDS "=%" PRIu64 ".%" PRIu64 ".%" PRIu64, f->m->id,
                                    f->draft.id, f->inode->size);
        for (struct str rest = str_of(old); rest.n > 0;) {
                struct str entry = str_cut(&rest, '/'), fields = entry;
                if (!str_u64(str_cut(&fields, '.'), &id) ||
                    !str_u64(str_cut(&fields, '.'), &draft) || !str_u64(fields, &size))
                        continue;
                if (id == f->m->id && draft == f->draft.id && size > from && size <= f->inode->size)
                        from = size;
                if (id != f->m->id && n + entry.n + 1 < APPENDS_TEXT)
                        n += (size_t)snprintf(s->appends + n, APPENDS_TEXT - n, "/" STR_FMT,
                                              STR_ARG(entry));
        }
        s->custom[1] = f->inode->size > 0 ? s->appends : NULL;
        return from;
}

static const char *appends_of(const struct orlop_info *info)
{
        const char *list = mount__custom(info, APPENDS);
        return list[0] ? list : mount__custom(info, AS_HEADER APPENDS);
}

static int refuse_conflict(struct storing *s)
{
        str_copy(s->why.message, sizeof(s->why.message),
                 STR("another client has written or deleted it since it was opened"));
        return s->file->draft.intent == DRAFT_CREATES ? EEXIST : ESTALE;
}

/* Whether the first attempt at a file of O_EXCL can do without a look at the object. After a refusal, the time must tell this
 * attempt's result from another client's file, which a time that a program has given may not. */
static bool expects_absent(const struct file *f)
{
        return f->draft.intent == DRAFT_CREATES && f->draft.sent.kind == KIND_ABSENT &&
               f->inode->stored.kind == KIND_ABSENT && !f->inode->has_given_time;
}

static int edit_once(struct storing *s)
{
        struct file *f = s->file;
        struct draft *d = &f->draft;
        struct orlop_info info;
        struct facts now = { .kind = KIND_ABSENT };
        /* The server compares the condition with the cloud's object, so a stale copy does no harm. */
        int error = expects_absent(f) ? 0 : mount__head(f->m, s->path, &now, &info);
        if (error)
                return error;
        bool exists = now.kind != KIND_ABSENT;
        bool same = mount__unchanged(f->m, &f->inode->stored, &now);
        struct body changes = {
                .fd = d->fd, .ranges = d->written.v, .n = d->written.n, .framed = true
        };
        struct client_edit edit = { exists ? info.etag : EDIT_ABSENT, d->keep, f->inode->size,
                                    changes.cksum, s->custom };
        if (d->intent != DRAFT_APPENDS || now.kind == KIND_LINK) {
                /* An edit can be repeated on its own result. An empty lock file may have been deleted. */
                if (same || mount__is_result(&now, &d->sent) ||
                    (d->intent == DRAFT_EDITS && f->inode->size == 0 && !exists))
                        return send_edit(s, &edit, &changes);
                return refuse_conflict(s);
        }
        const struct byte_range tail = { record_append(s, exists ? appends_of(&info) : ""),
                                         f->inode->size };
        changes.ranges = &tail;
        changes.n = tail.end > tail.start;
        changes.shift = (int64_t)now.size - (int64_t)tail.start;
        edit.keep = now.size;
        edit.size = now.size + tail.end - tail.start;
        s->result = now;
        if (changes.n > 0 || !exists)
                error = send_edit(s, &edit, &changes);
        s->result.unmatched |= !same && (now.size > 0 || tail.start > 0);
        return error;
}

/* An early store may replace an empty object, such as the one that a shell's "> file" creates. */
static int finish_upload(struct storing *s)
{
        struct file *f = s->file;
        const char *condition = s->replaces ? "any" : EDIT_ABSENT;
        struct orlop_info info;
        if (!s->replaces && f->draft.intent == DRAFT_REPLACES) {
                struct facts now;
                int error = mount__head(f->m, s->path, &now, &info);
                if (error)
                        return error;
                if (now.kind != KIND_ABSENT && now.size == 0)
                        condition = info.etag;
        }
        note_attempt(f);
        int error = mount__upload_finish(f, s->path, condition, &s->result, &s->why);
        return error == EBUSY && s->why.status == 412 ? refuse_conflict(s) : error;
}

static int send_draft(struct storing *s)
{
        struct file *f = s->file;
        struct draft *d = &f->draft;
        struct backoff away = { .failures = 0 };
        struct backoff conflict = { .first_ns = NS_PER_MS,
                                    .max_ns = 50 * NS_PER_MS,
                                    .jitter = true,
                                    .deadline_ns = clock_mono_ns() + CONFLICTS_NS +
                                                   f->m->o.patience_ms * NS_PER_MS };
        int error;
        if (d->upload) {
                error = finish_upload(s);
                if (!error || mount__upload_is_evicted(d->upload, 0, UINT64_MAX))
                        return error;
                mount__upload_drop(d);
                if (error == ETIMEDOUT)
                        return error;
        }
        do
                error = s->replaces ? put(s, d->fd, f->inode->size) : edit_once(s);
        while (error == EAGAIN ? backoff_wait(&conflict) : mount__again(f->m, &away, &error));
        return error == EAGAIN ? EBUSY : error;
}

void mount__save_failed(struct file *f, const char *path, const char *why)
{
        if (!path[0])
                return;
        mount__say(f->m, "%s was not stored: %s", path, why);
        MOUNT_SCOPE(f->m);
        f->inode->name->noted = f->inode->stored;
        mount__note(f->m, f->inode->name, NOTE_FAILED_SAVE);
}

void mount__draft_free(struct file *f)
{
        mount__upload_drop(&f->draft);
        if (f->draft.fd >= 0)
                close(f->draft.fd);
        mount__scratch_freed(f, f->draft.space);
        free(f->draft.written.v);
}

void mount__draft_reset(struct file *f)
{
        mount__draft_free(f);
        MOUNT_SCOPE(f->m);
        mount__room_leave_locked(f);
        f->draft = (struct draft){ .fd = -1, .keep = f->inode->stored.size, .id = ++f->m->tick };
}

static void stored(struct file *f, const struct facts *result)
{
        struct mount_inode *inode = f->inode;
        MOUNT_SCOPE(f->m);
        inode->stored = *result;
        inode->refused_ns = 0;
        inode->stored.kind = inode->kind;
        inode->stored.size = inode->size;
        mount__step_locked(f, EVENT_STORED);
        mount__content_drop_locked(f);
        mount__note(f->m, inode->name, NOTE_NONE);
        if (!mount__is_unsaved(inode->name))
                inode->name->inode = result->unmatched ? NULL : inode;
}

static int store(struct file *f, const char *path, bool replaces)
{
        if (f->state == FILE_CLEAN || !path[0])
                return 0;
        if (f->state == FILE_BROKEN)
                return f->error;
        struct storing s = { .file = f, .path = path, .replaces = replaces };
        mount__time_text(f->inode->mtime_ns, s.mtime);
        s.custom[0] = s.mtime;
        s.custom[1] = f->inode->kind == KIND_LINK ? FILE_LINK "=1" : NULL;
        mount__commit();
        f->m->sending++;
        int error = send_draft(&s);
        f->m->sending--;
        if (!error) {
                stored(f, &s.result);
                mount__draft_reset(f);
                return 0;
        }
        if (error == ENOTSUP)
                f->m->doubts_appends = true;
        mount__save_failed(f, path, s.why.message[0] ? s.why.message : strerror(error));
        MOUNT_SCOPE(f->m);
        mount__step_locked(f, EVENT_STORE_FAILED);
        if (error == EACCES)
                mount__doubt_writable(f->inode->name);
        if (error == ESTALE ||
            error == EEXIST) { /* the name has the other client's complete file */
                mount__outdate(f->inode);
                mount__note(f->m, f->inode->name, NOTE_NONE);
        }
        return error;
}

int mount__store(struct file *f, const char *path)
{
        return store(f, path, f->draft.intent == DRAFT_REPLACES);
}

int mount__store_early(struct file *f, const char *path)
{
        ASSERT(!mount__draft_overwrites(f));
        return store(f, path, false);
}
