/* mount/change.c: creating folders, setting times, removing and renaming. */
#include <string.h>

#include "mount/priv.h"
#include "os/crew.h"

#define AT_ONCE 16u

static int remove_object(struct mount *m, const char *path)
{
        struct backoff p = { .failures = 0 };
        int error;
        do
                error = mount__errno(orlop_remove(m->h, &m->o.bucket, path, NULL));
        while (mount__again(m, &p, &error));
        return error == ENOENT && p.failures > 0 ? 0 : error;
}

static int rename_object(struct mount *m, const char *from, const char *to,
                         const struct facts *facts)
{
        struct backoff p = { .failures = 0 };
        struct facts now;
        int error;
        do
                error = mount__errno(orlop_rename(m->h, &m->o.bucket, from, to, NULL));
        while (mount__again(m, &p, &error));
        if (error == ENOENT && p.failures > 0 && mount__head(m, to, &now, NULL) == 0 &&
            mount__same(&now, facts))
                error = 0; /* only the response was lost */
        if (!error && !facts->exact_time && mount__store_time(m, to, facts->mtime_ns) != 0)
                mount__say(m, "%s was renamed, but its modification time could not be kept", to);
        return error == ENOTSUP ? EXDEV : error; /* then mv copies */
}

/* ---- folders ---- */

/* EEXIST. ENOTSUP: the cluster or its cloud cannot create markers. */
static int create_marker(struct mount *m, const char *folder, int64_t mtime_ns)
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
        error = create_marker(m, c.path.text, facts.mtime_ns);
        /* A user may have the right to write only further down. */
        if (error && error != ENOTSUP && error != EACCES)
                return error;
        LOCK_SCOPE(&m->lock);
        facts.marked = !error;
        c.name->inode = NULL;
        mount__note(m, c.name, facts.marked ? NOTE_NONE : NOTE_LOCAL_FOLDER);
        mount__touch(folder->name);
        *ret = mount__enter(m, c.name, &facts);
        return *ret ? 0 : ENOMEM;
}

/* Gives a folder a marker before it loses its last objects. The caller has claimed a name in it. */
static void preserve(struct mount *m, struct mount_inode *folder, unsigned leaving)
{
        struct path path;
        unsigned objects;
        bool marked;
        mutex_lock(&m->lock);
        bool safe = folder == &m->root || folder->stored.marked ||
                    mount__path(m, folder->name, &path) != 0;
        mutex_unlock(&m->lock);
        if (safe || mount__look_in(m, path.text, &objects, &marked) != 0 ||
            (!marked && (objects == 0 || objects > leaving)))
                return;
        int error = marked ? 0 : create_marker(m, path.text, clock_wall_ns());
        LOCK_SCOPE(&m->lock);
        folder->stored.marked = !error || error == EEXIST;
        if (!folder->stored.marked)
                mount__note(m, folder->name, NOTE_LOCAL_FOLDER);
}

static int remove_empty_folder(const struct claim *c)
{
        struct path marker;
        unsigned objects;
        bool marked;
        int error = mount__look_in(c->m, c->path.text, &objects, &marked);
        mutex_lock(&c->m->lock);
        if (!error && (objects > 0 || mount__has_local(c->m, c->name)))
                error = ENOTEMPTY;
        mutex_unlock(&c->m->lock);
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
        preserve(m, folder, 1);
        error = remove_empty_folder(&c);
        LOCK_SCOPE(&m->lock);
        if (!error)
                mount__name_remove(m, c.name);
        return error;
}

/* ---- times ---- */

static int store_folder_time(struct mount *m, const char *folder, int64_t mtime_ns)
{
        struct path marker;
        int error = mount__join(&marker, folder, "/") ? mount__store_time(m, marker.text, mtime_ns)
                                                      : ENAMETOOLONG;
        if (error == ENOENT)
                error = create_marker(m, folder, mtime_ns);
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
        mutex_lock(&m->lock);
        bool local =
                c.removed || inode == &m->root || (inode->file && inode->file->state != FILE_CLEAN);
        mutex_unlock(&m->lock);
        if (!local)
                error = (inode->kind == KIND_FOLDER ? store_folder_time
                                                    : mount__store_time)(m, c.path.text, mtime_ns);
        if (error)
                return error;
        LOCK_SCOPE(&m->lock);
        inode->mtime_ns = mtime_ns;
        if (!local) {
                inode->stored.mtime_ns = mtime_ns;
                inode->stored.exact_time = true;
        }
        return 0;
}

/* ---- files ---- */

int mount_unlink(struct mount *m, struct mount_inode *folder, const char *leaf)
{
        AUTO_CLAIM struct claim c;
        int error = mount__claim_in(m, folder, leaf, CLAIM_EXCLUSIVE, &c);
        if (!error)
                error = mount__each_file(&c, mount__retain);
        if (error)
                return error;
        mutex_lock(&m->lock);
        bool known = mount__is_unsaved(c.name) || c.name->note == NOTE_FAILED_SAVE;
        bool never_sent = mount__is_unsaved(c.name) && c.name->inode->stored.kind == KIND_ABSENT &&
                          c.name->note == NOTE_NONE;
        mutex_unlock(&m->lock);
        if (!never_sent) {
                preserve(m, folder, 1);
                error = remove_object(m, c.path.text);
        }
        if (error && !(error == ENOENT && known))
                return error;
        LOCK_SCOPE(&m->lock);
        mount__name_remove(m, c.name);
        return 0;
}

/* ---- renaming ---- */

struct moving {
        struct mount *m;
        const char *from, *to;
        struct moved {
                char *suffix; /* begins with a slash */
                struct facts facts;
        } * v;
        size_t n, cap;
        atomic_size_t next;
        atomic_int error;
};

static bool add(void *arg, const struct orlop_entry *e)
{
        struct moving *x = arg;
        const char *suffix = e->name + strlen(x->from);
        if (x->n == x->cap) {
                struct moved *v = realloc(x->v, (2 * x->cap + 64) * sizeof(*v));
                if (!v)
                        return false;
                x->v = v;
                x->cap = 2 * x->cap + 64;
        }
        if (strlen(x->to) + strlen(suffix) > ORLOP_OBJECT_MAX)
                x->error = ENAMETOOLONG;
        x->v[x->n] = (struct moved){ strdup(suffix), mount__facts_listed(e) };
        return x->v[x->n++].suffix != NULL;
}

static void clear(struct moving *x)
{
        while (x->n > 0)
                free(x->v[--x->n].suffix);
}

static void move_some(void *arg)
{
        struct moving *x = arg;
        for (size_t i; !x->error && (i = x->next++) < x->n;) {
                struct path from, to;
                bool fits = mount__join(&from, x->from, x->v[i].suffix) &&
                            mount__join(&to, x->to, x->v[i].suffix);
                int error = fits ? rename_object(x->m, from.text, to.text, &x->v[i].facts)
                                 : ENAMETOOLONG;
                if (error)
                        x->error = error;
        }
}

static int rename_folder(const struct claim *from, const struct claim *to)
{
        struct mount *m = from->m;
        struct moving x = { .m = m, .from = from->path.text, .to = to->path.text };
        struct backoff p = { .failures = 0 };
        struct path prefix;
        int error = mount__join(&prefix, x.from, "/") ? remove_empty_folder(to) : ENAMETOOLONG;
        if (error)
                return error;
        do {
                clear(&x);
                error = mount__errno(orlop_list(m->h, &m->o.bucket, prefix.text, NULL,
                                                ORLOP_LIST_RECURSIVE | ORLOP_LIST_CONTENT, add, &x,
                                                NULL));
        } while (mount__again(m, &p, &error));
        if (!error)
                crew_run("rename", (unsigned)MIN(x.n + 1, AT_ONCE), move_some, &x);
        clear(&x);
        free(x.v);
        return error ? error : x.error;
}

static int store_if_dirty(struct file *f, const char *path)
{
        return f->state == FILE_DIRTY ? mount__store(f, path) : 0;
}

/* A rename usually publishes a finished file or folder. After a failed save it would publish old or missing data. */
static int check_saved(const struct claim *c)
{
        struct path path;
        LOCK_SCOPE(&c->m->lock);
        LIST_FOREACH (l, &c->m->notes) {
                const struct name *name = LIST_ENTRY(l, struct name, in_notes);
                if (name->note == NOTE_FAILED_SAVE && mount__is_within(name, c->name) &&
                    mount__path(c->m, name, &path) == 0) {
                        mount__say(c->m,
                                   "%s was not renamed, because the last save of %s failed: write "
                                   "that file again, or touch and delete it",
                                   c->path.text, path.text);
                        return EIO;
                }
        }
        return 0;
}

/* After the rename, nothing would show that another client had replaced the object. */
static int check_before_rename(struct file *f, const char *path)
{
        struct facts *stored = &f->inode->stored;
        if (stored->cksum || stored->size == 0 || !path[0])
                return 0;
        int error = mount__identify(f->m, path, stored);
        if (error != ESTALE)
                return error;
        LOCK_SCOPE(&f->m->lock);
        stored->unmatched = true;
        mount__outdate(f->inode);
        return 0;
}

static int follow_rename(struct file *f, const char *path)
{
        struct facts *stored = &f->inode->stored, now;
        if (f->draft.upload) { /* it was refused, and would complete under the old name */
                LOCK_SCOPE(&f->m->lock);
                f->error = EIO;
                mount__step_locked(f, EVENT_WRITE_FAILED);
        }
        /* Without a checksum, a rename changes what identifies the data. */
        if (stored->cksum || stored->unmatched || mount__head(f->m, path, &now, NULL) != 0)
                return 0;
        LOCK_SCOPE(&f->m->lock);
        if (f->inode->name->inode == f->inode && now.kind == stored->kind &&
            now.size == stored->size) {
                *stored = now;
                mount__content_drop_locked(f);
        }
        return 0;
}

static int describe(const struct claim *c, struct facts *ret)
{
        struct mount_inode *inode;
        int error = mount__resolve(c, &inode);
        if (error)
                return error;
        LOCK_SCOPE(&c->m->lock);
        *ret = inode->stored;
        mount__unref(c->m, inode, 1);
        return 0;
}

static int prepare_rename(const struct claim *from, const struct claim *to, bool keep,
                          struct facts *ret)
{
        int error = keep ? describe(to, ret) : ENOENT;
        if (error != ENOENT)
                return error ? error : EEXIST;
        error = mount__check_new(to);
        if (!error)
                error = mount__each_file(from, store_if_dirty);
        if (!error)
                error = mount__each_file(from, check_before_rename);
        if (!error)
                error = describe(from, ret);
        if (!error)
                error = check_saved(from);
        return error || ret->kind == KIND_FOLDER ? error : mount__each_file(to, mount__retain);
}

int mount_rename(struct mount *m, struct mount_inode *from, const char *leaf,
                 struct mount_inode *to, const char *new_leaf, bool keep)
{
        struct facts facts = { .size = 0 };
        AUTO_CLAIM struct claim old, new;
        int error = mount__claim_pair(m, from, leaf, to, new_leaf, &old, &new);
        if (!error)
                error = prepare_rename(&old, &new, keep, &facts);
        if (error)
                return error;
        if (from != to)
                preserve(m, from, facts.kind == KIND_FOLDER ? ORLOP_FEW : 1);
        error = facts.kind == KIND_FOLDER ? rename_folder(&old, &new)
                                          : rename_object(m, old.path.text, new.path.text, &facts);
        if (error)
                return error;
        mutex_lock(&m->lock);
        mount__name_move(m, old.name, new.name);
        mutex_unlock(&m->lock);
        return mount__each_file(&old, follow_rename);
}
