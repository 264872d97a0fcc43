/* cli/sort.c: writes the samples of many shards into new shards, in another order (POST /v1/sort). */
#include "cli/data_jobs.h"
#include "meta/selection.h"

#define SHARD_SIZE ((uint64_t)256 << 20)

/* --by is a word, or the extension of the member that holds the key. */
static struct err *write_order(const struct cli_args *a, struct json_w *w)
{
        const char *by = cli_has(a, "by") ? cli_opt(a, "by") : "name";
        bool shuffle = strcmp(by, "shuffle") == 0, content = by[0] == '.';
        if (!shuffle && !content && strcmp(by, "name") != 0 && strcmp(by, "md5") != 0)
                return err_new(ERR_INVALID,
                               "--by: expecting name, shuffle, md5, or an extension such as .cls");
        if (cli_has(a, "seed") && !shuffle)
                return err_new(ERR_INVALID, "--seed requires --by shuffle");
        if (cli_has(a, "reverse") && shuffle)
                return err_new(ERR_INVALID, "--reverse cannot be combined with --by shuffle");
        if (cli_has(a, "key-type") && !content)
                return err_new(ERR_INVALID,
                               "--key-type requires --by with an extension, such as .cls");
        jw_object(w, "algorithm");
        jw_cstr(w, "kind", content ? "content" : strcmp(by, "name") == 0 ? "alphanumeric" : by);
        jw_bool(w, "decreasing", cli_has(a, "reverse"));
        jw_cstr(w, "seed", cli_opt(a, "seed"));
        if (content) {
                jw_cstr(w, "extension", by);
                jw_cstr(w, "content_key_type",
                        cli_has(a, "key-type") ? cli_opt(a, "key-type") : "string");
        }
        jw_object_end(w);
        return NULL;
}

static struct err *write_request(const struct cli_args *a, const struct cli_uri *from,
                                 const struct cli_uri *to, struct buf *out)
{
        struct json_w w;
        uint64_t size;
        TRY(cli_opt_size(a, "size", SHARD_SIZE, &size));
        jw_init(&w, out, false);
        jw_object(&w, NULL);
        cli__write_bucket(&w, "input_bck", &from->bucket);
        cli__write_bucket(&w, "output_bck", &to->bucket);
        jw_object(&w, "input_format");
        jw_cstr(&w, "template", from->object);
        jw_object_end(&w);
        jw_cstr(&w, "output_format", to->object);
        jw_u64s(&w, "output_shard_size", size);
        TRY(write_order(a, &w));
        jw_object(&w, "Config");
        jw_cstr(&w, "missing_shards", cli_has(a, "missing-ok") ? "warn" : "abort");
        jw_object_end(&w);
        jw_bool(&w, "allow_missing_end", cli_has(a, "allow-missing-end"));
        if (cli_has(a, "dot"))
                jw_cstr(&w, "dot", cli_opt(a, "dot"));
        jw_bool(&w, "dry_run", cli_has(a, "dry-run"));
        jw_object_end(&w);
        return buf_err(out);
}

/* A template may omit ".tar". */
static struct str shard_name(const struct selection *s, uint64_t i, struct buf *b)
{
        buf_clear(b);
        selection_name(s, i, b);
        struct str name = buf_str(b);
        return str_ends(name, STR(".tar")) ? (struct str){ name.p, name.n - 4 } : name;
}

static bool has_first_of(const struct selection *s, const struct selection *other)
{
        AUTO_BUF struct buf first = BUF_INIT, each = BUF_INIT;
        struct str name = shard_name(other, 0, &first);
        if (s->kind != SELECT_TEMPLATE)
                return s->kind == SELECT_ALL || str_starts(buf_str(&first), s->prefix);
        for (uint64_t i = 0; i < s->count && str_starts(name, s->range[0].before); i++)
                if (str_eq(shard_name(s, i, &each), name))
                        return true;
        return false;
}

/* New shards among the old ones would double the samples, and a failure could lose some. */
static struct err *check_apart(const struct cli_uri *from, const struct cli_uri *to)
{
        struct selection in, out;
        if (strcmp(from->bucket.name, to->bucket.name) != 0 ||
            strcmp(from->bucket.provider, to->bucket.provider) != 0 ||
            strcmp(from->bucket.namespace_, to->bucket.namespace_) != 0)
                return NULL;
        TRY(selection_parse(str_of(from->object), &in));
        TRY(selection_parse_new(str_of(to->object), &out));
        if (out.kind == SELECT_TEMPLATE &&
            (has_first_of(&in, &out) || (in.kind == SELECT_TEMPLATE && has_first_of(&out, &in))))
                return err_new(ERR_INVALID, "the source and the destination overlap: "
                                            "give the new shards other names");
        return NULL;
}

int cli__run_shard_sort(struct cli *c, const struct cli_args *a)
{
        AUTO_BUF struct buf request = BUF_INIT;
        struct cli_uri from, to;
        struct orlop_reply *reply;
        struct orlop_error error;
        char job[64];
        int code = cli__uri(a->pos[0], &from);
        if (!code)
                code = cli__uri_object(a->pos[1], &to);
        if (code)
                return code;
        struct err *e = write_request(a, &from, &to, &request);
        if (!e)
                e = check_apart(&from, &to);
        if (e)
                return cli__usage(a, e);
        const struct orlop_call call = { .method = "POST",
                                         .path = "/v1/sort",
                                         .json = buf_cstr(&request) };
        if (orlop_call(c->h, &call, &reply, &error))
                return cli__fail(&error, "%s", c->command);
        snprintf(job, sizeof(job), "%s", orlop_reply_body(reply, NULL));
        orlop_reply_free(reply);
        code = cli__job_wait(c, a, job, 0, c->command);
        if (!code)
                cli__done(c, a->pos[0], c->dry ? "can be sorted" : "sorted");
        return code;
}
