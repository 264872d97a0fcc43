/* cli/import/export.c: see export.h. */
#include "cli/import/export.h"

#include <stdio.h>

#include "archive/archive.h"
#include "base/hash.h"
#include "cli/import/policy.h"
#include "s3/when.h"

#define ROLE_NAME_MAX 32u

struct translation {
        const json_t *files;
        json_t *roles, *users, *keys, *disabled, *not_carried, *notes; /* borrowed from the result */
        json_t *seen; /* by the name of a policy: its role; null if it allows nothing here; false if it cannot be enforced */
};

static json_t *file(const struct translation *t, const char *name)
{
        return json_object_get(t->files, name);
}

PRINTF_LIKE(4, 5) static void say(json_t *list, const char *kind, const char *name, const char *format, ...)
{
        AUTO_BUF struct buf raw = BUF_INIT, reason = BUF_INIT;
        va_list ap;
        va_start(ap, format);
        buf_vprintf(&raw, format, ap);
        va_end(ap);
        buf_add_text(&reason, buf_str(&raw)); /* a message may have been cut inside a character */
        json_array_append_new(list, json_pack("[s++, s?]", kind, " ", name, buf_cstr(&reason)));
}

static bool is_alnum(char c)
{
        return (c >= '0' && c <= '9') || ((c | 0x20) >= 'a' && (c | 0x20) <= 'z');
}

/* ---- policies ---- */

/* The name itself if a role may have it; else what is left of it, with a hash that keeps it unique. */
static void role_name(const char *policy, char ret[static ROLE_NAME_MAX + 1])
{
        size_t n = strlen(policy), kept = 0;
        bool valid = n > 0 && n <= ROLE_NAME_MAX && is_alnum(policy[0]) && is_alnum(policy[n - 1]) && strcmp(policy, "Admin") != 0;
        for (size_t i = 0; i < n; i++) {
                valid = valid && (is_alnum(policy[i]) || policy[i] == '-' || policy[i] == '_');
                if (kept < ROLE_NAME_MAX - 9 && (kept > 0 || is_alnum(policy[i])))
                        ret[kept++] = is_alnum(policy[i]) ? policy[i] : '-';
        }
        if (valid)
                memcpy(ret, policy, n + 1);
        else
                snprintf(ret + kept, ROLE_NAME_MAX + 1 - kept, "%s%08x", kept > 0 ? "-" : "", (unsigned)hash_xxh64(policy, n, 0));
}

static bool is_built_in(const char *policy)
{
        return strcmp(policy, "consoleAdmin") == 0 || strcmp(policy, "diagnostics") == 0 || strcmp(policy, "tablesAdmin") == 0;
}

/* Translates a policy once, and returns its entry in `seen`. */
static const json_t *role_of(struct translation *t, const char *name)
{
        const json_t *policy = json_object_get(file(t, "policies.json"), name);
        struct import_policy p = { .policy = NULL };
        char role[ROLE_NAME_MAX + 1], text[600];
        if (policy == NULL || json_object_get(t->seen, name) != NULL) /* MinIO ignores the name of a deleted policy */
                return json_object_get(t->seen, name);
        AUTO_ERR struct err *e = import_policy_translate(policy, &(struct import_policy_how){ .minio = true }, &p);
        role_name(name, role);
        if (e != NULL)
                say(t->not_carried, "policy", name, "%s", err_text(e, text, sizeof(text)));
        if (p.dropped[0] != '\0')
                say(t->not_carried, "policy", name, "%s", p.dropped);
        if (p.admin)
                say(t->notes, "policy", name, "only its S3 actions apply; \"orlop user set NAME --role Admin\" makes an administrator");
        if (p.policy != NULL && strcmp(role, name) != 0)
                say(t->notes, "policy", name, "it is the role %s", role);
        json_object_set_new(t->seen, name, e != NULL ? json_false() : p.policy != NULL ? json_string(role) : json_null());
        if (p.policy != NULL)
                json_object_set_new(t->roles, role, p.policy);
        return json_object_get(t->seen, name);
}

static bool has(const json_t *list, struct str text)
{
        for (size_t i = 0; i < json_array_size(list); i++)
                if (str_eq(json_str(json_array_get(list, i)), text))
                        return true;
        return false;
}

/* Adds the roles of a mapping. False: one of its policies cannot be enforced. */
static bool add_roles(struct translation *t, const json_t *mapping, json_t *roles)
{
        bool enforced = true;
        for (struct str rest = json_str(json_object_get(mapping, "policy")); rest.n > 0;) {
                AUTO_FREE char *name = str_dup(str_trim(str_cut(&rest, ',')));
                const json_t *role = name != NULL ? role_of(t, name) : json_false();
                enforced = enforced && !json_is_false(role);
                if (json_is_string(role) && !has(roles, json_str(role)))
                        json_array_append_new(roles, json_deep_copy(role));
        }
        return enforced;
}

/* ---- users and keys ---- */

static bool is_disabled(const json_t *account)
{
        struct str status = json_str(json_object_get(account, "status"));
        return str_eq(status, STR("disabled")) || str_eq(status, STR("off"));
}

static void leave_out(struct translation *t, const char *kind, const char *name, const char *reason)
{
        say(t->not_carried, kind, name, "%s", reason);
        json_object_set_new(t->disabled, name, json_true());
}

static void translate_user(struct translation *t, const char *name, json_t *account)
{
        AUTO_JSON json_t *roles = json_array();
        json_t *secret = json_object_get(account, "secretKey"), *group;
        const char *group_name;
        bool enforced = add_roles(t, json_object_get(file(t, "user_mappings.json"), name), roles);
        json_object_foreach(file(t, "groups.json"), group_name, group)
                if (!is_disabled(group) && has(json_object_get(group, "members"), str_of(name)))
                        enforced = add_roles(t, json_object_get(file(t, "group_mappings.json"), group_name), roles) && enforced;
        if (is_disabled(account)) {
                leave_out(t, "user", name, "the user is disabled");
        } else if (!enforced) {
                leave_out(t, "user", name, "Orlop cannot enforce a Deny in one of the user's policies");
        } else if (json_string_length(secret) == 0 || strcmp(name, IMPORT_ROOT_USER) == 0) {
                leave_out(t, "user", name, "the user has no secret key, or a reserved name");
        } else {
                json_object_set_new(t->users, name, json_pack("{s:O, s:O}", "pass", secret, "roles", roles));
                json_object_set_new(t->keys, name, json_pack("{s:s, s:O}", "user", name, "secret_key", secret));
        }
}

/* *ret null: the key has its user's permissions. */
static struct err *key_policy(struct translation *t, const char *name, const json_t *account, json_t **ret)
{
        AUTO_JSON json_t *parsed = NULL;
        const json_t *policy = json_object_get(account, "sessionPolicy");
        struct import_policy p;
        if (json_string_length(policy) > 0) {
                TRY(json_parse(json_str(policy), IMPORT_EXPORT_MAX, &parsed));
                policy = parsed;
        }
        if (json_array_size(json_object_get(policy, "Statement")) == 0 && !json_is_object(json_object_get(policy, "Statement")))
                return NULL;
        TRY(import_policy_translate(policy, &(struct import_policy_how){ .minio = true }, &p));
        if (p.dropped[0] != '\0')
                say(t->not_carried, "policy of access key", name, "%s", p.dropped);
        *ret = p.policy;
        return p.policy != NULL ? NULL : err_new(ERR_INVALID, "its policy allows nothing that Orlop has");
}

static const char *user_of_key(struct translation *t, struct str parent, struct str root)
{
        if (json_object_getn(file(t, "users.json"), parent.p, parent.n) != NULL)
                return json_object_getn(t->users, parent.p, parent.n) != NULL ? parent.p : NULL;
        if (!str_eq(parent, root))
                return NULL;
        json_object_set_new(t->users, IMPORT_ROOT_USER,
                            json_pack("{s:[], s:{s:s, s:[{s:s, s:s, s:s}]}}", "roles", "policy", "Version", "2012-10-17", "Statement",
                                      "Effect", "Allow", "Action", "s3:*", "Resource", "*"));
        return IMPORT_ROOT_USER;
}

static void translate_key(struct translation *t, const char *name, json_t *account, struct str root, int64_t now_ns)
{
        AUTO_JSON json_t *policy = NULL;
        struct str parent = json_str(json_object_get(account, "parent"));
        json_t *secret = json_object_get(account, "secretKey");
        int64_t until = 0;
        char text[600];
        bool expires = s3_when_iso(json_str(json_object_get(account, "expiration")), &until) && until > 0;
        if (is_disabled(account) || (expires && until <= now_ns) || json_string_length(secret) == 0 || parent.p == NULL || parent.n == 0) {
                leave_out(t, "access key", name, "the key is disabled, expired or incomplete");
                return;
        }
        AUTO_ERR struct err *e = key_policy(t, name, account, &policy);
        const char *user = e == NULL ? user_of_key(t, parent, root) : NULL;
        if (user == NULL) {
                snprintf(text, sizeof(text), "its user %.200s was left out, or is one of LDAP or OpenID, or is a root user whose key the import does not use", parent.p);
                leave_out(t, "access key", name, e != NULL ? err_text(e, text, sizeof(text)) : text);
                return;
        }
        json_t *key = json_pack("{s:s, s:O, s:O*}", "user", user, "secret_key", secret, "policy", policy);
        if (expires)
                json_object_set_new(key, "expires_in", json_integer(until - now_ns));
        json_object_set_new(t->keys, name, key);
}

static void report_groups(struct translation *t)
{
        const char *name;
        json_t *value;
        json_object_foreach(file(t, "groups.json"), name, value)
                say(t->notes, "group", name, "%s", is_disabled(value) ? "it is disabled, so its members do not get its policies" :
                                                                        "each of its members has its policies as roles");
        json_object_foreach(file(t, "group_mappings.json"), name, value)
                if (json_object_get(file(t, "groups.json"), name) == NULL)
                        say(t->not_carried, "group", name, "it is an external group; give it roles with \"orlop role set ROLE --group NAME\"");
        json_object_foreach(file(t, "stsuser_mappings.json"), name, value)
                say(t->not_carried, "user", name, "users of LDAP and OpenID are not imported");
}

struct err *import_export_translate(const json_t *files, struct str root, int64_t now_ns, json_t **ret)
{
        AUTO_JSON json_t *seen = json_object();
        AUTO_JSON json_t *all = json_pack("{s:{}, s:{}, s:{}, s:{}, s:[], s:[]}", "roles", "users", "keys", "disabled", "not_carried", "notes");
        struct translation t = { files, json_object_get(all, "roles"), json_object_get(all, "users"), json_object_get(all, "keys"),
                                 json_object_get(all, "disabled"), json_object_get(all, "not_carried"), json_object_get(all, "notes"), seen };
        static const char *const required[] = { "policies.json", "users.json", "groups.json", "svcaccts.json", "user_mappings.json", "group_mappings.json" };
        const char *name;
        json_t *value;
        if (all == NULL || seen == NULL)
                return err_static(ERR_NO_MEMORY);
        for (size_t i = 0; i < ARRAY_LEN(required); i++) /* without one of them, users could lose a Deny */
                if (!json_is_object(file(&t, required[i])))
                        return err_new(ERR_MALFORMED, "it is not a complete IAM export of MinIO: iam-assets/%s is missing", required[i]);
        json_object_foreach(file(&t, "policies.json"), name, value)
                if (!is_built_in(name)) /* those only if somebody has them */
                        (void)role_of(&t, name);
        json_object_foreach(file(&t, "users.json"), name, value)
                translate_user(&t, name, value);
        json_object_foreach(file(&t, "svcaccts.json"), name, value)
                translate_key(&t, name, value, root, now_ns);
        report_groups(&t);
        *ret = json_incref(all);
        return NULL;
}

/* ---- the archive ---- */

static struct err *read_memory(void *arg, uint64_t offset, void *p, size_t n)
{
        const struct str *bytes = arg;
        if (n > 0)
                memcpy(p, bytes->p + offset, n);
        return NULL;
}

static struct err *read_member(struct archive_reader *r, json_t **ret)
{
        AUTO_BUF struct buf text = { .limit = IMPORT_EXPORT_MAX };
        char piece[16384];
        for (size_t n = 1; n > 0;) {
                TRY(archive_reader_read(r, piece, sizeof(piece), &n));
                buf_add(&text, piece, n);
                TRY(buf_err(&text));
        }
        return json_parse(buf_str(&text), IMPORT_EXPORT_MAX, ret);
}

static struct err *read_members(struct archive_reader *r, json_t *files)
{
        for (;;) {
                struct archive_member member;
                json_t *content;
                char name[64];
                bool end;
                TRY(archive_reader_next(r, &member, &end));
                if (end)
                        return NULL;
                if (!str_starts(member.name, STR("iam-assets/")) || !str_ends(member.name, STR(".json")) ||
                    !str_copy(name, sizeof(name), str_skip(member.name, sizeof("iam-assets/") - 1)))
                        continue;
                TRY_WRAP(read_member(r, &content), "%s", name);
                json_object_set_new(files, name, content);
        }
}

struct err *import_export_read(struct str zip, struct str root, int64_t now_ns, json_t **ret)
{
        AUTO_JSON json_t *files = json_object();
        const struct archive_source source = { read_memory, &zip, zip.n };
        struct archive_reader *r;
        TRY(archive_reader_new(ARCHIVE_ZIP, &source, &r));
        struct err *e = read_members(r, files);
        archive_reader_free(r);
        return e != NULL ? e : import_export_translate(files, root, now_ns, ret);
}
