/* store/mirror/mirror.c: a change of an object that has copies.
 *
 * Under the key's lock: the change is decided and written at home, in one batch with an intent; then each copy is made
 * what the record at home is; then the intent goes, and the caller gets his answer. So an acknowledged write lies on all
 * of its mountpaths, and no copy lives on that a delete did not reach.
 *
 * Failures: when a copy can not be made the caller gets an error and the intent stays: whether the change counts is not
 * known, as after any I/O error, and the copies are put right later (mend.c), at the latest by the next start. A
 * crash leaves the same. If home is lost at that moment, the copies hold what was acknowledged before. */
#include "store/commit/commit.h"
#include "store/commit/staged.h"
#include "store/disks/reads.h"
#include "store/engine.h"
#include "store/mirror/mirror.h"

#include "store/disks/background.h"
#include "store/mirror/move.h"

struct err *mirror__intent(const struct obj_key *key, struct buf *b, struct commit_row *ret)
{
        buf_adds(b, STR("mirror/"));
        buf_add_u64(b, __builtin_bswap64(key->bid));
        buf_adds(b, key->name);
        TRY(buf_err(b));
        *ret = (struct commit_row){ RECORDS_META, buf_str(b), STR(""), false };
        return NULL;
}

struct intent_op {
        struct commit_op op;
        struct commit_row row;
        struct buf key;
};

static void intent_gone(struct commit_op *op)
{
        struct intent_op *i = CONTAINER_OF(op, struct intent_op, op);
        err_free(op->err);
        buf_fini(&i->key);
        free(i);
}

void mirror__intent_done(struct mountpath *home, const struct obj_key *key)
{
        struct intent_op *i = calloc(1, sizeof *i);
        if (!i)
                return;
        struct err *e = mirror__intent(key, &i->key, &i->row);
        i->row.remove = true;
        i->op = (struct commit_op){
                .kind = COMMIT_ROWS, .fast = true, .rows = &i->row, .nrows = 1, .done = intent_gone
        };
        if (e || !store__commit_after(home, &i->op)) {
                i->op.err = e;
                intent_gone(&i->op);
        }
}

/* ---- the copies follow ---- */

/* The state of the record at home, which its copies follow. */
struct leader {
        const struct obj_key *key;
        struct mountpath *home;
        struct buf b;
        struct record record;
        bool present;
        bool same_content;   /* only metadata changed since: */
        struct stamp before; /* a copy with this stamp has the content already */
        struct obj_key older; /* the older version that changed places with the current one; name null: none */
        bool spare_rest;     /* copies too many of a live record are left to who reads before he removes */
        bool adds_none;      /* missing copies are left to the resilver */
        bool fast, lazy;     /* as in struct placing */
        bool decided;        /* a change has just been committed at home */
        struct reservation *space; /* for the files of the copies; null only if `decided` */
        struct placements *later;  /* as in struct placing */
        struct grouped_key *grouped; /* the same */
};

static struct err *read_leader(struct leader *l)
{
        struct err *e = store__record_here(l->home, l->key, &l->b, &l->record);
        l->present = !e;
        if (err_code(e) != ERR_NOT_FOUND)
                return e;
        err_free(e);
        return NULL;
}

struct err *mirror__forget(struct mountpath *mp, const struct obj_key *key, struct stamp stamp, bool fast)
{
        struct obj_cond cond = { .kind = COND_STAMP, .stamp = stamp };
        struct commit_op op = { .kind = COMMIT_FORGET, .fast = fast, .key = *key, .cond = &cond };
        struct err *e = store__commit(mp, &op);
        if (err_code(e) != ERR_NOT_FOUND)
                return e;
        err_free(e);
        return NULL;
}

/* What a copy's mountpath has of a key; one that can not be read is replaced, so it counts as none. */
static struct err *look(struct mountpath *mp, const struct obj_key *key, struct buf *b, struct record *ret, bool *ret_present)
{
        struct err *e = store__record_here(mp, key, b, ret);
        *ret_present = !e;
        if (err_code(e) != ERR_CORRUPT && err_code(e) != ERR_NOT_FOUND)
                return e;
        err_free(e);
        return NULL;
}

static struct err *has_version(struct mountpath *mp, const struct obj_key *key, bool *ret)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct record r;
        TRY(look(mp, key, &b, &r, ret));
        *ret = *ret && record_kept(&r);
        return NULL;
}

static struct err *follow_one(const struct leader *l, struct mountpath *mp, bool wanted, struct mirror_file *file)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct record old, r = l->record;
        bool present, raised = false;
        TRY(look(mp, l->key, &b, &old, &present));
        /* With the same content as before, a copy too many may be the only good one. */
        if (!l->present || (!wanted && !l->same_content))
                return present ? mirror__forget(mp, l->key, old.stamp, l->fast) : NULL;
        if (!present && (!wanted || l->adds_none))
                return NULL;
        bool equal = present && stamp_cmp(old.stamp, r.stamp) == 0;
        if (equal && old.moved == r.moved && (!r.moved || old.unconfirmed == r.unconfirmed)) {
                if (old.copy)
                        return NULL;
                old.copy = true; /* it was the object's own, before the set changed */
                return store__place(mp, l->key, &old, STR_NONE, (struct placing){ .again = true, .fast = l->fast, .lazy = l->lazy });
        }
        r.copy = true;
        struct placing how = { .again = equal,
                               .fast = l->fast,
                               .lazy = l->lazy,
                               .space = l->space,
                               .later = l->later,
                               .grouped = l->grouped };
        if (record_alive(&r) && present && l->same_content && stamp_cmp(old.stamp, l->before) == 0) {
                record_take_content(&r, &old); /* it may be cut otherwise */
                return store__place(mp, l->key, &r, STR_NONE, how);
        }
        bool was_older = l->older.name.p && record_born(&r) == object_version_born(l->older.name);
        if (was_older)
                TRY(has_version(mp, &l->older, &raised));
        if (l->older.name.p && raised == was_older)
                how.older = &l->older;
        if (raised) { /* its content is here, under that key */
                record_take_content(&r, &(struct record){ .where = RECORD_EMPTY });
                return store__place(mp, l->key, &r, STR_NONE, how);
        }
        if (record_is_placeholder(&r)) /* there is no file to copy */
                return store__place(mp, l->key, &r, STR_NONE, how);
        if (r.where == RECORD_FILE && file && file->mp == mp) {
                r.id = file->id;
                file->mp = NULL;
                return store__place(mp, l->key, &r, STR_NONE, how);
        }
        /* A change cannot be refused after its commit. Its copies may pass the limit, like a replacement. */
        AUTO_RESERVATION struct reservation rest = { .purpose = SPACE_FOR_REPLACEMENT };
        if (l->decided && !(l->space && reservation_has(l->space, mp, r.size)))
                how.space = &rest;
        return mirror__copy(l->home, mp, l->key, &l->record, true, how);
}

static struct mirror_file *file_for(struct mountpath *mp, struct mirror_file *files, unsigned n)
{
        for (unsigned i = 0; i < n; i++)
                if (files[i].mp == mp)
                        return &files[i];
        return NULL;
}

static struct err *follow_all(const struct leader *l, struct mp_set *set, struct mirror_number number,
                              struct mirror_file *files, unsigned nfiles)
{
        struct mountpath *at[MIRROR_MAX];
        if (!l->present && set->mixed) /* the tombstone hides other copies, so none need be removed here */
                return NULL;
        unsigned n = mirror__places(set, obj_key_digest(l->key), number.most, at);
        for (unsigned i = 1; i < n; i++) {
                if (i >= number.want && l->present && l->spare_rest)
                        break;
                TRY(follow_one(l, at[i], i < number.want, file_for(at[i], files, nfiles)));
                FAULT_POINT("store.mirror.copy");
        }
        return NULL;
}

static struct err *follow(struct mp_set *set, const struct obj_key *key, struct mirror_number number, struct placing how,
                          bool decided)
{
        struct leader l = { .key = key,
                            .home = store__set_choose(set, obj_key_digest(key)),
                            .fast = how.fast,
                            .lazy = how.lazy,
                            .spare_rest = true,
                            .decided = decided,
                            .space = how.space,
                            .later = how.later,
                            .grouped = how.grouped };
        struct err *e = read_leader(&l);
        if (!e)
                e = follow_all(&l, set, number, NULL, 0);
        buf_fini(&l.b);
        return e;
}

struct err *mirror__follow(struct mp_set *set, const struct obj_key *key, struct mirror_number number, struct placing how)
{
        return follow(set, key, number, how, false);
}

/* ---- changes ---- */

static struct reservation *space_of(const struct name_row *row)
{
        return row->data ? &row->data->space : NULL;
}

static bool removes(const struct commit_op *op)
{
        return op->kind == COMMIT_DELETE || op->kind == COMMIT_TOMBSTONE || op->kind == COMMIT_MOVED;
}

static struct err *check_room(const struct mp_set *set, const struct commit_op *op, struct mirror_number number)
{
        if (number.want <= set->n || removes(op))
                return NULL;
        return err_new(ERR_UNCOMMITTED, "the bucket requires %u copies on different mountpaths, of which %u are active",
                       number.want, set->n);
}

static struct err *commit_home(struct leader *l, struct commit_op *op)
{
        AUTO_BUF struct buf b = BUF_INIT;
        const struct commit_row *rows = op->rows;
        unsigned n = op->nrows;
        AUTO_FREE struct commit_row *with_intent = calloc(n + 1, sizeof *with_intent);
        if (!with_intent)
                return err_static(ERR_NO_MEMORY);
        if (n)
                memcpy(with_intent, rows, n * sizeof *rows);
        TRY(mirror__intent(&op->key, &b, &with_intent[n]));
        if (op->kind == COMMIT_CUSTOM) {
                TRY(read_leader(l));
                l->same_content = l->present;
                l->before = l->record.stamp;
                buf_clear(&l->b);
        }
        op->rows = with_intent;
        op->nrows = n + 1;
        struct err *e = store__commit(l->home, op);
        op->rows = rows;
        op->nrows = n;
        return e;
}

/* Older versions that the change touched besides the one that it names. */
static struct err *follow_older(struct mp_set *set, const struct commit_op *op, struct mirror_number number)
{
        const struct placing how = { .fast = op->fast };
        char name[OBJECT_KEY_MAX];
        for (unsigned i = 0; i < op->nolder; i++) {
                const struct obj_key key = { op->key.bid, object_version_key(op->key.name, op->older[i], name) };
                TRY(follow(set, &key, number, how, true));
        }
        for (size_t i = 1; i < op->nname_rows; i++)
                TRY(follow(set, &(struct obj_key){ op->key.bid, op->name_rows[i].key }, number,
                           (struct placing){ .fast = op->fast, .space = space_of(&op->name_rows[i]) }, true));
        if (op->revised && object_is_older(op->key.name))
                TRY(follow(set, &(struct obj_key){ op->key.bid, object_name_of(op->key.name) }, number, how, true));
        return NULL;
}

static struct err *follow_change(struct leader *l, struct mp_set *set, const struct commit_op *op, struct mirror_number number,
                                 struct mirror_file *files, unsigned nfiles)
{
        char name[OBJECT_KEY_MAX];
        if (op->exchanged)
                l->older = (struct obj_key){ op->key.bid, object_version_key(op->key.name, op->exchanged, name) };
        TRY(read_leader(l));
        TRY(follow_all(l, set, number, files, nfiles));
        return follow_older(set, op, number);
}

/* Changes that leave the content as it is, or the stamp, want the record at home, and no other that is as new. */
static bool keeps_content(const struct commit_op *op)
{
        return op->kind == COMMIT_CUSTOM || op->kind == COMMIT_MOVED;
}

bool mirror__changes_only_role(const struct commit_op *op)
{
        if (op->kind != COMMIT_REPLACE || op->nname_rows > 1)
                return op->kind == COMMIT_CONFIRM;
        const struct obj_meta *m = &op->name_rows->meta;
        return !op->name_rows->data && m->size > 0 && !m->tombstone && !m->moved && !m->deferred &&
               stamp_cmp(m->stamp, op->expect->stamp) == 0;
}

/* Changes that look for older versions at home. */
static bool keeps_versions(const struct commit_op *op)
{
        return op->kind == COMMIT_DROP || (op->kind == COMMIT_PUT && store__put_keeps(op->attrs));
}

static struct err *commit_locked(struct mp_set *set, struct mountpath *home, struct commit_op *op,
                                 struct mirror_number number, struct mirror_file *files, unsigned nfiles)
{
        struct leader l = { .key = &op->key, .home = home, .fast = op->fast, .decided = true,
                            .space = op->nname_rows > 0 ? space_of(op->name_rows) : op->space };
        AUTO_RESERVATION struct reservation moves = { .purpose = SPACE_FOR_REPLACEMENT };
        if (set->mixed && (keeps_content(op) || keeps_versions(op)))
                TRY(mirror__arrange(set, &op->key, &moves,
                                    (struct arrangement){ .missing = COPIES_LEAVE_IF_IN_ORDER, .versions = keeps_versions(op), .locked = true }));
        l.adds_none = set->mixed && mirror__changes_only_role(op);
        if (l.adds_none)
                TRY(mirror__arrange(set, &op->key, &moves, (struct arrangement){ .missing = COPIES_LEAVE_IF_AT_HOME, .locked = true }));
        if (op->kind == COMMIT_CONFIRM) /* an epoch that copies do not know is only asked for again */
                return store__commit(home, op);
        struct err *e = commit_home(&l, op);
        if (!e) {
                e = follow_change(&l, set, op, number, files, nfiles);
                if (!e && op->happened)
                        mirror__intent_done(home, &op->key);
                if (e) { /* IO: the caller must not take it for a change that did not happen */
                        background_mend(home, &op->key);
                        op->behind = err_code(e) == ERR_NO_SPACE || err_code(e) == ERR_UNAVAILABLE;
                        e = err_recode(e, ERR_IO, "a copy of " STR_FMT " was not made", STR_ARG(op->key.name));
                }
        }
        buf_fini(&l.b);
        return e;
}

struct err *mirror__commit(struct mp_set *set, struct mountpath *home, struct commit_op *op, struct mirror_file *files,
                           unsigned nfiles)
{
        struct mirror_number number = mirror__number(set, op->key.bid);
        if (number.most <= 1)
                return store__commit(home, op);
        TRY(check_room(set, op, number));
        uint64_t digest = obj_key_digest(&op->key);
        mirror__lock(home->store, digest);
        struct err *e = commit_locked(set, home, op, number, files, nfiles);
        mirror__unlock(home->store, digest);
        return e;
}
