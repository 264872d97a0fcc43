/* store/lost.c: see lost.h and docs/format/mountpath.md.
 *
 * A note has a hash of the IDs of the data's files. It is compared with the record whenever it is read,
 * so writes and deletes need not know about notes. */
#include "store/lost.h"

#include "os/stop.h"
#include "store/commit/commit.h"
#include "store/disks/health.h"
#include "store/disks/reads.h"
#include "store/find.h"
#include "store/lost_row.h"
#include "store/mirror/mirror.h"
#include "store/upload/upload.h"

#define REPAIRS_MAX 4096u /* in one call; their keys are held in memory */

static bool may_have_notes(const struct mountpath *mp)
{
        return mp->lost_changes != mp->lost_none_at;
}

void store__note_intact(struct mountpath *mp, const struct obj_key *key)
{
        AUTO_BUF struct buf b = BUF_INIT;
        char memory[LOST_KEY_MAX];
        struct record r;
        if (key->bid & BID_SLICES || !may_have_notes(mp))
                return;
        AUTO_ERR struct err *gone = store__record_here(mp, key, &b, &r);
        if (gone)
                return;
        struct str row = lost_row_key(key, &r, memory);
        if (lost_note_of(mp, row, &r) != NOTE_NONE)
                lost_row_write(mp, row, STR_NONE);
}

void store__note_if_corrupt(struct store *s, const struct obj_key *key, enum err_code failure)
{
        AUTO_BUF struct buf b = BUF_INIT;
        AUTO_SET struct mp_set *set = store__set_enter(s);
        struct mountpath *mp;
        struct record r;
        AUTO_ERR struct err *gone = store__record_get(set, key, false, &b, &r, &mp);
        AUTO_ERR struct err *damage = gone ? NULL : mirror__check(mp, key);
        if (!gone && err_code(damage) == ERR_CORRUPT)
                store__note_corrupt(mp, key, &r, failure);
        else if (!gone && !damage)
                store__note_intact(mp, key);
}

/* Finds the key under which the noted version is now. NOT_FOUND: the note is outdated. */
static struct err *check_note(struct mountpath *mp, const struct obj_key *version, struct str note,
                              struct obj_key *ret)
{
        const struct obj_key places[] = { { version->bid, object_name_of(version->name) },
                                          *version };
        for (size_t i = 0; i < ARRAY_LEN(places) && !store__dropped(mp->store, version->bid); i++) {
                AUTO_BUF struct buf b = BUF_INIT;
                struct record r;
                struct err *e = store__record_here(mp, &places[i], &b, &r);
                *ret = places[i];
                if (e ? e->code != ERR_NOT_FOUND : lost_row_describes(mp, note, &r))
                        return e;
                err_free(e);
        }
        return err_static(ERR_NOT_FOUND);
}

/* `fn` gets the final notes. If it is null, the provisional ones are counted instead. */
struct visit {
        struct str from, to;
        store_lost_fn *fn;
        void *arg;
        bool stopped;
        uint64_t postponed;
        struct buf *keys; /* null, or gets the bucket IDs and names of the first ones */
};

static void add_postponed(struct visit *v, const struct obj_key *key)
{
        if (++v->postponed > REPAIRS_MAX || !v->keys)
                return;
        buf_add_u64(v->keys, key->bid);
        buf_add_lstr(v->keys, key->name);
}

static struct err *visit_row(struct visit *v, struct mountpath *mp, struct str row, struct str note)
{
        struct obj_key version, key;
        if (lost_note_is_provisional(note) != (v->fn == NULL))
                return NULL;
        TRY(record_key_parse(str_skip(row, LOST_PREFIX_SIZE), &version));
        struct err *e = check_note(mp, &version, note, &key);
        if (!e && v->fn)
                v->stopped = !v->fn(v->arg, object_name_of(version.name));
        else if (!e)
                add_postponed(v, &key);
        if (err_code(e) != ERR_NOT_FOUND)
                return e;
        lost_row_write(mp, row, STR_NONE);
        return NULL;
}

static struct err *visit_disk(struct visit *v, struct mountpath *mp)
{
        uint64_t changes = mp->lost_changes;
        struct disk_iter *it;
        struct err *e = NULL;
        TRY(disk_iter_new(mp, RECORDS_META, v->from, v->to, true, &it));
        disk_iter_seek(it, v->from);
        bool empty = !disk_iter_valid(it);
        for (; !e && !v->stopped && disk_iter_valid(it); disk_iter_next(it))
                e = visit_row(v, mp, disk_iter_key(it), disk_iter_value(it));
        e = err_first(e, disk_iter_error(it));
        disk_iter_free(it);
        if (!e && empty && str_eq(v->from, STR(LOST_PREFIX)))
                mp->lost_none_at = changes;
        return e;
}

static struct err *visit_disks(struct store *s, struct visit *v)
{
        for (unsigned i = 0; i < atomic_load(&s->nmp) && !v->stopped; i++) {
                if (!may_have_notes(s->mp[i]) || !mountpath_enter(s->mp[i]))
                        continue;
                AUTO_MOUNTPATH struct mountpath *mp = s->mp[i];
                TRY(visit_disk(v, mp));
        }
        return NULL;
}

struct err *store_each_lost(struct store *s, uint64_t bid, store_lost_fn *fn, void *arg)
{
        char from[LOST_KEY_MAX], to[LOST_KEY_MAX];
        struct visit v = {
                .from = STR(LOST_PREFIX), .to = STR(LOST_PREFIX_END), .fn = fn, .arg = arg
        };
        if (bid != 0) {
                v.from = lost_row_bound(bid, STR_NONE, from);
                v.to = lost_row_bound(bid + 1, STR_NONE, to);
        }
        return visit_disks(s, &v);
}

static bool stop_at_first(void *arg, struct str name)
{
        (void)arg, (void)name;
        return false;
}

bool store_is_lost(struct store *s, const struct obj_key *name)
{
        char from[LOST_KEY_MAX], to[LOST_KEY_MAX];
        struct visit v = { .from = lost_row_bound(name->bid, name->name, from),
                           .to = lost_row_bound(name->bid, name->name, to),
                           .fn = stop_at_first };
        to[v.to.n++] = '\1';          /* the keys of its versions continue with NUL */
        err_free(visit_disks(s, &v)); /* health reports a failing disk anyway */
        return v.stopped;
}

static bool has_disk_out_of_service(struct store *s)
{
        for (unsigned i = 0; i < atomic_load(&s->nmp); i++) {
                if (atomic_load(&s->mp[i]->detached))
                        continue;
                if (!mountpath_enter(s->mp[i]))
                        return true;
                AUTO_MOUNTPATH struct mountpath *mp = s->mp[i];
                if (store__contents_missing(
                            mp)) /* the disk has vanished, and is about to be taken out */
                        return true;
        }
        return false;
}

/* Whether every record with this timestamp has corrupt data, and there is one. */
static bool all_copies_are_corrupt(struct store *s, const struct obj_key *key, struct stamp stamp)
{
        AUTO_SET struct mp_set *set = store__set_enter(s);
        unsigned corrupt = 0;
        for (unsigned i = 0; i < set->nall; i++) {
                AUTO_BUF struct buf b = BUF_INIT;
                struct record r;
                AUTO_ERR struct err *e = store__record_here(set->mp[i], key, &b, &r);
                if (err_code(e) == ERR_NOT_FOUND || (!e && stamp_cmp(r.stamp, stamp) < 0))
                        continue;
                if (e || stamp_cmp(r.stamp, stamp) > 0)
                        return false;
                e = mirror__check(set->mp[i], key);
                if (err_code(e) != ERR_CORRUPT)
                        return false;
                corrupt++;
        }
        return corrupt > 0 && !has_disk_out_of_service(s);
}

bool store_proves_corrupt(struct store *s, const struct obj_key *key, struct stamp stamp)
{
        if (!all_copies_are_corrupt(s, key, stamp))
                return false;
        enum err_code failure = mirror__make_anew(s, key);
        if (!store__is_beyond_repair(failure))
                return false;
        if (!store_is_lost(s, &(struct obj_key){ key->bid, object_name_of(key->name) }))
                store__note_if_corrupt(s, key, failure);
        return true;
}

struct err *store_put_placeholder(struct store *s, const struct obj_key *key,
                                  const struct put_attrs *given, uint64_t size)
{
        struct put_attrs a = *given;
        ASSERT(a.given && a.epoch == 0 && !a.marker);
        a.born = a.born != 0 ? a.born : a.stamp.hlc;
        a.stamp = record_placeholder_stamp(a.stamp);
        a.born = a.born != a.stamp.hlc ? a.born : 0;
        AUTO_SET struct mp_set *set = store__set_enter(s);
        struct commit_op op = { .kind = COMMIT_PUT,
                                .key = *key,
                                .attrs = &a,
                                .size = size,
                                .set = set,
                                .where = RECORD_FILE,
                                .id = RECORD_PLACEHOLDER_ID };
        return store__for_caller(store__commit_versions(set, &op, NULL, 0));
}

void store_postpone_repair(struct store *s, const struct obj_key *key)
{
        store__note_if_corrupt(s, key, ERR_UNAVAILABLE);
}

uint64_t store_count_postponed(struct store *s)
{
        struct visit v = { .from = STR(LOST_PREFIX), .to = STR(LOST_PREFIX_END) };
        err_free(visit_disks(s, &v)); /* health reports a failing disk anyway */
        return v.postponed;
}

struct err *store_repair_postponed(struct store *s)
{
        AUTO_BUF struct buf keys = BUF_INIT;
        struct visit v = { .from = STR(LOST_PREFIX), .to = STR(LOST_PREFIX_END), .keys = &keys };
        TRY(visit_disks(s, &v));
        TRY(buf_err(&keys));
        for (struct buf_reader in = buf_reader_of(buf_str(&keys));
             in.p != in.end && !stop_requested();) {
                struct obj_key key = { .bid = buf_get_u64(&in) };
                key.name = buf_get_lstr(&in);
                enum err_code failure = mirror__make_anew(s, &key);
                if (!store__repair_can_pass(failure))
                        store__note_if_corrupt(s, &key, failure);
        }
        uint64_t left = v.postponed > 0 ? store_count_postponed(s) : 0;
        return left == 0
                       ? NULL
                       : err_new(ERR_UNAVAILABLE, "%lu corrupt copies still wait for their repair",
                                 (unsigned long)left);
}
