/* flow/shard/spool.h: bytes that are put aside until something can be made of them: written once, then read. Few stay in
 * memory, more go to this node's disks. Not durable: a restart forgets it. On disk it is encrypted (flow/crypt/scratch.h).
 * Threads: workers, one at a time. */
#ifndef ORLOP_FLOW_SHARD_SPOOL_H
#define ORLOP_FLOW_SHARD_SPOOL_H

#include "flow/flow.h"
#include "meta/encryption.h"

#define FLOW_SPOOL_MEMORY ((size_t)256 * 1024)
struct flow_spool;
/* Begins. size: what will come, or -1. NO_SPACE. */
MUST_CHECK struct err *flow_spool_new(struct node *n, int64_t size, struct flow_spool **ret);
/* Up to so much stays in memory, instead of FLOW_SPOOL_MEMORY. Before the first byte. */
void flow_spool_hold(struct flow_spool *s, size_t most);
/* Sets the encryption that flow_spool_store() applies, unless the bucket has default encryption or is a cloud bucket. */
void flow_spool_protect(struct flow_spool *s, const struct encryption *by);
/* Adds bytes. */
MUST_CHECK struct err *flow_spool_write(struct flow_spool *s, const void *p, size_t n);
/* All is there: from now on it is read. *ret_size may be null. */
MUST_CHECK struct err *flow_spool_done(struct flow_spool *s, uint64_t *ret_size);
/* Exactly n bytes. */
MUST_CHECK struct err *flow_spool_read(struct flow_spool *s, uint64_t offset, void *p, size_t n);
/* All of it, if it is in memory; else p null. As long as it lives. */
struct str flow_spool_mem(const struct flow_spool *s);
/* Makes it an object, here or at its owner, with these packed pairs, if there are any. It stays. */
MUST_CHECK struct err *flow_spool_store(struct node *n, const struct flow_spool *s, const struct bucket *b, struct str name,
                                        struct str custom, uint64_t *ret_bytes);
/* The same, but the object has only these pairs, and none of the object that it replaces. */
MUST_CHECK struct err *flow_spool_replace(struct node *n, const struct flow_spool *s, const struct bucket *b, struct str name,
                                          struct str custom, uint64_t *ret_bytes);
/* Drops it. Null is fine. Once it is read, any thread. */
void flow_spool_free(struct flow_spool *s);

#endif
