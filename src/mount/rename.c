/* mount/rename.c: renaming files and folders.
 *
 * Whatever the mount has checked before a rename goes to the server as a condition: that the new name is free, that a
 * locked file is not replaced after another client's write, and that an open file is still the version that was opened. */
#include <string.h>

#include "mount/priv.h"
#include "os/crew.h"

#define AT_ONCE 16u
#define CONFLICTS_MAX 20u

/* ---- open files without a checksum: a rename changes what identifies their data ---- */

static bool is_followed(const struct file *f, const char *path)
{
        const struct facts *stored = &f->inode->stored;
        struct path own;
        return !stored->cksum && stored->size > 0 && !stored->unmatched &&
               mount__path(f->m, f->inode->name, &own) == 0 && strcmp(own.text, path) == 0;
}

/* Whether such a file has this path, and is the version `now`. Other versions are outdated. Null: any version. */
static bool check_followed(struct mount *m, const char *path, const struct facts *now)
{
        bool found = false;
        MOUNT_SCOPE(m);
        LIST_FOREACH (l, &m->files) {
                struct file *f = LIST_ENTRY(l, struct file, link);
                if (!is_followed(f, path))
                        continue;
                if (!now || mount__unchanged(m, &f->inode->stored, now)) {
                        found = true;
                } else {
                        f->inode->stored.unmatched = true;
                        mount__outdate(f->inode);
                }
        }
        return found;
}

static void note_renamed(struct mount *m, const char *path, const struct facts *result)
{
        MOUNT_SCOPE(m);
        LIST_FOREACH (l, &m->files) {
                struct file *f = LIST_ENTRY(l, struct file, link);
                if (is_followed(f, path))
                        f->renamed = *result;
        }
}

static int follow_rename(struct file *f, const char *path)
{
        struct facts *stored = &f->inode->stored;
        MOUNT_SCOPE(f->m);
        if (f->draft.upload) { /* it was refused, and would complete under the old name */
                f->error = EIO;
                mount__step_locked(f, EVENT_WRITE_FAILED);
        }
        if (!is_followed(f, path))
                return 0;
        if (f->renamed.kind == stored->kind && f->renamed.size == stored->size) {
                *stored = f->renamed;
                mount__content_drop_locked(f);
        } else {
                stored->unmatched = true;
                mount__outdate(f->inode);
        }
        return 0;
}

/* ---- one object ---- */

struct renaming {
        struct mount *m;
        const char *from, *to;
        const struct facts *facts;
        bool keep;                   /* `to` must be absent */
        const struct name *replaced; /* `to`, if a program may have locked it */
        bool followed;
        uint64_t etag; /* of the result, if it is followed */
};

/* *ret: the condition on the object to replace, which may point into `info`. */
static int check_replaced(const struct renaming *x, struct orlop_info *info, const char **ret)
{
        struct facts now;
        *ret = x->keep ? EDIT_ABSENT : NULL;
        if (x->keep || !x->replaced || mount__locks(x->m, x->replaced, NULL) == LOCKS_NONE)
                return 0;
        int error = mount__head_latest(x->m, x->to, &now, info);
        if (error)
                return error;
        *ret = now.kind == KIND_ABSENT ? EDIT_ABSENT : info->etag;
        return mount__locks(x->m, x->replaced, &now) == LOCKS_STALE ? ESTALE : 0;
}

/* EAGAIN: a condition did not hold. */
static int rename_once(struct renaming *x, struct backoff *away)
{
        struct mount *m = x->m;
        struct orlop_info from, to, result = { .size = 0 };
        struct orlop_error why = { .status = 0 };
        struct facts now;
        const char *to_is;
        int error = check_replaced(x, &to, &to_is);
        x->followed = !error && check_followed(m, x->from, NULL);
        if (x->followed) {
                error = mount__head(m, x->from, &now, &from);
                x->followed = !error && now.kind != KIND_ABSENT && check_followed(m, x->from, &now);
        }
        if (error)
                return error;
        const char *from_is = x->followed ? from.etag : NULL;
        error = from_is || to_is ? mount__require_edits(m) : 0;
        if (error == ENOTSUP)
                mount__say(m, "%s was not renamed: this cluster cannot check the condition",
                           x->from);
        if (error)
                return error;
        do
                error = mount__errno(client_rename(m->h, &m->o.bucket, x->from, from_is, x->to,
                                                   to_is, &result, &why));
        while (mount__again(m, away, &error));
        x->etag = mount__facts_at(&result, x->to).etag;
        /* Not EXDEV, after which mv would copy, and delete without a condition. */
        if (error == ENOTSUP || error == EACCES)
                mount__say(m, "%s was not renamed: %s", x->from, why.message);
        if (error != EBUSY || why.status != 412)
                return error;
        error = x->keep ? mount__head(m, x->to, &now, NULL) : 0;
        return error ? error : x->keep && now.kind != KIND_ABSENT ? EEXIST : EAGAIN;
}

static int rename_object(struct renaming *x)
{
        struct mount *m = x->m;
        struct backoff away = { .failures = 0 };
        struct facts now = { .kind = KIND_ABSENT };
        int error = EAGAIN;
        for (unsigned i = 0; i < CONFLICTS_MAX && error == EAGAIN; i++)
                error = rename_once(x, &away);
        if (error == ENOENT && away.failures > 0 && mount__head(m, x->to, &now, NULL) == 0 &&
            mount__same(&now, x->facts)) { /* only the response was lost, and with it the ETag */
                x->followed = false;
                error = 0;
        }
        if (error)
                return error == EAGAIN ? EBUSY : error;
        /* In a cloud, new metadata can change the ETag. */
        if (!x->facts->exact_time && (!x->followed || !mount__is_cloud(m)) &&
            mount__store_time(m, x->to, x->facts->mtime_ns) != 0)
                mount__say(m, "%s was renamed, but its modification time could not be kept", x->to);
        if (x->followed && mount__head(m, x->to, &now, NULL) == 0 && now.etag == x->etag)
                note_renamed(m, x->from, &now);
        return 0;
}

/* ---- folders ---- */

struct moving {
        struct mount *m;
        const char *from, *to;
        struct moved {
                char *suffix; /* begins with a slash */
                struct facts facts;
        } * v;
        size_t n, cap;
        atomic_size_t next, done;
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

static bool is_marker(const struct moved *object)
{
        return str_ends(str_of(object->suffix), STR("/"));
}

static int move_object(struct mount *m, const char *old, const char *new,
                       const struct moved *object, bool keep)
{
        struct path from, to;
        struct renaming one = {
                .m = m, .from = from.text, .to = to.text, .facts = &object->facts, .keep = keep
        };
        bool fits =
                mount__join(&from, old, object->suffix) && mount__join(&to, new, object->suffix);
        return fits ? rename_object(&one) : ENAMETOOLONG;
}

static void move_one(struct moving *x, const struct moved *object)
{
        int error = move_object(x->m, x->from, x->to, object, !is_marker(object));
        if (error)
                x->error = error;
        else
                x->done++;
}

static void move_some(void *arg)
{
        struct moving *x = arg;
        for (size_t i; !x->error && (i = x->next++) < x->n;)
                move_one(x, &x->v[i]);
}

/* Takes the first object of a kind ahead of the others. Null: there is none. */
static const struct moved *take_first(struct moving *x, bool own_marker)
{
        for (size_t i = x->next; i < x->n; i++)
                if (own_marker ? strcmp(x->v[i].suffix, "/") == 0 : !is_marker(&x->v[i])) {
                        const struct moved first = x->v[i];
                        x->v[i] = x->v[x->next];
                        x->v[x->next] = first;
                        return &x->v[x->next++];
                }
        return NULL;
}

/* Stores the new folder's marker. EEXIST: another host has done so, and has files there. */
static int claim_folder(struct moving *x)
{
        const struct moved *marker = take_first(x, true);
        unsigned objects;
        bool marked;
        int error = marker ? move_object(x->m, x->from, x->to, marker, true)
                           : mount__create_marker(x->m, x->to, clock_wall_ns());
        if (error != EEXIST)
                return marker ? error : 0; /* as in mount_mkdir(), a new marker is optional */
        error = mount__look_in(x->m, x->to, &objects, &marked);
        if (error || objects > 1)
                return error ? error : EEXIST;
        return marker ? move_object(x->m, x->from, x->to, marker, false) : 0;
}

/* Of two hosts that rename folders to one name, the one that stores the marker wins. A file goes before the marker,
 * because a folder that has only a marker is empty, and can be replaced. */
static void move_all(struct moving *x)
{
        const struct moved *first = take_first(x, false);
        if (first && !x->error)
                move_one(x, first);
        if (first && !x->error) {
                x->error = claim_folder(x);
                if (x->error == EEXIST && move_object(x->m, x->to, x->from, first, true) == 0)
                        x->done = 0;
        }
        crew_run("rename", (unsigned)MIN(x->n + 1, AT_ONCE), move_some, x);
}

static int rename_folder(const struct claim *from, const struct claim *to)
{
        struct mount *m = from->m;
        struct moving x = { .m = m, .from = from->path.text, .to = to->path.text };
        struct backoff p = { .failures = 0 };
        struct path prefix;
        int error =
                mount__join(&prefix, x.from, "/") ? mount__remove_empty_folder(to) : ENAMETOOLONG;
        if (error)
                return error;
        do {
                clear(&x);
                error = mount__errno(orlop_list(m->h, &m->o.bucket, prefix.text, NULL,
                                                ORLOP_LIST_RECURSIVE | ORLOP_LIST_CONTENT, add, &x,
                                                NULL));
        } while (mount__again(m, &p, &error));
        if (!error)
                move_all(&x);
        clear(&x);
        free(x.v);
        if (error || !x.error)
                return error;
        if (x.done == 0)
                return x.error == EEXIST ? ENOTEMPTY : x.error;
        mount__say(m, "%s was renamed to %s only in part (%s): move the remaining files", x.from,
                   x.to, strerror(x.error));
        /* Programs take these errors to mean that nothing has moved. */
        return x.error == EEXIST || x.error == ENOENT ? EIO : x.error;
}

/* ---- the operation ---- */

static int prepare_file(struct file *f, const char *path)
{
        f->renamed = (struct facts){ .kind = KIND_ABSENT };
        return f->state == FILE_DIRTY ? mount__store(f, path) : 0;
}

/* A rename usually publishes a finished file or folder. After a failed save it would publish old or missing data. */
static int check_saved(const struct claim *c)
{
        struct path path;
        MOUNT_SCOPE(c->m);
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

static int describe(const struct claim *c, struct facts *ret)
{
        struct mount_inode *inode;
        int error = mount__resolve(c, &inode);
        if (error)
                return error;
        MOUNT_SCOPE(c->m);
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
        error = keep ? mount__require_edits(to->m) : 0;
        if (error == ENOTSUP || mount__check_new(to))
                return EINVAL;
        if (!error)
                error = mount__each_file(from, prepare_file);
        if (!error)
                error = describe(from, ret);
        if (!error)
                error = check_saved(from);
        mount__pins_expire(to->m);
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
        mount__commit();
        if (from != to)
                mount__preserve(m, from, facts.kind == KIND_FOLDER ? ORLOP_FEW : 1);
        struct renaming one = { .m = m,
                                .from = old.path.text,
                                .to = new.path.text,
                                .facts = &facts,
                                .keep = keep,
                                .replaced = new.name };
        error = facts.kind == KIND_FOLDER ? rename_folder(&old, &new) : rename_object(&one);
        if (error)
                return error == ENOTEMPTY && keep ? EEXIST : error;
        mount__lock(m);
        mount__name_move(m, old.name, new.name);
        mount__unlock(m);
        return mount__each_file(&old, follow_rename);
}
