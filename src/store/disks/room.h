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
/* As store__space_check() for a client's write, which waits for an eviction. */
MUST_CHECK struct err *store__space_await(struct store *s);
/* Takes a new sample, unless the last one is later than this time. */
void store__space_resample(struct store *s, int64_t not_after_ns);
/* The bytes that a mountpath's file system does not count yet: promised ones, and those in memory. */
uint64_t store__space_pending(const struct mountpath *mp);
/* The most that a client could write to a mountpath now. */
uint64_t store__space_room(struct mountpath *mp);

typedef struct err *space_attempt_fn(void *arg);
/* Repeats an attempt that has failed with `refusal`, for as long as an eviction can make `room`
 * (store/waits.h). Takes the refusal, which may be null or any error. OVERLOAD: the eviction is too
 * slow, the node is stopping, or the thread's token is stopped. A loop does not wait. disks/waits.c */
MUST_CHECK struct err *store__wait_for_room(struct store *s, uint64_t room, struct err *refusal,
                                            space_attempt_fn *attempt, void *arg);
/* The state by which the background frees space. It is higher while somebody waits. disks/waits.c */
enum space_state store__space_urgency(struct store *s);

/* Writers take a reservation (reservation.h) instead of calling the next eight functions. */

/* Whether every disk is so far from its limit that small writes need no admission. */
bool store__space_is_plenty(const struct store *s);
/* The bytes that are promised on the file system of a mountpath. */
uint64_t store__space_promised(const struct mountpath *mp);
/* Accounts for bytes that are about to be written to a mountpath. NO_SPACE: they would fill it beyond the limit, or this
 * is a loop, which cannot find out. */
MUST_CHECK struct err *store__space_take(struct mountpath *mp, uint64_t bytes);
/* Accounts for a file that is about to be created, until store__space_return_inode(). NO_SPACE. */
MUST_CHECK struct err *store__space_take_inode(struct mountpath *mp);
/* Ends that, because the file system counts the file, or because it was not created. */
void store__space_return_inode(struct mountpath *mp);
/* Accounts for the bytes of a repair without a system call. Returns false if the disk must be measured instead. */
bool store__take_repair_credit(struct mountpath *mp, uint64_t bytes);
/* Measures the most that repairs may still reserve on a mountpath. Returns false if the disk has failed. */
bool store__measure_repair_room(struct mountpath *mp, uint64_t *ret);
/* Returns NO_SPACE, and notes the refusal for store_refuses_moves(). */
MUST_CHECK struct err *store__refuse_repair(struct mountpath *mp, uint64_t room, uint64_t size);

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
