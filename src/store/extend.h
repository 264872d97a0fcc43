/* store/extend.h: a new version that begins with the data of an old one, and links its files
 * (docs/design/large-objects.md#appends). Threads: workers. */
#ifndef ORLOP_STORE_EXTEND_H
#define ORLOP_STORE_EXTEND_H

#include "store/store.h"

#define STORE_EXTEND_ZEROS_MAX 4096u

/* The new data consists of these three parts, in this order. All are borrowed. */
struct store_extension {
        struct content *old; /* may be null if `keep` is 0 */
        uint64_t keep;       /* the first bytes of `old` */
        struct put *added;   /* from store_put_begin_addition() */
        uint64_t zeros; /* they get a file of their own, so that the next version can drop them */
        uint64_t copy_max; /* the most bytes of `old` that may be written again */
};

/* Begins a put for the bytes that will follow `keep` old ones. `size` is -1 if it is unknown. The put can be
 * written and read, and is never committed. */
MUST_CHECK struct err *store_put_begin_addition(struct store *s, const struct obj_key *key,
                                                uint64_t keep, int64_t size, struct put **ret);
/* Begins a put that has all of the new data, and can only be staged, committed or aborted. `added` cannot be
 * written afterwards. UNSUPPORTED: the data must be written as an ordinary put. */
MUST_CHECK struct err *store_put_extend(const struct store_extension *x, struct put **ret);
/* Reads exactly n bytes of the new data. */
MUST_CHECK struct err *store_extension_read(const struct store_extension *x, uint64_t offset,
                                            void *p, size_t n);
/* The size of the new data. */
uint64_t store_extension_size(const struct store_extension *x);

#endif
