/* cli/out.c: what the user reads: errors that say what to do, numbers for people, JSON for programs.
 *
 * stdout carries results alone; everything else goes to stderr. A reader of stdout that goes away ends the command quietly. */
#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "cli/keys.h"
#include "cli/priv.h"
#include "meta/bucket.h"
#include "os/clock.h"
#include "s3/when.h"

void cli__error(const char *fmt, ...)
{
        char text[2048];
        va_list ap;
        va_start(ap, fmt);
        vsnprintf(text, sizeof(text), fmt, ap);
        va_end(ap);
        cli__filter(text, strlen(text)); /* also for files: one error is one line */
        fprintf(stderr, "orlop: %s\n", text);
}

const char *cli__field(const json_t *j, const char *key)
{
        const char *v = json_string_value(json_object_get(j, key));
        return v ? v : "";
}

uint64_t cli__number(const json_t *j, const char *key)
{
        const json_t *v = json_object_get(j, key);
        uint64_t n = 0;
        if (json_is_string(v))
                (void)str_u64(json_str(v), &n);
        else if (json_integer_value(v) > 0)
                n = (uint64_t)json_integer_value(v);
        return n;
}

void cli__done(const struct cli *c, const char *name, const char *done)
{
        struct buf b = BUF_INIT;
        struct json_w w;
        if (!c->json) {
                cli__say(c, "%s %s\n", name, done);
                return;
        }
        jw_init(&w, &b, false);
        jw_object(&w, NULL);
        jw_cstr(&w, "name", name);
        jw_cstr(&w, "done", done);
        cli__json_end(&w);
}

void cli__done_as(const struct cli *c, const char *name, const char *done, const char *text)
{
        if (c->json)
                cli__done(c, name, done);
        else
                cli__say(c, "%s: %s\n", name, text);
}

void cli__say(const struct cli *c, const char *fmt, ...)
{
        if (c->json || c->quiet)
                return;
        va_list ap;
        va_start(ap, fmt);
        cli__vprint(stdout, fmt, ap);
        va_end(ap);
}

void cli__would(const struct cli *c, const char *action, const char *from, const char *to)
{
        struct buf b = BUF_INIT;
        struct json_w w;
        if (!c->json) {
                cli__say(c, "%s %s%s%s\n", action, from ? from : "", from ? " to " : "", to);
                return;
        }
        jw_init(&w, &b, false);
        jw_object(&w, NULL);
        jw_cstr(&w, "action", action);
        if (from)
                jw_cstr(&w, "from", from);
        jw_cstr(&w, "to", to);
        cli__json_end(&w);
}

void cli__json_begin(const struct cli *c, struct json_w *w, struct buf *b)
{
        jw_init(w, b, c->tty_out);
        jw_object(w, NULL);
}

void cli__json_end(struct json_w *w)
{
        jw_object_end(w);
        buf_addc(w->b, '\n');
        cli__write_lines(w->b->p, w->b->n);
        buf_fini(w->b);
}

void cli__json_line(const json_t *j)
{
        AUTO_FREE char *line = json_dumps(j, JSON_COMPACT);
        printf("%s\n", line ? line : "");
}

int cli__flush(int code)
{
        bool bad = fflush(stdout) != 0 || ferror(stdout);
        if (!bad)
                return code;
        if (errno != EPIPE)
                cli__error("write to standard output: %s", strerror(errno));
        return code ? code : CLI_FAILED;
}

/* ---- JSON documents as lines of "path  value" ---- */

struct flat {
        char path[512];
        struct str section;
        const enum describe_table *table; /* null: the document is not a set of settings */
        bool all;
};

static bool in_section(const struct flat *f)
{
        struct str path = str_of(f->path);
        return f->section.n == 0 || str_eq(path, f->section) ||
               (str_starts(path, f->section) && (path.p[f->section.n] == '.' || path.p[f->section.n] == '['));
}

const char *cli__access_names(const char *value, struct buf *names)
{
        uint64_t bits;
        if (!str_u64(str_of(value), &bits))
                return value;
        if (bits == ACCESS_ALL || bits == ACCESS_RW || bits == ACCESS_RO)
                return bits == ACCESS_ALL ? "su" : bits == ACCESS_RW ? "rw" : "ro";
        access_text(bits, names);
        return names->n > 0 && !names->bad ? buf_cstr(names) : value;
}

static void print_leaf(struct flat *f, const json_t *j)
{
        struct description d;
        bool unused = f->table && describe_find(*f->table, str_of(f->path), &d) && d.no_effect;
        if (!in_section(f) || (unused && !f->all))
                return;
        AUTO_BUF struct buf b = BUF_INIT;
        if (json_is_string(j)) {
                buf_adds(&b, json_str(j));
        } else {
                struct json_w w;
                jw_init(&w, &b, false);
                jw_json(&w, NULL, j);
        }
        AUTO_BUF struct buf names = BUF_INIT;
        const char *text = buf_cstr(&b);
        if (f->table && *f->table == DESCRIBE_BUCKET && strcmp(f->path, "access") == 0)
                text = cli__access_names(text, &names);
        printf("%-44s  %s%s\n", f->path, text && text[0] ? text : "-", unused ? "  (no effect)" : "");
}

static void print_tree(struct flat *f, const json_t *j)
{
        size_t n = strlen(f->path);
        const char *key;
        json_t *v;
        if (json_is_object(j) && json_object_size(j)) {
                json_object_foreach((json_t *)(uintptr_t)j, key, v)
                {
                        snprintf(f->path + n, sizeof(f->path) - n, "%s%s", n ? "." : "", key);
                        print_tree(f, v);
                        f->path[n] = '\0';
                }
        } else if (json_is_array(j) && json_array_size(j)) {
                for (size_t i = 0; i < json_array_size(j); i++) {
                        snprintf(f->path + n, sizeof(f->path) - n, "[%zu]", i);
                        print_tree(f, json_array_get(j, i));
                        f->path[n] = '\0';
                }
        } else {
                print_leaf(f, j);
        }
}

/* The value at "a.b.c", null if there is none. */
static const json_t *descend(const json_t *j, struct str path)
{
        while (j && path.n) {
                struct str key = str_cut(&path, '.');
                AUTO_FREE char *name = str_dup(key);
                j = name ? json_object_get(j, name) : NULL;
        }
        return j;
}

static int print_document(const struct cli *c, const char *json, const char *section, const enum describe_table *table, bool all)
{
        AUTO_JSON json_t *j = NULL;
        struct err *e = json_parse(str_of(json), SIZE_MAX, &j);
        if (e)
                return cli__fail_err(err_wrap(e, "response of the server"));
        const json_t *part = descend(j, str_of(section));
        if (!part) {
                cli__error("there is no section or key \"%s\"", section);
                return CLI_NOT_FOUND;
        }
        if (c->json) {
                AUTO_BUF struct buf b = BUF_INIT;
                struct json_w w;
                jw_init(&w, &b, c->tty_out);
                jw_json(&w, NULL, part);
                buf_addc(&b, '\n');
                cli__write_lines(b.p, b.n);
                return CLI_OK;
        }
        struct flat f = { .section = str_of(section), .table = table, .all = all || section };
        print_tree(&f, j);
        return CLI_OK;
}

int cli__print_json(const struct cli *c, const char *json, const char *section)
{
        return print_document(c, json, section, NULL, true);
}

int cli__print_settings(const struct cli *c, enum describe_table table, const char *json, const char *section, bool all)
{
        return print_document(c, json, section, &table, all);
}

/* ---- numbers for people ---- */

const char *cli__count(uint64_t n, char buf[static 32])
{
        char digits[24];
        int len = snprintf(digits, sizeof(digits), "%" PRIu64, n);
        char *p = buf;
        for (int i = 0; i < len; i++) {
                if (i && (len - i) % 3 == 0)
                        *p++ = ',';
                *p++ = digits[i];
        }
        *p = '\0';
        return buf;
}

const char *cli__bytes(uint64_t n, char buf[static 32])
{
        static const char *const units[] = { "B", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB" };
        double v = (double)n;
        unsigned u = 0;
        /* 1023.96 would be printed as 1024.0: the next unit reads better. */
        while (v >= 1023.95 && u + 1 < ARRAY_LEN(units)) {
                v /= 1024;
                u++;
        }
        snprintf(buf, 32, u ? "%.1f %s" : "%.0f %s", v, units[u]);
        return buf;
}

const char *cli__elapsed(int64_t ns, char buf[static 32])
{
        double v = (double)ns;
        if (ns < 1000000)
                snprintf(buf, 32, "%.0f us", v / 1e3);
        else if (ns < 1000000000)
                snprintf(buf, 32, "%.*f ms", ns < 10000000 ? 2 : 1, v / 1e6);
        else if (ns < 60000000000)
                snprintf(buf, 32, "%.1f s", v / 1e9);
        else
                snprintf(buf, 32, "%" PRId64 "m%02" PRId64 "s", ns / 60000000000, ns / 1000000000 % 60);
        return buf;
}

const char *cli__when(int64_t wall_ns, char buf[static 32])
{
        time_t t = (time_t)(wall_ns / 1000000000);
        struct tm tm;
        if (wall_ns <= 0 || !gmtime_r(&t, &tm) || !strftime(buf, 32, "%Y-%m-%dT%H:%M:%SZ", &tm))
                snprintf(buf, 32, "-");
        return buf;
}

int64_t cli__when_s(const char *text)
{
        int64_t ns;
        return s3_when_iso(str_of(text), &ns) ? ns / NS_PER_SEC : 0;
}

bool cli__confirm(const char *question)
{
        char line[16];
        if (!isatty(STDIN_FILENO))
                return false;
        fprintf(stderr, "%s [y/N] ", question);
        return fgets(line, sizeof(line), stdin) && tolower((unsigned char)line[0]) == 'y';
}

/* ---- URIs of the command line ---- */

int cli__uri(const char *text, struct cli_uri *ret)
{
        struct orlop_error e;
        if (orlop_uri_parse(text, &ret->bucket, ret->object, &e)) {
                cli__error("%s", e.message);
                return CLI_USAGE;
        }
        if (ret->bucket.name[0])
                return 0;
        cli__error("\"%s\" names no bucket: expected ais://BUCKET or ais://BUCKET/OBJECT", text);
        return CLI_USAGE;
}

int cli__uri_object(const char *text, struct cli_uri *ret)
{
        int code = cli__uri(text, ret);
        if (!code && !ret->object[0]) {
                cli__error("\"%s\" names no object: expected ais://BUCKET/OBJECT", text);
                code = CLI_USAGE;
        }
        return code;
}

int cli__uri_bucket(const char *text, struct cli_uri *ret)
{
        int code = cli__uri(text, ret);
        if (!code && ret->object[0]) {
                cli__error("\"%s\" names an object: expected a bucket, ais://BUCKET", text);
                code = CLI_USAGE;
        }
        return code;
}

bool cli__same_bucket(const struct orlop_bucket *a, const struct orlop_bucket *b)
{
        return strcmp(a->name, b->name) == 0 && strcmp(a->provider, b->provider) == 0 && strcmp(a->namespace_, b->namespace_) == 0;
}
