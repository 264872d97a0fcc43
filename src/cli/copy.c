/* cli/copy.c: put, get, cp, mv and cat: which bytes go where. Each is a producer that names pairs, and workers that move them. */
#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#include "base/pattern.h"
#include "cli/ahead.h"
#include "cli/guard.h"
#include "cli/output.h"
#include "cli/priv.h"
#include "cli/rights.h"
#include "cli/upload_pages.h"
#include "client/folder.h"
#include "os/clock.h"
#include "os/file.h"

#define CAT_AHEAD 16u                     /* objects */
#define CAT_AHEAD_BYTES ((size_t)4 << 20) /* of each */

/* What the sources of one command share. */
struct transfer {
        const struct cli_args *args;
        bool remove;    /* mv */
        bool several;   /* sources: the destination is a directory, and their names can clash */
        json_t *claims; /* see cli__claim() */
        json_t *planned; /* see cli__plan_path() */
        const struct cli_fetched *fetched; /* cat: the object, if it was read ahead */
};

/* A step of a dry run. */
static bool would(struct cli_work *w, const struct transfer *t, const char *from, const char *to)
{
        cli__would(w->cli, t->remove ? "move" : "copy", from, to);
        cli__work_done(w, true, clock_mono_ns());
        return !cli__interrupted();
}

/* Counts the object as failed if the user lacks this permission for it. */
static bool has_right(struct cli_work *w, struct cli_rights *known, const char *permission,
                      const struct orlop_bucket *b, const char *object)
{
        bool permitted = !cli__check_right(w->cli, known, permission, b, object);
        if (!permitted)
                cli__work_refused(w);
        return permitted;
}

/* A copy that was counted as done is a failed move if its source stays. `code` is the result of the removal. */
static int count_removal(struct cli_work *w, int code)
{
        if (code == CLI_OK)
                return CLI_OK;
        atomic_fetch_sub(&w->progress.done, 1);
        atomic_fetch_add(&w->progress.failed, 1);
        return CLI_PARTIAL;
}

/* A move to the name of a folder goes into that folder. Otherwise, each move would replace the previous one. */
static int enter_folder(const struct cli *c, const struct transfer *t, struct cli_uri *to)
{
        bool folder = false;
        int code = t->remove && !t->several ? cli__is_folder(c, to, &folder) : CLI_OK;
        if (folder)
                memcpy(to->object + strlen(to->object), "/", 2);
        return code;
}

/* ---- uploads ---- */

struct upload {
        struct cli *cli;
        struct cli_work work;
        struct cli_put_how how;
        struct cli_uploads files;
        struct cli_uri to;
        const char *prefix; /* of the objects of this source */
        struct transfer t;
        struct cli_rights writes;
};

static bool is_unchanged(const char *path, const struct stat *before)
{
        struct stat now;
        return stat(path, &now) == 0 && now.st_ino == before->st_ino && now.st_size == before->st_size &&
               now.st_mtim.tv_sec == before->st_mtim.tv_sec && now.st_mtim.tv_nsec == before->st_mtim.tv_nsec;
}

static int remove_uploaded(struct cli_work *w, const char *path, const struct stat *before, int code)
{
        const struct upload *u = w->arg;
        if (code || !u->t.remove)
                return code;
        if (!before || !is_unchanged(path, before)) {
                cli__error("%s was not deleted, because it changed during the upload", path);
                return count_removal(w, CLI_FAILED);
        }
        if (unlink(path) != 0) {
                cli__error("%s is stored but could not be removed", path);
                return count_removal(w, CLI_FAILED);
        }
        return CLI_OK;
}

static int upload_item(struct cli_work *w, struct cli_item *item)
{
        struct upload *u = w->arg;
        if (item->shared)
                return cli__put_part(w, item);
        return cli__interrupted() ? CLI_INTERRUPTED
                                  : cli__uploads_add(&u->files, item->from, item->to, item->size);
}

/* Queues one file, in parts when it is large. */
static bool upload_add(struct upload *u, const char *path, const char *object, uint64_t size)
{
        if (strlen(object) > ORLOP_OBJECT_MAX) {
                cli__error("%s: object names have at most %d bytes, skipped", path, ORLOP_OBJECT_MAX);
                cli__work_refused(&u->work);
                return true;
        }
        char uri[ORLOP_OBJECT_MAX + 256];
        orlop_uri_text(&u->to.bucket, object, uri, sizeof(uri));
        if (u->t.several && !cli__claim(&u->work, u->t.claims, path, uri))
                return true;
        if (u->cli->dry && !has_right(&u->work, &u->writes, "PUT", &u->to.bucket, object))
                return !cli__interrupted();
        if (u->cli->dry)
                return would(&u->work, &u->t, path, uri);
        atomic_fetch_add(&u->work.progress.total, 1);
        atomic_fetch_add(&u->work.progress.bytes_total, size);
        if (size > u->how.part_above && !u->t.remove) {
                int none = CLI_OK, code = cli__put_parts(&u->work, &u->how, path, size, &u->to.bucket, object);
                if (code)
                        atomic_compare_exchange_strong(&u->work.worst, &none, code);
                return !cli__interrupted();
        }
        struct cli_item item = { .from = (char *)(uintptr_t)path, .to = (char *)(uintptr_t)object, .size = size };
        return cli__work_add(&u->work, &item);
}

static bool upload_found(void *arg, const char *path, const char *below, uint64_t size)
{
        struct upload *u = arg;
        AUTO_FREE char *object = cli__join(u->prefix, below);
        return object && upload_add(u, path, object, size);
}

/* One source of the command line. Returns an exit code for what cannot even start. */
static int upload_source(struct upload *u, const char *source, bool recursive)
{
        struct stat st;
        const char *object = u->to.object;
        size_t n = strlen(object);
        bool into = !n || object[n - 1] == '/' || u->t.several;
        if (strcmp(source, "-") == 0) {
                if (into) {
                        cli__error("standard input requires an object name: ais://BUCKET/OBJECT");
                        return CLI_USAGE;
                }
                if (u->cli->dry)
                        return upload_add(u, source, object, 0) ? CLI_OK : CLI_INTERRUPTED;
                atomic_fetch_add(&u->work.progress.total, 1);
                return cli__put_stdin(&u->work, &u->how, &u->to.bucket, object);
        }
        if (stat(source, &st) != 0) {
                cli__error("%s: no such file or directory", source);
                return CLI_NOT_FOUND;
        }
        if (S_ISDIR(st.st_mode)) {
                if (!recursive) {
                        cli__error("%s is a directory: use -r to store all files below it", source);
                        return CLI_USAGE;
                }
                unsigned skipped = 0;
                u->prefix = object;
                const struct cli_walk walk = { .links = u->t.remove ? CLI_LINKS_NONE : cli__links_of(u->t.args),
                                               .filter = &u->cli->filter, .file = upload_found, .arg = u };
                struct err *e = cli__tree_walk(source, &walk, &skipped);
                if (e)
                        return cli__fail_err(e);
                return skipped ? CLI_FAILED : CLI_OK;
        }
        AUTO_FREE char *name = cli__join(into ? object : "", into ? cli__basename(source) : object);
        if (!name)
                return cli__fail_err(err_static(ERR_NO_MEMORY));
        if (cli_filter_selects(&u->cli->filter, cli__basename(source)))
                upload_add(u, source, name, (uint64_t)st.st_size);
        return CLI_OK;
}

/* Files, directories or "-" to the URI in the last argument. */
static int upload(struct cli *c, const struct cli_args *a, bool remove)
{
        AUTO_JSON json_t *claims = json_object();
        unsigned n = a->npos - 1;
        AUTO_ARENA struct arena arena;
        arena_init(&arena, 2048, 0);
        unsigned jobs;
        AUTO_FREE struct upload *u = calloc(1, sizeof(*u));
        if (!u)
                return cli__fail_err(err_static(ERR_NO_MEMORY));
        *u = (struct upload){ .cli = c, .t = { a, remove, n > 1, claims, NULL, NULL } };
        int code = cli__uri(a->pos[n], &u->to);
        for (unsigned i = 0; !code && !remove && cli_has(a, "recursive") && i < n; i++)
                code = cli__check_links(c, a, a->pos[i]);
        if (!code)
                code = cli__check_dry_bucket(c, &u->to.bucket);
        if (!code)
                code = enter_folder(c, &u->t, &u->to);
        if (code)
                return code;
        struct err *e = cli__put_how(a, &arena, &u->how);
        if (!e)
                e = cli__jobs(a, &jobs);
        if (e)
                return cli__usage(a, e);
        e = cli__work_start(&u->work, c, a, jobs, upload_item, u);
        if (e)
                return cli__fail_err(e);
        cli__uploads_begin(&u->files, &u->work, &u->how, &u->to.bucket, remove_uploaded);
        for (unsigned i = 0; i < n && !cli__interrupted(); i++) {
                int none = CLI_OK;
                code = upload_source(u, a->pos[i], cli_has(a, "recursive"));
                if (code)
                        atomic_compare_exchange_strong(&u->work.worst, &none, code);
        }
        cli__uploads_end(&u->files, jobs);
        code = cli__work_finish(&u->work);
        if (atomic_load(&u->work.progress.done) || atomic_load(&u->work.progress.failed) || !code)
                cli__work_summary(&u->work, c->command);
        return code;
}

/* ---- downloads ---- */

struct download {
        struct cli *cli;
        struct cli_work work;
        struct cli_uri from;
        const char *dest;
        const struct orlop_get_options *options; /* null: whole objects */
        char pattern[ORLOP_OBJECT_MAX + 1]; /* only names that fit it; "": all */
        size_t cut; /* bytes of a name that are not part of the local path */
        struct transfer t;
        bool found;  /* the listing had a name */
        bool folder; /* -r takes only the object and the folder of this name */
        struct cli_selection selection;
        json_t *squeezed; /* as keys, the local paths of names with empty elements; null: none yet */
        bool (*add)(struct download *d, const struct orlop_entry *e);
};

static void note(struct download *d, int code)
{
        int none = CLI_OK;
        if (code)
                atomic_compare_exchange_strong(&d->work.worst, &none, code);
}

/* A move notes the version of its source before it copies, and deletes only that version. */
static int note_source(struct download *d, const char *object, struct orlop_info *ret)
{
        struct orlop_error e;
        char uri[ORLOP_OBJECT_MAX + 256];
        if (!d->t.remove || !orlop_head(d->cli->h, &d->from.bucket, object, ret, &e))
                return CLI_OK;
        return cli__fail(&e, "move %s", orlop_uri_text(&d->from.bucket, object, uri, sizeof(uri)));
}

static int remove_source(struct download *d, const char *object, const struct orlop_info *copied)
{
        struct orlop_error e;
        char uri[ORLOP_OBJECT_MAX + 256];
        if (!orlop_remove_if(d->cli->h, &d->from.bucket, object, copied->etag, &e) ||
            e.code == ORLOP_NOT_FOUND)
                return CLI_OK;
        orlop_uri_text(&d->from.bucket, object, uri, sizeof(uri));
        if (e.status != 412)
                return cli__fail(&e, "%s was copied, but not deleted", uri);
        cli__error("%s was not deleted, because it changed during the move", uri);
        return CLI_FAILED;
}

static int download_item(struct cli_work *w, struct cli_item *item)
{
        struct download *d = w->arg;
        if (cli__interrupted())
                return CLI_INTERRUPTED;
        struct orlop_info source;
        int code = note_source(d, item->from, &source);
        if (code) {
                cli__work_done(w, false, clock_mono_ns());
                return code;
        }
        code = cli__get_file(w, d->options, &d->from.bucket, item->from, item->to);
        return !code && d->t.remove ? count_removal(w, remove_source(d, item->from, &source)) : code;
}

static int download_to_stdout(struct download *d, const struct orlop_get_options *o)
{
        struct orlop_info source;
        int code = note_source(d, d->from.object, &source);
        if (!code)
                code = cli__get_stdout(&d->work, o, &d->from.bucket, d->from.object, d->t.fetched);
        return !code && d->t.remove ? remove_source(d, d->from.object, &source) : code;
}

static bool found_entry(void *arg, const struct orlop_entry *e)
{
        struct download *d = arg;
        if (e->dir || (d->pattern[0] && !pattern_match(str_of(d->pattern), str_of(e->name))))
                return true;
        if (d->folder && !cli__in_folder(d->from.object, e->name, &d->selection))
                return !cli__interrupted();
        d->found = true;
        if (!cli_filter_selects(&d->cli->filter, cli_prefix_relative(d->from.object, e->name)))
                return !cli__interrupted();
        atomic_fetch_add(&d->work.progress.total, 1);
        atomic_fetch_add(&d->work.progress.bytes_total, e->size);
        return d->add(d, e);
}

/* S3's clients keep an empty object for a folder: here it is one. */
static int make_folder(struct download *d, const struct orlop_entry *e, const char *path)
{
        int64_t start = clock_mono_ns();
        struct err *bad = e->size > 0 ? err_new(ERR_UNSUPPORTED,
                                                "\"%s\" has a folder's name and %" PRIu64 " bytes",
                                                e->name, e->size)
                                      : file_mkdir_all(path, 0777);
        struct orlop_info marker = { .size = 0 };
        int code = bad ? cli__fail_err(bad) : note_source(d, e->name, &marker);
        if (!code && marker.size > 0)
                code = cli__fail_err(err_new(ERR_CONFLICT, "\"%s\" is no longer empty", e->name));
        if (!code && d->t.remove)
                code = remove_source(d, e->name, &marker);
        cli__work_done(&d->work, code == CLI_OK, start);
        return code;
}

/* Whether another object has this file. An object without empty elements in its name always gets its own. */
static bool is_taken(struct download *d, const char *name, const char *file)
{
        char twin[ORLOP_OBJECT_MAX + 1];
        struct orlop_info info;
        struct orlop_error e;
        if (strcmp(name + d->cut, file) == 0)
                return false;
        snprintf(twin, sizeof(twin), "%.*s%s", (int)d->cut, name, file);
        if (!orlop_head(d->cli->h, &d->from.bucket, twin, &info, &e) || e.code != ORLOP_NOT_FOUND)
                return true;
        AUTO_FREE char *path = cli__join(d->dest, file);
        if (d->t.remove && (!path || access(path, F_OK) == 0)) /* the other object may have been moved already */
                return true;
        if (!d->squeezed)
                d->squeezed = json_object();
        return json_object_get(d->squeezed, file) || json_object_set_new_nocheck(d->squeezed, file, json_true()) != 0;
}

static bool would_change(struct download *d, const char *object, const char *path)
{
        struct stat st;
        struct orlop_info info;
        return stat(path, &st) == 0 && (!S_ISREG(st.st_mode) || orlop_head(d->cli->h, &d->from.bucket, object, &info, NULL) ||
                                        info.size != (uint64_t)st.st_size || !cli__file_has(path, info.cksum_type, info.cksum_value));
}

/* Links in the destination can lead two paths to one file. A plain download claims only the paths that go through a link,
 * so that its memory does not grow with the number of objects. */
static bool claim_file(struct download *d, const char *object, const char *uri, const char *path)
{
        bool all = d->t.several || d->t.remove;
        AUTO_FREE char *top = cli__join(d->dest, ""), *root = top ? cli__real_place(top) : NULL;
        AUTO_FREE char *real = cli__real_place(path);
        const char *why = real ? NULL : errno == ENOTDIR ? "a file has the name of its directory" : strerror(errno);
        if (real && root && !str_starts(str_of(real), str_of(root))) {
                if (would_change(d, object, real))
                        why = "a link leads to an existing file outside the destination (to replace it, name its directory)";
        } else if (real && root && !all) {
                char twin[2 * ORLOP_OBJECT_MAX];
                struct orlop_info info;
                if (strcmp(real + strlen(root), path + strlen(top)) == 0)
                        return true;
                snprintf(twin, sizeof(twin), "%.*s%s", (int)d->cut, d->from.object, real + strlen(root));
                if (orlop_head(d->cli->h, &d->from.bucket, twin, &info, NULL) != ORLOP_NOT_FOUND)
                        why = "a link leads to the file of another object";
        }
        if (!why)
                return cli__claim(&d->work, d->t.claims, uri, real);
        cli__error("get %s: %s: %s, skipped", uri, why, path);
        cli__work_refused(&d->work);
        return false;
}

static bool download_queue(struct download *d, const struct cli_item *item)
{
        char uri[ORLOP_OBJECT_MAX + 256];
        orlop_uri_text(&d->from.bucket, item->from, uri, sizeof(uri));
        if ((d->t.several || d->found) && cli__basename(item->to)[0] && !claim_file(d, item->from, uri, item->to))
                return true;
        if (d->cli->dry && !cli__plan_path(d->t.planned, item->to)) {
                cli__work_refused(&d->work);
                return true;
        }
        return d->cli->dry ? would(&d->work, &d->t, uri, item->to) : cli__work_add(&d->work, item);
}

/* A dry run fails for a missing object, as the real one would. */
static int check_named(struct download *d)
{
        struct orlop_info info;
        struct orlop_error e;
        return d->cli->dry && orlop_head(d->cli->h, &d->from.bucket, d->from.object, &info, &e) ? cli__fail(&e, "%s", d->from.object) : CLI_OK;
}

static bool download_add(struct download *d, const struct orlop_entry *e)
{
        AUTO_FREE char *below = cli__file_name(e->name + MIN(d->cut, strlen(e->name)));
        if (!below) {
                note(d, cli__fail_err(err_static(ERR_NO_MEMORY)));
                return false;
        }
        bool folder = str_ends(str_of(e->name), STR("/"));
        if (!cli__is_below(below) || (!folder && below[0] == '\0')) {
                cli__error("\"%s\" is not a usable file name, skipped", e->name);
                note(d, CLI_FAILED);
                return true;
        }
        AUTO_FREE char *path = cli__join(d->dest, below);
        if (path && !folder && is_taken(d, e->name, below)) {
                cli__error("\"%s\" skipped: another object also maps to the file %s", e->name, path);
                cli__work_refused(&d->work);
                return true;
        }
        if (path && folder && !d->cli->dry) {
                note(d, make_folder(d, e, path));
                return true;
        }
        struct cli_item item = { .from = (char *)(uintptr_t)e->name, .to = path, .size = e->size };
        return path && download_queue(d, &item);
}

/* Names below "dir/" lose all of it; names that begin with "pre" lose what is before its last slash. */
static size_t cut_of(const char *prefix)
{
        const char *slash = strrchr(prefix, '/');
        return slash ? (size_t)(slash - prefix) + 1 : 0;
}

/* A copy takes its source as the beginning of names if nothing has the whole name. A move never does. */
static int choose_scope(struct download *d)
{
        struct orlop_info info;
        d->folder = d->t.remove;
        if (d->folder || d->pattern[0] || !cli__basename(d->from.object)[0])
                return CLI_OK;
        d->folder = !orlop_head(d->cli->h, &d->from.bucket, d->from.object, &info, NULL);
        return d->folder ? CLI_OK : cli__is_folder(d->cli, &d->from, &d->folder);
}

/* Lists and queues; returns an exit code for a list that failed. */
static int list_into(struct download *d)
{
        struct orlop_error e;
        char uri[ORLOP_OBJECT_MAX + 256];
        enum orlop_code code = d->folder && !d->pattern[0]
                                       ? cli__list_folder(d->cli, &d->from, ORLOP_LIST_RECURSIVE,
                                                          found_entry, d, &e)
                                       : orlop_list(d->cli->h, &d->from.bucket, d->from.object,
                                                    NULL, ORLOP_LIST_RECURSIVE, found_entry, d, &e);
        if (!code && !d->found) {
                if (cli__check_partial_name(&d->from, &d->selection, "name their folder, and select them with --include '/NAME*'"))
                        return CLI_NOT_FOUND;
                if (d->pattern[0])
                        cli__error("%s: no object has this name", orlop_uri_text(&d->from.bucket, d->pattern, uri, sizeof(uri)));
                else
                        cli__error("%s: no object has this prefix", orlop_uri_text(&d->from.bucket, d->from.object, uri, sizeof(uri)));
                return CLI_NOT_FOUND;
        }
        return code ? cli__fail(&e, "list %s", orlop_uri_text(&d->from.bucket, d->from.object, uri, sizeof(uri))) : CLI_OK;
}

/* "A-B", "A-" or "-N" into options. */
static struct err *parse_range(const char *text, struct orlop_get_options *ret)
{
        struct str rest = str_of(text), first = str_cut(&rest, '-');
        uint64_t a = 0, b = 0;
        bool ok = strchr(text, '-') && (first.n || rest.n) && (!first.n || str_u64(first, &a)) && (!rest.n || str_u64(rest, &b)) &&
                  a <= INT64_MAX / 2 && b <= INT64_MAX / 2 && (!first.n || !rest.n || a <= b) && (first.n || b > 0);
        if (!ok)
                return err_new(ERR_INVALID, "--range: expected FIRST-LAST, FIRST- or -COUNT in bytes, not \"%s\"", text);
        if (!first.n)
                ret->offset = -(int64_t)b;
        else
                *ret = (struct orlop_get_options){ .offset = (int64_t)a, .length = rest.n ? (int64_t)(b - a + 1) : 0 };
        return NULL;
}

static struct err *get_options(const struct cli_args *a, struct orlop_get_options *ret)
{
        const char *range = cli_opt(a, "range");
        *ret = (struct orlop_get_options){ 0 };
        if (range)
                TRY(parse_range(range, ret));
        ret->archive_path = cli_opt(a, "archpath");
        ret->no_verify = cli_has(a, "no-verify");
        return NULL;
}

static int download_one(struct download *d, const struct orlop_get_options *o, const char *dest)
{
        const char *base = o->archive_path ? cli__basename(o->archive_path) : cli__basename(d->from.object);
        size_t n = strlen(dest);
        bool into = d->t.several || cli__is_dir(dest) || (n && dest[n - 1] == '/');
        AUTO_FREE char *path = into ? cli__join(dest, base) : strdup(dest);
        if (!path)
                return cli__fail_err(err_static(ERR_NO_MEMORY));
        if (into && cli_output_is_special(path) && !cli__is_dir(path)) /* the data would be stored nowhere */
                return cli__fail_err(err_new(ERR_EXISTS, "%s is not a regular file; to write into it, name it as the destination", path));
        d->options = o;
        atomic_fetch_add(&d->work.progress.total, 1);
        struct cli_item item = { .from = d->from.object, .to = path };
        return download_queue(d, &item) ? CLI_OK : CLI_FAILED;
}

/* A "*" may be part of a name; only when there is no such object it stands for others. */
static bool take_pattern(struct download *d)
{
        struct str name = str_of(d->from.object);
        struct orlop_info info;
        struct orlop_error e;
        size_t plain = pattern_plain(name);
        if (plain == name.n || !orlop_head(d->cli->h, &d->from.bucket, d->from.object, &info, &e) ||
            e.code != ORLOP_NOT_FOUND)
                return false;
        str_copy(d->pattern, sizeof(d->pattern), name);
        d->from.object[plain] = '\0';
        return true;
}

/* A URI to a file, a directory or "-". */
static int download(struct cli *c, const struct transfer *t, const char *uri, const char *dest)
{
        const struct cli_args *a = t->args;
        struct orlop_get_options o;
        unsigned jobs;
        bool recursive = cli_has(a, "recursive"), to_stdout = strcmp(dest, "-") == 0;
        AUTO_FREE struct download *d = calloc(1, sizeof(*d));
        if (!d)
                return cli__fail_err(err_static(ERR_NO_MEMORY));
        *d = (struct download){ .cli = c, .dest = dest, .t = *t, .add = download_add };
        int code = cli__uri(uri, &d->from);
        if (!code && !recursive && !d->from.object[0] && !to_stdout) {
                cli__error("%s is a bucket: name an object, or use -r to read all of them", uri);
                code = CLI_USAGE;
        }
        if (!code && !recursive)
                code = cli__uri_object(uri, &d->from);
        if (code)
                return code;
        if (!recursive && !to_stdout && !t->remove && !cli_has(a, "range") && !cli_has(a, "archpath"))
                recursive = take_pattern(d);
        struct err *e = get_options(a, &o);
        if (!e)
                e = cli__jobs(a, &jobs);
        if (!e && recursive && (to_stdout || cli_has(a, "range") || o.archive_path))
                e = err_new(ERR_INVALID, "-r cannot be combined with \"-\", --range or --archpath");
        if (e)
                return cli__usage(a, e);
        code = recursive ? choose_scope(d) : check_named(d);
        if (code || (!recursive && !cli_filter_selects(&c->filter, cli__basename(d->from.object))))
                return code;
        e = cli__work_start(&d->work, c, a, to_stdout || !recursive ? 1 : jobs, download_item, d);
        if (e)
                return cli__fail_err(e);
        d->cut = cut_of(d->from.object);
        d->work.durable = t->remove;
        if (to_stdout && c->dry) {
                would(&d->work, t, uri, dest);
        } else if (to_stdout) {
                code = download_to_stdout(d, &o);
        } else {
                code = recursive ? list_into(d) : download_one(d, &o, dest);
        }
        note(d, code);
        json_decref(d->squeezed);
        code = cli__work_finish(&d->work);
        if (!to_stdout && (atomic_load(&d->work.progress.done) || atomic_load(&d->work.progress.failed)))
                cli__work_summary(&d->work, c->command);
        return code;
}

/* ---- inside the cluster ---- */

struct remote {
        struct download from; /* its producer */
        struct cli_uri to;
        struct cli_put_how how;
        bool edits; /* cp with new metadata: an object can be its own destination */
        bool unsure; /* mv: the two buckets may be one */
        struct cli_rights writes, updates;
        size_t cut;
};

static bool is_elsewhere(const struct orlop_bucket *b)
{
        return strcmp(b->provider, "ais") != 0 || (b->namespace_[0] == '@' && b->namespace_[1] != '#');
}

int cli__copy_object(struct cli_work *w, const struct orlop_bucket *from, const char *from_object, const struct orlop_bucket *to,
                     const char *to_object, uint64_t *bytes)
{
        struct orlop_error e;
        struct orlop_copied copied;
        char uri[ORLOP_OBJECT_MAX + 256];
        orlop_uri_text(from, from_object, uri, sizeof(uri));
        if (orlop_copy_what_fits(w->cli->h, from, from_object, to, to_object, &copied, &e))
                return cli__fail(&e, "copy %s", uri);
        if (copied.bytes > 0)
                *bytes = copied.bytes;
        if (!copied.lost_tags && !copied.lost_lock)
                return CLI_OK;
        const char *why = !copied.lost_tags || !is_elsewhere(from) ? "the destination cannot store" :
                          copied.lost_lock || is_elsewhere(to)     ? "the source did not give or the destination cannot store" :
                                                                     "the node's credentials cannot read at the source";
        atomic_fetch_add(&w->incomplete, 1);
        atomic_fetch_add(&w->progress.bytes, *bytes);
        cli__error("%s was copied without its %s, which %s", uri,
                   !copied.lost_lock ? "tags" : copied.lost_tags ? "tags and lock" : "lock", why);
        return CLI_PARTIAL;
}

static int remote_copy(struct remote *r, const char *from, const char *to, uint64_t *bytes)
{
        struct orlop_error e;
        char uri[ORLOP_OBJECT_MAX + 256];
        const struct orlop_bucket *b = &r->from.from.bucket;
        orlop_uri_text(b, from, uri, sizeof(uri));
        if (cli__same_bucket(b, &r->to.bucket) && strcmp(from, to) == 0)
                return cli__put_metadata(r->from.cli, &r->how, b, to);
        if (cli__same_bucket(b, &r->to.bucket) && r->from.t.remove) {
                struct orlop_info info;
                if (!cli_has(r->from.t.args, "recursive") && !orlop_head(r->from.cli->h, b, from, &info, NULL)) /* no listing gave the size */
                        *bytes = info.size;
                return orlop_rename(r->from.cli->h, b, from, to, &e) ? cli__fail(&e, "move %s", uri) :
                                                                       cli__put_metadata(r->from.cli, &r->how, b, to);
        }
        struct orlop_info source;
        int code = note_source(&r->from, from, &source);
        if (code)
                return code;
        code = cli__copy_object(&r->from.work, b, from, &r->to.bucket, to, bytes);
        bool copied = !code || code == CLI_PARTIAL;
        if (copied && cli__put_metadata(r->from.cli, &r->how, &r->to.bucket, to))
                code = CLI_FAILED;
        if (copied && code && r->from.t.remove)
                cli__error("%s was not deleted, because its copy is incomplete", uri);
        return !code && r->from.t.remove ? remove_source(&r->from, from, &source) : code;
}

static int remote_item(struct cli_work *w, struct cli_item *item)
{
        if (cli__interrupted())
                return CLI_INTERRUPTED;
        int64_t start = clock_mono_ns();
        uint64_t bytes = item->size;
        int code = remote_copy(w->arg, item->from, item->to, &bytes);
        cli__work_done(w, code == CLI_OK, start);
        if (!code)
                atomic_fetch_add(&w->progress.bytes, bytes);
        return code;
}

static bool is_in_cloud(struct orlop *h, const struct orlop_bucket *b, const char *object)
{
        struct orlop_info info;
        AUTO_FREE char *custom = NULL;
        enum orlop_code code = orlop_head_custom(h, b, object, &info, &custom, NULL);
        if (code)
                return code != ORLOP_NOT_FOUND && code != ORLOP_DENIED;
        for (const char *pair = custom; pair[0]; pair += strlen(pair) + 1)
                if (str_starts(str_of(pair), STR("source=")))
                        return true;
        return false;
}

/* Whether a destination can be a source under its other name. */
static bool may_be_source(const struct remote *r, const char *to)
{
        const struct download *d = &r->from;
        return r->unsure && cli__is_source(d->t.args, &d->from.bucket, to) &&
               is_in_cloud(d->cli->h, &d->from.bucket, to) &&
               is_in_cloud(d->cli->h, &r->to.bucket, to);
}

/* New metadata is set after the copy, by a request that needs a permission of its own. */
static bool may_write(struct remote *r, const char *to, bool onto_itself)
{
        struct download *d = &r->from;
        const struct orlop_bucket *b = &r->to.bucket;
        bool renames = d->t.remove && cli__same_bucket(&d->from.bucket, b);
        bool updates = str_of(r->how.content_type).n > 0 || cli_has(d->t.args, "custom");
        if (d->cli->dry && !onto_itself &&
            !has_right(&d->work, &r->writes, renames ? "MOVE-OBJECT" : "PUT", b, to))
                return false;
        return !updates || has_right(&d->work, &r->updates, "UPDATE-OBJECT", b, to);
}

/* A destination can be among the sources: "a/a/x" becomes "a/x" when "a/" moves up. */
static bool remote_queue(struct remote *r, const struct cli_item *item)
{
        struct download *d = &r->from;
        struct orlop_info info;
        char from[ORLOP_OBJECT_MAX + 256], to[ORLOP_OBJECT_MAX + 256];
        orlop_uri_text(&d->from.bucket, item->from, from, sizeof(from));
        orlop_uri_text(&r->to.bucket, item->to, to, sizeof(to));
        if (json_object_get(d->t.claims, from)) /* this command has written it */
                return true;
        if (may_be_source(r, item->to)) {
                cli__error("%s skipped: %s exists, and can be a source under another name; "
                           "comparing the buckets requires HEAD-BUCKET on both", from, to);
                cli__work_refused(&d->work);
                return true;
        }
        bool same = strcmp(from, to) == 0, among = cli__is_source(d->t.args, &r->to.bucket, item->to);
        bool marker = item->size == 0 && !cli__basename(item->to)[0];
        if (same ? !r->edits : (among && orlop_head(d->cli->h, &r->to.bucket, item->to, &info, NULL) != ORLOP_NOT_FOUND)) {
                if (same)
                        cli__error("%s: source and destination are the same; cp with --content-type or --custom changes metadata", from);
                else
                        cli__error("%s skipped: it would overwrite %s, which is also a source", from, to);
                cli__work_refused(&d->work);
                return true;
        }
        if ((among || (d->t.several && !marker)) && !cli__claim(&d->work, d->t.claims, from, to))
                return true;
        if (!may_write(r, item->to, same))
                return !cli__interrupted();
        return d->cli->dry ? would(&d->work, &d->t, from, to) : cli__work_add(&d->work, item);
}

static bool remote_add(struct download *d, const struct orlop_entry *e)
{
        struct remote *r = CONTAINER_OF(d, struct remote, from);
        AUTO_FREE char *to = cli__join(r->to.object, e->name + MIN(r->cut, strlen(e->name)));
        struct cli_item item = { .from = (char *)(uintptr_t)e->name, .to = to, .size = e->size };
        return to && remote_queue(r, &item);
}

static int remote_one(struct remote *r)
{
        struct download *d = &r->from;
        const char *name = r->to.object;
        size_t n = strlen(name);
        bool into = !n || name[n - 1] == '/' || d->t.several;
        AUTO_FREE char *to = cli__join(into ? name : "", into ? cli__basename(d->from.object) : name);
        if (!to)
                return cli__fail_err(err_static(ERR_NO_MEMORY));
        atomic_fetch_add(&d->work.progress.total, 1);
        struct cli_item item = { .from = d->from.object, .to = to };
        return remote_queue(r, &item) ? CLI_OK : CLI_FAILED;
}

/* Copies below their own source would be found by the list that feeds them, and copied again. */
static bool feeds_itself(const struct remote *r)
{
        if (r->edits && strcmp(r->to.object, r->from.from.object) == 0 && !cli__basename(r->to.object)[0])
                return false;
        return cli__same_bucket(&r->from.from.bucket, &r->to.bucket) && str_starts(str_of(r->to.object), str_of(r->from.from.object)) &&
               !(r->from.folder && cli_prefix_overreaches(r->from.from.object, r->to.object));
}

/* The checks that protect the sources of a move compare names, so a bucket must have only one. */
static void unify_buckets(struct remote *r)
{
        const struct cli_uri *from = &r->from.from;
        struct str a = str_of(from->object), b = str_of(r->to.object);
        bool same = false;
        if (cli__same_bucket(&from->bucket, &r->to.bucket) ||
            !(r->from.t.several || str_starts(a, b) || str_starts(b, a)))
                return;
        r->unsure = orlop_bucket_same(r->from.cli->h, &from->bucket, &r->to.bucket, &same, NULL) != ORLOP_OK;
        if (same && !r->unsure)
                r->to.bucket = from->bucket;
}

static int remote(struct cli *c, const struct transfer *t, const char *from, const char *to)
{
        const struct cli_args *a = t->args;
        unsigned jobs;
        bool recursive = cli_has(a, "recursive");
        AUTO_FREE struct remote *r = calloc(1, sizeof(*r));
        if (!r)
                return cli__fail_err(err_static(ERR_NO_MEMORY));
        r->from = (struct download){ .cli = c, .t = *t, .add = remote_add };
        int code = recursive ? cli__uri(from, &r->from.from) : cli__uri_object(from, &r->from.from);
        if (!code)
                code = cli__uri(to, &r->to);
        if (!code)
                code = cli__check_dry_bucket(c, &r->to.bucket);
        if (!code && recursive)
                code = choose_scope(&r->from);
        if (!code && !recursive)
                code = enter_folder(c, t, &r->to);
        if (code)
                return code;
        if (t->remove)
                unify_buckets(r);
        AUTO_ARENA struct arena arena;
        arena_init(&arena, 2048, 0);
        struct err *e = cli__jobs(a, &jobs);
        if (!e)
                e = cli__put_how(a, &arena, &r->how);
        r->edits = !t->remove && (str_of(r->how.content_type).n > 0 || cli_has(a, "custom"));
        if (!e && recursive && feeds_itself(r))
                e = err_new(ERR_INVALID, "%s -r: the destination is inside the source", c->command);
        if (e)
                return cli__usage(a, e);
        code = recursive ? CLI_OK : check_named(&r->from);
        if (code || (!recursive && !cli_filter_selects(&c->filter, cli__basename(r->from.from.object))))
                return code;
        e = cli__work_start(&r->from.work, c, a, jobs, remote_item, r);
        if (e)
                return cli__fail_err(e);
        r->cut = cut_of(r->from.from.object);
        code = recursive ? list_into(&r->from) : remote_one(r);
        note(&r->from, code);
        code = cli__work_finish(&r->from.work);
        if (atomic_load(&r->from.work.progress.done) || atomic_load(&r->from.work.progress.failed))
                cli__work_summary(&r->from.work, c->command);
        return code;
}

/* ---- commands ---- */

int cli__run_put(struct cli *c, const struct cli_args *a)
{
        return upload(c, a, false);
}

int cli__run_get(struct cli *c, const struct cli_args *a)
{
        AUTO_JSON json_t *claims = json_object(), *planned = json_object();
        const struct transfer t = { .args = a, .claims = claims, .planned = planned };
        int code = cli__check_paths(a, false);
        return code ? code : download(c, &t, a->pos[0], a->npos > 1 ? a->pos[1] : ".");
}

struct cat {
        const struct cli *cli;
        const struct cli_args *args;
        struct orlop_get_options options;
};

static bool fits_ahead(void *arg, const struct orlop_info *info, uint64_t length)
{
        (void)arg;
        (void)info;
        return length <= CAT_AHEAD_BYTES;
}

static void fetch_for_cat(void *arg, size_t i, struct cli_fetched *ret)
{
        const struct cat *cat = arg;
        struct cli_uri u;
        if (orlop_uri_parse(cat->args->pos[i], &u.bucket, u.object, NULL) || !u.object[0])
                ret->code = ORLOP_CANCELLED; /* download() reports it */
        else
                ret->code = orlop_get(cat->cli->h, &u.bucket, u.object, &cat->options, cli_fetched_write, ret, NULL, &ret->error);
}

int cli__run_cat(struct cli *c, const struct cli_args *a)
{
        struct cat cat = { .cli = c, .args = a };
        struct err *e = get_options(a, &cat.options);
        if (e)
                return cli__usage(a, e);
        cat.options.on_info = fits_ahead;
        struct cli_ahead *ahead = c->etl || c->etl_args ? NULL : cli_ahead_start(a->npos, CAT_AHEAD, CAT_AHEAD_BYTES, fetch_for_cat, &cat);
        int code = CLI_OK;
        for (unsigned i = 0; i < a->npos && !code; i++)
                code = download(c, &(struct transfer){ .args = a, .fetched = cli_ahead_next(ahead) }, a->pos[i], "-");
        cli_ahead_end(ahead);
        return code;
}

/* Users of mc write "data/b" for "ais://data/b". */
static bool lacks_scheme(const struct cli *c, const char *to)
{
        struct cli_uri u;
        bool cached;
        if (!strchr(to, '/') || orlop_uri_parse(to, &u.bucket, u.object, NULL) || access(u.bucket.name, F_OK) == 0)
                return false;
        enum orlop_code code = client_folder_is_cached(c->h, &u.bucket, u.object, &cached, NULL);
        return !code || (code == ORLOP_DENIED && cli__sees_bucket(c, u.bucket));
}

static void warn_if_given(const struct cli_args *a, const char *option, const char *where)
{
        if (cli_has(a, option))
                cli__error("warning: --%s has no effect %s", option, where);
}

/* Without a scheme on either side nobody can tell which is local. */
static int copy_or_move(struct cli *c, const struct cli_args *a, bool remove)
{
        const char *to = a->pos[a->npos - 1];
        bool to_remote = orlop_uri_has_scheme(to), from_remote = orlop_uri_has_scheme(a->pos[0]);
        for (unsigned i = 1; i + 1 < a->npos; i++)
                if (orlop_uri_has_scheme(a->pos[i]) != from_remote)
                        return cli__usage(a, err_new(ERR_INVALID, "sources must all be local, or all be remote"));
        if (!to_remote && !from_remote)
                return cli__usage(a, err_new(ERR_INVALID, "%s: source or destination must be a URI with a scheme, like ais://bucket/object", c->command));
        if (!from_remote)
                return upload(c, a, remove);
        int refused = cli__check_paths(a, remove);
        if (refused)
                return refused;
        warn_if_given(a, "checksum", "except on uploads");
        warn_if_given(a, "part-size", "except on uploads");
        warn_if_given(a, "follow-links", "except on uploads");
        warn_if_given(a, "skip-links", "except on uploads");
        if (!to_remote) {
                warn_if_given(a, "content-type", "on downloads");
                warn_if_given(a, "custom", "on downloads");
        }
        if (remove && !to_remote && lacks_scheme(c, to)) {
                cli__error("nothing was moved: %s is a local path; write ais://%s for an object, or ./%s for a file", to, to, to);
                return CLI_USAGE;
        }
        AUTO_JSON json_t *claims = json_object(), *planned = json_object();
        const struct transfer t = { a, remove, a->npos > 2, claims, planned, NULL };
        for (unsigned i = 0; i + 1 < a->npos; i++) {
                int code = to_remote ? remote(c, &t, a->pos[i], to) : download(c, &t, a->pos[i], to);
                if (code)
                        return code;
        }
        return CLI_OK;
}

int cli__run_cp(struct cli *c, const struct cli_args *a)
{
        return copy_or_move(c, a, false);
}

int cli__run_mv(struct cli *c, const struct cli_args *a)
{
        return copy_or_move(c, a, true);
}
