/* flow/cloud/fill.h (inside flow): writes data that came from a cloud into the cache, at the name's
 * owner. No client has changed the object, so nothing is logged or sent to the cloud. Threads: workers. */
#ifndef ORLOP_FLOW_CLOUD_FILL_H
#define ORLOP_FLOW_CLOUD_FILL_H

#include "flow/own/source.h"

/* The caller sets the members above `put`, which are borrowed until the end. */
struct cache_fill {
        struct node *node;
        const struct bucket *bucket;
        struct str name;
        struct obj_meta of; /* the size, the metadata, and the checksum to verify, if any */
        bool replaces;      /* otherwise a present copy makes the commit fail with PRECONDITION */
        uint64_t seen_in;   /* see flow__cache_commit() */
        uint64_t born;      /* not 0: the version ID that readers have been told */
        struct put *put;
        struct cksum_ctx *stored, *verified;
};
/* The caller ends the fill, also after an error. */
MUST_CHECK struct err *flow__fill_begin(struct cache_fill *f);
/* A sink_fn. */
MUST_CHECK struct err *flow__fill_write(void *fill, const void *p, size_t n);
/* BAD_CHECKSUM, or the errors of flow__cache_commit(). */
MUST_CHECK struct err *flow__fill_commit(struct cache_fill *f);
/* Drops what was not committed. An all-zero fill is fine. */
void flow__fill_end(struct cache_fill *f);
/* All four steps. */
MUST_CHECK struct err *flow__fill_from(struct cache_fill f, struct flow_source data);

#endif
