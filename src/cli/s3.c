/* cli/s3.c: keys in the cluster's state: of those who may use S3, and for encryption. */
#include <inttypes.h>
#include <string.h>

#include "base/text.h"
#include "cli/identity.h"
#include "cli/people.h"
#include "cli/policy.h"
#include "os/secret.h"

#define SECRET_MAX 4096

/* A secret never stands in the command line, where others see it. Prints failures. */
static int read_secret(const char *path, struct buf *ret)
{
        struct err *e = secret_read(path, SECRET_MAX, ret);
        return e ? cli__fail_err(err_wrap(e, "--secret-file")) : CLI_OK;
}

/* Checked before the key is created, because its secret is shown only once. */
static struct err *check_format(const struct cli *c, const struct cli_args *a)
{
        const char *format = cli_opt(a, "format");
        if (format && strcmp(format, "env") != 0 && strcmp(format, "token") != 0)
                return err_new(ERR_INVALID, "--format: expected env or token, not \"%s\"", format);
        if (format && c->json)
                return err_new(ERR_INVALID, "--format cannot be combined with --json");
        return NULL;
}

/* A key that the user has chosen can contain any character, so the value is quoted for a shell. */
static void print_export(const char *name, const char *value)
{
        printf("export %s='", name);
        for (struct str rest = str_of(value); rest.n > 0;) {
                bool quote = str_find(rest, '\'') >= 0;
                struct str plain = str_cut(&rest, '\'');
                printf(STR_FMT "%s", STR_ARG(plain), quote ? "'\\''" : "");
        }
        printf("'\n");
}

static int print_key(struct cli *c, const struct cli_args *a, const char *text)
{
        AUTO_JSON json_t *key = NULL;
        char when[32];
        struct err *e = json_parse(str_of(text), SIZE_MAX, &key);
        if (e)
                return cli__fail_err(e);
        if (cli__field(key, "warning")[0])
                cli__error("warning: %s", cli__field(key, "warning"));
        if (c->json)
                return cli__print_json(c, text, NULL);
        const char *access = cli__field(key, "access_key"), *secret = cli__field(key, "secret_key");
        const char *format = cli_opt(a, "format");
        if (!format) {
                printf("access key  %s\nsecret key  %s\n", access, secret);
        } else if (strcmp(format, "token") == 0) {
                printf("%s:%s\n", access, secret);
        } else {
                print_export("AWS_ACCESS_KEY_ID", access);
                print_export("AWS_SECRET_ACCESS_KEY", secret);
        }
        if (cli__number(key, "expires") != 0)
                cli__error("note: the key expires %s",
                           cli__when((int64_t)cli__number(key, "expires"), when));
        return CLI_OK;
}

int cli__run_s3_key_add(struct cli *c, const struct cli_args *a)
{
        AUTO_BUF struct buf value = BUF_INIT, secret = BUF_INIT;
        AUTO_FREE char *text = NULL;
        const char *access = cli_opt(a, "access-key"), *file = cli_opt(a, "secret-file"), *display = cli_opt(a, "display-name");
        struct json_w w;
        int code = file ? read_secret(file, &secret) : CLI_OK;
        if (code)
                return code;
        jw_init(&w, &value, false);
        jw_object(&w, NULL);
        jw_cstr(&w, "access_key", access ? access : "");
        jw_str(&w, "secret_key", text_value(buf_str(&secret)));
        jw_cstr(&w, "display_name", display ? display : "");
        int64_t life_ns;
        struct err *e = cli_opt_duration(a, "expires", 0, &life_ns);
        if (!e && cli_has(a, "expires") && life_ns <= 0)
                e = err_new(ERR_INVALID, "--expires: expecting a duration above 0");
        if (!e)
                e = check_format(c, a);
        if (!e)
                e = cli__write_policy(a, &w);
        if (e)
                return cli__usage(a, e);
        if (life_ns > 0)
                jw_int(&w, "expires_in", life_ns);
        jw_object_end(&w);
        code = cli__act(c, "POST", "/v1/orlop", cli_has(a, "yes") ? "unrestricted=true" : NULL, NULL,
                        "add-s3-key", a->pos[0], buf_cstr(&value), &text);
        if (code)
                return code;
        return print_key(c, a, text);
}

int cli__run_s3_key_rotate(struct cli *c, const struct cli_args *a)
{
        AUTO_FREE char *text = NULL;
        char value[48];
        int64_t grace_ns;
        struct err *e = cli_opt_duration(a, "grace", 0, &grace_ns);
        if (!e)
                e = check_format(c, a);
        if (e)
                return cli__usage(a, e);
        snprintf(value, sizeof(value), "{\"grace\":%" PRId64 "}", grace_ns);
        int code = cli__act(c, "POST", "/v1/orlop", NULL, NULL, "rotate-s3-key", a->pos[0], value,
                            &text);
        return code ? code : print_key(c, a, text);
}

int cli__run_s3_key_switch(struct cli *c, const struct cli_args *a)
{
        bool disable = str_ends(str_of(a->command->name), STR("disable"));
        int code = CLI_OK;
        for (unsigned i = 0; i < a->npos && !code; i++) {
                AUTO_FREE char *text = NULL;
                code = cli__act(c, "POST", "/v1/orlop", NULL, NULL,
                                disable ? "disable-s3-key" : "enable-s3-key", a->pos[i], NULL,
                                &text);
                if (!code)
                        cli__done(c, a->pos[i], disable ? "disabled" : "enabled");
        }
        return code;
}

int cli__run_s3_key_ls(struct cli *c, const struct cli_args *a)
{
        AUTO_JSON json_t *all = NULL;
        int code = cli__get_json(c, "/v1/orlop/s3-keys", "details=true", NULL, NULL, &all);
        AUTO_JSON json_t *people = !code && a->npos ? cli_people(c) : NULL;
        const char *user = a->npos ? cli_person_id(people, a->pos[0]) : NULL;
        bool found = false;
        const json_t *keys = json_object_get(all, "keys");
        for (size_t i = 0; !code && i < json_array_size(keys); i++) {
                const json_t *k = json_array_get(keys, i);
                int64_t expires = (int64_t)cli__number(k, "expires");
                int64_t used = (int64_t)cli__number(k, "last_used");
                char when[32], end[32], last[32];
                if (user && strcmp(user, cli__field(k, "user")) != 0 &&
                    strcmp(user, cli_login_or(k, "user")) != 0)
                        continue;
                found = true;
                if (c->json)
                        cli__json_line(k);
                else
                        printf("%-24s %-24s %s%s%s%s%s%s%s\n", cli__field(k, "access_key"),
                               cli_login_or(k, "user"),
                               cli__when((int64_t)cli__number(k, "created"), when),
                               used ? "  last used " : "", used ? cli__when(used, last) : "",
                               expires ? "  expires " : "", expires ? cli__when(expires, end) : "",
                               json_object_get(k, "policy")         ? "  has a policy"
                               : json_object_get(k, "unrestricted") ? "  unrestricted: no user or policy"
                                                                    : "",
                               json_object_get(k, "disabled") ? "  disabled" : "");
        }
        if (!code && user && !found)
                cli_check_user(c, user);
        return code;
}

int cli__run_s3_key_rm(struct cli *c, const struct cli_args *a)
{
        AUTO_ARENA struct arena arena;
        int code = CLI_OK;
        arena_init(&arena, 0, 0);
        for (unsigned i = 0; i < a->npos && !code; i++) {
                struct orlop_reply *r;
                struct orlop_error e;
                struct str key = str_percent_encode(&arena, str_of(a->pos[i]), false), path = str_printf(&arena, "/v1/orlop/s3-keys/" STR_FMT, STR_ARG(key));
                const struct orlop_call call = { .method = "DELETE", .path = path.p };
                if (!path.p)
                        return cli__fail_err(err_static(ERR_NO_MEMORY));
                if (orlop_call(c->h, &call, &r, &e))
                        return cli__fail(&e, "access key %s", a->pos[i]);
                orlop_reply_free(r);
                cli__done(c, a->pos[i], "removed");
        }
        return code;
}

int cli__run_s3_kms_add(struct cli *c, const struct cli_args *a)
{
        int code = CLI_OK;
        for (unsigned i = 0; i < a->npos && !code; i++) {
                AUTO_FREE char *text = NULL;
                code = cli__act(c, "POST", "/v1/orlop", NULL, NULL, "add-s3-kms-key", a->pos[i], NULL,
                                &text);
                if (!code)
                        cli__done(c, a->pos[i], "added");
        }
        return code;
}

int cli__run_s3_kms_ls(struct cli *c, const struct cli_args *a)
{
        AUTO_JSON json_t *all = NULL;
        int code = cli__get_json(c, "/v1/orlop/s3-kms-keys", "", NULL, NULL, &all);
        const json_t *keys = json_object_get(all, "keys");
        (void)a;
        for (size_t i = 0; !code && i < json_array_size(keys); i++) {
                const json_t *k = json_array_get(keys, i);
                char when[32];
                if (c->json)
                        cli__json_line(k);
                else
                        printf("%-32s %s\n", cli__field(k, "name"),
                               cli__when((int64_t)cli__number(k, "created"), when));
        }
        return code;
}
