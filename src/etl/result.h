/* etl/result.h: results that are stored as objects: their metadata, and the record of what they were made from
 * (docs/format/etl.md).
 * Threads: workers. */
#ifndef ORLOP_ETL_RESULT_H
#define ORLOP_ETL_RESULT_H

#include "etl/etl.h"

/* What a result was made from. The numbers are digests. */
struct etl_origin {
        uint64_t source;      /* its bucket and name */
        uint64_t version;     /* its data and metadata */
        uint64_t transformer; /* the ETLs and their arguments; 0: not known */
        bool partial;         /* a shard that lacks samples which failed */
        uint64_t etl;         /* the names of the ETLs; 0: not known */
        /* With `etl`: the extension that the source has in place of the last `cut` bytes of the result's name. */
        uint64_t cut;
        char extension[32];
};
/* The member `source` of the origins of this object's results. */
uint64_t etl_source_digest(const struct bucket *b, struct str name);
/* The origin of a result that is made of this object now. */
struct etl_origin etl_origin_of(const struct bucket *b, struct str name,
                                const struct obj_meta *source, uint64_t transformer);
/* The origin that is recorded with an object. False: it is no result. */
bool etl_origin_read(const struct obj_meta *result, struct etl_origin *ret);

struct etl_result {
        struct flow_spool *data;
        uint64_t size;
        char type[ETL_TYPE_MAX]; /* the content type that the transformer gave, or empty */
        struct str source_pairs; /* the custom metadata of the source */
        struct etl_origin origin;
};
/* Stores a result with its source's user metadata, its own content type and its origin. */
MUST_CHECK struct err *etl_result_store(struct node *n, const struct etl_result *r,
                                        const struct bucket *to, struct str name,
                                        uint64_t *ret_bytes);

/* A dropped object has no result that could record its origin, so this node remembers it in memory. */
void etl_dropped_add(struct etls *t, const struct etl_origin *o);
/* Whether that version of the source is known to be dropped by that transformer. */
bool etl_dropped_has(struct etls *t, const struct etl_origin *o);

#endif
