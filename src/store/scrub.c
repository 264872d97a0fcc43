/* store/scrub.c: reads everything that is stored and puts right what proves bad, as long as another copy is whole.
 *
 * Each mountpath's records are walked in order, by a thread of its own; contents are read from the disk and compared with their checksums. An
 * object that has copies is put in order at home: a missing copy is made, a bad one rewritten. What is bad and has no other
 * copy is said to the log and counted; it stays, and goes on to answer with an error. When a pass over all has ended each
 * mountpath remembers when. The scheduled scrub also saves its position on each mountpath. */
#include "os/crew.h"
#include "os/date.h"
#include "store/bucket_names.h"
#include "store/chunks.h"
#include "store/commit/commit.h"
#include "store/describe.h"
#include "store/engine.h"
#include "store/lost.h"
#include "store/mirror/mirror.h"

#include "store/mirror/move.h"
#include "store/resilver.h"
#include "store/upkeep.h"

#define DATE_ROW STR("scrubbed")
#define POSITION_ROW STR("scrub-position") /* the unrepaired objects so far (8 bytes), and the next key */
#define KEY_END STR("\xff\xff\xff\xff\xff\xff\xff\xff\xff") /* sorts after every record's key */
#define SAVE_NS (30 * NS_PER_SEC)

/* What the walks of all mountpaths share. */
struct pass {
        struct store *store;
        uint64_t bid; /* 0: all buckets */
        bool scheduled;
        bool (*go_on)(void *arg, const struct scrub_report *so_far);
        void *arg;
        unsigned nmp;
        atomic_uint next;  /* the first mountpath that nobody walks yet */
        struct mutex lock; /* guards the rest; held during go_on, so that all walks rest when it does */
        struct scrub_report report;
        bool stopped;
        struct err *err; /* the first */
};

/* The walk of one mountpath. */
struct scrub {
        struct store *store;
        struct pass *pass;
        struct scrub_report report; /* what the pass does not know yet */
        uint64_t unrepaired, postponed;
        int64_t saved_ns; /* clock_mono */
        bool interrupted; /* between two objects */
};

static struct err *repair(struct scrub *w, struct mp_set *set, struct mountpath *mp, const struct obj_key *key,
                          struct err *e, struct err **ret_bad)
{
        enum err_code code = err_code(e);
        if (code == ERR_NOT_FOUND) { /* deleted or replaced since it was met */
                err_free(e);
                return NULL;
        }
        if (code != ERR_CORRUPT && code != ERR_IO)
                return e;
        w->report.bad++;
        struct err *e2 = mirror__number(set, key->bid).most > 1 ? mirror__mend(set, mp, key) : err_static(ERR_NOT_FOUND);
        if (!e2) {
                err_free(e);
                w->report.repaired++;
                return NULL;
        }
        err_free(e2);
        *ret_bad = e;
        return NULL;
}

/* No other copy is whole here. Outside of the set. */
static void make_anew(struct scrub *w, const struct mountpath *mp, const struct obj_key *key, bool disk_away, struct err *e)
{
        enum err_code failure = mirror__make_anew(w->store, key);
        AUTO_ERR struct err *now = failure != ERR_NONE ? store_check(w->store, key) : NULL;
        if (!now || now->code == ERR_NOT_FOUND) { /* repaired, or replaced or deleted meanwhile */
                err_free(e);
                w->report.repaired++;
                return;
        }
        AUTO_BUF struct buf text = BUF_INIT;
        if (disk_away && store_lacks_chunks(w->store, key)) { /* health must not advise deleting it */
                log_err(LOG_WARN, LOG_FOLDER, e, "%s: %s cannot be verified until a missing disk is back", mp->path,
                        store__object_text(w->store, key, &text));
                return;
        }
        if (store__repair_can_pass(failure)) {
                w->postponed++;
                log_err(LOG_WARN, LOG_FOLDER, e, "%s: %s is corrupt here, and its repair has to be repeated", mp->path,
                        store__object_text(w->store, key, &text));
                return;
        }
        w->unrepaired++;
        if (store__is_beyond_repair(failure))
                store__note_if_corrupt(w->store, key, failure);
        log_err(LOG_ERROR, LOG_FOLDER, e, "%s: %s is corrupt, and no intact copy exists", mp->path,
                store__object_text(w->store, key, &text));
}

/* A full disk must not keep the scrub from checking the other objects. */
static struct err *add_missing_copies(struct mp_set *set, const struct obj_key *key, bool *ret_lacks_room)
{
        AUTO_RESERVATION struct reservation space = { .purpose = SPACE_FOR_REPAIR };
        struct err *e = mirror__arrange(set, key, &space, (struct arrangement){ .missing = COPIES_MAKE });
        *ret_lacks_room = err_code(e) == ERR_NO_SPACE;
        if (!*ret_lacks_room)
                return e;
        err_free(e);
        return NULL;
}

static struct err *visit(struct scrub *w, struct mountpath *mp, struct str k, struct str v)
{
        struct obj_key key;
        struct record r;
        TRY(record_key_parse(k, &key));
        if (store__dropped(w->store, key.bid))
                return NULL;
        struct err *bad = record_decode_brief(k, v, &r);
        if (!bad && !record_alive(&r))
                return NULL;
        struct mp_set *set = store__set_enter(w->store);
        struct err *left = NULL;
        struct err *e = repair(w, set, mp, &key, bad ? bad : mirror__check(mp, &key), &left);
        bool lacks_room = false;
        if (!e && !set->mixed && mirror__number(set, key.bid).most > 1 && store__set_choose(set, obj_key_digest(&key)) == mp)
                e = add_missing_copies(set, &key, &lacks_room);
        if (!e && !bad && !left && (r.born || r.where == RECORD_CHUNKS))
                store__refresh_description(mp, &key);
        if (!e && !bad && !left)
                store__note_intact(mp, &key);
        bool disk_away = !bad && set->unopened;
        store__set_leave(set);
        if (lacks_room && !store_mirror_is_due(w->store, key.bid) && store_resilver_due(w->store) == 0)
                e = store_resilver_request(w->store); /* a resilver waits for space, and health reports that */
        if (left)
                make_anew(w, mp, &key, disk_away, left);
        w->report.objects++;
        w->report.bytes += bad || r.layout ? 0 : r.size;
        return e;
}

static struct err *report(struct scrub *w)
{
        struct pass *p = w->pass;
        LOCK_SCOPE(&p->lock);
        p->report.objects += w->report.objects;
        p->report.bytes += w->report.bytes;
        p->report.bad += w->report.bad;
        p->report.repaired += w->report.repaired;
        w->report = (struct scrub_report){ .objects = 0 };
        p->stopped = p->stopped || atomic_load(&w->store->stopping) || (p->go_on && !p->go_on(p->arg, &p->report));
        w->interrupted = p->stopped;
        return p->stopped ? err_new(ERR_CANCELLED, "scrub after %llu objects", (unsigned long long)p->report.objects) : NULL;
}

/* Whoever takes a mountpath out waits for its walk. Inside the set, no change is half done. */
static bool is_leaving(struct store *s, const struct mountpath *mp)
{
        if (!atomic_load(&mp->closing))
                return false;
        struct mp_set *set = store__set_enter(s);
        bool leaving = atomic_load(&mp->closing);
        store__set_leave(set);
        return leaving;
}

/* ---- dates and positions ---- */

static struct err *put_rows(struct mountpath *mp, struct commit_row *rows, unsigned n)
{
        if (!mountpath_enter(mp))
                return NULL;
        struct err *e = atomic_load(&mp->state) == MOUNTPATH_ACTIVE ? store__commit_rows(mp, rows, n, true) : NULL;
        mountpath_leave(mp);
        return e;
}

/* Appends the row's value, if there is one. */
static struct err *get_row(struct mountpath *mp, struct str key, struct buf *ret)
{
        struct records_value v = { STR_NONE, NULL };
        if (!mountpath_enter(mp))
                return NULL;
        struct err *e = records_get(mp->records, RECORDS_META, key, &v);
        buf_adds(ret, v.data);
        records_value_release(&v);
        mountpath_leave(mp);
        return e && err_code(e) != ERR_NOT_FOUND ? e : buf_err(ret);
}

static struct err *note_scrubbed(struct mountpath *mp)
{
        int64_t now = date_now_ns();
        struct commit_row rows[] = { { RECORDS_META, DATE_ROW, { (char *)&now, sizeof now }, false }, { RECORDS_META, POSITION_ROW, STR_NONE, true } };
        TRY(put_rows(mp, rows, ARRAY_LEN(rows)));
        atomic_store(&mp->scrubbed_ns, now);
        return NULL;
}

static bool is_due(const struct mountpath *mp)
{
        int64_t last = atomic_load(&mp->scrubbed_ns);
        return last != 0 && atomic_load(&mp->state) == MOUNTPATH_ACTIVE && !date_is_within(last, STORE_SCRUB_EVERY_NS);
}

/* A failure only repeats some work. */
static void save_position(struct scrub *w, struct mountpath *mp, struct str next)
{
        AUTO_BUF struct buf b = BUF_INIT;
        buf_add_u64(&b, w->unrepaired);
        buf_adds(&b, next);
        struct commit_row row = { RECORDS_META, POSITION_ROW, buf_str(&b), false };
        log_err(LOG_WARN, LOG_FOLDER, b.bad ? buf_err(&b) : put_rows(mp, &row, 1), "%s: save the position of the scrub", mp->path);
        w->saved_ns = clock_mono_ns();
}

static struct str key_of_position(const struct buf *row)
{
        return row->n > sizeof(uint64_t) ? str_skip(buf_str(row), sizeof(uint64_t)) : STR_NONE;
}

/* ---- walks ---- */

static struct err *walk(struct scrub *w, struct mountpath *mp, struct str from, struct str to)
{
        struct records_iter *it;
        if (!mountpath_enter(mp))
                return NULL;
        struct err *e = records_iter_new(mp->records, RECORDS_OBJECTS, from, to, true, &it);
        if (!e) {
                for (records_iter_seek(it, STR_NONE); !e && records_iter_valid(it) && !is_leaving(w->store, mp); records_iter_next(it)) {
                        if (w->pass->scheduled && clock_mono_ns() - w->saved_ns > SAVE_NS)
                                save_position(w, mp, records_iter_key(it));
                        e = visit(w, mp, records_iter_key(it), records_iter_value(it));
                        if (!e)
                                e = report(w);
                }
                struct err *unread = records_iter_error(it);
                if (w->pass->scheduled && !unread && (!e || w->interrupted))
                        save_position(w, mp, records_iter_valid(it) ? records_iter_key(it) : KEY_END);
                e = err_first(e, unread);
                records_iter_free(it);
        }
        mountpath_leave(mp);
        return e;
}

/* A bucket's objects, or its slices. */
static struct err *walk_bucket(struct scrub *w, struct mountpath *mp, uint64_t bid)
{
        char from[RECORD_KEY_MAX], to[RECORD_KEY_MAX];
        return walk(w, mp, record_key_bound(bid, STR_NONE, from), record_key_bound(bid + 1, STR_NONE, to));
}

/* For the health report, also after a restart. */
static struct err *note_unrepaired(struct mountpath *mp, uint64_t count)
{
        struct commit_row row = { RECORDS_META, STR("unrepaired"), { (char *)&count, sizeof count }, count == 0 };
        if (!mountpath_enter(mp))
                return NULL;
        bool changed = atomic_exchange(&mp->unrepaired, count) != count;
        struct err *e = changed && atomic_load(&mp->state) == MOUNTPATH_ACTIVE ? store__commit_rows(mp, &row, 1, true) : NULL;
        mountpath_leave(mp);
        return e;
}

/* The walk cannot find this damage, because it reads through descriptors that are already open. */
static void check_database_files(struct pass *p, struct mountpath *mp)
{
        if (!mountpath_enter(mp))
                return;
        struct err *e = records_check_files(mp->records);
        mountpath_leave(mp);
        bool damaged = err_code(e) == ERR_CORRUPT;
        log_err(LOG_ERROR, LOG_FOLDER, e, "%s: check the files of the metadata database", mp->path);
        LOCK_SCOPE(&p->lock);
        p->report.bad_databases += damaged;
}

static struct err *walk_mountpath(struct pass *p, struct mountpath *mp)
{
        struct scrub w = { .store = p->store, .pass = p, .saved_ns = clock_mono_ns() };
        AUTO_BUF struct buf position = BUF_INIT;
        if (p->scheduled && !is_due(mp))
                return NULL;
        if (p->scheduled)
                TRY(get_row(mp, POSITION_ROW, &position));
        if (position.n > sizeof(uint64_t)) {
                struct buf_reader r = buf_reader_of(buf_str(&position));
                w.unrepaired = buf_get_u64(&r);
                log_info("%s: the interrupted scrub continues", mp->path);
        }
        check_database_files(p, mp);
        if (!p->bid) {
                TRY(walk(&w, mp, key_of_position(&position), STR_NONE));
                atomic_store(&mp->postponed, w.postponed);
                return note_unrepaired(mp, w.unrepaired);
        }
        TRY(walk_bucket(&w, mp, p->bid));
        TRY(walk_bucket(&w, mp, p->bid | BID_SLICES));
        TRY(walk_bucket(&w, mp, p->bid | BID_SLICES | BID_LAYOUTS));
        uint64_t before = atomic_load(&mp->unrepaired), postponed = atomic_load(&mp->postponed);
        atomic_store(&mp->postponed, MAX(w.postponed, postponed));
        return note_unrepaired(mp, MAX(w.unrepaired, before));
}

static void walk_mountpaths(void *arg)
{
        struct pass *p = arg;
        for (unsigned i; (i = atomic_fetch_add(&p->next, 1)) < p->nmp;) {
                struct err *e = walk_mountpath(p, p->store->mp[i]);
                LOCK_SCOPE(&p->lock);
                p->stopped = p->stopped || e;
                p->err = err_first(p->err, e);
        }
}

static struct err *run(struct pass *p, struct scrub_report *ret)
{
        ASSERT_MAY_BLOCK();
        p->nmp = atomic_load(&p->store->nmp);
        mutex_init(&p->lock, "scrub", RANK_ANY);
        crew_run("scrub", MAX(p->nmp, 1u), walk_mountpaths, p);
        mutex_fini(&p->lock);
        *ret = p->report;
        return p->err;
}

struct err *store_scrub(struct store *s, uint64_t bid, bool (*go_on)(void *arg, const struct scrub_report *so_far),
                        void *arg, struct scrub_report *ret)
{
        struct pass p = { .store = s, .bid = bid, .go_on = go_on, .arg = arg };
        TRY(run(&p, ret));
        for (unsigned i = 0; !bid && i < p.nmp; i++)
                TRY(note_scrubbed(s->mp[i]));
        return NULL;
}

struct err *store_scrub_continue(struct store *s, bool (*go_on)(void *arg, const struct scrub_report *so_far), void *arg,
                                 struct scrub_report *ret)
{
        struct pass p = { .store = s, .scheduled = true, .go_on = go_on, .arg = arg };
        return run(&p, ret);
}

struct err *store_scrub_complete(struct store *s)
{
        for (unsigned i = 0; i < atomic_load(&s->nmp); i++) {
                AUTO_BUF struct buf position = BUF_INIT;
                if (is_due(s->mp[i]))
                        TRY(get_row(s->mp[i], POSITION_ROW, &position));
                if (str_eq(key_of_position(&position), KEY_END))
                        TRY(note_scrubbed(s->mp[i]));
        }
        return NULL;
}

struct err *store_check(struct store *s, const struct obj_key *key)
{
        ASSERT_MAY_BLOCK();
        struct mp_set *set = store__set_enter(s);
        struct err *e = mirror__check(store__set_choose(set, obj_key_digest(key)), key);
        store__set_leave(set);
        return e;
}

void store_set_mend(struct store *s, store_mend_fn *fn, void *arg)
{
        s->mend_arg = arg;
        s->mend = fn;
}

static struct err *load_date(struct mountpath *mp)
{
        AUTO_BUF struct buf row = BUF_INIT;
        int64_t ns;
        TRY(get_row(mp, DATE_ROW, &row));
        if (row.n != sizeof ns) /* what is new was written just now */
                return note_scrubbed(mp);
        memcpy(&ns, row.p, sizeof ns);
        atomic_store(&mp->scrubbed_ns, MAX(ns, (int64_t)1));
        return NULL;
}

struct err *store_scrub_is_due(struct store *s, bool *ret)
{
        *ret = false;
        for (unsigned i = 0; i < atomic_load(&s->nmp); i++) {
                if (atomic_load(&s->mp[i]->state) == MOUNTPATH_ACTIVE)
                        TRY(load_date(s->mp[i]));
                *ret = *ret || is_due(s->mp[i]);
        }
        return NULL;
}

uint64_t store_scrub_postponed(struct store *s)
{
        uint64_t sum = 0;
        for (unsigned i = 0; i < atomic_load(&s->nmp); i++)
                if (atomic_load(&s->mp[i]->state) == MOUNTPATH_ACTIVE)
                        sum += atomic_load(&s->mp[i]->postponed);
        return sum;
}

int64_t store_scrub_age_ns(struct store *s, unsigned index)
{
        int64_t last = atomic_load(&s->mp[index]->scrubbed_ns);
        return last != 0 ? MAX(date_now_ns() - last, (int64_t)0) : 0;
}
