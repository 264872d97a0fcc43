/* cli/uploads.c: listing and aborting unfinished multipart uploads and appends. */
#include <string.h>

#include "cli/guard.h"
#include "cli/s3_call.h"
#include "cli/settings.h"
#include "os/clock.h"
#include "s3/when.h"

struct selection {
        const struct cli *cli;
        struct cli_uri at;
        bool recursive, abort;
        const char *id;   /* null: any */
        int64_t until_ns; /* uploads that began later are left out */
        uint64_t found;
        int code; /* of the last abort that failed */
};

static bool is_selected(void *arg, const struct orlop_entry *upload)
{
        const struct selection *s = arg;
        bool is_named = strcmp(upload->name, s->at.object) == 0 ||
                        (s->recursive && !cli_prefix_overreaches(s->at.object, upload->name));
        int64_t begun_ns;
        if (!s3_when_iso(str_of(upload->modified), &begun_ns))
                begun_ns = INT64_MAX;
        return is_named && (!s->id || strcmp(s->id, upload->version) == 0) &&
               begun_ns <= s->until_ns;
}

static void print_upload(const struct selection *s, const struct orlop_entry *upload)
{
        char uri[ORLOP_OBJECT_MAX + 256], size[32];
        struct buf b = BUF_INIT;
        struct json_w w;
        orlop_uri_text(&s->at.bucket, upload->name, uri, sizeof(uri));
        if (!s->cli->json) {
                printf("%s%s  %.19sZ  %10s  %s\n", s->abort ? "aborted " : "", upload->version,
                       upload->modified, cli__bytes(upload->size, size), uri);
                return;
        }
        jw_init(&w, &b, false);
        jw_object(&w, NULL);
        jw_cstr(&w, "uri", uri);
        jw_cstr(&w, "id", upload->version);
        jw_cstr(&w, "started", upload->modified);
        jw_uint(&w, "bytes", upload->size);
        cli__json_end(&w);
}

static bool take(void *arg, const struct orlop_entry *upload)
{
        struct selection *s = arg;
        int code = s->abort && !s->cli->dry ? cli_s3_abort_upload(s->cli, &s->at.bucket, upload)
                                            : CLI_OK;
        s->found += code == CLI_OK;
        if (s->cli->dry)
                cli__would_object(s->cli, "abort-upload", &s->at.bucket, upload->name, NULL);
        else if (code == CLI_OK)
                print_upload(s, upload);
        else if (code != CLI_NOT_FOUND) /* else it has finished meanwhile */
                s->code = code;
        return !cli__interrupted();
}

static int run(struct selection *s, const struct cli_args *a)
{
        int64_t age_ns = 0;
        struct err *e = cli_opt_duration(a, "older-than", 0, &age_ns);
        if (e)
                return cli__usage(a, e);
        s->until_ns = age_ns > 0 ? clock_wall_ns() - age_ns : INT64_MAX;
        int code = cli__uri(a->pos[0], &s->at);
        if (!code && s->recursive)
                cli__enter_own_folder(s->cli, &s->at);
        if (!code &&
            (cli_has(a, "appends") || (s->id && str_starts(str_of(s->id), STR("append-")))))
                code = cli_s3_each_append(s->cli, &s->at, is_selected, take, s);
        return code ? code : cli_s3_each_upload(s->cli, &s->at, is_selected, take, s);
}

int cli__run_uploads_ls(struct cli *c, const struct cli_args *a)
{
        return run(&(struct selection){ .cli = c, .recursive = true }, a);
}

int cli__run_uploads_rm(struct cli *c, const struct cli_args *a)
{
        struct selection s = { .cli = c,
                               .recursive = cli_has(a, "recursive"),
                               .abort = true,
                               .id = a->npos > 1 ? a->pos[1] : NULL };
        int code = run(&s, a);
        if (code || s.code)
                return code ? code : s.found > 0 ? CLI_PARTIAL : s.code;
        if (s.found == 0)
                cli__error("no unfinished upload of %s matches%s%s", a->pos[0],
                           s.recursive ? "" : "; use -r for a bucket or a directory",
                           cli_has(a, "appends") ? "" : "; use --appends for unflushed appends");
        return s.found > 0 ? CLI_OK : CLI_NOT_FOUND;
}
