/* mount/folder.c: what lies in a folder: the server's list of one level, and what this mount alone knows of. */
#include <string.h>

#include "mount/priv.h"

struct entry {
        char *name;
        bool folder;
        struct facts facts;
};

struct mount_folder {
        struct mount *m;
        struct mount_node *node;
        char prefix[ORLOP_OBJECT_MAX + 1]; /* of all names in it */
        struct entry *v;
        size_t n, cap;
        bool failed; /* no memory */
};

static bool add(struct mount_folder *f, struct str name, bool folder, const struct facts *facts)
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
                f->v[f->n++] = (struct entry){ copy, folder, *facts };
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
        struct str name = str_skip(str_of(e->name), strlen(f->prefix));
        bool folder = name.n > 0 && name.p[name.n - 1] == '/';
        if (name.n == 0)
                return true; /* the folder itself, as some S3 clients make them */
        name.n -= folder;
        if (is_path(name))
                return add(f, name, folder, &facts);
        if (!atomic_exchange(&f->m->told_of_names, true))
                mount__say(f->m, "%s: this name is not a valid path; it and all such names are hidden", e->name);
        return true;
}

/* Kept folders, and files that are being written. */
static void add_here(struct mount_folder *f)
{
        size_t n = strlen(f->prefix);
        LOCK_SCOPE(&f->m->lock);
        LIST_FOREACH(l, &f->m->here) {
                const struct mount_node *node = LIST_ENTRY(l, struct mount_node, here);
                if (node->known && strncmp(node->name, f->prefix, n) == 0 && !strchr(node->name + n, '/'))
                        (void)add(f, str_of(node->name + n), node->folder, &node->facts);
        }
}

/* By name; a folder before an object that is called so, too. */
static int compare(const void *a, const void *b)
{
        const struct entry *x = a, *y = b;
        int order = strcmp(x->name, y->name);
        return order ? order : y->folder - x->folder;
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

int mount_folder_open(struct mount *m, struct mount_node *folder, struct mount_folder **ret)
{
        struct backoff p = { .failures = 0 };
        struct mount_folder *f = calloc(1, sizeof(*f));
        struct name prefix;
        int error = f ? mount__name_in(m, folder, "", &prefix) : ENOMEM;
        if (error)
                return free(f), error;
        f->m = m;
        f->node = folder;
        memcpy(f->prefix, prefix.text, sizeof(f->prefix));
        do {
                clear(f);
                error = mount__errno(orlop_list(m->h, &m->o.bucket, f->prefix, NULL, ORLOP_LIST_CONTENT, add_entry, f, NULL));
        } while (mount__again(m, &p, &error));
        add_here(f);
        if (f->failed)
                error = ENOMEM;
        if (error) {
                mount_folder_close(f);
                return error;
        }
        sort(f);
        *ret = f;
        return 0;
}

const char *mount_folder_name(const struct mount_folder *f, size_t i, struct stat *ret)
{
        if (i >= f->n)
                return NULL;
        *ret = (struct stat){ .st_mode = f->v[i].folder ? S_IFDIR : S_IFREG };
        return f->v[i].name;
}

int mount_folder_node(struct mount *m, const struct mount_folder *f, size_t i, struct mount_node **ret)
{
        const struct entry *e = &f->v[i];
        struct name name;
        int error = mount__name_in(m, f->node, e->name, &name);
        if (error)
                return error;
        LOCK_SCOPE(&m->lock);
        struct mount_node *node = mount__find(m, name.text);
        if (node && node->file && node->file->writers > 0)
                node->refs++;
        else
                node = mount__enter(m, name.text, e->folder, &e->facts);
        if (!node)
                return ENOMEM;
        *ret = node;
        return 0;
}

void mount_folder_close(struct mount_folder *f)
{
        clear(f);
        free(f->v);
        free(f);
}
