/* flow/object/upload_index.h: finds a target's unfinished multipart uploads by the prefix of their objects' names
 * (docs/design/redundancy.md#multipart-uploads). The index is in memory, and may be lost at any time. Threads: workers. */
#ifndef ORLOP_FLOW_OBJECT_UPLOAD_INDEX_H
#define ORLOP_FLOW_OBJECT_UPLOAD_INDEX_H

#include "flow/flow.h"
#include "store/upload/list.h"

struct upload_index;

/* `bytes_max` limits its memory. Null only when out of memory. */
struct upload_index *flow__upload_index_new(size_t bytes_max);
/* Null is fine. */
void flow__upload_index_free(struct upload_index *x);
/* Whether the index of a target with this snapshot has its share of all uploads. */
bool flow_uploads_can_be_found(const struct snapshot *s);
/* As flow_uploads_each() with UPLOADS_OWNED, for the names with this prefix. The first call for a bucket reads all of its
 * uploads. CONFLICT: this target has not had the placement of `epoch` all the time, or may lack uploads that it owns. */
MUST_CHECK struct err *flow_uploads_find(struct node *n, const struct bucket *b, uint64_t epoch,
                                         struct str prefix, upload_visit_fn *visit, void *arg);
/* Call it after the commit that may have created an upload, and before the response. */
void flow__upload_index_add(struct node *n, const struct obj_key *object, struct str id);

#endif
