/* mount/folder.c: listings: one level of the bucket, and what only this mount has so far. */
#include <string.h>

#include "mount/priv.h"

#define DOTS 2u /* "." and ".." */

struct entry {
        char *name;
        bool local; /* only the kind is known */
        struct facts facts;
};

struct mount_folder {
        struct mount *m;
        struct name *name; /* the caller has a reference to its inode */
        uint64_t began, dots[DOTS];
        struct path prefix; /* of all names in it */
        struct entry *v;
        size_t n, cap;
        bool failed; /* no memory */
};

static bool add(struct mount_folder *f, struct str name, bool local, const struct facts *facts)
{
        if (f->n == f->cap) {
                size_t cap = f->cap ? 2 * f->cap : 256;
                struct entry *v = realloc(f->v, cap * sizeof(*v));
                f->failed = !v;
                if (!v)
                        return false;
                f->v = v;
                f->cap = cap;
        }
        char *copy = str_dup(name);
        f->failed = !copy;
        if (copy)
                f->v[f->n++] = (struct entry){ copy, local, *facts };
        return copy != NULL;
}

/* Whether a path can lead to it. */
static bool is_path(struct str name)
{
        return name.n > 0 && !str_eq(name, STR(".")) && !str_eq(name, STR(".."));
}

static bool add_entry(void *arg, const struct orlop_entry *e)
{
        struct mount_folder *f = arg;
        struct facts facts = mount__facts_listed(e);
        struct str name = str_skip(str_of(e->name), strlen(f->prefix.text));
        bool folder = name.n > 0 && name.p[name.n - 1] == '/';
        if (name.n == 0)
                return true; /* the folder itself, as some S3 clients make them */
        name.n -= folder;
        if (is_path(name))
                return add(f, name, false, folder ? &(struct facts){ .kind = KIND_FOLDER } : &facts);
        if (!atomic_exchange(&f->m->told_of_names, true))
                mount__say(f->m, "%s: this name is not a valid path; it and all such names are hidden", e->name);
        return true;
}

/* This precedes the request, so that a file that is stored meanwhile is not missed. */
static void add_local(struct mount_folder *f)
{
        MOUNT_SCOPE(f->m);
        const struct name *parent = f->name->parent;
        f->dots[1] = parent && parent->inode ? parent->inode->number : f->dots[0];
        LIST_FOREACH(l, &f->m->files) {
                const struct name *name = LIST_ENTRY(l, struct file, link)->inode->name;
                if (!f->failed && name->parent == f->name && mount__is_unsaved(name))
                        (void)add(f, str_of(name->leaf), true, &(struct facts){ .kind = name->inode->kind });
        }
        LIST_FOREACH(l, &f->m->notes) {
                const struct name *name = LIST_ENTRY(l, struct name, in_notes);
                if (!f->failed && name->parent == f->name && name->note == NOTE_LOCAL_FOLDER)
                        (void)add(f, str_of(name->leaf), true, &(struct facts){ .kind = KIND_FOLDER });
        }
}

/* By name; a folder before an object that is called so, too. */
static int compare(const void *a, const void *b)
{
        const struct entry *x = a, *y = b;
        int order = strcmp(x->name, y->name);
        return order ? order : (int)y->facts.kind - (int)x->facts.kind;
}

static void clear(struct mount_folder *f)
{
        while (f->n > 0)
                free(f->v[--f->n].name);
}

static void sort(struct mount_folder *f)
{
        size_t kept = 0;
        if (f->n > 0)
                qsort(f->v, f->n, sizeof(*f->v), compare);
        for (size_t i = 0; i < f->n; i++) {
                if (kept > 0 && strcmp(f->v[kept - 1].name, f->v[i].name) == 0)
                        free(f->v[i].name);
                else
                        f->v[kept++] = f->v[i];
        }
        f->n = kept;
}

static int list(struct mount_folder *f)
{
        struct mount *m = f->m;
        struct orlop_error why;
        struct backoff p = { .failures = 0 };
        int error = 0;
        do {
                clear(f);
                add_local(f);
                if (!f->failed)
                        error = mount__errno_logged(m,
                                                    orlop_list(m->h, &m->o.bucket, f->prefix.text,
                                                               NULL, ORLOP_LIST_CONTENT, add_entry,
                                                               f, &why),
                                                    &why);
        } while (!f->failed && mount__again(m, &p, &error));
        sort(f);
        return f->failed ? ENOMEM : error;
}

int mount_folder_open(struct mount *m, struct mount_inode *folder, struct mount_folder **ret)
{
        AUTO_CLAIM struct claim c;
        int error = mount__claim(m, folder, CLAIM_SHARED, &c);
        if (error || c.removed)
                return error ? error : ENOENT;
        struct mount_folder *f = malloc(sizeof(*f));
        if (!f)
                return ENOMEM;
        *f = (struct mount_folder){ .m = m, .name = folder->name, .began = ++m->tick, .dots = { folder->number } };
        error = mount__join(&f->prefix, c.path.text, folder == &m->root ? "" : "/") ? list(f) : ENAMETOOLONG;
        if (error)
                mount_folder_close(f);
        else
                *ret = f;
        return error;
}

const char *mount_folder_name(const struct mount_folder *f, size_t i, struct stat *ret)
{
        static const mode_t types[] = { [KIND_FILE] = S_IFREG, [KIND_LINK] = S_IFLNK, [KIND_FOLDER] = S_IFDIR };
        if (i < DOTS) {
                *ret = (struct stat){ .st_mode = S_IFDIR, .st_ino = f->dots[i] };
                return i == 0 ? "." : "..";
        }
        if (i - DOTS >= f->n)
                return NULL;
        /* The C library hides entries whose number is 0. */
        *ret = (struct stat){ .st_mode = types[f->v[i - DOTS].facts.kind], .st_ino = UINT32_MAX };
        return f->v[i - DOTS].name;
}

/* A listing must not undo what the mount has done or learned since the listing began. */
struct mount_inode *mount_folder_inode(const struct mount_folder *f, size_t i)
{
        if (i < DOTS)
                return NULL;
        const struct entry *e = &f->v[i - DOTS];
        if (e->facts.brief && f->m->latest) /* a lookup finds its time */
                return NULL;
        AUTO_HELD struct held held = mount__hold_leaf(f->m, mount__leaf_hash(e->name));
        if (mount__any_is_local(f->m)) /* the name may have a note */
                mount__hold_all(&held);
        struct name *name = mount__name_get(f->m, f->name, e->name);
        if (!name)
                return NULL;
        struct mount_inode *inode = name->inode;
        if (!e->local && !mount__is_covered(name) && !mount__is_unsaved(name) && name->checked <= f->began && f->name->changed <= f->began) {
                inode = mount__enter(f->m, name, &e->facts);
                name->checked = f->began;
        } else if (inode) {
                inode->refs++;
        }
        mount__name_unref(f->m, name);
        return inode;
}

void mount_folder_close(struct mount_folder *f)
{
        if (!f)
                return;
        clear(f);
        free(f->v);
        free(f);
}
