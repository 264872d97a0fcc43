/* store/mirror/grouped.h (inside store): copies of files between this node's disks, made as groups
 * (docs/design/pages.md#groups-of-files).
 *
 * This is a first attempt. The caller copies a file that is not stored on its own, and only that copy reports errors.
 * The caller has entered the set, and holds no key's lock. Threads: workers. */
#ifndef ORLOP_STORE_MIRROR_GROUPED_H
#define ORLOP_STORE_MIRROR_GROUPED_H

#include "store/disks/reservation.h"
#include "store/engine.h"

struct file_copy {
        struct mountpath *from, *to;
        const struct obj_key *key;
        const struct record *record; /* at `from`; neighbours with the same pointer share a read */
        bool is_mirror_copy;         /* as record.copy */
        bool is_stored;              /* out: the caller places or removes the file */
        struct content_id id;        /* out */
};
/* Whether a group can copy the data of this record. */
bool mirror__has_small_file(const struct record *r);
/* Makes the files durable. All callers together stay within MEMORY_FILE_GROUPS. */
void mirror__copy_grouped(struct file_copy *copies, unsigned n);

/* A mirrored key whose missing files are written before its lock is taken. */
struct grouped_key {
        struct obj_key key;
        struct reservation space; /* admits the files, as for mirror__arrange() */
        bool is_complete;         /* out: no missing file is left to copy under the lock */
        struct buf text;
        struct record record;
        struct file_copy *copies;
        unsigned ncopies;
};
/* Copies the files of these keys from one disk to their places that lack them. The caller has set `key` and `space`,
 * and must end each key before the arena. */
void mirror__group_keys(struct mp_set *set, struct mountpath *from, struct grouped_key *keys,
                        unsigned n, struct arena *a);
/* Takes the key's file on a disk, if it has the data and the description of r. The caller holds the key's lock.
 * A null key has no files. */
bool mirror__take_grouped(struct grouped_key *k, const struct mountpath *to, const struct record *r,
                          struct content_id *ret_id);
/* Removes the files that were not taken, and returns the space. */
void mirror__end_grouped(struct grouped_key *k);

#endif
