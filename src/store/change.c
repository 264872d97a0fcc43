/* store/change.c: changes that bring no bytes: delete, custom metadata, rename.
 *
 * In a mixed set the object may lie on another mountpath than the one whose commit thread decides; that one answers
 * BUSY, the object is brought there, and the change is tried again. Each round means that somebody moved or replaced it
 * meanwhile; the bound is against a fault of ours.
 *
 * A rename between two mountpaths can not be one batch: an intent is written first, then the copy, then the old name is
 * deleted (if it still is what was copied), then the intent is removed. After a crash the start deletes the old name if
 * the new one was made (rename_recover). Readers see the old name, both for a moment, or the new one. */
#include "store/change.h"
#include "store/commit/commit.h"
#include "store/describe.h"
#include "store/disks/calls.h"
#include "store/engine.h"
#include "store/find.h"

#include "store/mirror/mirror.h"
#include "store/mirror/move.h"

#define ROUNDS_MAX 16
#define FULL_WAIT_NS (10 * NS_PER_SEC)
#define FULL_LOOK_NS (50 * NS_PER_MS)

struct err *store__await_copies(struct store *s, const struct commit_op *op, struct err *e)
{
        int64_t end = clock_mono_ns() + FULL_WAIT_NS;
        while (e && op->behind && clock_mono_ns() < end) {
                clock_sleep_ns(FULL_LOOK_NS);
                struct mp_set *set = store__set_enter(s);
                AUTO_RESERVATION struct reservation space = { .purpose = SPACE_FOR_REPLACEMENT };
                struct err *now = mirror__arrange(set, &op->key, &space, (struct arrangement){ .versions = true });
                store__set_leave(set);
                if (!now) {
                        err_free(e);
                        return NULL;
                }
                err_free(now);
        }
        return e;
}

struct err *store__delete_outcome(const struct commit_op *op, struct err *e)
{
        if (e ? e->code != ERR_NOT_FOUND : op->result.replaced)
                return e;
        err_free(e);
        return store__not_found(op->set, &op->key);
}

static struct err *delete(struct store *s, const struct obj_key *key, const struct obj_cond *cond,
                          bool fast)
{
        struct mp_set *set = store__set_enter(s);
        struct commit_op op = store__delete_op(set, key, cond, fast);
        struct err *e = mirror__commit(set, store__set_choose(set, obj_key_digest(key)), &op, NULL, 0);
        e = store__delete_outcome(&op, e);
        store__set_leave(set);
        return store__await_copies(s, &op, e);
}

/* While the records of a full disk are opened anew (disks/set_change.c) they take nothing. */
struct err *store_delete(struct store *s, const struct obj_key *key, const struct obj_cond *cond, bool fast)
{
        int64_t end = clock_mono_ns() + FULL_WAIT_NS;
        for (;;) {
                struct err *e = delete(s, key, cond, fast);
                if (err_code(e) != ERR_NO_SPACE || clock_mono_ns() > end)
                        return e;
                err_free(e);
                clock_sleep_ns(FULL_LOOK_NS);
        }
}

struct err *store__commit_here(struct mp_set *set, struct commit_op *op)
{
        struct mountpath *mp = store__set_choose(set, obj_key_digest(&op->key));
        for (int i = 0;; i++) {
                struct err *e = mirror__commit(set, mp, op, NULL, 0);
                if (err_code(e) == ERR_NOT_FOUND) {
                        err_free(e);
                        return store__not_found(set, &op->key);
                }
                if (err_code(e) != ERR_BUSY || i == ROUNDS_MAX)
                        return store__for_caller(e);
                err_free(e);
                TRY(store__bring(set, &op->key));
        }
}

static struct err *set_custom(struct store *s, const struct obj_key *key, const struct obj_cond *cond, struct str custom,
                              bool replace, bool fast)
{
        struct put_attrs a = { .cond = *cond, .custom = custom, .custom_mode = replace ? CUSTOM_REPLACE : CUSTOM_MERGE };
        if (!record_custom_check(custom))
                return err_new(ERR_INVALID, "malformed custom metadata");
        struct mp_set *set = store__set_enter(s);
        struct commit_op op = { .kind = COMMIT_CUSTOM, .fast = fast, .key = *key, .attrs = &a, .set = set };
        struct err *e = store__commit_here(set, &op);
        if (!e)
                store__refresh_descriptions(set, key);
        store__set_leave(set);
        return e;
}

struct err *store_set_custom(struct store *s, const struct obj_key *key, struct str custom, bool replace, bool fast)
{
        return set_custom(s, key, &(struct obj_cond){ .kind = COND_NONE }, custom, replace, fast);
}

struct err *store_set_custom_of(struct store *s, const struct obj_key *key, struct stamp only, struct str custom,
                                bool replace, bool fast)
{
        return set_custom(s, key, &(struct obj_cond){ .kind = COND_STAMP, .stamp = only }, custom, replace, fast);
}

/* ---- rename ---- */

/* The content goes on under the new name: its file, or the first of its chunks, says so itself, for rebuilds only;
 * nothing depends on it. */
static void describe_renamed(struct mp_set *set, const struct obj_key *to, bool fast)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct record r;
        struct mountpath *mp;
        struct err *e = store__record_get(set, to, false, &b, &r, &mp);
        if (!e && (r.where == RECORD_FILE || r.where == RECORD_CHUNKS))
                e = store__describe(mp, to, &r, record_first_id(&r), fast);
        if (err_code(e) != ERR_NONE && err_code(e) != ERR_NOT_FOUND) /* replaced or deleted by now */
                log_err(LOG_WARN, LOG_FOLDER, e, "the data file of a renamed object still has its old name inside");
        else
                err_free(e);
}

static void intent_key(const struct obj_key *from, struct buf *b)
{
        buf_adds(b, STR("rename/"));
        buf_add_u64(b, __builtin_bswap64(from->bid));
        buf_adds(b, from->name);
}

static void intent_value(const struct obj_key *to, struct stamp from_stamp, struct stamp after, struct buf *b)
{
        buf_add_u64(b, from_stamp.hlc);
        buf_add_u32(b, from_stamp.node);
        buf_add_u64(b, after.hlc);
        buf_add_u64(b, to->bid);
        buf_add_lstr(b, to->name);
}

static struct err *delete_if_stamp(struct mp_set *set, const struct obj_key *key, struct stamp stamp, bool fast)
{
        struct obj_cond cond = { .kind = COND_STAMP, .stamp = stamp };
        struct commit_op op = { .kind = COMMIT_DELETE, .fast = fast, .key = *key, .cond = &cond, .set = set };
        struct err *e = mirror__commit(set, store__set_choose(set, obj_key_digest(key)), &op, NULL, 0);
        if (err_code(e) != ERR_PRECONDITION && err_code(e) != ERR_NOT_FOUND)
                return e;
        err_free(e); /* The old name has a newer content, or none: it is not ours to delete. */
        return NULL;
}

static struct err *rename_across(struct store *s, struct mp_set *set, const struct obj_key *from,
                                 const struct obj_key *to, bool fast)
{
        AUTO_BUF struct buf b = BUF_INIT, k = BUF_INIT, v = BUF_INIT;
        struct record r;
        struct mountpath *mp = store__set_choose(set, obj_key_digest(from)), *at;
        struct stamp copied;
        TRY(store__record_get(set, from, false, &b, &r, &at));
        intent_key(from, &k);
        intent_value(to, r.stamp, store__stamp_next(s), &v);
        TRY(buf_err(&k));
        TRY(buf_err(&v));
        struct commit_row row = { RECORDS_META, buf_str(&k), buf_str(&v), false };
        TRY(store__commit_rows(mp, &row, 1, false));
        FAULT_POINT("store.rename.intent");
        struct err *e = store__copy_as(set, from, to, false, &copied);
        if (!e)
                e = fault_on ? fault_point("store.rename.copied") : NULL;
        if (!e)
                e = delete_if_stamp(set, from, copied, fast);
        row.remove = true;
        /* After a failure a power cut must not bring the intent back: by then the new name may be somebody else's. */
        return err_first(e, store__commit_rows(mp, &row, 1, !e));
}

/* Whether both names lie on one mountpath, with all that belongs to them: copies of the two lie on different ones. */
static bool in_one_batch(const struct mp_set *set, const struct obj_key *from, const struct obj_key *to)
{
        if (store__set_choose(set, obj_key_digest(from)) != store__set_choose(set, obj_key_digest(to)))
                return false;
        return (from->bid == to->bid && str_eq(from->name, to->name)) ||
               (mirror__number(set, from->bid).most <= 1 && mirror__number(set, to->bid).most <= 1);
}

struct err *store_rename(struct store *s, const struct obj_key *from, const struct obj_key *to, bool fast)
{
        char kb[RECORD_KEY_MAX];
        struct str k;
        TRY(record_key(to, kb, &k));
        struct mp_set *set = store__set_enter(s);
        struct err *e;
        if (in_one_batch(set, from, to)) {
                struct commit_op op = { .kind = COMMIT_RENAME, .fast = fast, .key = *from, .to = *to, .set = set };
                e = store__commit_here(set, &op);
                if (!e && !op.result.noop)
                        describe_renamed(set, to, fast);
        } else
                e = rename_across(s, set, from, to, fast);
        store__set_leave(set);
        return e;
}

static struct err *recover_one(struct mp_set *set, struct mountpath *mp, struct str k, struct str v)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct buf_reader r = buf_reader_of(v);
        struct obj_key from, to;
        struct stamp stamp;
        struct record rec;
        struct mountpath *at;
        TRY(record_key_parse(str_skip(k, 7), &from));
        stamp.hlc = buf_get_u64(&r);
        stamp.node = buf_get_u32(&r);
        uint64_t after = buf_get_u64(&r);
        to.bid = buf_get_u64(&r);
        to.name = buf_get_lstr(&r);
        if (r.bad)
                return err_new(ERR_CORRUPT, "intent of a rename");
        struct err *e = store__record_get(set, &to, false, &b, &rec, &at);
        if (!e && rec.stamp.hlc > after) /* the copy was made: the rename happened */
                TRY(delete_if_stamp(set, &from, stamp, false));
        else if (err_code(e) == ERR_NOT_FOUND)
                err_free(e);
        else if (e) /* Whether it happened is not known, and later the new name may be somebody else's. */
                log_err(LOG_WARN, LOG_FOLDER, e, "a rename was interrupted by a crash: both names exist");
        struct commit_row row = { RECORDS_META, k, STR_NONE, true };
        return store__commit_rows(mp, &row, 1, false);
}

struct err *store__rename_recover(struct store *s, struct mountpath *mp)
{
        struct records_iter *it;
        TRY(records_iter_new(mp->records, RECORDS_META, STR("rename/"), STR("rename0"), false, &it));
        struct mp_set *set = store__set_enter(s);
        struct err *e = NULL;
        for (records_iter_seek(it, STR_NONE); !e && records_iter_valid(it); records_iter_next(it))
                e = recover_one(set, mp, records_iter_key(it), records_iter_value(it));
        store__set_leave(set);
        e = err_first(e, records_iter_error(it));
        records_iter_free(it);
        return e;
}
