/* cli/import/command.c: `orlop import`: its arguments, and the order of its steps. */
#include "cli/import/import.h"
#include "cli/import/range.h"
#include "cli/upgrade.h"
#include "meta/s3_store.h"
#include "net/http_client.h"
#include "os/clock.h"

/* ---- which buckets ---- */

struct choice {
        char from[BUCKET_NAME_MAX + 1];
        struct orlop_bucket to;
};

/* "NAME" or "NAME=NEWNAME" */
static struct err *choose(struct str text, struct buf *chosen)
{
        struct choice c = { .to.provider = "ais" };
        struct str to = text, from = str_cut(&to, '=');
        if (str_starts(from, STR("s3://")))
                from = str_skip(from, 5);
        if (str_starts(to, STR("ais://")))
                to = str_skip(to, 6);
        if (str_find(text, '=') < 0)
                to = from;
        TRY(bck_name_check(from));
        TRY(bck_name_check(to));
        str_copy(c.from, sizeof(c.from), from);
        str_copy(c.to.name, sizeof(c.to.name), to);
        for (size_t at = 0; at < chosen->n; at += sizeof(c))
                if (strcmp(((const struct choice *)(const void *)(chosen->p + at))->to.name, c.to.name) == 0)
                        return err_new(ERR_INVALID, "two buckets cannot be imported into ais://%s by one command", c.to.name);
        buf_add(chosen, &c, sizeof(c));
        return buf_err(chosen);
}

static void notice_minio(struct import *m, const struct http_reply *r)
{
        m->minio = m->minio || str_starts(http_reply_header(r, STR("Server")), STR("MinIO"));
}

static struct err *choose_page(struct import *m, struct arena *a, struct str *token, struct buf *chosen)
{
        AUTO_REPLY struct http_reply *r = NULL;
        struct import_read rq = { .root = "ListAllMyBucketsResult" };
        char text[256];
        if (token->n > 0)
                rq.query = str_printf(a, "continuation-token=" STR_FMT, STR_ARG(str_percent_encode(a, *token, false)));
        TRY_WRAP(import_read(m->source, &rq, a, &r), "list the source's buckets");
        notice_minio(m, r);
        const struct xml_node *list = xml_child(rq.xml, "Buckets");
        for (const struct xml_node *x = list != NULL ? xml_child(list, "Bucket") : NULL; x != NULL; x = xml_same(x)) {
                AUTO_ERR struct err *e = choose(xml_child_text(x, "Name"), chosen);
                if (e != NULL)
                        import_report(m, IMPORT_NOT_CARRIED, xml_child_text(x, "Name"), STR_NONE, "%s", err_text(e, text, sizeof(text)));
        }
        *token = xml_child_text(rq.xml, "ContinuationToken");
        return NULL;
}

/* Lists all buckets if none was named, and otherwise checks that they exist. */
static struct err *check_source(struct import *m, struct buf *chosen)
{
        AUTO_ARENA struct arena a; /* its ceiling ends a listing that never does */
        struct str token = STR_NONE;
        bool all = chosen->n == 0;
        arena_init(&a, 65536, (size_t)256 << 20);
        for (size_t at = 0; at < chosen->n; at += sizeof(struct choice)) {
                AUTO_REPLY struct http_reply *r = NULL;
                struct import_read rq = { .bucket = ((const struct choice *)(const void *)(chosen->p + at))->from, .query = STR("list-type=2&max-keys=1") };
                TRY(import_read(m->source, &rq, &a, &r));
                notice_minio(m, r);
        }
        while (all) {
                TRY(choose_page(m, &a, &token, chosen));
                all = token.n > 0;
        }
        return NULL;
}

/* ---- the run ---- */

static struct err *check_cluster(struct import *m)
{
        AUTO_JSON json_t *status = NULL;
        TRY(import_call(m, (struct orlop_call){ .method = "GET", .path = CLI_UPGRADE_PATH }, NULL, &status));
        return cli_upgrade_check(status);
}

static void import_bucket(struct import *m, const struct choice *c)
{
        struct import_bucket b = { .import = m, .from = c->from, .to = c->to };
        char subject[BUCKET_NAME_MAX + 16], text[1024];
        snprintf(b.source, sizeof(b.source), STR_FMT "/%s", STR_ARG(m->service), c->from);
        struct err *e = import_bucket_prepare(&b);
        if (e == NULL) {
                e = import_objects(&b);
                import_report_bucket(&b);
                if (e == NULL)
                        import_bucket_finish(&b);
                e = err_first(e, import_cutover_end(&b));
        }
        if (e == NULL)
                e = import_minio_find_hidden(&b);
        snprintf(subject, sizeof(subject), "bucket %s", c->from);
        if (e != NULL && e->code == ERR_UNAVAILABLE) {
                import_fail(m, err_wrap(e, "%s", subject));
                return;
        }
        if (e != NULL && !import_stopped(m))
                import_report(m, IMPORT_NOT_CARRIED, str_of(subject), STR_NONE, "%s", err_text(e, text, sizeof(text)));
        err_free(e);
}

/* The import cannot see whether an application depends on these. */
static void report_minio_differences(struct import *m)
{
        static const char *const notes[][2] = {
                { "uploads with tags", "a PUT with x-amz-tagging also requires s3:PutObjectTagging "
                                       "in Orlop; add it to the roles of such clients" },
                { "leading slashes", "MinIO stores \"/a\" as \"a\", but they are two names in "
                                     "Orlop; clients must drop the slash" },
                { "new buckets", "unlike in MinIO, a public ACL takes effect in them, and browsers "
                                 "require CORS rules or net.http.cors_origins" },
        };
        for (size_t i = 0; i < ARRAY_LEN(notes); i++)
                import_report(m, IMPORT_NOTE, str_of(notes[i][0]), STR_NONE, "%s", notes[i][1]);
        if (!cli_has(m->args, "minio-drives"))
                import_report(m, IMPORT_NOTE, STR("hidden objects"), STR_NONE,
                              "MinIO does not list \"a/b\" while an object \"a\" exists, so such objects are not "
                              "imported; find them with --minio-drives before you delete the source");
}

static struct err *check_unused(struct import *m, const struct choice *c)
{
        struct import_bucket b = { .import = m, .from = c->from, .to = c->to, .exists = true };
        return import_cutover_check(&b);
}

static struct err *run(struct import *m, struct buf *chosen)
{
        const char *file = cli_opt(m->args, "iam-file");
        TRY(check_cluster(m));
        TRY(check_source(m, chosen));
        m->shows_all = m->minio && import_minio_shows_all(m);
        for (size_t at = 0; at < chosen->n && !m->dry_run && !cli_has(m->args, "in-use"); at += sizeof(struct choice))
                TRY(check_unused(m, (const struct choice *)(const void *)(chosen->p + at)));
        if (file != NULL || cli_has(m->args, "iam"))
                TRY(import_iam(m, file));
        for (size_t at = 0; at < chosen->n && !import_stopped(m); at += sizeof(struct choice))
                import_bucket(m, (const struct choice *)(const void *)(chosen->p + at));
        if (m->minio)
                report_minio_differences(m);
        return NULL;
}

static struct err *read_arguments(struct import *m, struct buf *chosen)
{
        const struct cli_args *a = m->args;
        TRY(cli__jobs(a, &m->jobs));
        TRY(import_addresses_read(m));
        if (cli_has(a, "iam") && cli_has(a, "iam-file"))
                return err_new(ERR_INVALID, "give either --iam or --iam-file");
        TRY(s3_store_check_addressing("--addressing-style", str_of(cli_opt(a, "addressing-style"))));
        if (m->prefix.n > OBJECT_NAME_MAX)
                return err_new(ERR_INVALID, "--prefix is longer than any name");
        for (unsigned i = 1; i < a->npos; i++)
                TRY(choose(str_of(a->pos[i]), chosen));
        return NULL;
}

static struct err *open_source(struct import *m, struct arena *a)
{
        struct backend_options o;
        backend_environment(a, &o);
        o.endpoint = str_of(m->args->pos[0]);
        m->access_key = o.access_key;
        TRY(backends_new(&o, &m->source));
        backend_s3_set_addressing(m->source, cli_opt(m->args, "addressing-style"));
        if (!backends_has(m->source, &(struct bck){ .provider = PROVIDER_AWS }))
                return err_new(ERR_INVALID, "there are no credentials for the source: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY");
        return NULL;
}

int cli__run_import(struct cli *c, const struct cli_args *a)
{
        AUTO_BUF struct buf chosen = BUF_INIT;
        AUTO_ARENA struct arena arena;
        struct import m = { .cli = c,
                            .args = a,
                            .prefix = str_of(cli_opt(a, "prefix")),
                            .dry_run = cli_has(a, "dry-run"),
                            .final = cli_has(a, "final"),
                            .delete = cli_has(a, "delete") || cli_has(a, "final"),
                            .verify = cli_has(a, "verify"),
                            .allow_loss = cli_has(a, "allow-loss"),
                            .plaintext = cli_has(a, "no-encryption") };
        int64_t start = clock_mono_ns();
        arena_init(&arena, 1024, 0);
        struct err *e = read_arguments(&m, &chosen);
        if (e != NULL) {
                buf_fini(&m.addresses);
                return cli__usage(a, e);
        }
        mutex_init(&m.lock, "import", RANK_LEAF);
        e = open_source(&m, &arena);
        if (e == NULL)
                e = run(&m, &chosen);
        if (e != NULL)
                import_fail(&m, e);
        int code = import_report_end(&m, clock_mono_ns() - start);
        backends_free(m.source);
        buf_fini(&m.addresses);
        for (unsigned i = 0; i < IMPORT_LISTS; i++)
                buf_fini(&m.lists[i]);
        mutex_fini(&m.lock);
        return code;
}
