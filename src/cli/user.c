/* cli/user.c: users: log-in, passwords, roles that they have. */
#include <string.h>
#include <termios.h>
#include <unistd.h>

#include "base/text.h"
#include "cli/identity.h"
#include "cli/people.h"
#include "cli/policy.h"
#include "cli/profile.h"
#include "meta/bucket.h"
#include "os/backoff.h"
#include "os/clock.h"
#include "os/file.h"
#include "os/random.h"
#include "os/secret.h"

#define PASSWORD_MOST 1024
#define PASSWORD_MADE 20
#define LOGIN_WAIT_NS (300 * NS_PER_SEC)
#define USERS "/v1/authn/users"

/* ---- passwords ---- */

/* One line that the terminal does not show. */
static bool type_password(struct buf *ret)
{
        struct termios as_it_is, quiet;
        char line[PASSWORD_MOST + 2] = "";
        FILE *tty = fopen("/dev/tty", "r+e");
        if (tty == NULL || tcgetattr(fileno(tty), &as_it_is) != 0) {
                if (tty != NULL)
                        fclose(tty);
                return false;
        }
        quiet = as_it_is;
        quiet.c_lflag &= ~(tcflag_t)ECHO;
        fputs("Password: ", tty);
        fflush(tty);
        tcsetattr(fileno(tty), TCSAFLUSH, &quiet);
        bool ok = fgets(line, sizeof(line), tty) != NULL;
        tcsetattr(fileno(tty), TCSAFLUSH, &as_it_is);
        fputc('\n', tty);
        fclose(tty);
        buf_adds(ret, str_trim(str_of(line)));
        explicit_bzero(line, sizeof(line));
        return ok && ret->n > 0;
}

int cli__password(const struct cli_args *a, struct buf *ret)
{
        const char *path = cli_opt(a, "password-file");
        if (path == NULL)
                return type_password(ret) ? CLI_OK :
                       cli__usage(a, err_new(ERR_INVALID, "there is no terminal to ask for the password: use --password-file"));
        struct err *e = secret_read(path, PASSWORD_MOST, ret);
        return e != NULL ? cli__fail_err(err_wrap(e, "--password-file")) : CLI_OK;
}

static void wipe(struct buf *b)
{
        if (b->p != NULL)
                explicit_bzero(b->p, b->n);
}

/* ---- log-in ---- */

int cli__authn_call(struct cli *c, const char *method, const char *place, const char *name,
                    struct buf *body, char **ret_text)
{
        AUTO_ARENA struct arena arena;
        struct orlop_reply *r;
        struct orlop_error e;
        arena_init(&arena, 0, 0);
        struct str path = name != NULL ? str_printf(&arena, "%s/" STR_FMT, place, STR_ARG(str_percent_encode(&arena, str_of(name), false))) :
                                         str_of(place);
        const struct orlop_call rq = { .method = method, .path = path.p, .json = body != NULL ? buf_cstr(body) : NULL };
        if (path.p == NULL)
                return cli__fail_err(err_static(ERR_NO_MEMORY));
        if (orlop_call(c->h, &rq, &r, &e))
                return cli__fail(&e, "%s", name != NULL ? name : "users");
        AUTO_JSON json_t *reply = NULL;
        if (strcmp(method, "POST") == 0 || strcmp(method, "PUT") == 0)
                err_free(json_parse(str_of(orlop_reply_body(r, NULL)), SIZE_MAX, &reply));
        if (cli__field(reply, "warning")[0] != '\0')
                cli__error("warning: %s", cli__field(reply, "warning"));
        if (ret_text != NULL)
                *ret_text = strdup(orlop_reply_body(r, NULL));
        orlop_reply_free(r);
        return CLI_OK;
}

int cli__authn_send_token(struct cli *c, const char *method, const char *place, const char *name,
                          struct str token, char **ret_text)
{
        AUTO_BUF struct buf body = BUF_INIT;
        struct json_w w;
        jw_init(&w, &body, false);
        jw_object(&w, NULL);
        jw_str(&w, "token", text_value(token));
        jw_object_end(&w);
        int code = cli__authn_call(c, method, place, name, &body, ret_text);
        wipe(&body);
        return code;
}

/* A node checks few passwords at a time, so the tasks of a large job wait for their turns. */
static int request_login(struct cli *c, const char *name, struct buf *body, char **ret_text)
{
        AUTO_ARENA struct arena arena;
        arena_init(&arena, 0, 0);
        struct str encoded = str_percent_encode(&arena, str_of(name), false);
        const struct orlop_call rq = { .method = "POST",
                                       .path = str_printf(&arena, USERS "/" STR_FMT, STR_ARG(encoded)).p,
                                       .json = buf_cstr(body) };
        if (rq.path == NULL || rq.json == NULL)
                return cli__fail_err(err_static(ERR_NO_MEMORY));
        struct backoff pause = { .first_ns = NS_PER_SEC, .max_ns = 8 * NS_PER_SEC, .jitter = true,
                                 .deadline_ns = clock_mono_ns() + LOGIN_WAIT_NS, .cancelled = cli__cancels_pause };
        struct orlop_reply *reply;
        struct orlop_error e;
        while (orlop_call(c->h, &rq, &reply, &e)) {
                bool is_crowded = e.status == 503 && strstr(e.message, "in progress") != NULL;
                if (is_crowded && pause.failures == 0 && !c->quiet)
                        cli__error("note: the node is busy, so the login waits for up to 5 minutes");
                if (!is_crowded || !backoff_wait(&pause))
                        return cli__fail(&e, "%s", name);
        }
        *ret_text = strdup(orlop_reply_body(reply, NULL));
        orlop_reply_free(reply);
        return CLI_OK;
}

int cli__run_login(struct cli *c, const struct cli_args *a)
{
        AUTO_BUF struct buf password = BUF_INIT, body = BUF_INIT;
        AUTO_FREE char *text = NULL;
        AUTO_JSON json_t *answer = NULL;
        struct json_w w;
        int64_t expires;
        if (a->npos > 0 ? cli_has(a, "issuer")
                        : cli_has(a, "password-file") && !cli_has(a, "issuer"))
                return cli__usage(a, err_new(ERR_INVALID, "name a user, or an issuer with --issuer"));
        if (a->npos == 0)
                return cli__login_device(c, a);
        struct err *e = cli_opt_duration(a, "expires", 0, &expires);
        int code = e != NULL ? cli__usage(a, e) : cli__password(a, &password);
        if (code)
                return code;
        jw_init(&w, &body, false);
        jw_object(&w, NULL);
        jw_str(&w, "password", text_value(buf_str(&password)));
        if (expires > 0)
                jw_int(&w, "expires_in", expires);
        jw_object_end(&w);
        code = request_login(c, a->pos[0], &body, &text);
        wipe(&password);
        wipe(&body);
        if (code)
                return code;
        e = json_parse(str_of(text), SIZE_MAX, &answer);
        if (e != NULL)
                return cli__fail_err(e);
        return cli_login_finish(c, a, cli__field(answer, "token"), answer);
}

int cli__run_logout(struct cli *c, const struct cli_args *a)
{
        AUTO_BUF struct buf token = BUF_INIT;
        struct err *e = a->npos > 0 ? secret_read(a->pos[0], (size_t)64 * 1024, &token) : cli_login_forget(&token);
        if (e != NULL)
                return cli__fail_err(e);
        int code = cli__authn_send_token(c, "DELETE", "/v1/authn/tokens", NULL, buf_str(&token), NULL);
        if (!code)
                cli__done(c, a->npos > 0 ? a->pos[0] : "login", "revoked");
        else if (a->npos == 0)
                cli__error("the saved login was deleted, but its token was not revoked");
        return code;
}

/* ---- who may what ---- */

int cli__run_whoami(struct cli *c, const struct cli_args *a)
{
        AUTO_JSON json_t *me = NULL;
        const json_t *rule;
        char when[32];
        size_t i;
        int code = cli__get_json(c, "/v1/authn/whoami", NULL, NULL, NULL, &me);
        (void)a;
        if (code)
                return code;
        if (c->json) {
                cli__json_line(me);
                return CLI_OK;
        }
        if (!json_is_true(json_object_get(me, "asked"))) {
                printf("authentication is off: every client may do everything\n");
                return CLI_OK;
        }
        printf("user      %s\nexpires   %s\n", cli_login_or(me, "user"),
               cli__when((int64_t)cli__number(me, "expires") * NS_PER_SEC, when));
        if (strcmp(cli_login_or(me, "user"), cli__field(me, "user")) != 0)
                printf("ID        %s\n", cli__field(me, "user"));
        if (json_is_true(json_object_get(me, "admin")))
                printf("may do    everything\n");
        else if (json_is_true(json_object_get(me, "etl")))
                printf("may       define ETLs\n");
        json_array_foreach(json_object_get(me, "rules"), i, rule) {
                const char *bucket = cli__field(rule, "bucket"), *cluster = cli__field(rule, "cluster");
                printf("%-9s %s: %s\n", bucket[0] ? "bucket" : "cluster", bucket[0] ? bucket : cluster[0] ? cluster : "any",
                       cli__field(rule, "access"));
        }
        json_array_foreach(json_object_get(me, "folders"), i, rule) {
                const char *prefix = cli__field(rule, "prefix");
                printf("folder    %s/%s%s: %s\n", cli__field(rule, "bucket"), prefix, cli__basename(prefix)[0] ? "*" : "",
                       cli__field(rule, "access"));
        }
        json_array_foreach(json_object_get(me, "policies"), i, rule)
                printf("policy    of %s\n", json_string_value(rule));
        if (json_is_true(json_object_get(me, "narrowed")))
                printf("limited   to what the key's policy allows\n");
        return CLI_OK;
}

/* Unlike cli__get_json(), it shows the server's message if something is not found. */
static int get(struct cli *c, const char *path, const char *query, json_t **ret)
{
        const struct orlop_call rq = { .method = "GET", .path = path, .query = query };
        struct orlop_reply *r;
        struct orlop_error error;
        if (orlop_call(c->h, &rq, &r, &error))
                return cli__fail(&error, "%s", c->command);
        struct err *e = json_parse(str_of(orlop_reply_body(r, NULL)), SIZE_MAX, ret);
        orlop_reply_free(r);
        return e != NULL ? cli__fail_err(e) : CLI_OK;
}

static void print_list(const char *title, const json_t *list)
{
        for (size_t i = 0; i < json_array_size(list); i++)
                printf("%s%s", i == 0 ? title : ", ", json_string_value(json_array_get(list, i)));
        if (json_array_size(list) > 0)
                printf("\n");
}

static int print_everybody(const struct cli *c, const json_t *answer)
{
        const json_t *one;
        size_t i;
        if (c->json) {
                cli__json_line(answer);
                return CLI_OK;
        }
        json_array_foreach (json_object_get(answer, "allowed"), i, one) {
                const json_t *native = json_object_get(one, "native"),
                             *s3 = json_object_get(one, "s3");
                bool by_native = json_is_true(json_object_get(native, "allowed")),
                     by_s3 = json_is_true(json_object_get(s3, "allowed"));
                printf("%-9s %-28s %-9s %s\n", cli__field(one, "kind"), cli__field(one, "name"),
                       !by_s3      ? "native"
                       : by_native ? "both APIs"
                                   : "s3",
                       cli__field(by_s3 ? s3 : native, "reason"));
        }
        print_list("a real request may be decided differently, because a policy depends on ",
                   json_object_get(answer, "unknown"));
        cli__error("note: others may have the permission for single objects or prefixes; name an "
                   "object to see them");
        return CLI_OK;
}

int cli__run_can(struct cli *c, const struct cli_args *a)
{
        static const char *const apis[] = { "native", "s3" };
        AUTO_ARENA struct arena arena;
        AUTO_JSON json_t *answer = NULL;
        struct cli_uri uri;
        bool all = true;
        arena_init(&arena, 0, 0);
        int code = cli__uri(a->pos[a->npos - 1], &uri);
        if (code)
                return code;
        struct str user = str_percent_encode(&arena, str_of(a->npos > 2 ? a->pos[0] : "*"), false),
                   access = str_percent_encode(&arena, str_of(a->pos[a->npos - 2]), false);
        struct str object = str_percent_encode(&arena, str_of(uri.object), false);
        struct str from = str_percent_encode(&arena, str_of(cli_has(a, "from") ? cli_opt(a, "from") : ""), false);
        struct str tls = str_percent_encode(&arena, str_of(cli_has(a, "tls") ? cli_opt(a, "tls") : ""), false);
        struct str space = str_percent_encode(&arena, str_of(uri.bucket.namespace_), false);
        struct str query = str_printf(
                &arena,
                "user=" STR_FMT "&access=" STR_FMT "&bucket=%s&provider=%s&namespace=" STR_FMT
                "&object=" STR_FMT "&from=" STR_FMT "&tls=" STR_FMT,
                STR_ARG(user), STR_ARG(access), uri.bucket.name, uri.bucket.provider,
                STR_ARG(space), STR_ARG(object), STR_ARG(from), STR_ARG(tls));
        code = query.p != NULL ? get(c, "/v1/orlop/can", query.p, &answer) : cli__fail_err(err_static(ERR_NO_MEMORY));
        if (code)
                return code;
        if (json_object_get(answer, "allowed") != NULL)
                return print_everybody(c, answer);
        for (size_t i = 0; i < ARRAY_LEN(apis); i++) {
                const json_t *one = json_object_get(answer, apis[i]);
                bool yes = json_is_true(json_object_get(one, "allowed"));
                all = all && (yes || one == NULL);
                if (c->json || one == NULL)
                        continue;
                printf("%-7s %-4s %s", apis[i], yes ? "yes" : "no", cli__field(one, "reason"));
                if (cli__field(one, "policy")[0])
                        printf(": statement %u of %s", (unsigned)cli__number(one, "statement"), cli__field(one, "policy"));
                if (cli__field(one, "sid")[0])
                        printf(" (Sid %s)", cli__field(one, "sid"));
                printf("\n");
        }
        if (c->json) {
                cli__json_line(answer);
        } else {
                print_list("a request is still refused if it includes ", json_object_get(answer, "denied_effects"));
                print_list("a real request may be decided differently, because a policy depends on ", json_object_get(answer, "unknown"));
        }
        return all ? CLI_OK : CLI_FAILED;
}

/* ---- users ---- */

static void write_roles(const struct cli_args *a, struct json_w *w)
{
        const char *role;
        jw_array(w, "roles");
        if (cli_has(a, "admin"))
                jw_cstr(w, NULL, "Admin");
        for (unsigned i = 0; (role = cli_opt_nth(a, "role", i)) != NULL; i++)
                jw_cstr(w, NULL, role);
        jw_array_end(w);
}

/* Roles that do not exist would be dropped without a word. */
static int check_roles(struct cli *c, const struct cli_args *a)
{
        const char *role;
        int code = CLI_OK;
        for (unsigned i = 0; !code && (role = cli_opt_nth(a, "role", i)) != NULL; i++)
                code = cli__authn_call(c, "GET", "/v1/authn/roles", role, NULL, NULL);
        return code;
}

int cli__run_user_add(struct cli *c, const struct cli_args *a)
{
        AUTO_BUF struct buf password = BUF_INIT, body = BUF_INIT;
        char made[PASSWORD_MADE + 1];
        struct json_w w;
        bool given = cli_has(a, "password-file"), without = cli_has(a, "no-password");
        if (given && without)
                return cli__usage(a,
                                  err_new(ERR_INVALID,
                                          "--password-file and --no-password exclude each other"));
        int code = check_roles(c, a);
        if (!code && given)
                code = cli__password(a, &password);
        if (code)
                return code;
        random_id(made, PASSWORD_MADE);
        jw_init(&w, &body, false);
        jw_object(&w, NULL);
        jw_cstr(&w, "id", a->pos[0]);
        if (without)
                jw_bool(&w, "no_password", true);
        else
                jw_str(&w, "pass", given ? text_value(buf_str(&password)) : str_of(made));
        write_roles(a, &w);
        struct err *e = cli__write_policy(a, &w);
        jw_object_end(&w);
        code = e != NULL ? cli__usage(a, e) : cli__authn_call(c, "POST", USERS, NULL, &body, NULL);
        wipe(&password);
        wipe(&body);
        if (code || given || without) {
                if (!code)
                        cli__done(c, a->pos[0], "added");
                return code;
        }
        if (!c->json) {
                printf("user      %s\npassword  %s\n", a->pos[0], made);
                return CLI_OK;
        }
        struct buf line = BUF_INIT;
        cli__json_begin(c, &w, &line);
        jw_cstr(&w, "user", a->pos[0]);
        jw_cstr(&w, "password", made);
        cli__json_end(&w);
        return CLI_OK;
}

int cli__run_user_set(struct cli *c, const struct cli_args *a)
{
        AUTO_BUF struct buf password = BUF_INIT, body = BUF_INIT;
        struct json_w w;
        bool roles = cli_has(a, "role") || cli_has(a, "admin");
        if (roles && cli_has(a, "no-roles"))
                return cli__usage(a, err_new(ERR_INVALID, "--no-roles excludes --role and --admin"));
        roles = roles || cli_has(a, "no-roles");
        bool policy = cli_has(a, "policy") || cli_has(a, "prefix"), none = cli_has(a, "no-policy");
        int code = policy && none ? cli__usage(a, err_new(ERR_INVALID, "--no-policy excludes --policy and --prefix")) : check_roles(c, a);
        if (!code && (cli_has(a, "password-file") || !(roles || policy || none)))
                code = cli__password(a, &password);
        if (code)
                return code;
        jw_init(&w, &body, false);
        jw_object(&w, NULL);
        if (password.n > 0)
                jw_str(&w, "pass", text_value(buf_str(&password)));
        if (roles)
                write_roles(a, &w);
        jw_bool(&w, "replace", true);
        if (none)
                jw_null(&w, "policy");
        struct err *e = cli__write_policy(a, &w);
        jw_object_end(&w);
        code = e != NULL ? cli__usage(a, e) : cli__authn_call(c, "PUT", USERS, a->pos[0], &body, NULL);
        wipe(&password);
        wipe(&body);
        if (!code)
                cli__done(c, a->pos[0], "changed");
        return code;
}

static void print_person(const char *id, const json_t *user)
{
        char when[32];
        if (cli__field(user, "email")[0])
                printf("  <%s>", cli__field(user, "email"));
        if (strcmp(cli_login_or(user, "id"), id) != 0)
                printf("  ID %s", id);
        if (cli__number(user, "last_used") != 0)
                printf("  last used %s", cli__when((int64_t)cli__number(user, "last_used"), when));
        if (strchr(id, ':') != NULL && !cli__field(user, "login")[0])
                printf("  (no sign-in on record)");
}

int cli__run_user_ls(struct cli *c, const struct cli_args *a)
{
        AUTO_JSON json_t *all = NULL;
        const char *name;
        json_t *user;
        int code = cli__get_json(c, USERS, "people=true", NULL, NULL, &all);
        (void)a;
        json_object_foreach(all, name, user) {
                const json_t *roles = json_object_get(user, "roles");
                if (c->json) {
                        cli__json_line(user);
                        continue;
                }
                printf("%-24s ", cli_login_or(user, "id"));
                for (size_t i = 0; i < json_array_size(roles); i++)
                        printf("%s%s", i ? ", " : "", cli__field(json_array_get(roles, i), "name"));
                print_person(name, user);
                printf("%s%s\n", json_object_get(user, "policy") != NULL ? "  (has a policy)" : "",
                       json_object_get(user, "unseen") != NULL     ? "  (disabled by name only)"
                       : json_object_get(user, "disabled") != NULL ? "  (disabled)"
                                                                   : "");
        }
        return code;
}

int cli__run_user_switch(struct cli *c, const struct cli_args *a)
{
        AUTO_BUF struct buf body = BUF_INIT;
        bool disable = str_ends(str_of(a->command->name), STR("disable"));
        int code = CLI_OK, unknown = CLI_OK;
        buf_printf(&body, "{\"disabled\":%s}", disable ? "true" : "false");
        for (unsigned i = 0; i < a->npos && !code; i++) {
                AUTO_FREE char *text = NULL;
                code = cli__authn_call(c, "PUT", USERS, a->pos[i], &body, &text);
                bool unseen = !code && str_find_str(str_of(text), STR("\"unseen\"")) >= 0;
                if (unseen && !cli_has(a, "unseen")) {
                        cli__error("nobody called %s has signed in: see \"orlop user ls\"%s",
                                   a->pos[i],
                                   disable ? ". Whoever has this ID, login name or email address "
                                             "is now refused, unless they change it before they try; "
                                             "--unseen confirms that, and \"orlop user enable\" "
                                             "undoes it"
                                           : "");
                        unknown = CLI_NOT_FOUND;
                } else if (unseen && disable) {
                        cli__done_as(c, a->pos[i], "blocked",
                                     "disabled by name only. A person who changes their login name "
                                     "or email address before they try to sign in is not refused: "
                                     "give their ID, or remove them at the provider");
                } else if (!code) {
                        cli__done(c, a->pos[i], disable ? "disabled" : "enabled");
                }
        }
        return code ? code : unknown;
}

static int release(struct cli *c, const struct cli_args *a, const char *member)
{
        bool unreserved = false;
        for (unsigned i = 0; i < a->npos; i++) {
                AUTO_BUF struct buf body = BUF_INIT;
                buf_printf(&body, "{\"%s\":", member);
                json_quote(&body, str_of(a->pos[i]));
                buf_addc(&body, '}');
                int code = cli__authn_call(c, "POST", "/v1/authn/release", NULL, &body, NULL);
                if (!code)
                        cli__done(c, a->pos[i], "released");
                else if (code == CLI_NOT_FOUND)
                        unreserved = true;
                else
                        return code;
        }
        return unreserved ? CLI_NOT_FOUND : CLI_OK;
}

int cli__run_user_release(struct cli *c, const struct cli_args *a)
{
        return release(c, a, "name");
}

int cli__run_role_release(struct cli *c, const struct cli_args *a)
{
        return release(c, a, "role");
}

static int remove_all(struct cli *c, const struct cli_args *a, const char *place)
{
        int code = CLI_OK;
        for (unsigned i = 0; i < a->npos && !code; i++) {
                code = cli__authn_call(c, "DELETE", place, a->pos[i], NULL, NULL);
                if (!code)
                        cli__done(c, a->pos[i], "removed");
        }
        return code;
}

int cli__run_user_rm(struct cli *c, const struct cli_args *a)
{
        return remove_all(c, a, USERS);
}

/* ---- roles ---- */

#define ROLES "/v1/authn/roles"

static int send_role(struct cli *c, const struct cli_args *a, const char *method, const char *name, const char *done)
{
        AUTO_BUF struct buf body = BUF_INIT;
        char cluster[33];
        struct json_w w;
        const char *desc = cli_opt(a, "desc");
        const char *sees = cli_opt(a, "sees");
        if (sees != NULL && strcmp(sees, "own") != 0 && strcmp(sees, "all") != 0)
                return cli__usage(a, err_new(ERR_INVALID, "--sees %s: expected own or all", sees));
        int code = cli__find_cluster(c, a, cluster);
        if (code)
                return code;
        jw_init(&w, &body, false);
        jw_object(&w, NULL);
        jw_cstr(&w, "name", a->pos[0]);
        jw_cstr(&w, "desc", desc);
        jw_bool(&w, "replace", true);
        jw_bool(&w, "etl", cli_has(a, "etl"));
        jw_json(&w, "own_buckets",
                sees != NULL ? json_boolean(strcmp(sees, "own") == 0) : json_null());
        jw_array(&w, "groups");
        for (unsigned i = 0; cli_opt_nth(a, "group", i) != NULL; i++)
                jw_cstr(&w, NULL, cli_opt_nth(a, "group", i));
        jw_array_end(&w);
        if (name != NULL && cli_has(a, "no-policy"))
                jw_null(&w, "policy");
        struct err *e = cli__write_rules(a, cluster, &w);
        if (e == NULL)
                e = cli__write_policy(a, &w);
        if (e != NULL)
                return cli__usage(a, e);
        jw_object_end(&w);
        code = cli__authn_call(c, method, ROLES, name, &body, NULL);
        for (unsigned i = 0; !code && cli_opt_nth(a, "group", i) != NULL; i++)
                cli_check_group(c, cli_opt_nth(a, "group", i));
        if (!code)
                cli__done(c, a->pos[0], done);
        return code;
}

int cli__run_role_add(struct cli *c, const struct cli_args *a)
{
        return send_role(c, a, "POST", NULL, "added");
}

int cli__run_role_set(struct cli *c, const struct cli_args *a)
{
        AUTO_FREE char *text = NULL;
        AUTO_JSON json_t *old = NULL;
        bool policy = cli_has(a, "policy") || cli_has(a, "prefix"), none = cli_has(a, "no-policy");
        if (policy && none)
                return cli__usage(a, err_new(ERR_INVALID, "--no-policy excludes --policy and --prefix"));
        int code = cli__authn_call(c, "GET", ROLES, a->pos[0], NULL, &text);
        if (code)
                return code;
        struct err *e = json_parse(str_of(text), SIZE_MAX, &old);
        code = e != NULL ? cli__fail_err(e) : send_role(c, a, "PUT", a->pos[0], "changed");
        if (!code && !policy && !none && json_object_get(old, "policy") != NULL)
                cli__error("note: role %s keeps its policy; --no-policy removes it", a->pos[0]);
        if (!code && !cli_has(a, "etl") && json_is_true(json_object_get(old, "etl")))
                cli__error("warning: role %s may no longer define ETLs; repeat --etl to keep that "
                           "right",
                           a->pos[0]);
        if (!code && !cli_has(a, "group") && json_array_size(json_object_get(old, "groups")) > 0)
                cli__error("warning: no group has role %s any more; repeat --group to keep the groups", a->pos[0]);
        return code;
}

static void show_rules(const json_t *rules, const char *what)
{
        const json_t *rule;
        size_t i;
        json_array_foreach(rules, i, rule) {
                AUTO_BUF struct buf b = BUF_INIT;
                const json_t *bck = json_object_get(rule, "bck");
                const char *name = bck != NULL ? cli__field(bck, "name") : cli__field(rule, "alias")[0] ? cli__field(rule, "alias") : cli__field(rule, "id");
                uint64_t bits = cli__number(rule, "perm");
                access_text(bits, &b);
                printf("  %s %s: %s\n", what, name, bits == ACCESS_ALL ? "everything" : bits ? buf_cstr(&b) : "nothing");
        }
}

int cli__run_role_ls(struct cli *c, const struct cli_args *a)
{
        AUTO_JSON json_t *all = NULL;
        const json_t *role;
        size_t i;
        int code = cli__get_json(c, ROLES, NULL, NULL, NULL, &all);
        (void)a;
        json_array_foreach(all, i, role) {
                if (c->json) {
                        cli__json_line(role);
                        continue;
                }
                printf("%s%s%s\n", cli__field(role, "name"), cli__field(role, "desc")[0] ? ": " : "", cli__field(role, "desc"));
                show_rules(json_object_get(role, "clusters"), "cluster");
                show_rules(json_object_get(role, "buckets"), "bucket");
                if (json_is_true(json_object_get(role, "etl")))
                        printf("  may define ETLs\n");
                print_list("  groups: ", json_object_get(role, "groups"));
                if (json_object_get(role, "policy") != NULL)
                        printf("  has a policy (--json shows it)\n");
        }
        return code;
}

int cli__run_role_rm(struct cli *c, const struct cli_args *a)
{
        return remove_all(c, a, ROLES);
}
