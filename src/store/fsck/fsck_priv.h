/* store/fsck/fsck_priv.h: what the phases of fsck share. */
#ifndef ORLOP_STORE_FSCK_FSCK_PRIV_H
#define ORLOP_STORE_FSCK_FSCK_PRIV_H

#include "store/fsck/fsck.h"
#include "store/content/id_set.h"
#include "store/records/tables.h"
#include "store/upload/upload.h"

#define FSCK_REFUSED "This disk was not changed. Replace it if all buckets are replicated, or add --accept-loss"

struct fsck;
/* One mountpath under examination. */
struct fsck_disk {
        struct fsck *fsck;
        const char *path;
        char records_dir[600];
        int orlop_fd;
        struct mountpath_identity identity;
        struct records *records;      /* null: can not be opened */
        struct content_dir *contents;
        int quarantine_fd;            /* -1 until something is put there */
        struct id_set named;          /* contents that records, uploads and appends name */
        bool lossy; /* records are missing or could not be read: what nobody names may still be somebody's */
        enum mountpath_lacks lacks;   /* as noted on the disk */
        bool rebuilds;                /* by the mode, or because the repair of the database lost records */
        bool lacked, lost_rows;       /* records were lost before this run; by its repair of the database */
        bool journal_gap;             /* the journal has lost acknowledged changes */
        bool lacks_table;             /* a table file of the database is missing */
        struct records *original;     /* during such a repair: the damaged database, if it opens */
        struct buf rows, changed;     /* damage.c: the intact rows of damaged blocks; all keys that they seem to have */
        uint64_t uncertain;           /* records that such a block may have replaced */
        uint64_t stranded, stranded_bytes; /* see stranded.c */
        bool unread;                  /* there is a content that may be an object, and the disk does not give it */
        bool fresh;                   /* the records were begun anew or repaired by the engine */
        uint64_t salvaged;            /* small contents that came back from the engine's files */
        uint64_t max_hlc;             /* largest stamp seen */
};
struct fsck {
        enum fsck_mode mode;
        void (*say)(void *arg, bool progress, const char *line);
        void *arg;
        struct records_env *env;
        struct fsck_disk *disk;
        unsigned n;
        struct fsck_report report;
        uint64_t bytes_read;
        int64_t said_ns; /* when progress was last told */
};

/* ---- fsck.c ---- */

/* A finding: one line. */
void fsck_say(struct fsck *f, const char *fmt, ...) PRINTF_LIKE(2, 3);
/* A finding that ends in an error's text; frees it. */
void fsck_say_err(struct fsck *f, struct err *e, const char *fmt, ...) PRINTF_LIKE(3, 4);
/* One line of progress a second at most. */
void fsck_progress(struct fsck *f, const struct fsck_disk *d);
/* A name of 1,024 bytes for people: what is not printable as \xNN, cut at 200. */
const char *fsck_name(struct str name, char buf[static 256]);
/* Whether an error is about this content or record only, so that fsck says it and goes on. */
bool fsck_is_finding(const struct err *e);
/* records_get; after an error of the disk once more, since a repair takes away what can not be read, and not for an error that passes. */
MUST_CHECK struct err *fsck_get(struct records *r, enum records_family family, struct str key, struct records_value *ret);

/* When a small content was written: its id says so. */
static inline struct stamp fsck_small_stamp(struct content_id id)
{
        return (struct stamp){ id.hi, (uint32_t)id.lo };
}

/* ---- records.c ---- */

/* Every record decoded, every content opened and read. */
MUST_CHECK struct err *fsck_records(struct fsck_disk *d);
/* Small contents without a record. */
MUST_CHECK struct err *fsck_small(struct fsck_disk *d);
/* Uploads and appends. */
MUST_CHECK struct err *fsck_uploads(struct fsck_disk *d);
/* Names once more what records, uploads and appends name, without reading contents: after rebuilding. */
MUST_CHECK struct err *fsck_name_contents(struct fsck_disk *d);
/* The disk with a file of d's records. Null: it is a guest on a disk that was not given. */
struct fsck_disk *fsck_disk_of(struct fsck_disk *d, struct content_id id);
/* Says so if an object has such guests. They are neither checked nor taken for lost. */
void fsck_say_unchecked(struct fsck_disk *d, struct str key, const struct record *r);
/* Reads and checks a content file of this size. */
MUST_CHECK struct err *fsck_read_content(struct fsck_disk *d, struct content_id id, uint64_t size);
/* Keys that several mountpaths have. */
MUST_CHECK struct err *fsck_duplicates(struct fsck *f);

/* ---- contents.c ---- */

/* Contents that nothing names: garbage, or, when rebuilding, the objects that they describe. */
MUST_CHECK struct err *fsck_orphans(struct fsck_disk *d);
/* Whether a record with this key on any mountpath is as new as this stamp. */
MUST_CHECK struct err *fsck_is_superseded(const struct fsck *f, struct str key, struct stamp stamp, bool *ret);

/* ---- damage.c ---- */

/* tables_salvage() on a copy of the database. Collects the rows of damaged blocks. */
MUST_CHECK struct err *fsck_salvage_tables(struct fsck_disk *d, const char *dir, struct tables_salvage *ret);
/* If rows are lost, starts a rebuild and opens d->original. `rejected` is the directory of the tables that RocksDB's repair
 * could not read. PRECONDITION: the affected keys are unknown, and the loss was not accepted. */
MUST_CHECK struct err *fsck_assess_damage(struct fsck_disk *d, const char *rejected, struct tables_salvage *s);
/* Whether the damaged database knows that this key has no inline data. */
bool fsck_was_deleted(struct fsck_disk *d, struct str key);
/* Whether a record from an intact block must be left out. Reports and counts the uncertain cases. */
bool fsck_is_outdated(struct fsck_disk *d, struct str key, struct str value);
/* PRECONDITION if the repaired database, d->records, lacks changes, and the loss was not accepted. */
MUST_CHECK struct err *fsck_refuse_loss(struct fsck_disk *d);
/* Calls fn for each intact row of the damaged blocks. */
MUST_CHECK struct err *fsck_each_salvaged(struct fsck_disk *d, struct err *(*fn)(void *d, struct str key, struct str value));
/* Stores such a row, if it is the newest record of its key. */
MUST_CHECK struct err *fsck_restore_record(void *disk, struct str key, struct str value);

/* ---- stranded.c ---- */

/* Handles inline data whose record may have been lost. *ret_stays: its row must not be removed. */
MUST_CHECK struct err *fsck_stranded(struct fsck_disk *d, const struct obj_key *k, struct str key, struct str value,
                                     bool *ret_stays);
/* PRECONDITION if a rebuild has met such data, and the loss was not accepted. */
MUST_CHECK struct err *fsck_refuse_stranded(const struct fsck *f);

/* ---- versions.c ---- */

/* After rebuilding: has every name with older versions have a current one. */
MUST_CHECK struct err *fsck_versions(struct fsck_disk *d);

/* ---- held.c ---- */

/* Compares what is noted of each bucket with its records; where fsck may change something, has the next start count them. */
MUST_CHECK struct err *fsck_held(struct fsck_disk *d);

/* ---- repair.c ---- */

/* Has d->quarantine_fd open. */
MUST_CHECK struct err *fsck_open_quarantine(struct fsck_disk *d);
/* Records are lacking from now on: noted before anything is taken away, so that whoever comes later, after whatever end of
 * this run, does not take their contents for garbage. */
MUST_CHECK struct err *fsck_note_loss(struct fsck_disk *d);
/* Has the node compare its records with those of other targets, as after store_doubt(). */
MUST_CHECK struct err *fsck_note_doubt(struct fsck_disk *d);
/* Copies a row into quarantine/ and removes it. */
MUST_CHECK struct err *fsck_quarantine_row(struct fsck_disk *d, enum records_family family, struct str key,
                                           struct str value);
/* Moves a content into quarantine/. */
MUST_CHECK struct err *fsck_quarantine_content(struct fsck_disk *d, struct content_id id);
/* All of these changes or none, synced. */
MUST_CHECK struct err *fsck_write_rows(struct fsck_disk *d, const struct commit_row *rows, unsigned n);
/* Puts one row, synced. */
MUST_CHECK struct err *fsck_put_row(struct fsck_disk *d, enum records_family family, struct str key, struct str value);
/* The same without waiting for the disk: records_sync follows. */
MUST_CHECK struct err *fsck_put_row_unsynced(struct fsck_disk *d, enum records_family family, struct str key,
                                             struct str value);

/* ---- engine.c ---- */

/* Opens the records; when the engine can not open or read them: says so, and, as far as the mode allows, sets a copy
 * aside and lets the engine repair them, or begins them anew. d->records stays null when nothing helped. */
MUST_CHECK struct err *fsck_open_records(struct fsck_disk *d);

#endif
