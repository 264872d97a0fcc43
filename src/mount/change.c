/* mount/change.c: making, removing and renaming. A folder out of which something went stays, as in any file system. */
#include <search.h>
#include <string.h>

#include "mount/priv.h"
#include "os/crew.h"

#define AT_ONCE 16u

/* ---- objects ---- */

/* A second try may find what the first one has done, without having heard of it. */
static int outcome(int error, const struct backoff *p)
{
        return error == ENOENT && p->failures > 0 ? 0 : error;
}

static int remove_object(struct mount *m, const char *name)
{
        struct backoff p = { .failures = 0 };
        int error = mount__retain(m, name);
        if (error)
                return error;
        do
                error = mount__errno(orlop_remove(m->h, &m->o.bucket, name, NULL));
        while (mount__again(m, &p, &error));
        return outcome(error, &p);
}

static int rename_object(struct mount *m, const char *from, const char *to)
{
        struct backoff p = { .failures = 0 };
        int error;
        do
                error = mount__errno(orlop_rename(m->h, &m->o.bucket, from, to, NULL));
        while (mount__again(m, &p, &error));
        return error == ENOTSUP ? EXDEV : outcome(error, &p); /* then mv copies */
}

/* ---- folders ---- */

int mount_mkdir(struct mount *m, struct mount_node *folder, const char *name, struct mount_node **ret)
{
        const struct facts none = { .size = 0 };
        struct name full;
        int error = mount__new_name(m, folder, name, &full);
        if (error)
                return error;
        LOCK_SCOPE(&m->lock);
        struct mount_node *node = mount__enter(m, full.text, true, &none);
        if (!node)
                return ENOMEM;
        mount__keep(m, node, true);
        *ret = node;
        return 0;
}

static bool is_below(const char *name, const char *folder)
{
        size_t n = strlen(folder);
        return strncmp(name, folder, n) == 0 && name[n] == '/';
}

/* Whether a folder has something that the server may not know of. The lock is held. */
static bool has_here(const struct mount *m, const char *folder)
{
        LIST_FOREACH(l, &m->here) {
                const struct mount_node *node = LIST_ENTRY(l, struct mount_node, here);
                if (node->known && is_below(node->name, folder))
                        return true;
        }
        return false;
}

/* Removes what some S3 clients make of a folder without files; else ENOTEMPTY. */
static int empty(struct mount *m, const char *folder)
{
        struct name own;
        bool any, marker;
        int error = mount__look_in(m, folder, &any, &marker);
        if (error)
                return error;
        mutex_lock(&m->lock);
        any = any || has_here(m, folder);
        mutex_unlock(&m->lock);
        if (any)
                return ENOTEMPTY;
        return marker && mount__join(&own, folder, "/") ? remove_object(m, own.text) : 0;
}

/* It was removed; the folder stays, though nothing may be left in it. */
static void forget(struct mount *m, struct mount_node *folder, const char *name)
{
        LOCK_SCOPE(&m->lock);
        struct mount_node *node = mount__find(m, name);
        if (node)
                mount__leave(m, node);
        mount__keep(m, folder, true);
}

int mount_rmdir(struct mount *m, struct mount_node *folder, const char *name)
{
        struct name full;
        int error = mount__name_in(m, folder, name, &full);
        if (!error)
                error = empty(m, full.text);
        if (error)
                return error;
        forget(m, folder, full.text);
        return 0;
}

/* ---- files ---- */

/* Whether the server has nothing of this name yet, since its file is still being written. */
static bool is_fresh(struct mount *m, const char *name)
{
        LOCK_SCOPE(&m->lock);
        const struct mount_node *node = mount__find(m, name);
        return node && node->file && node->file->fresh;
}

int mount_unlink(struct mount *m, struct mount_node *folder, const char *name)
{
        struct name full;
        int error = mount__name_in(m, folder, name, &full);
        if (!error && !is_fresh(m, full.text))
                error = remove_object(m, full.text);
        if (error)
                return error;
        forget(m, folder, full.text);
        return 0;
}

/* ---- renaming ---- */

/* What lies in a folder: the ends of the objects' names, each with its slash. */
struct moving {
        struct mount *m;
        const char *from, *to;
        char **ends;
        size_t n, cap;
        atomic_size_t next;
        atomic_int error;
};

static bool add(void *arg, const struct orlop_entry *e)
{
        struct moving *v = arg;
        if (v->n == v->cap) {
                size_t cap = v->cap ? 2 * v->cap : 256;
                char **ends = realloc(v->ends, cap * sizeof(*ends));
                if (!ends)
                        return false;
                v->ends = ends;
                v->cap = cap;
        }
        v->ends[v->n] = strdup(e->name + strlen(v->from));
        return v->ends[v->n++] != NULL;
}

static void clear(struct moving *v)
{
        while (v->n > 0)
                free(v->ends[--v->n]);
}

static int list_all(struct moving *v)
{
        struct backoff p = { .failures = 0 };
        struct name prefix;
        int error;
        if (!mount__join(&prefix, v->from, "/"))
                return 0; /* nothing can lie in it */
        do {
                clear(v);
                error = mount__errno(orlop_list(v->m->h, &v->m->o.bucket, prefix.text, NULL, ORLOP_LIST_RECURSIVE, add, v, NULL));
        } while (mount__again(v->m, &p, &error));
        return error;
}

static void move_some(void *arg)
{
        struct moving *v = arg;
        for (size_t i; !v->error && (i = atomic_fetch_add(&v->next, 1)) < v->n;) {
                struct name from, to;
                bool fits = mount__join(&from, v->from, v->ends[i]) && mount__join(&to, v->to, v->ends[i]);
                bool marker = v->ends[i][strlen(v->ends[i]) - 1] == '/'; /* it has done its service */
                int error = !fits ? ENAMETOOLONG : marker ? remove_object(v->m, from.text) : rename_object(v->m, from.text, to.text);
                if (error)
                        v->error = error;
        }
}

struct below {
        const char *folder;
        struct mount_node **nodes;
        size_t n;
};

static void count_below(const void *at, VISIT visit, void *arg)
{
        struct below *b = arg;
        struct mount_node *node = *(struct mount_node *const *)at;
        if ((visit == postorder || visit == leaf) && is_below(node->name, b->folder)) {
                if (b->nodes)
                        b->nodes[b->n] = node;
                b->n++;
        }
}

/* The nodes in a folder get their new names with it. The lock is held. */
static void move_nodes(struct mount *m, const char *from, const char *to)
{
        struct below b = { .folder = from };
        twalk_r(m->nodes, count_below, &b);
        AUTO_FREE struct mount_node **nodes = calloc(b.n + 1, sizeof(*nodes));
        b = (struct below){ .folder = from, .nodes = nodes };
        if (nodes)
                twalk_r(m->nodes, count_below, &b);
        for (size_t i = 0; i < b.n; i++) {
                struct name name;
                if (!mount__join(&name, to, nodes[i]->name + strlen(from)) || mount__move(m, nodes[i], name.text))
                        mount__leave(m, nodes[i]);
        }
}

static int rename_folder(struct mount *m, const char *from, const char *to)
{
        struct moving v = { .m = m, .from = from, .to = to };
        int error = empty(m, to);
        if (!error)
                error = list_all(&v);
        if (!error)
                crew_run("rename", (unsigned)MIN(v.n + 1, AT_ONCE), move_some, &v);
        clear(&v);
        free(v.ends);
        return error ? error : v.error;
}

int mount_rename(struct mount *m, struct mount_node *from, const char *name, struct mount_node *to, const char *new_name,
                 bool keep)
{
        struct mount_node *node, *there = NULL;
        struct name old, new;
        int error = mount__name_in(m, from, name, &old);
        if (!error)
                error = mount__new_name(m, to, new_name, &new);
        if (!error && keep && mount_lookup(m, to, new_name, &there) == 0) {
                mount_forget(m, there, 1);
                error = EEXIST;
        }
        if (!error)
                error = mount_lookup(m, from, name, &node);
        if (error)
                return error;
        error = node->folder ? rename_folder(m, old.text, new.text) : mount__retain(m, new.text);
        if (!error && !node->folder && !is_fresh(m, old.text))
                error = rename_object(m, old.text, new.text);
        mutex_lock(&m->lock);
        if (!error)
                error = mount__move(m, node, new.text);
        if (!error && node->folder) {
                move_nodes(m, old.text, new.text);
                mount__keep(m, node, true);
        }
        if (!error)
                mount__keep(m, from, true);
        mount__unref(m, node, 1);
        mutex_unlock(&m->lock);
        return error;
}
