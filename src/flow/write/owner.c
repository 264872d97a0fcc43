/* flow/write/owner.c: see owner.h and docs/format/layout.md.
 *
 * A commit is an ordinary write whose source says what the targets have already. If that is incomplete or belongs to an
 * earlier epoch, the transaction (txn/txn.c) reads the source and stores the data as for any other write. */
#include "flow/write/owner.h"

#include "flow/layout/read.h"
#include "flow/layout/write.h"
#include "flow/object/upload_quota.h"
#include "flow/object/upload_records.h"
#include "flow/own/ask.h"
#include "flow/own/limits.h"
#include "flow/own/pins.h"
#include "flow/replica/stage.h"
#include "flow/work.h"
#include "flow/write/encrypt.h"
#include "os/clock.h"
#include "os/random.h"
#include "store/unstored.h"

#define UNPINNED_NS (30 * NS_PER_SEC) /* a new id stays open this long without a pin */

/* Guarded by its stripe's lock while it is listed, and then owned by the thread that took it. */
struct open_write {
        struct list link;
        uint64_t id, epoch, size;
        uint64_t bid; /* of the object */
        int64_t expires_ns;
        struct layout_write slices; /* closed if the data is stored as copies */
        struct obj_key key;
        char name[];
};

static void add(struct node *n, struct open_write *w)
{
        struct flow_stripe *stripe = flow__stripe(n->work, w->id);
        LOCK_SCOPE(&stripe->lock);
        list_append(&stripe->write_ids, &w->link);
}

static struct open_write *take(struct node *n, uint64_t id)
{
        struct flow_stripe *stripe = flow__stripe(n->work, id);
        LOCK_SCOPE(&stripe->lock);
        LIST_FOREACH (at, &stripe->write_ids) {
                struct open_write *w = LIST_ENTRY(at, struct open_write, link);
                if (w->id == id) {
                        list_remove(at);
                        return w;
                }
        }
        return NULL;
}

/* Releases its slices, unless a commit may have listed them. */
static void close_write(struct node *n, struct open_write *w)
{
        flow__layout_abandon(n, &w->slices);
        free(w);
}

struct err *flow__write_id_open(struct node *n, const struct snapshot *s,
                                const struct write_subject *subject, uint64_t *ret)
{
        const struct bucket *into = snapshot_bucket_by_id(s, subject->key.bid);
        const struct bucket *b = snapshot_bucket_by_id(s, subject->object.bid);
        ASSERT(b != NULL && subject->size > 0);
        if (into == NULL || !snapshot_owns(s, snapshot_digest(into, subject->key.name)))
                return err_static(ERR_NOT_OWNER);
        if (bck_is_removed(&b->bck))
                return err_static(ERR_BUCKET_NOT_FOUND);
        TRY(flow__room_check(n, b, subject->object.name, (uint64_t)subject->size));
        struct open_write *w = malloc(sizeof(*w) + subject->key.name.n);
        if (w == NULL)
                return err_static(ERR_NO_MEMORY);
        *w = (struct open_write){ .epoch = s->placement.epoch,
                                  .size = (uint64_t)subject->size,
                                  .bid = b->bid,
                                  .expires_ns = clock_mono_ns() + UNPINNED_NS,
                                  .key = { into->bid, { w->name, subject->key.name.n } } };
        memcpy(w->name, subject->key.name.p, subject->key.name.n);
        uint64_t shape = flow__shape_for_write(s, into, w->size, store_small_max(n->store));
        if (shape != 0)
                flow__layout_open(n, into->bid, w->key.name, shape, &w->slices);
        w->id = w->slices.ref.layout;
        while (w->id == 0)
                w->id = random_u64() & ~LAYOUT_SHAPE_MASK;
        ASSERT((w->id & LAYOUT_SHAPE_MASK) == shape);
        *ret = w->id;
        add(n, w);
        return NULL;
}

void flow__write_ids_expire(struct node *n, int64_t now)
{
        struct list expired;
        list_init(&expired);
        for (unsigned i = 0; i < FLOW_KEY_LISTS; i++) {
                LOCK_SCOPE(&n->work->stripes[i].lock);
                LIST_FOREACH_SAFE (at, next, &n->work->stripes[i].write_ids) {
                        const struct open_write *w = LIST_ENTRY(at, struct open_write, link);
                        if (now < w->expires_ns || (now != INT64_MAX && flow__is_pinned(n, w->id)))
                                continue;
                        list_remove(at);
                        list_append(&expired, at);
                }
        }
        LIST_FOREACH_SAFE (at, next, &expired)
                close_write(n, LIST_ENTRY(at, struct open_write, link));
}

/* ---- the commit ---- */

struct commit_outcome flow__commit_outcome(struct err *e)
{
        if (e == NULL)
                return (struct commit_outcome){ WRITE_COMMITTED, NULL };
        if (e->code == ERR_NOT_OWNER || store_is_unstored(e))
                return (struct commit_outcome){ WRITE_NOTHING_STORED, e };
        /* A temporary failure can also come after the record was written. */
        return (struct commit_outcome){ err_code_retry(e->code) ? WRITE_UNKNOWN : WRITE_REFUSED,
                                        e };
}

/* Ends v.put, like the next functions. `bid` is the bucket of the future object. */
static struct err *commit_part(struct node *n, uint64_t bid, const struct obj_key *key,
                               const struct write_record *r, struct flow_version v)
{
        struct err *e = r->skips_quota ? NULL : flow__upload_count(n, bid, v.data.size);
        if (e == NULL)
                return flow__upload_part_commit(n, key, v.put, &v.data, r->cksum_type, r->cksum);
        store_put_abort(v.put);
        return e;
}

static struct err *commit_object(struct node *n, const struct bucket *b, struct str name,
                                 struct write_record *r, struct flow_version v, struct arena *a)
{
        char cksum[CKSUM_HEX_MAX];
        if (!str_copy(cksum, sizeof(cksum), r->cksum)) {
                store_put_abort(v.put);
                return err_new(ERR_MALFORMED, "the checksum of a write is too long");
        }
        v.options = &r->options;
        v.cksum_type = r->cksum_type;
        v.cksum = cksum;
        TRY(flow__commit_with_current_key(n, b, name, r->encrypted, &v, a));
        r->meta = v.meta;
        r->same = v.same;
        return NULL;
}

struct commit_outcome flow__write_commit_put(struct node *n, const struct write_subject *subject,
                                             struct put *put, struct write_record *r,
                                             struct arena *a)
{
        struct flow_version v = { .data = flow__put_source(put), .put = put, .dated = r->dated };
        if (flow__writes_part(subject))
                return flow__commit_outcome(
                        commit_part(n, subject->object.bid, &subject->key, r, v));
        ASSERT(r->bucket->bid == subject->key.bid);
        v.data.origin = r->origin;
        return flow__commit_outcome(commit_object(n, r->bucket, subject->key.name, r, v, a));
}

static struct err *commit_data(struct node *n, const struct open_write *w, struct write_record *r,
                               struct flow_version v, struct arena *a)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        const struct bucket *b = snapshot_bucket_by_id(s, w->bid);
        ASSERT((v.put != NULL) != (v.data.slices != NULL));
        if (b == NULL || bck_is_removed(&b->bck)) {
                store_put_abort(v.put);
                return err_static(ERR_BUCKET_NOT_FOUND);
        }
        return w->key.bid != w->bid ? commit_part(n, w->bid, &w->key, r, v)
                                    : commit_object(n, b, w->key.name, r, v, a);
}

/* Most commits never read the slices, so the first read opens them. */
struct lazy_slices {
        struct node *node;
        const struct open_write *write;
        struct flow_reader reader;
};

static struct err *read_slices(void *arg, uint64_t offset, void *p, size_t n)
{
        struct lazy_slices *x = arg;
        const struct open_write *w = x->write;
        if (x->reader.ops == NULL)
                TRY(flow__slices_open(x->node, w->key.bid,
                                      &(struct layout_ref){ w->key.name, w->id }, w->size,
                                      &x->reader));
        return flow_reader_read(x->reader, offset, p, n);
}

static struct err *commit_slices(struct node *n, struct open_write *w,
                                 const struct write_placed *placed, struct write_record *r,
                                 struct arena *a)
{
        static const struct flow_reader_ops ops = { .read = read_slices };
        struct lazy_slices lazy = { .node = n, .write = w };
        struct flow_source data = { .size = w->size,
                                    .reader = { &ops, &lazy },
                                    .slices = &w->slices };
        if (placed->slices < layout_data(w->id))
                return err_new(ERR_UNAVAILABLE, "too few targets have stored their slices");
        if (placed->slices == layout_width(w->id))
                w->slices.epoch = w->epoch;
        struct err *e = commit_data(n, w, r, (struct flow_version){ .data = data }, a);
        flow_reader_close(lazy.reader);
        /* A record that lists the slices closes them, and the writer must not repeat such a write. */
        ASSERT(err_code(e) != ERR_NOT_OWNER || w->slices.ref.layout == w->id);
        return e;
}

static struct err *commit_copies(struct node *n, const struct open_write *w,
                                 const struct write_placed *placed, struct write_record *r,
                                 struct arena *a)
{
        struct staging staged = flow__staging_of(n, placed->id, placed->staged);
        struct flow_version v = { .put = flow__staged_take(n, w->id) };
        struct err *e;
        if (v.put == NULL) {
                e = err_new(ERR_UNAVAILABLE,
                            "the owner no longer has the data of the write: repeat it");
        } else {
                v.data = flow__put_source(v.put);
                v.data.staged = &staged;
                e = commit_data(n, w, r, v, a);
        }
        flow__unstage(n, &staged); /* it is empty if a transaction has taken it */
        return e;
}

struct commit_outcome flow__write_id_commit(struct node *n, const struct write_placed *placed,
                                            struct write_record *r, struct arena *a)
{
        struct open_write *w = take(n, placed->id);
        if (w == NULL)
                return flow__commit_outcome(err_new(
                        ERR_UNAVAILABLE, "the write is no longer open at the object's owner"));
        struct change_cause cause = flow_cause();
        cause.sent = cause.sent != 0 ? cause.sent : w->epoch;
        CAUSE_SCOPE(cause);
        struct err *e = w->id & LAYOUT_SHAPE_MASK ? commit_slices(n, w, placed, r, a)
                                                  : commit_copies(n, w, placed, r, a);
        close_write(n, w);
        /* A rename that has crossed another one begins again after CONFLICT. */
        if (err_code(e) == ERR_CONFLICT && !r->options.moves)
                e = err_recode(e, ERR_UNAVAILABLE, "the cluster's targets are changing");
        return flow__commit_outcome(flow__again_if_unstored(e));
}
