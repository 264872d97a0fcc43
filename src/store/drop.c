/* store/drop.c: removing whole buckets.
 *
 * A drop first enters the bucket's id in memory (from then on nobody reads or writes it) and writes a marker on each
 * mountpath, synced. The background then walks the bucket's records, discards their content files, removes records,
 * small contents and uploads by range, and last the marker. A restart finds the markers and goes on. Ids are never used
 * again, so the ones in memory stay until the end. Each mountpath lists its markers in memory too, because a scan for
 * them would pass over all markers that were deleted since the last compaction. */
#include "store/cache.h"
#include "store/commit/commit.h"
#include "store/commit/counts.h"
#include "store/disks/background.h"
#include "store/disks/trash.h"
#include "store/engine.h"
#include "store/slices.h"
#include "store/upload/unfinished.h"

#include <stdio.h>

static struct str marker_key(uint64_t bid, char out[32])
{
        int n = snprintf(out, 32, "drop/%016llx", (unsigned long long)bid);
        return (struct str){ out, (size_t)n };
}

static bool in_bucket(void *arg, const struct content *x)
{
        return x->key.bid == *(uint64_t *)arg;
}

static struct err *note_marker(struct mountpath *mp, uint64_t bid)
{
        LOCK_SCOPE(&mp->store->drop_lock);
        buf_add_u64(&mp->drops, bid);
        bool failed = mp->drops.bad;
        mp->drops.bad = false; /* the next start finds this marker */
        return failed ? err_static(ERR_NO_MEMORY) : NULL;
}

/* The caller frees the list. */
static struct buf take_markers(struct mountpath *mp)
{
        LOCK_SCOPE(&mp->store->drop_lock);
        struct buf bids = mp->drops;
        mp->drops = (struct buf)BUF_INIT;
        return bids;
}

static struct err *drop_id(struct store *s, uint64_t bid)
{
        char kb[32];
        struct commit_row row = { RECORDS_META, marker_key(bid, kb), STR(""), false };
        TRY(store__note_dropped(s, bid));
        cache_drop(s->cache, in_bucket, &bid);
        struct mp_set *set = store__set_enter(s);
        struct err *e = NULL;
        for (unsigned i = 0; i < set->nall && !e;
             i++) { /* also waits for the changes that were queued before */
                e = store__commit_rows(set->mp[i], &row, 1, false);
                e = e ? e : note_marker(set->mp[i], bid);
        }
        store__set_leave(set);
        if (!e)
                background_drop_kick(s->background);
        return e;
}

struct err *store_bucket_drop(struct store *s, uint64_t bid)
{
        ASSERT_MAY_BLOCK();
        TRY(drop_id(s, bid));
        TRY(drop_id(s, bid | BID_SLICES | BID_LAYOUTS));
        return drop_id(s, bid | BID_SLICES);
}

struct err *store_slices_drop(struct store *s, uint64_t bid)
{
        ASSERT_MAY_BLOCK();
        return drop_id(s, bid | BID_SLICES);
}

/* Appends the IDs of the buckets that this mountpath has not removed yet. */
static struct err *read_markers(struct mountpath *mp, struct buf *ret)
{
        struct records_iter *it;
        TRY(records_iter_new(mp->records, RECORDS_META, STR("drop/"), STR("drop0"), false, &it));
        struct err *e = NULL;
        for (records_iter_seek(it, STR_NONE); !e && records_iter_valid(it); records_iter_next(it)) {
                uint64_t bid;
                if (str_hex64(str_skip(records_iter_key(it), 5), &bid))
                        buf_add_u64(ret, bid);
                else
                        e = err_new(ERR_CORRUPT, "marker of a dropped bucket");
        }
        e = err_first(e, records_iter_error(it));
        records_iter_free(it);
        return err_first(e, buf_err(ret));
}

struct err *store__drop_load(struct store *s, struct mountpath *mp)
{
        AUTO_BUF struct buf bids = BUF_INIT;
        TRY(read_markers(mp, &bids));
        for (struct buf_reader in = buf_reader_of(buf_str(&bids)); in.p != in.end;) {
                uint64_t bid = buf_get_u64(&in);
                TRY(store__note_dropped(s, bid));
                TRY(note_marker(mp, bid));
        }
        return NULL;
}

/* Discards the content files of a bucket. A record that can not be read keeps its files: cleanup finds them. */
static struct err *discard_contents(struct store *s, struct mountpath *mp, struct str from, struct str to)
{
        struct records_iter *it;
        TRY(records_iter_new(mp->records, RECORDS_OBJECTS, from, to, true, &it));
        for (records_iter_seek(it, STR_NONE); records_iter_valid(it) && !atomic_load(&s->stopping);
             records_iter_next(it)) {
                struct record r;
                struct record_chunk c;
                struct err *e = record_decode(records_iter_key(it), records_iter_value(it), &r);
                if (!e && r.where == RECORD_FILE)
                        e = content_remove(mp->contents, r.id);
                else if (!e && r.where == RECORD_CHUNKS)
                        for (struct content_id first = record_first_id(&r); record_chunk_next(&r.chunks, &c);)
                                store__discard_now(mp, c.id, first);
                err_free(e);
        }
        struct err *e = records_iter_error(it);
        records_iter_free(it);
        return e;
}

static bool may_have_keys(struct mountpath *mp, enum records_family f, struct str from, struct str to)
{
        struct records_iter *it;
        AUTO_ERR struct err *e = records_iter_new(mp->records, f, from, to, true, &it);
        if (e)
                return true;
        records_iter_seek(it, STR_NONE);
        bool found = records_iter_valid(it);
        e = records_iter_error(it);
        records_iter_free(it);
        return found || e;
}

/* Most of the ranges are empty. Deleting one would still cost a flush and a table. */
static struct err *remove_ranges(struct mountpath *mp, uint64_t bid, struct str from, struct str to, struct str marker)
{
        static const enum records_family families[] = { RECORDS_OBJECTS, RECORDS_SMALL, RECORDS_UPLOADS };
        char copies[32], held[32];
        struct records_batch *b = records_batch_new();
        if (!b)
                return err_static(ERR_NO_MEMORY);
        for (size_t i = 0; i < ARRAY_LEN(families); i++)
                if (may_have_keys(mp, families[i], from, to))
                        records_batch_delete_range(b, mp->records, families[i], from, to);
        snprintf(copies, sizeof copies, "copies/%016llx", (unsigned long long)bid);
        records_batch_delete(b, mp->records, RECORDS_META, str_of(copies));
        records_batch_delete(b, mp->records, RECORDS_META, counts_row_key(bid, held));
        records_batch_delete(b, mp->records, RECORDS_META, marker);
        struct err *e = records_write(mp->records, b, true);
        records_batch_free(b);
        return e;
}

static struct err *drop_on(struct store *s, struct mountpath *mp, uint64_t bid)
{
        char kb[32], from_b[RECORD_KEY_MAX], to_b[RECORD_KEY_MAX];
        struct str marker = marker_key(bid, kb), from = record_key_bound(bid, STR_NONE, from_b),
                   to = record_key_bound(bid + 1, STR_NONE, to_b);
        if (bid == UINT64_MAX) /* no id after it: a key longer than all of its names */
                to = (struct str){ memset(to_b, 0xff, sizeof to_b), sizeof to_b };
        TRY(discard_contents(s, mp, from, to));
        if (atomic_load(&s->stopping))
                return NULL;
        store__uploads_drop(s, mp, bid);
        FAULT_POINT("store.drop.contents");
        TRY(remove_ranges(mp, bid, from, to, marker));
        records_compact(mp->records, RECORDS_OBJECTS, from, to);
        records_compact(mp->records, RECORDS_SMALL, from, to);
        return NULL;
}

void store__drop_run(struct mountpath *mp)
{
        struct store *s = mp->store;
        if (!mountpath_enter(mp))
                return;
        AUTO_BUF struct buf bids = take_markers(mp);
        for (struct buf_reader in = buf_reader_of(buf_str(&bids)); in.p != in.end;) {
                uint64_t bid = buf_get_u64(&in);
                bool waits =
                        atomic_load(&s->stopping) || atomic_load(&mp->state) == MOUNTPATH_FAILED;
                struct err *e = waits ? NULL : drop_on(s, mp, bid);
                if (waits || e)
                        log_err(LOG_ERROR, LOG_FOLDER, err_first(e, note_marker(mp, bid)),
                                "%s: a dropped bucket was not removed", mp->path);
        }
        mountpath_leave(mp);
        store__trash_kick(s);
}

/* The buckets of one family of one mountpath: one seek per bucket. */
static struct err *each_on(struct store *s, struct mountpath *mp, enum records_family f,
                           struct err *(*fn)(void *arg, uint64_t bid), void *arg)
{
        struct records_iter *it;
        char kb[RECORD_KEY_MAX];
        TRY(records_iter_new(mp->records, f, STR_NONE, STR_NONE, false, &it));
        struct err *e = NULL;
        records_iter_seek(it, STR_NONE);
        while (!e && records_iter_valid(it)) {
                struct obj_key key;
                e = record_key_parse(records_iter_key(it), &key);
                if (!e && !store__dropped(s, key.bid))
                        e = fn(arg, key.bid);
                if (e || key.bid == UINT64_MAX)
                        break;
                records_iter_seek(it, record_key_bound(key.bid + 1, STR_NONE, kb));
        }
        e = err_first(e, records_iter_error(it));
        records_iter_free(it);
        return e;
}

struct err *store_buckets_each(struct store *s, struct err *(*fn)(void *arg, uint64_t bid), void *arg)
{
        struct err *e = NULL;
        for (unsigned i = 0; i < atomic_load(&s->nmp) && !e; i++) {
                struct mountpath *mp = s->mp[i];
                if (!mountpath_enter(mp))
                        continue;
                e = each_on(s, mp, RECORDS_OBJECTS, fn, arg);
                if (!e)
                        e = each_on(s, mp, RECORDS_UPLOADS, fn, arg);
                mountpath_leave(mp);
        }
        return e;
}
