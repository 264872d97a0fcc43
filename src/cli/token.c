/* cli/token.c: bearer tokens: signed by a key that is here, explained, revoked. */
#include <inttypes.h>

#include "auth/token.h"
#include "base/text.h"
#include "cli/priv.h"
#include "os/clock.h"
#include "os/file.h"
#include "os/secret.h"

/* ---- make ---- */

static struct err *read_key(const struct cli_args *a, struct signing_key **ret)
{
        AUTO_BUF struct buf b = BUF_INIT;
        const char *path = cli_opt(a, "key");
        if (!path)
                return err_new(ERR_INVALID, "--key is missing");
        TRY_WRAP(secret_read_shared(path, SIGNING_KEY_MAX, &b), "--key %s", path);
        struct err *e = signing_key_new(buf_str(&b), str_of(cli_opt(a, "method")), ret);
        if (b.p)
                explicit_bzero(b.p, b.n);
        return err_wrap(e, "--key %s", path);
}

static struct err *read_access(struct str s, uint64_t *ret)
{
        return access_parse(s, ret) ? NULL :
               err_new(ERR_INVALID, "\"" STR_FMT "\" is not a valid permission: expecting ro, rw, su, a number, or names such as "
                                    "GET,CREATE-BUCKET", STR_ARG(s));
}

static struct err *write_bucket(struct json_w *w, struct str name, uint64_t access, const char *cluster)
{
        struct orlop_bucket b;
        struct orlop_error error;
        char object[ORLOP_OBJECT_MAX + 1];
        struct bck bck;
        AUTO_FREE char *uri = str_dup(name);
        if (!uri || orlop_uri_parse(uri, &b, object, &error) || object[0])
                return err_new(ERR_INVALID, "--bucket " STR_FMT ": expecting BUCKET=ACCESS; for a part of a bucket use --prefix", STR_ARG(name));
        TRY_WRAP(bck_make(str_of(b.name), str_of(b.provider), STR_NONE, &bck), "--bucket " STR_FMT, STR_ARG(name));
        str_copy(bck.ns_uuid, sizeof(bck.ns_uuid), str_of(cluster));
        jw_object(w, NULL);
        bck_json(w, "bck", &bck);
        jw_u64s(w, "perm", access);
        jw_object_end(w);
        return NULL;
}

/* option: "NAME[,NAME…]=ACCESS" */
static struct err *write_buckets(struct json_w *w, const char *option, const char *cluster)
{
        struct str perm = str_of(option), names = str_cut(&perm, '=');
        uint64_t access;
        TRY_WRAP(read_access(perm, &access), "--bucket %.200s", option);
        do
                TRY(write_bucket(w, str_cut(&names, ','), access, cluster));
        while (names.n > 0);
        return NULL;
}

struct err *cli__write_rules(const struct cli_args *a, const char *cluster, struct json_w *w)
{
        uint64_t all = 0;
        const char *option;
        if (cli_has(a, "all"))
                TRY_WRAP(read_access(str_of(cli_opt(a, "all")), &all), "--all");
        jw_array(w, "clusters");
        jw_object(w, NULL);
        jw_cstr(w, "id", cluster);
        jw_u64s(w, "perm", ACCESS_CLUSTER_RO | all);
        jw_object_end(w);
        jw_array_end(w);
        jw_array(w, "buckets");
        for (unsigned i = 0; (option = cli_opt_nth(a, "bucket", i)) != NULL; i++)
                TRY(write_buckets(w, option, cluster));
        jw_array_end(w);
        return NULL;
}

static struct err *write_claims(const struct cli_args *a, const char *cluster, struct buf *b)
{
        int64_t expires, now_s = clock_wall_ns() / NS_PER_SEC;
        const char *user = cli_opt(a, "user");
        struct json_w w;
        if (!user)
                return err_new(ERR_INVALID, "--user is missing");
        TRY(cli_opt_duration(a, "expires", 24 * 3600 * NS_PER_SEC, &expires));
        jw_init(&w, b, false);
        jw_object(&w, NULL);
        jw_cstr(&w, "sub", user);
        jw_int(&w, "iat", now_s);
        jw_int(&w, "exp", now_s + MAX(expires / NS_PER_SEC, 1));
        if (cli_has(a, "audience"))
                jw_cstr(&w, "aud", cli_opt(a, "audience"));
        if (cli_has(a, "admin"))
                jw_bool(&w, "admin", true);
        if (cluster)
                TRY(cli__write_rules(a, cluster, &w));
        jw_object_end(&w);
        return buf_err(b);
}

/* Its UUID, which permissions name: of the option, or of the cluster that is asked, for which no token is needed. */
int cli__find_cluster(struct cli *c, const struct cli_args *a, char ret[static NS_UUID_MAX + 1])
{
        AUTO_JSON json_t *doc = NULL;
        const char *given = cli_opt(a, "cluster");
        int code = given ? CLI_OK : cli__get_json(c, "/v1/health", "cii=true", NULL, NULL, &doc);
        if (!code)
                str_copy(ret, NS_UUID_MAX + 1, str_of(given ? given : cli__field(json_object_get(doc, "smap"), "uuid")));
        return code;
}

int cli__run_token_make(struct cli *c, const struct cli_args *a)
{
        AUTO_SIGNING_KEY struct signing_key *key = NULL;
        AUTO_BUF struct buf claims = BUF_INIT, token = BUF_INIT;
        char cluster[NS_UUID_MAX + 1];
        bool admin = cli_has(a, "admin");
        struct err *e = read_key(a, &key);
        int code = e ? cli__usage(a, e) : admin ? CLI_OK : cli__find_cluster(c, a, cluster);
        if (code)
                return code;
        e = write_claims(a, admin ? NULL : cluster, &claims);
        if (!e)
                e = auth_token_make(key, STR_NONE, buf_str(&claims), &token);
        if (e)
                return cli__usage(a, e);
        if (!c->json) {
                printf(STR_FMT "\n", STR_ARG(buf_str(&token)));
                return CLI_OK;
        }
        struct buf line = BUF_INIT;
        struct json_w w;
        cli__json_begin(c, &w, &line);
        jw_str(&w, "token", buf_str(&token));
        cli__json_end(&w);
        return CLI_OK;
}

/* ---- show, revoke ---- */

static void show_time(const char *what, const json_t *claims, const char *name)
{
        char when[32];
        if (json_object_get(claims, name))
                printf("%-9s %s\n", what, cli__when((int64_t)json_number_value(json_object_get(claims, name)) * NS_PER_SEC, when));
}

static void show_rule(const char *what, const char *name, uint64_t perm)
{
        AUTO_BUF struct buf b = BUF_INIT;
        access_text(perm, &b);
        printf("%-9s %s: %s\n", what, name[0] ? name : "any", perm ? buf_cstr(&b) : "nothing");
}

static void show(const struct auth_parts *p, const struct auth_grant *g)
{
        char text[192];
        printf("user      %s\nsigned by %s\n", g->user, cli__field(p->head, "alg"));
        show_time("issued", p->claims, "iat");
        show_time("expires", p->claims, "exp");
        if (g->admin)
                printf("may do    everything\n");
        for (unsigned i = 0; i < g->clusters; i++)
                show_rule("cluster", g->rules[i].cluster, g->rules[i].perm);
        for (unsigned i = g->clusters; i < g->clusters + g->buckets; i++)
                show_rule("bucket", bck_text(&g->rules[i].bck, text), g->rules[i].perm);
}

int cli__run_token_show(struct cli *c, const struct cli_args *a)
{
        AUTO_ARENA struct arena arena;
        AUTO_BUF struct buf b = BUF_INIT;
        struct auth_parts p;
        arena_init(&arena, 0, 0);
        struct err *e = secret_read(a->pos[0], AUTH_TOKEN_MAX, &b);
        if (e)
                return cli__fail_err(e);
        if (!auth_token_parse(&arena, text_value(buf_str(&b)), &p))
                return cli__fail_err(err_new(ERR_INVALID, "%s: %s", a->pos[0], auth_fault_text(AUTH_FORM)));
        struct auth_grant *g = auth_grant_new(p.claims);
        int code = CLI_OK;
        if (c->json) {
                cli__json_line(p.claims);
        } else if (g) {
                show(&p, g);
        } else {
                code = cli__fail_err(err_new(ERR_INVALID, "%s: %s", a->pos[0], auth_fault_text(AUTH_CLAIMS)));
        }
        auth_grant_unref(g);
        auth_parts_fini(&p);
        return code;
}

int cli__run_token_revoke(struct cli *c, const struct cli_args *a)
{
        AUTO_BUF struct buf body = BUF_INIT;
        struct orlop_reply *r;
        struct orlop_error error;
        struct json_w w;
        jw_init(&w, &body, false);
        jw_object(&w, NULL);
        jw_array(&w, "tokens");
        for (unsigned i = 0; i < a->npos; i++) {
                AUTO_BUF struct buf b = BUF_INIT;
                struct err *e = secret_read(a->pos[i], AUTH_TOKEN_MAX, &b);
                if (e)
                        return cli__fail_err(e);
                jw_str(&w, NULL, text_value(buf_str(&b)));
        }
        jw_array_end(&w);
        jw_object_end(&w);
        const struct orlop_call call = { .method = "DELETE", .path = "/v1/tokens", .json = buf_cstr(&body) };
        if (orlop_call(c->h, &call, &r, &error))
                return cli__fail(&error, "tokens");
        orlop_reply_free(r);
        for (unsigned i = 0; i < a->npos; i++)
                cli__done(c, a->pos[i], "revoked");
        return CLI_OK;
}
