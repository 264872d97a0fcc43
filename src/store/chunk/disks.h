/* store/chunk/disks.h (inside store): the disks on which the chunks of a record are stored.
 *
 * The record's disk is their home. A chunk on another disk is a guest there (struct content_id). The first chunk is
 * always at home. Threads: workers. */
#ifndef ORLOP_STORE_CHUNK_DISKS_H
#define ORLOP_STORE_CHUNK_DISKS_H

#include "store/engine.h"

/* Enters the disk that has this file. Null: it is not in service. */
struct mountpath *chunk_disk_enter(struct mountpath *home, struct content_id id);
/* The error for that case: CORRUPT. */
MUST_CHECK struct err *chunk_disk_absent(struct content_id id);
/* Whether a disk takes new chunks. */
bool chunk_disk_is_usable(const struct mountpath *mp);
/* So many bytes in relation to the weight of their disk. */
uint64_t chunk_disk_load(const struct mountpath *mp, uint64_t bytes);
/* Whether one of these chunks is on a disk that is not in service, or was deleted while `home` was absent. */
bool chunks_are_lacking(struct mountpath *home, struct str chunks);
/* Whether every guest is on a disk that takes new objects in this set. */
bool chunks_are_within(const struct mp_set *set, struct str chunks);
/* Ends the flight of a file, and removes it unless a record refers to it or may do so. The caller holds `home`. */
void chunk_settle(struct mountpath *home, struct content_id id, bool used);

#endif
