/* store/mirror/rescue.c: keeps the versions that were overwritten while their disk was out of service.
 *
 * An operator can disable a disk without emptying it. A write to a versioned bucket then does not see the current version on
 * that disk and cannot keep it. When the disk returns, two mountpaths hold a current record of the name. The one with the
 * smaller stamp looks like a stale copy, and a resilver would remove it.
 *
 * A write or delete that did see a version leaves a record under that version's key: the version itself, or a tombstone
 * while a disk is away. A version without such a record was overlooked. It becomes a noncurrent version, or the current one
 * again if the name has been emptied meanwhile.
 *
 * In a replicated bucket nothing is overlooked, because the other holders have supplied the whole name. There the stale copy
 * goes with all its older versions: some of them may have been deleted since. */
#include "store/mirror/rescue.h"

#include "store/commit/commit.h"
#include "store/disks/reads.h"
#include "store/find.h"
#include "store/mirror/mirror.h"
#include "store/mirror/move.h"

/* A record without its texts. One that is damaged counts as absent: repairs and fsck report it. */
static struct err *look(struct mountpath *mp, const struct obj_key *key, struct record *ret, bool *ret_found)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct err *e = store__record_here(mp, key, &b, ret);
        *ret_found = !e;
        ret->custom = ret->chunks = STR_NONE;
        if (err_code(e) != ERR_NOT_FOUND && err_code(e) != ERR_CORRUPT)
                return e;
        err_free(e);
        return NULL;
}

static struct err *newest(struct mp_set *set, const struct obj_key *key, struct record *ret, bool *ret_found)
{
        *ret_found = false;
        for (unsigned i = 0; i < set->nall; i++) {
                struct record r;
                bool found;
                TRY(look(set->mp[i], key, &r, &found));
                if (found && (!*ret_found || record_cmp(&r, ret) > 0)) {
                        *ret = r;
                        *ret_found = true;
                }
        }
        return NULL;
}

/* Sets *replaced if this mountpath holds a noncurrent null version, or the tombstone of one that ended after `stamp`. */
static struct err *find_other_null(struct mountpath *mp, const struct obj_key *key, struct stamp stamp, bool *replaced)
{
        char from_buf[RECORD_KEY_MAX], to_buf[RECORD_KEY_MAX];
        struct str from = record_key_bound(key->bid, key->name, from_buf), to = record_key_bound(key->bid, key->name, to_buf);
        struct disk_iter *it;
        struct err *e = NULL;
        from_buf[from.n++] = '\0';
        to_buf[to.n++] = '\1';
        TRY(disk_iter_new(mp, RECORDS_OBJECTS, from, to, true, &it));
        for (disk_iter_seek(it, STR_NONE); !e && !*replaced && disk_iter_valid(it); disk_iter_next(it)) {
                struct record r;
                e = record_decode_brief(disk_iter_key(it), disk_iter_value(it), &r);
                if (!e)
                        *replaced = r.tombstone ? r.marker && stamp_cmp(r.stamp, stamp) > 0 : !r.has_id;
        }
        e = err_first(e, disk_iter_error(it));
        disk_iter_free(it);
        return e;
}

/* Whether `r` is a version that the change which made `top` did not see. `older` is its key as a noncurrent version. */
static struct err *was_overlooked(struct mp_set *set, const struct obj_key *key, const struct obj_key *older,
                                  const struct record *r, const struct record *top, bool *ret)
{
        struct record known;
        bool found, replaced = false;
        *ret = false;
        if (!record_kept(r) || record_cmp(r, top) >= 0 || record_born(r) == record_born(top))
                return NULL;
        if (!r->has_id && !(record_kept(top) && top->has_id)) /* an ordinary overwrite or delete */
                return NULL;
        if (r->copy && record_kept(top) && record_born(top) < record_born(r)) /* a crash kept its deletion from this copy */
                return NULL;
        TRY(newest(set, older, &known, &found));
        if (found && stamp_cmp(known.stamp, r->stamp) >= 0)
                return NULL;
        for (unsigned i = 0; !r->has_id && i < set->nall; i++) /* a name has one null version at most */
                TRY(find_other_null(set->mp[i], key, r->stamp, &replaced));
        *ret = !replaced;
        return NULL;
}

/* Another thread has changed or moved the record, and has rescued it first. Takes e. */
static struct err *unless_overtaken(struct err *e)
{
        if (err_code(e) != ERR_NOT_FOUND && err_code(e) != ERR_PRECONDITION)
                return e;
        err_free(e);
        return NULL;
}

/* Gives the record on `mp` a stamp above that of the tombstone `top`. */
static struct err *make_current(struct mountpath *mp, const struct obj_key *key, const struct record *r, const struct record *top)
{
        struct obj_cond cond = { .kind = COND_STAMP, .stamp = r->stamp };
        struct commit_op op = { .kind = COMMIT_RESTAMP, .key = *key, .cond = &cond };
        store__stamp_seen(mp->store, top->stamp);
        return store__commit(mp, &op);
}

/* The new key is put in its place at once, because a resilver that is under way would not visit it. */
static struct err *make_noncurrent(struct mp_set *set, struct mountpath *mp, const struct obj_key *key, const struct obj_key *older,
                                   const struct record *r, bool mirrored)
{
        struct obj_cond cond = { .kind = COND_STAMP, .stamp = r->stamp };
        struct commit_op op = { .kind = COMMIT_DEMOTE, .key = *key, .cond = &cond };
        struct mountpath *home = store__set_choose(set, obj_key_digest(key));
        TRY(store__commit(mp, &op));
        AUTO_RESERVATION struct reservation space = { .purpose = SPACE_FOR_REPLACEMENT };
        if (mirrored)
                return mirror__arrange(set, older, &space, (struct arrangement){ .locked = true });
        return mp == home ? NULL : store__move(mp, home, older);
}

static struct err *forget_version(void *arg, struct mp_set *set, struct mountpath *mp, const struct obj_key *key)
{
        struct record r;
        bool found;
        (void)arg;
        (void)set;
        TRY(look(mp, key, &r, &found));
        return found ? mirror__forget(mp, key, r.stamp, true) : NULL;
}

/* Removes a name from `mp` if its head there is outdated. The head must go too, and durably: while it stays, it voids the
 * valid versions that are moved to this mountpath. The first sync makes sure that no stale version outlives it. */
static struct err *forget_stale_name(struct mp_set *set, struct mountpath *mp, const struct obj_key *key, const struct record *top)
{
        struct record head;
        bool found;
        TRY(look(mp, key, &head, &found));
        if (!found || !store__head_is_void(mp->store, key->bid, &head, top))
                return NULL;
        TRY(store__each_older(set, mp, key, forget_version, NULL));
        TRY(store__commit_rows(mp, NULL, 0, false));
        return mirror__forget(mp, key, head.stamp, false);
}

/* No other thread may move valid versions to `mp` meanwhile. For a mirrored name the caller's lock prevents that. */
static struct err *forget_stale_name_alone(struct mp_set *set, struct mountpath *mp, const struct obj_key *key,
                                           const struct record *top, bool mirrored)
{
        if (mirrored)
                return forget_stale_name(set, mp, key, top);
        LOCK_SCOPE(&mp->store->move_lock);
        return forget_stale_name(set, mp, key, top);
}

struct err *store__rescue(struct mp_set *set, const struct obj_key *key, bool mirrored)
{
        char name[OBJECT_KEY_MAX];
        struct record top;
        bool found;
        if (!set->mixed || key->bid & BID_SLICES || key->name.n > OBJECT_NAME_MAX || object_is_older(key->name))
                return NULL;
        TRY(newest(set, key, &top, &found));
        for (unsigned i = 0; found && i < set->nall; i++) {
                struct record r;
                bool here, overlooked;
                TRY(look(set->mp[i], key, &r, &here));
                if (here && store__head_is_void(set->mp[i]->store, key->bid, &r, &top))
                        TRY(forget_stale_name_alone(set, set->mp[i], key, &top, mirrored));
                if (!here || top.revision_epoch != 0)
                        continue;
                const struct obj_key older = { key->bid, object_version_key(key->name, record_born(&r), name) };
                TRY(was_overlooked(set, key, &older, &r, &top, &overlooked));
                if (!overlooked)
                        continue;
                if (top.tombstone && !top.moved)
                        TRY(unless_overtaken(make_current(set->mp[i], key, &r, &top)));
                else
                        TRY(unless_overtaken(make_noncurrent(set, set->mp[i], key, &older, &r, mirrored)));
                TRY(newest(set, key, &top, &found));
        }
        return NULL;
}
