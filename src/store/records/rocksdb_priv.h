/* store/records/rocksdb_priv.h (inside records): an open database, for the files rocksdb*.c.
 * No other source includes RocksDB's header. */
#ifndef ORLOP_STORE_RECORDS_ROCKSDB_PRIV_H
#define ORLOP_STORE_RECORDS_ROCKSDB_PRIV_H

#include <rocksdb/c.h>

#include "store/records/gaps.h"
#include "store/records/resident.h"

#define MIB ((size_t)1 << 20)
#define BLOB_FILE_MAX (128 * MIB)
#define BAD_READS_MAX 3u /* so many make records_damaged() true */

struct records {
        struct records_env *env;
        rocksdb_t *db;
        rocksdb_column_family_handle_t *cf[RECORDS_FAMILIES];
        rocksdb_options_t *options
                [RECORDS_FAMILIES]; /* the database's are those of RECORDS_META, the default family */
        rocksdb_readoptions_t *read, *read_cached;
        rocksdb_writeoptions_t *write;
        struct resident resident;
        struct gaps object_gaps, upload_gaps;
        size_t resident_bytes; /* as the env knows them */
        bool gap;              /* see records_repair() */
        _Atomic bool twice;    /* records_keep_twice() */
        _Atomic unsigned ranges
                [RECORDS_FAMILIES]; /* 0: the family has no range deletion; raised under write_lock */
        _Atomic unsigned bad_reads; /* see records__read_error() */
        _Atomic uint64_t unflushed; /* bytes */
        struct thread *flusher;
        struct mutex write_lock; /* RANK_LEAF: what follows */
        struct cond wake, room;  /* the flusher has work; it has done it */
        struct journal *journal;
        uint64_t journal_id;
        bool refuses; /* the database takes nothing any more */
        bool apart; /* a batch is in the journal and not in the database: no number may be noted any more */
        bool want_flush, want_copy, stop;
        size_t buffered; /* bytes in the memtables */
        size_t flushing; /* the part of `buffered` that the running flush writes out */
        size_t excess; /* the part of `buffered` that a replay could not flush; it delays no write */
        unsigned excess_files; /* the same for the journal's files */
        /* After a replay, until records_tend() finds the space for a flush or somebody waits for one. */
        bool postpones_flush;
        enum err_code flush_error; /* of the last try */
        struct blob_reader *blobs;
        char dir[600];
};

/* False if no table of the family has a range deletion. */
bool records__may_have_ranges(const struct records *r, enum records_family f);
/* Waits for the flush that is running or wanted, even if it was postponed. It may return early. */
void records__await_flush_locked(struct records *r);
/* Turns RocksDB's text into an error, frees the text, and counts damage for records_damaged(). */
MUST_CHECK struct err *records__read_error(struct records *r, enum records_family f, char *text,
                                           const char *doing);

#endif
