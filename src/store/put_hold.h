/* store/put_hold.h: keeps the data of a write, so that it can be sent to another node. Threads: workers. */
#ifndef ORLOP_STORE_PUT_HOLD_H
#define ORLOP_STORE_PUT_HOLD_H

#include "store/store.h"

/* Returns another reference, which store_put_abort() ends. Its holder can still read the data after the put was
 * aborted, but not after it was committed or staged. */
struct put *store_put_hold(struct put *p);
/* Whether the put will need a file on a disk whose directories have vanished. */
bool store_put_disk_is_gone(const struct put *p);

#endif
