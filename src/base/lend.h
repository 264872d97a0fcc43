/* base/lend.h: a sink lends the memory in which it would keep its next bytes, so that they need not be copied. */
#ifndef ORLOP_BASE_LEND_H
#define ORLOP_BASE_LEND_H

#include <stddef.h>

/* All zero: the sink lends nothing at the moment. */
struct lent {
        char *p;
        size_t n;
};

/* The caller may put up to n bytes at p, and then passes them to the sink in order, before any other bytes.
 * It must not touch bytes that it has passed, because their memory may already have another user. May block. */
typedef struct lent lend_fn(void *sink);

#endif
