/* store/mirror/async.c: small contents with copies, written without a thread that waits.
 *
 * home's commit thread → the next copy's commit thread → … → the intent goes, the key is free, the caller is told. Each
 * step is the completion of the one before, so the syncs of one mountpath are shared by all keys that pass it. */
#include "store/commit/commit.h"
#include "store/disks/background.h"
#include "store/disks/reads.h"
#include "store/engine.h"
#include "store/mirror/mirror.h"

struct following {
        struct commit_op *op; /* the caller's, at home */
        void (*done)(struct commit_op *op);
        struct mountpath *at[MIRROR_MAX];
        unsigned n, next;
        struct commit_row intent;
        struct buf intent_key, text;
        struct record record; /* texts in text */
        struct commit_op copy;
        char older[OBJECT_KEY_MAX];
};

static void following_free(struct following *f)
{
        buf_fini(&f->intent_key);
        buf_fini(&f->text);
        free(f);
}

static void finish(struct following *f)
{
        struct commit_op *op = f->op;
        void (*done)(struct commit_op *) = f->done;
        if (!op->err && op->happened)
                mirror__intent_done(f->at[0], &op->key);
        else if (op->happened) /* at home, but not everywhere */
                background_mend(f->at[0], &op->key);
        mirror__unlock(f->at[0]->store, obj_key_digest(&op->key));
        following_free(f);
        done(op);
}

static void copy_done(struct commit_op *copy);

/* Hands over the next copy, or ends. */
static void step(struct following *f)
{
        if (f->op->err || f->next == f->n) {
                finish(f);
                return;
        }
        struct mountpath *mp = f->at[f->next++];
        f->copy = (struct commit_op){ .kind = COMMIT_PLACE,
                                      .fast = f->op->fast,
                                      .key = f->copy.key,
                                      .record = &f->record,
                                      .small = f->op->small,
                                      .done = copy_done,
                                      .done_arg = f };
        if (store__commit_after(mp, &f->copy))
                return;
        f->op->err = err_new(ERR_IO, "mountpath %s does not accept mirror copies", mp->path);
        finish(f);
}

static void copy_done(struct commit_op *copy)
{
        struct following *f = copy->done_arg;
        if (copy->err) /* IO: it has happened at home */
                f->op->err = err_recode(copy->err, ERR_IO, "a copy of " STR_FMT " was not made", STR_ARG(f->op->key.name));
        step(f);
}

/* Under which key the change lies at home. A copy that came from another node may be older than the current version. */
static struct obj_key place_of(struct following *f)
{
        const struct commit_op *op = f->op;
        if (!op->attrs->given || !op->happened || !op->nolder)
                return op->key;
        return (struct obj_key){ op->key.bid, object_version_key(op->key.name, op->older[op->nolder - 1], f->older) };
}

static void home_done(struct commit_op *op)
{
        struct following *f = op->done_arg;
        f->copy.key = place_of(f);
        if (!op->err)
                op->err = store__record_here(f->at[0], &f->copy.key, &f->text, &f->record);
        if (!op->err && stamp_cmp(f->record.stamp, op->result.stamp) != 0)
                f->next = f->n; /* what is there is newer, and has copies of its own */
        f->record.copy = true;
        step(f);
}

bool mirror__commit_async(struct mp_set *set, struct mountpath *home, struct commit_op *op)
{
        struct mirror_number number = mirror__number(set, op->key.bid);
        if (number.most <= 1)
                return store__commit_async(home, op);
        if (number.want != number.most || number.want > set->n || op->attrs->same_keeps_version || op->attrs->keep != VERSIONS_OFF)
                return false; /* the way that may wait can do these */
        uint64_t digest = obj_key_digest(&op->key);
        struct following *f = calloc(1, sizeof *f);
        if (!f)
                return false;
        AUTO_ERR struct err *e = mirror__intent(&op->key, &f->intent_key, &f->intent);
        if (e || !mirror__trylock(home->store, digest)) {
                following_free(f);
                return false;
        }
        f->op = op;
        f->done = op->done;
        f->n = mirror__places(set, digest, number.want, f->at);
        f->next = 1;
        op->rows = &f->intent;
        op->nrows = 1;
        op->done = home_done;
        op->done_arg = f;
        if (store__commit_async(home, op))
                return true;
        op->done = f->done;
        mirror__unlock(home->store, digest);
        following_free(f);
        return false;
}
