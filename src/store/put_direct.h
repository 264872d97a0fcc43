/* store/put_direct.h: large writes that bypass the page cache (docs/design/store.md). Threads: workers. */
#ifndef ORLOP_STORE_PUT_DIRECT_H
#define ORLOP_STORE_PUT_DIRECT_H

#include "base/lend.h"
#include "store/store.h"

/* Smaller files always use the page cache. */
#define STORE_DIRECT_MIN ((uint64_t)256 << 10)

/* Says, before the first write, whether a put may bypass the page cache. That suits data which will be
 * synced and is not read back. Such a put has no store_put_file(). */
void store_put_set_direct(struct put *p, bool direct);
/* The buffer from which such a put writes its next bytes (see lend_fn), up to the announced size. */
struct lent store_put_lend(struct put *p);
/* The CRC32C of all that store_put_write() has taken without an error. Data in files is not read again for it. */
uint32_t store_put_crc32c(const struct put *p);

#endif
