/* store/chunks.h: objects whose chunks are spread over this node's disks (docs/design/large-objects.md).
 * Threads: workers. */
#ifndef ORLOP_STORE_CHUNKS_H
#define ORLOP_STORE_CHUNKS_H

#include "store/store.h"

#define STORE_SPREAD_MIN                                                                           \
        ((uint64_t)64 << 20) /* smaller data is spread only if its bucket asks for chunks */

/* What a bucket wants for its data. All zero: one file. */
struct chunk_policy {
        uint64_t limit,
                chunk_size; /* data of at least `limit` bytes has chunks of this size; limit 0: none has */
        bool may_spread; /* chunks may be on other disks than their record */
        bool replicated; /* other nodes have the same bytes, or can compute them */
        unsigned part;   /* not 0: the data is this part of an upload */
        bool appended;   /* that upload is an append */
        unsigned turn;   /* selects the disk on which a part begins */
};
struct chunk_hooks {
        /* `size` is -1 if it is unknown. Must not block. */
        struct chunk_policy (*policy)(void *arg, const struct obj_key *key, int64_t size);
        /* Reads exactly n bytes of a version from other nodes. TIMEOUT: a node that may have them is unreachable. */
        struct err *(*fetch)(void *arg, const struct obj_key *key, const struct obj_meta *m,
                             uint64_t offset, void *p, size_t n);
        void *arg;
};
/* Call it once, before the first request. */
void store_set_chunk_hooks(struct store *s, struct chunk_hooks hooks);

/* Whether a chunk of the key is on a disk that is not in service, or that cannot be determined. Reads no data. */
bool store_lacks_chunks(struct store *s, const struct obj_key *key);
/* Appends the offset at which each chunk of the key begins, as by buf_add_u64(); nothing if it has no chunks here. */
void store_chunk_offsets(struct store *s, const struct obj_key *key, struct buf *ret);
/* Checks that every chunk can be opened here, or else be read elsewhere. It verifies no data that is here. */
MUST_CHECK struct err *content_check_chunks(struct content *c);
/* Counts the records of a bucket that lack chunks. */
MUST_CHECK struct err *store_count_lacking(struct store *s, uint64_t bid, uint64_t *ret);
/* Fetches the chunks that are missing and, with `verify`, those that are corrupt. UNSUPPORTED: the data is not spread. */
MUST_CHECK struct err *store_repair_chunks(struct store *s, const struct obj_key *key, bool verify);
/* Reads this node's own bytes of a version, and starts no repair. CONFLICT: it has another version. */
MUST_CHECK struct err *store_read_own(struct store *s, const struct obj_key *key,
                                      struct stamp stamp, uint64_t offset, void *p, size_t n);
/* Begins a put that consists of hard links to the files of `from`. UNSUPPORTED: the data must be copied. */
MUST_CHECK struct err *store_put_link(struct store *s, const struct obj_key *key,
                                      struct content *from, struct put **ret);
/* Whether this node has chunks whose records are on a disk that is not in service. */
bool store_has_homeless_chunks(struct store *s);
/* Deletes those whose disks are detached. CONFLICT: a disk is away, or is being rebuilt and the caller does not say that
 * other nodes have `covered` all replicated objects. */
MUST_CHECK struct err *store_release_chunks(struct store *s, bool covered, uint64_t *ret_files,
                                            uint64_t *ret_bytes);
/* Says whether the chunks of a bucket are useless. `bid` is 0 if the bucket is unknown. It may block. An error ends the work. */
typedef struct err *chunk_judge_fn(void *arg, uint64_t bid, bool *ret_useless);
/* Deletes those that are useless, even if their disks are only away. */
MUST_CHECK struct err *store_release_useless(struct store *s, chunk_judge_fn *judge, void *arg,
                                             uint64_t *ret_files, uint64_t *ret_bytes);

#endif
