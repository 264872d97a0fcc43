/* cli/recover.c: `orlop mountpath recover`: what only an older copy of a disk holds goes back into the cluster.
 *
 * `orlopd adopt --extract` tells of each version (daemon/extract_command.c has the form); those that the cluster has are left out. */
#include <errno.h>
#include <fcntl.h>
#include <spawn.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/backup/calls.h"
#include "cli/recover_version.h"
#include "meta/version.h"

struct known {
        uint64_t bid;
        struct orlop_bucket bucket;
        bool versioned;
};
struct recovery {
        struct cli *cli;
        struct cli_uri only;
        bool dry;
        struct known *known;
        size_t nknown;
        FILE *from, *to;
        uint64_t left; /* of a content */
        struct buf listed, ids; /* a URI, and its result of cli__version_ids() */
        unsigned long recovered, present, failed, homeless;
};

/* ---- buckets by id ---- */

static bool note_bucket(void *arg, const struct orlop_bucket *b)
{
        struct recovery *r = arg;
        struct orlop_error e;
        AUTO_FREE char *text = NULL;
        AUTO_JSON json_t *props = NULL;
        struct known *more = realloc(r->known, (r->nknown + 1) * sizeof(*more));
        if (more == NULL)
                return false;
        r->known = more;
        if (orlop_bucket_props(r->cli->h, b, &text, &e) != ORLOP_OK)
                return true; /* removed meanwhile */
        err_free(json_parse(str_of(text), 1 << 20, &props));
        more[r->nknown++] = (struct known){ cli__number(props, "bid"), *b, json_string_length(json_object_get(props, "versions")) > 0 };
        return true;
}

static const struct known *bucket_of(const struct recovery *r, uint64_t bid)
{
        for (size_t i = 0; i < r->nknown; i++)
                if (r->known[i].bid == bid)
                        return &r->known[i];
        return NULL;
}

static bool is_meant(const struct recovery *r, const struct orlop_bucket *b, const char *object)
{
        return !r->only.bucket.name[0] || (strcmp(b->name, r->only.bucket.name) == 0 && strcmp(b->provider, r->only.bucket.provider) == 0 &&
                                           str_starts(str_of(object), str_of(r->only.object)));
}

/* ---- one object ---- */

struct object {
        uint64_t bid, size;
        uint32_t name_n, pairs_n, head_n;
        char *name, *pairs, *head;
        char current; /* it is neither a noncurrent version nor a delete marker */
};

static bool get(struct recovery *r, void *p, size_t n)
{
        return fread(p, 1, n, r->from) == n;
}

static bool say(struct recovery *r, char c)
{
        return fputc(c, r->to) != EOF && fflush(r->to) == 0;
}

static bool read_version(struct recovery *r, struct object *o)
{
        uint32_t n;
        if (!get(r, &o->current, 1) || !get(r, &n, sizeof(n)) || n > 1 << 20)
                return false;
        o->head = malloc(n + 1);
        o->head_n = n;
        return o->head != NULL && get(r, o->head, n);
}

/* False: the other side has broken off. */
static bool read_head(struct recovery *r, struct object *o)
{
        if (!get(r, &o->bid, sizeof(o->bid)) || o->bid == 0)
                return o->bid == 0 && !feof(r->from) && !ferror(r->from);
        if (!get(r, &o->size, sizeof(o->size)) || !get(r, &o->name_n, sizeof(o->name_n)) || !get(r, &o->pairs_n, sizeof(o->pairs_n)) ||
            o->name_n > ORLOP_OBJECT_MAX || o->pairs_n > 1 << 20)
                return false;
        o->name = calloc(1, o->name_n + 1);
        o->pairs = calloc(1, o->pairs_n + 1);
        return o->name != NULL && o->pairs != NULL && get(r, o->name, o->name_n) && get(r, o->pairs, o->pairs_n) &&
               read_version(r, o);
}

static bool read_content(void *arg, void *p, size_t n, size_t *ret_n)
{
        struct recovery *r = arg;
        *ret_n = (size_t)MIN((uint64_t)n, r->left);
        r->left -= *ret_n;
        return get(r, p, *ret_n);
}

/* What a failed write has not taken. */
static bool skip_rest(struct recovery *r)
{
        char buf[16384];
        for (size_t n; r->left > 0;)
                if (!read_content(r, buf, sizeof(buf), &n))
                        return false;
        return true;
}

static struct err *open_content(struct recovery *r, const struct object *o, struct orlop_source *ret)
{
        char good;
        if (!say(r, 'y') || !get(r, &good, 1))
                return err_new(ERR_CLOSED, "the disk cannot be read any further");
        if (good != 'y')
                return err_new(ERR_CORRUPT, "its data is damaged or encrypted, or is stored as slices");
        r->left = o->size;
        *ret = (struct orlop_source){ .length = (int64_t)o->size, .read = read_content, .arg = r };
        return NULL;
}

/* Both functions set *missing if the cluster lacked it. */
static struct err *restore_object(struct recovery *r, const struct orlop_bucket *b, const struct object *o, bool *missing)
{
        const char *custom[CLI_OPTIONS_MAX + 1] = { NULL };
        struct orlop_source source;
        struct orlop_info info;
        struct orlop_error e;
        unsigned n = 0;
        enum orlop_code code = orlop_head(r->cli->h, b, o->name, &info, &e);
        if (code != ORLOP_NOT_FOUND)
                return code == ORLOP_OK ? NULL : err_new(ERR_UNAVAILABLE, "%s", e.message);
        *missing = true;
        if (r->dry)
                return NULL;
        for (const char *p = o->pairs; p < o->pairs + o->pairs_n && n < CLI_OPTIONS_MAX; p += strlen(p) + 1)
                custom[n++] = p;
        TRY(open_content(r, o, &source));
        code = orlop_put(r->cli->h, b, o->name, &source, &(struct orlop_put_options){ .custom = custom }, NULL, &e);
        return code == ORLOP_OK ? NULL : err_new(ERR_UNAVAILABLE, "%s", e.message);
}

static struct err *restore_version(struct recovery *r, const struct orlop_bucket *b, const struct object *o, const char *uri,
                                   char ret_id[static 17], bool *missing)
{
        struct orlop_source source = { .length = 0 };
        struct s3_transfer version;
        TRY(s3_transfer_parse((struct str){ o->head, o->head_n }, &version));
        version_id_text(version.has_id ? version.born : 0, ret_id);
        if (!str_eq(buf_str(&r->listed), str_of(uri))) {
                buf_clear(&r->listed);
                TRY(cli__version_ids(r->cli, b, version.name, &r->ids));
                buf_adds(&r->listed, str_of(uri));
        }
        *missing = !cli__version_is_listed(buf_str(&r->ids), &version);
        if (!*missing || r->dry)
                return NULL;
        if (!version.marker)
                TRY(open_content(r, o, &source));
        return cli__version_write(r->cli, b, &version, &source);
}

static struct err *check_present(struct recovery *r, const struct orlop_bucket *b, const struct object *o, const char *id)
{
        struct err *e = call_check_data(r->cli->h, b, str_of(o->name), id, o->size);
        if (err_code(e) != ERR_CORRUPT)
                return e;
        err_free(e);
        return err_new(ERR_EXISTS, "it is damaged in the cluster: delete %s%s there, and run this command again",
                       id[0] ? "version " : "it", id);
}

/* An object that the copy has as current is readable afterwards, even if a later delete marker hid it. */
static bool one(struct recovery *r, const struct object *o)
{
        const struct known *k = bucket_of(r, o->bid);
        char uri[ORLOP_OBJECT_MAX + 300], id[17] = "", text[1024];
        bool missing = false;
        r->homeless += k == NULL;
        if (k == NULL || !is_meant(r, &k->bucket, o->name))
                return say(r, 'n');
        orlop_uri_text(&k->bucket, o->name, uri, sizeof(uri));
        AUTO_ERR struct err *e = k->versioned || !o->current ? restore_version(r, &k->bucket, o, uri, id, &missing) : NULL;
        if (o->current && skip_rest(r))
                e = err_first(e, restore_object(r, &k->bucket, o, &missing));
        if (e == NULL && !missing)
                e = check_present(r, &k->bucket, o, id);
        if (!o->current)
                snprintf(uri + strlen(uri), sizeof(uri) - strlen(uri), "?versionId=%s", id);
        if (e != NULL)
                cli__error("%s: %s", uri, err_text(e, text, sizeof(text)));
        else if (missing && r->dry)
                cli__done_as(r->cli, uri, "is only there", "would be recovered");
        else if (missing)
                cli__done(r->cli, uri, "recovered");
        r->failed += e != NULL;
        r->recovered += e == NULL && missing;
        r->present += e == NULL && !missing;
        return skip_rest(r) && say(r, 'n');
}

/* ---- the command ---- */

static bool all(struct recovery *r)
{
        for (bool good = true, end = false; good; ) {
                struct object o = { .bid = 0 };
                good = read_head(r, &o);
                end = good && o.bid == 0;
                if (good && !end)
                        good = one(r, &o) && !cli__interrupted();
                free(o.name);
                free(o.pairs);
                free(o.head);
                if (end)
                        return true;
        }
        return false;
}

static struct err *start(struct recovery *r, const char *dir, const char *others, pid_t *ret)
{
        int down[2], up[2];
        posix_spawn_file_actions_t fds;
        AUTO_FREE char *path = cli__daemon_path();
        const char *argv[] = { "orlopd", "adopt", "--extract", dir, others, NULL };
        if (path == NULL)
                return err_static(ERR_NO_MEMORY);
        if (pipe2(down, O_CLOEXEC) != 0 || pipe2(up, O_CLOEXEC) != 0)
                return err_sys(errno, "pipe");
        posix_spawn_file_actions_init(&fds);
        posix_spawn_file_actions_adddup2(&fds, down[0], STDIN_FILENO);
        posix_spawn_file_actions_adddup2(&fds, up[1], STDOUT_FILENO);
        int sys = posix_spawnp(ret, path, &fds, NULL, (char **)(uintptr_t)argv, environ);
        posix_spawn_file_actions_destroy(&fds);
        close(down[0]);
        close(up[1]);
        r->to = fdopen(down[1], "w");
        r->from = fdopen(up[0], "r");
        return sys != 0 ? err_sys(sys, "cannot run %s", path) : r->to == NULL || r->from == NULL ? err_static(ERR_NO_MEMORY) : NULL;
}

int cli__run_recover(struct cli *c, const struct cli_args *a)
{
        struct recovery r = { .cli = c, .dry = cli_has(a, "dry-run") };
        struct orlop_error error;
        pid_t pid;
        int status = 0;
        if (a->npos > 1 && cli__uri(a->pos[1], &r.only) != 0)
                return CLI_USAGE;
        if (orlop_bucket_list(c->h, NULL, note_bucket, &r, &error) != ORLOP_OK)
                return cli__fail(&error, "list of buckets");
        struct err *e = start(&r, a->pos[0], cli_opt(a, "with"), &pid);
        if (e != NULL)
                return cli__fail_err(e);
        bool whole = all(&r);
        fclose(r.to);
        fclose(r.from);
        free(r.known);
        buf_fini(&r.listed);
        buf_fini(&r.ids);
        waitpid(pid, &status, 0);
        if (r.homeless > 0)
                cli__error("%lu objects belong to buckets that no longer exist", r.homeless);
        if (whole)
                cli__say(c, "%lu objects %s, %lu are in the cluster\n", r.recovered, r.dry ? "would be recovered" : "recovered", r.present);
        if (cli__interrupted())
                return CLI_INTERRUPTED;
        return !whole || status != 0 ? CLI_FAILED : r.failed > 0 ? CLI_PARTIAL : CLI_OK;
}
