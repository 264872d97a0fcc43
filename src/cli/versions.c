/* cli/versions.c: listing, reading, restoring and deleting the versions of objects. */
#include <string.h>
#include <unistd.h>

#include "cli/guard.h"
#include "cli/restore_folder.h"
#include "cli/settings.h"
#include "os/file.h"

#define PIECE ((uint64_t)16 << 20) /* of a version, in one request */

static void print_version(const json_t *v)
{
        char size[32];
        bool marker = json_is_true(json_object_get(v, "delete_marker")), retained = json_object_get(v, "retention") != NULL;
        bool held = json_is_true(json_object_get(v, "legal_hold"));
        printf("%-16s  %.19sZ  %13s  %-7s  %-14s  %s\n", cli__field(v, "version"), cli__field(v, "modified"),
               marker ? "delete marker" : cli__bytes(cli__number(v, "size"), size), json_is_true(json_object_get(v, "latest")) ? "current" : "",
               retained && held ? "retention+hold" : retained ? "retention" : held ? "hold" : "", cli__field(v, "name"));
}

enum orlop_code cli__next_versions(const struct cli *c, const struct orlop_bucket *b,
                                   const char *prefix, json_t **page, struct orlop_error *ret_error)
{
        AUTO_TARGET struct cli_target t = { .path = "" };
        struct orlop_reply *r;
        cli__target_of("versions", b, "", NULL, &t);
        cli__target_add(&t, "prefix", prefix);
        cli__target_add(&t, "after", cli__field(*page, "next"));
        const struct orlop_call call = { .method = "GET",
                                         .path = t.path,
                                         .query = buf_cstr(&t.query) };
        if (orlop_call(c->h, &call, &r, ret_error))
                return ret_error->code;
        json_decref(*page);
        *page = NULL;
        AUTO_ERR struct err *e = json_parse(str_of(orlop_reply_body(r, NULL)), SIZE_MAX, page);
        orlop_reply_free(r);
        if (e == NULL)
                return ORLOP_OK;
        *ret_error = (struct orlop_error){ .code = ORLOP_FAILED,
                                           .message = "the response of the server is not JSON" };
        return ORLOP_FAILED;
}

enum orlop_code cli__each_version(const struct cli *c, const struct orlop_bucket *b, const char *prefix,
                                  bool (*fn)(void *arg, const json_t *version), void *arg, struct orlop_error *ret_error)
{
        AUTO_JSON json_t *page = NULL;
        do {
                if (cli__next_versions(c, b, prefix, &page, ret_error))
                        return ret_error->code;
                const json_t *versions = json_object_get(page, "versions");
                for (size_t i = 0; i < json_array_size(versions); i++)
                        if (cli__interrupted() || !fn(arg, json_array_get(versions, i))) {
                                *ret_error = (struct orlop_error){ .code = ORLOP_CANCELLED };
                                return ORLOP_CANCELLED;
                        }
        } while (cli__field(page, "next")[0]);
        return ORLOP_OK;
}

static bool list_one(void *arg, const json_t *version)
{
        const struct cli *c = arg;
        (c->json ? cli__json_line : print_version)(version);
        return true;
}

int cli__run_versions_ls(struct cli *c, const struct cli_args *a)
{
        struct cli_uri u;
        struct orlop_error e;
        int code = cli__uri(a->pos[0], &u);
        if (!code)
                cli__enter_own_folder(c, &u);
        return !code && cli__each_version(c, &u.bucket, u.object, list_one, c, &e) ? cli__fail(&e, "%s", c->command) : code;
}

/* Writes the piece at *at to stdout. The version "null" can be replaced between two pieces, which its ETag shows. */
static int cat_piece(struct cli *c, struct cli_target *t, char etag[static 80], uint64_t *at, uint64_t *ret_size)
{
        struct orlop_reply *r;
        struct orlop_error error;
        char range[80];
        size_t n;
        snprintf(range, sizeof(range), "Range: bytes=%lu-%lu", (unsigned long)*at, (unsigned long)(*at + PIECE - 1));
        const struct orlop_call call = { .method = "GET", .path = t->path, .query = buf_cstr(&t->query), .header = { range } };
        if (orlop_call(c->h, &call, &r, &error))
                return cli__fail(&error, "%s", c->command);
        const char *data = orlop_reply_body(r, &n), *part = orlop_reply_header(r, "Content-Range");
        const char *total = part != NULL ? strchr(part, '/') : NULL;
        struct err *e = NULL;
        if (total == NULL || !str_u64(str_of(total + 1), ret_size))
                *ret_size = n;
        const char *tag = orlop_reply_header(r, "ETag"); /* it replaces the previous header's value */
        if (tag == NULL || (n == 0 && *ret_size > 0))
                e = err_new(ERR_MALFORMED, "the server's response is not a piece of a version");
        else if (*at == 0)
                str_copy(etag, 80, str_of(tag));
        else if (strcmp(etag, tag) != 0)
                e = err_new(ERR_CONFLICT, "the version was replaced while it was read");
        if (e == NULL)
                e = file_write_full(STDOUT_FILENO, data, n);
        orlop_reply_free(r);
        *at += n;
        return e != NULL ? cli__fail_err(e) : CLI_OK;
}

int cli__run_versions_cat(struct cli *c, const struct cli_args *a)
{
        AUTO_TARGET struct cli_target t = { .path = "" };
        struct cli_uri u;
        char etag[80] = "";
        int code = cli__uri_object(a->pos[0], &u);
        if (!code)
                cli__target_of("versions", &u.bucket, u.object, a->pos[1], &t);
        for (uint64_t at = 0, size = 1; !code && at < size;)
                code = cli__interrupted() ? CLI_INTERRUPTED : cat_piece(c, &t, etag, &at, &size);
        return code;
}

void cli__would_object(const struct cli *c, const char *action, const struct orlop_bucket *b, const char *name, const char *version)
{
        char uri[ORLOP_OBJECT_MAX + 256], text[sizeof(uri) + 128];
        snprintf(text, sizeof(text), "%s%s%.100s", orlop_uri_text(b, name, uri, sizeof(uri)), version ? " version " : "", version ? version : "");
        cli__would(c, action, NULL, text);
}

struct wanted {
        const char *name, *version;
        bool found;
};

static bool find_one(void *arg, const json_t *version)
{
        struct wanted *w = arg;
        bool same_name = strcmp(cli__field(version, "name"), w->name) == 0;
        w->found = same_name && strcmp(cli__field(version, "version"), w->version) == 0;
        return same_name && !w->found;
}

static int dry_change(struct cli *c, const struct cli_uri *u, const char *action, const char *version)
{
        struct wanted w = { u->object, version, false };
        struct orlop_error e;
        char uri[ORLOP_OBJECT_MAX + 256];
        if (cli__each_version(c, &u->bucket, u->object, find_one, &w, &e) && (e.code != ORLOP_CANCELLED || cli__interrupted()))
                return cli__fail(&e, "%s", c->command);
        if (w.found)
                cli__would_object(c, action, &u->bucket, u->object, version);
        else
                cli__error("%s version %.100s does not exist", orlop_uri_text(&u->bucket, u->object, uri, sizeof(uri)), version);
        return w.found ? CLI_OK : CLI_NOT_FOUND;
}

static int change(struct cli *c, const struct cli_args *a, const char *object, const char *method, const char *version, const char *done)
{
        AUTO_TARGET struct cli_target t = { .path = "" };
        struct cli_uri u;
        char text[80];
        int code = cli__uri_object(object, &u);
        if (code)
                return code;
        if (c->dry)
                return dry_change(c, &u, strcmp(method, "DELETE") == 0 ? "remove" : "restore", version);
        cli__target_of("versions", &u.bucket, u.object, version, &t);
        if (cli_has(a, "bypass-governance"))
                cli__target_add(&t, "bypass-governance", "true");
        code = cli__act(c, method, t.path, buf_cstr(&t.query), NULL, NULL, NULL, NULL, NULL);
        snprintf(text, sizeof(text), "version %s %s", version, done);
        if (!code)
                cli__done_as(c, object, done, text);
        return code;
}

int cli__run_versions_restore(struct cli *c, const struct cli_args *a)
{
        static const char *const folder_options[] = { "at", "delete", "jobs", "progress",
                                                      "no-progress" };
        if (cli_has(a, "recursive")) {
                if (a->npos > 1 || !cli_has(a, "at"))
                        return cli__usage(a,
                                          err_new(ERR_INVALID,
                                                  "-r requires --at TIME, and takes no version"));
                return cli_restore_folder(c, a);
        }
        for (size_t i = 0; i < ARRAY_LEN(folder_options); i++)
                if (cli_has(a, folder_options[i]))
                        return cli__usage(
                                a, err_new(ERR_INVALID, "--%s requires -r", folder_options[i]));
        if (a->npos < 2)
                return cli__usage(a, err_new(ERR_INVALID, "missing argument: name a version, or "
                                                          "restore a folder with -r --at TIME"));
        return change(c, a, a->pos[0], "POST", a->pos[1], "restored");
}

int cli__run_versions_rm(struct cli *c, const struct cli_args *a)
{
        unsigned good = 0;
        int worst = CLI_OK;
        for (unsigned i = 1; i < a->npos; i++) {
                int code = cli__interrupted() ? CLI_INTERRUPTED : change(c, a, a->pos[0], "DELETE", a->pos[i], "deleted");
                good += code == CLI_OK;
                worst = worst ? worst : code;
        }
        return worst && good ? CLI_PARTIAL : worst;
}

struct history {
        const char *name;
        json_t *ids; /* the newest first */
};

static bool note_version(void *history, const json_t *version)
{
        struct history *h = history;
        return strcmp(cli__field(version, "name"), h->name) == 0 &&
               json_array_append(h->ids, json_object_get(version, "version")) == 0;
}

static bool note_any(void *found, const json_t *version)
{
        (void)version;
        *(bool *)found = true;
        return false;
}

/* As in a plain rm, --force ignores a name without a final slash, because it can also mean a missing object. */
static int report_no_versions(struct cli *c, const struct cli_args *a, const char *object, const struct cli_uri *u)
{
        struct orlop_error e;
        bool is_directory = false, force = cli_has(a, "force");
        if (str_ends(str_of(u->object), STR("/")) &&
            cli__each_version(c, &u->bucket, u->object, note_any, &is_directory, &e) && !is_directory)
                return cli__fail(&e, "list the versions of %s", object);
        if (is_directory)
                cli__error("%s is a directory: --all-versions takes the names of objects", object);
        else if (!force)
                cli__error("%s has no versions", object);
        return is_directory ? CLI_FAILED : force ? CLI_OK : CLI_NOT_FOUND;
}

/* The oldest version goes first, so that no older one becomes current if the command fails. */
static int rm_history(struct cli *c, const struct cli_args *a, const char *object, unsigned *deleted)
{
        AUTO_JSON json_t *ids = json_array();
        struct cli_uri u;
        struct orlop_error e;
        int code = cli__uri_object(object, &u);
        if (code)
                return code;
        if (cli__each_version(c, &u.bucket, u.object, note_version, &(struct history){ u.object, ids }, &e) &&
            (e.code != ORLOP_CANCELLED || cli__interrupted()))
                return cli__fail(&e, "list the versions of %s", object);
        if (json_array_size(ids) == 0)
                return report_no_versions(c, a, object, &u);
        for (size_t i = json_array_size(ids); !code && i-- > 0;) {
                const char *id = json_string_value(json_array_get(ids, i));
                if (c->dry)
                        cli__would_object(c, "remove", &u.bucket, u.object, id);
                else
                        code = cli__interrupted() ? CLI_INTERRUPTED : change(c, a, object, "DELETE", id, "deleted");
                *deleted += code == CLI_OK;
        }
        return code;
}

int cli__rm_all_versions(struct cli *c, const struct cli_args *a)
{
        static const char *const others[] = { "recursive", "glob", "older-than", "include", "exclude", "exclude-from", "jobs", "progress" };
        unsigned deleted = 0;
        int worst = CLI_OK;
        for (size_t i = 0; i < ARRAY_LEN(others); i++)
                if (cli_has(a, others[i]))
                        return cli__usage(a, err_new(ERR_INVALID, "--all-versions takes the names of objects, and cannot be "
                                                                  "combined with --%s", others[i]));
        for (unsigned i = 0; i < a->npos; i++) {
                int code = cli__interrupted() ? CLI_INTERRUPTED : rm_history(c, a, a->pos[i], &deleted);
                worst = worst ? worst : code;
        }
        return worst && worst != CLI_INTERRUPTED && deleted > 0 ? CLI_PARTIAL : worst;
}
