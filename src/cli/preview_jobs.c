/* cli/preview_jobs.c: dry runs of "job start", for the kinds that delete or replace objects. */
#include <string.h>

#include "cli/preview.h"
#include "cli/settings.h"
#include "meta/bucket.h"
#include "os/clock.h"
#include "s3/when.h"

struct listing {
        struct cli *cli;
        const struct orlop_bucket *bucket;
        int64_t used_before_ns; /* for lru */
};

/* ---- lru ---- */

static bool print_idle(void *arg, const struct orlop_entry *entry)
{
        const struct listing *l = arg;
        int64_t used_ns;
        if (!s3_when_iso(str_of(entry->atime), &used_ns) || used_ns <= l->used_before_ns)
                cli__would_object(l->cli, "may-evict", l->bucket, entry->name, NULL);
        return !cli__interrupted();
}

/* Each target chooses among these objects by the usage of its disks at that moment. */
static int preview_lru(struct cli *c, const struct orlop_bucket *b)
{
        AUTO_JSON json_t *props = NULL;
        struct orlop_error error;
        int64_t idle_ns;
        uint64_t access;
        int code = cli__read_props(c, b, &props);
        if (code)
                return code;
        const json_t *lru = json_object_get(props, "lru");
        if (!str_duration(str_of(cli__field(lru, "dont_evict_time")), &idle_ns) ||
            !str_u64(str_of(cli__field(props, "access")), &access))
                return cli__fail_err(err_new(ERR_MALFORMED,
                                             "the server sent invalid properties for %s", b->name));
        if (!json_is_true(json_object_get(lru, "enabled")) || !(access & ACCESS_DELETE_OBJ) ||
            cli__field(props, "versions")[0] ||
            cli__field(json_object_get(props, "backend_bck"), "name")[0])
                return CLI_OK;
        struct listing l = { c, b, clock_wall_ns() - idle_ns };
        if (orlop_list(c->h, b, NULL, NULL,
                       ORLOP_LIST_RECURSIVE | ORLOP_LIST_DETAILS | ORLOP_LIST_CACHED, print_idle,
                       &l, &error))
                return cli__fail(&error, "list %s", b->name);
        return CLI_OK;
}

/* ---- encrypt ---- */

static bool print_unencrypted(void *arg, const json_t *version)
{
        const struct listing *l = arg;
        if (json_is_false(json_object_get(version, "encrypted")))
                cli__would_object(l->cli, "encrypt", l->bucket, cli__field(version, "name"),
                                  cli__field(version, "version"));
        return true;
}

static int preview_encrypt(struct cli *c, const struct orlop_bucket *b)
{
        AUTO_JSON json_t *setting = NULL;
        struct orlop_error error;
        int code = cli__read_setting(c, b, NULL, "encryption", &setting);
        if (code)
                return code;
        if (!setting) {
                cli__error(
                        "%s has no default encryption: set it with \"orlop bucket settings set\"",
                        b->name);
                return CLI_FAILED;
        }
        if (cli__each_version(c, b, "", print_unencrypted, &(struct listing){ c, b, 0 }, &error))
                return cli__fail(&error, "versions of %s", b->name);
        return CLI_OK;
}

/* ---- the command ---- */

struct preview {
        struct cli *cli;
        int (*of_bucket)(struct cli *c, const struct orlop_bucket *b);
        int code; /* of the first bucket that failed */
};

static bool preview_bucket(void *arg, const struct orlop_bucket *b)
{
        struct preview *p = arg;
        int code = b->name[0] == '.' ? CLI_OK : p->of_bucket(p->cli, b); /* not system buckets */
        p->code = p->code ? p->code : code;
        return !cli__interrupted();
}

int cli__preview_job_start(struct cli *c, const struct cli_args *a)
{
        struct preview p = { .cli = c };
        struct orlop_error error;
        struct cli_uri u;
        const char *kind = a->pos[0];
        if (strcmp(kind, "lifecycle") == 0)
                p.of_bucket = cli__preview_lifecycle;
        else if (strcmp(kind, "lru") == 0 || strcmp(kind, "lru-eviction") == 0)
                p.of_bucket = preview_lru;
        else if (strcmp(kind, "encrypt") == 0)
                p.of_bucket = preview_encrypt;
        else
                return cli__usage(
                        a, err_new(ERR_INVALID,
                                   "%s was not started: only lifecycle, lru and encrypt have a dry "
                                   "run, because the other kinds delete no objects",
                                   kind));
        if (cli_has(a, "node") || cli_has(a, "prefix"))
                return cli__usage(a,
                                  err_new(ERR_INVALID,
                                          "--dry-run cannot be combined with --node or --prefix"));
        if (p.of_bucket == preview_lru && !c->quiet)
                cli__error("note: listed objects are evicted only when a disk is above "
                           "space.highwm or a cache is full; when writes run out of space, any "
                           "cached cloud object can be evicted");
        if (a->npos > 1) {
                int code = cli__uri_bucket(a->pos[1], &u);
                return code ? code : p.of_bucket(c, &u.bucket);
        }
        if (p.of_bucket == preview_encrypt)
                return cli__usage(a, err_new(ERR_INVALID, "job start encrypt requires a bucket"));
        return orlop_bucket_list(c->h, NULL, preview_bucket, &p, &error)
                       ? cli__fail(&error, "list buckets")
                       : p.code;
}
