/* store/mirror/resilver.c: moves every object to the mountpath that HRW gives it, and forgets older copies and tombstones that
 * nobody needs any more.
 *
 * Each mountpath's records are walked in order, by a thread of its own. A key that belongs elsewhere is moved (move.c),
 * and a mirrored key is arranged (mend.c). The keys of a page share their syncs: first all new records are synced, and
 * then the old ones are forgotten. Files of up to 1 MiB are copied as groups when their page ends (grouped.h).
 * Requests go on meanwhile: a write that comes between wins by its stamp. The walk stands in the set for one page at a
 * time. Only a pass during which the set did not change proves that everything lies right; then the mixed mark goes.
 * Tombstones go when no absent mountpath can bring an old copy back, at the end of such a pass.
 *
 * An object whose missing mirror copy has no room is passed over, because the moves of later keys may make room.
 *
 * An object that can not be read stays where it is, is said to the log and counted; all others are moved. The pass ends
 * with CORRUPT then, and the set stays mixed: the object goes on to answer with an error, not with "not found". */
#include "base/list.h"
#include "os/crew.h"
#include "os/fault.h"
#include "store/bucket_names.h"
#include "store/commit/commit.h"
#include "store/content/group.h"
#include "store/disks/reads.h"
#include "store/disks/reservation.h"
#include "store/engine.h"
#include "store/mirror/resilver.h"

#include "store/disks/mountpath.h"
#include "store/mirror/grouped.h"
#include "store/mirror/mirror.h"
#include "store/mirror/move.h"
#include "store/mirror/rescue.h"

#define KEY_LOCKS 256u
#define STEP 256u /* records */
#define PAGE_KEYS 128u
/* A write of a key waits while its lock is held, and each of these keys can take a read from the disk. */
#define LOCKED_MAX 32u
#define PAGE_BYTES ((uint64_t)1 << 20) /* of data; a change of the set waits for the page */
#define GROUPED_BYTES ((uint64_t)8 << 20) /* the same for files that share their syncs */

/* The walks of all mountpaths. */
struct walk {
        struct store *store;
        bool (*go_on)(void *arg, uint64_t objects, uint64_t bytes);
        void *arg;
        _Atomic uint64_t objects, bytes;
        _Atomic uint64_t corrupt; /* stay where they are */
        _Atomic uint64_t refused; /* objects whose missing copies had no room in this pass */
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
        struct list waiting[KEY_LOCKS]; /* of struct waiting_key; guarded by keys[] */
};

/* A key whose work ends with its page. */
struct pending {
        struct str k;
        struct obj_key key;
        struct stamp stamp; /* as the walk has read it */
        struct reservation space; /* of a move whose file waits for a group */
};

/* A key of the page that has copies. */
struct mirrored_key {
        struct obj_key key;
        uint64_t size; /* for the progress, if the key `counts` */
        bool counts;
        struct err *err; /* the outcome */
        bool has_rest;   /* mountpaths other than its places have the key too */
        struct grouped_key *grouped; /* may be null */
};

/* A mirrored key whose files wait for the page's group. */
struct waiting_key {
        struct mirrored_key mirrored;
        struct str k;
        struct list link; /* keeps the other walks from copying the same files */
};

/* The work that one thread has begun on the mountpath that it walks. */
struct page {
        struct walk *walk;
        struct mountpath *mp;
        struct mp_set *set; /* null while nothing is pending */
        struct arena arena;
        unsigned keys, nmoves, nmirrored, narranged, nwaiting;
        uint64_t bytes, grouped_bytes;
        struct pending moved[PAGE_KEYS];
        struct move moves[PAGE_KEYS];
        struct mirrored_key mirrored[PAGE_KEYS]; /* the first `narranged` have their copies */
        struct waiting_key waiting[PAGE_KEYS];
        struct grouped_key grouped[PAGE_KEYS]; /* one for each waiting key */
        bool unsynced[STORE_MOUNTPATHS_MAX]; /* by index: it may have lazy copies */
        struct commit_op ops[STORE_MOUNTPATHS_MAX];
};
_Static_assert(PAGE_KEYS <= STORE_MOUNTPATHS_MAX, "`ops` serves moves and syncs");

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

static unsigned lock_of(struct str k)
{
        return (unsigned)(hash_xxh3(k.p, k.n) % KEY_LOCKS);
}

/* The key in the page of another walk, which is about to put it in order; or null. The result is valid while the caller
 * holds the walks' lock of the key. */
static const struct waiting_key *find_waiting(const struct walk *w, struct str k)
{
        if (w->threads == NULL)
                return NULL;
        LIST_FOREACH (at, &w->threads->waiting[lock_of(k)])
                if (str_eq(LIST_ENTRY(at, struct waiting_key, link)->k, k))
                        return LIST_ENTRY(at, struct waiting_key, link);
        return NULL;
}

/* ---- pages ---- */

/* Takes the outcome of a move. */
static struct err *end_move(struct page *p, const struct pending *x, const struct move *m, struct err *e)
{
        bool gone = err_code(e) == ERR_NOT_FOUND || err_code(e) == ERR_BUSY;
        if (err_code(e) == ERR_CORRUPT || (gone && unchanged(p->mp, x->k, x->stamp))) {
                if (superseded(m->to, x->k, x->stamp)) {
                        err_free(e);
                        return forget(p->mp, &x->key, COMMIT_FORGET, x->stamp);
                }
                leave_corrupt(p->walk, p->mp, &x->key, e);
                return NULL;
        }
        if (gone) { /* removed or replaced since the walk read it */
                err_free(e);
                return NULL;
        }
        TRY(e);
        p->walk->objects++;
        p->walk->bytes += m->record.size;
        return NULL;
}

static struct err *end_moves(struct page *p)
{
        struct err *e = NULL;
        if (p->nmoves > 0)
                store__move_all(p->moves, p->ops, p->nmoves);
        for (unsigned i = 0; i < p->nmoves; i++) {
                reservation_end(&p->moved[i].space);
                e = err_first(e, end_move(p, &p->moved[i], &p->moves[i], p->moves[i].err));
        }
        return e;
}

static struct err *sync_disks(struct page *p)
{
        struct commit_page syncs;
        struct err *e = NULL;
        unsigned n = 0;
        for (unsigned i = 0; i < p->set->nall; i++)
                if (p->unsynced[p->set->mp[i]->index])
                        p->ops[n++] = (struct commit_op){ .kind = COMMIT_ROWS, .disk = p->set->mp[i] };
        memset(p->unsynced, 0, sizeof(p->unsynced));
        store__page_queue(&syncs, NULL, p->ops, n);
        (void)store__page_wait(&syncs, 0);
        for (unsigned i = 0; i < n; i++)
                e = err_first(e, p->ops[i].err);
        return e;
}

/* Takes e. */
static struct err *unless_corrupt(struct page *p, const struct obj_key *key, struct err *e)
{
        if (err_code(e) != ERR_CORRUPT)
                return e;
        leave_corrupt(p->walk, p->mp, key, e);
        return NULL;
}

/* The locks stay until the copies are committed. Otherwise a delete could miss a copy that is about to appear. The thread
 * waits only for its first lock. */
static struct err *arrange_lazily(struct mp_set *set, struct mirrored_key *keys, unsigned n, struct reservation *space)
{
        struct store *s = set->mp[0]->store;
        for (unsigned locked; n > 0; keys += locked, n -= locked) {
                struct placements later = {};
                arena_init(&later.arena, 64 * 1024, 0);
                mirror__lock(s, obj_key_digest(&keys->key));
                for (locked = 1; locked < MIN(n, LOCKED_MAX) && mirror__trylock(s, obj_key_digest(&keys[locked].key));)
                        locked++;
                for (struct mirrored_key *x = keys; x < keys + locked; x++)
                        x->err = mirror__arrange(set, &x->key,
                                                 x->grouped != NULL ? &x->grouped->space : space,
                                                 (struct arrangement){ .locked = true,
                                                                       .later = &later,
                                                                       .ret_has_rest = &x->has_rest,
                                                                       .grouped = x->grouped });
                struct err *e = store__place_waiting(&later);
                for (unsigned i = 0; i < locked; i++)
                        mirror__unlock(s, obj_key_digest(&keys[i].key));
                TRY(e);
        }
        return NULL;
}

/* Adds the copies of the mirrored keys that wait. After an error, no copy of those keys is removed. */
static struct err *add_copies(struct page *p, struct reservation *space)
{
        struct mirrored_key *first = &p->mirrored[p->narranged], *end = &p->mirrored[p->nmirrored];
        struct err *e = arrange_lazily(p->set, first, (unsigned)(end - first), space);
        for (struct mirrored_key *x = first; x < end; x++) {
                if (!e && !x->err && x->counts) {
                        p->walk->objects++;
                        p->walk->bytes += x->size;
                }
                e = err_first(e, unless_corrupt(p, &x->key, x->err));
        }
        if (e)
                p->nmirrored = p->narranged;
        p->narranged = p->nmirrored;
        return e;
}

/* A key whose files must still be copied is arranged alone, so that no other key stays locked during its syncs. */
static struct err *add_grouped_copies(struct page *p, struct reservation *space)
{
        if (p->nwaiting == 0)
                return NULL;
        mirror__group_keys(p->set, p->mp, p->grouped, p->nwaiting, &p->arena);
        FAULT_POINT("store.mirror.grouped");
        for (unsigned i = 0; i < p->nwaiting; i++)
                if (p->grouped[i].is_complete)
                        p->mirrored[p->nmirrored++] = p->waiting[i].mirrored;
        TRY(add_copies(p, space));
        for (unsigned i = 0; i < p->nwaiting; i++)
                if (!p->grouped[i].is_complete) {
                        p->mirrored[p->nmirrored++] = p->waiting[i].mirrored;
                        TRY(add_copies(p, space));
                }
        return NULL;
}

static void end_waiting(struct page *p)
{
        for (struct waiting_key *x = p->waiting; x < p->waiting + p->nwaiting; x++) {
                mirror__end_grouped(x->mirrored.grouped);
                if (p->walk->threads == NULL)
                        continue;
                LOCK_SCOPE(&p->walk->threads->keys[lock_of(x->k)]);
                list_remove(&x->link);
        }
        p->nwaiting = 0;
}

static struct err *end_copies(struct page *p)
{
        AUTO_RESERVATION struct reservation space = { .purpose = SPACE_FOR_REPLACEMENT }; /* for small records */
        struct err *e = add_copies(p, &space);
        if (!e)
                e = add_grouped_copies(p, &space);
        end_waiting(p);
        TRY(err_first(e, sync_disks(p)));
        for (const struct mirrored_key *x = p->mirrored; x < p->mirrored + p->nmirrored; x++)
                if (x->has_rest)
                        TRY(unless_corrupt(p, &x->key,
                                           mirror__forget_rest(p->set, &x->key, p->unsynced)));
        return sync_disks(p);
}

/* Makes all that is pending durable, and leaves the set. */
static struct err *page_end(struct page *p)
{
        if (!p->set)
                return NULL;
        struct err *e = p->keys > 0 ? end_moves(p) : NULL;
        if (p->keys > 0)
                e = err_first(e, end_copies(p));
        store__set_leave(p->set);
        p->set = NULL;
        p->keys = p->nmoves = p->nmirrored = p->narranged = 0;
        p->bytes = p->grouped_bytes = 0;
        arena_reset(&p->arena);
        return e;
}

static bool page_must_end(const struct page *p)
{
        return p->keys == 0 || p->keys == PAGE_KEYS || p->bytes - p->grouped_bytes >= PAGE_BYTES ||
               p->grouped_bytes >= GROUPED_BYTES || atomic_load(&p->walk->store->set) != p->set;
}

static struct err *page_add(struct page *p, struct str k, const struct record *r, struct pending *ret)
{
        *ret = (struct pending){ .k = str_arena(&p->arena, k), .stamp = r->stamp };
        if (!ret->k.p)
                return err_static(ERR_NO_MEMORY);
        p->keys++;
        p->bytes += r->size;
        return record_key_parse(ret->k, &ret->key);
}

/* ---- one record ---- */

static struct reservation take_over(struct reservation *space)
{
        struct reservation taken = *space;
        *space = (struct reservation){ .purpose = taken.purpose };
        return taken;
}

/* Begins to bring a record to the mountpath that it belongs to. */
static struct err *move_one(struct page *p, struct mountpath *chosen, struct str k,
                            const struct record *r, struct reservation *space)
{
        struct pending *x = &p->moved[p->nmoves];
        struct move *m = &p->moves[p->nmoves];
        TRY(page_add(p, k, r, x));
        *m = (struct move){ .from = p->mp, .to = chosen, .key = x->key, .may_group = true };
        struct err *e = store__rescue(p->set, &x->key, false);
        if (!e)
                e = store__move_prepare(m);
        if (e)
                return end_move(p, x, m, e);
        if (m->is_grouped) {
                p->grouped_bytes += r->size;
                x->space = take_over(space);
        }
        p->nmoves++;
        return NULL;
}

static void wait_for_group(struct page *p, struct str k, struct mirrored_key mirrored,
                           struct reservation *space)
{
        struct threads *t = p->walk->threads;
        struct waiting_key *x = &p->waiting[p->nwaiting];
        mirrored.grouped = &p->grouped[p->nwaiting++];
        *mirrored.grouped = (struct grouped_key){ .key = mirrored.key, .space = take_over(space) };
        *x = (struct waiting_key){ .mirrored = mirrored, .k = k };
        if (t != NULL)
                list_append(&t->waiting[lock_of(k)], &x->link);
        p->grouped_bytes += mirrored.size;
}

/* Begins to put a key with copies in order. That is the work of the walk of its home, unless the
 * home lacks the record. A surplus copy is never left to that walk, because a client may have
 * written the home's record after the walk had passed it. */
static struct err *arrange_one(struct page *p, struct mountpath *chosen, struct str k,
                               const struct obj_key *key, const struct record *r, struct reservation *space)
{
        struct mountpath *at[MIRROR_MAX];
        struct pending x;
        struct record own;
        unsigned n = mirror__places(p->set, obj_key_digest(key),
                                    mirror__number(p->set, key->bid).want, at);
        bool is_surplus = true;
        for (unsigned i = 0; i < n; i++)
                is_surplus &= at[i] != p->mp;
        bool is_at_home = p->mp == chosen ||
                          (brief_of(chosen, k, &own) && stamp_cmp(own.stamp, r->stamp) >= 0);
        bool counts = p->walk->alone || p->mp == chosen || !is_at_home;
        if (!counts && !is_surplus)
                return NULL;
        TRY(page_add(p, k, r, &x));
        bool is_grouped = r->layout == 0 && mirror__has_small_file(r);
        for (unsigned i = 0; i < n; i++) {
                p->unsynced[at[i]->index] = true;
                is_grouped &= at[i] == p->mp || content_takes_groups(at[i]->contents);
        }
        const struct mirrored_key mirrored = { .key = x.key, .size = r->size, .counts = counts };
        if (is_grouped) {
                wait_for_group(p, x.k, mirrored, space);
                return NULL;
        }
        p->mirrored[p->nmirrored++] = mirrored;
        /* Files are copied while the caller has their space. A key must get to its home before another walk meets it. */
        return r->where == RECORD_SMALL && is_at_home ? NULL : add_copies(p, space);
}

static unsigned count_copies(const struct mp_set *set, struct str k)
{
        struct record r;
        unsigned n = 0;
        for (unsigned i = 0; i < set->nall; i++)
                n += brief_of(set->mp[i], k, &r);
        return n;
}

/* Admits the copies that the mountpaths of a key lack. A move within one file system takes no space. A move may go
 * on until space.out_of_space, but additional copies leave the clients' space alone. */
static struct err *take_space(const struct walk *w, struct mp_set *set, struct mountpath *from, struct str k,
                              const struct obj_key *key, const struct record *r, struct reservation *space)
{
        struct mountpath *at[MIRROR_MAX];
        struct record there;
        bool adds_copies = w->from.n > 0; /* store_mirror() */
        if (!record_alive(r) || r->size == 0 || r->layout != 0 || (record_is_spread(r) && !adds_copies)) /* guests are linked */
                return NULL;
        unsigned n = mirror__places(set, obj_key_digest(key), MAX(mirror__number(set, key->bid).want, 1u), at);
        for (unsigned i = 0; i < n; i++) {
                if (at[i] == from || brief_of(at[i], k, &there))
                        continue;
                if (space->disk == NULL &&
                    (adds_copies || (n > 1 && !w->alone && count_copies(set, k) < n)))
                        space->purpose = SPACE_FOR_REPAIR;
                if (space->purpose == SPACE_FOR_REPAIR || at[i]->dev != from->dev)
                        TRY(reservation_cover(space, at[i], r->size));
        }
        return NULL;
}

/* Moves, arranges or purges one record of the page's mountpath. */
static struct err *visit(struct page *p, struct str k, struct str v)
{
        struct walk *w = p->walk;
        struct mountpath *mp = p->mp;
        struct mp_set *set = p->set;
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
        if (atomic_load(&mp->closing)) /* its objects may count as lost by now, and must not reappear */
                return err_new(ERR_BUSY, "mountpath %s is being detached or disabled", mp->path);
        struct mountpath *chosen = store__set_choose(set, obj_key_digest(&key));
        const struct waiting_key *taken = find_waiting(w, k);
        if (taken != NULL) {
                if (mp == chosen && !taken->mirrored.counts) {
                        w->objects++;
                        w->bytes += r.size;
                }
                return NULL;
        }
        bool mirrored = r.copy || mirror__number(set, key.bid).most > 1;
        AUTO_RESERVATION struct reservation space = { .purpose = SPACE_FOR_CLIENT };
        struct err *e =
                chosen != mp || mirrored ? take_space(w, set, mp, k, &key, &r, &space) : NULL;
        if (err_code(e) == ERR_NO_SPACE && space.purpose == SPACE_FOR_REPAIR && w->from.n == 0) {
                w->refused++;
                err_free(e);
                return NULL;
        }
        TRY(e);
        if (space.disk == NULL) /* each new copy takes the place of an old one on its file system */
                space.purpose = SPACE_FOR_REPLACEMENT;
        if (chosen != mp && !mirrored)
                return move_one(p, chosen, k, &r, &space);
        if (r.tombstone && !r.moved && w->drop_tombstones && !set->mixed && !set->tombstones &&
            !atomic_load(&w->store->tombstones) && !store__is_replicated(w->store, key.bid)) /* no one left meanwhile, nor may other nodes have a copy */
                return forget(mp, &key, COMMIT_PURGE, r.stamp);
        return mirrored && !w->drop_tombstones ? arrange_one(p, chosen, k, &key, &r, &space) : NULL;
}

/* Several mountpaths may have a record of one key. Its lock is taken inside the set, because a page stays there. */
static struct err *visit_alone(struct page *p, struct str k, struct str v)
{
        if (!p->walk->threads)
                return visit(p, k, v);
        LOCK_SCOPE(&p->walk->threads->keys[lock_of(k)]);
        return visit(p, k, v);
}

static struct err *visit_in_page(struct page *p, struct str k, struct str v)
{
        if (!p->set)
                p->set = store__set_enter(p->walk->store);
        TRY(visit_alone(p, k, v));
        return page_must_end(p) ? page_end(p) : NULL;
}

/* ---- walks ---- */

/* Visits up to STEP records from *next on, which becomes the key to go on with; empty at the end. */
static struct err *walk_step(struct page *p, struct buf *next)
{
        const struct walk *w = p->walk;
        struct mountpath *mp = p->mp;
        struct records_iter *it;
        if (!mountpath_enter(mp))
                return err_new(ERR_BUSY, "mountpath %s is being detached or disabled", mp->path);
        struct err *e = records_iter_new(mp->records, RECORDS_OBJECTS, w->from, w->to, true, &it);
        if (!e) {
                records_iter_seek(it, next->n ? buf_str(next) : STR_NONE);
                for (unsigned i = 0; !e && i < STEP && records_iter_valid(it); i++, records_iter_next(it))
                        e = visit_in_page(p, records_iter_key(it), records_iter_value(it));
                e = err_first(e, page_end(p));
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
        AUTO_FREE struct page *p = calloc(1, sizeof(*p));
        struct err *e;
        if (!p)
                return err_static(ERR_NO_MEMORY);
        p->walk = w;
        p->mp = mp;
        arena_init(&p->arena, 16384, 0);
        do {
                e = report(w);
                if (!e)
                        e = walk_step(p, &next);
                if (!e && UNLIKELY(fault_on))
                        e = fault_point("store.walk.step");
        } while (!e && next.n > 0);
        arena_fini(&p->arena);
        return e;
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
        for (unsigned i = 0; i < KEY_LOCKS; i++) {
                mutex_init(&t.keys[i], "resilver.key", RANK_ANY);
                list_init(&t.waiting[i]);
        }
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

/* Repeats the pass while that reduces the objects without room by a tenth. Clients' deletes alone must not keep it going. */
static struct err *walk_while_room_grows(struct walk *w, const struct mp_set *set)
{
        for (uint64_t before = UINT64_MAX;; before = atomic_exchange(&w->refused, 0)) {
                w->corrupt = 0;
                TRY(walk_all(w, set));
                if (w->refused == 0)
                        return NULL;
                if (w->refused >= before - before / 10)
                        return err_new(ERR_NO_SPACE,
                                       "out of space: %llu objects have no room for their missing "
                                       "mirror copies",
                                       (unsigned long long)w->refused);
        }
}

/* Everything lies where `set` wants it, if that still is the set: says so on all mountpaths. */
static struct err *settle(struct store *s, struct mirror_pass pass)
{
        const struct mp_set *walked = pass.set;
        struct peers p;
        LOCK_SCOPE(&s->lock);
        if (atomic_load(&s->set) != walked)
                return NULL; /* the next resilver will */
        TRY(peers__load(s, &p));
        p.mixed = !peers__places_like(&p, walked); /* a change of weights may have failed halfway */
        TRY(store__set_withdraw(s));
        struct err *e = mirror__resilvered(s, pass);
        if (e) {
                atomic_store(&s->set, s->sets);
                return e;
        }
        uint64_t due = atomic_exchange(&s->resilver_due, 0);
        e = peers__publish(s, &p);
        if (e)
                atomic_store(&s->resilver_due, due);
        return e;
}

struct err *store_resilver(struct store *s, bool (*go_on)(void *arg, uint64_t objects, uint64_t bytes), void *arg)
{
        ASSERT_MAY_BLOCK();
        struct walk w = { .store = s, .go_on = go_on, .arg = arg };
        const struct mirror_pass pass = mirror__pass_begin(s);
        const struct mp_set *set = pass.set;
        TRY(walk_while_room_grows(&w, set));
        TRY(corrupt_left(&w));
        if (set->mixed || atomic_load(&s->resilver_due) != 0)
                TRY(settle(s, pass));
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
        const struct mirror_pass pass = mirror__pass_begin(s);
        TRY(walk_all(&w, pass.set));
        TRY(corrupt_left(&w));
        TRY(report(&w));
        return mirror__all_have(s, bid, pass);
}

struct err *store__empty(struct store *s, struct mountpath *mp)
{
        struct walk w = { .store = s, .alone = true };
        TRY(walk_mountpath(&w, mp));
        return corrupt_left(&w);
}
