/* store/records/rocksdb.c: records.h on RocksDB's C interface (7.8 and 9.x). rocksdb_iter.c has the iterators,
 * rocksdb_compact.c frees space, and rocksdb_files.c checks the files.
 *
 * A batch goes to our journal first (journal.h, docs/design/store.md), then to RocksDB, whose own log is off. A
 * thread has RocksDB write out its memtables whenever the journal takes another file, and notes in the family "default"
 * up to which record they hold everything; what is above that number is replayed at the next open. Replaying what is
 * held already does no harm: a key ends as its last record says.
 *
 * Memory: each database has its own part of the write buffers (buffer_part()), and so never waits for another disk.
 *
 * What the options are for: little memory when idle (memtables grow as they fill, one bounded block cache for all
 * mountpaths), and checksums on every read. After a failed write nothing is written any more; the commit thread above
 * sees to that too. */
#include "store/records/records.h"

#include <endian.h>
#include <errno.h>
#include <libgen.h>
#include <linux/magic.h>
#include <stdatomic.h>
#include <sys/statfs.h>
#include <unistd.h>
#include <stdio.h>

#define LOG_FOLDER "store"
#include "base/hash.h"
#include "base/log.h"
#include "os/clock.h"
#include "os/fault.h"
#include "os/file.h"
#include "os/random.h"
#include "os/thread.h"
#include "store/records/blobs.h"
#include "store/records/journal.h"
#include "store/records/manifest.h"
#include "store/records/rocksdb_priv.h"
#include "store/records/tables.h"

#define FILES_LEAST 256u
#define BLOB_FILES_PART 4u /* of a database's descriptors, for its blob reader */
#define REST_LEAST (2 * MIB)
#define BUFFER_MOST (256 * MIB) /* with so much, only the journal's files decide when to flush */
#define ENTRY_OVERHEAD 32u      /* of a memtable: the sequence number and the skip list's node */
#define REPLAY_SPARE (4 * MIB)  /* of free space, which a replay leaves for the rest of the start */
#define EXCESS_FILES_MOST 32u   /* half of the files that a journal can have */

struct records_env {
        rocksdb_env_t *env;
        rocksdb_cache_t *cache;
        unsigned files; /* that each database keeps open */
        _Atomic int databases; /* open ones */
        _Atomic size_t resident_room, resident_bytes; /* of all of them */
        size_t buffer_bytes; /* see records_env_set_buffers() */
        unsigned buffer_parts;
        _Atomic size_t buffered;
};
struct records_batch {
        rocksdb_writebatch_t *b;
        struct journal_record record; /* the same changes, for the journal */
        struct resident_changes changes;
        unsigned ranges; /* a bit for each family with a range deletion */
        size_t keep;     /* a larger batch frees its memory when it is cleared */
};

static const char *const family_names[RECORDS_FAMILIES] = {
        [RECORDS_OBJECTS] = "objects",
        [RECORDS_SMALL] = "small",
        [RECORDS_UPLOADS] = "uploads",
        [RECORDS_META] = "default",
};

/* Debian builds RocksDB for processors without a CRC instruction: its table-driven CRC32C took a sixth of a small
 * write's time (docs/design/store.md). The library calls its function through the dynamic symbol table,
 * so this one, of the same name, type and result, takes its place. A RocksDB without that symbol uses its own. */
uint32_t records__crc32c_extend(uint32_t crc, const char *p, size_t n) __asm__("_ZN7rocksdb6crc32c6ExtendEjPKcm");
uint32_t records__crc32c_extend(uint32_t crc, const char *p, size_t n)
{
        return hash_crc32c(crc, p, n);
}

/* RocksDB reports by text alone; its first words are its status. */
static struct err *engine_error(char *text, const char *dir, const char *doing)
{
        struct str s = str_of(text);
        enum err_code code = ERR_IO;
        if (str_starts(s, STR("Corruption")))
                code = ERR_CORRUPT;
        else if (str_find_str(s, STR("No space left")) >= 0 || str_find_str(s, STR("Disk quota")) >= 0)
                code = ERR_NO_SPACE;
        else if (str_find_str(s, STR("lock ")) >= 0 && str_starts(s, STR("IO error")))
                code = ERR_IN_USE;
        else if (str_find_str(s, STR("create_if_missing is false")) >= 0)
                code = ERR_NOT_FOUND;
        struct err *e = err_new(code, "%s %s: %s", doing, dir, text);
        rocksdb_free(text);
        return e;
}

/* Damage to the data of a small object concerns only that object. A lack of descriptors is no damage. */
struct err *records__read_error(struct records *r, enum records_family f, char *text, const char *doing)
{
        if (strstr(text, "No such file") || (f != RECORDS_SMALL && str_starts(str_of(text), STR("Corruption"))))
                atomic_store(&r->bad_reads, BAD_READS_MAX);
        else if (f != RECORDS_SMALL && strstr(text, strerror_r(EIO, (char[64]){ 0 }, 64)))
                atomic_fetch_add(&r->bad_reads, 1);
        bool lacks_files = strstr(text, "Too many open files") != NULL;
        struct err *e = engine_error(text, r->dir, doing);
        return lacks_files ? err_recode(e, ERR_OVERLOAD, "no file descriptor is free") : e;
}

bool records_damaged(const struct records *r)
{
        return atomic_load(&r->bad_reads) >= BAD_READS_MAX;
}

bool records_missing(int parent_fd)
{
        return faccessat(parent_fd, "records/CURRENT", F_OK, 0) != 0 && errno == ENOENT;
}

struct err *records_env_new(size_t cache_bytes, struct records_env **ret)
{
        AUTO_FREE struct records_env *e = calloc(1, sizeof *e);
        if (!e)
                return err_static(ERR_NO_MEMORY);
        e->env = rocksdb_create_default_env();
        e->cache = rocksdb_cache_create_lru(cache_bytes ? cache_bytes : RECORDS_CACHE_LEAST);
        *ret = e;
        e = NULL;
        return NULL;
}

/* All databases share the engine's threads, and each has at most one flush, one removal of files and one compaction at a
 * time: with so many threads a disk that hangs keeps none from the others. */
static void count_database(struct records_env *e, int by)
{
        int n = MAX(atomic_fetch_add(&e->databases, by) + by, 1);
        rocksdb_env_set_background_threads(e->env, n);
        rocksdb_env_set_high_priority_background_threads(e->env, 2 * n);
}

void records_env_set_files(struct records_env *e, unsigned files)
{
        e->files = files;
}

void records_env_set_buffers(struct records_env *e, size_t bytes, unsigned databases)
{
        ASSERT(e->databases == 0);
        e->buffer_bytes = bytes;
        e->buffer_parts = databases;
}

size_t records_env_buffered(const struct records_env *e)
{
        return e->buffered;
}

/* The write buffer of one database. A flush begins when the memtables hold half of it, and writers wait at three
 * quarters. The last quarter is for the batch in progress, which exists twice. */
static size_t buffer_part(const struct records_env *e)
{
        size_t parts = MAX(MAX((unsigned)e->databases, e->buffer_parts), 1u);
        size_t part = e->buffer_bytes > 0 ? e->buffer_bytes / parts : BUFFER_MOST;
        return MIN(MAX(part, RECORDS_BUFFER_LEAST), BUFFER_MOST);
}

size_t records_batch_max(const struct records *r)
{
        return buffer_part(r->env) / 8;
}

static void add_buffered(struct records *r, size_t bytes, rocksdb_writebatch_t *b)
{
        bytes += ENTRY_OVERHEAD * (size_t)rocksdb_writebatch_count(b);
        r->buffered += bytes;
        r->env->buffered += bytes;
}

static void drop_buffered(struct records *r, size_t bytes)
{
        ASSERT(bytes <= r->buffered);
        r->buffered -= bytes;
        r->env->buffered -= bytes;
        r->excess = 0;
}

static void flush_if_due_locked(struct records *r)
{
        if (r->buffered - MAX(r->flushing, r->excess) < buffer_part(r->env) / 2)
                return;
        r->want_flush = true;
        cond_signal(&r->wake);
}

size_t records_env_used(const struct records_env *e)
{
        return rocksdb_cache_get_usage(e->cache) + e->resident_bytes;
}

size_t records_env_resize(struct records_env *e, size_t cache_bytes, size_t loan)
{
        size_t both = MAX(cache_bytes, RECORDS_CACHE_LEAST), resident = e->resident_bytes;
        size_t of_blocks = MIN(both / 2, resident);
        e->resident_room = cache_bytes >= RECORDS_CACHE_LEAST ? cache_bytes / 2 + loan : 0;
        rocksdb_cache_set_capacity(e->cache, both - of_blocks);
        return MIN(resident - of_blocks, loan);
}

void records_env_free(struct records_env *e)
{
        if (!e)
                return;
        rocksdb_cache_destroy(e->cache);
        rocksdb_env_destroy(e->env);
        free(e);
}

static void set_tables(rocksdb_options_t *o, const struct records_env *e)
{
        rocksdb_block_based_table_options_t *t = rocksdb_block_based_options_create();
        rocksdb_block_based_options_set_block_cache(t, e->cache);
        rocksdb_block_based_options_set_block_size(t, 16 * 1024);
        rocksdb_block_based_options_set_filter_policy(t, rocksdb_filterpolicy_create_bloom_full(10));
        /* Filters and indexes lie in the cache too, so that their memory is bounded; and in pieces: in one, that of a large table has no room
         * in a shard of the cache, and is read again for each record. */
        rocksdb_block_based_options_set_cache_index_and_filter_blocks(t, 1);
        rocksdb_block_based_options_set_index_type(t, rocksdb_block_based_table_index_type_two_level_index_search);
        rocksdb_block_based_options_set_partition_filters(t, 1);
        rocksdb_block_based_options_set_pin_l0_filter_and_index_blocks_in_cache(t, 1);
        rocksdb_block_based_options_set_format_version(t, 5);
        rocksdb_options_set_block_based_table_factory(o, t);
        rocksdb_block_based_options_destroy(t);
}

static rocksdb_options_t *family_options(const struct records_env *e, enum records_family f)
{
        rocksdb_options_t *o = rocksdb_options_create();
        set_tables(o, e);
        rocksdb_options_set_compression(o, rocksdb_no_compression);
        rocksdb_options_set_max_write_buffer_number(o, 3);
        /* A memtable takes its Bloom filter and its first block at once, so both shrink with the write buffer. */
        double filter = MIN((double)buffer_part(e) / (double)(16 * MIB), 1.0);
        if (buffer_part(e) < 16 * MIB)
                rocksdb_options_set_arena_block_size(o, MIB / 8);
        rocksdb_options_set_level_compaction_dynamic_level_bytes(o, 1);
        switch (f) {
        case RECORDS_OBJECTS:
                rocksdb_options_set_write_buffer_size(o, 16 * MIB);
                rocksdb_options_set_memtable_prefix_bloom_size_ratio(o, 0.02 * filter);
                rocksdb_options_set_memtable_whole_key_filtering(
                        o, 1); /* most puts look for an old record that does not exist */
                break;
        case RECORDS_SMALL:
                rocksdb_options_set_write_buffer_size(o, 40 * MIB); /* the journal's files end before it is full */
                rocksdb_options_set_memtable_prefix_bloom_size_ratio(o, 0.002 * filter);
                rocksdb_options_set_memtable_whole_key_filtering(o, 1); /* most reads are for older objects */
                rocksdb_options_set_optimize_filters_for_hits(o, 1); /* what is asked for has a record */
                rocksdb_options_set_enable_blob_files(o, 1); /* compactions move keys, not contents */
                rocksdb_options_set_min_blob_size(o, BLOB_MIN);
                rocksdb_options_set_blob_file_size(o, BLOB_FILE_MAX);
                rocksdb_options_set_blob_compression_type(o, rocksdb_no_compression);
                rocksdb_options_set_enable_blob_gc(o, 0); /* see records_rewrite() */
                rocksdb_options_set_blob_compaction_readahead_size(o, MIB / 4);
                rocksdb_options_set_level0_file_num_compaction_trigger(o, 8); /* tables of keys alone are small */
                break;
        default:
                rocksdb_options_set_write_buffer_size(o, 4 * MIB);
                break;
        }
        return o;
}

/* The directory itself may not exist yet. */
static bool is_on_btrfs(const char *dir)
{
        AUTO_FREE char *copy = strdup(dir);
        struct statfs fs;
        return copy && statfs(dirname(copy), &fs) == 0 && (uint32_t)fs.f_type == BTRFS_SUPER_MAGIC;
}

static struct err *database_options(struct records *r, const struct records_env *e, bool create)
{
        /* What is not written out is in the journal. This option has no call of its own in C. */
        rocksdb_options_t *base = r->options[RECORDS_META], *o = rocksdb_options_create();
        char *text = NULL;
        bool btrfs = is_on_btrfs(r->dir); /* it does not free unused preallocated space */
        rocksdb_get_options_from_string(base, btrfs ? "avoid_flush_during_shutdown=true;allow_fallocate=false" : "avoid_flush_during_shutdown=true",
                                        o, &text);
        if (text) {
                rocksdb_options_destroy(o);
                return engine_error(text, r->dir, "options of");
        }
        rocksdb_options_destroy(base);
        r->options[RECORDS_META] = o;
        rocksdb_options_set_env(o, e->env);
        rocksdb_options_set_create_if_missing(o, create);
        rocksdb_options_set_create_missing_column_families(o, 1);
        rocksdb_options_set_paranoid_checks(o, 1);
        rocksdb_options_set_wal_recovery_mode(o, rocksdb_absolute_consistency_recovery); /* there is nothing in it */
        rocksdb_options_set_max_open_files(o, (int)MAX(e->files - e->files / BLOB_FILES_PART, FILES_LEAST));
        rocksdb_options_set_table_cache_numshardbits(o, 1); /* of 64 shards some overflow early */
        rocksdb_options_set_max_file_opening_threads(o, 2);           /* a start opens few of them: 16 threads for each family would have nothing to do */
        rocksdb_options_set_manifest_preallocation_size(o, MIB / 16); /* it lists some hundred files, and is written anew at each start: not 4 MiB */
        rocksdb_options_set_max_manifest_file_size(o, MANIFEST_RENEW_AT);
        rocksdb_options_set_max_background_jobs(o, 2);
        rocksdb_options_set_max_subcompactions(o, 1);
        rocksdb_options_compaction_readahead_size(o, MIB / 4);
        rocksdb_options_set_bytes_per_sync(o, MIB);
        rocksdb_options_set_writable_file_max_buffer_size(o, MIN(buffer_part(e) / 16, MIB));
        rocksdb_options_set_skip_stats_update_on_db_open(o, 1);
        rocksdb_options_set_avoid_unnecessary_blocking_io(o, 1);
        rocksdb_options_set_stats_dump_period_sec(o, 0);
        rocksdb_options_set_stats_persist_period_sec(o, 0);
        /* Fatal ones alone: the log lies on the same disk, and where that has failed, Debian's build ends the process by an
         * assertion at the second line that can not be written. What fails is returned to us anyway. */
        rocksdb_options_set_info_log_level(o, 4);
        rocksdb_options_set_keep_log_file_num(o, 2);
        rocksdb_options_set_max_log_file_size(o, MIB);
        return NULL;
}

static void free_records(struct records *r)
{
        for (int f = 0; f < RECORDS_FAMILIES; f++)
                if (r->options[f])
                        rocksdb_options_destroy(r->options[f]);
        if (r->read)
                rocksdb_readoptions_destroy(r->read);
        if (r->read_cached)
                rocksdb_readoptions_destroy(r->read_cached);
        if (r->write)
                rocksdb_writeoptions_destroy(r->write);
        journal_close(r->journal);
        blob_reader_free(r->blobs);
        gaps_fini(&r->object_gaps);
        gaps_fini(&r->upload_gaps);
        drop_buffered(r, r->buffered);
        count_database(r->env, -1);
        cond_fini(&r->wake);
        cond_fini(&r->room);
        mutex_fini(&r->write_lock);
        free(r);
}

static struct err *new_records(struct records_env *e, const char *dir, bool create, struct records **ret)
{
        struct records *r = calloc(1, sizeof *r);
        if (!r)
                return err_static(ERR_NO_MEMORY);
        r->env = e;
        count_database(e, 1);
        mutex_init(&r->write_lock, "records", RANK_LEAF);
        r->resident = (struct resident){ .records = r, .writers = &r->write_lock };
        cond_init(&r->wake);
        cond_init(&r->room);
        for (int f = 0; f < RECORDS_FAMILIES; f++)
                r->options[f] = family_options(e, (enum records_family)f);
        r->read = rocksdb_readoptions_create();
        r->read_cached = rocksdb_readoptions_create();
        rocksdb_readoptions_set_read_tier(r->read_cached, 1); /* kBlockCacheTier */
        r->write = rocksdb_writeoptions_create();
        rocksdb_writeoptions_disable_WAL(r->write, 1);
        struct err *err = NULL;
        if (!str_copy(r->dir, sizeof r->dir, str_of(dir)))
                err = err_new(ERR_INVALID, "path too long: %s", dir);
        if (!err)
                err = database_options(r, e, create);
        if (err) {
                free_records(r);
                return err;
        }
        *ret = r;
        return NULL;
}

/* ---- the journal ---- */

#define PLACE_KEY STR("journal")
enum { PLACE_SIZE = 16 };

/* Reads the row of the family "default" that knows the journal: id, and the number up to which everything is held. */
static struct err *get_place(struct records *r, struct journal_place *ret)
{
        AUTO_RECORDS_VALUE struct records_value v = { STR_NONE, NULL };
        TRY(records_get(r, RECORDS_META, PLACE_KEY, &v));
        if (v.data.n != PLACE_SIZE)
                return err_new(ERR_CORRUPT, "metadata database of %s: the journal position", r->dir);
        struct buf_reader b = buf_reader_of(v.data);
        ret->id = buf_get_u64(&b);
        ret->flushed = buf_get_u64(&b);
        return NULL;
}

/* The row does not go through the journal: it tells what is held without it. */
static struct err *put_place(struct records *r, uint64_t flushed)
{
        /* No allocation, because a flush that fails can take the disk out of service. */
        const uint64_t place[] = { htole64(r->journal_id), htole64(flushed) };
        char *text = NULL;
        rocksdb_put_cf(r->db, r->write, r->cf[RECORDS_META], PLACE_KEY.p, PLACE_KEY.n,
                       (const char *)place, PLACE_SIZE, &text);
        return text ? engine_error(text, r->dir, "write the metadata database of") : NULL;
}

static struct err *flush_family(struct records *r, enum records_family f)
{
        rocksdb_flushoptions_t *o = rocksdb_flushoptions_create();
        char *text = NULL;
        rocksdb_flushoptions_set_wait(o, 1);
        rocksdb_flush_cf(r->db, o, r->cf[f], &text);
        rocksdb_flushoptions_destroy(o);
        return text ? engine_error(text, r->dir, "flush the metadata database of") : NULL;
}

/* Everything up to now goes to tables; the row that says so goes last, with its family. */
static struct err *flush_up_to(struct records *r, uint64_t number)
{
        for (int f = 0; f < RECORDS_FAMILIES; f++)
                if (f != RECORDS_META)
                        TRY(flush_family(r, (enum records_family)f));
        TRY(put_place(r, number));
        return flush_family(r, RECORDS_META);
}

static struct err *flush_all(struct records *r)
{
        mutex_lock(&r->write_lock);
        uint64_t number = journal_last(r->journal), bytes = r->unflushed;
        bool apart = r->apart;
        r->want_flush = false;
        r->flushing = r->buffered;
        mutex_unlock(&r->write_lock);
        if (apart)
                return err_new(ERR_IO, "metadata database of %s: an earlier write failed", r->dir);
        TRY(flush_up_to(r, number));
        LOCK_SCOPE(&r->write_lock);
        journal_flushed(r->journal, number);
        r->excess_files = 0;
        r->unflushed -= bytes;
        drop_buffered(r, r->flushing);
        r->flushing = 0;
        return NULL;
}

/* Whether it worked does not matter: the next tending tries again. */
static void keep_copy(const struct records *r)
{
        if (r->twice)
                err_free(manifest_keep(r->dir));
}

/* This thread also copies the MANIFEST, because a disk counts as hung when records_tend() is slow. */
static void flusher(void *arg)
{
        struct records *r = arg;
        mutex_lock(&r->write_lock);
        while (!r->stop) {
                if (r->want_copy) {
                        r->want_copy = false;
                        mutex_unlock(&r->write_lock);
                        keep_copy(r);
                        mutex_lock(&r->write_lock);
                }
                if (!r->want_flush || r->postpones_flush) {
                        if (!r->stop && !r->want_copy)
                                cond_wait(&r->wake, &r->write_lock);
                        continue;
                }
                mutex_unlock(&r->write_lock);
                struct err *e = flush_all(r);
                enum err_code code = err_code(e);
                if (e)
                        log_err(LOG_WARN, LOG_FOLDER, e, "metadata database of %s could not be flushed", r->dir);
                mutex_lock(&r->write_lock);
                r->flush_error = code;
                r->flushing = 0;
                cond_broadcast(&r->room);
        }
        mutex_unlock(&r->write_lock);
}

static void stop_flusher(struct records *r)
{
        if (!r->flusher)
                return;
        mutex_lock(&r->write_lock);
        r->stop = true;
        cond_broadcast(&r->wake);
        cond_broadcast(&r->room);
        mutex_unlock(&r->write_lock);
        thread_join(r->flusher);
        r->flusher = NULL;
}

/* A record's payload is a row of changes: kind and family (1 byte), bytes key, and bytes value (put) or bytes end
 * (range). */
enum change { CHANGE_PUT, CHANGE_DELETE, CHANGE_RANGE };

static void add_lengthened(struct journal_record *j, size_t whole, struct str first)
{
        unsigned char b[10];
        size_t n = 0;
        do {
                b[n++] = (unsigned char)((whole & 0x7f) | (whole > 0x7f ? 0x80 : 0));
        } while (whole >>= 7);
        journal_record_add(j, b, n);
        journal_record_add(j, first.p, first.n);
}

static void add_change(struct records_batch *b, enum change kind, enum records_family f, struct str key)
{
        unsigned char head = (unsigned char)((unsigned)kind << 4 | (unsigned)f);
        journal_record_add(&b->record, &head, 1);
        add_lengthened(&b->record, key.n, key);
        if (f == RECORDS_OBJECTS)
                resident_changes_add(&b->changes, key);
        b->changes.range |= f == RECORDS_OBJECTS && kind == CHANGE_RANGE;
        b->ranges |= kind == CHANGE_RANGE ? 1u << f : 0;
}

static struct err *apply_record(struct records *r, struct str payload)
{
        struct buf_reader p = buf_reader_of(payload);
        rocksdb_writebatch_t *b = rocksdb_writebatch_create();
        char *text = NULL;
        while (p.p < p.end && !p.bad) {
                unsigned head = buf_get_u8(&p);
                struct str key = buf_get_lstr(&p);
                struct str value = head >> 4 == CHANGE_DELETE ? STR_NONE : buf_get_lstr(&p);
                if (head >> 4 > CHANGE_RANGE || (head & 15) >= RECORDS_FAMILIES)
                        p.bad = true;
                if (p.bad)
                        break;
                rocksdb_column_family_handle_t *cf = r->cf[head & 15];
                if (head >> 4 == CHANGE_RANGE)
                        r->ranges[head & 15]++;
                if (head >> 4 == CHANGE_PUT)
                        rocksdb_writebatch_put_cf(b, cf, key.p, key.n, value.p, value.n);
                else if (head >> 4 == CHANGE_DELETE)
                        rocksdb_writebatch_delete_cf(b, cf, key.p, key.n);
                else
                        rocksdb_writebatch_delete_range_cf(b, cf, key.p, key.n, value.p, value.n);
        }
        if (!p.bad)
                rocksdb_write(r->db, r->write, b, &text);
        add_buffered(r, payload.n, b);
        rocksdb_writebatch_destroy(b);
        if (p.bad)
                return err_new(ERR_CORRUPT, "metadata database of %s: a journal entry is malformed", r->dir);
        return text ? engine_error(text, r->dir, "write the metadata database of") : NULL;
}

enum replay_kind {
        REPLAY_FLUSHING,  /* flushes whenever the write buffer is full */
        REPLAY_IN_MEMORY, /* for a disk on which such a flush has failed for lack of space */
        REPLAY_SALVAGE,   /* takes whatever can be read, so the numbers may have gaps */
};
struct replay {
        struct records *records;
        enum replay_kind kind;
        uint64_t number; /* of the last record that was applied */
        bool flushed;
};

static bool has_space(const struct records *r, size_t bytes)
{
        AUTO_FD int fd = -1;
        struct fs_usage fs;
        AUTO_ERR struct err *e = file_open_dir(AT_FDCWD, r->dir, &fd);
        if (e == NULL)
                e = fs_usage(fd, &fs);
        return e != NULL || fs.total == 0 || fs.avail > bytes;
}

/* The flush notes the journal's position, so an interrupted start does not write the same records again. */
static struct err *flush_replayed(struct replay *p, size_t from_bytes)
{
        struct records *r = p->records;
        if (p->kind != REPLAY_FLUSHING || r->buffered < from_bytes)
                return NULL;
        if (!has_space(r, r->buffered + REPLAY_SPARE)) {
                p->kind = REPLAY_IN_MEMORY;
                return NULL;
        }
        TRY(flush_up_to(r, p->number));
        drop_buffered(r, r->buffered);
        p->flushed = true;
        return NULL;
}

/* Disks are opened one after another, so a replay borrows half of what the others do not use. */
static struct err *replay_record(void *arg, struct str payload)
{
        struct replay *p = arg;
        const struct records_env *e = p->records->env;
        TRY(apply_record(p->records, payload));
        p->number++;
        size_t others = e->buffered - p->records->buffered;
        size_t unused = e->buffer_bytes - MIN(others, e->buffer_bytes);
        return flush_replayed(p, MAX(unused / 2, buffer_part(e) / 4 * 3));
}

static struct err *end_replay(struct replay *p)
{
        struct records *r = p->records;
        size_t most = buffer_part(r->env) / 4 * 3;
        struct journal_place place;
        TRY(flush_replayed(p, most));
        if (p->flushed) {
                TRY(get_place(r, &place));
                journal_flushed(r->journal, place.flushed);
        }
        r->unflushed = r->buffered;
        r->postpones_flush = r->buffered > 0;
        if (!has_space(r, r->buffered)) /* each start takes another file */
                r->excess_files = MIN(journal_live(r->journal), EXCESS_FILES_MOST);
        if (r->buffered < most)
                return NULL;
        r->excess = r->buffered;
        log_warn("metadata database of %s: the disk is too full for a flush, so %zu MiB of its journal stay in memory",
                 r->dir, r->buffered / MIB);
        return NULL;
}

static struct err *look_for_journal(void *arg, const char *name, unsigned char type)
{
        (void)type;
        *(bool *)arg |= str_starts(str_of(name), STR(JOURNAL_PREFIX));
        return NULL;
}

/* A journal of its own for a new database. Where there is one already, the row is what was lost. */
static struct err *begin_journal(struct records *r, bool salvage)
{
        bool journal = false;
        TRY(file_each(AT_FDCWD, r->dir, look_for_journal, &journal));
        if (journal && !salvage)
                return err_new(ERR_CORRUPT, "metadata database of %s: its journal position is unknown", r->dir);
        r->journal_id = 0;
        if (journal)
                TRY(journal_find_id(r->dir, &r->journal_id));
        while (!r->journal_id)
                r->journal_id = random_u64();
        TRY(put_place(r, 0));
        return flush_family(r, RECORDS_META);
}

/* Small files make tests pass through all of their life. */
static size_t segment_bytes(void)
{
#if ORLOP_FAULTS
        uint64_t n;
        const char *s = getenv("ORLOP_TEST_JOURNAL");
        if (s && str_u64(str_of(s), &n))
                return (size_t)n;
#endif
        return JOURNAL_SEGMENT;
}

static struct err *skip_record(void *arg, struct str payload)
{
        (void)arg;
        (void)payload;
        return NULL;
}

static struct err *find_gap(struct records *r, struct journal_place place)
{
        struct journal *j = NULL;
        struct err *e = journal_open(r->dir, place, false, segment_bytes(), skip_record, NULL, &j);
        journal_close(j);
        r->gap = err_code(e) == ERR_CORRUPT;
        if (!r->gap)
                return e;
        err_free(e);
        return NULL;
}

static struct err *open_journal(struct records *r, enum replay_kind kind)
{
        bool salvage = kind == REPLAY_SALVAGE;
        struct journal_place place = { 0, 0 };
        struct err *e = get_place(r, &place);
        if (err_code(e) == ERR_NOT_FOUND) {
                TRY(begin_journal(r, salvage));
                place.id = r->journal_id;
        } else {
                TRY(e);
                r->journal_id = place.id;
        }
        if (salvage)
                TRY(find_gap(r, place));
        struct replay p = { .records = r, .kind = kind, .number = place.flushed };
        TRY_WRAP(journal_open(r->dir, place, salvage, segment_bytes(), replay_record, &p, &r->journal), "%s", r->dir);
        ASSERT(salvage || p.number == journal_last(r->journal));
        return salvage ? flush_all(r) : end_replay(&p);
}

/* ---- life ---- */

static void close_database(struct records *r)
{
        resident_drop(&r->resident);
        r->env->resident_bytes -= r->resident_bytes;
        stop_flusher(r);
        rocksdb_cancel_all_background_work(r->db, 1);
        for (int f = 0; f < RECORDS_FAMILIES; f++)
                rocksdb_column_family_handle_destroy(r->cf[f]);
        rocksdb_close(r->db);
        free_records(r);
}

static struct err *open_database(struct records_env *e, const char *dir, bool create, enum replay_kind kind,
                                 struct records **ret)
{
        struct records *r;
        TRY(new_records(e, dir, create, &r));
        char *text = NULL;
        r->db = rocksdb_open_column_families(r->options[RECORDS_META], dir, RECORDS_FAMILIES, family_names,
                                             (const rocksdb_options_t *const *)r->options, r->cf, &text);
        if (text) {
                free_records(r);
                return engine_error(text, dir, "open the metadata database of");
        }
        for (int f = 0; f < RECORDS_FAMILIES; f++)
                r->ranges[f] = records__may_have_ranges(r, (enum records_family)f);
        struct err *err = blob_reader_new(dir, e->files / BLOB_FILES_PART, &r->blobs);
        if (!err)
                err = open_journal(r, kind);
        if (!err)
                err = thread_start(&r->flusher, "records", THREAD_OTHER, flusher, r);
        if (err) {
                close_database(r);
                return err;
        }
        *ret = r;
        return NULL;
}

struct err *records_open(struct records_env *e, const char *dir, bool create, struct records **ret)
{
        TRY(manifest_check_current(dir));
        TRY(manifest_mend(dir));
        struct err *err = manifest_check(dir);
        if (err && err_code(err) != ERR_NOT_FOUND)
                return err;
        err_free(err);
        TRY(tables_check(dir));
        err = open_database(e, dir, create, REPLAY_FLUSHING, ret);
        if (err_code(err) != ERR_NO_SPACE)
                return err;
        err_free(err); /* a quota or thin storage: the free space did not show it */
        return open_database(e, dir, create, REPLAY_IN_MEMORY, ret);
}

void records_keep_twice(struct records *r)
{
        err_free(manifest_keep(r->dir));
        r->twice = true;
}

void records_close(struct records *r)
{
        if (!r)
                return;
        stop_flusher(r);
        err_free(flush_all(r)); /* the journal still has it */
        keep_copy(r);
        close_database(r);
}

void records_close_abruptly(struct records *r)
{
        if (r)
                close_database(r);
}

struct err *records_repair(struct records_env *e, const char *dir, bool *ret_gap)
{
        struct records *r;
        unsigned lost;
        TRY(tables_mend(dir, &lost));
        if (lost > 0)
                log_warn("metadata database of %s: %u tables are too damaged to be read", dir, lost);
        TRY(new_records(e, dir, false, &r));
        char *text = NULL;
        rocksdb_repair_db(r->options[RECORDS_META], dir, &text);
        free_records(r);
        if (text)
                return engine_error(text, dir, "repair the metadata database of");
        TRY(open_database(e, dir, false, REPLAY_SALVAGE, &r));
        *ret_gap = r->gap;
        close_database(r);
        return NULL;
}

struct records_batch *records_batch_new(void)
{
        struct records_batch *b = calloc(1, sizeof *b);
        if (b)
                b->b = rocksdb_writebatch_create();
        return b;
}

void records_batch_free(struct records_batch *b)
{
        if (!b)
                return;
        rocksdb_writebatch_destroy(b->b);
        journal_record_fini(&b->record);
        buf_fini(&b->changes.hashes);
        free(b);
}

void records_batch_clear(struct records_batch *b)
{
        if (b->record.n > b->keep) { /* clearing would retain the capacity */
                rocksdb_writebatch_destroy(b->b);
                b->b = rocksdb_writebatch_create();
                journal_record_fini(&b->record);
        }
        rocksdb_writebatch_clear(b->b);
        journal_record_clear(&b->record);
        resident_changes_clear(&b->changes);
        b->ranges = 0;
}

void records_batch_put(struct records_batch *b, struct records *r, enum records_family f, struct str key,
                       struct str value)
{
        rocksdb_writebatch_put_cf(b->b, r->cf[f], key.p, key.n, value.p, value.n);
        add_change(b, CHANGE_PUT, f, key);
        add_lengthened(&b->record, value.n, value);
}

void records_batch_put2(struct records_batch *b, struct records *r, enum records_family f, struct str key,
                        struct str head, struct str tail)
{
        const char *values[2] = { head.p, tail.p };
        const size_t sizes[2] = { head.n, tail.n };
        rocksdb_writebatch_putv_cf(b->b, r->cf[f], 1, &key.p, &key.n, 2, values, sizes);
        add_change(b, CHANGE_PUT, f, key);
        add_lengthened(&b->record, head.n + tail.n, head);
        journal_record_add(&b->record, tail.p, tail.n);
}

void records_batch_delete(struct records_batch *b, struct records *r, enum records_family f, struct str key)
{
        rocksdb_writebatch_delete_cf(b->b, r->cf[f], key.p, key.n);
        add_change(b, CHANGE_DELETE, f, key);
}

void records_batch_delete_range(struct records_batch *b, struct records *r, enum records_family f, struct str from,
                                struct str to)
{
        rocksdb_writebatch_delete_range_cf(b->b, r->cf[f], from.p, from.n, to.p, to.n);
        add_change(b, CHANGE_RANGE, f, from);
        add_lengthened(&b->record, to.n, to);
}

bool records_batch_whole(struct records_batch *b)
{
        return journal_record_whole(&b->record);
}

unsigned records_batch_count(const struct records_batch *b)
{
        return (unsigned)rocksdb_writebatch_count(b->b);
}

static bool is_full_locked(const struct records *r)
{
        return journal_live(r->journal) > JOURNAL_LIVE_MAX + r->excess_files ||
               r->buffered - r->excess >= buffer_part(r->env) / 4 * 3;
}

void records__await_flush_locked(struct records *r)
{
        r->postpones_flush = false;
        cond_signal(&r->wake);
        cond_wait(&r->room, &r->write_lock);
}

/* Waits while too much is only in the journal and in memory. */
static struct err *wait_for_room(struct records *r)
{
        for (bool tried = false; is_full_locked(r) && !r->stop; tried = true) {
                if (tried && r->flush_error)
                        return err_new(r->flush_error, "metadata database of %s cannot be flushed", r->dir);
                if (r->flushing == 0) /* otherwise the running flush makes room */
                        r->want_flush = true;
                records__await_flush_locked(r);
        }
        return NULL;
}

/* To the journal, then to the database. */
static struct err *write_both(struct records *r, struct records_batch *b, bool sync)
{
        char *text = NULL;
        b->keep = records_batch_max(r) / 2;
        TRY(wait_for_room(r));
        if (r->flush_error == ERR_NO_SPACE) /* the database takes nothing then */
                return err_new(r->flush_error, "no space to flush the metadata database of %s",
                               r->dir);
        r->apart = true;
        unsigned live = journal_live(r->journal);
        struct err *e = journal_append(r->journal, &b->record, sync);
        if (e) {
                r->apart = journal_is_broken(r->journal);
                return err_wrap(e, "write the metadata database of %s", r->dir);
        }
        resident_change(&r->resident, &b->changes);
        for (unsigned f = 0; b->ranges >> f; f++)
                r->ranges[f] += b->ranges >> f & 1;
        rocksdb_write(r->db, r->write, b->b, &text);
        if (text) {
                r->refuses = true;
                e = journal_take_back(r->journal);
                r->apart = e;
                err_free(e);
                return engine_error(text, r->dir, "write the metadata database of");
        }
        r->apart = false;
        r->unflushed += b->record.n;
        add_buffered(r, b->record.n, b->b);
        flush_if_due_locked(r);
        if (live > 0 && journal_live(r->journal) > live) { /* it took another file */
                r->want_flush = true;
                cond_signal(&r->wake);
        }
        return NULL;
}

struct err *records_write(struct records *r, struct records_batch *b, bool sync)
{
        int sys = UNLIKELY(fault_on) ? fault_before("records", false, NULL) : 0; /* the journal's calls are counted */
        if (sys)
                return err_sys(sys, "write the metadata database of %s", r->dir);
        LOCK_SCOPE(&r->write_lock);
        return write_both(r, b, sync);
}

bool records_left_nothing(struct records *r)
{
        LOCK_SCOPE(&r->write_lock);
        return !r->apart && !journal_is_broken(r->journal);
}

bool records_go_on(struct records *r)
{
        LOCK_SCOPE(&r->write_lock);
        return !r->apart && !r->refuses && r->flush_error != ERR_NO_SPACE &&
               !journal_is_broken(r->journal);
}

void records_bound(struct records *r, uint64_t bytes)
{
        LOCK_SCOPE(&r->write_lock);
        journal_bound(r->journal, bytes);
}

struct err *records_sync(struct records *r)
{
        LOCK_SCOPE(&r->write_lock);
        TRY_WRAP(journal_sync(r->journal), "sync the metadata database of %s", r->dir);
        return NULL;
}

static struct err *get(struct records *r, const rocksdb_readoptions_t *how, enum records_family f, struct str key,
                       struct records_value *ret)
{
        char *text = NULL;
        int sys = UNLIKELY(fault_on) ? fault_before("get", false, NULL) : 0;
        if (sys)
                return err_sys(sys, "read the metadata database of %s", r->dir);
        struct str copy = f == RECORDS_OBJECTS ? resident_get(&r->resident, key) : STR_NONE;
        if (copy.p) {
                *ret = (struct records_value){ copy, (void *)(uintptr_t)copy.p };
                return NULL;
        }
        rocksdb_pinnableslice_t *v = rocksdb_get_pinned_cf(r->db, how, r->cf[f], key.p, key.n, &text);
        if (text && how == r->read_cached) {
                rocksdb_free(text);
                return err_static(ERR_BUSY);
        }
        if (text)
                return records__read_error(r, f, text, "read the metadata database of");
        if (!v)
                return err_static(ERR_NOT_FOUND);
        if (f == RECORDS_OBJECTS)
                resident_note_lookup(&r->resident);
        ret->pin = v;
        ret->data.p = rocksdb_pinnableslice_value(v, &ret->data.n);
        return NULL;
}

struct err *records_get(struct records *r, enum records_family f, struct str key, struct records_value *ret)
{
        return get(r, r->read, f, key, ret);
}

/* Older versions of RocksDB return an empty value if the key's table is not open. */
struct err *records_get_cached(struct records *r, enum records_family f, struct str key, struct records_value *ret)
{
        TRY(get(r, r->read_cached, f, key, ret));
        if (ret->data.n > 0)
                return NULL;
        records_value_release(ret);
        return err_static(ERR_BUSY);
}

void records_value_release(struct records_value *v)
{
        if (v->pin == v->data.p) /* a copy out of the resident table */
                free(v->pin);
        else if (v->pin)
                rocksdb_pinnableslice_destroy(v->pin);
        *v = (struct records_value){ STR_NONE, NULL };
}

uint64_t records_blob_address(struct records *r, struct str key)
{
        return resident_blob_address(&r->resident, key);
}

char *records_blob_read(struct records *r, struct str key, const struct blob_read *read)
{
        char *data = blob_reader_read(r->blobs, key, read);
        if (data == NULL)
                resident_note_bad_address(&r->resident);
        return data;
}

/* RocksDB lists the tables by level, and those of level 0 from the newest to the oldest. */
void records_blob_addresses(struct records *r, const _Atomic bool *stop, blob_address_fn *fn,
                            void *arg)
{
        const rocksdb_livefiles_t *files = rocksdb_livefiles(r->db);
        for (int i = 0; i < rocksdb_livefiles_count(files) && !atomic_load(stop); i++) {
                const char *family = rocksdb_livefiles_column_family_name(files, i);
                char path[sizeof r->dir + 32];
                AUTO_FD int fd = -1;
                if (strcmp(family, family_names[RECORDS_SMALL]) != 0)
                        continue;
                (void)snprintf(path, sizeof path, "%s/%s", r->dir, rocksdb_livefiles_name(files, i));
                AUTO_ERR struct err *e = file_open(AT_FDCWD, path, O_RDONLY, 0, &fd);
                if (e == NULL)
                        e = blob_addresses_of_table(fd, stop, fn, arg);
        }
        rocksdb_livefiles_destroy(files);
}

uint64_t records_unflushed(struct records *r)
{
        return r->unflushed;
}

static void tend_resident(struct records *r)
{
        rocksdb_column_family_handle_t *cf = r->cf[RECORDS_OBJECTS];
        uint64_t tables = 0, fresh = 0;
        if (rocksdb_property_int_cf(r->db, cf, "rocksdb.live-sst-files-size", &tables) ||
            rocksdb_property_int_cf(r->db, cf, "rocksdb.cur-size-all-mem-tables", &fresh))
                return;
        size_t room = r->env->resident_room / (size_t)r->env->databases;
        resident_tend(&r->resident, tables + fresh, room);
        size_t bytes = resident_bytes(&r->resident);
        r->env->resident_bytes += bytes - r->resident_bytes;
        r->resident_bytes = bytes;
}

uint64_t records_postponed(struct records *r)
{
        LOCK_SCOPE(&r->write_lock);
        return r->postpones_flush ? r->buffered : 0;
}

static void end_postponement(struct records *r)
{
        uint64_t bytes = records_postponed(r);
        if (bytes == 0 || !has_space(r, bytes))
                return;
        LOCK_SCOPE(&r->write_lock);
        r->postpones_flush = false;
}

void records_tend(struct records *r)
{
        end_postponement(r);
        tend_resident(r);
        blob_reader_close_files(r->blobs);
        mutex_lock(&r->write_lock);
        struct err *e = journal_seal(r->journal); /* what is wrong, the next write will say */
        r->want_copy = true;
        cond_signal(&r->wake);
        if (r->flush_error == ERR_NONE)
                flush_if_due_locked(r); /* the part shrinks when a disk is attached */
        mutex_unlock(&r->write_lock);
        err_free(e);
}

void records_rest(struct records *r)
{
        uint64_t sum = 0, n;
        for (int f = 0; f < RECORDS_FAMILIES; f++)
                if (!rocksdb_property_int_cf(r->db, r->cf[f], "rocksdb.cur-size-active-mem-table", &n))
                        sum += n;
        if (sum < REST_LEAST)
                return;
        LOCK_SCOPE(&r->write_lock);
        r->want_flush = true;
        cond_signal(&r->wake);
}

uint64_t records_estimate(struct records *r, enum records_family f)
{
        uint64_t n = 0;
        if (rocksdb_property_int_cf(r->db, r->cf[f], "rocksdb.estimate-num-keys", &n))
                return 0;
        return n;
}
