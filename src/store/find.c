/* store/find.c: which record is the truth of a key.
 *
 * Mixed sets: the other mountpaths are asked before the chosen one. Whoever moves an object places it on the chosen one
 * before the old copy is forgotten, so that one of both is always seen.
 *
 * While a mountpath that was asked for could not be opened, a record that is not found is an error, not an absence: the
 * object may lie there. */
#include "store/disks/background.h"
#include "store/disks/health.h"
#include "store/disks/reads.h"
#include "store/engine.h"
#include "store/find.h"
#include "store/mirror/mirror.h"

/* The empty chunk that precedes a guest in first place is not counted. */
static uint32_t count_chunks(const struct record *r)
{
        struct str rest = r->chunks;
        struct record_chunk first;
        return r->nchunks - (record_chunk_next(&rest, &first) && first.size == 0 && record_is_spread(r));
}

void store__meta_of(const struct record *r, const struct mountpath *mp, struct obj_meta *ret)
{
        *ret = (struct obj_meta){ .stamp = r->stamp,
                                  .version = r->version,
                                  .size = r->size,
                                  .mtime_ns = r->mtime_ns,
                                  .atime_ns = r->atime_ns,
                                  .cksum_type = r->cksum_type,
                                  .cksum = str_of(r->cksum),
                                  .custom = r->custom,
                                  .chunks = r->where == RECORD_CHUNKS ? count_chunks(r) : 0,
                                  .max_chunk_size = r->max_chunk_size,
                                  .mountpath = mp->index,
                                  .copies = 1,
                                  .epoch = r->epoch,
                                  .tombstone = r->tombstone,
                                  .moved = r->moved,
                                  .marker = r->marker,
                                  .has_id = r->has_id,
                                  .born = record_born(r),
                                  .revision_epoch = r->revision_epoch,
                                  .unconfirmed = r->unconfirmed,
                                  .backup = r->backup,
                                  .deferred = record_alive(r) && r->layout == RECORD_DEFERRED,
                                  .layout = record_alive(r) && r->layout != RECORD_DEFERRED ? r->layout : 0 };
}

static struct err *get_one(struct mountpath *mp, struct str k, struct buf *b, struct record *ret)
{
        AUTO_RECORDS_VALUE struct records_value v = { STR_NONE, NULL };
        struct err *e = disk_get(mp, RECORDS_OBJECTS, k, &v);
        if (err_code(e) == ERR_IO)
                store__io_error(mp);
        TRY(e);
        buf_clear(b);
        buf_adds(b, v.data);
        TRY(buf_err(b));
        e = record_decode(k, buf_str(b), ret);
        if (e && err_code(e) != ERR_NO_MEMORY)
                atomic_fetch_add(&mp->store->stat_corrupt, 1);
        return e ? err_wrap(e, "metadata record on %s", mp->path) : NULL;
}

/* Dropping a replica leaves a moved marker, and tombstones for its older versions. Where the same revision
 * outranks the marker, those tombstones must not hide its versions. */
bool store__head_is_void(struct store *s, uint64_t bid, const struct record *head, const struct record *other)
{
        return record_is_outdated(head, other) ||
               (head->moved && !other->moved && record_cmp(head, other) < 0 && store__is_replicated(s, bid));
}

bool store__is_void_version(struct mountpath *const *all, unsigned n, struct mountpath *mp, struct str k)
{
        AUTO_BUF struct buf own = BUF_INIT, other = BUF_INIT;
        struct record head, r;
        struct obj_key key;
        if (!object_is_older(str_skip(k, 8)))
                return false;
        k.n -= OBJECT_VERSION_TAIL;
        AUTO_ERR struct err *no_head = get_one(mp, k, &own, &head);
        if (!no_head)
                no_head = record_key_parse(k, &key);
        for (unsigned i = 0; !no_head && i < n; i++) {
                AUTO_ERR struct err *e = all[i] != mp ? get_one(all[i], k, &other, &r) : err_static(ERR_NOT_FOUND);
                if (!e && store__head_is_void(mp->store, key.bid, &head, &r))
                        return true;
        }
        return false;
}

/* The newest of all mountpaths of the set; the chosen one comes last. */
static struct err *get_newest(struct mp_set *set, struct mountpath *chosen, struct str k, struct buf *b,
                              struct record *ret, struct mountpath **ret_mp)
{
        AUTO_BUF struct buf other = BUF_INIT;
        struct record best, r;
        bool found = false;
        for (unsigned i = 0; i <= set->nall; i++) {
                struct mountpath *mp = i < set->nall ? set->mp[i] : chosen;
                if (i < set->nall && mp == chosen)
                        continue;
                struct err *e = get_one(mp, k, &other, &r);
                if (err_code(e) == ERR_NOT_FOUND)
                        continue;
                TRY(e);
                if ((found && record_cmp(&r, &best) < 0) || store__is_void_version(set->mp, set->nall, mp, k))
                        continue;
                struct buf t = *b; /* the better one moves to b, whose memory its texts borrow */
                *b = other;
                other = t;
                best = r;
                *ret_mp = mp;
                found = true;
        }
        if (!found)
                return err_static(ERR_NOT_FOUND);
        *ret = best;
        return NULL;
}

/* The record at home can not be read (e, taken): a change has its copies before it counts, so the newest of them is as
 * good. */
static struct err *get_copy(struct mp_set *set, const struct obj_key *key, struct str k, struct err *e, struct buf *b,
                            struct record *ret, struct mountpath **ret_mp)
{
        struct mountpath *at[MIRROR_MAX], *home = *ret_mp;
        unsigned n = mirror__places(set, obj_key_digest(key), mirror__number(set, key->bid).want, at);
        AUTO_BUF struct buf other = BUF_INIT;
        struct record r;
        bool found = false;
        for (unsigned i = 1; i < n; i++) {
                struct err *e2 = get_one(at[i], k, &other, &r);
                if (!e2 && (!found || record_cmp(&r, ret) > 0)) {
                        struct buf t = *b;
                        *b = other;
                        other = t;
                        *ret = r;
                        *ret_mp = at[i];
                        found = true;
                }
                err_free(e2);
        }
        if (!found)
                return e;
        err_free(e);
        background_mend(home, key);
        return NULL;
}

struct err *store__not_found(const struct mp_set *set, const struct obj_key *key)
{
        if (store__trusts_absence(set, key->bid))
                return err_static(ERR_NOT_FOUND);
        return err_new(ERR_UNAVAILABLE, "mountpath %s could not be opened: whether " STR_FMT " exists is not known",
                       set->unopened->path, STR_ARG(key->name));
}

struct err *store__record_get(struct mp_set *set, const struct obj_key *key, bool want_dead, struct buf *b,
                              struct record *ret, struct mountpath **ret_mp)
{
        char kb[RECORD_KEY_MAX];
        struct str k;
        struct record r;
        struct mountpath *mp = store__set_choose(set, obj_key_digest(key));
        TRY(record_key(key, kb, &k));
        if (store__dropped(mp->store, key->bid))
                return err_static(ERR_NOT_FOUND);
        struct err *e = set->mixed ? get_newest(set, mp, k, b, &r, &mp) : get_one(mp, k, b, &r);
        if (!set->mixed && (err_code(e) == ERR_CORRUPT || err_code(e) == ERR_IO))
                e = get_copy(set, key, k, e, b, &r, &mp);
        if (err_code(e) == ERR_NOT_FOUND) {
                err_free(e);
                return store__not_found(set, key);
        }
        TRY(e);
        if (!record_alive(&r) && !want_dead)
                return err_static(ERR_NOT_FOUND);
        *ret = r;
        *ret_mp = mp;
        return NULL;
}
