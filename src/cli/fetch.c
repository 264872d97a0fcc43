/* cli/fetch.c: what a link leads to becomes an object: the cluster fetches it, not this program. */
#include <string.h>

#include "cli/priv.h"

/* Wire: a "range" without braces is one link; its names come from the links. */
static struct err *write_request(const char *link, const struct cli_uri *to, bool overwrite, struct buf *b)
{
        size_t n = strlen(to->object);
        bool into = n == 0 || to->object[n - 1] == '/';
        struct json_w w;
        jw_init(&w, b, false);
        jw_object(&w, NULL);
        jw_cstr(&w, "type", into ? "range" : "single");
        cli__write_bucket(&w, "bucket", &to->bucket);
        jw_cstr(&w, into ? "template" : "link", link);
        jw_cstr(&w, into ? "subdir" : "object_name", to->object);
        jw_strf(&w, "description", "%s", link);
        jw_bool(&w, "overwrite", overwrite);
        jw_object_end(&w);
        return buf_err(b);
}

int cli__run_fetch(struct cli *c, const struct cli_args *a)
{
        AUTO_BUF struct buf b = BUF_INIT;
        AUTO_JSON json_t *answer = NULL;
        struct orlop_reply *r;
        struct orlop_error error;
        struct cli_uri to;
        size_t n;
        int code = cli__uri(a->pos[1], &to);
        if (code)
                return code;
        struct err *e = write_request(a->pos[0], &to, cli_has(a, "overwrite"), &b);
        if (e)
                return cli__fail_err(e);
        const struct orlop_call call = { .method = "POST", .path = "/v1/download", .json = buf_cstr(&b) };
        if (orlop_call(c->h, &call, &r, &error))
                return cli__fail(&error, "fetch %s", a->pos[0]);
        const char *text = orlop_reply_body(r, &n);
        e = json_parse((struct str){ text, n }, SIZE_MAX, &answer);
        orlop_reply_free(r);
        return e ? cli__fail_err(e) : cli__job_started(c, a, "fetch", cli__field(answer, "id"));
}
