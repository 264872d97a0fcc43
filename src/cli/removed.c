/* cli/removed.c: buckets that were removed and are kept for a while. */
#include <inttypes.h>
#include <string.h>

#include "cli/priv.h"

#define PATH "/v1/orlop/removed-buckets"

const char *cli__json_uri(const json_t *bucket, char buf[static 256])
{
        const json_t *space = json_object_get(bucket, "namespace");
        const char *uuid = cli__field(space, "uuid"), *name = cli__field(space, "name");
        struct orlop_bucket b = { .name = "" };
        str_copy(b.name, sizeof(b.name), str_of(cli__field(bucket, "name")));
        str_copy(b.provider, sizeof(b.provider), str_of(cli__field(bucket, "provider")));
        if (uuid[0] || name[0])
                snprintf(b.namespace_, sizeof(b.namespace_), "@%s#%s", uuid, name);
        return orlop_uri_text(&b, NULL, buf, 256);
}

/* "ais://name" of an entry of the list. */
static const char *uri_of(const json_t *one, char buf[static 256])
{
        return cli__json_uri(json_object_get(one, "bucket"), buf);
}

/* Entries of this URI (null: all) and id (null: any), the newest last. */
static bool is_meant(const json_t *one, const char *uri, const char *id)
{
        char text[256];
        return (uri == NULL || strcmp(uri_of(one, text), uri) == 0) &&
               (id == NULL || strcmp(cli__field(one, "id"), id) == 0);
}

void cli__say_kept(struct cli *c, const char *uri)
{
        AUTO_JSON json_t *all = c->json || c->quiet ? NULL : cli__own_json(c, PATH);
        const json_t *newest = NULL;
        char until[32];
        for (size_t i = 0; i < json_array_size(all); i++)
                if (is_meant(json_array_get(all, i), uri, NULL))
                        newest = json_array_get(all, i);
        if (newest != NULL)
                cli__say(c, "until %s you can undo this with: orlop bucket restore %s\n",
                         cli__when((int64_t)cli__number(newest, "until"), until), uri);
}

static void print_one(const struct cli *c, const json_t *one)
{
        char uri[256], when[32], until[32], size[32] = "?";
        const char *user = cli__field(one, "user");
        if (c->json) {
                cli__json_line(one);
                return;
        }
        if (json_object_get(one, "bytes") != NULL)
                cli__bytes(cli__number(one, "bytes"), size);
        printf("%-32s %-19s  %-19s  %10s  %s  %s", uri_of(one, uri),
               cli__when((int64_t)cli__number(one, "removed"), when),
               cli__when((int64_t)cli__number(one, "until"), until), size, cli__field(one, "id"),
               cli__field(one, "address"));
        if (user[0]) {
                printf(" ");
                printf("%s", user);
        }
        printf("\n");
}

int cli__run_bucket_removed(struct cli *c, const struct cli_args *a)
{
        AUTO_JSON json_t *all = NULL;
        int code = cli__get_json(c, PATH, "", NULL, NULL, &all);
        (void)a;
        if (!code && !c->json && json_array_size(all) > 0)
                printf("%-32s %-19s  %-19s  %10s  %-16s  %s\n", "bucket", "removed", "retained until",
                       "size", "id", "by");
        for (size_t i = 0; !code && i < json_array_size(all); i++)
                print_one(c, json_array_get(all, i));
        return code;
}

/* ---- restore, purge ---- */

/* The bucket's URI as the server writes it. */
static int uri_arg(const char *arg, char ret[static 256])
{
        struct cli_uri u;
        int code = cli__uri_bucket(arg, &u);
        if (!code)
                orlop_uri_text(&u.bucket, NULL, ret, 256);
        return code;
}

static int none(const char *uri)
{
        cli__error("%s is not among the removed buckets (orlop bucket removed)", uri);
        return CLI_NOT_FOUND;
}

void cli__write_bucket(struct json_w *w, const char *key, const struct orlop_bucket *b)
{
        struct str space = str_of(b->namespace_);
        if (str_starts(space, STR("@")))
                space = str_skip(space, 1);
        struct str uuid = str_cut(&space, '#');
        jw_object(w, key);
        jw_cstr(w, "name", b->name);
        jw_cstr(w, "provider", b->provider);
        jw_object(w, "namespace");
        jw_str(w, "uuid", uuid);
        jw_str(w, "name", space);
        jw_object_end(w);
        jw_object_end(w);
}

static int act(struct cli *c, const char *action, const json_t *one, const struct orlop_bucket *to, bool force)
{
        AUTO_BUF struct buf value = BUF_INIT;
        AUTO_FREE char *text = NULL;
        struct json_w w;
        jw_init(&w, &value, false);
        jw_object(&w, NULL);
        jw_cstr(&w, "id", cli__field(one, "id"));
        if (to != NULL)
                cli__write_bucket(&w, "to", to);
        jw_object_end(&w);
        return cli__act(c, "POST", "/v1/orlop", force ? "force=true" : NULL, NULL, action, "", buf_cstr(&value), &text);
}

int cli__run_bucket_restore(struct cli *c, const struct cli_args *a)
{
        AUTO_JSON json_t *all = NULL;
        const json_t *newest = NULL;
        const char *as = cli_opt(a, "as");
        struct cli_uri to;
        char uri[256], as_uri[256];
        int code = uri_arg(a->pos[0], uri);
        if (!code && as != NULL)
                code = cli__uri_bucket(as, &to);
        if (!code)
                code = cli__get_json(c, PATH, "", NULL, NULL, &all);
        for (size_t i = 0; !code && i < json_array_size(all); i++)
                if (is_meant(json_array_get(all, i), uri, cli_opt(a, "id")))
                        newest = json_array_get(all, i);
        if (!code && newest == NULL)
                return none(uri);
        if (!code)
                code = act(c, "restore-bucket", newest, as != NULL ? &to.bucket : NULL, cli_has(a, "force"));
        if (!code)
                cli__done(c, as != NULL ? orlop_uri_text(&to.bucket, NULL, as_uri, sizeof(as_uri)) : uri,
                          "restored");
        return code;
}

static int purge(struct cli *c, const json_t *all, const char *uri, const char *id)
{
        size_t done = 0;
        int code = CLI_OK;
        for (size_t i = 0; i < json_array_size(all) && !code; i++) {
                const json_t *one = json_array_get(all, i);
                char text[256];
                if (!is_meant(one, uri, id))
                        continue;
                code = c->dry ? CLI_OK : act(c, "purge-bucket", one, NULL, false);
                if (c->dry)
                        cli__would(c, "purge", NULL, uri_of(one, text));
                else if (!code)
                        cli__done(c, uri_of(one, text), "deleted permanently");
                done++;
        }
        return code == CLI_OK && done == 0 && (uri != NULL || id != NULL) ? none(uri != NULL ? uri : id) : code;
}

int cli__run_bucket_purge(struct cli *c, const struct cli_args *a)
{
        AUTO_JSON json_t *all = NULL;
        char uri[256];
        if ((a->npos == 0) != cli_has(a, "all"))
                return cli__usage(a, err_new(ERR_INVALID, "expecting removed buckets, or --all"));
        if (!c->dry && !cli_has(a, "force") &&
            !(c->tty_err && cli__confirm("The buckets cannot be restored afterwards. Continue?"))) {
                cli__error("nothing was removed: use --force to delete permanently without confirmation");
                return CLI_FAILED;
        }
        int code = cli__get_json(c, PATH, "", NULL, NULL, &all);
        if (!code && a->npos == 0)
                return purge(c, all, NULL, cli_opt(a, "id"));
        for (unsigned i = 0; i < a->npos && !code; i++) {
                code = uri_arg(a->pos[i], uri);
                if (!code)
                        code = purge(c, all, uri, cli_opt(a, "id"));
        }
        return code;
}
