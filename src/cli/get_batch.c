/* cli/get_batch.c: get-batch: many objects of a bucket, or members of its archives, by one request into one archive, in the order in which they are named.
 *
 * The archive grows beside its final name and gets it when it is whole. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/text.h"
#include "cli/output.h"
#include "cli/priv.h"
#include "cli/settings.h"
#include "os/file.h"

struct names {
        struct orlop_item *items;
        size_t n, cap;
};

static bool add(struct names *l, const char *object, const char *member)
{
        if (l->n == l->cap) {
                size_t cap = MAX(2 * l->cap, (size_t)64);
                struct orlop_item *more = realloc(l->items, cap * sizeof(*more));
                if (!more)
                        return false;
                l->items = more;
                l->cap = cap;
        }
        l->items[l->n++] = (struct orlop_item){ .object = object, .member = member };
        return true;
}

/* Behind a cell stands a separator, a quote, a line's end, or a byte that the buffer has to
 * spare. */
static const char *end_text(struct str cell)
{
        char *p = (char *)(uintptr_t)cell.p;
        p[cell.n] = '\0';
        return p;
}

/* One name a line, a tab before the path of a member. The text is kept in b, or in room. */
static struct err *read_names(const char *path, struct buf *b, struct buf *room, struct names *l)
{
        struct str rest, line;
        bool in = strcmp(path, "-") == 0;
        FILE *f = in ? stdin : fopen(path, "re");
        if (!f)
                return err_sys(errno, "%s", path);
        for (size_t got = 1; got > 0; b->n += got) {
                char *p = buf_reserve(b, 65536);
                got = p ? fread(p, 1, 65536, f) : 0;
        }
        bool failed = ferror(f);
        if (!in)
                fclose(f);
        if (failed)
                return err_new(ERR_IO, "%s cannot be read", path);
        TRY(buf_err(b));
        TRY_WRAP(text_plain(buf_str(b), room, &rest), "%s", path);
        while (text_line(&rest, &line)) {
                struct str object = text_cell(&line, '\t'), member = text_cell(&line, '\t');
                if (object.n > 0 &&
                    !add(l, end_text(object), member.n > 0 ? end_text(member) : NULL))
                        return err_static(ERR_NO_MEMORY);
        }
        return NULL;
}

struct sink {
        int fd;
        struct err *failed;
};

static bool to_file(void *arg, const void *p, size_t n)
{
        struct sink *s = arg;
        s->failed = file_write_full(s->fd, p, n);
        return !s->failed && !cli__interrupted();
}

static const char *format_of(const struct cli_args *a, const char *path)
{
        static const char *const all[] = { ".tgz", ".tar.gz", ".tar.lz4", ".zip" };
        const char *said = cli_opt(a, "format");
        for (size_t i = 0; !said && i < ARRAY_LEN(all); i++)
                if (str_ends(str_of(path), str_of(all[i])))
                        said = all[i];
        return said;
}

static int fetch(struct cli *c, const struct cli_args *a, const struct cli_uri *u, const struct names *l, const char *path)
{
        bool out = strcmp(path, "-") == 0;
        AUTO_OUTPUT struct cli_output file = { .fd = -1 };
        struct orlop_error error;
        struct err *e = out ? NULL : cli_output_begin(&file, path);
        if (e)
                return cli__fail_err(e);
        struct sink s = { .fd = out ? STDOUT_FILENO : file.fd };
        if (orlop_batch_archive_through(c->h, &u->bucket, l->items, l->n, format_of(a, path), cli_has(a, "missing-ok"), c->etl, c->etl_args,
                                        to_file, &s, &error))
                return s.failed ? cli__fail_err(err_wrap(s.failed, "%s", path)) : cli__fail(&error, "get-batch from bucket %s", u->bucket.name);
        e = cli_output_commit(&file, false);
        return e ? cli__fail_err(e) : CLI_OK;
}

static void tell(const struct cli *c, size_t n, const char *path)
{
        struct buf b = BUF_INIT;
        struct json_w w;
        if (!c->json) {
                cli__say(c, "%zu objects in %s\n", n, path);
                return;
        }
        cli__json_begin(c, &w, &b);
        jw_uint(&w, "objects", n);
        jw_cstr(&w, "file", path);
        cli__json_end(&w);
}

int cli__run_get_batch(struct cli *c, const struct cli_args *a)
{
        AUTO_BUF struct buf text = BUF_INIT, room = BUF_INIT;
        struct names l = { .n = 0 };
        struct cli_uri u;
        const char *from = cli_opt(a, "from");
        int code = cli__uri_bucket(a->pos[0], &u);
        struct err *e = !code && from ? read_names(from, &text, &room, &l) : NULL;
        for (unsigned i = 2; !code && !e && i < a->npos; i++)
                if (!add(&l, a->pos[i], NULL))
                        e = err_static(ERR_NO_MEMORY);
        if (!code && !e && l.n == 0)
                code = cli__usage(a, err_new(ERR_INVALID, "no object names: give them as arguments or with --from"));
        if (!code && !e && (c->etl ? c->etl[0] == '\0' : c->etl_args != NULL))
                e = err_new(ERR_INVALID, "--etl requires the name of an ETL");
        if (e)
                code = cli__fail_err(e);
        for (size_t i = 0; !code && c->dry && i < l.n; i++)
                cli__would(c, "pack", l.items[i].object, a->pos[1]);
        if (!code && !c->dry)
                code = fetch(c, a, &u, &l, a->pos[1]);
        if (!code && !c->dry && strcmp(a->pos[1], "-") != 0)
                tell(c, l.n, a->pos[1]);
        free(l.items);
        return code;
}
