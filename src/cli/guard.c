/* cli/guard.c: see guard.h. */
#include "cli/guard.h"

#include <string.h>
#include <unistd.h>

#include "cli/profile.h"
#include "os/file.h"

#define PIECE ((size_t)64 << 10) /* fits in the cache of a core, and needs no new pages */

bool cli__claim(struct cli_work *w, json_t *claims, const char *source, const char *destination)
{
        const char *first = json_string_value(json_object_get(claims, destination));
        if (first && strcmp(first, source) == 0)
                return false;
        if (first)
                cli__error("%s skipped: it would overwrite %s, which is the destination of %s",
                           source, destination, first);
        else if (json_object_set_new_nocheck(claims, destination, json_string_nocheck(source)) != 0)
                cli__error("%s skipped: out of memory", source);
        else
                return true;
        cli__work_refused(w);
        return false;
}

bool cli__is_source(const struct cli_args *a, const struct orlop_bucket *b, const char *object)
{
        bool recursive = cli_has(a, "recursive"), moves = strcmp(a->command->name, "mv") == 0;
        for (unsigned i = 0; i + 1 < a->npos; i++) {
                struct cli_uri u;
                if (!recursive && !str_ends(str_of(a->pos[i]), str_of(object)))
                        continue;
                if (!orlop_uri_parse(a->pos[i], &u.bucket, u.object, NULL) &&
                    cli__same_bucket(&u.bucket, b) &&
                    (recursive ? str_starts(str_of(object), str_of(u.object)) &&
                                         !(moves && cli_prefix_overreaches(u.object, object))
                               : strcmp(object, u.object) == 0))
                        return true;
        }
        return false;
}

bool cli__in_folder(const char *prefix, const char *name, struct cli_selection *s)
{
        bool inside = !cli_prefix_overreaches(prefix, name);
        s->any = s->any || inside;
        if (!inside && !s->neighbor[0])
                str_copy(s->neighbor, sizeof(s->neighbor), str_of(name));
        return inside;
}

int cli__check_partial_name(const struct cli_uri *u, const struct cli_selection *s,
                            const char *remedy)
{
        char uri[ORLOP_OBJECT_MAX + 256];
        if (s->any || !s->neighbor[0])
                return CLI_OK;
        cli__error("%s: no object or folder has this name, and -r does not take partial names; for "
                   "names such as \"%s\", %s",
                   orlop_uri_text(&u->bucket, u->object, uri, sizeof(uri)), s->neighbor, remedy);
        return CLI_NOT_FOUND;
}

/* "ais:/b/x", "ais//b/x", "asi://b/x", and a profile as mc and rclone write it: "lab/b/x", "lab:b". */
static bool looks_remote(const char *path)
{
        struct str name = { path, strcspn(path, ":/") }, rest = str_of(path + name.n);
        char uri[32];
        if (name.n == 0 || rest.n == 0)
                return false;
        snprintf(uri, sizeof(uri), "%.*s://b", (int)MIN(name.n, (size_t)16), name.p);
        return str_starts(rest, STR(":/")) || cli_profile_exists(name) ||
               (orlop_uri_has_scheme(uri) && (rest.p[0] == ':' || str_starts(rest, STR("//"))));
}

static bool note_any(void *found, const struct orlop_entry *e)
{
        (void)e;
        *(bool *)found = true;
        return false;
}

int cli__is_folder(const struct cli *c, const struct cli_uri *u, bool *ret)
{
        struct orlop_error e;
        char prefix[ORLOP_OBJECT_MAX + 2], uri[ORLOP_OBJECT_MAX + 256];
        const char *last = cli__basename(u->object);
        *ret = false;
        if (!last[0] || strcmp(last, ".") == 0 || strcmp(last, "..") == 0 ||
            strlen(u->object) == ORLOP_OBJECT_MAX)
                return CLI_OK;
        snprintf(prefix, sizeof(prefix), "%s/", u->object);
        enum orlop_code code = orlop_list(c->h, &u->bucket, prefix, NULL, 0, note_any, ret, &e);
        if (!code || *ret || code == ORLOP_DENIED)
                return CLI_OK;
        return cli__fail(&e, "list %s", orlop_uri_text(&u->bucket, u->object, uri, sizeof(uri)));
}

enum orlop_code cli__list_folder(const struct cli *c, const struct cli_uri *u, unsigned flags,
                                 bool (*fn)(void *arg, const struct orlop_entry *e), void *arg,
                                 struct orlop_error *ret_error)
{
        struct orlop_info info;
        char prefix[ORLOP_OBJECT_MAX + 2];
        enum orlop_code code =
                orlop_list(c->h, &u->bucket, u->object, NULL, flags, fn, arg, ret_error);
        if (code != ORLOP_DENIED || !cli__basename(u->object)[0])
                return code;
        /* The folder's listing would leave out an object of this name that the user can read. */
        enum orlop_code object = orlop_head(c->h, &u->bucket, u->object, &info, NULL);
        if (object != ORLOP_DENIED && object != ORLOP_NOT_FOUND)
                return code;
        snprintf(prefix, sizeof(prefix), "%s/", u->object);
        return orlop_list(c->h, &u->bucket, prefix, NULL, flags, fn, arg, ret_error);
}

int cli__check_paths(const struct cli_args *a, bool removes_source)
{
        const char *to = a->pos[a->npos - 1];
        for (unsigned i = 0; i < a->npos; i++)
                if (!a->pos[i][0])
                        return cli__usage(a, err_new(ERR_INVALID,
                                                     "argument %u is empty; write \".\" for the "
                                                     "current directory",
                                                     i + 1));
        if (a->npos < 2 || orlop_uri_has_scheme(to) || !looks_remote(to))
                return CLI_OK;
        AUTO_FREE char *first = strndup(to, strcspn(to, "/"));
        bool refuse = removes_source && (!first || access(first, F_OK) != 0);
        cli__error(
                "%s: %s is a local path; write ais://BUCKET/NAME for an object, or ./%s for a file",
                refuse ? "nothing was moved" : "warning", to, to);
        return refuse ? CLI_USAGE : CLI_OK;
}

int cli__check_dry_bucket(const struct cli *c, const struct orlop_bucket *b)
{
        AUTO_FREE char *props = NULL;
        struct orlop_error e;
        char uri[256];
        /* A user who may write need not be allowed to read the properties. */
        if (!c->dry || !orlop_bucket_props(c->h, b, &props, &e) || e.code == ORLOP_DENIED)
                return CLI_OK;
        return cli__fail(&e, "%s", orlop_uri_text(b, NULL, uri, sizeof(uri)));
}

bool cli__plan_path(json_t *planned, const char *path)
{
        for (size_t n = 1; path[n - 1]; n++) {
                struct stat st;
                bool directory = path[n] == '/';
                if ((path[n] && !directory) || path[n - 1] == '/')
                        continue;
                AUTO_FREE char *part = strndup(path, n);
                const json_t *known = json_object_getn(planned, path, n);
                if (known ? json_is_true(known) != directory
                          : part && stat(part, &st) == 0 &&
                                    (bool)S_ISDIR(st.st_mode) != directory) {
                        cli__error("%s: %s", path,
                                   directory ? "a file has the name of its directory"
                                             : "a directory has this name");
                        return false;
                }
                json_object_setn_new_nocheck(planned, path, n, json_boolean(directory));
        }
        return true;
}

void cli__add_argument(struct buf *command, const char *word)
{
        static const char plain[] =
                "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789:/@._-";
        const char *quote = word[strspn(word, plain)] != '\0' ? "'" : "";
        buf_printf(command, " %s", quote);
        for (const char *p = word; *p != '\0'; p++)
                buf_adds(command, *p == '\'' ? STR("'\\''") : (struct str){ p, 1 });
        buf_adds(command, str_of(quote));
}

bool cli__file_has(const char *path, const char *type, const char *want)
{
        AUTO_FD int fd = open(path, O_RDONLY | O_CLOEXEC);
        AUTO_FREE char *piece = malloc(PIECE);
        struct orlop_cksum *c = orlop_cksum_new(type);
        char hex[132];
        ssize_t n = -1;
        while (fd >= 0 && piece && c && !cli__interrupted() && (n = read(fd, piece, PIECE)) > 0)
                orlop_cksum_update(c, piece, (size_t)n);
        if (!c || n != 0) {
                orlop_cksum_free(c);
                return false;
        }
        orlop_cksum_final(c, hex);
        return strcmp(hex, want) == 0;
}

static bool stop_at_once(void *arg, const struct orlop_entry *e)
{
        (void)arg;
        (void)e;
        return false;
}

static bool may_list(const struct cli *c, const struct cli_uri *u)
{
        return orlop_list(c->h, &u->bucket, u->object, NULL, 0, stop_at_once, NULL, NULL) !=
               ORLOP_DENIED;
}

void cli__enter_own_folder(const struct cli *c, struct cli_uri *u)
{
        size_t n = strlen(u->object);
        if (n == 0 || n >= ORLOP_OBJECT_MAX || u->object[n - 1] == '/' || may_list(c, u))
                return;
        memcpy(u->object + n, "/", 2);
        if (!may_list(c, u))
                u->object[n] = '\0';
}
