/* cli/import/iam.c: gives the cluster the roles, users and keys of MinIO's IAM export.
 *
 * Imported roles name their source in their description. Imported users have their source's mark, a role that allows
 * nothing. Others are never changed or removed: a key of MinIO must not get the permissions of somebody else. */
#include "base/hash.h"
#include "cli/import/export.h"
#include "cli/import/import.h"
#include "net/http_client.h"
#include "os/clock.h"
#include "os/file.h"
#include "os/random.h"

#define MARK "imported-from-minio"
#define DESCRIPTION "imported from MinIO at " /* and "HOST:PORT" */

struct applying {
        struct import *import;
        const json_t *want;           /* cli/import/export.h */
        json_t *roles, *users, *keys; /* what the cluster had, by name */
        json_t *done;                 /* {"roles": {NAME: true}, "users": …}: what is up to date now */
        char mark[sizeof(MARK) + 9];  /* MARK, with a suffix if another source has that */
};

static void applying_fini(struct applying *p)
{
        json_decref(p->roles);
        json_decref(p->users);
        json_decref(p->keys);
        json_decref(p->done);
}

/* name null: the collection itself. Nothing happens in a dry run. */
static struct err *change(struct applying *p, const char *method, const char *collection, const char *name, const json_t *body)
{
        AUTO_BUF struct buf path = BUF_INIT;
        buf_printf(&path, "/v1/%s%s", collection, name != NULL ? "/" : "");
        buf_add_percent(&path, str_of(name), false);
        const struct orlop_call call = { .method = method, .path = buf_cstr(&path) };
        TRY(buf_err(&path));
        return p->import->dry_run ? NULL : import_call(p->import, call, body, NULL);
}

/* Takes e, and returns whether it is null. */
static bool succeeded(struct applying *p, const char *kind, const char *name, struct err *e)
{
        char subject[300], text[1024];
        if (e == NULL)
                return true;
        snprintf(subject, sizeof(subject), "%s %s", kind, name);
        import_report(p->import, IMPORT_NOT_CARRIED, str_of(subject), STR_NONE, "%s", err_text(e, text, sizeof(text)));
        if (e->code == ERR_UNAVAILABLE)
                import_fail(p->import, e);
        else
                err_free(e);
        return false;
}

static struct err *read_cluster(struct applying *p)
{
        AUTO_JSON json_t *roles = NULL, *keys = NULL;
        size_t i;
        json_t *one;
        TRY(import_call(p->import, (struct orlop_call){ .method = "GET", .path = "/v1/authn/roles" }, NULL, &roles));
        TRY(import_call(p->import, (struct orlop_call){ .method = "GET", .path = "/v1/authn/users" }, NULL, &p->users));
        TRY(import_call(p->import, (struct orlop_call){ .method = "GET", .path = "/v1/orlop/s3-keys" }, NULL, &keys));
        p->roles = json_object();
        p->keys = json_object();
        p->done = json_pack("{s:{}, s:{}}", "roles", "users");
        if (p->roles == NULL || p->keys == NULL || p->done == NULL)
                return err_static(ERR_NO_MEMORY);
        json_array_foreach(roles, i, one)
                json_object_set(p->roles, cli__field(one, "name"), one);
        json_array_foreach(json_object_get(keys, "keys"), i, one)
                json_object_set(p->keys, cli__field(one, "access_key"), one);
        return NULL;
}

static bool is_imported_role(const json_t *role)
{
        return str_starts(str_of(cli__field(role, "desc")), STR(DESCRIPTION));
}

/* Whether it was imported from this source. */
static bool is_our_role(const struct applying *p, const json_t *role)
{
        return is_imported_role(role) && import_is_service(p->import, str_skip(str_of(cli__field(role, "desc")), sizeof(DESCRIPTION) - 1));
}

static bool is_mark(const char *name)
{
        return str_starts(str_of(name), STR(MARK));
}

static void choose_mark(struct applying *p)
{
        struct str service = p->import->service;
        const char *name;
        json_t *role;
        json_object_foreach(p->roles, name, role)
                if (is_mark(name) && is_our_role(p, role) && str_copy(p->mark, sizeof(p->mark), str_of(name)))
                        return;
        snprintf(p->mark, sizeof(p->mark), MARK "-%08x", (unsigned)hash_crc32c(0, service.p, service.n));
        if (json_object_get(p->roles, MARK) == NULL)
                p->mark[sizeof(MARK) - 1] = '\0';
}

static bool has_role(const json_t *user, const char *name)
{
        const json_t *roles = json_object_get(user, "roles");
        for (size_t i = 0; i < json_array_size(roles); i++)
                if (strcmp(cli__field(json_array_get(roles, i), "name"), name) == 0)
                        return true;
        return false;
}

static bool is_our_user(const struct applying *p, const json_t *user)
{
        const json_t *roles = json_object_get(user, "roles");
        for (size_t i = 0; i < json_array_size(roles); i++)
                if (is_mark(cli__field(json_array_get(roles, i), "name")) && is_our_role(p, json_array_get(roles, i)))
                        return true;
        return false;
}

static bool is_used_by_other_imports(const struct applying *p, const char *role)
{
        const char *name, *mark;
        json_t *user, *one;
        json_object_foreach(p->roles, mark, one)
                if (is_mark(mark) && is_imported_role(one) && !is_our_role(p, one))
                        json_object_foreach(p->users, name, user)
                                if (has_role(user, mark) && has_role(user, role))
                                        return true;
        return false;
}

static bool is_done(const struct applying *p, const char *kind, const char *name)
{
        return name != NULL && json_object_get(json_object_get(p->done, kind), name) != NULL;
}

/* ---- adding and updating ---- */

static struct err *put_role(struct applying *p, const char *name, json_t *policy)
{
        const json_t *old = json_object_get(p->roles, name);
        char description[sizeof(DESCRIPTION) + IMPORT_SERVICE_MAX];
        snprintf(description, sizeof(description), DESCRIPTION STR_FMT, STR_ARG(p->import->service));
        AUTO_JSON json_t *body = json_pack("{s:s, s:s, s:O*}", "name", name, "desc", description, "policy", policy);
        /* Two sources can share an equal role, such as "readwrite". */
        if (policy == NULL ? is_our_role(p, old) : is_imported_role(old) && json_equal(json_object_get(old, "policy"), policy))
                return NULL;
        if (old != NULL && !is_our_role(p, old))
                return err_new(ERR_EXISTS, "Orlop has another role with this name");
        if (old != NULL && is_used_by_other_imports(p, name))
                return err_new(ERR_EXISTS, "it has changed, but users from another source have this role too");
        return change(p, old != NULL ? "PUT" : "POST", "authn/roles", old != NULL ? name : NULL, body);
}

/* Roles that were given in Orlop stay. */
static struct err *roles_of(struct applying *p, const json_t *user, const json_t *old, json_t *ret)
{
        size_t i;
        json_t *role;
        json_array_foreach(json_object_get(user, "roles"), i, role) {
                if (!is_done(p, "roles", json_string_value(role)))
                        return err_new(ERR_INVALID, "the user's role %s was not imported", json_string_value(role));
                json_array_append(ret, role);
        }
        json_array_foreach(json_object_get(old, "roles"), i, role)
                if (!is_imported_role(role))
                        json_array_append(ret, json_object_get(role, "name"));
        return json_array_append_new(ret, json_string(p->mark)) == 0 ? NULL : err_static(ERR_NO_MEMORY);
}

static struct err *put_user(struct applying *p, const char *name, const json_t *user)
{
        const json_t *old = json_object_get(p->users, name);
        AUTO_JSON json_t *roles = json_array();
        const char *password = json_string_value(json_object_get(user, "pass"));
        char unknown[41];
        if (old != NULL && !is_our_user(p, old))
                return err_new(ERR_EXISTS, "Orlop has another user with this name");
        const char *access_key;
        json_t *key;
        json_object_foreach(p->keys, access_key, key) /* it would become the new user's */
                if (old == NULL && strcmp(cli__field(key, "user"), name) == 0)
                        return err_new(ERR_EXISTS, "Orlop has the access key %s under this name", access_key);
        TRY(roles_of(p, user, old, roles));
        random_id(unknown, sizeof(unknown) - 1);
        AUTO_JSON json_t *body = json_pack("{s:s, s:s, s:O, s:O*, s:b}", "id", name, "pass", password != NULL ? password : unknown, "roles", roles,
                                           "policy", json_object_get(user, "policy"), "replace", true);
        return change(p, old != NULL ? "PUT" : "POST", "authn/users", old != NULL ? name : NULL, body);
}

/* The cluster does not show secrets, so a key is replaced whether or not it has changed. */
static struct err *put_key(struct applying *p, const char *name, const json_t *key)
{
        const json_t *old = json_object_get(p->keys, name);
        const char *user = cli__field(key, "user");
        AUTO_JSON json_t *value = json_deep_copy(key);
        if (!is_done(p, "users", user))
                return err_new(ERR_INVALID, "its user %s was not imported", user);
        if (old != NULL && !is_our_user(p, json_object_get(p->users, cli__field(old, "user"))))
                return err_new(ERR_EXISTS, "Orlop has this access key for another user");
        if (json_object_del(value, "user") != 0 || json_object_set_new(value, "access_key", json_string(name)) != 0)
                return err_static(ERR_NO_MEMORY);
        if (old != NULL)
                TRY(change(p, "DELETE", "orlop/s3-keys", name, NULL));
        if (p->import->dry_run)
                return NULL;
        return import_call(p->import, (struct orlop_call){ .method = "POST", .path = "/v1/orlop", .action = "add-s3-key", .name = user }, value, NULL);
}

static void put_all(struct applying *p)
{
        struct import *m = p->import;
        const char *name;
        json_t *one;
        json_object_foreach(json_object_get(p->want, "roles"), name, one)
                if (!import_stopped(m) && succeeded(p, "policy", name, put_role(p, name, one)))
                        m->roles += json_object_set_new(json_object_get(p->done, "roles"), name, json_true()) == 0;
        json_object_foreach(json_object_get(p->want, "users"), name, one)
                if (!import_stopped(m) && succeeded(p, "user", name, put_user(p, name, one)))
                        m->users += json_object_set_new(json_object_get(p->done, "users"), name, json_true()) == 0;
        json_object_foreach(json_object_get(p->want, "keys"), name, one)
                if (!import_stopped(m) && (strcmp(name, cli__field(one, "user")) != 0 || is_done(p, "users", name))) /* else it was reported as a user */
                        m->keys += succeeded(p, "access key", name, put_key(p, name, one));
}

/* ---- removing ---- */

/* What MinIO has disabled goes at once; what it no longer has goes with --delete. */
static void remove_one(struct applying *p, const char *kind, const char *collection, const char *name, bool disabled)
{
        char subject[300];
        if (import_stopped(p->import))
                return;
        snprintf(subject, sizeof(subject), "%s %s", kind, name);
        if (disabled || p->import->delete)
                (void)succeeded(p, kind, name, err_wrap(change(p, "DELETE", collection, name, NULL), "it should be removed here"));
        else
                import_report(p->import, IMPORT_NOTE, str_of(subject), STR_NONE, "MinIO does not have it; --delete removes it here");
}

/* A server that has lost its data exports no users. */
static struct err *check_removals(const struct applying *p)
{
        unsigned ours = 0, gone = 0;
        const char *name;
        json_t *user;
        json_object_foreach (p->users, name, user)
                if (is_our_user(p, user)) {
                        ours++;
                        gone += json_object_get(json_object_get(p->want, "users"), name) == NULL &&
                                json_object_get(json_object_get(p->want, "disabled"), name) == NULL;
                }
        if (!p->import->delete || p->import->allow_loss || gone < 3 || gone <= ours / 2)
                return NULL;
        return err_new(ERR_INVALID,
                       "the source lacks %u of %u imported users, so nothing was changed. Check "
                       "that it has not lost its data; --allow-loss removes them",
                       gone, ours);
}

static void remove_others(struct applying *p)
{
        const json_t *disabled = json_object_get(p->want, "disabled");
        const char *name;
        json_t *one;
        json_object_foreach(p->keys, name, one)
                if (is_our_user(p, json_object_get(p->users, cli__field(one, "user"))) && json_object_get(json_object_get(p->want, "keys"), name) == NULL)
                        remove_one(p, "access key", "orlop/s3-keys", name, json_object_get(disabled, name) != NULL);
        json_object_foreach(p->users, name, one)
                if (is_our_user(p, one) && json_object_get(json_object_get(p->want, "users"), name) == NULL)
                        remove_one(p, "user", "authn/users", name, json_object_get(disabled, name) != NULL);
        json_object_foreach(p->roles, name, one)
                if (is_our_role(p, one) && !is_mark(name) && json_object_get(json_object_get(p->want, "roles"), name) == NULL &&
                    !is_used_by_other_imports(p, name))
                        remove_one(p, "role", "authn/roles", name, false);
}

/* ---- changes after the cut-over, as in cutover.c ---- */

static struct err *measure(const struct applying *p, json_t *ret)
{
        const char *name;
        json_t *one;
        TRY(import_digest_add(ret, p->mark, json_array()));
        json_object_foreach (p->users, name, one)
                if (is_our_user(p, one))
                        TRY(import_digest_add(ret, p->mark, json_incref(one)));
        json_object_foreach (p->keys, name, one)
                if (is_our_user(p, json_object_get(p->users, cli__field(one, "user"))))
                        TRY(import_digest_add(ret, p->mark, json_incref(one)));
        return NULL;
}

static struct err *begin_changes(const struct applying *p, bool *ret_cut_over)
{
        AUTO_JSON json_t *recorded = NULL, *now = json_object(), *unknown = json_pack("{s:n}", p->mark);
        TRY(import_digests(p->import, NULL, NULL, &recorded));
        TRY(measure(p, now));
        const json_t *digest = json_object_get(recorded, p->mark);
        if (json_is_integer(digest) && !json_equal(digest, json_object_get(now, p->mark)) && !cli_has(p->import->args, "in-use"))
                return err_new(ERR_CONFLICT, "imported users, roles or keys were changed in Orlop after the last run, so nothing was changed. "
                                             "Another run would reset them, and bring back deleted keys; --in-use accepts that");
        *ret_cut_over = digest != NULL || p->import->final;
        return digest != NULL ? import_digests(p->import, NULL, unknown, NULL) : NULL;
}

static struct err *end_changes(struct import *m)
{
        AUTO_JSON json_t *now = json_object();
        __attribute__((cleanup(applying_fini))) struct applying p = { .import = m };
        TRY(read_cluster(&p));
        choose_mark(&p);
        TRY(measure(&p, now));
        return import_digests(m, NULL, now, NULL);
}

/* ---- all of it ---- */

static struct err *download(struct import *m, struct buf *ret)
{
        AUTO_ARENA struct arena a;
        AUTO_REPLY struct http_reply *r = NULL;
        struct import_read rq = { .bucket = "minio", .by_path = true, .key = STR("admin/v3/export-iam") };
        arena_init(&a, 4096, 0);
        TRY_WRAP(import_read(m->source, &rq, &a, &r), "--iam requires MinIO, and a key with the permission admin:ExportIAM");
        return http_reply_read_all(r, IMPORT_EXPORT_MAX, ret);
}

static void report_list(struct import *m, enum import_list list, const json_t *entries)
{
        for (size_t i = 0; i < json_array_size(entries); i++) {
                const json_t *entry = json_array_get(entries, i);
                import_report(m, list, json_str(json_array_get(entry, 0)), STR_NONE, STR_FMT, STR_ARG(json_str(json_array_get(entry, 1))));
        }
}

static struct err *check_not_locked_out(struct import *m, const json_t *want)
{
        AUTO_JSON json_t *me = NULL;
        TRY(import_call(m, (struct orlop_call){ .method = "GET", .path = "/v1/authn/whoami" }, NULL, &me));
        if (!json_is_true(json_object_get(me, "needs_first_admin")) || json_object_size(json_object_get(want, "users")) == 0)
                return NULL;
        return err_new(ERR_INVALID, "the first user makes the cluster require credentials, which would lock you out, so nothing was changed: "
                                    "first run `orlop user add root --admin` and `orlop login root --save`");
}

struct err *import_iam(struct import *m, const char *path)
{
        AUTO_BUF struct buf zip = BUF_INIT;
        AUTO_JSON json_t *want = NULL;
        __attribute__((cleanup(applying_fini))) struct applying p = { .import = m };
        TRY(path != NULL ? file_read_all(AT_FDCWD, path, IMPORT_EXPORT_MAX, &zip) : download(m, &zip));
        TRY_WRAP(import_export_read(buf_str(&zip), m->access_key, clock_wall_ns(), &want), "%s", path != NULL ? path : "MinIO's IAM export");
        m->minio = true;
        p.want = want;
        TRY_WRAP(read_cluster(&p), "read the cluster's users");
        TRY(check_not_locked_out(m, want));
        TRY(check_removals(&p));
        choose_mark(&p);
        bool cut_over = false;
        if (!m->dry_run)
                TRY(begin_changes(&p, &cut_over));
        TRY_WRAP(put_role(&p, p.mark, NULL), "role %s", p.mark);
        report_list(m, IMPORT_NOT_CARRIED, json_object_get(want, "not_carried"));
        report_list(m, IMPORT_NOTE, json_object_get(want, "notes"));
        put_all(&p);
        remove_others(&p);
        return cut_over && !import_stopped(m) ? end_changes(m) : NULL;
}
