/* store/put_direct.h: large writes that bypass the page cache (docs/design/store.md). Threads: workers. */
#ifndef ORLOP_STORE_PUT_DIRECT_H
#define ORLOP_STORE_PUT_DIRECT_H

#include "store/store.h"

/* Smaller files always use the page cache. */
#define STORE_DIRECT_MIN ((uint64_t)256 << 10)

/* Says, before the first write, whether a put may bypass the page cache. That suits data which will be
 * synced and is not read back. Such a put has no store_put_file(). */
void store_put_set_direct(struct put *p, bool direct);

#endif
