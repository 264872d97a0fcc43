/* store/records/rocksdb_iter.c: the iterators of records.h on RocksDB.
 *
 * RocksDB before 8.7 drops a read error in the first block of a table, and scans on without the rest of that level
 * (facebook/rocksdb#11782). The fault is in its handling of range deletions, so scans switch that off. While a family has
 * range deletions, such an iterator accompanies an ordinary one, only to report errors. */
#include "store/records/rocksdb_priv.h"

#define BULK_READ_AHEAD ((size_t)1 << 20)

struct records_iter {
        struct records *records;
        enum records_family family;
        rocksdb_iterator_t *it;
        rocksdb_iterator_t *guard; /* ignores range deletions; null if `it` does */
        bool guard_failed;
        rocksdb_readoptions_t *read;
        char *lower, *upper; /* RocksDB keeps pointers to the bounds */
        size_t lower_n, upper_n;
        /* For gaps.h, since the last seek. RocksDB counts per thread, and an iterator can change its thread. */
        struct buf sought;
        uint64_t found, skipped;
        rocksdb_perfcontext_t *counters;
        uint64_t counters_thread;
};

struct err *records_iter_new(struct records *r, enum records_family f, struct str lower,
                             struct str upper, bool bulk, struct records_iter **ret)
{
        struct records_iter *it = calloc(1, sizeof *it);
        if (!it)
                return err_static(ERR_NO_MEMORY);
        it->lower = str_dup(lower);
        it->upper = str_dup(upper);
        if (!it->lower || !it->upper) {
                free(it->lower);
                free(it->upper);
                free(it);
                return err_static(ERR_NO_MEMORY);
        }
        it->read = rocksdb_readoptions_create();
        if (lower.n)
                rocksdb_readoptions_set_iterate_lower_bound(it->read, it->lower, lower.n);
        if (upper.n)
                rocksdb_readoptions_set_iterate_upper_bound(it->read, it->upper, upper.n);
        if (bulk) {
                rocksdb_readoptions_set_fill_cache(it->read, 0);
                rocksdb_readoptions_set_readahead_size(it->read, BULK_READ_AHEAD);
        }
        it->lower_n = lower.n;
        it->upper_n = upper.n;
        it->records = r;
        it->family = f;
        bool had_ranges = atomic_load(&r->ranges[f]) > 0;
        rocksdb_readoptions_set_ignore_range_deletions(it->read, 1);
        it->it = rocksdb_create_iterator_cf(r->db, it->read, r->cf[f]);
        if (had_ranges || atomic_load(&r->ranges[f]) > 0) {
                it->guard = it->it;
                rocksdb_readoptions_set_ignore_range_deletions(
                        it->read, 0); /* each iterator has its own copy */
                it->it = rocksdb_create_iterator_cf(r->db, it->read, r->cf[f]);
        }
        *ret = it;
        return NULL;
}

static struct str key_at(const rocksdb_iterator_t *it)
{
        struct str s;
        s.p = rocksdb_iter_key(it, &s.n);
        return s;
}

/* Has the guard read all that the iterator has passed. */
static void guard_follow(struct records_iter *it)
{
        char *text = NULL;
        bool valid = rocksdb_iter_valid(it->it);
        rocksdb_iter_get_error(it->it, &text);
        while (!text && rocksdb_iter_valid(it->guard) &&
               (!valid || str_cmp(key_at(it->guard), key_at(it->it)) < 0))
                rocksdb_iter_next(it->guard);
        rocksdb_free(text);
        text = NULL;
        rocksdb_iter_get_error(it->guard, &text);
        it->guard_failed = text != NULL;
        rocksdb_free(text);
}

static void seek(rocksdb_iterator_t *it, struct str key)
{
        if (key.n)
                rocksdb_iter_seek(it, key.p, key.n);
        else
                rocksdb_iter_seek_to_first(it);
}

/* The deleted keys that the calling thread has stepped over so far. */
static uint64_t thread_skipped(struct records_iter *it)
{
        static _Atomic uint64_t threads;
        static _Thread_local uint64_t thread;
        if (thread == 0) {
                thread = ++threads;
                rocksdb_set_perf_level(rocksdb_enable_count);
        }
        if (it->counters_thread != thread) {
                rocksdb_perfcontext_destroy(it->counters);
                it->counters = rocksdb_perfcontext_create();
                it->counters_thread = thread;
        }
        return rocksdb_perfcontext_metric(it->counters, rocksdb_internal_delete_skipped_count);
}

static void report_gap(struct records_iter *it)
{
        struct gaps *gaps = records_gaps(it->records, it->family);
        if (gaps != NULL && it->skipped > 0)
                gaps_note(gaps,
                          it->sought.n ? buf_str(&it->sought)
                                       : (struct str){ it->lower, it->lower_n },
                          rocksdb_iter_valid(it->it) ? key_at(it->it)
                                                     : (struct str){ it->upper, it->upper_n },
                          it->found, it->skipped);
        it->found = it->skipped = 0;
}

struct gaps *records_gaps(struct records *r, enum records_family f)
{
        if (f == RECORDS_OBJECTS)
                return &r->object_gaps;
        return f == RECORDS_UPLOADS ? &r->upload_gaps : NULL;
}

void records_iter_seek(struct records_iter *it, struct str key)
{
        report_gap(it);
        buf_clear(&it->sought);
        buf_adds(&it->sought, key);
        uint64_t before = thread_skipped(it);
        seek(it->it, key);
        it->skipped = thread_skipped(it) - before;
        if (!it->guard)
                return;
        seek(it->guard, key);
        guard_follow(it);
}

void records_iter_next(struct records_iter *it)
{
        uint64_t before = thread_skipped(it);
        rocksdb_iter_next(it->it);
        it->skipped += thread_skipped(it) - before;
        it->found++;
        if (it->guard)
                guard_follow(it);
}

bool records_iter_valid(const struct records_iter *it)
{
        return !it->guard_failed && rocksdb_iter_valid(it->it);
}

struct str records_iter_key(const struct records_iter *it)
{
        return key_at(it->it);
}

struct str records_iter_value(const struct records_iter *it)
{
        struct str s;
        s.p = rocksdb_iter_value(it->it, &s.n);
        return s;
}

struct err *records_iter_error(const struct records_iter *it)
{
        char *text = NULL;
        rocksdb_iter_get_error(it->guard_failed ? it->guard : it->it, &text);
        return text ? records__read_error(it->records, it->family, text,
                                          "scan the metadata database of")
                    : NULL;
}

void records_iter_free(struct records_iter *it)
{
        if (!it)
                return;
        report_gap(it);
        buf_fini(&it->sought);
        rocksdb_perfcontext_destroy(it->counters);
        rocksdb_iter_destroy(it->it);
        if (it->guard)
                rocksdb_iter_destroy(it->guard);
        rocksdb_readoptions_destroy(it->read);
        free(it->lower);
        free(it->upper);
        free(it);
}
