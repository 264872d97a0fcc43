/* store/commit/decide_versions.c: what writes and deletes do in a bucket that keeps versions. On the commit thread, see
 * decide.c.
 *
 * The current version has the name as its key, an older one a key of its own (meta/version.h). A write moves the record
 * that it replaces to that key, in the batch that brings its own: so a crash leaves the state before or the one after.
 * When the current version goes for good, the next older one takes its place likewise. All of them keep their contents,
 * pairs and ids. A name whose current record is none (deleted for good, or never there) has no older versions.
 *
 * Copies from elsewhere: a version that is destroyed may still lie on another node as the current one. Where deletes
 * leave tombstones it gets one under the key that it would have as an older version; and a copy that comes as the current
 * version after its successor was written (its node was down then) goes to that key, if nothing newer is there. So does
 * the current version here when its successor arrives. Of the
 * version called "null" there is one: where it ended, also before the bucket kept versions, the tombstone says so, and no
 * older copy of it comes back. */
#include "os/date.h"
#include "store/commit/commit.h"
#include "store/commit/commit_priv.h"
#include "store/engine.h"
#include "store/find.h"

/* Copies on other mountpaths will have to follow. */
static void note_older(struct commit_op *op, uint64_t born)
{
        ASSERT(op->nolder < ARRAY_LEN(op->older));
        op->older[op->nolder++] = born;
}

/* The entry of the version of this name that was born then, as an older one. */
static struct err *older_at(struct committer *c, struct commit_op *op, uint64_t born, struct entry **ret)
{
        char *buf = arena_alloc(&c->arena, OBJECT_KEY_MAX);
        if (!buf)
                return err_static(ERR_NO_MEMORY);
        note_older(op, born);
        struct obj_key key = { op->key.bid, object_version_key(op->key.name, born, buf) };
        return entry_get(c, &key, op->set, ret);
}

/* The entry under which the version of `en` goes on as an older one. */
static struct err *older_of(struct committer *c, struct commit_op *op, const struct entry *en, struct entry **ret)
{
        return older_at(c, op, record_born(&en->record), ret);
}

static struct err *must_be_here(const struct entry *en)
{
        return en->other ? err_new(ERR_BUSY, "a version is stored on %s", en->other->path) : NULL;
}

/* ---- looking for an older version ---- */

struct wanted {
        struct str name;
        uint64_t bid;
        bool unnamed; /* only the one that is called "null", */
        const struct stamp *after; /* or the tombstone that it left after this; null: only itself */
};

static bool is_wanted(const struct wanted *w, const struct record *r)
{
        if (w->after && r->tombstone && r->marker)
                return stamp_cmp(r->stamp, *w->after) > 0;
        return record_kept(r) && !(w->unnamed && r->has_id);
}

/* Of those that this batch has loaded or made. */
static struct entry *newest_loaded(struct committer *c, const struct wanted *w)
{
        struct entry *best = NULL;
        for (unsigned i = 0; i < c->entries; i++) {
                struct entry *en = c->list[i];
                if (en->present && en->key.bid == w->bid && object_is_older(en->key.name) &&
                    str_eq(object_name_of(en->key.name), w->name) && is_wanted(w, &en->record) &&
                    (!best || str_cmp(en->key.name, best->key.name) < 0))
                        best = en;
        }
        return best;
}

static bool is_loaded(struct committer *c, struct str k)
{
        for (unsigned i = 0; i < c->entries; i++)
                if (str_eq(c->list[i]->k, k))
                        return true;
        return false;
}

/* The first of those in the database that this batch has not loaded, before `end`; null: none. */
static struct err *newest_stored(struct committer *c, const struct commit_op *op, const struct wanted *w, struct str end,
                                 struct entry **ret)
{
        char from_buf[RECORD_KEY_MAX], to_buf[RECORD_KEY_MAX];
        struct records_iter *it;
        struct err *e = NULL;
        struct str from = record_key_bound(w->bid, w->name, from_buf), to = record_key_bound(w->bid, w->name, to_buf);
        from_buf[from.n++] = '\0';
        to_buf[to.n++] = '\1';
        *ret = NULL;
        TRY(records_iter_new(c->mp->records, RECORDS_OBJECTS, from, end.p ? end : to, false, &it));
        for (records_iter_seek(it, STR_NONE); !e && !*ret && records_iter_valid(it); records_iter_next(it)) {
                struct str k = records_iter_key(it);
                struct record r;
                e = record_decode_brief(k, records_iter_value(it), &r);
                if (e || !is_wanted(w, &r) || is_loaded(c, k))
                        continue;
                struct str name = str_arena(&c->arena, str_skip(k, 8));
                struct obj_key key = { w->bid, name };
                e = name.p ? entry_get(c, &key, op->set, ret) : err_static(ERR_NO_MEMORY);
        }
        e = err_first(e, records_iter_error(it));
        records_iter_free(it);
        return e;
}

static struct err *newest(struct committer *c, const struct commit_op *op, const struct wanted *w, struct entry **ret)
{
        struct entry *loaded = newest_loaded(c, w), *stored;
        TRY(newest_stored(c, op, w, loaded ? loaded->k : STR_NONE, &stored));
        *ret = stored ? stored : loaded;
        return NULL;
}

/* The newest older version of en's name; null: there is none. */
static struct err *next_older(struct committer *c, struct commit_op *op, const struct entry *en, bool unnamed,
                              struct entry **ret)
{
        TRY(newest(c, op, &(struct wanted){ en->key.name, en->key.bid, unnamed, NULL }, ret));
        if (!*ret)
                return NULL;
        note_older(op, object_version_born((*ret)->key.name));
        return must_be_here(*ret);
}

/* ---- a new version ---- */

struct err *decide_can_keep(const struct commit_op *op, const struct entry *en)
{
        const struct put_attrs *a = op->attrs;
        if (a->given)
                return NULL;
        if (a->keep == VERSIONS_OFF && entry_kept(en) && en->record.has_id)
                return err_new(ERR_UNAVAILABLE, "versioning was enabled during this write: repeat it");
        if (a->keep != VERSIONS_OFF && !en->present && op->set && !store__knows_all(op->set, en->key.bid))
                return err_new(ERR_UNAVAILABLE,
                               "mountpath %s is unavailable and may hold the previous version: bring it back, or declare it "
                               "lost (orlop mountpath detach)",
                               op->set->unopened->path);
        return NULL;
}

struct err *decide_dated(struct committer *c, struct commit_op *op, struct entry *en)
{
        const struct put_attrs *a = op->attrs;
        struct entry *head = en, *null_version = NULL;
        bool older = object_is_older(op->key.name);
        if (older)
                TRY(entry_get(c, &(struct obj_key){ op->key.bid, object_name_of(op->key.name) }, op->set, &head));
        uint64_t current = entry_kept(head) ? record_born(&head->record) : 0;
        if (older && !a->has_id)
                TRY(newest(c, op, &(struct wanted){ head->key.name, op->key.bid, true, NULL }, &null_version));
        bool fits = older ? current > a->born && !entry_kept(en) && (a->has_id || (head->record.has_id && !null_version))
                          : current < a->born || a->keep == VERSIONS_OFF;
        if (!fits)
                return err_new(ERR_PRECONDITION, "the object's versions have changed during the write");
        entry_observe(c, (struct stamp){ a->born, 0 }); /* later writes are newer versions */
        return NULL;
}

/* Another node's record replaces the current version. That node may never have seen this version, so it is kept. If it
 * was deleted there, its tombstone has the larger stamp, whichever arrives first. */
static struct err *keep_for_given(struct committer *c, struct commit_op *op, struct entry *en, struct keeping *ret)
{
        const struct put_attrs *a = op->attrs;
        struct entry *older;
        if (!entry_kept(en) || !en->record.has_id || object_is_older(en->key.name) ||
            record_born(&en->record) == (a->born ? a->born : a->stamp.hlc))
                return NULL;
        TRY(older_of(c, op, en, &older));
        if (older->present && stamp_cmp(older->record.stamp, en->record.stamp) >= 0)
                return NULL;
        TRY(must_be_here(en));
        TRY(decide_small_of(c, en, &ret->small));
        ret->to = older;
        op->exchanged = record_born(&en->record);
        return NULL;
}

/* As older_of(), for a write that replaces the current version. A tombstone there records when the
 * version became current again (drop_current()), which obj_cond.since counts as a write. A holder that
 * catches up stamps the tombstone late, so the version's own stamp must agree. A new holder has no
 * such tombstone, and cannot tell that from a change of metadata: EXISTS. */
static struct err *older_of_replaced(struct committer *c, struct commit_op *op,
                                     const struct entry *en, struct entry **ret)
{
        uint64_t since = op->attrs->cond.since;
        TRY(older_of(c, op, en, ret));
        const struct record *r = &(*ret)->record;
        if (since == 0 || en->record.stamp.hlc <= since)
                return NULL;
        if ((*ret)->present && r->tombstone && r->stamp.hlc > since)
                return err_static(ERR_PRECONDITION);
        return err_new(ERR_EXISTS, "the resumed job cannot tell whether a client has restored this version: "
                                   "run the job again to replace it");
}

struct err *decide_keep(struct committer *c, struct commit_op *op, struct entry *en, struct keeping *ret)
{
        enum versions keep = op->attrs->keep;
        *ret = (struct keeping){ .to = NULL };
        if (op->attrs->given)
                return keep_for_given(c, op, en, ret);
        if (keep == VERSIONS_OFF)
                return NULL;
        if (!entry_kept(en)) {
                ret->ended = en->present && en->record.tombstone && decide_leaves_traces(c, op);
                return ret->ended ? older_at(c, op, en->record.stamp.hlc, &ret->trace) : NULL;
        }
        TRY(must_be_here(en));
        if (keep == VERSIONS_SUSPENDED && !en->record.has_id)
                return decide_leaves_traces(c, op) ? older_of_replaced(c, op, en, &ret->trace) : NULL;
        TRY(older_of_replaced(c, op, en, &ret->to));
        TRY(decide_small_of(c, en, &ret->small));
        op->exchanged = record_born(&en->record);
        return keep == VERSIONS_SUSPENDED ? next_older(c, op, en, true, &ret->unnamed) : NULL;
}

void decide_keep_apply(struct committer *c, struct commit_op *op, struct entry *en, const struct keeping *k)
{
        if (k->to) {
                struct record r = en->record;
                entry_set(c, k->to, &r, k->small);
                decide_content_moved(en);
        }
        if (k->unnamed)
                decide_bury(c, op, k->unnamed, entry_stamp(c, k->unnamed), date_latest_ns());
        if (k->trace)
                decide_bury_as(c, op, k->trace, k->ended ? en->record.stamp : entry_stamp(c, en), date_latest_ns(), k->ended);
}

/* ---- copies ---- */

struct err *decide_exchange(struct committer *c, struct commit_op *op, struct entry *en, struct record *r, struct str *small)
{
        uint64_t born = object_version_born(op->to.name);
        struct entry *older;
        TRY(entry_get(c, &op->to, NULL, &older));
        if (record_born(r) == born) {
                if (!entry_kept(older)) /* whoever asked has seen it */
                        return err_new(ERR_BUSY, "an older version is gone");
                TRY(decide_small_of(c, older, small));
                record_take_content(r, &older->record);
                decide_content_moved(older);
                entry_remove(c, older);
        } else if (entry_kept(en) && record_born(&en->record) == born) {
                struct keeping k = { .to = older };
                TRY(decide_small_of(c, en, &k.small));
                decide_keep_apply(c, op, en, &k);
        }
        return NULL;
}

struct err *decide_given_place(struct committer *c, struct commit_op *op, struct entry **en, bool *ret_wins)
{
        const struct put_attrs *a = op->attrs;
        struct entry *older;
        *ret_wins = decide_given_wins(c, op, *en, a->stamp, a->epoch);
        if (*ret_wins || !op->result.superseded || object_is_older(op->key.name))
                return NULL;
        if (!(*en)->record.tombstone && record_born(&(*en)->record) == (a->born ? a->born : a->stamp.hlc))
                return NULL; /* the current version itself, as it was before a change of its metadata */
        if (!a->has_id) { /* of these there is one, the newest */
                if (!entry_kept(*en) || !(*en)->record.has_id)
                        return NULL;
                TRY(newest(c, op, &(struct wanted){ (*en)->key.name, (*en)->key.bid, true, &a->stamp }, &older));
                if (older)
                        return NULL;
        }
        TRY(older_at(c, op, a->born ? a->born : a->stamp.hlc, &older));
        *en = older;
        *ret_wins = decide_given_wins(c, op, older, a->stamp, a->epoch);
        return NULL;
}

struct err *decide_rescue(struct committer *c, struct commit_op *op)
{
        struct keeping k = { .to = NULL };
        struct entry *en;
        TRY(entry_get(c, &op->key, NULL, &en));
        if (!entry_kept(en) || stamp_cmp(en->record.stamp, op->cond->stamp) != 0)
                return err_static(ERR_PRECONDITION);
        TRY(must_be_here(en));
        if (op->kind == COMMIT_RESTAMP) {
                struct record r = en->record;
                r.born = record_born(&r);
                r.stamp = entry_stamp(c, en);
                entry_set(c, en, &r, STR_NONE);
        } else {
                TRY(older_of(c, op, en, &k.to));
                TRY(decide_small_of(c, en, &k.small));
                decide_keep_apply(c, op, en, &k);
                entry_remove(c, en);
        }
        op->happened = true;
        return NULL;
}

/* ---- the end of a version ---- */

/* The current version goes; the next older one, if there is one, becomes the current one, with a stamp of its own that
 * no copy of the old state has. */
static struct err *drop_current(struct committer *c, struct commit_op *op, struct entry *en)
{
        struct entry *next, *trace = NULL;
        struct str small = STR_NONE;
        TRY(next_older(c, op, en, false, &next));
        if (next)
                TRY(decide_small_of(c, next, &small));
        if (decide_leaves_traces(c, op))
                TRY(older_of(c, op, en, &trace));
        int64_t now = date_latest_ns();
        if (trace)
                decide_bury_as(c, op, trace, entry_stamp(c, en), now, !en->record.has_id);
        if (!next) {
                decide_bury(c, op, en, entry_stamp(c, en), now);
                return NULL;
        }
        /* The tombstone gets the smaller stamp. A later write moves the version back to that key, perhaps on another node,
         * and the tombstone must lose when it arrives there. */
        struct stamp vacated = entry_stamp(c, next);
        struct record r = next->record;
        r.born = op->exchanged = record_born(&next->record);
        r.stamp = entry_stamp(c, en);
        r.epoch = atomic_load_explicit(&c->mp->store->epoch, memory_order_relaxed);
        entry_set(c, en, &r, small);
        decide_content_moved(next);
        decide_bury(c, op, next, vacated, now);
        return NULL;
}

static struct err *find_older(struct committer *c, struct commit_op *op, const struct entry *en, struct entry **ret)
{
        if (op->version == 0)
                return next_older(c, op, en, true, ret);
        TRY(older_at(c, op, op->version, ret));
        return must_be_here(*ret);
}

struct err *decide_drop(struct committer *c, struct commit_op *op)
{
        struct entry *en, *older = NULL;
        TRY(entry_get(c, &op->key, op->set, &en));
        if (!entry_kept(en))
                return err_static(ERR_NOT_FOUND);
        TRY(must_be_here(en));
        bool current = op->version == (en->record.has_id ? record_born(&en->record) : 0);
        if (!current)
                TRY(find_older(c, op, en, &older));
        struct entry *gone = current ? en : older;
        if (!gone || !entry_kept(gone))
                return err_static(ERR_NOT_FOUND);
        if (op->cond && !record_stands_for(&gone->record, op->cond->stamp))
                return err_static(ERR_PRECONDITION);
        struct record was = gone->record;
        if (current)
                TRY(drop_current(c, op, en));
        else
                decide_bury_as(c, op, gone, entry_stamp(c, gone), date_latest_ns(), !gone->record.has_id);
        decide_report(op, &was, was.version, false, true);
        op->happened = true;
        return NULL;
}
