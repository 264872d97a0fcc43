/* store/records/rocksdb_compact.c: measures the space of a database, and frees it by compactions. */
#include <stdatomic.h>
#include <stdio.h>

#include "store/records/blobs.h"
#include "store/records/rocksdb_priv.h"

bool records__may_have_ranges(const struct records *r, enum records_family f)
{
        char *text =
                rocksdb_property_value_cf(r->db, r->cf[f], "rocksdb.aggregated-table-properties");
        bool none = text && strstr(text, "# range deletions=0;");
        rocksdb_free(text);
        return !none;
}

/* Lets scans run without a guard again if no range deletion is left. */
static void forget_ranges(struct records *r, enum records_family f)
{
        mutex_lock(&r->write_lock);
        unsigned seen = r->ranges[f];
        mutex_unlock(&r->write_lock);
        if (!seen || records__may_have_ranges(r, f))
                return;
        char *text = NULL;
        rocksdb_flushoptions_t *o = rocksdb_flushoptions_create();
        rocksdb_flush_cf(r->db, o, r->cf[f], &text);
        rocksdb_flushoptions_destroy(o);
        if (!text && !records__may_have_ranges(r, f))
                (void)atomic_compare_exchange_strong(&r->ranges[f], &seen, 0);
        rocksdb_free(text);
}

enum {
        FORCE_OPTIMIZED = 3
}; /* BottommostLevelCompaction: the last level too, but no table twice */

void records_compact(struct records *r, enum records_family f, struct str from, struct str to)
{
        rocksdb_compactoptions_t *o = rocksdb_compactoptions_create();
        /* Otherwise a table that has only deletions of this range moves to the last level and stays there. */
        if (from.n > 0)
                rocksdb_compactoptions_set_bottommost_level_compaction(o, FORCE_OPTIMIZED);
        rocksdb_compact_range_cf_opt(r->db, r->cf[f], o, from.n ? from.p : NULL, from.n,
                                     to.n ? to.p : NULL, to.n);
        rocksdb_compactoptions_destroy(o);
        forget_ranges(r, f);
}

static uint64_t property(struct records *r, enum records_family f, const char *name)
{
        uint64_t n = 0;
        return rocksdb_property_int_cf(r->db, r->cf[f], name, &n) ? 0 : n;
}

struct err *records_compact_all(struct records *r, enum records_family f)
{
        uint64_t errors = property(r, f, "rocksdb.background-errors");
        rocksdb_compactoptions_t *o = rocksdb_compactoptions_create();
        rocksdb_compactoptions_set_bottommost_level_compaction(o, FORCE_OPTIMIZED);
        rocksdb_compact_range_cf_opt(r->db, r->cf[f], o, NULL, 0, NULL, 0);
        rocksdb_compactoptions_destroy(o);
        forget_ranges(r, f);
        if (property(r, f, "rocksdb.background-errors") > errors)
                return err_new(ERR_IO, "metadata database of %s: a compaction has failed", r->dir);
        return NULL;
}

struct records_space records_space(struct records *r, enum records_family f)
{
        return (struct records_space){ .tables = property(r, f, "rocksdb.live-sst-files-size"),
                                       .blobs = property(r, f, "rocksdb.live-blob-file-size"),
                                       .garbage = property(r, f,
                                                           "rocksdb.live-blob-file-garbage-size") };
}

/* Has compactions copy the live values of this share of the blob files, the oldest first. */
static void set_collection(struct records *r, double share, uint64_t file_size)
{
        char cutoff[32], size[32], *text = NULL;
        snprintf(cutoff, sizeof cutoff, "%.9f", share);
        snprintf(size, sizeof size, "%llu", (unsigned long long)file_size);
        const char *keys[] = { "enable_blob_garbage_collection",
                               "blob_garbage_collection_age_cutoff", "blob_file_size" };
        const char *values[] = { share > 0 ? "true" : "false", cutoff, size };
        rocksdb_set_options_cf(r->db, r->cf[RECORDS_SMALL], ARRAY_LEN(keys), keys, values, &text);
        rocksdb_free(text); /* The options apply even if RocksDB cannot save them. */
}

/* Garbage collection is off at other times, because RocksDB would copy values in every compaction, without regard to
 * garbage or free space. */
uint64_t records_rewrite(struct records *r, uint64_t wanted, uint64_t most)
{
        struct blob_choice oldest = blobs_choose(r->dir, wanted, most);
        if (oldest.bytes == 0)
                return 0;
        rocksdb_compactoptions_t *o = rocksdb_compactoptions_create();
        rocksdb_compactoptions_set_bottommost_level_compaction(o, FORCE_OPTIMIZED);
        set_collection(r, oldest.share, MIN(MAX(wanted / 4, MIB), BLOB_FILE_MAX / 4));
        rocksdb_compact_range_cf_opt(r->db, r->cf[RECORDS_SMALL], o, NULL, 0, NULL, 0);
        set_collection(r, 0, BLOB_FILE_MAX);
        blob_reader_close_files(r->blobs);
        rocksdb_compactoptions_destroy(o);
        return blobs_replaced(r->dir,
                              oldest); /* the C interface does not report a failed compaction */
}

void records_stop_compacting(struct records *r)
{
        rocksdb_disable_manual_compaction(r->db);
}
