/* cli/issuer.c: OpenID Connect issuers, and why a token is refused. */
#include <string.h>

#include "base/text.h"
#include "cli/identity.h"
#include "os/file.h"

#define ISSUERS "/v1/authn/issuers"
#define FILE_MAX ((size_t)64 * 1024)

static void write_list(const struct cli_args *a, const char *option, struct json_w *w,
                       const char *member)
{
        if (!cli_has(a, option))
                return;
        jw_array(w, member);
        for (unsigned i = 0; cli_opt_nth(a, option, i) != NULL; i++)
                if (cli_opt_nth(a, option, i)[0] != '\0')
                        jw_cstr(w, NULL, cli_opt_nth(a, option, i));
        jw_array_end(w);
}

static struct err *write_duration(const struct cli_args *a, const char *option, struct json_w *w,
                                  const char *member)
{
        int64_t ns;
        TRY(cli_opt_duration(a, option, 0, &ns));
        if (cli_has(a, option))
                jw_int(w, member, ns);
        return NULL;
}

static struct err *write_file(const struct cli_args *a, const char *option, struct json_w *w,
                              const char *member)
{
        AUTO_BUF struct buf file = BUF_INIT, converted = BUF_INIT;
        const char *path = cli_opt(a, option);
        struct str text;
        if (path != NULL && path[0] != '\0')
                TRY_WRAP(file_read_all(AT_FDCWD, path, FILE_MAX, &file), "--%s %s", option, path);
        TRY(text_plain(buf_str(&file), &converted, &text));
        if (path != NULL)
                jw_str(w, member, text);
        return NULL;
}

static struct err *write_settings(const struct cli_args *a, struct json_w *w)
{
        static const char *const texts[][2] = {
                { "name-claim", "name_claim" },
                { "admin-group", "admin_group" },
                { "client", "client" },
                { "scope", "scope" },
                { "public-secret", "client_secret" },
        };
        if (a->npos > 1)
                jw_cstr(w, "url", a->pos[1]);
        write_list(a, "audience", w, "audience");
        write_list(a, "groups-claim", w, "groups_claims");
        for (size_t i = 0; i < ARRAY_LEN(texts); i++)
                if (cli_has(a, texts[i][0]))
                        jw_cstr(w, texts[i][1], cli_opt(a, texts[i][0]));
        TRY(write_duration(a, "key-lifetime", w, "key_lifetime"));
        TRY(write_duration(a, "login-lifetime", w, "login_lifetime"));
        TRY(write_file(a, "issuer-ca", w, "ca"));
        return write_file(a, "keys-file", w, "keys");
}

static int send_issuer(struct cli *c, const struct cli_args *a, const char *method,
                       const char *done)
{
        AUTO_BUF struct buf body = BUF_INIT;
        struct json_w w;
        jw_init(&w, &body, false);
        jw_object(&w, NULL);
        struct err *e = write_settings(a, &w);
        jw_object_end(&w);
        if (e == NULL && str_starts(buf_str(&body), STR("{}")))
                e = err_new(ERR_INVALID, "give at least one setting");
        int code = e != NULL ? cli__usage(a, e)
                             : cli__authn_call(c, method, ISSUERS, a->pos[0], &body, NULL);
        if (!code)
                cli__done(c, a->pos[0], done);
        return code;
}

int cli__run_issuer_add(struct cli *c, const struct cli_args *a)
{
        if (!cli_has(a, "audience"))
                return cli__usage(a, err_new(ERR_INVALID, "--audience is required: it is usually "
                                                          "Orlop's client ID at the issuer"));
        return send_issuer(c, a, "POST", "added");
}

int cli__run_issuer_set(struct cli *c, const struct cli_args *a)
{
        return send_issuer(c, a, "PUT", "changed");
}

int cli__run_issuer_rm(struct cli *c, const struct cli_args *a)
{
        int code = cli__authn_call(c, "DELETE", ISSUERS, a->pos[0], NULL, NULL);
        if (!code)
                cli__done(c, a->pos[0], "removed");
        return code;
}

/* Prints a line for a text, or for each text of a list. */
static void print_member(const char *title, const json_t *object, const char *member)
{
        const json_t *value = json_object_get(object, member);
        if (json_string_length(value) > 0)
                printf("%-15s %s\n", title, json_string_value(value));
        for (size_t i = 0; i < json_array_size(value); i++)
                printf("%-15s " STR_FMT "\n", title, STR_ARG(json_str(json_array_get(value, i))));
}

int cli__run_issuer_ls(struct cli *c, const struct cli_args *a)
{
        AUTO_JSON json_t *all = NULL;
        int code = cli__get_json(c, ISSUERS, NULL, NULL, NULL, &all);
        char life[32];
        (void)a;
        for (size_t i = 0; i < json_array_size(all); i++) {
                const json_t *one = json_array_get(all, i);
                if (c->json) {
                        cli__json_line(one);
                        continue;
                }
                printf("%s%s\n",
                       cli__field(one, "name")[0] ? cli__field(one, "name")
                                                  : "from auth.oidc.allowed_iss",
                       json_is_true(json_object_get(one, "default"))
                               ? " (default: groups without a prefix are this issuer's)"
                               : "");
                print_member("  URL", one, "url");
                print_member("  prefix", one, "prefix");
                print_member("  audience", one, "audience");
                print_member("  name claim", one, "name_claim");
                print_member("  groups claim", one, "groups_claims");
                print_member("  admin group", one, "admin_group");
                print_member("  client", one, "client");
                print_member("  scope", one, "scope");
                if (cli__field(one, "keys")[0])
                        printf("  keys          from --keys-file\n");
                if (json_object_get(one, "login_lifetime") != NULL)
                        printf("  logins last   %s\n",
                               str_duration_text((int64_t)cli__number(one, "login_lifetime"),
                                                 life));
                if (json_object_get(one, "key_lifetime") != NULL)
                        printf("  key lifetime  %s\n",
                               str_duration_text((int64_t)cli__number(one, "key_lifetime"), life));
        }
        return code;
}

static struct err *read_token(const char *path, struct buf *ret)
{
        if (str_starts(str_of(path), STR("eyJ")))
                return err_new(ERR_INVALID,
                               "expecting a file that contains the token, or - for stdin");
        if (strcmp(path, "-") != 0)
                return err_wrap(file_read_all(AT_FDCWD, path, FILE_MAX, ret), "%s", path);
        char *to = buf_reserve(ret, FILE_MAX);
        if (to != NULL)
                ret->n += fread(to, 1, FILE_MAX, stdin);
        return buf_err(ret);
}

int cli__run_token_explain(struct cli *c, const struct cli_args *a)
{
        AUTO_BUF struct buf token = BUF_INIT;
        AUTO_FREE char *text = NULL;
        AUTO_JSON json_t *answer = NULL;
        struct err *e = read_token(a->pos[0], &token);
        if (e != NULL)
                return cli__fail_err(e);
        int code = cli__authn_send_token(c, "POST", "/v1/authn", "explain", buf_str(&token), &text);
        if (code)
                return code;
        if ((e = json_parse(str_of(text), SIZE_MAX, &answer)) != NULL)
                return cli__fail_err(e);
        if (c->json) {
                cli__json_line(answer);
        } else {
                print_member("refused", answer, "reason");
                print_member("accepted as", answer, "user");
                print_member("login name", answer, "login");
                print_member("issuer", answer, "issuer");
                print_member("group", answer, "groups");
                print_member("role", answer, "roles");
                print_member("hint", answer, "hints");
        }
        return json_is_true(json_object_get(answer, "accepted")) ? CLI_OK : CLI_FAILED;
}
