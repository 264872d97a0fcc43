/* store/records/records.h (inside store): the database of one mountpath: ordered keys and values in four families, changed by
 * atomic batches.
 *
 * Two implementers, chosen by the build: rocksdb.c, and mem.c (nothing survives a close; for
 * ThreadSanitizer and unit tests). Both guarantee: a batch is seen whole or not at all; once records_write returned
 * every later get and every later iterator sees it; a synced batch and all before it survive a power cut. Values are
 * checked against the engine's checksums when they are read: ERR_CORRUPT. Threads: all calls from any worker, several
 * at once; an iterator or batch belongs to one thread at a time. Every call may block. */
#ifndef ORLOP_STORE_RECORDS_RECORDS_H
#define ORLOP_STORE_RECORDS_RECORDS_H

#include "base/err.h"
#include "base/str.h"
#include "store/records/blob_reader.h"

enum records_family {
        RECORDS_OBJECTS, /* {bid, name} → record (store/records/record.h) */
        RECORDS_SMALL,   /* {bid, name} → small content (store/records/record.h) */
        RECORDS_UPLOADS, /* uploads and appends in progress; keys begin with the bucket id too, for a bucket's drop */
        RECORDS_META,    /* state of the mountpath: stamp high-water, peers, intents, dropped buckets; keys are text */
        RECORDS_FAMILIES
};

/* What mountpaths share: block cache and background threads. */
struct records_env;
#define RECORDS_CACHE_LEAST ((size_t)24 << 20)
/* `cache_bytes` bounds the cache of blocks of all databases; 0: RECORDS_CACHE_LEAST. */
MUST_CHECK struct err *records_env_new(size_t cache_bytes, struct records_env **ret);
/* Each database that is opened from now on keeps up to so many files open, and at least 256. */
void records_env_set_files(struct records_env *e, unsigned files);
/* Limits the write buffers of all databases to `bytes`; 0 means no limit. Each open database gets an equal part, as if
 * at least `databases` were open, and at least RECORDS_BUFFER_LEAST. Call it before the first database is opened. */
void records_env_set_buffers(struct records_env *e, size_t bytes, unsigned databases);
#define RECORDS_BUFFER_LEAST ((size_t)2 << 20)
/* About how many bytes the write buffers of all databases hold. Does not block. */
size_t records_env_buffered(const struct records_env *e);
/* Bytes that are in it, and in resident records (resident.h). */
size_t records_env_used(const struct records_env *e);
/* Another bound of both, at least that of the start. Resident records may take half of it, and `loan`
 * bytes more. Returns how much of the loan they take. Below RECORDS_CACHE_LEAST, there are none. */
size_t records_env_resize(struct records_env *e, size_t cache_bytes, size_t loan);
/* Ends it; all databases are closed. Null is fine. */
void records_env_free(struct records_env *e);

struct records;
/* Opens or makes the database in `dir` (an absolute path; made if absent). An incomplete tail of the log is what a
 * crash leaves and is dropped; any other damage is ERR_CORRUPT. `create` false: an absent database is NOT_FOUND. */
MUST_CHECK struct err *records_open(struct records_env *e, const char *dir, bool create, struct records **ret);
/* Writes out what is in memory (so that the next open is fast) and closes. Iterators and values are released before.
 * Null is fine. */
void records_close(struct records *r);
/* From now on what the database can not be opened without stands twice on the disk. */
void records_keep_twice(struct records *r);
/* As records_close, but as a crash would leave it: for tests. */
void records_close_abruptly(struct records *r);
/* Lets the engine rescue what it can of a damaged, closed database. *ret_gap: its journal has lost synced changes. */
MUST_CHECK struct err *records_repair(struct records_env *e, const char *dir, bool *ret_gap);
/* Whether reads or checks have met damage that concerns more than one object since it was opened. Does not block. */
bool records_damaged(const struct records *r);
/* CORRUPT: a file of the database is missing or too short, and records_damaged() is now true. IO. */
MUST_CHECK struct err *records_check_files(struct records *r);
/* Whether this directory lacks a database in its subdirectory "records". */
bool records_missing(int parent_fd);

/* ---- changes ---- */
struct records_batch;
/* An empty batch; null when out of memory. */
struct records_batch *records_batch_new(void);
/* Ends it. Null is fine. */
void records_batch_free(struct records_batch *b);
/* Empties it for the next use. */
void records_batch_clear(struct records_batch *b);
/* Adds a change; later ones of the same key win. Key and value are copied. `r` is the database that it will be written
 * to. */
void records_batch_put(struct records_batch *b, struct records *r, enum records_family f, struct str key,
                       struct str value);
/* As records_batch_put with the value in two parts, put together here. */
void records_batch_put2(struct records_batch *b, struct records *r, enum records_family f, struct str key,
                        struct str head, struct str tail);
/* Whether all that was added is in it; false: memory was short, and it must not be written. */
bool records_batch_whole(struct records_batch *b);
/* Removes a key; absent is fine. */
void records_batch_delete(struct records_batch *b, struct records *r, enum records_family f, struct str key);
/* Removes all keys of [from, to). */
void records_batch_delete_range(struct records_batch *b, struct records *r, enum records_family f, struct str from,
                                struct str to);
/* Number of changes in it. */
unsigned records_batch_count(const struct records_batch *b);
/* The size up to which a batch fits the database's write buffer. Larger batches are accepted too. */
size_t records_batch_max(const struct records *r);
/* Applies a batch. sync: returns when it is on stable storage; else it survives the end of the
 * process only. After an error the state of the database on disk is unknown, unless
 * records_go_on(): the caller must not write again. Counts as one call of the fault
 * class "records". */
MUST_CHECK struct err *records_write(struct records *r, struct records_batch *b, bool sync);
/* After an error: whether nothing is left of the batch; and whether others can be written
 * besides. */
bool records_left_nothing(struct records *r);
bool records_go_on(struct records *r);
/* Puts on stable storage what was written without sync. */
MUST_CHECK struct err *records_sync(struct records *r);

/* ---- reading ---- */
struct records_value {
        struct str data; /* lives until records_value_release */
        void *pin;       /* the engine's */
};
/* The value of a key. NOT_FOUND (the static error), CORRUPT, IO. On success the caller releases *ret. Counts as one call of the
 * fault class "get" (the engine's). */
MUST_CHECK struct err *records_get(struct records *r, enum records_family f, struct str key, struct records_value *ret);
/* The same without reading a file. BUSY: the result is not in memory. */
MUST_CHECK struct err *records_get_cached(struct records *r, enum records_family f, struct str key, struct records_value *ret);
/* Gives a value back. A zeroed one is fine. */
void records_value_release(struct records_value *v);

/* The address of a small object's data, if its record is resident (resident.h); else 0. Does not block. */
uint64_t records_blob_address(struct records *r, struct str key);
/* See blob_reader_read(). */
char *records_blob_read(struct records *r, struct str key, const struct blob_read *read);
/* Calls blob_addresses_of_table() for the tables of RECORDS_SMALL, the newest first. Skips what it cannot read. */
void records_blob_addresses(struct records *r, const _Atomic bool *stop, blob_address_fn *fn,
                            void *arg);

struct records_iter;
/* Iterates keys of [lower, upper) in bytewise order; an empty upper means no end. Both are copied. bulk: reads ahead
 * and keeps out of the block cache (whole scans). Positioned before the first key: seek first. The engine's sees one
 * snapshot; the double sees each key as it is when it is reached. */
MUST_CHECK struct err *records_iter_new(struct records *r, enum records_family f, struct str lower, struct str upper,
                                        bool bulk, struct records_iter **ret);
/* Goes to the first key >= this one within the bounds (empty: the first of all). */
void records_iter_seek(struct records_iter *it, struct str key);
/* Goes to the next key. Only when valid. */
void records_iter_next(struct records_iter *it);
/* Whether there is a current key. False at the end or on error: see records_iter_free. */
bool records_iter_valid(const struct records_iter *it);
/* Key and value, valid until the next call on it. */
struct str records_iter_key(const struct records_iter *it);
/* See records_iter_key. */
struct str records_iter_value(const struct records_iter *it);
/* The error that stopped it, if any; it goes on from a new seek only. */
MUST_CHECK struct err *records_iter_error(const struct records_iter *it);
/* Ends it. Null is fine. */
void records_iter_free(struct records_iter *it);

/* ---- upkeep ---- */
/* Reclaims the space of removed keys in [from, to). Slow; background only. */
void records_compact(struct records *r, enum records_family f, struct str from, struct str to);
/* The bytes of a family's files. Larger values of RECORDS_SMALL are stored in blob files. */
struct records_space {
        uint64_t tables, blobs;
        uint64_t garbage; /* the part of `blobs` whose keys a compaction has removed */
};
/* Reads them. */
struct records_space records_space(struct records *r, enum records_family f);
/* About how many bytes the next flush will add to the files. Does not block. */
uint64_t records_unflushed(struct records *r);
/* The same while the first flush after a replay waits for space, and otherwise 0. A compaction would force that flush. */
uint64_t records_postponed(struct records *r);
/* Replaces the oldest blob files by files without garbage, and returns their former size. That is up to `wanted` bytes, or
 * up to `most` for a single file. Slow; background only. */
uint64_t records_rewrite(struct records *r, uint64_t wanted, uint64_t most);
/* Flushes everything, and deletes the journal files that exist now. One thread at a time. */
MUST_CHECK struct err *records_replace_journal(struct records *r);
/* The numbers in the names of a database's files. A newer file has a higher number. */
struct records_ages {
        uint64_t oldest_table, oldest_blob; /* UINT64_MAX: there is none */
        uint64_t newest;
};
/* Reads the numbers from the directory, so a replaced file counts until it is deleted. */
MUST_CHECK struct err *records_ages(struct records *r, struct records_ages *ret);
/* Rewrites all tables of a family without the deleted keys. Slow; background only. */
MUST_CHECK struct err *records_compact_all(struct records *r, enum records_family f);
/* Before a close: makes running and later calls of records_compact() and records_rewrite() return early. */
void records_stop_compacting(struct records *r);
/* To be called every few seconds by one thread: seals the journal, and creates and drops resident records.
 * The first flush after a replay waits for this call. */
void records_tend(struct records *r);
/* To be called while nothing is written: what gathered in memory is written out, if that is more than a few MiB, so that
 * the memory is free and the next open is fast. Does not wait for it. */
void records_rest(struct records *r);
/* Lets about so many bytes at most wait to be written out: a small disk has no room for more. */
void records_bound(struct records *r, uint64_t bytes);
/* About how many keys a family has. */
uint64_t records_estimate(struct records *r, enum records_family f);

#define AUTO_RECORDS_VALUE __attribute__((cleanup(records_value_release)))

#endif
