/* cli/tree.c: walking a local directory, in order of names.
 *
 * Links are followed, but for those that lead back to where the walk came from: it would never end.
 * What has no bytes to give is told, and is no failure: nothing is lost with it. */
#include <dirent.h>
#include <errno.h>
#include <string.h>

#include "cli/priv.h"
#include "os/file.h"

#define TREE_DEPTH_MAX 128

bool cli__is_dir(const char *path)
{
        struct stat st;
        return stat(path, &st) == 0 && S_ISDIR(st.st_mode);
}

const char *cli__basename(const char *path)
{
        const char *slash = strrchr(path, '/');
        return slash ? slash + 1 : path;
}

char *cli__join(const char *a, const char *b)
{
        size_t n = strlen(a);
        bool slash = n && a[n - 1] != '/';
        AUTO_BUF struct buf out = BUF_INIT;
        buf_printf(&out, "%s%s%s", a, slash ? "/" : "", b);
        const char *text = buf_cstr(&out);
        return text ? strdup(text) : NULL;
}

/* A name may hold empty elements but neither "." nor ".."; still, nothing outside the directory is ever written. */
bool cli__is_below(const char *below)
{
        struct str rest = str_of(below);
        while (rest.n) {
                struct str part = str_cut(&rest, '/');
                if (str_eq(part, STR("..")) || str_eq(part, STR(".")))
                        return false;
        }
        return true;
}

char *cli__file_name(const char *below)
{
        char *name = strdup(below), *to = name;
        for (const char *p = below; name && *p; p++)
                if (*p != '/' || (to > name && to[-1] != '/'))
                        *to++ = *p;
        if (name)
                *to = '\0';
        return name;
}

struct err *cli__make_parents(const char *path)
{
        const char *slash = strrchr(path, '/');
        if (!slash || slash == path)
                return NULL;
        AUTO_FREE char *dir = str_dup((struct str){ path, (size_t)(slash - path) });
        return dir ? file_mkdir_all(dir, 0777) : err_static(ERR_NO_MEMORY);
}

char *cli__real_place(const char *path)
{
        for (const char *rest = cli__basename(path);;) {
                struct stat st;
                size_t n = (size_t)(rest - path);
                AUTO_FREE char *dir = n == 0 ? strdup(".") : strndup(path, MAX(n - 1, (size_t)1));
                AUTO_FREE char *real = dir ? realpath(dir, NULL) : NULL;
                if (real)
                        return cli__join(real, rest);
                if (!dir || n <= 1 || errno != ENOENT)
                        return NULL;
                if (lstat(dir, &st) != 0)
                        rest = path + (cli__basename(dir) - dir);
                else if (S_ISLNK(st.st_mode))
                        return NULL;
                /* Otherwise a worker has just created the directory. */
        }
}

struct walk {
        struct cli_walk how;
        size_t root_len; /* path bytes before what is below the root */
        const char *inside; /* the root without links, and a "/"; null after the warning about a link that leaves it */
        unsigned skipped;
        bool stop;
        struct {
                dev_t dev;
                ino_t ino;
        } in[TREE_DEPTH_MAX + 1]; /* the directories from the root to here */
};

static int by_name(const void *a, const void *b)
{
        return strcmp(*(char *const *)a, *(char *const *)b);
}

struct names {
        char **v;
        size_t n, cap;
};

static void names_fini(struct names *s)
{
        for (size_t i = 0; i < s->n; i++)
                free(s->v[i]);
        free(s->v);
}

static struct err *names_add(void *arg, const char *name, unsigned char type)
{
        (void)type;
        struct names *s = arg;
        if (s->n == s->cap) {
                size_t cap = s->cap ? s->cap * 2 : 64;
                char **v = realloc(s->v, cap * sizeof(*v));
                if (!v)
                        return err_static(ERR_NO_MEMORY);
                s->v = v;
                s->cap = cap;
        }
        s->v[s->n] = strdup(name);
        return s->v[s->n] ? (s->n++, NULL) : err_static(ERR_NO_MEMORY);
}

static struct err *walk_dir(struct walk *w, const char *dir, unsigned depth);

static void leave_out(struct walk *w, const char *path, const char *why)
{
        cli__error("%s: %s, skipped", path, why);
        if (w->how.skipped)
                w->how.skipped(w->how.arg, path + w->root_len);
}

static void skip(struct walk *w, const char *path, const char *why)
{
        leave_out(w, path, why);
        w->skipped++;
}

static bool is_inside(const struct walk *w, const struct stat *dir, unsigned depth)
{
        for (unsigned i = 0; i <= depth; i++)
                if (w->in[i].dev == dir->st_dev && w->in[i].ino == dir->st_ino)
                        return true;
        return false;
}

static void warn_if_outside(struct walk *w, const char *link)
{
        AUTO_FREE char *real = w->inside ? realpath(link, NULL) : NULL;
        if (!real || str_starts(str_of(real), str_of(w->inside)))
                return;
        cli__error("warning: symbolic links are followed, and %s leads out of the directory to %s; --exclude leaves a link out", link, real);
        w->inside = NULL;
}

static struct err *walk_entry(struct walk *w, const char *path, unsigned depth)
{
        struct stat st;
        const char *below = path + w->root_len;
        if (cli_filter_excludes(w->how.filter, below, false))
                return NULL;
        if (lstat(path, &st) != 0) {
                skip(w, path, strerror(errno));
                return NULL;
        }
        bool link = S_ISLNK(st.st_mode);
        if (link && stat(path, &st) != 0) {
                if (errno == ENOENT)
                        leave_out(w, path, "broken symbolic link");
                else
                        skip(w, path, strerror(errno));
                return NULL;
        }
        if (S_ISREG(st.st_mode)) {
                if (!cli_filter_selects(w->how.filter, below))
                        return NULL;
                if (link)
                        warn_if_outside(w, path);
                w->stop = !w->how.file(w->how.arg, path, below, (uint64_t)st.st_size);
        } else if (!S_ISDIR(st.st_mode)) {
                leave_out(w, path, "neither a file nor a directory");
        } else if (cli_filter_excludes(w->how.filter, below, true)) {
                return NULL;
        } else if (link && !w->how.follow) {
                skip(w, path, "a link to a directory");
        } else if (is_inside(w, &st, depth)) {
                leave_out(w, path, "loop of symbolic links");
        } else {
                if (link)
                        warn_if_outside(w, path);
                return walk_dir(w, path, depth + 1);
        }
        return NULL;
}

static struct err *walk_dir(struct walk *w, const char *dir, unsigned depth)
{
        if (depth > TREE_DEPTH_MAX) {
                skip(w, dir, "nested too deep");
                return NULL;
        }
        struct stat st;
        if (stat(dir, &st) == 0) {
                w->in[depth].dev = st.st_dev;
                w->in[depth].ino = st.st_ino;
        }
        __attribute__((cleanup(names_fini))) struct names names = { NULL, 0, 0 };
        struct err *e = file_each(AT_FDCWD, dir, names_add, &names);
        if (e) {
                if (depth == 0)
                        return err_wrap(e, "%s", dir);
                char text[512];
                skip(w, dir, err_text(e, text, sizeof(text)));
                err_free(e);
                return NULL;
        }
        if (names.n)
                qsort(names.v, names.n, sizeof(*names.v), by_name);
        for (size_t i = 0; i < names.n && !w->stop; i++) {
                AUTO_FREE char *path = cli__join(dir, names.v[i]);
                if (!path)
                        return err_static(ERR_NO_MEMORY);
                TRY(walk_entry(w, path, depth));
        }
        return NULL;
}

struct err *cli__tree_walk(const char *root, const struct cli_walk *how, unsigned *ret_skipped)
{
        size_t n = strlen(root);
        AUTO_FREE char *real = how->follow ? realpath(root, NULL) : NULL, *inside = real ? cli__join(real, "") : NULL;
        struct walk w = { .how = *how, .inside = inside, .root_len = n && root[n - 1] == '/' ? n : n + 1 };
        TRY(walk_dir(&w, root, 0));
        *ret_skipped = w.skipped;
        return NULL;
}
