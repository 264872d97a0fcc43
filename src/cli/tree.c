/* cli/tree.c: walking a local directory, in order of names.
 *
 * A link that leads back to where the walk came from is never followed, because the walk would not end.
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
        const char *inside; /* the root without links, and a "/"; null if no link to a directory is followed */
        bool is_check;      /* the walk only looks for a link to a directory outside of the root, and prints nothing */
        bool has_warned;    /* of a link to a file outside of the root */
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

static struct err *names_add_unless_file(void *arg, const char *name, unsigned char type)
{
        return type == DT_REG ? NULL : names_add(arg, name, type);
}

static struct err *walk_dir(struct walk *w, const char *dir, unsigned depth);

static void leave_out(struct walk *w, const char *path, const char *why)
{
        if (!w->is_check)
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

static bool is_below_root(const struct walk *w, const char *real)
{
        AUTO_FREE char *folder = real ? cli__join(real, "") : NULL;
        return folder && w->inside && str_starts(str_of(folder), str_of(w->inside));
}

static void warn_if_outside(struct walk *w, const char *link)
{
        AUTO_FREE char *real = w->inside && !w->has_warned ? realpath(link, NULL) : NULL;
        if (!real || w->how.links == CLI_LINKS_ALL || is_below_root(w, real))
                return;
        cli__error("warning: symbolic links to files are followed, and %s leads out of the directory to %s; --exclude leaves a link out", link, real);
        w->has_warned = true;
}

static struct err *walk_link(struct walk *w, const char *link, unsigned depth)
{
        AUTO_FREE char *real = realpath(link, NULL);
        if (w->how.links == CLI_LINKS_ALL || is_below_root(w, real))
                return walk_dir(w, link, depth + 1);
        if (w->is_check)
                return err_new(ERR_CONFLICT, "nothing was uploaded, because %s is a link to the directory %s outside of the source: "
                                             "use --follow-links or --skip-links", link, real ? real : "");
        (w->how.links == CLI_LINKS_SKIP ? leave_out : skip)(w, link, "a link to a directory outside of the source");
        return NULL;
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
                if (w->is_check || !cli_filter_selects(w->how.filter, below))
                        return NULL;
                if (link)
                        warn_if_outside(w, path);
                w->stop = !w->how.file(w->how.arg, path, below, (uint64_t)st.st_size);
        } else if (!S_ISDIR(st.st_mode)) {
                leave_out(w, path, "neither a file nor a directory");
        } else if (cli_filter_excludes(w->how.filter, below, true)) {
                return NULL;
        } else if (link && w->how.links == CLI_LINKS_NONE) {
                skip(w, path, "a link to a directory");
        } else if (is_inside(w, &st, depth)) {
                leave_out(w, path, "loop of symbolic links");
        } else {
                return link ? walk_link(w, path, depth) : walk_dir(w, path, depth + 1);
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
        struct err *e = file_each(AT_FDCWD, dir, w->is_check ? names_add_unless_file : names_add, &names);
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

static struct err *walk_root(struct walk *w, const char *root)
{
        size_t n = strlen(root);
        AUTO_FREE char *real = w->how.links != CLI_LINKS_NONE ? realpath(root, NULL) : NULL, *inside = real ? cli__join(real, "") : NULL;
        w->inside = inside;
        w->root_len = n && root[n - 1] == '/' ? n : n + 1;
        return walk_dir(w, root, 0);
}

struct err *cli__tree_walk(const char *root, const struct cli_walk *how, unsigned *ret_skipped)
{
        struct walk w = { .how = *how };
        TRY(walk_root(&w, root));
        *ret_skipped = w.skipped;
        return NULL;
}

enum cli_links cli__links_of(const struct cli_args *a)
{
        return cli_has(a, "follow-links") ? CLI_LINKS_ALL : cli_has(a, "skip-links") ? CLI_LINKS_SKIP : CLI_LINKS_INSIDE;
}

int cli__check_links(const struct cli *c, const struct cli_args *a, const char *source)
{
        struct walk w = { .how = { .links = cli__links_of(a), .filter = &c->filter }, .is_check = true };
        if (cli_has(a, "follow-links") && cli_has(a, "skip-links"))
                return cli__usage(a, err_new(ERR_INVALID, "--follow-links cannot be combined with --skip-links"));
        if (w.how.links != CLI_LINKS_INSIDE || !cli__is_dir(source))
                return CLI_OK;
        struct err *e = walk_root(&w, source);
        if (err_code(e) == ERR_CONFLICT)
                return cli__fail_err(e);
        err_free(e); /* the upload reports a directory that cannot be read */
        return CLI_OK;
}
