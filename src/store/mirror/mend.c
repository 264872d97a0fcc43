/* store/mirror/mend.c: putting the copies of one key in order, and a good copy in place of a bad one.
 *
 * In order means: the newest record at home, as many copies as the bucket wants on the next mountpaths, nothing
 * elsewhere. While the set is mixed the newest record is looked for everywhere, and a copy whose original is lost takes
 * its place; else the record at home is the truth, and a copy without one is what a delete left behind.
 *
 * Nothing is removed before the copies that stay are synced, and the data of one has been verified. */
#include "store/bucket_names.h"
#include "store/commit/commit.h"
#include "store/disks/reads.h"
#include "store/disks/reservation.h"
#include "store/engine.h"
#include "store/find.h"
#include "store/lost.h"
#include "store/lost_row.h"
#include "store/mirror/mirror.h"

#include "store/mirror/move.h"
#include "store/mirror/rescue.h"

enum held { NOTHING, RECORD, BAD }; /* BAD: a record that can not be read */

/* What one mountpath has of a key. */
static struct err *look(struct mountpath *mp, const struct obj_key *key, struct buf *b, struct record *ret,
                        enum held *ret_held)
{
        buf_clear(b);
        struct err *e = store__record_here(mp, key, b, ret);
        *ret_held = !e ? RECORD : err_code(e) == ERR_CORRUPT ? BAD : NOTHING;
        if (err_code(e) != ERR_NOT_FOUND && err_code(e) != ERR_CORRUPT)
                return e;
        err_free(e);
        return NULL;
}

/* Has `to` hold a record like this one, its contents from any other mountpath that has them. how.again: in place of the same
 * that is bad there. NOT_FOUND: no other has it. */
static struct err *take_from_others(struct mp_set *set, struct mountpath *to, const struct obj_key *key,
                                    const struct record *like, struct placing how)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct err *first = NULL;
        bool copy = store__set_choose(set, obj_key_digest(key)) != to;
        for (unsigned i = 0; i < set->nall; i++) {
                struct record r;
                enum held held;
                if (set->mp[i] == to)
                        continue;
                struct err *e = look(set->mp[i], key, &b, &r, &held);
                if (!e && (held != RECORD || record_cmp(&r, like) != 0))
                        continue;
                if (!e)
                        e = mirror__copy(set->mp[i], to, key, &r, copy, how);
                if (!e) {
                        err_free(first);
                        return NULL;
                }
                first = err_first(first, e);
        }
        return first ? first : err_static(ERR_NOT_FOUND);
}

/* The newest record of all mountpaths, without its texts, and where it is; of equal ones the one at home. */
static struct err *newest(struct mp_set *set, struct mountpath *home, const struct obj_key *key, struct record *ret,
                          struct mountpath **ret_mp)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct record r;
        enum held held;
        *ret_mp = NULL;
        for (unsigned i = 0; i <= set->nall; i++) {
                struct mountpath *mp = i ? set->mp[i - 1] : home;
                if (i && mp == home)
                        continue;
                TRY(look(mp, key, &b, &r, &held));
                if (held != RECORD || (*ret_mp && record_cmp(&r, ret) <= 0))
                        continue;
                *ret = r;
                ret->custom = ret->chunks = STR_NONE;
                *ret_mp = mp;
        }
        return NULL;
}

/* The record at home becomes the newest that there is, and no copy. */
static struct err *bring_home(struct mp_set *set, struct mountpath *home, const struct obj_key *key, struct placing how)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct record r;
        struct mountpath *at;
        enum held held;
        TRY(newest(set, home, key, &r, &at));
        if (!at)
                return NULL;
        if (at != home)
                return take_from_others(
                        set, home, key, &r,
                        (struct placing){ .lazy = how.lazy, .space = how.space, .grouped = how.grouped });
        if (!r.copy)
                return NULL;
        TRY(look(home, key, &b, &r, &held));
        r.copy = false;
        return held == RECORD ? store__place(home, key, &r, STR_NONE, (struct placing){ .again = true, .lazy = how.lazy }) : NULL;
}

/* Reads all of what a mountpath holds of a key. CORRUPT, IO. */
static struct err *verify(struct mountpath *mp, const struct obj_key *key, const struct record *r)
{
        struct content *c;
        if (!record_alive(r))
                return NULL;
        TRY(store__content_open(mp, key, r, &c));
        struct err *e = content__verify(c, 0, r->size);
        content_unref(c);
        return e;
}

static struct err *mend(struct mp_set *set, struct mountpath *mp, const struct obj_key *key)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct record r;
        struct mountpath *at = mp;
        enum held held;
        struct err *bad = NULL;
        TRY(look(mp, key, &b, &r, &held));
        if (held == NOTHING)
                return NULL; /* deleted since somebody met it */
        if (held == RECORD) {
                bad = verify(mp, key, &r);
                if (!mirror__is_bad(bad))
                        return bad;
        } else /* a change has its copies before it counts, so the newest of them is the record, or newer */
                TRY(newest(set, mp, key, &r, &at));
        AUTO_RESERVATION struct reservation space = { .purpose = SPACE_FOR_REPLACEMENT };
        struct err *e = at ? take_from_others(set, mp, key, &r, (struct placing){ .again = true, .space = &space })
                           : err_static(ERR_NOT_FOUND);
        if (err_code(e) == ERR_NOT_FOUND) {
                err_free(e);
                return bad ? bad : err_new(ERR_CORRUPT, "no other copy of " STR_FMT, STR_ARG(key->name));
        }
        err_free(bad);
        AUTO_BUF struct buf text = BUF_INIT;
        if (!e)
                log_info("%s: %s was corrupt and has been repaired", mp->path, store__object_text(mp->store, key, &text));
        return e;
}

/* Finds the next mountpath, from *i on, that has the key but is none of its places. *i is set->nall if there is none. */
static struct err *find_rest(struct mp_set *set, const struct obj_key *key, unsigned *i, struct stamp *ret_stamp)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct mountpath *at[MIRROR_MAX];
        unsigned n = mirror__places(set, obj_key_digest(key), mirror__number(set, key->bid).want, at);
        for (; *i < set->nall; ++*i) {
                bool stays = false;
                struct record r;
                enum held held;
                for (unsigned j = 0; j < n; j++)
                        stays |= at[j] == set->mp[*i];
                if (stays)
                        continue;
                TRY(look(set->mp[*i], key, &b, &r, &held));
                if (held != RECORD) /* one that can not be read harms nobody */
                        continue;
                *ret_stamp = r.stamp;
                break;
        }
        return NULL;
}

/* A resilver may have put copies there lazily. */
static struct err *sync_places(struct mp_set *set, const struct obj_key *key)
{
        struct mountpath *at[MIRROR_MAX];
        unsigned n = mirror__places(set, obj_key_digest(key), mirror__number(set, key->bid).want, at);
        for (unsigned i = 0; i < n; i++)
                TRY(store__commit_rows(at[i], NULL, 0, false));
        return NULL;
}

/* Removes what lies on mountpaths that are none of the key's any more. With `unsynced`, the caller syncs before and after. */
static struct err *forget_rest(struct mp_set *set, const struct obj_key *key, bool *unsynced)
{
        bool verified = false;
        for (unsigned i = 0;; i++) {
                struct stamp stamp = { .hlc = 0 };
                TRY(find_rest(set, key, &i, &stamp));
                if (i == set->nall)
                        return NULL;
                if (!verified)
                        TRY(mend(set, store__set_choose(set, obj_key_digest(key)), key));
                if (!verified && !unsynced)
                        TRY(sync_places(set, key));
                verified = true;
                if (unsynced)
                        unsynced[set->mp[i]->index] = true;
                TRY(mirror__forget(set->mp[i], key, stamp, unsynced != NULL));
        }
}

/* An older version that the newest record of its name has become: a change that was cut off did not reach the mountpaths
 * which still have it under the older key. */
static struct err *forget_raised(struct mp_set *set, const struct obj_key *key, bool *ret_raised)
{
        AUTO_BUF struct buf b = BUF_INIT;
        const struct obj_key name = { key->bid, object_name_of(key->name) };
        struct record r;
        struct mountpath *at;
        enum held held;
        TRY(newest(set, store__set_choose(set, obj_key_digest(&name)), &name, &r, &at));
        *ret_raised = at && record_kept(&r) && record_born(&r) == object_version_born(key->name);
        if (!*ret_raised)
                return NULL;
        TRY(mend(set, at, &name));
        for (unsigned i = 0; i < set->nall; i++) {
                TRY(look(set->mp[i], key, &b, &r, &held));
                if (held == RECORD)
                        TRY(mirror__forget(set->mp[i], key, r.stamp, false));
        }
        return NULL;
}

/* An object that was spread before it was mirrored has chunks on the disks of its copies. */
static struct err *gather_chunks(struct mountpath *home, const struct obj_key *key)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct record r;
        enum held held;
        TRY(look(home, key, &b, &r, &held));
        if (held != RECORD || !record_is_spread(&r))
                return NULL;
        AUTO_RESERVATION struct reservation space = { .purpose = SPACE_FOR_CLIENT };
        return mirror__copy(home, home, key, &r, false, (struct placing){ .again = true, .space = &space });
}

/* Gives each of the key's places the newest record. *ret_raised: the key is gone. */
static struct err *fill_places(struct mp_set *set, const struct obj_key *key, struct placing how, bool *ret_raised)
{
        struct mirror_number number = mirror__number(set, key->bid);
        struct mountpath *home = store__set_choose(set, obj_key_digest(key));
        *ret_raised = false;
        if (set->mixed && object_is_older(key->name))
                TRY(forget_raised(set, key, ret_raised));
        if (*ret_raised)
                return NULL;
        TRY(store__rescue(set, key, true));
        if (set->mixed)
                TRY(bring_home(set, home, key, how));
        struct err *e = mirror__follow(set, key, number, how);
        if (mirror__is_bad(e)) { /* perhaps at home, and a copy is whole */
                struct err *e2 = mend(set, home, key);
                if (e2)
                        return err_first(e, e2);
                err_free(e);
                e = mirror__follow(set, key, number, how);
        }
        TRY(e);
        return number.want > 1 ? gather_chunks(home, key) : NULL;
}

struct err *mirror__forget_rest(struct mp_set *set, const struct obj_key *key, bool unsynced[static STORE_MOUNTPATHS_MAX])
{
        struct store *s = set->mp[0]->store;
        uint64_t digest = obj_key_digest(key);
        mirror__lock(s, digest);
        struct err *e = store__rescue(set, key, true); /* a write may have come since the first half */
        if (!e)
                e = forget_rest(set, key, unsynced);
        mirror__unlock(s, digest);
        return e;
}

/* One call of mirror__arrange(). */
struct arranging {
        struct arrangement how;
        struct placing placing;
};

static struct err *arrange_key(void *arranging, struct mp_set *set, struct mountpath *mp, const struct obj_key *key)
{
        const struct arranging *a = arranging;
        struct stamp unused;
        unsigned rest = 0;
        bool raised;
        (void)mp;
        TRY(fill_places(set, key, a->placing, &raised));
        if (raised)
                return NULL;
        if (!a->how.later)
                return forget_rest(set, key, NULL);
        TRY(find_rest(set, key, &rest, &unused));
        *a->how.ret_has_rest = rest < set->nall;
        return NULL;
}

static struct err *arrange_kept(void *arranging, struct mp_set *set, struct mountpath *mp, const struct obj_key *key)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct record r;
        enum held held;
        TRY(look(mp, key, &b, &r, &held));
        return held == RECORD && record_kept(&r) ? arrange_key(arranging, set, mp, key) : NULL;
}

/* Older versions that there are go first, then the current one, and then those that are no more: a copy gives up a content
 * only when the version that it belongs to lies there under its new key. */
static struct err *arrange_versions(struct arranging *a, struct mp_set *set, struct mountpath *home, const struct obj_key *name)
{
        for (unsigned i = 0; i < set->nall; i++)
                if (set->mixed || set->mp[i] == home)
                        TRY(store__each_older(set, set->mp[i], name, arrange_kept, a));
        TRY(arrange_key(a, set, home, name));
        for (unsigned i = 0; i < set->nall; i++)
                TRY(store__each_older(set, set->mp[i], name, arrange_key, a));
        return NULL;
}

/* Succeeds if missing copies are all that is wrong with the key: each existing copy equals the metadata record on the
 * key's first disk, and is on a disk that should have one. Returns CONFLICT otherwise. */
static struct err *check_order(void *arg, struct mp_set *set, struct mountpath *mp, const struct obj_key *key)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct mountpath *home = store__set_choose(set, obj_key_digest(key));
        struct record own, r;
        struct stamp unused;
        enum held at_home, held;
        unsigned rest = 0;
        (void)arg;
        (void)mp;
        TRY(look(home, key, &b, &own, &at_home));
        TRY(find_rest(set, key, &rest, &unused));
        bool in_order = at_home != BAD && rest == set->nall;
        for (unsigned i = 0; in_order && i < set->nall; i++) {
                if (set->mp[i] == home)
                        continue;
                TRY(look(set->mp[i], key, &b, &r, &held));
                in_order = held == NOTHING ||
                           (held == RECORD && at_home == RECORD && r.copy && !r.moved &&
                            !own.moved && stamp_cmp(r.stamp, own.stamp) == 0);
        }
        return in_order ? NULL : err_static(ERR_CONFLICT);
}

/* Clears the copy flag, which a metadata record still has after the key's first disk was lost. */
static struct err *own_record(void *arranging, struct mp_set *set, struct mountpath *home, const struct obj_key *key)
{
        const struct arranging *a = arranging;
        return bring_home(set, home, key, a->placing);
}

/* Succeeds if the caller lets the missing copies stay missing, and nothing else needs a copy. Returns CONFLICT otherwise.
 * An object that moves gets all its copies, because the resilver may have scanned its new disk already. */
static struct err *check_leaving(struct arrangement how, struct mp_set *set, struct mountpath *home, const struct obj_key *key)
{
        if (how.missing == COPIES_LEAVE_IF_AT_HOME) {
                struct mountpath *at;
                struct record r;
                TRY(store__rescue(set, key, true));
                TRY(newest(set, home, key, &r, &at));
                return at == home ? NULL : err_static(ERR_CONFLICT);
        }
        if (how.missing == COPIES_MAKE || object_is_older(key->name)) /* a noncurrent version may be current on another disk */
                return err_static(ERR_CONFLICT);
        TRY(check_order(NULL, set, home, key));
        for (unsigned i = 0; how.versions && i < set->nall; i++)
                TRY(store__each_older(set, set->mp[i], key, check_order, NULL));
        return NULL;
}

static struct err *arrange(struct arranging *a, struct mp_set *set, const struct obj_key *key)
{
        struct mountpath *home = store__set_choose(set, obj_key_digest(key));
        struct err *e = check_leaving(a->how, set, home, key);
        if (err_code(e) == ERR_CONFLICT) {
                err_free(e);
                return a->how.versions ? arrange_versions(a, set, home, key) : arrange_key(a, set, home, key);
        }
        TRY(e);
        if (a->how.versions)
                TRY(store__each_older(set, home, key, own_record, a));
        return own_record(a, set, home, key);
}

struct err *mirror__arrange(struct mp_set *set, const struct obj_key *key, struct reservation *space, struct arrangement how)
{
        ASSERT(space);
        ASSERT(!how.later || (how.locked && !how.versions && how.ret_has_rest));
        ASSERT(!how.grouped || how.later);
        ASSERT(!how.versions || how.missing != COPIES_LEAVE_IF_AT_HOME);
        struct store *s = set->mp[0]->store;
        struct arranging a = { how,
                               { .lazy = how.later != NULL,
                                 .space = space,
                                 .later = how.later,
                                 .grouped = how.grouped } };
        const struct obj_key name = { key->bid, object_name_of(key->name) };
        uint64_t digest = obj_key_digest(key);
        if (!how.locked)
                mirror__lock(s, digest);
        struct err *e = arrange(&a, set, how.versions ? &name : key);
        if (!how.locked)
                mirror__unlock(s, digest);
        return e;
}

static struct err *locked(struct err *(*fn)(struct mp_set *set, struct mountpath *mp, const struct obj_key *key),
                          struct mp_set *set, struct mountpath *mp, const struct obj_key *key)
{
        struct store *s = set->mp[0]->store;
        uint64_t digest = obj_key_digest(key);
        mirror__lock(s, digest);
        struct err *e = fn(set, mp, key);
        mirror__unlock(s, digest);
        return e;
}

struct err *mirror__check(struct mountpath *mp, const struct obj_key *key)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct record r;
        TRY(store__record_here(mp, key, &b, &r));
        return r.layout == RECORD_DEFERRED ? err_static(ERR_NOT_FOUND) : verify(mp, key, &r);
}

struct err *mirror__mend(struct mp_set *set, struct mountpath *mp, const struct obj_key *key)
{
        return locked(mend, set, mp, key);
}

void mirror__mend_told(struct store *s, struct mountpath *mp, const struct obj_key *key)
{
        struct mp_set *set = store__set_enter(s);
        struct err *e = atomic_load(&mp->open) ? mirror__mend(set, mp, key) : NULL;
        AUTO_RESERVATION struct reservation space = { .purpose = SPACE_FOR_REPLACEMENT };
        if (!e && mirror__number(set, key->bid).most > 1)
                e = mirror__arrange(set, key, &space, (struct arrangement){ .versions = true });
        store__set_leave(set);
        if (e)
                log_err(LOG_ERROR, LOG_FOLDER, e, "%s: a corrupt copy could not be replaced", mp->path);
}

/* ---- intents that a crash or a failure left ---- */

static struct err *recover_one(struct mp_set *set, struct mountpath *mp, const struct obj_key *key)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct commit_row row;
        AUTO_RESERVATION struct reservation space = { .purpose = SPACE_FOR_REPLACEMENT };
        if (!store__dropped(mp->store, key->bid))
                TRY(mirror__arrange(set, key, &space, (struct arrangement){ .versions = true, .locked = true }));
        TRY(mirror__intent(key, &b, &row));
        row.remove = true;
        return store__commit_rows(mp, &row, 1, true);
}

static struct err *recover_all(struct store *s, struct mountpath *mp)
{
        struct records_iter *it;
        struct err *first = NULL;
        TRY(records_iter_new(mp->records, RECORDS_META, STR("mirror/"), STR("mirror0"), false, &it));
        for (records_iter_seek(it, STR_NONE); records_iter_valid(it); records_iter_next(it)) {
                struct obj_key key;
                struct err *e = record_key_parse(str_skip(records_iter_key(it), 7), &key);
                struct mp_set *set = store__set_enter(s);
                if (!e)
                        e = locked(recover_one, set, mp, &key);
                store__set_leave(set);
                first = err_first(first, e);
        }
        first = err_first(first, records_iter_error(it));
        records_iter_free(it);
        return first;
}

void mirror__recover(struct store *s, struct mountpath *mp)
{
        struct err *e = recover_all(s, mp);
        if (e) /* their intents stay, and the next start tries again */
                log_err(LOG_ERROR, LOG_FOLDER, e, "%s: copies that an interrupted change did not reach", mp->path);
}

void store__note_corrupt(struct mountpath *mp, const struct obj_key *key, const struct record *r, enum err_code failure)
{
        char memory[LOST_KEY_MAX], value[sizeof(uint64_t) + 1] = { 0 };
        uint64_t hash = lost_data_hash(mp, r);
        /* Other slices or the cloud can still have the data. */
        if (key->bid & BID_SLICES || store__refetches(mp->store, key->bid))
                return;
        enum lost_note note = NOTE_NONE;
        if (store__is_beyond_repair(failure) && !atomic_load(&mp->store->may_return)) /* so can a disk that returns */
                note = NOTE_FINAL;
        else if (store__repair_can_pass(failure) && !lost_lacks_chunks(mp, r)) /* a rebalance fetches those */
                note = NOTE_PROVISIONAL;
        struct str row = lost_row_key(key, r, memory);
        if (note == NOTE_NONE || lost_note_of(mp, row, r) >= note)
                return;
        memcpy(value, &hash, sizeof(hash));
        lost_row_write(mp, row, (struct str){ value, note == NOTE_FINAL ? sizeof(hash) : sizeof(value) });
        mp->lost_changes++;
}
