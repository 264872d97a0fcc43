/* cli/profile.c: see profile.h. */
#include "cli/profile.h"

#include <errno.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "client/profiles.h"
#include "os/file.h"

/* Where this run's login is stored: under the name of its profile, or else under its endpoint. */
static struct {
        const char *section;
        char *key;
} selected;

/* ---- the file ---- */

struct config {
        struct profiles_place at;
        int lock;
        json_t *doc;
};

static void config_fini(struct config *f)
{
        if (f->lock >= 0)
                (void)close(f->lock);
        json_decref(f->doc);
}
#define AUTO_CONFIG __attribute__((cleanup(config_fini)))

/* Reads the file for a change. Other commands that change it wait until config_fini(). */
static struct err *config_edit(struct config *f)
{
        if (!profiles_locate(&f->at))
                return err_new(ERR_NOT_FOUND,
                               "profiles and logins require HOME or XDG_CONFIG_HOME");
        TRY(file_mkdir_all(f->at.dir, 0700));
        f->lock = open(f->at.dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        if (f->lock < 0)
                return err_sys(errno, "%s", f->at.dir);
        (void)flock(f->lock, LOCK_EX); /* NFS may refuse; the file is still replaced atomically */
        return profiles_load(&f->doc);
}

static struct err *config_write(const struct config *f)
{
        AUTO_FREE char *text = json_dumps(f->doc, JSON_INDENT(2) | JSON_SORT_KEYS);
        return text ? err_wrap(file_replace(f->lock, "profiles.json", str_of(text), 0600), "%s",
                               f->at.path)
                    : err_static(ERR_NO_MEMORY);
}

/* The member that is an object; it is created if necessary. */
static json_t *member(json_t *parent, const char *key)
{
        if (!json_is_object(json_object_get(parent, key)))
                json_object_set_new(parent, key, json_object());
        return json_object_get(parent, key);
}

static struct err *set_text(json_t *object, const char *key, const char *value)
{
        return json_object_set_new(object, key, json_string(value)) == 0
                       ? NULL
                       : err_new(ERR_INVALID,
                                 "the %s cannot be saved: names and values must be UTF-8", key);
}

static struct err *check_known(const struct config *f, const char *name)
{
        json_t *unused;
        return profiles_named(f->doc, name, &unused);
}

/* ---- selection ---- */

bool cli_profile_exists(struct str name)
{
        AUTO_CONFIG struct config f = { .lock = -1 };
        AUTO_ERR struct err *e = profiles_load(&f.doc);
        return !e && json_object_getn(json_object_get(f.doc, "profiles"), name.p, name.n);
}

void cli_profile_unset_token(void)
{
        for (const char *name; (name = profiles_token_variable()) != NULL;)
                unsetenv(name);
}

static struct err *export(const json_t *entry, const char *key, const char *name)
{
        const char *value = cli__field(entry, key);
        return value[0] && setenv(name, value, 1) != 0 ? err_sys(errno, "%s", name) : NULL;
}

static struct err *export_certificate(const json_t *entry)
{
        TRY(export(entry, "cert_file", "ORLOP_CERT"));
        return export(entry, "key_file", "ORLOP_CERT_KEY");
}

/* The key that a node takes from the same variables. A token, a saved login and a certificate come first. */
static struct err *export_key(void)
{
        bool minio =
                !profiles_variable("ORLOP_ACCESS_KEY") && !profiles_variable("ORLOP_SECRET_KEY");
        const char *access = profiles_variable(minio ? "MINIO_ROOT_USER" : "ORLOP_ACCESS_KEY"),
                   *secret = profiles_variable(minio ? "MINIO_ROOT_PASSWORD" : "ORLOP_SECRET_KEY");
        AUTO_BUF struct buf pair = BUF_INIT;
        if (!access || !secret || profiles_token_variable() || profiles_variable("ORLOP_CERT") ||
            profiles_variable("AIS_CRT"))
                return NULL;
        buf_printf(&pair, "%s:%s", access, secret);
        TRY(buf_err(&pair));
        return setenv("ORLOP_TOKEN", buf_cstr(&pair), 1) == 0 ? NULL
                                                              : err_sys(errno, "ORLOP_TOKEN");
}

struct err *cli_profile_apply(const struct cli_args *a)
{
        AUTO_CONFIG struct config f = { .lock = -1 };
        const char *name = cli_opt(a, "profile"), *endpoint = cli_opt(a, "endpoint");
        if (name && endpoint)
                return err_new(ERR_INVALID, "--profile cannot be combined with --endpoint");
        if (cli_opt_nth(a, "profile", 1))
                return err_new(ERR_INVALID,
                               "--profile is given twice, but a command uses one cluster; \"orlop "
                               "cp --help\" shows how to copy between two");
        if (profiles_variable("ORLOP_ACCESS_KEY") && setenv(PROFILES_KEY_IGNORED, "1", 1) != 0)
                return err_sys(errno, PROFILES_KEY_IGNORED);
        TRY(profiles_load(&f.doc));
        if (!name && !endpoint)
                name = profiles_variable("ORLOP_PROFILE");
        bool overrides_certificate =
                !name && (profiles_variable("ORLOP_CERT") || profiles_variable("AIS_CRT"));
        bool chosen = name != NULL;
        if (chosen) /* a token or key in the environment may be another cluster's */
                cli_profile_unset_token();
        if (!endpoint || !endpoint[0])
                endpoint = profiles_endpoint_variable();
        if (!name && !endpoint)
                name = json_string_value(json_object_get(f.doc, "default"));
        if (name && cli_has(a, "endpoint"))
                return err_new(ERR_INVALID, "--endpoint is empty; omit it to use the profile %s",
                               name);
        if (name)
                TRY(check_known(&f, name));
        cli__hint_for_profile(name != NULL);
        selected.section = name ? "profiles" : "endpoints";
        selected.key = strdup(name ? name : endpoint ? endpoint : DEFAULT_ENDPOINT);
        if (!selected.key)
                return err_static(ERR_NO_MEMORY);
        const json_t *entry = json_object_get(member(f.doc, selected.section), selected.key);
        TRY(export(entry, "endpoint", "ORLOP_ENDPOINT"));
        TRY(export(entry, "ca_file", "ORLOP_CA_FILE"));
        if (!overrides_certificate)
                TRY(export_certificate(entry));
        const char *token_file = cli_opt(a, "token-file");
        if (token_file &&
            !token_file[0]) /* a script's unset variable must not select the saved login */
                return NULL;
        if (profiles_token_variable() || (a->command && strcmp(a->command->name, "login") == 0))
                return NULL;
        TRY(export(entry, "token_file", "AIS_AUTHN_TOKEN_FILE"));
        TRY(export(entry, "token", "ORLOP_TOKEN"));
        return chosen || token_file ? NULL : export_key();
}

/* ---- logins ---- */

static struct err *remember(const struct cli *c, const char *token)
{
        AUTO_CONFIG struct config f = { .lock = -1 };
        TRY(config_edit(&f));
        TRY(set_text(member(member(f.doc, selected.section), selected.key), "token", token));
        TRY(config_write(&f));
        if (!c->quiet)
                cli__error("note: the login for %s is saved in %s until \"orlop logout\"",
                           selected.key, f.at.path);
        if (profiles_token_variable())
                cli__error("warning: %s is set, and takes precedence over the saved login",
                           profiles_token_variable());
        return NULL;
}

int cli_login_finish(const struct cli *c, const struct cli_args *a, const char *token,
                     const json_t *response)
{
        if (cli_has(a, "save")) {
                struct err *e = remember(c, token);
                if (!e && c->json)
                        cli__done(c, selected.key, "logged in");
                return e ? cli__fail_err(e) : CLI_OK;
        }
        if (c->json)
                cli__json_line(response);
        else
                printf("%s\n", token);
        struct err *e = c->tty_out ? remember(c, token) : NULL;
        if (e)
                (void)cli__fail_err(err_wrap(e, "warning: the login was not saved"));
        return CLI_OK;
}

struct err *cli_login_forget(struct buf *ret_token)
{
        AUTO_CONFIG struct config f = { .lock = -1 };
        TRY(config_edit(&f));
        json_t *entry = json_object_get(member(f.doc, selected.section), selected.key);
        buf_adds(ret_token, str_of(cli__field(entry, "token")));
        if (json_object_del(entry, "token") != 0)
                return err_new(
                        ERR_NOT_FOUND,
                        "there is no saved login for %s; to revoke another token, name its file",
                        selected.key);
        return config_write(&f);
}

/* ---- commands ---- */

/* The path becomes absolute. Links stay unresolved, because secrets are often replaced through them. */
static struct err *set_path(json_t *profile, const char *key, const char *path)
{
        if (!path)
                return NULL;
        AUTO_FREE char *cwd = path[0] == '/' ? strdup("") : getcwd(NULL, 0);
        AUTO_FREE char *whole = cwd ? cli__join(cwd, path) : NULL;
        return whole ? set_text(profile, key, whole) : err_sys(errno, "%s", path);
}

/* Also exports the files, so that orlop_open() checks them. */
static struct err *set_certificate(json_t *profile, const struct cli_args *a)
{
        const char *cert = cli_opt(a, "cert"), *key = cli_opt(a, "key");
        if (!cert && !key)
                return NULL;
        if (!cert || !key)
                return err_new(ERR_INVALID, "--cert and --key must be given together");
        if (!strstr(a->pos[1], "https://"))
                return err_new(ERR_INVALID, "a client certificate requires an https:// URL");
        TRY(set_path(profile, "cert_file", cert));
        TRY(set_path(profile, "key_file", key));
        return export_certificate(profile);
}

static struct err *set(struct config *f, const struct cli_args *a)
{
        const struct orlop_options o = { .endpoint = a->pos[1],
                                         .token_file = cli_opt(a, "token-file"),
                                         .ca_file = cli_opt(a, "ca-file") };
        struct orlop_error error;
        struct orlop *h;
        if (!a->pos[0][0] || !strstr(o.endpoint, "://"))
                return err_new(ERR_INVALID,
                               "profile set: expected a name and a URL such as https://node1:8080");
        if (cli_has(a, "insecure") || cli_has(a, "timeout"))
                return err_new(
                        ERR_INVALID,
                        "a profile saves only the URL, --ca-file, --token-file, --cert and --key");
        json_t *profile = member(member(f->doc, "profiles"), a->pos[0]);
        if (strcmp(cli__field(profile, "endpoint"), o.endpoint) !=
            0) /* credentials never follow to another address */
                json_object_clear(profile);
        TRY(set_certificate(profile, a));
        if (orlop_open(&o, &h, &error))
                return err_new(ERR_INVALID, "%s", error.message);
        orlop_close(h);
        if (o.token_file)
                json_object_del(profile, "token");
        TRY(set_text(profile, "endpoint", o.endpoint));
        TRY(set_path(profile, "ca_file", o.ca_file));
        return set_path(profile, "token_file", o.token_file);
}

static struct err *use(struct config *f, const struct cli_args *a)
{
        TRY(check_known(f, a->pos[0]));
        if (profiles_variable("ORLOP_PROFILE") || profiles_endpoint_variable())
                cli__error("warning: ORLOP_PROFILE, ORLOP_ENDPOINT or AIS_ENDPOINT is set, and "
                           "takes precedence over the default profile");
        return set_text(f->doc, "default", a->pos[0]);
}

static struct err *drop(struct config *f, const struct cli_args *a)
{
        TRY(check_known(f, a->pos[0]));
        json_object_del(member(f->doc, "profiles"), a->pos[0]);
        if (strcmp(cli__field(f->doc, "default"), a->pos[0]) == 0)
                json_object_del(f->doc, "default");
        return NULL;
}

static int change(struct cli *c, const struct cli_args *a,
                  struct err *(*edit)(struct config *, const struct cli_args *), const char *done)
{
        AUTO_CONFIG struct config f = { .lock = -1 };
        struct err *e = config_edit(&f);
        if (!e)
                e = edit(&f, a);
        if (!e)
                e = config_write(&f);
        if (e)
                return cli__fail_err(e);
        cli__done(c, a->pos[0], done);
        return CLI_OK;
}

int cli__run_profile_set(struct cli *c, const struct cli_args *a)
{
        return change(c, a, set, "saved");
}

int cli__run_profile_use(struct cli *c, const struct cli_args *a)
{
        return change(c, a, use, "is the default profile");
}

int cli__run_profile_rm(struct cli *c, const struct cli_args *a)
{
        if (!c->dry)
                return change(c, a, drop, "removed");
        AUTO_CONFIG struct config f = { .lock = -1 };
        struct err *e = profiles_load(&f.doc);
        if (!e)
                e = check_known(&f, a->pos[0]);
        if (e)
                return cli__fail_err(e);
        cli__would(c, "remove", NULL, a->pos[0]);
        return CLI_OK;
}

int cli__run_profile_ls(struct cli *c, const struct cli_args *a)
{
        AUTO_CONFIG struct config f = { .lock = -1 };
        (void)a;
        struct err *e = profiles_load(&f.doc);
        if (e)
                return cli__fail_err(e);
        json_t *all = member(f.doc, "profiles"), *p;
        const char *name;
        json_object_foreach (all, name, p) {
                bool is_default = strcmp(cli__field(f.doc, "default"), name) == 0,
                     login = cli__field(p, "token")[0] != '\0';
                const char *endpoint = cli__field(p, "endpoint"),
                           *file = cli__field(p, "token_file");
                AUTO_JSON json_t *row = json_pack(
                        "{ss,ss,sb,sb,ss,ss,ss,ss}", "name", name, "endpoint", endpoint, "default",
                        is_default, "saved_login", login, "token_file", file, "ca_file",
                        cli__field(p, "ca_file"), "cert_file", cli__field(p, "cert_file"),
                        "key_file", cli__field(p, "key_file"));
                if (c->json)
                        cli__json_line(row);
                else
                        printf("%c %-16s %-32s %s\n", is_default ? '*' : ' ', name, endpoint,
                               login     ? "saved login"
                               : file[0] ? file
                                         : cli__field(p, "cert_file"));
        }
        return CLI_OK;
}
