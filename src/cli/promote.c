/* cli/promote.c: orlop promote: files of a target become objects. The result tells how many files
 * were skipped because their objects exist. */
#include "cli/settings.h"

struct outcome {
        char job[64]; /* empty if the node has stored the files at once */
        uint64_t stored, skipped;
};

static int start(struct cli *c, const struct cli_args *a, const struct cli_uri *to,
                 struct outcome *ret)
{
        AUTO_TARGET struct cli_target t = { .path = "" };
        AUTO_BUF struct buf value = BUF_INIT;
        struct orlop_reply *reply;
        struct orlop_error error;
        struct json_w w;
        jw_init(&w, &value, false);
        jw_object(&w, NULL);
        jw_cstr(&w, "src", a->pos[0]);
        jw_cstr(&w, "obj", to->object);
        jw_bool(&w, "rcr", cli_has(a, "recursive"));
        jw_bool(&w, "ovw", cli_has(a, "overwrite"));
        jw_bool(&w, "dls", cli_has(a, "delete-source"));
        jw_object_end(&w);
        cli__target_of("objects", &to->bucket, "", NULL, &t);
        const struct orlop_call call = { .method = "POST",
                                         .path = t.path,
                                         .query = buf_cstr(&t.query),
                                         .action = "promote",
                                         .name = a->pos[0],
                                         .value = buf_cstr(&value) };
        if (call.query == NULL || call.value == NULL)
                return cli__fail_err(err_static(ERR_NO_MEMORY));
        if (orlop_call(c->h, &call, &reply, &error))
                return cli__fail(&error, "promote %s", a->pos[0]);
        struct str counts = str_of(orlop_reply_header(reply, "Orlop-Promoted"));
        str_copy(ret->job, sizeof(ret->job), str_trim(str_of(orlop_reply_body(reply, NULL))));
        if (counts.n > 0 && str_u64(str_cut(&counts, ' '), &ret->stored))
                (void)str_u64(counts, &ret->skipped);
        orlop_reply_free(reply);
        return CLI_OK;
}

/* The total of a target's part includes the skipped files. */
static int await_job(struct cli *c, const struct cli_args *a, struct outcome *o)
{
        AUTO_JSON json_t *targets = NULL;
        const char *target;
        json_t *parts;
        int code = cli__job_wait(c, a, o->job, 0, "promote");
        if (code == CLI_OK)
                code = cli__job_query(c, a, o->job, &targets);
        json_object_foreach (targets, target, parts) {
                const json_t *part = json_array_get(parts, 0);
                uint64_t stored = cli__number(json_object_get(part, "stats"), "loc-objs");
                o->stored += stored;
                o->skipped += MAX(cli__number(part, "total-objs"), stored) - stored;
        }
        return code;
}

static void print_outcome(struct cli *c, const struct outcome *o)
{
        char stored[32], skipped[32];
        if (c->json) {
                struct buf b = BUF_INIT;
                struct json_w w;
                cli__json_begin(c, &w, &b);
                jw_cstr(&w, "job", o->job);
                jw_bool(&w, "done", true);
                jw_uint(&w, "stored", o->stored);
                jw_uint(&w, "skipped", o->skipped);
                cli__json_end(&w);
        } else if (o->skipped > 0) {
                cli__say(c,
                         "promote: done, %s stored, %s skipped because their objects exist; "
                         "--overwrite replaces those\n",
                         cli__count(o->stored, stored), cli__count(o->skipped, skipped));
        } else {
                cli__say(c, "promote: done\n");
        }
}

int cli__run_promote(struct cli *c, const struct cli_args *a)
{
        struct outcome o = {};
        struct cli_uri to;
        int code = cli__uri(a->pos[1], &to);
        if (code == CLI_OK)
                code = start(c, a, &to, &o);
        if (code == CLI_OK && o.job[0] != '\0')
                code = cli_has(a, "wait") ? await_job(c, a, &o)
                                          : cli__job_started(c, a, "promote", o.job);
        if (code == CLI_OK && (o.job[0] == '\0' || cli_has(a, "wait")))
                print_outcome(c, &o);
        return code;
}
