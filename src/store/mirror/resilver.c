/* store/mirror/resilver.c: moves every object to the mountpath that HRW gives it, and forgets older copies and tombstones that
 * nobody needs any more.
 *
 * Each mountpath's records are walked in order, by a thread of its own; no two threads work on one key. A key
 * that belongs elsewhere is moved (move.c: placed, then forgotten).
 * Requests go on meanwhile: a write that comes between wins by its stamp. The walk stands in the set for one key at a
 * time. Only a pass during which the set did not change proves that everything lies right; then the mixed mark goes.
 * Tombstones go when no absent mountpath can bring an old copy back, at the end of such a pass.
 *
 * An object that can not be read stays where it is, is said to the log and counted; all others are moved. The pass ends
 * with CORRUPT then, and the set stays mixed: the object goes on to answer with an error, not with "not found". */
#include "os/crew.h"
#include "store/bucket_names.h"
#include "store/commit/commit.h"
#include "store/disks/reads.h"
#include "store/disks/reservation.h"
#include "store/engine.h"
#include "store/mirror/resilver.h"

#include "store/disks/mountpath.h"
#include "store/mirror/mirror.h"
#include "store/mirror/move.h"
#include "store/mirror/rescue.h"

#define KEY_LOCKS 256u
#define STEP 256u /* records */

/* The walks of all mountpaths. */
struct walk {
        struct store *store;
        bool (*go_on)(void *arg, uint64_t objects, uint64_t bytes);
        void *arg;
        _Atomic uint64_t objects, bytes;
        _Atomic uint64_t corrupt; /* stay where they are */
        bool drop_tombstones;
        bool alone; /* one mountpath is walked, not all */
        struct str from, to; /* keys; empty: all */
        struct threads *threads; /* null while only the caller works */
};

struct threads {
        const struct mp_set *set;
        atomic_uint next;  /* the first mountpath that nobody walks yet */
        struct mutex lock; /* guards stopped and err, and is held during go_on */
        bool stopped;
        struct err *err;   /* the first */
        struct mutex keys[KEY_LOCKS];
};

static struct err *cancelled(const struct walk *w)
{
        return err_new(ERR_CANCELLED, "resilver after %llu objects", (unsigned long long)w->objects);
}

static bool goes_on(struct walk *w)
{
        return !atomic_load(&w->store->stopping) && (!w->go_on || w->go_on(w->arg, w->objects, w->bytes));
}

static struct err *report(struct walk *w)
{
        struct threads *t = w->threads;
        if (!t)
                return goes_on(w) ? NULL : cancelled(w);
        LOCK_SCOPE(&t->lock);
        t->stopped = t->stopped || !goes_on(w);
        return t->stopped ? cancelled(w) : NULL;
}

static void leave_corrupt(struct walk *w, const struct mountpath *mp, const struct obj_key *key, struct err *e)
{
        AUTO_BUF struct buf text = BUF_INIT;
        w->corrupt++;
        log_err(LOG_ERROR, LOG_FOLDER, e, "%s: %s cannot be moved", mp->path, store__object_text(mp->store, key, &text));
}

/* The record of a key on one mountpath, in short; false if there is none that can be read. */
static bool brief_of(struct mountpath *mp, struct str k, struct record *ret)
{
        AUTO_RECORDS_VALUE struct records_value v = { STR_NONE, NULL };
        struct err *e = disk_get(mp, RECORDS_OBJECTS, k, &v);
        if (!e)
                e = record_decode_brief(k, v.data, ret);
        bool found = !e;
        err_free(e);
        return found;
}

/* Whether a record still is the one that the walk read: then its content is missing, not replaced. */
static bool unchanged(struct mountpath *mp, struct str k, struct stamp stamp)
{
        struct record r;
        return brief_of(mp, k, &r) && record_alive(&r) && stamp_cmp(r.stamp, stamp) == 0;
}

/* An older copy that somebody is about to forget needs not be readable. */
static bool superseded(struct mountpath *chosen, struct str k, struct stamp stamp)
{
        struct record r;
        return brief_of(chosen, k, &r) && stamp_cmp(r.stamp, stamp) > 0;
}

static struct err *forget(struct mountpath *mp, const struct obj_key *key, enum commit_kind kind, struct stamp stamp)
{
        struct obj_cond cond = { .kind = COND_STAMP, .stamp = stamp };
        struct commit_op op = { .kind = kind, .fast = true, .key = *key, .cond = &cond };
        struct err *e = store__commit(mp, &op);
        if (err_code(e) == ERR_NOT_FOUND)
                return NULL;
        return e;
}

/* Brings a record to the mountpath that it belongs to. */
static struct err *move_one(struct walk *w, struct mp_set *set, struct mountpath *mp, struct str k,
                            const struct obj_key *key, struct stamp stamp)
{
        struct mountpath *chosen = store__set_choose(set, obj_key_digest(key));
        uint64_t bytes = 0;
        struct err *e = store__rescue(set, key, false);
        if (!e)
                e = store__move(mp, chosen, key, &bytes);
        bool gone = err_code(e) == ERR_NOT_FOUND || err_code(e) == ERR_BUSY;
        if (err_code(e) == ERR_CORRUPT || (gone && unchanged(mp, k, stamp))) {
                if (superseded(chosen, k, stamp)) {
                        err_free(e);
                        return forget(mp, key, COMMIT_FORGET, stamp);
                }
                leave_corrupt(w, mp, key, e);
                return NULL;
        }
        if (gone) { /* removed or replaced since the walk read it */
                err_free(e);
                return NULL;
        }
        TRY(e);
        w->objects++;
        w->bytes += bytes;
        return NULL;
}

/* Has a key with copies be in order: once, where its own record is met, or where that is missing. */
static struct err *arrange_one(struct walk *w, struct mp_set *set, struct mountpath *mp, struct mountpath *chosen,
                               struct str k, const struct obj_key *key, const struct record *r)
{
        struct record own;
        if (!w->alone && mp != chosen && brief_of(chosen, k, &own) && stamp_cmp(own.stamp, r->stamp) >= 0)
                return NULL;
        struct err *e = mirror__arrange(set, key);
        if (err_code(e) == ERR_CORRUPT) {
                leave_corrupt(w, mp, key, e);
                return NULL;
        }
        TRY(e);
        w->objects++;
        w->bytes += r->size;
        return NULL;
}

/* Admits the copies that the mountpaths of a key lack. A move within one file system takes no space. */
static struct err *take_space(const struct walk *w, struct mp_set *set, struct mountpath *from, struct str k,
                              const struct obj_key *key, const struct record *r, struct reservation *space)
{
        struct mountpath *at[MIRROR_MAX];
        struct record there;
        bool adds_copies = w->from.n > 0; /* store_mirror() */
        if (!record_alive(r) || r->size == 0 || r->layout != 0 || (record_is_spread(r) && !adds_copies)) /* guests are linked */
                return NULL;
        unsigned n = mirror__places(set, obj_key_digest(key), MAX(mirror__number(set, key->bid).want, 1u), at);
        for (unsigned i = 0; i < n; i++)
                if (at[i] != from && (adds_copies || at[i]->dev != from->dev) && !brief_of(at[i], k, &there))
                        TRY(reservation_cover(space, at[i], r->size));
        return NULL;
}

/* What becomes of one record of mp. */
static struct err *visit(struct walk *w, struct mountpath *mp, struct str k, struct str v)
{
        struct obj_key key;
        struct record r;
        TRY(record_key_parse(k, &key));
        if (store__dropped(w->store, key.bid))
                return NULL;
        struct err *bad = record_decode_brief(k, v, &r);
        if (!bad && r.where == RECORD_CHUNKS)
                bad = record_decode(k, v, &r);
        if (err_code(bad) == ERR_CORRUPT) {
                leave_corrupt(w, mp, &key, bad);
                return NULL;
        }
        TRY(bad);
        struct mp_set *set = store__set_enter(w->store);
        if (atomic_load(&mp->closing)) { /* its objects may count as lost by now, and must not reappear */
                store__set_leave(set);
                return err_new(ERR_BUSY, "mountpath %s is being detached or disabled", mp->path);
        }
        struct mountpath *chosen = store__set_choose(set, obj_key_digest(&key));
        bool mirrored = r.copy || mirror__number(set, key.bid).most > 1;
        /* A resilver may go on until space.out_of_space. More copies for a bucket leave the clients' space alone. */
        AUTO_RESERVATION struct reservation space = { .purpose = w->from.n > 0 ? SPACE_FOR_REPAIR : SPACE_FOR_CLIENT };
        struct err *e = chosen != mp || mirrored ? take_space(w, set, mp, k, &key, &r, &space) : NULL;
        if (e) {
                store__set_leave(set);
                return e;
        }
        if (chosen != mp && !mirrored) {
                e = move_one(w, set, mp, k, &key, r.stamp);
        } else if (r.tombstone && !r.moved && w->drop_tombstones && !set->mixed && !set->tombstones &&
                   !atomic_load(&w->store->tombstones) && !store__is_replicated(w->store, key.bid)) /* no one left meanwhile, nor may other nodes have a copy */
                e = forget(mp, &key, COMMIT_PURGE, r.stamp);
        else if (mirrored && !w->drop_tombstones)
                e = arrange_one(w, set, mp, chosen, k, &key, &r);
        store__set_leave(set);
        return e;
}

/* Several mountpaths may have a record of one key. */
static struct err *visit_alone(struct walk *w, struct mountpath *mp, struct str k, struct str v)
{
        if (!w->threads)
                return visit(w, mp, k, v);
        LOCK_SCOPE(&w->threads->keys[hash_xxh3(k.p, k.n) % KEY_LOCKS]);
        return visit(w, mp, k, v);
}

/* Visits up to STEP records from *next on, which becomes the key to go on with; empty at the end. */
static struct err *walk_step(struct walk *w, struct mountpath *mp, struct buf *next)
{
        struct records_iter *it;
        if (!mountpath_enter(mp))
                return err_new(ERR_BUSY, "mountpath %s is being detached or disabled", mp->path);
        struct err *e = records_iter_new(mp->records, RECORDS_OBJECTS, w->from, w->to, true, &it);
        if (!e) {
                records_iter_seek(it, next->n ? buf_str(next) : STR_NONE);
                for (unsigned i = 0; !e && i < STEP && records_iter_valid(it); i++, records_iter_next(it))
                        e = visit_alone(w, mp, records_iter_key(it), records_iter_value(it));
                buf_clear(next);
                if (records_iter_valid(it))
                        buf_adds(next, records_iter_key(it));
                e = err_first(e, records_iter_error(it));
                records_iter_free(it);
        }
        mountpath_leave(mp);
        return e ? e : buf_err(next);
}

/* The mountpath is free between two steps, so that it can be detached while the walk rests. */
static struct err *walk_mountpath(struct walk *w, struct mountpath *mp)
{
        AUTO_BUF struct buf next = BUF_INIT;
        do {
                TRY(report(w));
                TRY(walk_step(w, mp, &next));
        } while (next.n > 0);
        return NULL;
}

static void walk_some(void *arg)
{
        struct walk *w = arg;
        struct threads *t = w->threads;
        for (unsigned i; (i = atomic_fetch_add(&t->next, 1)) < t->set->nall;) {
                struct err *e = walk_mountpath(w, t->set->mp[i]);
                LOCK_SCOPE(&t->lock);
                t->stopped = t->stopped || e;
                t->err = err_first(t->err, e);
        }
}

static struct err *walk_all(struct walk *w, const struct mp_set *set)
{
        struct threads t = { .set = set };
        mutex_init(&t.lock, "resilver", RANK_ANY);
        for (unsigned i = 0; i < KEY_LOCKS; i++)
                mutex_init(&t.keys[i], "resilver.key", RANK_ANY);
        w->threads = &t;
        crew_run("resilver", MAX(set->nall, 1u), walk_some, w);
        w->threads = NULL;
        for (unsigned i = 0; i < KEY_LOCKS; i++)
                mutex_fini(&t.keys[i]);
        mutex_fini(&t.lock);
        return t.err;
}

static struct err *corrupt_left(const struct walk *w)
{
        if (!w->corrupt)
                return NULL;
        return err_new(ERR_CORRUPT, "%llu objects cannot be read and were not moved; see the log, and orlop fsck",
                       (unsigned long long)w->corrupt);
}

/* Everything lies where `set` wants it, if that still is the set: says so on all mountpaths. */
static struct err *settle(struct store *s, const struct mp_set *walked)
{
        struct peers p;
        LOCK_SCOPE(&s->lock);
        if (atomic_load(&s->set) != walked)
                return NULL; /* the next resilver will */
        TRY(peers__load(s, &p));
        p.mixed = !peers__places_like(&p, walked); /* a change of weights may have failed halfway */
        TRY(store__set_withdraw(s));
        uint64_t due = atomic_exchange(&s->resilver_due, 0);
        struct err *e = peers__publish(s, &p);
        if (e)
                atomic_store(&s->resilver_due, due);
        return e;
}

struct err *store_resilver(struct store *s, bool (*go_on)(void *arg, uint64_t objects, uint64_t bytes), void *arg)
{
        ASSERT_MAY_BLOCK();
        struct walk w = { .store = s, .go_on = go_on, .arg = arg };
        struct mp_set *set = store__set_enter(s); /* waits for a change that is under way */
        store__set_leave(set);
        TRY(walk_all(&w, set));
        TRY(corrupt_left(&w));
        if (set->mixed || atomic_load(&s->resilver_due) != 0)
                TRY(settle(s, set));
        set = atomic_load(&s->set);
        if (!set || set->mixed || set->tombstones)
                return NULL;
        w.drop_tombstones = true; /* all older copies are gone now */
        TRY(walk_all(&w, set));
        return report(&w);
}

struct err *store_mirror(struct store *s, uint64_t bid,
                         bool (*go_on)(void *arg, uint64_t objects, uint64_t bytes), void *arg)
{
        ASSERT_MAY_BLOCK();
        char from[RECORD_KEY_MAX], to[RECORD_KEY_MAX];
        struct walk w = { .store = s, .go_on = go_on, .arg = arg, .from = record_key_bound(bid, STR_NONE, from) };
        if (bid < UINT64_MAX)
                w.to = record_key_bound(bid + 1, STR_NONE, to);
        struct mp_set *set = store__set_enter(s);
        unsigned copies = mirror__number(set, bid).want;
        store__set_leave(set);
        TRY(walk_all(&w, set));
        TRY(corrupt_left(&w));
        TRY(report(&w));
        return atomic_load(&s->set) == set ? mirror__all_have(s, bid, copies) : NULL;
}

struct err *store__empty(struct store *s, struct mountpath *mp)
{
        struct walk w = { .store = s, .alone = true };
        TRY(walk_mountpath(&w, mp));
        return corrupt_left(&w);
}
