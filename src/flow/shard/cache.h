/* flow/shard/cache.h (inside flow): indexes of shards in memory and on disk. */
#ifndef ORLOP_FLOW_SHARD_CACHE_H
#define ORLOP_FLOW_SHARD_CACHE_H

#include "base/list.h"
#include "flow/own/kept_index.h"
#include "flow/shard/shard.h"
#include "net/rpc.h"
#include "os/lane_lock.h"
#include "os/thread.h"

#define FLOW_SPOOL "spool-"                              /* what the names of spools in it begin with */
enum { SHARD_CACHE_LISTS = 1024, SHARD_MAKING_MAX = 4 };

struct shard_cache {
        struct lane_lock lookups; /* a hit takes only this; changing by_stamp or an entry's index requires both locks */
        struct mutex lock;    /* RANK_FLOW; guards all below */
        struct cond made;     /* an index is ready, or will not be; an append has ended */
        struct list appends;  /* struct flow_shard_write: their names are taken */
        struct list used;     /* entries, the next to be evicted last */
        struct list by_stamp[SHARD_CACHE_LISTS];
        size_t bytes, max;
        unsigned making;      /* at most SHARD_MAKING_MAX: each may take twice ARCHIVE_INDEX_MAX for the moment */
};
/* Ready for use. */
void flow__shard_cache_init(struct shard_cache *c);
/* When no operation is under way. */
void flow__shard_cache_fini(struct shard_cache *c);
/* The index of a shard that is open: from memory, from disk, or made now. Null if it has too many members. */
struct err *flow__shard_index(struct node *n, const struct bucket *b, struct str name, struct flow_shard *s, struct archive_index **ret) MUST_CHECK;
/* What is kept on disk of a name: see flow_shard_kept. One of the last two is asked for, the other null: how many members, or the index, of which *ret gets a reference. */
struct err *flow__shard_load(struct node *n, const struct bucket *b, struct str name, struct stamp stamp, enum flow_index_state *ret_state, uint32_t *ret_members,
                             struct archive_index **ret) MUST_CHECK;
/* An error of reading an archive: one that was stored damaged is its writer's fault (INVALID), not the store's. Takes e. */
struct err *flow__archive_err(struct err *e, const struct flow_shard *s);
/* How a kept index names the content that it is of. */
struct str flow__stamp_text(struct stamp s, char text[static 32]);

/* What others ask of indexes: kept.c. */
extern const struct rpc_route flow__shard_routes[];

#endif
