/* cli/preview_objects.c: dry runs of promote, fetch and evict. */
#include <string.h>

#include "cli/preview.h"
#include "cli/settings.h"
#include "client/folder.h"
#include "meta/hub.h"
#include "meta/link.h"
#include "meta/selection.h"

#define URI_MAX (ORLOP_OBJECT_MAX + 256)

struct destination {
        char uri[URI_MAX];
        bool exists;
        bool was_downloaded;
};

/* Looks up the object whose name is that of `to`, followed by `suffix`. */
static int find_destination(struct cli *c, const struct cli_uri *to, struct str suffix,
                            struct destination *ret)
{
        AUTO_BUF struct buf name = BUF_INIT;
        AUTO_FREE char *custom = NULL;
        struct orlop_info info;
        struct orlop_error error;
        if (cli__interrupted())
                return CLI_INTERRUPTED;
        buf_adds(&name, str_of(to->object));
        buf_adds(&name, suffix);
        struct err *e = buf_cstr(&name) ? object_name_check(buf_str(&name)) : buf_err(&name);
        if (e)
                return cli__fail_err(e);
        orlop_uri_text(&to->bucket, buf_cstr(&name), ret->uri, sizeof(ret->uri));
        enum orlop_code code =
                orlop_head_custom(c->h, &to->bucket, buf_cstr(&name), &info, &custom, &error);
        ret->exists = code == ORLOP_OK;
        for (const char *pair = custom; ret->exists && pair[0]; pair += strlen(pair) + 1)
                ret->was_downloaded |= strcmp(pair, "source=web") == 0;
        if (code && (code != ORLOP_NOT_FOUND || strstr(error.tcode, "Bck")))
                return cli__fail(&error, "head %s", ret->uri);
        return CLI_OK;
}

static bool is_folder(const struct cli_uri *u)
{
        return u->object[0] == '\0' || str_ends(str_of(u->object), STR("/"));
}

/* ---- promote ---- */

static int promote_file(struct cli *c, const struct cli_args *a, const struct cli_uri *to,
                        struct str source, const char *encoded)
{
        AUTO_ARENA struct arena arena;
        struct destination d = { .exists = false };
        struct str path, suffix = STR("");
        arena_init(&arena, 0, 0);
        struct err *e = str_percent_decode(&arena, str_of(encoded), false, &path);
        if (e)
                return cli__fail_err(e);
        path = str_arena(&arena, path);
        if (!path.p)
                return cli__fail_err(err_static(ERR_NO_MEMORY));
        if (path.n > source.n)
                suffix = str_skip(path, source.n + 1);
        else if (is_folder(to))
                suffix = str_of(cli__basename(path.p));
        int code = find_destination(c, to, suffix, &d);
        if (code)
                return code;
        if (d.exists && !cli_has(a, "overwrite")) {
                cli__would(c, "skip", NULL, path.p);
                return CLI_OK;
        }
        cli__would(c, cli_has(a, "delete-source") ? "move" : "copy", path.p, d.uri);
        if (d.exists)
                cli__would(c, "overwrite", NULL, d.uri);
        return CLI_OK;
}

/* Adds the paths that the targets have to the set `paths`. */
static int find_files(struct cli *c, const struct cli_args *a, const struct cli_uri *to,
                      json_t *paths)
{
        AUTO_TARGET struct cli_target t = { .path = "" };
        AUTO_FREE char *text = NULL;
        AUTO_JSON json_t *targets = NULL;
        const char *id;
        json_t *files;
        bool found = false;
        cli__target_of("objects", &to->bucket, "", NULL, &t);
        int code = cli__act(c, "POST", t.path, buf_cstr(&t.query), NULL, "promote-preview",
                            a->pos[0], cli_has(a, "recursive") ? "{\"rcr\":true}" : "{}", &text);
        if (code)
                return code;
        struct err *e = json_parse(str_of(text), SIZE_MAX, &targets);
        if (e)
                return cli__fail_err(err_wrap(e, "response of the server"));
        json_object_foreach (targets, id, files) {
                found = found || json_is_array(files);
                for (size_t i = 0; i < json_array_size(files); i++)
                        if (json_object_set(paths, json_string_value(json_array_get(files, i)),
                                            json_true()))
                                return cli__fail_err(err_static(ERR_NO_MEMORY));
        }
        if (!found)
                cli__error("promote %s: no target has this path", a->pos[0]);
        return found ? CLI_OK : CLI_NOT_FOUND;
}

int cli__preview_promote(struct cli *c, const struct cli_args *a)
{
        AUTO_JSON json_t *paths = json_object();
        struct str source = str_of(a->pos[0]);
        struct cli_uri to;
        int code = cli__uri(a->pos[1], &to);
        if (code)
                return code;
        struct str prefix = str_of(to.object);
        struct err *e = object_prefix_check(&prefix);
        if (e)
                return cli__fail_err(e);
        to.object[prefix.n] = '\0';
        while (str_ends(source, STR("/")))
                source.n--;
        code = find_files(c, a, &to, paths);
        for (void *i = json_object_iter(paths); i && !code; i = json_object_iter_next(paths, i))
                code = promote_file(c, a, &to, source, json_object_iter_key(i));
        return code;
}

/* ---- fetch ---- */

/* `taken` is the set of the destinations so far. */
static int fetch_link(struct cli *c, const struct cli_args *a, const char *link,
                      const struct cli_uri *to, json_t *taken)
{
        AUTO_ARENA struct arena arena;
        struct destination d = { .exists = false };
        struct str name = STR("");
        arena_init(&arena, 0, 0);
        struct err *e = is_folder(to) ? link_file_name(&arena, str_of(link), &name) : NULL;
        int code = e ? cli__fail_err(e) : find_destination(c, to, name, &d);
        if (code)
                return code;
        if (json_object_get(taken, d.uri))
                return cli__fail_err(err_new(ERR_INVALID, "two links for the object %s", d.uri));
        if (json_object_set_nocheck(taken, d.uri, json_true()))
                return cli__fail_err(err_static(ERR_NO_MEMORY));
        if (d.exists && !d.was_downloaded && !cli_has(a, "overwrite")) {
                cli__would(c, "skip", NULL, link);
                return CLI_OK;
        }
        cli__would(c, "copy", link, d.uri);
        if (d.exists)
                cli__would(c, "overwrite", NULL, d.uri);
        return CLI_OK;
}

int cli__preview_fetch(struct cli *c, const struct cli_args *a)
{
        AUTO_JSON json_t *taken = json_object();
        struct selection links = { .kind = SELECT_ALL };
        struct cli_uri to;
        int code = cli__uri(a->pos[1], &to);
        if (code)
                return code;
        bool ranges = is_folder(&to) && strchr(a->pos[0], '{');
        struct err *e = ranges ? selection_parse(str_of(a->pos[0]), &links) : NULL;
        if (e)
                return cli__fail_err(e);
        if (links.kind != SELECT_TEMPLATE)
                return fetch_link(c, a, a->pos[0], &to, taken);
        for (uint64_t i = 0; i < links.count && !code; i++) {
                AUTO_BUF struct buf link = BUF_INIT;
                selection_name(&links, i, &link);
                code = buf_cstr(&link) ? fetch_link(c, a, buf_cstr(&link), &to, taken)
                                       : cli__fail_err(buf_err(&link));
        }
        return code;
}

/* ---- evict ---- */

struct eviction {
        struct cli *cli;
        struct cli_uri uri;
        const char *only; /* null: every listed name */
};

static bool print_cached(void *arg, const struct orlop_entry *entry)
{
        const struct eviction *v = arg;
        char uri[URI_MAX];
        if (!v->only || strcmp(v->only, entry->name) == 0)
                cli__would(v->cli, "evict", NULL,
                           orlop_uri_text(&v->uri.bucket, entry->name, uri, sizeof(uri)));
        return !cli__interrupted();
}

/* Prints the selection's name number i if it is a template, and otherwise all of its names. */
static int list_cached(struct eviction *v, const struct selection *names, uint64_t i)
{
        AUTO_BUF struct buf prefix = BUF_INIT;
        struct orlop_error error;
        bool one = names->kind == SELECT_TEMPLATE;
        if (one)
                selection_name(names, i, &prefix);
        else if (names->kind == SELECT_PREFIX)
                buf_adds(&prefix, names->prefix);
        if (!buf_cstr(&prefix))
                return cli__fail_err(buf_err(&prefix));
        v->only = one ? buf_cstr(&prefix) : NULL;
        unsigned flags = ORLOP_LIST_RECURSIVE | ORLOP_LIST_CACHED | (one ? ORLOP_LIST_FEW : 0);
        if (orlop_list(v->cli->h, &v->uri.bucket, buf_cstr(&prefix), NULL, flags, print_cached, v,
                       &error))
                return cli__fail(&error, "list the cached objects");
        return cli__interrupted() ? CLI_INTERRUPTED : CLI_OK;
}

static int check_is_cache(struct cli *c, const struct cli_uri *u)
{
        const struct orlop_bucket *b = &u->bucket;
        struct orlop_error error;
        bool cached;
        if (strcmp(b->provider, "ais") != 0 || (b->namespace_[0] == '@' && b->namespace_[1] != '#'))
                return CLI_OK;
        if (client_folder_is_cached(c->h, b, u->object, &cached, &error))
                return cli__fail(&error, "evict ais://%s", b->name);
        if (cached)
                return CLI_OK;
        cli__error("evict ais://%s: only a cloud bucket has cached objects", b->name);
        return CLI_FAILED;
}

int cli__preview_evict(struct cli *c, const struct cli_args *a)
{
        struct eviction v = { .cli = c };
        int code = cli__uri(a->pos[0], &v.uri);
        if (!code)
                code = check_is_cache(c, &v.uri);
        if (code)
                return code;
        struct str text = str_of(v.uri.object);
        struct selection names = { .kind = SELECT_PREFIX, .prefix = text };
        struct bck models = hub_bck(HUB_MODELS);
        bool hub = strcmp(v.uri.bucket.provider, "hf") == 0;
        struct err *e =
                hub && hub_template_is_prefix(&models, text) ? NULL : selection_parse(text, &names);
        if (e)
                return cli__fail_err(e);
        if (hub)
                cli__error("note: pinned files would stay, and other revisions can lose files too");
        for (uint64_t i = 0; i < (names.kind == SELECT_TEMPLATE ? names.count : 1) && !code; i++)
                code = list_cached(&v, &names, i);
        return code;
}
