/* flow/host/cache.h: the cache of a node without a store: memory, and at a gateway also a disk (docs/design/gateway.md).
 *
 * It holds the stored bytes of versions, so encrypted data stays encrypted, and nothing is ever invalidated. It does not
 * know which version is current, or who may read it. Threads: workers. */
#ifndef ORLOP_FLOW_HOST_CACHE_H
#define ORLOP_FLOW_HOST_CACHE_H

#include "flow/flow.h"
#include "flow/host/disk.h"

struct host_cache_options {
        size_t memory;
        const char *dir;     /* null: no disk */
        uint64_t disk_bytes; /* 0: half of the space that is free or the cache's */
};

struct host_cache_stats {
        uint64_t from_memory, from_disk, from_cluster; /* bytes that were read */
        uint64_t memory_bytes;
        struct host_disk_stats disk;
};

/* Errors as flow__disk_open(). */
MUST_CHECK struct err *flow_host_cache_new(const struct host_cache_options *o,
                                           struct host_cache **ret);
/* After the last reader is closed. Null is fine. */
void flow_host_cache_free(struct host_cache *c);
/* Whether the node has a cache on a disk, through which all of its reads go. Any thread. */
bool flow_host_has_disk(const struct node *n);
/* The numbers of this moment. */
struct host_cache_stats flow_host_cache_stats(struct host_cache *c);

/* ---- inside flow ---- */

/* Reads one version. */
struct host_reader {
        struct node *node;
        struct host_key first; /* the key of its first segment */
        uint64_t size;
        /* Reads exactly n bytes from the cluster. */
        struct err *(*fetch)(void *arg, uint64_t offset, char *p, size_t n);
        void *arg;
        struct host_piece *piece; /* in which the last read has ended; null at first */
        enum host_source {
                HOST_MEMORY,
                HOST_DISK,
                HOST_CLUSTER,
                HOST_SOURCES
        } source; /* of that piece */
};

/* The key of a version's first segment. No user can make it equal that of another version. */
struct host_key flow__host_key(const char *cluster, const struct obj_key *key,
                               const struct obj_meta *version);
/* Reads exactly n bytes, or with p null only loads them. The caller will go on reading until that offset. Simultaneous
 * misses share one fetch. */
MUST_CHECK struct err *flow__host_read(struct host_reader *r, uint64_t offset, char *p, size_t n,
                                       uint64_t until);
/* Releases what the reader holds. */
void flow__host_reader_fini(struct host_reader *r);

#endif
