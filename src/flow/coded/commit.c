/* flow/coded/commit.c: how a change of an erasure-coded object becomes one.
 *
 * Conditions, number and custom pairs are decided here, and not by the store's commit thread, since the record must be known
 * before the slices are made durable with it. That is right because all who change the key do so under its claim, at its owner,
 * after it was settled. The commit itself is a given one at the gate; should the epoch have changed since the decision, it is
 * looked whether the record still is the one that was decided upon.
 *
 * The order makes the promise: what readers can see here has its slices already. A write that is
 * refused after some were made takes them back before its client hears of it, since a repair would
 * bring the object to life. Where that fails the answer is that nobody knows. */
#include "flow/coded/coded.h"
#include "flow/own/begin.h"
#include "flow/own/claim.h"
#include "flow/own/install.h"
#include "flow/own/source.h"
#include "flow/work.h"
#include "os/clock.h"
#include "os/date.h"

/* ---- decisions ---- */

struct change {
        struct node *node;
        const struct bucket *bucket;
        struct obj_key key;
        struct arena arena;
        int64_t deadline;
        bool replaces;        /* a write without a condition */
        bool here;            /* an object lies here: */
        struct obj_meta now;  /* with strings in the arena */
        struct stamp before;  /* of the record that was decided upon; zero: there was none */
        struct parcel record; /* what will be */
        struct buf custom;
};

static struct err *look(struct change *c)
{
        struct err *e = store_record_head(c->node->store, &c->key, &c->arena, &c->now);
        if (err_code(e) == ERR_NOT_FOUND) {
                err_free(e);
                e = NULL;
                c->now = (struct obj_meta){ .tombstone = true };
        }
        c->here = e == NULL && !c->now.tombstone && !c->now.moved;
        return e;
}

/* The key is this node's, and settled; what lies here is the truth. */
static struct err *own(struct change *c, struct flow_ownership *ret)
{
        struct flow_takeover t = { .key = c->key.name, .use = c->replaces ? FLOW_REPLACES : FLOW_CHANGES, .deadline = c->deadline };
        TRY(flow__own(c->node, c->bucket, &t, ret));
        if (flow__bucket_now(ret->snap, c->bucket)->props.redundancy > 1) /* this commit would reach no other holder */
                return err_new(ERR_UNAVAILABLE, "the bucket's redundancy changed during the write; retry it");
        return look(c);
}

static bool holds(const struct change *c, const struct obj_cond *cond)
{
        if (cond->since != 0 && c->now.stamp.hlc > cond->since)
                return false;
        switch (cond->kind) {
        case COND_NONE:
                return true;
        case COND_ABSENT:
                return !c->here;
        case COND_PRESENT:
                return c->here;
        case COND_STAMP:
                return c->here && stamp_cmp(c->now.stamp, cond->stamp) == 0;
        case COND_CKSUM:
                return c->here && str_eq(c->now.cksum, cond->cksum);
        case COND_NOT_CKSUM:
                return !c->here || !str_eq(c->now.cksum, cond->cksum);
        }
        return false;
}

/* A stamp larger than what lies here. */
static struct stamp next_stamp(const struct change *c)
{
        store_clock_observe(c->node->store, c->now.stamp.hlc);
        return store_clock_next(c->node->store);
}

/* The pairs of the new record: as the store does it (store/commit/decide.c). keep_content: the bytes stay the same. */
static struct err *merge_custom(struct change *c, struct str add, bool merge, bool keep_content)
{
        AUTO_BUF struct buf kept = BUF_INIT;
        struct str old = c->here ? c->now.custom : STR_NONE, rest = old, key, value;
        while (store_custom_next(&rest, &key, &value))
                if (store_custom_is_content(key) ? keep_content : merge && (keep_content || !store_custom_is_origin(old, key))) {
                        buf_add_lstr(&kept, key);
                        buf_add_lstr(&kept, value);
                }
        TRY(buf_err(&kept));
        store_custom_merge(buf_str(&kept), add, &c->custom);
        return buf_err(&c->custom);
}

static struct err *decide_put(struct change *c, const struct put_attrs *a, uint64_t size)
{
        int64_t now = date_latest_ns();
        TRY(merge_custom(c, a->custom, a->custom_mode == CUSTOM_MERGE, false));
        c->record = (struct parcel){ .bid = c->key.bid, .name = c->key.name, .no_content = true };
        c->record.meta = (struct obj_meta){ .stamp = next_stamp(c),
                                            .version = !a->versioned ? 0 : c->here ? c->now.version + 1 : 1,
                                            .size = size,
                                            .mtime_ns = now,
                                            .atime_ns = a->atime_ns != 0 ? a->atime_ns : now,
                                            .cksum_type = a->cksum_type,
                                            .cksum = a->cksum,
                                            .custom = buf_str(&c->custom) };
        if (a->rewrites) {
                c->record.meta.version = c->now.version;
                c->record.meta.mtime_ns = c->now.mtime_ns;
        }
        return NULL;
}

/* ---- commits ---- */

static void begin(struct change *c, struct node *n, const struct bucket *b, struct str name)
{
        *c = (struct change){ .node = n, .bucket = b, .key = { b->bid, name }, .deadline = clock_mono_ns() + FLOW_WAIT_NS };
        arena_init(&c->arena, 2048, 0);
}

static void end(struct change *c)
{
        arena_fini(&c->arena);
        buf_fini(&c->custom);
}

/* Into the gate, while what was decided upon is still what lies here. `o` is the ownership of the decision at first. */
static struct err *enter(struct change *c, struct flow_ownership *o, struct gate_pass *ret)
{
        for (;;) {
                struct err *e = flow_enter(c->node, o, ret);
                if (err_code(e) != ERR_NOT_OWNER || clock_mono_ns() >= c->deadline)
                        return e;
                err_free(e); /* the epoch changed in between */
                flow_own_end(o);
                TRY(own(c, o));
                if (stamp_cmp(c->now.stamp, c->before) != 0)
                        return err_new(ERR_UNAVAILABLE, "the object changed while the set of targets was changing");
        }
}

/* The bucket, if it has another coding since this change began (erasure coding was switched off and on): the change counts there, too. */
static const struct bucket *recoded(const struct change *c, const struct snapshot *now)
{
        const struct bucket *b = snapshot_bucket_by_id(now, c->key.bid);
        return b != NULL && bucket_is_coded(b) && b->coding.id != c->bucket->coding.id ? b : NULL;
}

static struct err *code_anew(const struct change *c)
{
        AUTO_SNAPSHOT const struct snapshot *now = cluster_pin(c->node->cluster);
        const struct bucket *b = recoded(c, now);
        struct coded_repaired repaired;
        return b == NULL ? NULL : flow__coded_repair(c->node, now, b, c->key.name, false, &repaired);
}

/* What is older goes, at all who may have it. */
static void tidy(struct change *c, const struct snapshot *s)
{
        const struct cluster_member *at[CODED_MAX];
        struct coded_trim t = { .bid = c->bucket->coding.id, .name = c->key.name, .stamp = c->record.meta.stamp, .write = SLICES_KEEP,
                                .forget = !s->tombstones, .epoch = s->placement.epoch };
        unsigned n = flow__coded_holders(s, c->bucket, snapshot_digest(c->bucket, c->key.name), at);
        flow__coded_trim_later(c->node, at, n, &t);
}

/* Whether who hears of this error takes it that nothing has happened, and will. */
static bool is_refusal(const struct err *e)
{
        enum err_code code = err_code(e);
        return code != ERR_NONE && code != ERR_UNAVAILABLE && code != ERR_NOT_OWNER &&
               code != ERR_IO && code != ERR_NOT_FOUND && code != ERR_BUCKET_NOT_FOUND;
}

/* After the change was made a failure is no refusal. Takes e. */
static struct err *not_known(struct err *e)
{
        return is_refusal(e)
                       ? err_recode(e, ERR_UNAVAILABLE, "the change may or may not have taken effect")
                       : e;
}

/* The write has failed with e, which is taken, and is not in the records here. epoch: under which
 * its slices were made. */
static struct err *refuse(struct change *c, struct coded_write *w, uint64_t epoch, struct err *e)
{
        if (!is_refusal(e))
                return e;
        struct err *stays = flow__coded_write_refuse(w, &c->record, epoch);
        if (stays == NULL) {
                stays = look(c);
                /* Who settled the key meanwhile may have found the slices, and shown the object. */
                if (stays == NULL && stamp_cmp(c->now.stamp, c->record.meta.stamp) == 0)
                        stays = err_static(ERR_CONFLICT);
        }
        if (stays == NULL)
                return e;
        err_free(stays);
        return not_known(e);
}

static struct err *put_claimed(struct change *c, struct put *put, struct coded_write *w, const struct put_attrs *a,
                               struct put_result *ret)
{
        AUTO_OWN struct flow_ownership o = { NULL, 0, false };
        struct gate_pass pass;
        uint64_t size = store_put_size(put);
        c->replaces = a->cond.kind == COND_NONE;
        struct err *e = own(c, &o);
        c->before = c->now.stamp;
        if (e == NULL && !holds(c, &a->cond))
                e = err_static(ERR_PRECONDITION);
        if (e == NULL)
                e = decide_put(c, a, size);
        if (a->same_keeps_version && !o.partial && c->here && c->now.cksum_type == a->cksum_type && c->now.size == size &&
            str_eq(c->now.cksum, a->cksum))
                c->record.meta.version = c->now.version;
        if (e != NULL) {
                store_put_abort(put);
                return e;
        }
        uint64_t epoch = o.snap->placement.epoch;
        e = flow__coded_write_prepare(w, &c->record);
        if (e == NULL)
                e = enter(c, &o, &pass);
        if (e != NULL) {
                store_put_abort(put);
                return refuse(c, w, epoch, e);
        }
        struct put_attrs given;
        uint64_t old_version = c->here ? c->now.version : 0;
        flow__given_attrs(&c->record, o.snap->placement.epoch, &given);
        given.fast = a->fast;
        e = store_put_commit(put, &given, ret);
        bool happened = e == NULL;
        e = flow__end(c->node, pass, e);
        if (e != NULL)
                return happened ? e : refuse(c, w, epoch, e);
        if (ret->superseded)
                return err_new(ERR_UNAVAILABLE, "the object changed while the set of targets was changing");
        ret->old_version = old_version;
        struct coded_repaired repaired;
        if (flow__coded_write_epoch(w) != o.snap->placement.epoch) /* a long upload: its slices belong elsewhere by now, perhaps */
                TRY(not_known(flow__coded_repair(c->node, o.snap, c->bucket, c->key.name, false,
                                                 &repaired)));
        if (c->before.hlc != 0)
                tidy(c, o.snap);
        return not_known(code_anew(c));
}

static struct err *to_slices(void *w, const void *p, size_t n)
{
        return flow__coded_write_add(w, p, n);
}

/* The caller ends *ret, also after an error. */
static struct err *send_slices(struct node *n, const struct bucket *b, struct str name, const struct flow_source *data,
                               struct coded_write **ret)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        struct coded_place place;
        TRY(flow__coded_place(s, b, snapshot_digest(b, name), data->size, &place));
        TRY(flow__coded_write_begin(n, b, name, &place, UINT64_MAX, data->size, 0, NULL, ret));
        return flow__source_each(data, to_slices, *ret);
}

struct err *flow__coded_commit(struct node *n, const struct bucket *b, struct str name, struct flow_write *write)
{
        struct change c;
        struct flow_claim claim;
        struct coded_write *w = NULL;
        struct err *e = flow__check_owner(n, b, name);
        if (e == NULL)
                e = send_slices(n, b, name, &write->data, &w);
        begin(&c, n, b, name);
        if (e == NULL)
                e = flow__claim(n, b->bid, name, c.deadline, &claim);
        if (e != NULL) {
                store_put_abort(write->put);
        } else {
                e = put_claimed(&c, write->put, w, &write->attrs, &write->result);
                flow__unclaim(n, &claim);
        }
        flow__coded_write_end(w);
        end(&c);
        return e;
}

static struct err *delete_claimed(struct change *c, const struct obj_cond *cond)
{
        AUTO_OWN struct flow_ownership o = { NULL, 0, false };
        const struct cluster_member *at[CODED_MAX];
        struct gate_pass pass;
        TRY(own(c, &o));
        c->before = c->now.stamp;
        if (!c->here)
                return err_static(ERR_NOT_FOUND);
        if (cond != NULL && !holds(c, cond))
                return err_static(ERR_PRECONDITION);
        c->record.meta.stamp = next_stamp(c);
        struct coded_trim mark = { .bid = c->bucket->coding.id, .name = c->key.name, .stamp = c->record.meta.stamp, .mark = true };
        unsigned n = flow__coded_holders(o.snap, c->bucket, snapshot_digest(c->bucket, c->key.name), at);
        if (n < (unsigned)c->bucket->coding.parity)
                return err_new(ERR_UNAVAILABLE, "not enough targets to record a delete: %u of %ld", n,
                               (long)c->bucket->coding.parity);
        /* One mark is enough to end the object if its owner is lost. */
        TRY(not_known(flow__coded_trim_now(c->node, at, n, &mark)));
        TRY(not_known(enter(c, &o, &pass)));
        struct obj_cond same = { .kind = COND_STAMP, .stamp = c->before };
        /* A tombstone carries the stamp of the marks; where none is wanted the record just goes. */
        struct err *e = o.snap->tombstones ?
                                store_put_tombstone(c->node->store, &c->key, c->record.meta.stamp, o.snap->placement.epoch) :
                                store_delete(c->node->store, &c->key, &same, c->bucket->props.fast);
        TRY(not_known(flow__end(c->node, pass, e)));
        tidy(c, o.snap);
        AUTO_SNAPSHOT const struct snapshot *now = cluster_pin(c->node->cluster);
        const struct bucket *b = recoded(c, now);
        if (b == NULL)
                return NULL;
        mark.bid = b->coding.id;
        n = flow__coded_holders(now, b, snapshot_digest(b, c->key.name), at);
        return not_known(flow__coded_trim_now(c->node, at, n, &mark));
}

struct err *flow__coded_delete(struct node *n, const struct bucket *b, struct str name, const struct obj_cond *cond)
{
        struct flow_claim claim;
        TRY(flow__claim(n, b->bid, name, clock_mono_ns() + FLOW_WAIT_NS, &claim));
        struct change c;
        begin(&c, n, b, name);
        struct err *e = delete_claimed(&c, cond);
        end(&c);
        flow__unclaim(n, &claim);
        return e;
}

/* ---- custom pairs ---- */

/* The same bytes once more, here and in slices, with another record. */
static struct err *rewrite(struct change *c, struct flow_ownership *o, struct content *from)
{
        struct coded_place place;
        struct coded_write *w;
        struct put *put;
        struct gate_pass pass;
        struct put_attrs given;
        struct put_result result;
        TRY(flow__coded_place(o->snap, c->bucket, snapshot_digest(c->bucket, c->key.name), c->record.meta.size, &place));
        TRY(flow__coded_write_begin(c->node, c->bucket, c->key.name, &place, UINT64_MAX, c->record.meta.size, 0, NULL, &w));
        uint64_t epoch = o->snap->placement.epoch;
        bool happened = false;
        struct flow_source data = flow__content_source(from);
        struct err *e = flow__source_to_put(c->node, &c->key, &data, &put);
        if (e == NULL) {
                e = flow__source_each(&data, to_slices, w);
                if (e == NULL)
                        e = flow__coded_write_prepare(w, &c->record);
                if (e == NULL)
                        e = enter(c, o, &pass);
                if (e != NULL)
                        store_put_abort(put);
        }
        if (e == NULL) {
                flow__given_attrs(&c->record, o->snap->placement.epoch, &given);
                given.fast = c->bucket->props.fast;
                e = store_put_commit(put, &given, &result);
                happened = e == NULL;
                e = flow__end(c->node, pass, e);
        }
        if (!happened)
                e = refuse(c, w, epoch, e);
        flow__coded_write_end(w);
        TRY(e);
        tidy(c, o->snap);
        return not_known(code_anew(c));
}

static struct err *set_custom_claimed(struct change *c, const struct stamp *only, struct str custom, bool replace)
{
        AUTO_OWN struct flow_ownership o = { NULL, 0, false };
        struct content *from;
        TRY(own(c, &o));
        c->before = c->now.stamp;
        if (!c->here)
                return err_static(ERR_NOT_FOUND);
        if (only != NULL && stamp_cmp(c->now.stamp, *only) != 0)
                return err_static(ERR_PRECONDITION);
        TRY(merge_custom(c, custom, !replace, true));
        c->record = (struct parcel){ .bid = c->key.bid, .name = c->key.name, .no_content = true, .meta = c->now };
        c->record.meta.stamp = next_stamp(c);
        c->record.meta.custom = buf_str(&c->custom);
        c->record.meta.chunks = 0;
        c->record.meta.max_chunk_size = 0;
        TRY(store_open_object(c->node->store, &c->key, &from));
        struct err *e = stamp_cmp(content_meta(from)->stamp, c->before) == 0
                                ? rewrite(c, &o, from)
                                : err_new(ERR_UNAVAILABLE, "the object changed while the set of targets was changing");
        content_unref(from);
        return e;
}

struct err *flow__coded_set_custom(struct node *n, const struct bucket *b, struct str name, const struct stamp *only,
                                   struct str custom, bool replace)
{
        struct change c;
        struct flow_claim claim;
        begin(&c, n, b, name);
        struct err *e = flow__claim(n, b->bid, name, c.deadline, &claim);
        if (e == NULL) {
                e = set_custom_claimed(&c, only, custom, replace);
                flow__unclaim(n, &claim);
        }
        end(&c);
        return e;
}
