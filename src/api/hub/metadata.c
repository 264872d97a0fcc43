/* api/hub/metadata.c: the routes below /hf/api: a repository's description, files, branches and commits. */
#include "api/hub/hub.h"

#include "api/request/message.h"
#include "api/request/reply.h"

#define QUERY_MAX 1024u

/* Selects the URL's revision and reads its tree. From then on NOT_FOUND is about a path. */
static struct err *read_tree(struct hub_req *q)
{
        TRY(flow_hub_select(&q->repo, q->url.name.revision));
        TRY(flow_hub_read_tree(&q->repo));
        q->missing = "EntryNotFound";
        return NULL;
}

/* ---- the hub's own JSON ---- */

/* The request's parameters that the hub knows, encoded. Each combination is one cached document. */
static void add_query(const struct api_req *r, struct buf *rest)
{
        static const char *const known[] = { "blobs", "expand", "expand[]", "securityStatus", "include_prs" };
        char separator = '?';
        for (unsigned i = 0; i < r->nparams; i++)
                for (size_t k = 0; k < ARRAY_LEN(known); k++) {
                        if (!str_eq(r->params[i].key, str_of(known[k])))
                                continue;
                        buf_addc(rest, separator);
                        buf_add_percent(rest, r->params[i].key, false);
                        buf_addc(rest, '=');
                        buf_add_percent(rest, r->params[i].value, false);
                        separator = '&';
                }
}

/* derive may be null. */
static struct err *pass_on(struct hub_req *q, const char *route, struct str revision, hub_handler_fn *derive)
{
        AUTO_BUF struct buf rest = BUF_INIT, body = BUF_INIT;
        buf_adds(&rest, str_of(route));
        buf_add_percent(&rest, revision, false);
        add_query(q->r, &rest);
        TRY(buf_err(&rest));
        if (rest.n > QUERY_MAX)
                return err_new(ERR_URI_TOO_LONG, "the query is longer than %u bytes", QUERY_MAX);
        if (derive != NULL && q->repo.pinned) {
                AUTO_ERR struct err *failed = flow_hub_api(&q->repo, buf_str(&rest), true, &body);
                if (failed == NULL)
                        return api_reply_json(q->r, &body);
                AUTO_ERR struct err *lacking = derive(q);
                if (lacking == NULL)
                        return NULL;
        }
        TRY(flow_hub_api(&q->repo, buf_str(&rest), false, &body));
        return api_reply_json(q->r, &body);
}

struct err *hub__serve_info(struct hub_req *q)
{
        AUTO_BUF struct buf b = BUF_INIT;
        TRY(flow_hub_select(&q->repo, q->url.name.revision));
        add_query(q->r, &b);
        if (b.n > 0)
                return pass_on(q, "/revision/", q->repo.commit, hub__derive_info);
        buf_adds(&b, q->repo.info);
        return api_reply_buf(q->r, "application/json; charset=utf-8", &b);
}

struct err *hub__serve_refs(struct hub_req *q)
{
        return pass_on(q, "/refs", STR(""), hub__derive_refs);
}

struct err *hub__serve_commits(struct hub_req *q)
{
        TRY(flow_hub_select(&q->repo, q->url.name.revision));
        return pass_on(q, "/commits/", q->repo.commit, NULL);
}

/* ---- trees ---- */

/* xetHash is left out, so that clients download by HTTP instead of bypassing this node. */
static void write_entry(struct json_w *w, const struct hub_entry *e)
{
        jw_object(w, NULL);
        jw_cstr(w, "type", e->dir ? "directory" : "file");
        jw_str(w, "oid", e->oid);
        jw_uint(w, "size", e->size);
        hub__write_lfs(w, e, "oid");
        jw_str(w, "path", e->path);
        jw_object_end(w);
}

static struct str without_slashes(struct str path)
{
        while (str_starts(path, STR("/")))
                path = str_skip(path, 1);
        while (str_ends(path, STR("/")))
                path.n--;
        return path;
}

struct err *hub__serve_tree(struct hub_req *q)
{
        AUTO_BUF struct buf b = BUF_INIT;
        const struct hub_repo *repo = &q->repo;
        struct str folder = without_slashes(q->url.name.path);
        struct str prefix = folder.n > 0 ? str_printf(q->r->arena, STR_FMT "/", STR_ARG(folder)) : STR("");
        struct json_w w;
        bool recursive;
        if (prefix.p == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(api_param_bool(q->r, "recursive", &recursive));
        TRY(read_tree(q));
        size_t i = flow_hub_seek(repo, prefix);
        if (prefix.n > 0 && (i == repo->n || !str_starts(repo->entries[i].path, prefix)))
                return err_new(ERR_NOT_FOUND, STR_FMT " has no directory " STR_FMT, STR_ARG(repo->name), STR_ARG(folder));
        jw_init(&w, &b, false);
        jw_array(&w, NULL);
        for (; i < repo->n && str_starts(repo->entries[i].path, prefix); i++)
                if (recursive || str_find(str_skip(repo->entries[i].path, prefix.n), '/') < 0)
                        write_entry(&w, &repo->entries[i]);
        jw_array_end(&w);
        return api_reply_json(q->r, &b);
}

static void write_path(struct json_w *w, const struct hub_repo *repo, struct str path)
{
        const struct hub_entry *e = flow_hub_find(repo, without_slashes(path));
        if (e != NULL)
                write_entry(w, e);
}

static struct err *write_json_paths(struct json_w *w, const struct hub_repo *repo, struct str body)
{
        AUTO_JSON json_t *doc = NULL;
        TRY(json_parse(body, CONTROL_BODY_MAX, &doc));
        const json_t *paths = json_object_get(doc, "paths");
        if (json_is_string(paths))
                write_path(w, repo, json_str(paths));
        for (size_t i = 0; i < json_array_size(paths); i++)
                write_path(w, repo, json_str(json_array_get(paths, i)));
        return NULL;
}

static struct err *write_form_paths(struct json_w *w, const struct hub_repo *repo, struct str body, struct arena *a)
{
        struct str key, value;
        while (http_query_next(&body, &key, &value)) {
                if (!str_eq(key, STR("paths")))
                        continue;
                TRY(str_percent_decode(a, value, true, &value));
                write_path(w, repo, value);
        }
        return NULL;
}

struct err *hub__serve_paths(struct hub_req *q)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct json_w w;
        struct str body;
        TRY(http_req_read_all(q->r->rq, CONTROL_BODY_MAX, &body));
        TRY(api_reserve(q->r, api__json_cost(body)));
        TRY(read_tree(q));
        jw_init(&w, &b, false);
        jw_array(&w, NULL);
        if (str_starts(http_req_header(q->r->rq, STR("Content-Type")), STR("application/json")))
                TRY(write_json_paths(&w, &q->repo, body));
        else
                TRY(write_form_paths(&w, &q->repo, body, q->r->arena));
        jw_array_end(&w);
        return api_reply_json(q->r, &b);
}
