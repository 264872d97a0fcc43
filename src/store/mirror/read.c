/* store/mirror/read.c: readers get a change only when its copies have it.
 *
 * Otherwise the loss of one disk would undo a change that a reader has seen. The intent is written with
 * the record and removed after the copies, so a record whose intent is absent afterwards is safe.
 * Replicated buckets confirm their changes between nodes instead. */
#include "store/mirror/read.h"

#include "store/commit/commit.h"
#include "store/disks/reads.h"
#include "store/faults.h"
#include "store/find.h"
#include "store/mirror/mirror.h"

#define POLL_NS (200 * NS_PER_US)

static bool may_have_intent(struct mountpath *mp, const struct obj_key *key)
{
        AUTO_RECORDS_VALUE struct records_value v = { STR_NONE, NULL };
        AUTO_BUF struct buf b = BUF_INIT;
        struct commit_row row;
        AUTO_ERR struct err *e = mirror__intent(key, &b, &row);
        if (e == NULL)
                e = disk_get(mp, RECORDS_META, row.key, &v);
        return err_code(e) != ERR_NOT_FOUND;
}

/* Whether no copy is behind `seen`, which is null if the key has no record. */
static bool copies_have(struct mp_set *set, const struct obj_key *key, const struct record *seen)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct mountpath *at[MIRROR_MAX];
        unsigned n =
                mirror__places(set, obj_key_digest(key), mirror__number(set, key->bid).want, at);
        for (unsigned i = 1; i < n; i++) {
                struct record r;
                AUTO_ERR struct err *e = store__record_here(at[i], key, &b, &r);
                bool current = e == NULL ? seen != NULL && stamp_cmp(r.stamp, seen->stamp) >= 0
                                         : seen == NULL && e->code == ERR_NOT_FOUND;
                if (!current)
                        return false;
        }
        return true;
}

/* Polls, so that the reader waits only for the change that it has seen, and not for a hung disk. */
static struct err *await_copies(struct mp_set *set, const struct obj_key *key,
                                const struct record *seen)
{
        struct store *s = set->mp[0]->store;
        uint64_t digest = obj_key_digest(key);
        while (!copies_have(set, key, seen)) {
                if (store_disk_hangs(s))
                        return err_new(ERR_UNAVAILABLE, "a disk does not respond");
                if (mirror__trylock(s, digest)) {
                        AUTO_RESERVATION struct reservation space = {
                                .purpose = SPACE_FOR_REPLACEMENT
                        };
                        struct err *e = mirror__arrange(
                                set, key, &space,
                                (struct arrangement){ .versions = true, .locked = true });
                        mirror__unlock(s, digest);
                        return e;
                }
                clock_sleep_ns(POLL_NS);
        }
        return NULL;
}

static struct err *confirm(struct mp_set *set, struct mountpath *mp, const struct obj_key *key,
                           const struct record *seen)
{
        const struct obj_key name = { key->bid, object_name_of(key->name) };
        if (!may_have_intent(mp, &name) &&
            !(object_is_older(key->name) && may_have_intent(mp, key)))
                return NULL;
        struct err *e = store__dropped(mp->store, key->bid) ? NULL : await_copies(set, key, seen);
        if (e == NULL)
                return NULL;
        return err_recode(e, ERR_UNAVAILABLE,
                          "the last change of " STR_FMT " has not reached its mirror copies",
                          STR_ARG(name.name));
}

struct err *mirror__record_get(struct mp_set *set, const struct obj_key *key, bool want_dead,
                               struct buf *b, struct record *ret, struct mountpath **ret_mp)
{
        if (mirror__number(set, key->bid).want <= 1 ||
            store__is_replicated(set->mp[0]->store, key->bid))
                return store__record_get(set, key, want_dead, b, ret, ret_mp);
        struct err *e = store__record_get(set, key, true, b, ret, ret_mp);
        if (err_code(e) == ERR_NOT_FOUND)
                return err_first(
                        confirm(set, store__set_choose(set, obj_key_digest(key)), key, NULL), e);
        TRY(e);
        TRY(confirm(set, *ret_mp, key, ret));
        return want_dead || record_alive(ret) ? NULL : err_static(ERR_NOT_FOUND);
}
