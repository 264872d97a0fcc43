/* store/chunk/joined.h (inside store): data files that are about to become the chunks of one record. They are newly
 * written, or hard links to the files of other records. `home` is the record's disk, which the caller holds, and `key`
 * is the record's key. Owned by one worker at a time. */
#ifndef ORLOP_STORE_CHUNK_JOINED_H
#define ORLOP_STORE_CHUNK_JOINED_H

#include "store/chunk/plan.h"
#include "store/disks/reservation.h"
#include "store/engine.h"

/* All zero is empty. The files are in flight. */
struct joined {
        struct buf chunks; /* as in a record */
        unsigned n;
        uint64_t max_size;
        bool spreads;              /* set by the caller: further chunks may be guests */
        bool syncs;                /* set by the caller: linked files may not be synced yet */
        struct reservation *space; /* set by the caller: admits the new files */
        struct content_id last;    /* of the list */
        uint64_t held[STORE_MOUNTPATHS_MAX / 64]; /* see joined_holds() */
        uint64_t *bytes; /* on each disk, by index; null while it is empty */
};
/* Whether it has entered the disk with this index. */
static inline bool joined_holds(const struct joined *j, unsigned index)
{
        return j->held[index / 64] >> index % 64 & 1;
}
/* Where the bytes of a chunk come from if it cannot be linked. */
struct chunk_source {
        struct err *(*read)(void *arg, uint64_t offset, void *p, size_t n);
        void *arg;
        uint64_t offset; /* of the chunk */
};

/* Reserves the space of a repair for all chunks of the plan, on the disks that joined_choose() would choose. */
MUST_CHECK struct err *joined_reserve(struct reservation *space, struct mountpath *home,
                                      const struct chunk_plan *plan);
/* Chooses and holds the disk for the next chunk: the one with the least of this object for its weight. Equal disks take
 * turns, beginning `turn` disks after home. Disks with reserved space come first. Returns home if no disk has room. */
struct mountpath *joined_choose(struct joined *j, struct mountpath *home, uint64_t size,
                                unsigned turn);
/* The disk of one of its files. */
struct mountpath *joined_disk(const struct joined *j, struct mountpath *home, struct content_id id);
/* Creates the file for the next chunk on a chosen disk. */
MUST_CHECK struct err *joined_create(struct mountpath *home, struct mountpath *disk, uint64_t size,
                                     struct content_writer **ret);
/* Lists a file, which it removes on an error. A guest in first place gets an empty chunk before it. */
MUST_CHECK struct err *joined_append(struct joined *j, struct mountpath *home,
                                     const struct obj_key *key, struct record_chunk chunk);
/* Whether the record may have a file on `at`. */
bool joined_may_link(const struct joined *j, const struct mountpath *home,
                     const struct mountpath *at);
/* Adds a hard link to a file on `at`, which is held or null. If that is not possible, it copies the bytes from `source`,
 * or returns UNSUPPORTED without one. An empty chunk is left out. */
MUST_CHECK struct err *joined_add(struct joined *j, struct mountpath *home,
                                  const struct obj_key *key, struct mountpath *at,
                                  struct record_chunk chunk, const struct chunk_source *source);
/* Makes the names of the files durable. Their data is already. */
MUST_CHECK struct err *joined_sync(const struct joined *j, struct mountpath *home);
/* The first file, which gets the description of the record. */
struct content_id joined_first(const struct joined *j);
/* Makes a record refer to the files. It borrows the list. */
void joined_name(const struct joined *j, struct record *r);
/* Empties it. The files are removed unless a record refers to them, or may do so after an I/O error. */
void joined_end(struct joined *j, struct mountpath *home, bool used);

#endif
