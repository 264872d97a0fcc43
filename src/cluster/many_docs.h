/* cluster/many_docs.h: operations on large sets of documents of other folders. Threads: workers. */
#ifndef ORLOP_CLUSTER_MANY_DOCS_H
#define ORLOP_CLUSTER_MANY_DOCS_H

#include "base/json.h"
#include "cluster/control.h"

/* Stores the documents of {KEY: TEXT} that do not exist yet, in order. The primary commits many of
 * them at once. After an error, the first ones may have been stored. */
MUST_CHECK struct err *cluster_docs_add(struct cluster *c, json_t *texts);
/* The number of documents whose keys are at least `from` and less than `to`. It reads none of them. */
size_t cluster_docs_count(struct cluster *c, struct str from, struct str to);
/* Whether a document has exactly this key. */
bool cluster_doc_exists(struct cluster *c, struct str key);

#endif
