/* store/waits.h: writes that wait while cached data is evicted for them (docs/design/store.md#space).
 *
 * A client's write that finds no room wakes the evictor, and tries again until it fits. The evictor
 * accepts or refuses each wait. Amounts are in the unit of store_room(). Threads: workers. */
#ifndef ORLOP_STORE_WAITS_H
#define ORLOP_STORE_WAITS_H

#include "os/clock.h"
#include "store/store.h"

#define STORE_FREEING_NS (5 * NS_PER_SEC) /* databases and some file systems free space late */

struct task;

/* Sets the task that waiting writes wake. Without one, a write that finds no room fails at once. */
void store_set_evictor(struct store *s, struct task *evictor);
/* Whether any write is waiting. */
bool store_has_waits(struct store *s);
/* Accepts the waits of the writes that require at most `room`, and refuses the others. A negative
 * number refuses all. */
void store_judge_waits(struct store *s, int64_t room);
/* The room that the accepted writes require together. It is 0 only if there are none. */
uint64_t store_room_awaited(struct store *s);
/* How many waiting writes have found room since the start. */
uint64_t store_waits_served(struct store *s);
/* The bytes of evicted copies that are still being read, or were until STORE_FREEING_NS ago. They
 * return without a further eviction. A copy can count once for each reader. */
uint64_t store_held_by_readers(struct store *s);
/* Hastens the freeing of deleted objects. It returns when no more space is to be expected, or when
 * the thread's token is stopped. */
void store_await_freeing(struct store *s);

#endif
