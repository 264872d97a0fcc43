/* cli/download.c: one object into a file or to stdout, compared with its checksum on the way (liborlop does that).
 *
 * A file appears under its name only when it is whole: bytes go to a temporary name beside it first, removed when something fails. */
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "cli/ahead.h"
#include "cli/output.h"
#include "cli/priv.h"
#include "cli/settings.h"
#include "os/clock.h"
#include "os/file.h"

struct sink {
        struct cli_work *work;
        int fd;
        bool main_thread;
        int failed;         /* errno of a failed write */
        bool add_total;
};

static bool sink_write(void *arg, const void *p, size_t n)
{
        struct sink *s = arg;
        const char *pos = p;
        while (n > 0) {
                if (cli__interrupted())
                        return false;
                ssize_t w = write(s->fd, pos, n);
                if (w < 0 && errno == EINTR)
                        continue;
                if (w < 0) {
                        s->failed = errno;
                        return false;
                }
                pos += w;
                n -= (size_t)w;
                atomic_fetch_add(&s->work->progress.bytes, (uint64_t)w);
        }
        if (s->main_thread)
                cli__progress_tick(&s->work->progress);
        return true;
}

static bool sink_info(void *arg, const struct orlop_info *info, uint64_t length)
{
        struct sink *s = arg;
        (void)info;
        if (s->add_total)
                atomic_fetch_add(&s->work->progress.bytes_total, length);
        return true;
}

static bool stop_at_first(void *arg, const struct orlop_entry *e)
{
        (void)e;
        *(bool *)arg = true;
        return false;
}

/* Whether objects lie below the name; says so then. */
static bool is_directory(struct cli_work *w, const struct orlop_bucket *b, const char *object)
{
        AUTO_FREE char *below = cli__join(object, "");
        char uri[ORLOP_OBJECT_MAX + 256];
        bool found = false;
        if (below)
                (void)!orlop_list(w->cli->h, b, below, NULL, ORLOP_LIST_RECURSIVE, stop_at_first, &found, NULL);
        if (found)
                cli__error("%s is a directory: use -r to read all objects below it",
                           orlop_uri_text(b, object, uri, sizeof(uri)));
        return found;
}

static int get_failed(const struct sink *s, const struct orlop_error *e, const struct orlop_bucket *b, const char *object, const char *path)
{
        char uri[ORLOP_OBJECT_MAX + 256];
        orlop_uri_text(b, object, uri, sizeof(uri));
        if (s->failed == EPIPE)
                return CLI_FAILED; /* the reader has enough */
        if (s->failed) {
                cli__error("get %s: write %s: %s", uri, path, strerror(s->failed));
                return CLI_FAILED;
        }
        if (e->code == ORLOP_NOT_FOUND && !strstr(e->tcode, "Bck") && is_directory(s->work, b, object))
                return CLI_NOT_FOUND;
        return cli__fail(e, "get %s", uri);
}

void cli__etl_query(const struct cli *c, struct buf *query)
{
        struct str rest = str_of(c->etl);
        buf_adds(query, STR("&etl_name="));
        buf_add_percent(query, str_cut(&rest, ','), false);
        buf_adds(query, STR("&etl_pipeline="));
        buf_add_percent(query, rest, false);
        buf_adds(query, STR("&etl_args="));
        buf_add_percent(query, str_of(c->etl_args), false);
}

/* A result has no checksum and no ranges, so it is one plain request. */
static int get_transformed(struct sink *s, const struct orlop_get_options *o, const struct orlop_bucket *b, const char *object, const char *path)
{
        AUTO_TARGET struct cli_target t = { .path = "" };
        AUTO_BUF struct buf url = BUF_INIT;
        struct orlop_error error;
        const struct cli *c = s->work->cli;
        if (o->offset != 0 || o->length != 0 || !c->etl || !c->etl[0]) {
                cli__error("%s", c->etl && c->etl[0] ? "--etl cannot be combined with --range" : "--etl requires the name of an ETL");
                return CLI_USAGE;
        }
        cli__target_of("objects", b, "", NULL, &t);
        if (o->archive_path)
                cli__target_add(&t, "archpath", o->archive_path);
        cli__etl_query(c, &t.query);
        buf_printf(&url, "%s/", t.path);
        buf_add_percent(&url, str_of(object), true);
        const struct orlop_call call = { .method = "GET", .path = buf_cstr(&url), .query = buf_cstr(&t.query) };
        if (!call.path || !call.query)
                return cli__fail_err(err_static(ERR_NO_MEMORY));
        return orlop_call_stream(c->h, &call, NULL, sink_write, s, &error) ? get_failed(s, &error, b, object, path) : CLI_OK;
}

static int get_into(struct sink *s, const struct orlop_get_options *how, const struct orlop_bucket *b, const char *object, const char *path)
{
        struct orlop_get_options o = how ? *how : (struct orlop_get_options){ 0 };
        struct orlop_error error;
        if (s->work->cli->etl || s->work->cli->etl_args)
                return get_transformed(s, &o, b, object, path);
        o.on_info = sink_info;
        return orlop_get(s->work->cli->h, b, object, &o, sink_write, s, NULL, &error) ? get_failed(s, &error, b, object, path) : CLI_OK;
}

static int write_fetched(struct sink *s, const struct cli_fetched *f, const struct orlop_bucket *b, const char *object)
{
        atomic_fetch_add(&s->work->progress.bytes_total, f->data.n);
        bool written = sink_write(s, f->data.p, f->data.n);
        if (!written && !s->failed)
                return CLI_INTERRUPTED;
        return written && !f->code ? CLI_OK : get_failed(s, &f->error, b, object, "standard output");
}

int cli__get_stdout(struct cli_work *w, const struct orlop_get_options *o, const struct orlop_bucket *b, const char *object,
                    const struct cli_fetched *fetched)
{
        struct sink s = { .work = w, .fd = STDOUT_FILENO, .main_thread = true, .add_total = true };
        int64_t start = clock_mono_ns();
        fflush(stdout);
        atomic_store(&w->progress.scanning, false);
        atomic_fetch_add(&w->progress.total, 1);
        int code = fetched ? write_fetched(&s, fetched, b, object) : get_into(&s, o, b, object, "standard output");
        cli__work_done(w, code == CLI_OK, start);
        return code;
}

/* Without options, a listing has named the object, and the user has not named the file. */
static int get_new_file(struct cli_work *w, const struct orlop_get_options *o, const struct orlop_bucket *b, const char *object, const char *path)
{
        AUTO_OUTPUT struct cli_output out = { .fd = -1 };
        if (o != NULL ? cli__is_dir(path) : cli_output_is_special(path)) {
                char uri[ORLOP_OBJECT_MAX + 256];
                if (o != NULL && is_directory(w, b, object))
                        return CLI_NOT_FOUND;
                cli__error("get %s: %s is %s", orlop_uri_text(b, object, uri, sizeof(uri)), path,
                           cli__is_dir(path) ? "a directory" : "not a regular file");
                return CLI_FAILED;
        }
        struct err *e = cli_output_begin(&out, path);
        struct sink s = { .work = w, .fd = out.fd, .add_total = o != NULL };
        int code = e ? CLI_FAILED : get_into(&s, o, b, object, path);
        if (!code)
                e = cli_output_commit(&out, w->durable);
        if (e)
                (void)cli__fail_err(e);
        return e ? CLI_FAILED : code;
}

int cli__get_file(struct cli_work *w, const struct orlop_get_options *o, const struct orlop_bucket *b, const char *object, const char *path)
{
        int64_t start = clock_mono_ns();
        char uri[ORLOP_OBJECT_MAX + 256];
        struct err *e = cli__make_parents(path);
        if (e != NULL)
                e = err_wrap(e, err_code(e) == ERR_EXISTS ? "get %s: a file has the name of its directory" : "get %s",
                             orlop_uri_text(b, object, uri, sizeof(uri)));
        int code = e ? cli__fail_err(e) : get_new_file(w, o, b, object, path);
        cli__work_done(w, code == CLI_OK, start);
        return code;
}
