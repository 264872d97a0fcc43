/* store/unmirrored.h: how many objects a mirrored bucket had before its disks went missing.
 *
 * Only those disks know the objects that have no other copy. So every disk keeps the number of all objects of such a
 * bucket, which can later be compared with those that are still there. Threads: workers. */
#ifndef ORLOP_STORE_UNMIRRORED_H
#define ORLOP_STORE_UNMIRRORED_H

#include "store/store.h"

struct store_noted {
        uint64_t hlc;     /* the store's clock at that time */
        uint64_t objects; /* as in store_held() */
};
/* Stores the present numbers. A bucket of which a missing disk may have the only copies keeps its last number. Call it
 * every few seconds. */
MUST_CHECK struct err *store_note_unmirrored(struct store *s);
/* The last number of a bucket. False if there is none. */
bool store_noted_objects(struct store *s, uint64_t bid, struct store_noted *ret);

#endif
