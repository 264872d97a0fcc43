/* api/hub/derived.c: responses that the hub was never asked for, made from the cached description and tree of a revision.
 *
 * A prefetch stores only those two, but some clients begin with the list of branches or with the sizes of the files. */
#include "api/hub/hub.h"

#include "api/request/reply.h"

void hub__write_lfs(struct json_w *w, const struct hub_entry *e, const char *hash_key)
{
        if (e->sha256.n == 0)
                return;
        jw_object(w, "lfs");
        jw_str(w, hash_key, e->sha256);
        jw_uint(w, "size", e->size);
        jw_uint(w, "pointerSize", e->pointer_size);
        jw_object_end(w);
}

static void write_sibling(struct json_w *w, const struct hub_entry *e)
{
        jw_object(w, NULL);
        jw_str(w, "rfilename", e->path);
        jw_str(w, "blobId", e->oid);
        jw_uint(w, "size", e->size);
        hub__write_lfs(w, e, "sha256");
        jw_object_end(w);
}

static bool has_expanded_fields(const struct api_req *r, const json_t *info)
{
        for (unsigned i = 0; i < r->nparams; i++) {
                struct str field = r->params[i].value;
                if (str_starts(r->params[i].key, STR("expand")) &&
                    json_object_getn(info, field.p, field.n) == NULL)
                        return false;
        }
        return true;
}

struct err *hub__derive_info(struct hub_req *q)
{
        AUTO_BUF struct buf b = BUF_INIT;
        AUTO_JSON json_t *info = NULL;
        struct json_w w;
        bool wants_scan;
        TRY(api_param_bool(q->r, "securityStatus", &wants_scan));
        TRY(json_parse(q->repo.info, HUB_DOCUMENT_MAX, &info));
        if (wants_scan || !has_expanded_fields(q->r, info))
                return err_static(ERR_NOT_FOUND);
        TRY(flow_hub_read_tree(&q->repo));
        json_object_del(info, "siblings");
        jw_init(&w, &b, false);
        jw_object(&w, NULL);
        for (void *at = json_object_iter(info); at != NULL; at = json_object_iter_next(info, at))
                jw_json(&w, json_object_iter_key(at), json_object_iter_value(at));
        jw_array(&w, "siblings");
        for (size_t i = 0; i < q->repo.n; i++)
                if (!q->repo.entries[i].dir)
                        write_sibling(&w, &q->repo.entries[i]);
        jw_array_end(&w);
        jw_object_end(&w);
        return api_reply_json(q->r, &b);
}

/* The description of a revision does not say whether its name is a branch or a tag. */
static void write_branch(void *arg, struct str name, struct str commit)
{
        struct json_w *w = arg;
        char ref[sizeof("refs/heads/") + HUB_REVISION_MAX] = "refs/heads/";
        size_t start = str_starts(name, STR("refs/")) ? 0 : strlen(ref);
        str_copy(ref + start, sizeof(ref) - start, name);
        jw_object(w, NULL);
        jw_str(w, "name", name);
        jw_cstr(w, "ref", ref);
        jw_str(w, "targetCommit", commit);
        jw_object_end(w);
}

struct err *hub__derive_refs(struct hub_req *q)
{
        static const char *const others[] = { "tags", "converts", "pullRequests" };
        AUTO_BUF struct buf b = BUF_INIT;
        struct json_w w;
        jw_init(&w, &b, false);
        jw_object(&w, NULL);
        jw_array(&w, "branches");
        size_t empty = b.n;
        TRY(flow_hub_cached_refs(&q->repo, write_branch, &w));
        if (b.n == empty)
                return err_static(ERR_NOT_FOUND);
        jw_array_end(&w);
        for (size_t i = 0; i < ARRAY_LEN(others); i++) {
                jw_array(&w, others[i]);
                jw_array_end(&w);
        }
        jw_object_end(&w);
        return api_reply_json(q->r, &b);
}
