/* store/put_hold.h: keeps the data of a write, so that it can be sent to another node. Threads: workers. */
#ifndef ORLOP_STORE_PUT_HOLD_H
#define ORLOP_STORE_PUT_HOLD_H

#include "store/store.h"

/* Returns another reference, which store_put_abort() ends. Its holder can still read the data after the put was
 * aborted, but not after it was staged. After a commit, it can read only data that is in memory. */
struct put *store_put_hold(struct put *p);
/* Keeps the data of a new put in memory until its commit, if its announced size is at most `limit`. */
void store_put_buffer(struct put *p, uint64_t limit);
/* False after a write that a failing disk has not stored, and after a commit that has taken the data. What is in memory can still be read. */
bool store_put_is_complete(const struct put *p);
/* Whether the put will need a file on a disk whose directories have vanished. */
bool store_put_disk_is_gone(const struct put *p);

#endif
