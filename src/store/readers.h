/* store/readers.h (inside store): contents in several files that somebody may still read.
 *
 * Such a content opens a file when it is first needed. So a file that a newer version made garbage, or a delete, stays until the contents that have it are closed.
 * The first file of each is opened at once and needs no care; and since it is also removed first, a reader that comes too late misses it and takes the newer version.
 *
 * Cached copies of cloud objects are entered even if they have one file, for store_held_by_readers().
 *
 * Threads: any; a short lock. */
#ifndef ORLOP_STORE_READERS_H
#define ORLOP_STORE_READERS_H

#include "store/cache.h"

/* A file that is to be removed. */
struct discard {
        struct list link;
        struct mountpath *mp;
        struct content_id id, first; /* first: that of the content which it was a part of */
};
/* Nobody reads yet. */
void readers_init(struct readers *r);
/* Nobody reads any more. */
void readers_fini(struct readers *r);
/* From now on the files of c stay. Before its first one is opened. */
void readers_enter(struct readers *r, struct content *c);
/* c is closed. *ret: the discards that waited for it. */
void readers_leave(struct readers *r, struct content *c, struct list *ret);
/* Whether somebody may read it: then d waits for his end. */
bool readers_keep(struct readers *r, struct discard *d);
/* Calls fn with the list of chunks of each open content that has guests. It must not block. */
void readers_each(struct readers *r, void (*fn)(void *arg, struct str chunks), void *arg);

#endif
