/* mount/change.c: creating folders, setting times and removing. */
#include <string.h>

#include "mount/priv.h"

#define REMOVALS_LISTED 8u /* in a folder without a marker; after that, a marker is cheaper */

static int remove_object(struct mount *m, const char *path)
{
        struct backoff p = { .failures = 0 };
        int error;
        do
                error = mount__errno(orlop_remove(m->h, &m->o.bucket, path, NULL));
        while (mount__again(m, &p, &error));
        return error == ENOENT && p.failures > 0 ? 0 : error;
}

/* ---- folders ---- */

int mount__create_marker(struct mount *m, const char *folder, int64_t mtime_ns)
{
        struct backoff p = { .failures = 0 };
        struct orlop_info info;
        struct facts now;
        struct path marker;
        char mtime[TIME_TEXT];
        const char *custom[] = { mtime, NULL };
        const struct client_edit edit = { .condition = EDIT_ABSENT, .custom = custom };
        int error = mount__join(&marker, folder, "/") ? mount__require_edits(m) : ENAMETOOLONG;
        if (error)
                return error;
        mount__time_text(mtime_ns, mtime);
        do
                error = mount__errno(
                        client_edit(m->h, &m->o.bucket, marker.text, &edit, NULL, &info, NULL));
        while (mount__again(m, &p, &error));
        if (error != EBUSY)
                return error;
        error = mount__head(m, marker.text, &now, NULL);
        return error || now.mtime_ns == mtime_ns ? error : EEXIST;
}

int mount_mkdir(struct mount *m, struct mount_inode *folder, const char *leaf,
                struct mount_inode **ret)
{
        struct facts facts = { .kind = KIND_FOLDER, .mtime_ns = clock_wall_ns() };
        AUTO_CLAIM struct claim c;
        int error = mount__claim_in(m, folder, leaf, CLAIM_EXCLUSIVE, &c);
        if (error || mount__check_new(&c))
                return error ? error : EINVAL;
        mount__commit();
        error = mount__create_marker(m, c.path.text, facts.mtime_ns);
        /* A user may have the right to write only further down. */
        if (error && error != ENOTSUP && error != EACCES)
                return error;
        MOUNT_SCOPE(m);
        facts.marked = !error;
        c.name->inode = NULL;
        mount__note(m, c.name, facts.marked ? NOTE_NONE : NOTE_LOCAL_FOLDER);
        mount__touch(folder->name);
        *ret = mount__enter(m, c.name, &facts);
        return *ret ? 0 : ENOMEM;
}

void mount__preserve(struct mount *m, struct mount_inode *folder, unsigned leaving)
{
        struct path path;
        unsigned objects;
        bool marked;
        mount__lock(m);
        bool safe = folder == &m->root || folder->stored.marked ||
                    mount__path(m, folder->name, &path) != 0;
        bool is_frequent = !safe && ++folder->removals % REMOVALS_LISTED == 0;
        mount__unlock(m);
        if (safe || mount__look_in(m, path.text, &objects, &marked) != 0)
                return;
        bool empties = objects <= leaving;
        if (!marked && (objects == 0 || (!empties && !is_frequent)))
                return;
        int error = marked ? 0 : mount__create_marker(m, path.text, clock_wall_ns());
        MOUNT_SCOPE(m);
        folder->stored.marked = !error || error == EEXIST;
        if (!folder->stored.marked && empties)
                mount__note(m, folder->name, NOTE_LOCAL_FOLDER);
}

int mount__remove_empty_folder(const struct claim *c)
{
        struct path marker;
        unsigned objects;
        bool marked;
        int error = mount__look_in(c->m, c->path.text, &objects, &marked);
        mount__lock(c->m);
        if (!error && (objects > 0 || mount__has_local(c->m, c->name)))
                error = ENOTEMPTY;
        mount__unlock(c->m);
        return !error && marked && mount__join(&marker, c->path.text, "/")
                       ? remove_object(c->m, marker.text)
                       : error;
}

int mount_rmdir(struct mount *m, struct mount_inode *folder, const char *leaf)
{
        AUTO_CLAIM struct claim c;
        int error = mount__claim_in(m, folder, leaf, CLAIM_EXCLUSIVE, &c);
        if (error)
                return error;
        mount__commit();
        mount__preserve(m, folder, 1);
        error = mount__remove_empty_folder(&c);
        MOUNT_SCOPE(m);
        if (!error)
                mount__name_remove(m, c.name);
        return error;
}

/* ---- times ---- */

static int store_folder_time(struct mount *m, const char *folder, int64_t mtime_ns)
{
        struct path marker;
        int error = mount__join(&marker, folder, "/") ? mount__replace_time(m, marker.text, mtime_ns)
                                                      : ENAMETOOLONG;
        if (error == ENOENT)
                error = mount__create_marker(m, folder, mtime_ns);
        return error == ENOTSUP || error == EACCES || error == EEXIST
                       ? 0
                       : error; /* as in mount_mkdir() */
}

int mount_set_time(struct mount *m, struct mount_inode *inode, int64_t mtime_ns)
{
        AUTO_CLAIM struct claim c;
        int error = mount__claim(m, inode,
                                 inode->kind == KIND_FOLDER ? CLAIM_SHARED : CLAIM_EXCLUSIVE, &c);
        if (error)
                return error;
        mount__lock(m);
        bool local =
                c.removed || inode == &m->root || (inode->file && inode->file->state != FILE_CLEAN);
        mount__unlock(m);
        mount__commit();
        if (!local)
                error = inode->kind == KIND_FOLDER ? store_folder_time(m, c.path.text, mtime_ns)
                                                   : mount__replace_time(m, c.path.text, mtime_ns);
        /* Programs expect that whoever can write a file can set its time. Moving a file here would fail otherwise. */
        if (error == EACCES && mount__check_writable(&c) == 0) {
                if (!atomic_exchange(&m->told_of_times, true))
                        mount__say(m,
                                   "%s: new times of stored files are ignored, because that "
                                   "requires the permission UPDATE-OBJECT",
                                   c.path.text);
                return 0;
        }
        if (error)
                return error;
        MOUNT_SCOPE(m);
        inode->mtime_ns = mtime_ns;
        inode->has_given_time = true;
        if (!local) {
                inode->stored.mtime_ns = mtime_ns;
                inode->stored.exact_time = true;
                if (m->latest) /* new metadata can change the ETag there */
                        inode->stored.etag = 0;
        }
        return 0;
}

/* ---- files ---- */

int mount_unlink(struct mount *m, struct mount_inode *folder, const char *leaf)
{
        AUTO_CLAIM struct claim c;
        int error = mount__claim_in(m, folder, leaf, CLAIM_EXCLUSIVE, &c);
        mount__pins_expire(m);
        if (!error)
                error = mount__each_file(&c, mount__retain);
        if (error)
                return error;
        mount__lock(m);
        bool known = mount__is_unsaved(c.name) || c.name->note == NOTE_FAILED_SAVE;
        bool never_sent = mount__is_unsaved(c.name) && c.name->inode->stored.kind == KIND_ABSENT &&
                          c.name->note == NOTE_NONE;
        mount__unlock(m);
        if (!never_sent) {
                mount__commit();
                mount__preserve(m, folder, 1);
                error = remove_object(m, c.path.text);
        }
        if (error && !(error == ENOENT && known))
                return error;
        MOUNT_SCOPE(m);
        mount__name_remove(m, c.name);
        return 0;
}
