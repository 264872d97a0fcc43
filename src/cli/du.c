/* cli/du.c: what lies below a URI, by directory: objects and bytes, down to a depth. Names come in
 * order, so that a directory is complete when the first name behind it comes. */
#include <inttypes.h>
#include <string.h>

#include "cli/s3_call.h"
#include "cli/settings.h"

#define DEPTH_MAX 16
#define LINE "%12s  %14s  "

struct level {
        char name[ORLOP_OBJECT_MAX + 1]; /* with its slash */
        uint64_t objects, bytes;
};
struct usage {
        const struct cli *cli;
        const struct orlop_bucket *bucket;
        bool versions, uploads;        /* are counted too */
        bool found;                    /* anything of any kind */
        const char *kind;              /* what is being counted; null: current objects */
        int code;                      /* of the first bucket that failed */
        unsigned depth, open;          /* directories below the URI that have begun */
        size_t below;                  /* bytes of the URI's own part of names */
        struct level level[DEPTH_MAX]; /* of those */
        uint64_t objects, bytes;
};

static void print_line(const struct usage *u, const char *name, uint64_t objects, uint64_t bytes)
{
        char uri[ORLOP_OBJECT_MAX + 256], count[32], size[32];
        orlop_uri_text(u->bucket, name[0] ? name : NULL, uri, sizeof(uri));
        if (!u->cli->json) {
                printf(LINE, cli__bytes(bytes, size), cli__count(objects, count));
                printf("%s", uri);
                if (u->kind)
                        printf(" (%s)", u->kind);
                putchar('\n');
                return;
        }
        struct buf b = BUF_INIT;
        struct json_w w;
        jw_init(&w, &b, false);
        jw_object(&w, NULL);
        jw_cstr(&w, "uri", uri);
        if (u->kind)
                jw_cstr(&w, "kind", u->kind);
        jw_uint(&w, "objects", objects);
        jw_uint(&w, "bytes", bytes);
        cli__json_end(&w);
}

/* Ends the directories that do not hold the name; null: all. */
static void close_levels(struct usage *u, const char *name)
{
        while (u->open && (!name || !str_starts(str_of(name), str_of(u->level[u->open - 1].name)))) {
                const struct level *l = &u->level[--u->open];
                print_line(u, l->name, l->objects, l->bytes);
        }
}

static void open_levels(struct usage *u, const char *name)
{
        size_t at = u->open ? strlen(u->level[u->open - 1].name) : MIN(u->below, strlen(name));
        for (const char *slash; u->open < u->depth && (slash = strchr(name + at, '/')); u->open++) {
                struct level *l = &u->level[u->open];
                at = (size_t)(slash - name) + 1;
                l->objects = l->bytes = 0;
                str_copy(l->name, sizeof(l->name), (struct str){ name, at });
        }
}

static bool add(void *arg, const struct orlop_entry *e)
{
        struct usage *u = arg;
        if (strlen(e->name) > u->below && u->below && e->name[u->below - 1] != '/')
                return true; /* "data" is no part of "da" */
        close_levels(u, e->name);
        open_levels(u, e->name);
        for (unsigned i = 0; i < u->open; i++) {
                u->level[i].objects++;
                u->level[i].bytes += e->size;
        }
        u->objects++;
        u->bytes += e->size;
        return !cli__interrupted() && !ferror(stdout);
}

static bool add_version(void *arg, const json_t *v)
{
        const struct orlop_entry e = { .name = cli__field(v, "name"), .size = cli__number(v, "size") };
        return json_is_true(json_object_get(v, "latest")) || json_is_true(json_object_get(v, "delete_marker")) || add(arg, &e);
}

static void print_total(struct usage *u, const struct cli_uri *at)
{
        close_levels(u, NULL);
        print_line(u, at->object, u->objects, u->bytes);
        u->found |= u->objects > 0;
        u->objects = u->bytes = 0;
}

/* Few buckets have any, so the others get no line. */
static int append_usage(struct usage *u, const struct cli_uri *at)
{
        u->kind = "unflushed appends";
        int code = cli_s3_each_append(u->cli, at, NULL, add, u);
        if (!code && u->objects > 0)
                print_total(u, at);
        return code;
}

/* What takes space without being listed. A cloud stores the versions of its buckets itself. */
static int hidden_usage(struct usage *u, const struct cli_uri *at)
{
        struct orlop_error e;
        u->objects = u->bytes = u->open = 0;
        if (u->versions && strcmp(at->bucket.provider, "ais") == 0) {
                u->kind = "noncurrent versions";
                if (cli__each_version(u->cli, &at->bucket, at->object, add_version, u, &e))
                        return cli__fail(&e, "versions of %s", at->bucket.name);
                print_total(u, at);
        }
        if (u->uploads) {
                u->kind = "unfinished uploads";
                int code = cli_s3_each_upload(u->cli, at, NULL, add, u);
                if (code)
                        return code;
                print_total(u, at);
        }
        return u->uploads ? append_usage(u, at) : CLI_OK;
}

static int usage_of(struct usage *u, const char *text)
{
        struct cli_uri at;
        struct orlop_error e;
        char uri[ORLOP_OBJECT_MAX + 256];
        int code = cli__uri(text, &at);
        if (code)
                return code;
        size_t n = strlen(at.object);
        u->bucket = &at.bucket;
        u->kind = NULL;
        u->below = n + (n && at.object[n - 1] != '/');
        u->objects = u->bytes = u->open = 0;
        enum orlop_code r = orlop_list(u->cli->h, &at.bucket, at.object, NULL, ORLOP_LIST_RECURSIVE, add, u, &e);
        if (r == ORLOP_DENIED && u->below > n && n < ORLOP_OBJECT_MAX) {
                /* The user may be limited to the folder. The output then has its final slash. */
                str_copy(at.object + n, sizeof(at.object) - n, STR("/"));
                r = orlop_list(u->cli->h, &at.bucket, at.object, NULL, ORLOP_LIST_RECURSIVE, add, u,
                               &e);
        }
        if (r == ORLOP_CANCELLED && ferror(stdout))
                return CLI_OK; /* told by cli__flush */
        if (r)
                return cli__fail(&e, "list %s", orlop_uri_text(&at.bucket, at.object, uri, sizeof(uri)));
        u->found = false;
        print_total(u, &at);
        code = hidden_usage(u, &at);
        if (!code && n > 0 && !u->found)
                cli__error("warning: %s is empty or does not exist", text);
        return code;
}

static bool usage_of_bucket(void *arg, const struct orlop_summary *s)
{
        struct usage *u = arg;
        u->bucket = &s->bucket;
        u->kind = NULL;
        print_line(u, "", s->objects, s->bytes);
        int code = s->bucket.name[0] == '.' ? CLI_OK : hidden_usage(u, &(struct cli_uri){ .bucket = s->bucket }); /* not of system buckets */
        u->code = u->code ? u->code : code;
        return !cli__interrupted();
}

int cli__run_du(struct cli *c, const struct cli_args *a)
{
        uint64_t depth;
        struct orlop_error error;
        int code = CLI_OK;
        struct err *e = cli_opt_number(a, "depth", 0, DEPTH_MAX, 1, &depth);
        if (e)
                return cli__usage(a, e);
        AUTO_FREE struct usage *u = calloc(1, sizeof(*u));
        if (!u)
                return cli__fail_err(err_static(ERR_NO_MEMORY));
        u->cli = c;
        u->depth = a->npos > 0 ? (unsigned)depth : 0;
        u->uploads = cli_has(a, "all");
        u->versions = u->uploads || cli_has(a, "versions");
        if (c->tty_out && !c->json)
                printf(LINE "%s\n", "SIZE", "OBJECTS", "NAME");
        if (a->npos == 0)
                return orlop_bucket_summary(c->h, NULL, NULL, usage_of_bucket, u, &error) ? cli__fail(&error, "list buckets") : u->code;
        for (unsigned i = 0; i < a->npos && !code; i++)
                code = usage_of(u, a->pos[i]);
        return code;
}
