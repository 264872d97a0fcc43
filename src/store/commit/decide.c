/* store/commit/decide.c: what one change does to the records of a mountpath: conditions, numbering, "same content", stamps.
 * Runs on the commit thread alone, in the order of the queue, so that every key is a linearizable register. What a
 * batch knows of a key, and how it changes it, is in batch_key.c.
 *
 * A decision that fails leaves the batch as it was: all that can fail comes before the first addition to it. */
#include "meta/edit.h"
#include "os/date.h"
#include "store/commit/commit.h"
#include "store/commit/commit_priv.h"
#include "store/custom_limit.h"
#include "store/engine.h"
#include "store/find.h"

void store__add_rows(struct records_batch *b, struct records *r, const struct commit_row *rows, unsigned n)
{
        for (unsigned i = 0; i < n; i++)
                if (rows[i].remove)
                        records_batch_delete(b, r, rows[i].family, rows[i].key);
                else
                        records_batch_put(b, r, rows[i].family, rows[i].key, rows[i].value);
}

static uint64_t epoch_of(const struct committer *c)
{
        return atomic_load_explicit(&c->mp->store->epoch, memory_order_relaxed);
}

/* ---- conditions ---- */

struct err *decide_cond(const struct entry *en, const struct mp_set *set, const struct obj_cond *cond)
{
        bool here = entry_alive(en), holds = true;
        if (cond->kind != COND_NONE && !en->present && set && !store__trusts_absence(set, en->key.bid))
                return store__not_found(set, &en->key); /* not known */
        if (cond->since != 0 && en->present && record_born(&en->record) > cond->since)
                return err_static(ERR_PRECONDITION);
        switch (cond->kind) {
        case COND_NONE:
                break;
        case COND_ABSENT:
                holds = !here;
                break;
        case COND_PRESENT:
                holds = here;
                break;
        case COND_STAMP:
                holds = here && record_stands_for(&en->record, cond->stamp);
                break;
        case COND_CKSUM:
                holds = here && str_eq(str_of(en->record.cksum), cond->cksum);
                break;
        case COND_NOT_CKSUM:
                holds = !here || !str_eq(str_of(en->record.cksum), cond->cksum);
                break;
        }
        return holds ? NULL : err_static(ERR_PRECONDITION);
}

static bool same_content(const struct entry *en, const struct put_attrs *a, uint64_t size)
{
        return entry_alive(en) && a->cksum_type != CKSUM_NONE && a->cksum.n && en->record.cksum_type == a->cksum_type &&
               en->record.size == size && str_eq(str_of(en->record.cksum), a->cksum);
}

void decide_report(struct commit_op *op, const struct record *r, uint64_t old_version, bool noop, bool replaced)
{
        op->result = (struct put_result){ .stamp = r->stamp,
                                          .version = r->version,
                                          .old_version = old_version,
                                          .mtime_ns = r->mtime_ns,
                                          .atime_ns = r->atime_ns,
                                          .noop = noop,
                                          .replaced = replaced };
}

/* ---- the kinds ---- */

/* What stays of the old pairs: all that are the object's if `merge`, those that are its content's if `same_content`. */
static void kept_custom(struct str old, bool merge, bool same_content, struct buf *ret)
{
        struct str rest = old, key, value;
        while (store_custom_next(&rest, &key, &value))
                if (store_custom_is_content(key) ? same_content
                    : merge && (same_content || !(store_custom_is_origin(old, key) || edit_key_is_of_data(key)))) {
                        buf_add_lstr(ret, key);
                        buf_add_lstr(ret, value);
                }
}

/* The mount adds these short pairs to what it writes, also to objects that have no room left. */
static bool is_file_attribute(struct str key, struct str value)
{
        return (str_eq(key, STR(FILE_MTIME)) || str_eq(key, STR(FILE_LINK))) && value.n <= 32;
}

/* The bytes of the pairs that users set. */
static size_t user_size(struct str custom)
{
        size_t size = 0;
        for (struct str rest = custom, at = rest, key, value; store_custom_next(&rest, &key, &value); at = rest)
                if (!store_custom_is_content(key) && !store_custom_is_origin(custom, key) && !is_file_attribute(key, value))
                        size += at.n - rest.n;
        return size;
}

/* Each request is within the limit, but merged ones add up. Earlier releases let objects exceed it, and those may shrink. */
static struct err *check_growth(struct str old, struct str merged)
{
        size_t size = merged.n > CUSTOM_USER_MAX ? user_size(merged) : 0;
        if (size <= CUSTOM_USER_MAX || user_size(old) == 0 || size <= user_size(old))
                return NULL;
        return err_new(ERR_INVALID, "custom metadata is too large (%zu bytes with the keys that the object has, at most %u); remove some keys first",
                       size, CUSTOM_USER_MAX);
}

/* The pairs that the new record has, in the batch's arena. */
static struct err *new_custom(struct committer *c, const struct entry *en, const struct put_attrs *a, bool same_content,
                              struct str *ret)
{
        AUTO_BUF struct buf old = BUF_INIT, b = BUF_INIT;
        if (!a->given && entry_alive(en))
                kept_custom(en->record.custom, a->custom_mode == CUSTOM_MERGE, same_content, &old);
        TRY(buf_err(&old));
        store_custom_merge(buf_str(&old), a->custom, &b);
        TRY(buf_err(&b));
        if (b.n > RECORD_CUSTOM_MAX)
                return err_new(ERR_TOO_LARGE, "custom metadata of %zu bytes", b.n);
        TRY(check_growth(buf_str(&old), buf_str(&b)));
        char *p = arena_dup(&c->arena, b.p ? b.p : "", b.n);
        if (!p)
                return err_static(ERR_NO_MEMORY);
        *ret = (struct str){ p, b.n };
        return NULL;
}

static struct err *decide_put(struct committer *c, struct commit_op *op)
{
        const struct put_attrs *a = op->attrs;
        struct entry *en;
        struct keeping keeping;
        struct str custom;
        TRY(entry_get(c, &op->key, op->set, &en));
        TRY(decide_can_keep(op, en));
        TRY(decide_cond(en, op->set, &a->cond));
        bool dated = !a->given && a->born != 0;
        if (dated)
                TRY(decide_dated(c, op, en));
        bool replaced = entry_alive(en);
        uint64_t old_version = replaced ? en->record.version : 0;
        if (a->given) {
                bool wins;
                TRY(decide_given_place(c, op, &en, &wins));
                if (!wins)
                        return NULL;
        }
        bool same = a->same_keeps_version && !a->given && a->keep == VERSIONS_OFF && same_content(en, a, op->size);
        TRY(new_custom(c, en, a, same, &custom));
        if (a->rewrites)
                keeping = (struct keeping){ .to = NULL };
        else
                TRY(decide_keep(c, op, en, &keeping));
        const char *chunks = arena_dup(&c->arena, op->chunks.p ? op->chunks.p : "", op->chunks.n);
        if (!chunks)
                return err_static(ERR_NO_MEMORY);
        int64_t now = date_latest_ns();
        struct record r = { .stamp = a->given ? a->stamp : entry_stamp(c, en),
                            .epoch = a->given ? a->epoch : epoch_of(c),
                            .version = a->given || (dated && a->version) ? a->version : a->versioned ? old_version + !same : 0,
                            .marker = a->marker,
                            .has_id = a->given || dated ? a->has_id : a->keep == VERSIONS_ON,
                            .born = a->born,
                            .size = op->size,
                            .mtime_ns = a->given || a->mtime_ns ? a->mtime_ns : now, /* a cached copy has its cloud's time */
                            .atime_ns = a->atime_ns ? a->atime_ns : now,
                            .cksum_type = a->cksum_type,
                            .custom = custom,
                            .where = op->where,
                            .layout = a->layout,
                            .id = op->id,
                            .chunks = { chunks, op->chunks.n },
                            .nchunks = op->nchunks,
                            .max_chunk_size = op->max_chunk_size };
        if (a->rewrites) {
                r.version = en->record.version;
                r.has_id = en->record.has_id;
                r.born = record_born(&en->record);
                r.mtime_ns = en->record.mtime_ns;
                r.atime_ns = en->record.atime_ns;
        }
        if (a->given)
                entry_observe(c, a->stamp);
        str_copy(r.cksum, sizeof r.cksum, a->cksum);
        if (op->where == RECORD_SMALL)
                r.id = (struct content_id){ .hi = r.stamp.hlc, .lo = r.stamp.node };
        decide_keep_apply(c, op, en, &keeping);
        entry_set(c, en, &r, op->small);
        decide_report(op, &r, old_version, false, replaced);
        op->result.same = same;
        op->happened = true;
        return NULL;
}

bool decide_leaves_traces(const struct committer *c, const struct commit_op *op)
{
        return atomic_load(&c->mp->store->tombstones) || op->set->tombstones || op->set->mixed;
}

void decide_bury(struct committer *c, const struct commit_op *op, struct entry *en, struct stamp stamp, int64_t now)
{
        decide_bury_as(c, op, en, stamp, now, false);
}

void decide_bury_as(struct committer *c, const struct commit_op *op, struct entry *en, struct stamp stamp, int64_t now, bool null_version)
{
        struct record t = {
                .tombstone = true, .marker = null_version, .stamp = stamp, .epoch = epoch_of(c), .mtime_ns = now, .atime_ns = now
        };
        if (decide_leaves_traces(c, op))
                entry_set(c, en, &t, STR_NONE);
        else
                entry_remove(c, en);
}

/* Whether a disk that was declared lost may have the object, and would bring it back without a tombstone. */
static bool may_be_on_lost_disk(const struct committer *c, const struct commit_op *op)
{
        bool conditional = op->cond && (op->cond->kind != COND_NONE || op->cond->since != 0);
        return op->set && op->set->tombstones && !conditional && !(op->key.bid & (BID_SLICES | BID_LAYOUTS)) &&
               store__trusts_absence(op->set, op->key.bid) && !store__is_replicated(c->mp->store, op->key.bid);
}

static struct err *decide_delete(struct committer *c, struct commit_op *op)
{
        struct entry *en;
        TRY(entry_get(c, &op->key, op->set, &en));
        bool found = entry_alive(en);
        if (!found && (entry_kept(en) || !may_be_on_lost_disk(c, op)))
                return err_static(ERR_NOT_FOUND);
        if (op->cond)
                TRY(decide_cond(en, op->set, op->cond));
        uint64_t old_version = found ? en->record.version : 0;
        struct stamp stamp = entry_stamp(c, en);
        int64_t now = date_latest_ns();
        decide_bury(c, op, en, stamp, now);
        decide_report(op, &(struct record){ .stamp = stamp, .mtime_ns = now }, old_version, false, found);
        op->happened = true;
        return NULL;
}

static struct err *decide_custom(struct committer *c, struct commit_op *op)
{
        struct entry *en;
        struct str custom;
        TRY(entry_get(c, &op->key, op->set, &en));
        if (!entry_alive(en))
                return err_static(ERR_NOT_FOUND);
        TRY(decide_cond(en, op->set, &op->attrs->cond));
        if (en->other)
                /* change.c brings it here and tries again */
                return err_new(ERR_BUSY, "the object is stored on %s", en->other->path);
        TRY(new_custom(c, en, op->attrs, true, &custom));
        struct record r = en->record;
        r.custom = custom;
        r.born = record_born(&en->record);
        r.stamp = entry_stamp(c, en);
        r.epoch = epoch_of(c);
        entry_set(c, en, &r, STR_NONE);
        decide_report(op, &r, r.version, false, true);
        op->happened = true;
        return NULL;
}

struct err *decide_small_of(struct committer *c, const struct entry *en, struct str *ret)
{
        *ret = STR_NONE;
        if (en->record.where != RECORD_SMALL)
                return NULL;
        if (en->small.p) {
                *ret = en->small;
                return NULL;
        }
        AUTO_RECORDS_VALUE struct records_value v = { STR_NONE, NULL };
        struct content_id id;
        struct str data;
        TRY(records_get(c->mp->records, RECORDS_SMALL, en->k, &v));
        TRY(record_small_decode(en->k, v.data, &id, &data));
        if (!content_id_eq(id, en->record.id))
                return err_new(ERR_CORRUPT, "the inline data belongs to another version");
        char *p = arena_dup(&c->arena, data.p, data.n);
        if (!p)
                return err_static(ERR_NO_MEMORY);
        *ret = (struct str){ p, data.n };
        return NULL;
}

void decide_content_moved(struct entry *en)
{
        if (en->record.where != RECORD_SMALL)
                en->record.where = RECORD_EMPTY;
        en->record.layout = 0;
}

static struct err *decide_rename(struct committer *c, struct commit_op *op)
{
        struct entry *from, *to;
        struct str small;
        TRY(entry_get(c, &op->key, op->set, &from));
        TRY(entry_get(c, &op->to, op->set, &to));
        if (!entry_alive(from))
                return err_static(ERR_NOT_FOUND);
        if (from == to) {
                decide_report(op, &from->record, from->record.version, true, false);
                return NULL;
        }
        if (from->other)
                return err_new(ERR_BUSY, "the object is stored on %s", from->other->path);
        TRY(decide_small_of(c, from, &small));
        struct record r = from->record;
        bool replaced = entry_alive(to);
        store__stamp_seen(c->mp->store, r.stamp);
        r.stamp = entry_stamp(c, to);
        r.epoch = epoch_of(c);
        r.born = 0;
        entry_set(c, to, &r, small);
        decide_content_moved(from);
        decide_bury(c, op, from, entry_stamp(c, from), date_latest_ns());
        decide_report(op, &r, r.version, false, replaced);
        op->happened = true;
        return NULL;
}

static struct err *decide_place(struct committer *c, struct commit_op *op)
{
        struct entry *en;
        /* What lies here decides: the newest elsewhere may be the one that is being placed. */
        TRY(entry_get(c, &op->key, NULL, &en));
        int order = en->present ? record_cmp(&en->record, op->record) : -1;
        if (op->again && en->present && stamp_cmp(en->record.stamp, op->record->stamp) == 0)
                order = -1;
        if (order > 0 || (order == 0 && !en->other)) {
                decide_report(op, &en->record, en->record.version, true, false);
                return NULL;
        }
        struct record r = *op->record;
        struct str small = op->small;
        TRY(entry_keep_texts(c, &r));
        if (op->to.name.p)
                TRY(decide_exchange(c, op, en, &r, &small));
        entry_set(c, en, &r, small);
        store__stamp_seen(c->mp->store, r.stamp);
        decide_report(op, &r, r.version, false, false);
        op->happened = true;
        return NULL;
}

static struct err *decide_forget(struct committer *c, struct commit_op *op)
{
        struct entry *en;
        TRY(entry_get(c, &op->key, NULL, &en));
        if (!en->present || en->other || stamp_cmp(en->record.stamp, op->cond->stamp) != 0)
                return err_static(ERR_NOT_FOUND);
        entry_remove(c, en);
        op->happened = true;
        return NULL;
}

/* Of the record only where its content lies is taken: access time and epoch may have moved on. */
static struct err *decide_repack(struct committer *c, struct commit_op *op)
{
        struct entry *en;
        TRY(entry_get(c, &op->key, op->set, &en));
        if (en->other)
                return err_new(ERR_BUSY, "the object is stored on %s", en->other->path);
        TRY(decide_cond(en, op->set, op->cond));
        struct record r = en->record, kept = *op->record;
        TRY(entry_keep_texts(c, &kept));
        record_take_content(&r, &kept);
        if (r.where == RECORD_SMALL)
                r.id = (struct content_id){ .hi = r.stamp.hlc, .lo = r.stamp.node };
        entry_set(c, en, &r, op->small);
        op->happened = true;
        return NULL;
}

static struct err *decide_atime(struct committer *c, struct commit_op *op)
{
        struct entry *en;
        TRY(entry_get(c, &op->key, NULL, &en));
        if (en->other)
                return err_static(ERR_NOT_FOUND);
        TRY(decide_cond(en, op->set, op->cond));
        struct record r = en->record;
        r.atime_ns = op->atime_ns;
        entry_set(c, en, &r, STR_NONE);
        op->happened = true;
        return NULL;
}

static struct err *decide_kind(struct committer *c, struct commit_op *op)
{
        if ((op->kind != COMMIT_ROWS && store__dropped(c->mp->store, op->key.bid)) ||
            (op->kind == COMMIT_RENAME && store__dropped(c->mp->store, op->to.bid)))
                return err_new(ERR_BUCKET_NOT_FOUND, "the bucket was removed");
        switch (op->kind) {
        case COMMIT_PUT:
                return decide_put(c, op);
        case COMMIT_DELETE:
                return decide_delete(c, op);
        case COMMIT_DROP:
                return decide_drop(c, op);
        case COMMIT_CUSTOM:
                return decide_custom(c, op);
        case COMMIT_RENAME:
                return decide_rename(c, op);
        case COMMIT_PLACE:
                return decide_place(c, op);
        case COMMIT_FORGET:
                return decide_forget(c, op);
        case COMMIT_PURGE:
                return decide_purge(c, op);
        case COMMIT_MOVED:
                return decide_moved(c, op);
        case COMMIT_TOMBSTONE:
                return decide_tombstone(c, op);
        case COMMIT_CONFIRM:
                return decide_confirm(c, op);
        case COMMIT_REPACK:
                return decide_repack(c, op);
        case COMMIT_ATIME:
                return decide_atime(c, op);
        case COMMIT_DEMOTE:
        case COMMIT_RESTAMP:
                return decide_rescue(c, op);
        case COMMIT_REPLACE:
                return decide_replace(c, op);
        case COMMIT_COUNT:
                TRY(recount_step(c, op->recount));
                break;
        case COMMIT_ROWS:
                break;
        }
        ASSERT(op->kind == COMMIT_ROWS || op->kind == COMMIT_COUNT);
        op->happened = true;
        return NULL;
}

void decide(struct committer *c, struct commit_op *op)
{
        op->nolder = 0;
        op->exchanged = 0;
        op->revised = false;
        struct revising revising;
        op->err = decide_revision_begin(c, op, &revising);
        if (!op->err)
                op->err = decide_kind(c, op);
        if (op->happened && revising.head)
                decide_revision_end(c, op, &revising);
        c->change = NULL;
        if (op->happened)
                store__add_rows(c->batch, c->mp->records, op->rows, op->nrows);
}
