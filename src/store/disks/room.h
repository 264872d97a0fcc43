/* store/disks/room.h: room on the disks. For this folder alone. */
#ifndef ORLOP_STORE_DISKS_ROOM_H
#define ORLOP_STORE_DISKS_ROOM_H

#include "store/engine.h"

/* Called by the background thread every 3 s, and once at open: samples file systems. disks/space.c */
void store__space_tick(struct store *s);
/* The state of the fullest disk. disks/space.c */
enum space_state store__space_now(struct store *s);
/* ERR_NO_SPACE when writes must be refused. Cheap. disks/space.c */
MUST_CHECK struct err *store__space_check(struct store *s);
/* Accounts for bytes that are about to be written to a mountpath. NO_SPACE: they would fill it beyond the limit, or this
 * is a loop, which cannot find out. */
MUST_CHECK struct err *store__space_take(struct mountpath *mp, uint64_t bytes);
/* The most that store__space_take() would admit now. */
uint64_t store__space_room(struct mountpath *mp);
/* The most that a repair or a rebalance may still write to a mountpath (store/headroom.h). */
uint64_t store__room_for_moves(struct mountpath *mp);
/* store_admit_move() for one file on this mountpath. It adds the size to mp->promised, so that
 * concurrent moves cannot share their room. The caller subtracts it when it has written the file. */
MUST_CHECK struct err *store__promise_move(struct mountpath *mp, uint64_t size);
/* Ends store_refuses_moves(), because space has been freed. */
void store__moves_may_resume(struct store *s);
/* Before a delete that may move a small version to another key, which writes its data again. On a full disk, this waits
 * briefly for the space of earlier such moves. */
void store__space_throttle(struct store *s, const struct obj_key *key);
/* Makes and ends the state of disks/space.c. */
MUST_CHECK struct err *store__space_new(struct store *s, struct space **ret);
/* See store__space_new. Null is fine. */
void store__space_free(struct space *sp);
/* NO_SPACE, with the numbers: the other disks could not take the objects of this one. It may list all of its files.
 * A file with several names counts once, and `growth` is added. */
MUST_CHECK struct err *store__space_check_drain(struct store *s, const struct mountpath *mp, uint64_t growth);

#endif
