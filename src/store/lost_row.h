/* store/lost_row.h (inside store): the rows of lost.h. mirror/mend.c adds them, and lost.c reads them. */
#ifndef ORLOP_STORE_LOST_ROW_H
#define ORLOP_STORE_LOST_ROW_H

#include "store/chunk/disks.h"
#include "store/commit/commit.h"
#include "store/disks/reads.h"

#define LOST_PREFIX "lost/"
#define LOST_PREFIX_END "lost0"
#define LOST_PREFIX_SIZE (sizeof(LOST_PREFIX) - 1)
#define LOST_KEY_MAX (LOST_PREFIX_SIZE + RECORD_KEY_MAX + 1)

static inline struct str lost_row_bound(uint64_t bid, struct str name,
                                        char out[static LOST_KEY_MAX])
{
        memcpy(out, LOST_PREFIX, sizeof(LOST_PREFIX));
        return (struct str){ out, LOST_PREFIX_SIZE +
                                          record_key_bound(bid, name, out + LOST_PREFIX_SIZE).n };
}

/* The key stays the same when the version becomes noncurrent. */
static inline struct str lost_row_key(const struct obj_key *key, const struct record *r,
                                      char out[static LOST_KEY_MAX])
{
        char name[OBJECT_KEY_MAX];
        return lost_row_bound(
                key->bid, object_version_key(object_name_of(key->name), record_born(r), name), out);
}

static inline bool lost_lacks_chunks(struct mountpath *mp, const struct record *r)
{
        return record_is_spread(r) && chunks_are_lacking(mp, r->chunks);
}

/* It also changes when a disk with some of the chunks returns. */
static inline uint64_t lost_data_hash(struct mountpath *mp, const struct record *r)
{
        return r->where == RECORD_CHUNKS
                       ? hash_xxh64(r->chunks.p, r->chunks.n, lost_lacks_chunks(mp, r))
                       : r->id.hi ^ r->id.lo;
}

/* A row's value is that hash. A provisional note has one more byte. */
static inline bool lost_note_is_provisional(struct str note)
{
        return note.n > sizeof(uint64_t);
}

static inline bool lost_row_describes(struct mountpath *mp, struct str note, const struct record *r)
{
        uint64_t hash = lost_data_hash(mp, r);
        return record_alive(r) && str_starts(note, (struct str){ (char *)&hash, sizeof(hash) });
}

/* A null value deletes the row. */
static inline void lost_row_write(struct mountpath *mp, struct str key, struct str value)
{
        const struct commit_row row = { RECORDS_META, key, value, value.p == NULL };
        if (atomic_load(&mp->state) == MOUNTPATH_ACTIVE)
                log_err(LOG_WARN, LOG_FOLDER, store__commit_rows(mp, &row, 1, true),
                        "%s: update the list of lost objects", mp->path);
}

enum lost_note { NOTE_NONE, NOTE_PROVISIONAL, NOTE_FINAL };

static inline enum lost_note lost_note_of(struct mountpath *mp, struct str row,
                                          const struct record *r)
{
        AUTO_RECORDS_VALUE struct records_value v = { STR_NONE, NULL };
        AUTO_ERR struct err *e = disk_get(mp, RECORDS_META, row, &v);
        if (e || !lost_row_describes(mp, v.data, r))
                return NOTE_NONE;
        return lost_note_is_provisional(v.data) ? NOTE_PROVISIONAL : NOTE_FINAL;
}

#endif
