/* store/disks/trash.h: what the background does away with. For this folder alone. */
#ifndef ORLOP_STORE_DISKS_TRASH_H
#define ORLOP_STORE_DISKS_TRASH_H

#include "store/engine.h"

/* Moves a content file to trash soon. */
void store__discard(struct mountpath *mp, struct content_id id);
/* The same for one of several, once nobody reads the content that began with `first`. */
void store__discard_part(struct mountpath *mp, struct content_id id, struct content_id first);
/* As store__discard_part, at once, for a caller inside the mountpath who has very many. */
void store__discard_now(struct mountpath *mp, struct content_id id, struct content_id first);
/* Goes on with discards that waited for a reader (readers.h). */
void store__discard_waited(struct store *s, struct list *waited);
/* Ends a content on the background thread: its descriptors are closed there. */
void store__close_later(struct content *c);
/* Asks for a cleaning of trash soon. */
void store__trash_kick(struct store *s);
/* Wakes a disk's background tasks, and returns a ticket for the work that they have now. */
uint64_t store__work_ticket(struct mountpath *mp);
/* Whether that work is complete: deleted files are in the trash, and dropped buckets are removed. */
bool store__work_is_done(struct mountpath *mp, uint64_t ticket);
/* While this is set, the background starts no step of reclaim.h. Returns the previous value. */
bool store__set_erasing(struct mountpath *mp, bool erasing);

/* What an earlier run left unfinished on a mountpath that was opened, once for each opening. It reads every folder of
 * contents, which takes long on a cold disk: the background calls it while the mountpath serves. cleanup.c */
void store__cleanup_opened(struct mountpath *mp);

#endif
