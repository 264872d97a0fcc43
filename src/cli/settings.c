/* cli/settings.c: the settings of buckets, and the tags, ACL, retention and legal hold of objects. The server checks the values. */
#include "cli/settings.h"

#include <string.h>

#include "cli/preview.h"
#include "os/clock.h"
#include "os/file.h"
#include "s3/setting.h"
#include "s3/when.h"

#define VALUE_MAX ((size_t)512 << 10)

/* ---- one setting of what the first argument names ---- */

typedef int uri_fn(const char *text, struct cli_uri *ret);

static int find_target(const struct cli_args *a, uri_fn *parse, struct cli_target *t)
{
        struct cli_uri u;
        int code = parse(a->pos[0], &u);
        if (code)
                return code;
        if (u.object[0] == '\0' && cli_has(a, "version-id"))
                return cli__usage(a, err_new(ERR_INVALID, "--version-id requires an object"));
        cli__target_of("settings", &u.bucket, u.object, cli_opt(a, "version-id"), t);
        if (cli_has(a, "bypass-governance"))
                cli__target_add(t, "bypass-governance", "true");
        return CLI_OK;
}

/* *ret is {name: value, …}. A null name means all. */
static int fetch(struct cli *c, const struct cli_args *a, uri_fn *parse, const char *name, json_t **ret)
{
        AUTO_TARGET struct cli_target t = { .path = "" };
        AUTO_FREE char *text = NULL;
        int code = find_target(a, parse, &t);
        if (name != NULL)
                cli__target_add(&t, "name", name);
        if (!code)
                code = cli__act(c, "GET", t.path, buf_cstr(&t.query), NULL, NULL, NULL, NULL, &text);
        struct err *e = code ? NULL : json_parse(str_of(text), SIZE_MAX, ret);
        return e ? cli__fail_err(err_wrap(e, "response of the server")) : code;
}

/* The dry run of store(). It shows the value that would be lost, and what new lifecycle rules would delete. */
static int preview_store(struct cli *c, const struct cli_args *a, uri_fn *parse, const char *name, const json_t *value, const char *text)
{
        struct cli_uri u;
        AUTO_JSON json_t *all = NULL;
        int code = fetch(c, a, parse, name, &all);
        AUTO_FREE char *old = json_dumps(json_object_get(all, name), JSON_COMPACT | JSON_ENCODE_ANY);
        if (!code)
                cli__would(c, "change", old != NULL ? old : "null", text != NULL ? text : "null");
        if (code || value == NULL || strcmp(name, "lifecycle") != 0)
                return code;
        code = parse(a->pos[0], &u);
        return code ? code : cli__preview_rules(c, &u.bucket, value);
}

/* A null value removes the setting. */
static int store(struct cli *c, const struct cli_args *a, uri_fn *parse, const char *name, const json_t *value)
{
        AUTO_TARGET struct cli_target t = { .path = "" };
        AUTO_FREE char *text = value != NULL ? json_dumps(value, JSON_COMPACT | JSON_ENCODE_ANY) : NULL;
        char done[80];
        if (value != NULL && text == NULL)
                return cli__fail_err(err_static(ERR_NO_MEMORY));
        if (c->dry)
                return preview_store(c, a, parse, name, value, text);
        int code = find_target(a, parse, &t);
        if (code)
                return code;
        if (value == NULL)
                cli__target_add(&t, "name", name);
        code = value != NULL ? cli__act(c, "PUT", t.path, buf_cstr(&t.query), NULL, "set-setting", name, text, NULL)
                             : cli__act(c, "DELETE", t.path, buf_cstr(&t.query), NULL, NULL, NULL, NULL, NULL);
        snprintf(done, sizeof(done), "%s %s", name, value != NULL ? "set" : "removed");
        if (!code)
                cli__done_as(c, a->pos[0], value != NULL ? "set" : "removed", done);
        return code;
}

/* Takes the value, which is null if it could not be built. */
static int store_built(struct cli *c, const struct cli_args *a, uri_fn *parse, const char *name, json_t *built)
{
        AUTO_JSON json_t *value = built;
        return value != NULL ? store(c, a, parse, name, value) : cli__usage(a, err_new(ERR_INVALID, "the arguments must be UTF-8"));
}

static void print_value(const struct cli *c, const json_t *value)
{
        AUTO_FREE char *text = json_dumps(value, c->json ? JSON_COMPACT : JSON_INDENT(2));
        if (text != NULL)
                cli__write_lines(text, strlen(text));
        printf("\n");
}

/* ---- buckets ---- */

int cli__run_settings_show(struct cli *c, const struct cli_args *a)
{
        AUTO_JSON json_t *all = NULL;
        const char *name = a->npos > 1 ? a->pos[1] : NULL;
        int code = fetch(c, a, cli__uri_bucket, name, &all);
        if (code)
                return code;
        const json_t *value = name != NULL ? json_object_get(all, name) : all;
        if (value == NULL) {
                cli__error("%s: %s is not set", a->pos[0], name);
                return CLI_NOT_FOUND;
        }
        print_value(c, value);
        return CLI_OK;
}

/* "governance" as S3 spells it; null if it is no mode. */
static const char *lock_mode(struct str text)
{
        return str_eq_nocase(text, STR("governance")) ? "GOVERNANCE" : str_eq_nocase(text, STR("compliance")) ? "COMPLIANCE" : NULL;
}

/* "30d" or "1y". */
static bool parse_period(struct str text, uint64_t *ret_count, bool *ret_years)
{
        *ret_years = str_ends(text, STR("y"));
        return (*ret_years || str_ends(text, STR("d"))) && str_u64((struct str){ text.p, text.n - 1 }, ret_count) && *ret_count <= 36500;
}

/* The value that a short form stands for, or null. *ret_forms names the setting's short forms. */
static json_t *short_form(const char *name, const char *word, const char **ret_forms)
{
        struct str rest = str_of(word), first = str_cut(&rest, ':');
        bool on = strcmp(word, "on") == 0, years;
        uint64_t count;
        *ret_forms = "";
        if (strcmp(name, "versioning") == 0) {
                *ret_forms = "on, suspended, ";
                return on || strcmp(word, "suspended") == 0 ? json_pack("{ss}", "Status", on ? "Enabled" : "Suspended") : NULL;
        }
        if (strcmp(name, "encryption") == 0) {
                *ret_forms = "on, kms:KEY, ";
                if (!on && (!str_eq(first, STR("kms")) || rest.n == 0))
                        return NULL;
                return json_pack("{s[{s{ssss*}}]}", "Rules", "ApplyServerSideEncryptionByDefault", "SSEAlgorithm",
                                 on ? "AES256" : "aws:kms", "KMSMasterKeyID", on ? NULL : rest.p);
        }
        if (strcmp(name, "object-lock") != 0)
                return NULL;
        *ret_forms = "on, governance:30d, compliance:1y, ";
        if (on)
                return json_pack("{ss}", "ObjectLockEnabled", "Enabled");
        if (lock_mode(first) == NULL || !parse_period(rest, &count, &years))
                return NULL;
        return json_pack("{sss{s{sssI}}}", "ObjectLockEnabled", "Enabled", "Rule", "DefaultRetention", "Mode", lock_mode(first),
                         years ? "Years" : "Days", (json_int_t)count);
}

static struct err *read_value(const char *name, const char *word, json_t **ret)
{
        AUTO_BUF struct buf file = BUF_INIT;
        const char *forms;
        if (str_starts(str_trim(str_of(word)), STR("{")))
                return err_wrap(json_parse(str_of(word), VALUE_MAX, ret), "the value of %s", name);
        if (word[0] == '@') {
                TRY(file_read_all(AT_FDCWD, word + 1, VALUE_MAX, &file));
                return err_wrap(json_parse_file(buf_str(&file), VALUE_MAX, ret), "%s", word + 1);
        }
        *ret = short_form(name, word, &forms);
        return *ret != NULL ? NULL : err_new(ERR_INVALID, "invalid value \"%s\" for %s (expecting %sa JSON object, or @FILE)", word, name, forms);
}

int cli__run_settings_set(struct cli *c, const struct cli_args *a)
{
        AUTO_JSON json_t *value = NULL;
        const struct s3_setting *setting;
        struct err *e = read_value(a->pos[1], a->pos[2], &value);
        if (e != NULL) /* a mistyped name has no short forms, and is the better explanation */
                e = err_first(s3_setting_find(s3_bucket_settings, str_of(a->pos[1]), &setting), e);
        return e != NULL ? cli__usage(a, e) : store(c, a, cli__uri_bucket, a->pos[1], value);
}

int cli__run_settings_rm(struct cli *c, const struct cli_args *a)
{
        return store(c, a, cli__uri_bucket, a->pos[1], NULL);
}

/* ---- tags ---- */

int cli__run_tags_show(struct cli *c, const struct cli_args *a)
{
        AUTO_JSON json_t *all = NULL, *tags = json_object();
        int code = fetch(c, a, cli__uri, "tags", &all);
        const json_t *set = json_object_get(json_object_get(all, "tags"), "TagSet");
        for (size_t i = 0; i < json_array_size(set); i++) {
                const json_t *tag = json_array_get(set, i);
                if (!c->json)
                        printf("%s=%s\n", cli__field(tag, "Key"), cli__field(tag, "Value"));
                else if (json_object_set(tags, cli__field(tag, "Key"), json_object_get(tag, "Value")) != 0)
                        return cli__fail_err(err_static(ERR_NO_MEMORY));
        }
        if (!code && c->json)
                cli__json_line(tags);
        return code;
}

int cli__run_tags_set(struct cli *c, const struct cli_args *a)
{
        AUTO_JSON json_t *set = json_array();
        for (unsigned i = 1; i < a->npos; i++) {
                const char *tag = a->pos[i], *equals = strchr(tag, '=');
                if (equals == NULL || equals == tag ||
                    json_array_append_new(set, json_pack("{ss%ss}", "Key", tag, (size_t)(equals - tag), "Value", equals + 1)) != 0)
                        return cli__usage(a, err_new(ERR_INVALID, "invalid tag \"%s\" (expecting KEY=VALUE in UTF-8)", tag));
        }
        return store_built(c, a, cli__uri, "tags", json_pack("{sO}", "TagSet", set));
}

int cli__run_tags_rm(struct cli *c, const struct cli_args *a)
{
        return store(c, a, cli__uri, "tags", NULL);
}

/* ---- ACLs ---- */

#define GROUPS "http://acs.amazonaws.com/groups/"
static const struct {
        const char *word, *uri;
} groups[] = { { "@all", GROUPS "global/AllUsers" }, { "@authenticated", GROUPS "global/AuthenticatedUsers" } };
static const struct {
        const char *word, *name;
} permissions[] = { { "read", "READ" }, { "write", "WRITE" }, { "read-acl", "READ_ACP" }, { "write-acl", "WRITE_ACP" },
                    { "full-control", "FULL_CONTROL" } };

/* In the form that `acl set` takes. */
static void print_grant(const json_t *grant)
{
        const json_t *grantee = json_object_get(grant, "Grantee");
        const char *permission = cli__field(grant, "Permission");
        const char *who = cli__field(grantee, json_object_get(grantee, "URI") != NULL ? "URI" : "ID");
        AUTO_BUF struct buf line = BUF_INIT;
        for (size_t i = 0; i < ARRAY_LEN(permissions); i++)
                permission = strcmp(permission, permissions[i].name) == 0 ? permissions[i].word : permission;
        for (size_t i = 0; i < ARRAY_LEN(groups); i++)
                who = strcmp(who, groups[i].uri) == 0 ? groups[i].word : who;
        if (who[0] == '\0') /* the owner of a bucket that has none */
                return;
        buf_printf(&line, "%s=%s\n", permission, who);
        cli__write_lines(line.p, line.n);
}

int cli__run_acl_show(struct cli *c, const struct cli_args *a)
{
        AUTO_JSON json_t *all = NULL;
        int code = fetch(c, a, cli__uri_object, "acl", &all);
        const json_t *acl = json_object_get(all, "acl"), *grants = json_object_get(acl, "Grants");
        if (!code && c->json)
                cli__json_line(acl);
        for (size_t i = 0; !c->json && i < json_array_size(grants); i++)
                print_grant(json_array_get(grants, i));
        return code;
}

/* "read=ann" or "read=@all"; null if it is no grant. */
static json_t *parse_grant(const char *text)
{
        struct str who = str_of(text), permission = str_cut(&who, '=');
        const char *name = NULL, *uri = NULL;
        for (size_t i = 0; i < ARRAY_LEN(permissions); i++)
                name = str_eq(permission, str_of(permissions[i].word)) ? permissions[i].name : name;
        for (size_t i = 0; i < ARRAY_LEN(groups); i++)
                uri = str_eq(who, str_of(groups[i].word)) ? groups[i].uri : uri;
        if (name == NULL || who.n == 0)
                return NULL;
        return json_pack("{s{ss}ss}", "Grantee", uri != NULL ? "URI" : "ID", uri != NULL ? uri : who.p, "Permission", name);
}

int cli__run_acl_set(struct cli *c, const struct cli_args *a)
{
        AUTO_JSON json_t *grants = json_array();
        if (a->npos == 2 && a->pos[1][0] != '\0' && strchr(a->pos[1], '=') == NULL)
                return store_built(c, a, cli__uri_object, "acl", json_pack("{ss}", "ACL", a->pos[1]));
        for (unsigned i = 1; i < a->npos; i++)
                if (json_array_append_new(grants, parse_grant(a->pos[i])) != 0)
                        return cli__usage(a, err_new(ERR_INVALID, "invalid grant \"%s\" (expecting PERMISSION=USER, with the permission "
                                                                  "read, write, read-acl, write-acl or full-control)", a->pos[i]));
        return store_built(c, a, cli__uri_object, "acl", json_pack("{sO}", "Grants", grants));
}

int cli__run_acl_rm(struct cli *c, const struct cli_args *a)
{
        return store(c, a, cli__uri_object, "acl", NULL);
}

/* ---- retention and legal hold ---- */

int cli__run_retention_show(struct cli *c, const struct cli_args *a)
{
        AUTO_JSON json_t *all = NULL, *none = json_object();
        int code = fetch(c, a, cli__uri_object, "retention", &all);
        const json_t *retention = json_object_get(all, "retention");
        if (code)
                return code;
        if (c->json)
                cli__json_line(retention != NULL ? retention : none);
        else if (retention != NULL)
                printf("%s until %s\n", cli__field(retention, "Mode"), cli__field(retention, "RetainUntilDate"));
        else
                printf("none\n");
        return CLI_OK;
}

int cli__run_retention_set(struct cli *c, const struct cli_args *a)
{
        const char *mode = lock_mode(str_of(a->pos[1]));
        struct str until = str_of(a->pos[2]);
        int64_t until_ns;
        uint64_t count;
        bool years;
        char date[25];
        if (mode == NULL)
                return cli__usage(a, err_new(ERR_INVALID, "invalid mode \"%s\" (expecting governance or compliance)", a->pos[1]));
        if (parse_period(until, &count, &years) && (!years || count <= 100))
                until_ns = clock_wall_ns() + (int64_t)count * (years ? 365 : 1) * S3_DAY_S * NS_PER_SEC;
        else if (!s3_when_iso(until, &until_ns))
                return cli__usage(a, err_new(ERR_INVALID, "invalid time \"%s\" (expecting a period of at most 100 years such as 30d or 1y, "
                                                          "or a date such as 2030-01-31)", a->pos[2]));
        return store_built(c, a, cli__uri_object, "retention",
                           json_pack("{ssss}", "Mode", mode, "RetainUntilDate", s3_when_iso_text(until_ns, date)));
}

int cli__run_retention_rm(struct cli *c, const struct cli_args *a)
{
        return store(c, a, cli__uri_object, "retention", NULL);
}

int cli__run_hold_show(struct cli *c, const struct cli_args *a)
{
        AUTO_JSON json_t *all = NULL;
        int code = fetch(c, a, cli__uri_object, "legal-hold", &all);
        if (!code && c->json)
                cli__json_line(json_object_get(all, "legal-hold"));
        else if (!code)
                printf("%s\n", cli__field(json_object_get(all, "legal-hold"), "Status"));
        return code;
}

int cli__run_hold_set(struct cli *c, const struct cli_args *a)
{
        return store_built(c, a, cli__uri_object, "legal-hold", json_pack("{ss}", "Status", "ON"));
}

int cli__run_hold_rm(struct cli *c, const struct cli_args *a)
{
        return store(c, a, cli__uri_object, "legal-hold", NULL);
}
