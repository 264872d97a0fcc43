/* store/chunk/release.h (inside store): guests whose home is gone. store/chunks.h has the public part. Threads: workers. */
#ifndef ORLOP_STORE_CHUNK_RELEASE_H
#define ORLOP_STORE_CHUNK_RELEASE_H

#include "store/engine.h"

/* Removes the marks of a home that has returned, once none of its records lacks a chunk. The caller holds the home, and is
 * not in a set. */
MUST_CHECK struct err *chunks_unmark_released(struct mountpath *home);
/* Whether a disk has chunks whose records are on a disk that is not in service. */
MUST_CHECK struct err *chunks_find_homeless(struct store *s, bool *ret);

#endif
