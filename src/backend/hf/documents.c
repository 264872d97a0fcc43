/* backend/hf/documents.c: what the hub says about a repository: who may read it, its revisions and their files. */
#include "backend/hf/hf.h"

#include "base/err_wait.h"

#define PAGES_MAX 1000u

static struct str api_url(const struct hf_call *c, struct str repo, const char *route, struct str rest, struct arena *a)
{
        return str_printf(a, STR_FMT "/api/%s/" STR_FMT "%s" STR_FMT, STR_ARG(c->be->hf->url), c->bucket->bck.name, STR_ARG(repo), route, STR_ARG(rest));
}

/* A mirror may pass on the link of its origin, which this node cannot reach. Only the query differs between pages. */
static struct str next_page(const struct hf_call *c, struct str link, struct arena *a)
{
        struct str hub = c->be->hf->url, rest = c->url, path = str_cut(&rest, '?');
        if (link.n == 0 || (str_starts(link, hub) && str_starts(str_skip(link, hub.n), STR("/"))))
                return str_arena(a, link);
        str_cut(&link, '?');
        return str_printf(a, STR_FMT "?" STR_FMT, STR_ARG(path), STR_ARG(link));
}

/* Appends the response. *ret_next: the URL of the next page, or empty. */
static struct err *get_text(struct hf_call *c, struct arena *a, struct buf *ret, struct str *ret_next)
{
        AUTO_REPLY struct http_reply *r = NULL;
        TRY(hf_send(c, a, &r));
        struct err *e = http_reply_read_all(r, HUB_DOCUMENT_MAX, ret);
        if (e != NULL && e->code != ERR_TOO_LARGE)
                return err_recode(e, ERR_UNAVAILABLE, "the hub's response was cut off");
        TRY(e);
        *ret_next = next_page(c, hf_next_link(http_reply_header(r, STR("Link"))), a);
        return ret_next->p != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

static struct err *get_json(struct hf_call *c, struct arena *a, json_t **ret, struct str *ret_next)
{
        AUTO_BUF struct buf text = BUF_INIT;
        TRY(get_text(c, a, &text, ret_next));
        return json_parse(buf_str(&text), HUB_DOCUMENT_MAX, ret);
}

/* ---- access ---- */

/* A gated repository shows its card and its license to everybody, but none of these. */
static bool is_payload(struct str path)
{
        static const char *const endings[] = { ".safetensors", ".bin", ".gguf", ".onnx", ".pt", ".parquet", ".arrow", ".jsonl", ".csv", ".tar" };
        for (size_t i = 0; i < ARRAY_LEN(endings); i++)
                if (str_ends(path, str_of(endings[i])))
                        return true;
        return false;
}

/* Mirrors lack the route auth-check. There the repository must be visible and, if it is gated, give one of its files. */
static struct err *probe_access(struct hf_call *c, struct str repo, struct arena *a)
{
        AUTO_JSON json_t *info = NULL;
        AUTO_REPLY struct http_reply *r = NULL;
        struct str next;
        c->url = api_url(c, repo, "", STR(""), a);
        TRY(get_json(c, a, &info, &next));
        struct str commit = json_str(json_object_get(info, "sha"));
        const json_t *gated = json_object_get(info, "gated"), *files = json_object_get(info, "siblings");
        if (!hub_is_hash(commit, HUB_COMMIT_LENGTH))
                return err_new(ERR_MALFORMED, "the description of a repository has no commit");
        if (gated == NULL || json_is_false(gated))
                return NULL;
        for (size_t i = 0; i < json_array_size(files); i++) {
                struct str path = json_str(json_object_get(json_array_get(files, i), "rfilename"));
                if (!is_payload(path))
                        continue;
                struct str at = str_printf(a, STR_FMT "/" STR_FMT, STR_ARG(commit), STR_ARG(path));
                c->method = "HEAD";
                c->url = at.p != NULL ? hf_file_url(c->be->hf, c->bucket, repo, at, a) : at;
                return hf_send(c, a, &r);
        }
        return err_new(ERR_FORBIDDEN, "the repository is gated, and the hub does not say who may read it");
}

/* A login page or a maintenance page has the status 200, too. */
static bool says_ok(const struct hf_call *c, struct http_reply *r)
{
        AUTO_BUF struct buf body = BUF_INIT;
        AUTO_ERR struct err *e = http_reply_read_all(r, 16, &body);
        return e == NULL && c->final.n == 0 && str_eq(str_trim(buf_str(&body)), STR("OK"));
}

static struct err *check_access(struct hf_call *c, struct str repo, struct arena *a)
{
        AUTO_REPLY struct http_reply *r = NULL;
        c->url = api_url(c, repo, "/auth-check", STR(""), a);
        struct err *e = hf_send(c, a, &r);
        if (e == NULL ? !says_ok(c, r) : (e->code == ERR_NOT_FOUND || e->code == ERR_FORBIDDEN) && !c->coded) {
                err_free(e);
                e = probe_access(c, repo, a);
        }
        return e;
}

/* The hub's own client does not use auth-check for kernels, so only a gated kernel relies on that route. */
static struct err *get_access(struct hf_call *c, struct str repo, struct arena *a)
{
        bool is_kernel = hub_type_of(str_of(c->bucket->bck.name)) == HUB_KERNELS;
        c->tests_token = true;
        struct err *e = is_kernel ? probe_access(c, repo, a) : check_access(c, repo, a);
        if (is_kernel && err_code(e) == ERR_FORBIDDEN && !c->coded) {
                err_free(e);
                c->method = "GET";
                e = check_access(c, repo, a);
        }
        return err_code(e) == ERR_NOT_FOUND ? err_recode(e, ERR_UNAUTHORIZED, "no such repository") : e;
}

/* Takes the rate limit that an anonymous check has met, and asks with this node's token instead. That token may read more than
 * the public, so only a description that says "neither private nor gated" permits the access. A private repository gets the same
 * error as a missing one. */
static struct err *check_public(const struct hf_call *anonymous, struct str repo, struct arena *a, struct err *limit)
{
        AUTO_JSON json_t *info = NULL;
        struct hf_call c = { .be = anonymous->be, .bucket = anonymous->bucket, .method = "GET", .token = anonymous->be->hf->token,
                             .brief = anonymous->brief, .tests_token = true };
        struct str next;
        c.url = api_url(&c, repo, "", STR(""), a);
        struct err *e = get_json(&c, a, &info, &next);
        if (err_wait_s(e) > 0 && err_wait_s(e) < err_wait_s(limit)) {
                err_free(limit);
                return e;
        }
        const json_t *private = json_object_get(info, "private"), *gated = json_object_get(info, "gated");
        bool is_hidden = (err_code(e) == ERR_UNAUTHORIZED && c.coded) || json_is_true(private);
        err_free(e);
        if (!is_hidden && (!json_is_false(private) || gated == NULL))
                return limit;
        err_free(limit);
        if (is_hidden)
                return err_new(ERR_UNAUTHORIZED, "the repository does not exist, or it requires a token");
        return json_is_false(gated) ? NULL : err_new(ERR_FORBIDDEN, "the repository is gated, and requires a token");
}

/* ---- documents ---- */

static struct err *get_revision(struct hf_call *c, const struct hub_request *rq, struct arena *a, struct buf *ret)
{
        struct str coded = str_percent_encode(a, rq->what, false), next;
        c->url = coded.p != NULL ? api_url(c, rq->repo, "/revision/", coded, a) : coded;
        return get_text(c, a, ret, &next);
}

static struct err *too_many(void)
{
        return err_new(ERR_TOO_LARGE, "the hub's list has more than %u entries or %u pages, which Orlop does not support", HUB_ENTRIES_MAX, PAGES_MAX);
}

static struct err *get_tree(struct hf_call *c, const struct hub_request *rq, struct arena *a, struct buf *ret)
{
        struct str rest = str_printf(a, STR_FMT "?recursive=true", STR_ARG(rq->what));
        size_t entries = 0;
        c->url = rest.p != NULL ? api_url(c, rq->repo, "/tree/", rest, a) : rest;
        for (unsigned pages = 0; pages < PAGES_MAX && entries <= HUB_ENTRIES_MAX; pages++) {
                AUTO_JSON json_t *page = NULL;
                TRY(get_json(c, a, &page, &c->url));
                TRY(hf_tree_add(page, ret));
                entries += json_array_size(page);
                c->patient = true; /* or the pages so far would be requested again */
                if (c->url.n == 0 && entries <= HUB_ENTRIES_MAX)
                        return NULL;
        }
        return too_many();
}

/* By HEAD, as clients do it: the hub permits more of these requests than of those to its API. */
static struct err *get_file(struct hf_call *c, const struct hub_request *rq, struct arena *a, struct buf *ret)
{
        AUTO_REPLY struct http_reply *r = NULL;
        if (!hf_is_path(rq->what))
                return NULL;
        c->method = "HEAD";
        c->needs_size = true;
        c->url = hf_file_url(c->be->hf, c->bucket, rq->repo, rq->what, a);
        struct err *e = hf_send(c, a, &r);
        if (err_code(e) == ERR_NOT_FOUND && c->no_entry) {
                err_free(e);
                return NULL;
        }
        TRY(e);
        /* The ETag of a CDN is not the file's hash. */
        struct str etag = backend__first(http_reply_header(r, STR("X-Linked-Etag")), c->final.n == 0 ? http_reply_header(r, STR("ETag")) : STR(""));
        struct str size = backend__first(http_reply_header(r, STR("X-Linked-Size")), http_reply_header(r, STR("Content-Length")));
        return hf_tree_add_file(str_skip(rq->what, HUB_COMMIT_LENGTH + 1), etag, size, ret);
}

static struct err *get_api(struct hf_call *c, const struct hub_request *rq, struct arena *a, struct buf *ret)
{
        AUTO_JSON json_t *all = NULL;
        struct json_w w;
        c->url = api_url(c, rq->repo, "", rq->what, a);
        TRY(get_json(c, a, &all, &c->url));
        for (unsigned pages = 1; c->url.n > 0 && json_is_array(all); pages++) {
                AUTO_JSON json_t *page = NULL;
                if (pages == PAGES_MAX || json_array_size(all) > HUB_ENTRIES_MAX)
                        return too_many();
                TRY(get_json(c, a, &page, &c->url));
                if (json_array_extend(all, page) != 0)
                        return err_new(ERR_MALFORMED, "a page of a list is not an array");
        }
        jw_init(&w, ret, false);
        jw_json(&w, NULL, all);
        return buf_err(ret);
}

/* All callers share the document, so it omits what may depend on the token. */
static struct err *get_publisher(struct hf_call *c, const struct hub_request *rq, struct arena *a, struct buf *ret)
{
        static const char *const kept[] = { "name", "fullname", "avatarUrl", "trustedKernelPublisher" };
        AUTO_JSON json_t *all = NULL;
        struct json_w w;
        struct str next;
        c->url = str_printf(a, STR_FMT "/api/organizations/" STR_FMT "/overview", STR_ARG(c->be->hf->url), STR_ARG(rq->repo));
        TRY(get_json(c, a, &all, &next));
        if (!json_is_object(all))
                return err_new(ERR_MALFORMED, "the description of an organization is not an object");
        jw_init(&w, ret, false);
        jw_object(&w, NULL);
        for (size_t i = 0; i < ARRAY_LEN(kept); i++)
                if (json_object_get(all, kept[i]) != NULL)
                        jw_json(&w, kept[i], json_object_get(all, kept[i]));
        jw_object_end(&w);
        return buf_err(ret);
}

struct err *backend_hub_get(struct backends *be, const struct bucket *b, const struct hub_request *rq, struct buf *ret)
{
        AUTO_ARENA struct arena a;
        struct hf_call c = { .be = be, .bucket = b, .method = "GET", .token = rq->token, .brief = rq->brief };
        arena_init(&a, 4096, 0);
        if (be == NULL || be->hf == NULL)
                return err_new(ERR_MISSING_BACKEND, "this node's HF_ENDPOINT or HF_TOKEN is invalid; see its log");
        struct err *e = rq->kind == HUB_KIND_ACCESS   ? get_access(&c, rq->repo, &a) :
                        rq->kind == HUB_KIND_REVISION ? get_revision(&c, rq, &a, ret) :
                        rq->kind == HUB_KIND_TREE     ? get_tree(&c, rq, &a, ret) :
                        rq->kind == HUB_KIND_FILE     ? get_file(&c, rq, &a, ret) :
                        rq->kind == HUB_KIND_API      ? get_api(&c, rq, &a, ret) :
                                                        get_publisher(&c, rq, &a, ret);
        if (rq->kind == HUB_KIND_ACCESS && err_code(e) == ERR_RATE_LIMIT && rq->token.n == 0 && be->hf->token.n > 0)
                return check_public(&c, rq->repo, &a, e);
        return hf_explain(&c, e);
}
