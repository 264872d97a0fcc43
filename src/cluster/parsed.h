/* cluster/parsed.h: the parsed form of a document, shared by all requests until the document changes.
 *
 * The forms that were used last are cached, in up to 1/32 of the memory. Threads: any. */
#ifndef ORLOP_CLUSTER_PARSED_H
#define ORLOP_CLUSTER_PARSED_H

#include "cluster/control.h"

/* Parses into the arena. The result may refer to `body` and `context`, and nobody may change it afterwards. */
typedef struct err *doc_parse_fn(struct arena *a, struct str body, struct str context,
                                 const void **ret);
/* What `parse` makes of the newest document with this key, or null if there is none. It is valid as long as the arena.
 * BUSY, only on an event loop: a large document would have to be parsed. */
MUST_CHECK struct err *cluster_doc_parsed(struct cluster *c, struct str key, doc_parse_fn *parse,
                                          struct str context, struct arena *a, const void **ret);

#endif
