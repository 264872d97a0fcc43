/* flow/object/chunks.h: the chunks.* properties of a bucket. They decide only which files a holder
 * stores an object in; stamps and versions are not affected. */
#ifndef ORLOP_FLOW_OBJECT_CHUNKS_H
#define ORLOP_FLOW_OBJECT_CHUNKS_H

#include "flow/flow.h"

/* The size of the smallest object that is stored in chunks, or 0 if none is. Any thread. */
static inline uint64_t flow_chunk_limit(const struct bucket_props *p)
{
        if (p->mirror.enabled)
                return 0;
        return p->chunks.objsize_limit > 0 ? p->chunks.objsize_limit
                                           : p->chunks.max_monolithic_size + 1;
}
/* The chunk size for an object of this size, or 0 for one piece. Any thread. */
static inline uint64_t flow_chunk_size(const struct bucket_props *p, uint64_t size)
{
        uint64_t limit = flow_chunk_limit(p);
        return limit > 0 && size >= limit ? p->chunks.chunk_size : 0;
}
/* Stores this target's copy or slice in chunks of this size, or as a bucket without that setting would (0). Errors of
 * store_repack(). Workers. */
MUST_CHECK struct err *flow_repack(struct node *n, const struct obj_key *key, uint64_t chunk_size,
                                   bool fast);
/* Checks that all data of an object that was opened as it is stored still exists. It reads data only if some is missing,
 * or if another target has the object. CORRUPT: data is lost. Any other error leaves that open. Workers. */
MUST_CHECK struct err *flow_object_check(struct node *n, const struct bucket *b, struct str name,
                                         struct flow_object *o);
/* Tells the store which data to spread, and where other nodes have it. Once, at the start. */
void flow__chunks_connect(struct node *n);

#endif
