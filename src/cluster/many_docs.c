/* cluster/many_docs.c: see many_docs.h. */
#include "cluster/many_docs.h"

#include "cluster/member/doc_batch.h"
#include "cluster/state/instance.h"
#include "cluster/state/publish.h"
#include "cluster/state/state.h"

/* With one more document of the largest size, a change still fits into a Raft command. */
#define CHANGE_DOCS 2000u
#define CHANGE_BYTES ((size_t)256 << 10)

struct err *cluster_docs_add(struct cluster *c, json_t *texts)
{
        for (void *at = json_object_iter(texts); at != NULL;) {
                AUTO_JSON json_t *batch = json_object();
                for (size_t bytes = 0;
                     at != NULL && json_object_size(batch) < CHANGE_DOCS && bytes < CHANGE_BYTES;
                     at = json_object_iter_next(texts, at)) {
                        const char *key = json_object_iter_key(at);
                        json_t *text = json_object_iter_value(at);
                        if (json_object_set(batch, key, text) != 0)
                                return err_static(ERR_NO_MEMORY);
                        bytes += strlen(key) + json_string_length(text);
                }
                TRY(cluster__doc_batch_add(c, batch));
        }
        return NULL;
}

size_t cluster_docs_count(struct cluster *c, struct str from, struct str to)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(c);
        const struct docs *docs = cluster__snapshot_docs(s);
        bool found;
        ASSERT(str_cmp(from, to) <= 0);
        return cluster__docs_find(docs, to, &found) - cluster__docs_find(docs, from, &found);
}

bool cluster_doc_exists(struct cluster *c, struct str key)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(c);
        return cluster__docs_get(cluster__snapshot_docs(s), key) != NULL;
}
