/* cli/job.c: jobs that run in the cluster: start, stop. What they do is in job_show.c. */
#include <string.h>

#include "cli/priv.h"
#include "os/clock.h"

#define FLAG_LOST_DISKS 65536u /* of cleanup-store */
#define FLAG_ERASE 131072u     /* of cleanup-store */
#define STOP_WAIT_MS 10000u

int cli__job_started(struct cli *c, const struct cli_args *a, const char *what, const char *id)
{
        bool wait = cli_has(a, "wait") && id[0];
        int code = wait ? cli__job_wait(c, a, id, 0, what) : CLI_OK;
        if (code)
                return code;
        if (c->json) {
                struct buf b = BUF_INIT;
                struct json_w w;
                cli__json_begin(c, &w, &b);
                jw_cstr(&w, "job", id);
                jw_bool(&w, "done", wait || !id[0]);
                cli__json_end(&w);
        } else if (!id[0] || wait) {
                cli__say(c, "%s: done\n", what);
        } else {
                cli__say(c, "%s: job %s started; follow it with \"orlop job wait %s\"\n", what, id, id);
        }
        return CLI_OK;
}

/* The value of start and stop: ID or Kind, a bucket, a node. */
static int args_message(const struct cli_args *a, const char *id, const char *kind, const char *bucket, struct buf *out)
{
        struct json_w w;
        struct cli_uri u;
        jw_init(&w, out, false);
        jw_object(&w, NULL);
        jw_cstr(&w, "ID", id);
        jw_cstr(&w, "Kind", kind);
        if (cli_opt(a, "node"))
                jw_cstr(&w, "DaemonID", cli_opt(a, "node"));
        if (cli_has(a, "force"))
                jw_bool(&w, "Force", true);
        unsigned flags = (cli_has(a, "lost-disks") ? FLAG_LOST_DISKS : 0) | (cli_has(a, "erase") ? FLAG_ERASE : 0);
        if (flags != 0)
                jw_int(&w, "flags", flags);
        if (bucket) {
                int code = cli__uri_bucket(bucket, &u);
                if (code)
                        return code;
                cli__write_bucket(&w, "Bck", &u.bucket);
        }
        jw_object_end(&w);
        return buf_cstr(out) ? CLI_OK : CLI_FAILED;
}

int cli__run_job_stop(struct cli *c, const struct cli_args *a)
{
        AUTO_BUF struct buf value = BUF_INIT;
        const char *kind = cli_opt(a, "kind"), *id = a->npos ? a->pos[0] : NULL;
        if (!id == !kind)
                return cli__usage(a, err_new(ERR_INVALID, "job stop: give either a job ID or --kind"));
        int code = args_message(a, id, kind, NULL, &value);
        if (!code && id) {
                AUTO_JSON json_t *nodes = NULL;
                code = cli__job_query(c, a, id, &nodes); /* stopping nothing is no error on the wire; here it is */
                if (code == CLI_NOT_FOUND)
                        code = cli__job_missing(c, id);
        }
        if (!code)
                code = cli__act(c, "PUT", "/v1/cluster", NULL, NULL, "stop", "", buf_cstr(&value), NULL);
        if (!code && id) /* the same job can start again only after this one has ended */
                (void)orlop_job_wait(c->h, id, STOP_WAIT_MS, NULL);
        if (!code)
                cli__done(c, id ? id : kind, "asked to stop");
        return code;
}

static bool is_kind(const struct cli_args *a, const char *kind)
{
        return strcmp(a->pos[0], kind) == 0;
}

/* A limit that a kind does not have is refused where objects would be deleted or replaced. */
static struct err *check_limits(const struct cli_args *a)
{
        bool destroys = is_kind(a, "lifecycle") || is_kind(a, "lru") || is_kind(a, "lru-eviction") || is_kind(a, "encrypt");
        bool whole_disks = is_kind(a, "resilver") || is_kind(a, "cleanup-store") || is_kind(a, "cleanup");
        bool by_prefix = is_kind(a, "rebalance") || is_kind(a, "rechunk") || is_kind(a, "prefetch-listrange") || is_kind(a, "prefetch-objects");
        bool by_node = whole_disks || is_kind(a, "scrub") || is_kind(a, "load-lom-cache") || is_kind(a, "warm-up-metadata");
        const struct {
                bool ignored;
                const char *limit, *scope;
        } limits[] = {
                { cli_has(a, "prefix") && !by_prefix, "--prefix", "names" },
                { cli_has(a, "node") && !by_node, "--node", "targets" },
                { a->npos > 1 && whole_disks, "a bucket", "buckets" },
        };
        if (cli_has(a, "lost-disks") && !is_kind(a, "cleanup-store") && !is_kind(a, "cleanup"))
                return err_new(ERR_INVALID, "--lost-disks applies only to cleanup-store");
        if (cli_has(a, "erase") && !is_kind(a, "cleanup-store") && !is_kind(a, "cleanup"))
                return err_new(ERR_INVALID, "--erase applies only to cleanup-store");
        for (size_t i = 0; i < ARRAY_LEN(limits); i++) {
                if (limits[i].ignored && destroys)
                        return err_new(ERR_INVALID, "%s was not started: it covers all %s, and %s cannot limit it", a->pos[0],
                                       limits[i].scope, limits[i].limit);
                if (limits[i].ignored)
                        cli__error("warning: %s covers all %s; %s has no effect", a->pos[0], limits[i].scope, limits[i].limit);
        }
        return NULL;
}

int cli__run_job_start(struct cli *c, const struct cli_args *a)
{
        AUTO_BUF struct buf value = BUF_INIT;
        AUTO_FREE char *id = NULL;
        const char *prefix = cli_opt(a, "prefix");
        if (strcmp(a->pos[0], "resilver") == 0 && !cli_opt(a, "node"))
                return cli__usage(a, err_new(ERR_INVALID, "job start resilver: it runs on one target: name it with --node"));
        struct err *e = check_limits(a);
        if (e)
                return cli__usage(a, e);
        int code = args_message(a, NULL, a->pos[0], a->npos > 1 ? a->pos[1] : NULL, &value);
        if (!code)
                code = cli__act(c, "PUT", "/v1/cluster", NULL, NULL, "start", prefix ? prefix : "", buf_cstr(&value), &id);
        return code ? code : cli__job_started(c, a, a->pos[0], id ? id : "");
}
