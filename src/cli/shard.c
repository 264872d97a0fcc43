/* cli/shard.c: packs files or objects into shards, and lists the members of a shard.
 *
 * The whole source is listed and divided first, so that nothing is written if a directory is unreadable or a shard exists.
 * Each shard is built in an unnamed temporary file, and uploaded like any other file. */
#include <errno.h>
#include <limits.h>
#include <string.h>
#include <unistd.h>

#include "archive/index.h"
#include "base/hash.h"
#include "cli/guard.h"
#include "cli/rights.h"
#include "cli/settings.h"
#include "os/file.h"

#define LIST_ARCHIVES "8" /* flags of the AIStore API */
#define ENTRY_ARCHIVE 512u

struct member {
        struct member *next;
        const char *source; /* the path or object */
        const char *name;   /* in the shard: the end of the source, with any dots replaced */
        uint64_t size;
        uint64_t rank; /* of its sample, in a shuffle */
        unsigned shard;
};
struct packing {
        struct cli_work work; /* without workers */
        struct arena arena;
        bool local;
        enum { DOT_UNCHOSEN, DOT_FIRST, DOT_LAST } dot; /* at which a sample's name ends */
        struct cli_uri from, to;
        const char *number,
                *suffix; /* the "%06d" in to.object, and what follows it; null: there is one shard */
        int width;
        uint64_t limit, seed;
        size_t count;
        struct member *first, *last;
        struct archive_writer *writer;
        struct err *failed; /* in a callback */
};

/* ---- the plan ---- */

/* As in WebDataset, the files of a sample have the same path up to the first dot of the file name. */
static struct str sample_of(const char *name)
{
        const char *base = cli__basename(name);
        return (struct str){ name, (size_t)(base - name) + strcspn(base, ".") };
}

/* With underscores for all dots but the last, every reader finds the same samples. */
static const char *with_one_dot(struct arena *a, const char *name)
{
        size_t n = strlen(name) + 1;
        char *copy = arena_alloc(a, n);
        if (!copy)
                return NULL;
        memcpy(copy, name, n);
        char *base = copy + (cli__basename(name) - name), *last = strrchr(base, '.');
        for (char *c = base; last && base[0] != '.' && c < last; c++)
                if (*c == '.')
                        *c = '_';
        return copy;
}

static bool add_member(void *arg, const char *source, const char *name, uint64_t size)
{
        struct packing *p = arg;
        struct member *m = arena_zalloc(&p->arena, sizeof(*m));
        const char *copy = str_arena(&p->arena, str_of(source)).p;
        const char *stored = !copy                ? NULL
                             : p->dot == DOT_LAST ? with_one_dot(&p->arena, name)
                                                  : copy + (name - source);
        if (!m || !stored) {
                p->failed = err_static(ERR_NO_MEMORY);
                return false;
        }
        *m = (struct member){ .source = copy, .name = stored, .size = size };
        p->count++;
        p->work.progress.bytes_total += size;
        *(p->last ? &p->last->next : &p->first) = m;
        p->last = m;
        return !cli__interrupted();
}

static bool add_object(void *arg, const struct orlop_entry *e)
{
        struct packing *p = arg;
        const char *name = cli_prefix_relative(p->from.object, e->name);
        bool marker = e->size == 0 && !cli__basename(name)[0];
        if (marker || cli_prefix_overreaches(p->from.object, e->name) ||
            !cli_filter_selects(&p->work.cli->filter, name))
                return !cli__interrupted();
        return add_member(p, e->name, name, e->size);
}

static int list_source(struct packing *p, const struct cli_args *a, const char *source)
{
        const struct cli_walk walk = { .links = cli__links_of(a),
                                       .filter = &p->work.cli->filter,
                                       .file = add_member,
                                       .arg = p };
        struct orlop_error error;
        unsigned skipped = 0;
        orlop_set_latest(p->work.cli->h, true);
        if (p->local) {
                int refused = cli__check_links(p->work.cli, a, source);
                if (refused)
                        return refused;
                struct err *e = cli__tree_walk(source, &walk, &skipped);
                if (e)
                        return cli__fail_err(e);
        } else if (cli__uri(source, &p->from)) {
                return CLI_USAGE;
        } else if (cli__list_folder(p->work.cli, &p->from, ORLOP_LIST_RECURSIVE, add_object, p,
                                    &error) &&
                   !p->failed) {
                return cli__fail(&error, "list %s", source);
        }
        if (skipped > 0)
                p->failed = err_new(ERR_IO,
                                    "no shard was written, because parts of %s cannot be read; "
                                    "--exclude leaves them out",
                                    source);
        return p->failed ? cli__fail_err(p->failed) : cli__interrupted() ? CLI_INTERRUPTED : CLI_OK;
}

static int by_rank(const void *a, const void *b)
{
        const struct member *x = *(struct member *const *)a, *y = *(struct member *const *)b;
        return x->rank != y->rank ? (x->rank > y->rank) - (x->rank < y->rank)
                                  : strcmp(x->name, y->name);
}

/* Orders the members by their names, or their samples at random. */
static struct err *order(struct packing *p, bool shuffle)
{
        struct member **all = arena_alloc(&p->arena, (p->count + 1) * sizeof(*all));
        size_t n = 0;
        if (!all)
                return err_static(ERR_NO_MEMORY);
        for (struct member *m = p->first; m; m = m->next) {
                struct str sample = sample_of(m->name);
                m->rank = shuffle ? hash_xxh64(sample.p, sample.n, p->seed) : 0;
                all[n++] = m;
        }
        qsort(all, n, sizeof(*all), by_rank);
        all[n] = NULL;
        p->first = all[0];
        for (size_t i = 0; i < n; i++) {
                all[i]->next = all[i + 1];
                p->last = all[i];
        }
        return NULL;
}

static bool same_sample(const struct member *a, const struct member *b)
{
        return str_eq(sample_of(a->name), sample_of(b->name));
}

static void divide(struct packing *p)
{
        uint64_t filled = 0;
        ASSERT(p->first != NULL);
        for (struct member *m = p->first; m->next; m = m->next) {
                filled += m->size;
                bool full = p->number && filled >= p->limit && !same_sample(m, m->next);
                m->next->shard = m->shard + full;
                if (full)
                        filled = 0;
        }
}

static struct err *check_names(const struct packing *p)
{
        AUTO_FREE const char **names = calloc(p->count, sizeof(*names));
        struct orlop_error e;
        size_t n = 0;
        if (!names)
                return err_static(ERR_NO_MEMORY);
        for (const struct member *m = p->first; m; m = m->next)
                names[n++] = m->name;
        enum orlop_code code = orlop_shard_check_names(names, n, &e);
        if (code == ORLOP_INVALID)
                return err_new(ERR_INVALID,
                               "%s. If they are separate samples, pass --dot last, which stores "
                               "cat.7.jpg as cat_7.jpg. If they are parts of one sample, such as "
                               "the frames of a clip, pass --dot first",
                               e.message);
        return code ? err_static(ERR_NO_MEMORY) : NULL;
}

/* The sample's name before its dots were replaced. That kept the length of the member's name. */
static struct str original_sample(const struct member *m)
{
        return (struct str){ m->source + strlen(m->source) - strlen(m->name),
                             sample_of(m->name).n };
}

/* As the name of a DICOM file without an extension does. */
static bool ends_in_number(const struct member *m)
{
        const char *base = cli__basename(m->name), *dot = strrchr(base, '.');
        return base[0] != '.' && dot && dot[1] && !dot[1 + strspn(dot + 1, "0123456789")];
}

/* Sorts the new names, so that the files of a sample are neighbours. cat.7.jpg must not join cat_7.txt. */
static struct err *check_collisions(struct packing *p)
{
        TRY(order(p, false));
        for (const struct member *m = p->first; m && m->next; m = m->next) {
                if (!same_sample(m, m->next))
                        continue;
                if (!str_eq(original_sample(m), original_sample(m->next)))
                        return err_new(ERR_INVALID,
                                       "with --dot last, %s and %s would both become the "
                                       "sample " STR_FMT ": rename one of them",
                                       m->source, m->next->source, STR_ARG(sample_of(m->name)));
                if (ends_in_number(m) && ends_in_number(m->next))
                        return err_new(ERR_INVALID,
                                       "%s and %s would become one sample, because they end in a "
                                       "number instead of an extension. Add an extension to the "
                                       "files. If they are parts of one sample, pass --dot first",
                                       m->source, m->next->source);
        }
        return NULL;
}

static struct err *read_options(struct packing *p, const struct cli_args *a)
{
        if (archive_format_of_name(str_of(p->to.object)) == ARCHIVE_NONE)
                return err_new(ERR_INVALID, "the name of a shard must end in .tar, .tgz, .tar.gz, "
                                            ".tar.lz4 or .zip, as in train-%%06d.tar");
        const char *n = strchr(p->to.object, '%');
        bool padded = n && n[1] == '0' && n[2] >= '1' && n[2] <= '9' && n[3] == 'd';
        if (padded || (n && n[1] == 'd')) {
                p->number = n;
                p->suffix = n + (padded ? 4 : 2);
                p->width = padded ? n[2] - '0' : 1;
        } else if (cli_has(a, "size")) {
                return err_new(ERR_INVALID, "--size requires a number in the name of the shards, "
                                            "as in train-%%06d.tar");
        }
        if (cli_has(a, "seed") &&
            (!cli_has(a, "shuffle") || !str_u64(str_of(cli_opt(a, "seed")), &p->seed)))
                return err_new(ERR_INVALID, "--seed takes a number from 0, and requires --shuffle");
        if (cli_has(a, "dot")) {
                const char *dot = cli_opt(a, "dot");
                if (strcmp(dot, "first") != 0 && strcmp(dot, "last") != 0)
                        return err_new(ERR_INVALID, "--dot takes first or last");
                p->dot = strcmp(dot, "last") == 0 ? DOT_LAST : DOT_FIRST;
        }
        return cli_opt_size(a, "size", (uint64_t)256 << 20, &p->limit);
}

struct shard_name {
        char object[ORLOP_OBJECT_MAX + 16], uri[ORLOP_OBJECT_MAX + 256];
};

static void name_shard(const struct packing *p, unsigned i, struct shard_name *ret)
{
        if (p->number)
                snprintf(ret->object, sizeof(ret->object), "%.*s%0*u%s",
                         (int)(p->number - p->to.object), p->to.object, p->width, i, p->suffix);
        else
                str_copy(ret->object, sizeof(ret->object), str_of(p->to.object));
        orlop_uri_text(&p->to.bucket, ret->object, ret->uri, sizeof(ret->uri));
}

static int check_absent(const struct packing *p, unsigned count)
{
        for (unsigned i = 0; i < count; i++) {
                struct shard_name name;
                struct orlop_info info;
                struct orlop_error e;
                name_shard(p, i, &name);
                enum orlop_code code =
                        orlop_head(p->work.cli->h, &p->to.bucket, name.object, &info, &e);
                if (!code)
                        return cli__fail_err(err_new(ERR_EXISTS,
                                                     "%s exists: use --overwrite to replace shards",
                                                     name.uri));
                if (code != ORLOP_NOT_FOUND)
                        return cli__fail(&e, "head %s", name.uri);
        }
        return CLI_OK;
}

/* The shards of an earlier series whose numbers this run does not write. */
struct leftovers {
        const struct packing *packing;
        unsigned from;
        struct buf uris; /* as arguments for a shell */
};

static bool note_leftover(void *arg, const struct orlop_entry *e)
{
        struct leftovers *l = arg;
        const struct packing *p = l->packing;
        struct str number = str_skip(str_of(e->name), (size_t)(p->number - p->to.object));
        struct shard_name name;
        uint64_t i;
        if (!str_ends(number, str_of(p->suffix)))
                return !cli__interrupted();
        number.n -= strlen(p->suffix);
        if (!str_u64(number, &i) || i < l->from || i > UINT_MAX)
                return !cli__interrupted();
        name_shard(p, (unsigned)i, &name);
        if (strcmp(name.object, e->name) == 0)
                cli__add_argument(&l->uris, name.uri);
        return !cli__interrupted();
}

/* Readers would take the rest of a longer, earlier series for part of this one. */
static int check_leftovers(const struct packing *p, unsigned count)
{
        struct leftovers l = { p, count, BUF_INIT };
        struct orlop_error e;
        char prefix[ORLOP_OBJECT_MAX + 1], uri[ORLOP_OBJECT_MAX + 256];
        str_copy(prefix, sizeof(prefix),
                 (struct str){ p->to.object, (size_t)(p->number - p->to.object) });
        enum orlop_code code = orlop_list(p->work.cli->h, &p->to.bucket, prefix, NULL,
                                          strchr(p->suffix, '/') ? ORLOP_LIST_RECURSIVE : 0,
                                          note_leftover, &l, &e);
        AUTO_BUF struct buf uris = l.uris;
        if (code)
                return cli__fail(&e, "list %s",
                                 orlop_uri_text(&p->to.bucket, prefix, uri, sizeof(uri)));
        if (uris.bad)
                return cli__fail_err(buf_err(&uris));
        if (uris.n == 0)
                return CLI_OK;
        cli__error("no shard was written, because readers would take the rest of an earlier, "
                   "longer series "
                   "for part of this one. Choose another name, or delete that rest first:");
        fprintf(stderr, "orlop rm%s\n", buf_cstr(&uris));
        return CLI_FAILED;
}

/* ---- packing ---- */

static struct err *to_file(void *arg, const void *data, size_t n)
{
        return err_wrap(file_write_full(*(int *)arg, data, n),
                        "temporary file (TMPDIR sets its directory)");
}

static bool to_archive(void *arg, const void *data, size_t n)
{
        struct packing *p = arg;
        p->failed = cli__interrupted() ? err_new(ERR_CANCELLED, "interrupted")
                                       : archive_writer_write(p->writer, data, n);
        cli__progress_tick(&p->work.progress);
        return !p->failed;
}

/* The writer refuses a member whose size has changed. Modes and times are fixed, so the same data gives the same shard. */
static struct err *pack_member(struct packing *p, const struct member *m)
{
        struct orlop_error e;
        char piece[65536];
        TRY(archive_writer_member(p->writer, str_of(m->name), m->size, 0, 0));
        if (!p->local) {
                if (orlop_get(p->work.cli->h, &p->from.bucket, m->source, NULL, to_archive, p, NULL,
                              &e) &&
                    !p->failed)
                        return err_new(ERR_IO, "%s", e.message);
                return p->failed;
        }
        AUTO_FD int fd = open(m->source, O_RDONLY | O_CLOEXEC);
        if (fd < 0)
                return err_sys(errno, "open");
        size_t n;
        do
                TRY(file_read(fd, piece, sizeof(piece), &n));
        while (n > 0 && to_archive(p, piece, n));
        return p->failed;
}

static struct err *pack(struct packing *p, const struct member *first, int fd)
{
        AUTO_ARCHIVE_WRITER struct archive_writer *writer = NULL;
        TRY(archive_writer_new(archive_format_of_name(str_of(p->to.object)), to_file, &fd,
                               &writer));
        p->writer = writer;
        for (const struct member *m = first; m && m->shard == first->shard; m = m->next)
                TRY_WRAP(pack_member(p, m), "%s", m->source);
        return archive_writer_finish(writer);
}

static int store(struct packing *p, const struct member *first, const char *object)
{
        const char *given = getenv("TMPDIR"), *dir = given && given[0] ? given : "/var/tmp";
        AUTO_FREE char *temporary = cli__join(dir, "orlop-shard-XXXXXX");
        AUTO_FD int fd = temporary ? mkostemp(temporary, O_CLOEXEC) : -1;
        if (fd < 0 || unlink(temporary) != 0)
                return cli__fail_err(err_sys(errno, "temporary file in %s", dir));
        struct err *e = pack(p, first, fd);
        if (e) {
                (void)cli__fail_err(e);
                return cli__interrupted() ? CLI_INTERRUPTED : CLI_FAILED;
        }
        char path[32];
        snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
        return cli__put_file(&p->work, &(struct cli_put_how){ 0 }, path, &p->to.bucket, object);
}

static int create(struct packing *p, const struct cli_args *a)
{
        int code = cli__check_dry_bucket(p->work.cli, &p->to.bucket);
        if (!code)
                code = list_source(p, a, a->pos[0]);
        if (code)
                return code;
        if (!p->last) {
                cli__error("%s: there is nothing to pack", a->pos[0]);
                return CLI_NOT_FOUND;
        }
        struct err *e = p->dot == DOT_UNCHOSEN ? check_names(p)
                        : p->dot == DOT_LAST   ? check_collisions(p)
                                               : NULL;
        if (!e && cli_has(a, "shuffle"))
                e = order(p, true);
        if (e)
                return cli__fail_err(e);
        divide(p);
        p->work.progress.total = p->last->shard + 1;
        p->work.progress.scanning = false;
        code = cli_has(a, "overwrite") ? CLI_OK : check_absent(p, p->last->shard + 1);
        if (!code && p->number)
                code = check_leftovers(p, p->last->shard + 1);
        const struct cli *c = p->work.cli;
        struct cli_rights writes = { .permission = NULL };
        for (const struct member *m = p->first, *previous = NULL; m && !code;
             previous = m, m = m->next) {
                struct shard_name name;
                name_shard(p, m->shard, &name);
                if (!previous || previous->shard != m->shard)
                        code = c->dry ? cli__check_right(c, &writes, "PUT", &p->to.bucket,
                                                         name.object)
                                      : store(p, m, name.object);
                if (!code && c->dry)
                        cli__would(c, "pack", m->source, name.uri);
        }
        return code;
}

int cli__run_shard_create(struct cli *c, const struct cli_args *a)
{
        struct packing p = { .work.cli = c, .local = !orlop_uri_has_scheme(a->pos[0]) };
        int code = cli__uri_object(a->pos[1], &p.to);
        struct err *e = code ? NULL : read_options(&p, a);
        if (code || e)
                return code ? code : cli__usage(a, e);
        arena_init(&p.arena, 0, SIZE_MAX / 2);
        cli__progress_init(c, a, &p.work.progress);
        code = create(&p, a);
        cli__progress_end(&p.work.progress);
        arena_fini(&p.arena);
        if (p.work.progress.done == 0)
                return code;
        cli__work_summary(&p.work, c->command);
        return code && code != CLI_INTERRUPTED ? CLI_PARTIAL : code;
}

/* ---- listing ---- */

/* The server lists the shard, and then each member as "SHARD/MEMBER". */
static int list_page(struct cli *c, const struct cli_uri *u, json_t **ret)
{
        AUTO_TARGET struct cli_target t = { .path = "" };
        AUTO_BUF struct buf body = BUF_INIT;
        struct json_w w;
        cli__target_of("buckets", &u->bucket, "", NULL, &t);
        jw_init(&w, &body, false);
        jw_object(&w, NULL);
        jw_cstr(&w, "action", "list");
        jw_object(&w, "value");
        jw_cstr(&w, "prefix", u->object);
        jw_cstr(&w, "props", "name,size");
        jw_cstr(&w, "flags", LIST_ARCHIVES);
        jw_uint(&w, "pagesize", 1);
        jw_object_end(&w);
        jw_object_end(&w);
        return cli__get_json(c, t.path, buf_cstr(&t.query), NULL, buf_cstr(&body), ret);
}

/* A listing does not say why it lacks the members. A request for one does: if it is merely not found, the archive is
 * intact but has no index. */
static int explain_unlisted(struct cli *c, const struct cli_uri *u, const char *uri)
{
        AUTO_TARGET struct cli_target t = { .path = "" };
        struct orlop_error e;
        enum orlop_code code = ORLOP_INVALID;
        AUTO_BUF struct buf path = BUF_INIT;
        cli__target_of("objects", &u->bucket, "", NULL, &t);
        buf_printf(&path, "%s/", t.path);
        buf_add_percent(&path, str_of(u->object), true);
        cli__target_add(&t, "archpath", "no such member");
        const struct orlop_call call = { .method = "GET",
                                         .path = buf_cstr(&path),
                                         .query = buf_cstr(&t.query) };
        bool asks = call.path && call.query &&
                    archive_format_of_name(str_of(u->object)) != ARCHIVE_NONE;
        if (asks)
                code = orlop_call_stream(c->h, &call, NULL, NULL, NULL, &e);
        if (code == ORLOP_NOT_FOUND && strstr(e.message, "not found in archive"))
                cli__error("%s has too many members to be listed: the index of a shard is limited "
                           "to %u MiB, "
                           "at 48 bytes and the name for each member; download it and list it with "
                           "tar or unzip",
                           uri, ARCHIVE_INDEX_MAX >> 20);
        else if (code != ORLOP_OK && code != ORLOP_INVALID)
                return cli__fail(&e, "list the members of %s", uri);
        else if (asks && code == ORLOP_INVALID)
                cli__error("%s cannot be read as a .tar, .tgz, .tar.lz4 or .zip archive: %s", uri,
                           e.message);
        else
                cli__error("%s cannot be read as a .tar, .tgz, .tar.lz4 or .zip archive", uri);
        return CLI_FAILED;
}

int cli__run_shard_ls(struct cli *c, const struct cli_args *a)
{
        AUTO_JSON json_t *page = NULL;
        struct cli_uri u;
        struct orlop_info info;
        struct orlop_error e;
        int code = cli__uri_object(a->pos[0], &u);
        if (!code)
                code = orlop_head(c->h, &u.bucket, u.object, &info, &e)
                               ? cli__fail(&e, "head %s", a->pos[0])
                               : list_page(c, &u, &page);
        if (code)
                return code;
        const json_t *entries = json_object_get(page, "entries"),
                     *shard = json_array_get(entries, 0);
        if (!(cli__number(shard, "flags") & ENTRY_ARCHIVE))
                return explain_unlisted(c, &u, a->pos[0]);
        size_t skip = strlen(cli__field(shard, "name")) + 1;
        bool details = cli_has(a, "long");
        if (details && !c->json && c->tty_out)
                printf("%10s  %s\n", "SIZE", "NAME");
        for (size_t i = 1; i < json_array_size(entries); i++) {
                const char *name = cli__field(json_array_get(entries, i), "name");
                uint64_t size = cli__number(json_array_get(entries, i), "size");
                char text[32];
                name += MIN(skip, strlen(name));
                if (c->json) {
                        AUTO_JSON json_t *row =
                                json_pack("{ss,sI}", "name", name, "size", (json_int_t)size);
                        cli__json_line(row);
                } else if (details) {
                        printf("%10s  %s\n", cli__bytes(size, text), name);
                } else {
                        printf("%s\n", name);
                }
        }
        const char *fault = json_string_value(json_object_get(shard, "archive_fault"));
        if (!fault)
                return CLI_OK;
        (void)fflush(stdout);
        cli__error("%s: %s", a->pos[0], fault);
        return CLI_PARTIAL;
}
