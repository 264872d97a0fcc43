/* api/backup/cutover.c: stores the digests by which `orlop import` notices changes after its last
 * run (docs/format/transfer.md). Only the command interprets them. */
#include "api/backup/backup.h"
#include "api/request/reply.h"
#include "cluster/document.h"

static struct err *swap(struct api_req *r, struct str key, struct str *ret)
{
        AUTO_JSON json_t *doc = NULL;
        const char *name;
        json_t *digest;
        TRY(cluster_doc_get(r->node->cluster, key, r->arena, ret));
        if (json_object_size(r->env.value) == 0)
                return NULL;
        TRY(json_parse(ret->p != NULL ? *ret : STR("{}"), SIZE_MAX, &doc));
        json_object_foreach (r->env.value, name, digest)
                if (!json_is_integer(digest) && !json_is_null(digest))
                        return err_new(ERR_INVALID, "import-digests: expected integers or null");
        AUTO_FREE char *text =
                json_object_update(doc, r->env.value) == 0 ? json_dumps(doc, JSON_COMPACT) : NULL;
        return text != NULL ? cluster_doc_swap(r->node->cluster, key, *ret, str_of(text))
                            : err_static(ERR_NO_MEMORY);
}

struct err *api__import_digests(struct api_req *r)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct str old = STR_NONE, key = r->bucket != NULL
                                                 ? str_printf(r->arena, "import/%016lx",
                                                              (unsigned long)r->bucket->bid)
                                                 : STR("import/users");
        unsigned tries = 0;
        struct err *e;
        if (key.p == NULL)
                return err_static(ERR_NO_MEMORY);
        do
                e = swap(r, key, &old);
        while (cluster_doc_retry(r->node->cluster, &tries, &e));
        TRY(e);
        buf_adds(&b, old.p != NULL ? old : STR("{}"));
        return api_reply_json(r, &b);
}
