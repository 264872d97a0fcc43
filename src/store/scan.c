/* store/scan.c: the records of a bucket in order of names, merged over the mountpaths.
 *
 * Each mountpath contributes an iterator; the smallest current key comes next. When several have the same key (a mixed
 * set), the largest stamp wins, and a tombstone that wins hides the name, unless all records are wanted. The iterators
 * are made while nothing moves between mountpaths (move_lock), so that an object that is being moved is seen on one.
 *
 * A record that can not be read ends the scan with an error: a listing that silently lacks a name would be worse. */
#include "store/cache.h"
#include "store/disks/reads.h"
#include "store/engine.h"
#include "store/find.h"
#include "store/records/gaps.h"
#include "store/tournament.h"
#include "store/upkeep.h"

#define SKIP_MAX 8 /* older versions of a name that are walked over; beyond them it seeks */

struct source {
        struct mountpath *mp;
        struct disk_iter *it;
        struct str key; /* null p: at its end */
};
struct scan {
        struct store *store;
        uint64_t bid;
        bool all;  /* tombstones, moved and delete markers too */
        bool versions; /* older versions too, and delete markers */
        unsigned skipped; /* older versions in a row */
        uint64_t tombstones; /* that were left out */
        unsigned progress_every,
                hidden; /* store_scan_show_progress(); records in a row that were left out */
        bool node; /* goes on to the next bucket */
        bool mixed;      /* a lone copy counts as the object; else lone copies are ignored */
        unsigned copies; /* of the record that comes next */
        unsigned n;
        struct source *sources;
        struct tournament *keys; /* of the sources; null with fewer than two */
        bool started;
        struct source *handed; /* its record was handed out: it goes on first */
        char seek[RECORD_KEY_MAX];
        size_t seek_n;
        struct record record;
        struct err *error;
};

/* The smallest key after all keys that begin with k: the last byte that can grow, grown. STR_NONE: there is none. */
static struct str successor(char *k, size_t n)
{
        while (n && (unsigned char)k[n - 1] == 0xff)
                n--;
        if (!n)
                return STR_NONE;
        k[n - 1]++;
        return (struct str){ k, n };
}

static struct err *add_source(struct scan *sc, struct mountpath *mp, struct str lower, struct str upper)
{
        if (!mountpath_enter(mp))
                return err_new(ERR_BUSY, "mountpath %s is being detached or disabled", mp->path);
        struct source *src = &sc->sources[sc->n];
        /* Writes scan the versions of their name under its lock. */
        struct err *e = disk_iter_new(mp, RECORDS_OBJECTS, lower, upper, sc->versions && !sc->node, &src->it);
        if (e) {
                mountpath_leave(mp);
                return e;
        }
        src->mp = mp;
        sc->n++;
        return NULL;
}

static struct err *add_sources(struct scan *sc, struct mp_set *set, struct str lower, struct str upper)
{
        if (!sc->node && !store__knows_all(set, sc->bid))
                return err_new(ERR_UNAVAILABLE, "mountpath %s could not be opened: its objects cannot be listed",
                               set->unopened->path);
        sc->sources = calloc(set->nall, sizeof *sc->sources);
        sc->keys = set->nall > 1 ? tournament_new(set->nall) : NULL;
        if (!sc->sources || (set->nall > 1 && !sc->keys))
                return err_static(ERR_NO_MEMORY);
        struct mutex *lock = set->mixed ? &sc->store->move_lock : NULL;
        sc->mixed = set->mixed;
        sc->copies = 1; /* of one source nothing is compared */
        struct err *e = NULL;
        if (lock)
                mutex_lock(lock);
        for (unsigned i = 0; i < set->nall && !e; i++)
                e = add_source(sc, set->mp[i], lower, upper);
        if (lock)
                mutex_unlock(lock);
        return e;
}

/* From sc->seek on, up to `upper`. */
static struct err *begin(struct scan *sc, struct str lower, struct str upper, struct scan **ret)
{
        struct mp_set *set = store__set_enter(sc->store);
        struct err *e = !sc->node && store__dropped(sc->store, sc->bid) ? NULL : add_sources(sc, set, lower, upper);
        store__set_leave(set);
        if (e)
                return err_first(e, store_scan_close(sc));
        *ret = sc;
        return NULL;
}

static void seek_behind(struct scan *sc, struct str name)
{
        name.n = MIN(name.n, (size_t)OBJECT_KEY_MAX);
        sc->seek_n = record_key_bound(sc->bid, name, sc->seek).n;
        sc->seek[sc->seek_n++] = 0; /* the first name after it */
}

static struct err *open_bucket(struct store *s, uint64_t bid, struct str prefix, struct str start_after, bool all,
                               bool versions, struct scan **ret)
{
        ASSERT_MAY_BLOCK();
        char lower_b[RECORD_KEY_MAX], upper_b[RECORD_KEY_MAX];
        struct scan *sc = calloc(1, sizeof *sc);
        if (!sc)
                return err_static(ERR_NO_MEMORY);
        sc->store = s;
        sc->bid = bid;
        sc->all = all;
        sc->versions = versions;
        struct str lower = record_key_bound(bid, prefix, lower_b), upper = record_key_bound(bid, prefix, upper_b);
        memcpy(sc->seek, lower.p, lower.n);
        sc->seek_n = lower.n;
        if (start_after.n && str_cmp(start_after, prefix) >= 0)
                seek_behind(sc, start_after);
        return begin(sc, lower, successor(upper_b, upper.n), ret);
}

struct err *store_scan_open(struct store *s, uint64_t bid, struct str prefix, struct str start_after, struct scan **ret)
{
        return open_bucket(s, bid, prefix, start_after, false, false, ret);
}

struct err *store_scan_open_all(struct store *s, uint64_t bid, struct str prefix, struct str start_after,
                                struct scan **ret)
{
        return open_bucket(s, bid, prefix, start_after, true, false, ret);
}

struct err *store_scan_open_versions(struct store *s, uint64_t bid, struct str prefix, struct str start_after, bool all,
                                     struct scan **ret)
{
        return open_bucket(s, bid, prefix, start_after, all, true, ret);
}

struct err *store_scan_open_node(struct store *s, uint64_t bid, struct str start_after, struct scan **ret)
{
        ASSERT_MAY_BLOCK();
        char lower_b[RECORD_KEY_MAX];
        struct scan *sc = calloc(1, sizeof *sc);
        if (!sc)
                return err_static(ERR_NO_MEMORY);
        sc->store = s;
        sc->bid = bid;
        sc->all = sc->versions = sc->node = true;
        struct str lower = record_key_bound(bid, STR_NONE, lower_b);
        memcpy(sc->seek, lower.p, lower.n);
        sc->seek_n = lower.n;
        if (start_after.n)
                seek_behind(sc, start_after);
        return begin(sc, lower, STR_NONE, ret);
}

uint64_t store_scan_bid(const struct scan *sc)
{
        return sc->bid;
}

static bool is_void(const struct scan *sc, const struct source *src)
{
        struct mountpath *all[STORE_MOUNTPATHS_MAX];
        if (!sc->mixed || !sc->versions)
                return false;
        for (unsigned i = 0; i < sc->n; i++)
                all[i] = sc->sources[i].mp;
        return store__is_void_version(all, sc->n, src->mp, disk_iter_key(src->it));
}

static void read_key(struct scan *sc, struct source *src)
{
        while (disk_iter_valid(src->it) && is_void(sc, src))
                disk_iter_next(src->it);
        src->key = disk_iter_valid(src->it) ? disk_iter_key(src->it) : STR_NONE;
        if (!src->key.p && !sc->error)
                sc->error = disk_iter_error(src->it);
        if (sc->keys)
                tournament_set(sc->keys, (unsigned)(src - sc->sources), src->key);
}

static void seek_one(struct scan *sc, struct source *src)
{
        disk_iter_seek(src->it, (struct str){ sc->seek, sc->seek_n });
        read_key(sc, src);
}

static void seek_all(struct scan *sc)
{
        for (unsigned i = 0; i < sc->n; i++)
                seek_one(sc, &sc->sources[i]);
}

/* No source has passed a key from sc->seek on, so only those that stand before it must move. */
static void seek_forward(struct scan *sc)
{
        const unsigned *first;
        if (!sc->keys) {
                seek_all(sc);
                return;
        }
        while (!sc->error && tournament_smallest(sc->keys, &first) > 0 &&
               str_cmp(sc->sources[*first].key, (struct str){ sc->seek, sc->seek_n }) < 0)
                seek_one(sc, &sc->sources[*first]);
}

static void advance(struct scan *sc, struct source *src)
{
        disk_iter_next(src->it);
        read_key(sc, src);
}

static bool decode(struct scan *sc, const struct source *src, bool full, struct record *ret)
{
        struct str v = disk_iter_value(src->it);
        full = full || memmem(v.p, v.n, CUSTOM_SEALED, sizeof(CUSTOM_SEALED) - 1); /* its pairs tell its size */
        struct err *e = full ? record_decode(src->key, v, ret) : record_decode_brief(src->key, v, ret);
        if (!e)
                return true;
        atomic_fetch_add(&sc->store->stat_corrupt, 1);
        sc->error = err_first(sc->error, err_wrap(e, "scan of %s", src->mp->path));
        return false;
}

/* Of two records of a key. Copies count for themselves only while their originals may be lost. */
static bool is_newer(const struct scan *sc, const struct record *a, const struct record *b)
{
        return !sc->mixed && a->copy != b->copy ? b->copy : record_cmp(a, b) > 0;
}

/* The source with the smallest key, and of several with that key the one with the largest stamp; the others go on. None
 * goes on before the smallest key is known: it would not be counted among the copies when its key's turn comes. Null at
 * the end or on error. */
static struct source *smallest(struct scan *sc)
{
        const unsigned *equal;
        unsigned n = sc->keys && !sc->error ? tournament_smallest(sc->keys, &equal) : 0;
        struct source *best = n > 0 ? &sc->sources[equal[0]] : NULL;
        sc->copies = 1;
        for (unsigned i = 1; i < n && !sc->error; i++) {
                struct source *src = &sc->sources[equal[i]];
                struct record a, b;
                if (!decode(sc, best, false, &a) || !decode(sc, src, false, &b))
                        return NULL;
                bool newer = is_newer(sc, &b, &a);
                sc->copies = stamp_cmp(a.stamp, b.stamp) == 0 ? sc->copies + 1 : newer ? 1 : sc->copies;
                advance(sc, newer ? best : src);
                best = newer ? src : best;
        }
        return sc->error ? NULL : best;
}

/* The position behind all buckets up to `bid`. */
static void seek_bucket_behind(struct scan *sc, uint64_t bid)
{
        sc->seek_n = record_key_bound(bid + 1, STR_NONE, sc->seek).n;
        if (bid == UINT64_MAX) { /* no id after it: a key longer than all of its names */
                memset(sc->seek, 0xff, sizeof sc->seek);
                sc->seek_n = sizeof sc->seek;
        }
        seek_forward(sc);
}

/* Notes the bucket of a key. False: it was dropped, or holds slices, and the sources stand behind it now. */
static bool enter_bucket(struct scan *sc, struct str k)
{
        struct obj_key key;
        struct err *e = record_key_parse(k, &key);
        if (e) {
                sc->error = err_first(sc->error, e);
                return false;
        }
        sc->bid = key.bid;
        if (!(key.bid & BID_SLICES) && !store__dropped(sc->store, key.bid))
                return true;
        seek_bucket_behind(sc, key.bid & BID_SLICES ? key.bid | (BID_SLICES - 1) : key.bid);
        return false;
}

/* Records hear of reads late; whose content is open knows. */
static void add_reads(struct scan *sc, struct str name, struct obj_meta *m)
{
        struct obj_key key = { sc->bid, name };
        struct content *c = cache_peek(sc->store->cache, &key, obj_key_digest(&key));
        if (!c)
                return;
        m->atime_ns = MAX(m->atime_ns, atomic_load_explicit(&c->atime_ns, memory_order_relaxed));
        content_unref(c);
}

/* The source stands at an older version that is not wanted; of many in a row the rest is not read. */
static void skip_older(struct scan *sc, struct source *src, struct str key)
{
        if (++sc->skipped < SKIP_MAX) {
                advance(sc, src);
                return;
        }
        sc->skipped = 0;
        sc->seek_n = object_name_of(key).n;
        memmove(sc->seek, key.p, sc->seek_n);
        sc->seek[sc->seek_n++] = '\1';
        seek_forward(sc);
}

static bool is_asked_for(const struct scan *sc, const struct record *r)
{
        return sc->all || (sc->versions ? record_kept(r) : record_alive(r));
}

void store_scan_show_progress(struct scan *sc, unsigned n)
{
        sc->progress_every = n;
}

static bool shows_progress(const struct scan *sc, const struct record *r)
{
        return sc->progress_every != 0 && sc->hidden >= sc->progress_every && !r->moved;
}

bool store_scan_next(struct scan *sc, bool full, struct str *ret_name, struct obj_meta *ret_meta)
{
        if (sc->started && sc->handed)
                advance(sc, sc->handed);
        else if (sc->handed && str_cmp(sc->handed->key, (struct str){ sc->seek, sc->seek_n }) < 0)
                seek_forward(sc);
        else if (!sc->started)
                seek_all(sc);
        sc->started = true;
        for (;;) {
                sc->handed = NULL;
                struct source *src = sc->n == 1 && !sc->error ? &sc->sources[0] : smallest(sc);
                if (!src || !src->key.p)
                        return false;
                if (sc->node && !enter_bucket(sc, src->key)) {
                        if (sc->error)
                                return false;
                        continue;
                }
                if (UNLIKELY(!sc->versions && object_is_older(str_skip(src->key, 8)))) {
                        skip_older(sc, src, src->key);
                        continue;
                }
                sc->skipped = 0;
                if (!decode(sc, src, full, &sc->record))
                        return false;
                bool left = sc->record.copy && !sc->mixed; /* what a delete did not reach yet */
                if (!left && (is_asked_for(sc, &sc->record) || shows_progress(sc, &sc->record))) {
                        sc->hidden = 0;
                        *ret_name = str_skip(src->key, 8);
                        store__meta_of(&sc->record, src->mp, ret_meta);
                        ret_meta->copies = sc->copies;
                        if (!full && sc->record.where == RECORD_CHUNKS)
                                ret_meta->chunks = 1; /* not counted, but clients ask whether there are any */
                        if (full && record_alive(&sc->record))
                                add_reads(sc, *ret_name, ret_meta);
                        sc->handed = src;
                        return true;
                }
                sc->hidden++;
                sc->tombstones += !record_kept(&sc->record);
                advance(sc, src);
        }
}

void store_scan_seek(struct scan *sc, struct str name)
{
        sc->seek_n = record_key_bound(sc->bid, name, sc->seek).n;
        sc->started = false;
}

struct err *store_scan_close(struct scan *sc)
{
        struct err *e = sc->error;
        gaps_count(sc->tombstones);
        for (unsigned i = 0; i < sc->n; i++) {
                disk_iter_free(sc->sources[i].it);
                mountpath_leave(sc->sources[i].mp);
        }
        free(sc->keys);
        free(sc->sources);
        free(sc);
        return e;
}
