/* flow/read/cached.h: puts this node's cache (host/cache.h) in front of the reader of a version.
 * Threads: workers. */
#ifndef ORLOP_FLOW_READ_CACHED_H
#define ORLOP_FLOW_READ_CACHED_H

#include "flow/crypt/data_key.h"
#include "flow/flow.h"

struct host_part;
struct host_reader;

/* Whether the object is read straight from the cache, which can lend its bytes. */
bool flow_object_lends(const struct flow_object *o);
/* Whether the object's Cache-Control keeps it out of the caches of gateways. */
bool flow_is_no_store(const struct obj_meta *meta);
/* Lends at least one byte of [offset, end), until the object's next read (host_reader_lend()). */
MUST_CHECK struct err *flow_object_lend(const struct flow_object *o, uint64_t offset, uint64_t end,
                                        bool splices, struct host_part *ret);
/* The cache's readers of such an object: that of its stored bytes, and that of its decrypted samples,
 * which may be all zero. Only their keys and sizes may be used. */
void flow_object_readers(const struct flow_object *o, const struct host_reader **ret_stored,
                         const struct host_reader **ret_plain);

/* ---- inside flow ---- */

/* Gives a target its cache, within the memory of the store's cache. Other nodes get it from the daemon. */
MUST_CHECK struct err *flow__target_cache_start(struct node *n);
/* Before the store is closed. */
void flow__target_cache_stop(struct node *n);
/* After the last reader is closed. */
void flow__target_cache_free(struct node *n);

/* Reads the version o->meta through the cache, from the reader that `o` has, or else from its
 * holders. It makes no call yet. After an error `o` is unchanged. */
MUST_CHECK struct err *flow__read_cached(struct node *n, const struct bucket *b, struct str name,
                                         uint64_t data_id, struct flow_object *o);

/* A sample can be much shorter than the ciphertext that is needed to decrypt it. A holder then
 * decrypts it, and it is cached by itself. Whether that is possible for this stored object. */
bool flow__cached_offer_key(const struct flow_object *stored, const struct data_key *key);
/* Whether some of this range of the stored bytes would have to be fetched. */
bool flow__cached_lacks(const struct flow_object *stored, uint64_t offset, uint64_t length);
/* Reads n bytes of a sample that ends at `until`. */
MUST_CHECK struct err *flow__cached_read_sample(const struct flow_object *stored, uint64_t offset,
                                                char *p, size_t n, uint64_t until);

#endif
