/* flow/txn/txn.c: see txn.h and docs/design/redundancy.md.
 *
 * A replicated write stages its data at the holders, takes the name's write lock, and commits here with
 * an unconfirmed revision. Every refusal comes before that commit. After it, the rows that changed are
 * sent to the holders. If one does not take them, the whole name is sent, under the next epoch if need
 * be, until the holders have it or the time is up. */
#include "flow/txn/txn.h"

#include "flow/layout/later.h"
#include "flow/own/damage.h"
#include "flow/replica/admit.h"
#include "flow/replica/calls.h"
#include "flow/replica/name_limit.h"
#include "flow/replica/sync.h"
#include "meta/evictable.h"
#include "store/faults.h"
#include "store/unstored.h"

#define RETRY_NS (20 * NS_PER_MS)

/* A cluster of three or more targets acknowledges no write that is on one target only. */
static struct err *check_minimum(const struct snapshot *s)
{
        unsigned expected = flow__expected_targets(s);
        if (s->placement.n >= 2 || expected < 3)
                return NULL;
        return err_new(ERR_UNAVAILABLE, "only one of %u targets is up, and a write to a replicated bucket "
                                        "needs two: start a node, or remove the nodes that are lost",
                       expected);
}

/* ---- before the commit ---- */

static uint64_t shape_of(const struct flow_txn *t, const struct snapshot *s, const struct bucket *b,
                         const struct flow_source *data)
{
        return data != NULL ? flow__shape_for_write(s, b, data->size, store_small_max(t->node->store)) : 0;
}

/* Whether the record can list the slices of a streamed write. Otherwise they are only the source of new ones. */
static bool are_in_place(const struct layout_write *w, const struct snapshot *s, uint64_t shape)
{
        return w != NULL && w->epoch == s->placement.epoch && (w->ref.layout & LAYOUT_SHAPE_MASK) == shape &&
               !atomic_load(&w->lacking);
}

static struct err *stage(struct flow_txn *t, const struct bucket *b, struct str name, const struct flow_source *data)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(t->node->cluster);
        b = flow__bucket_now(s, b);
        uint64_t shape = shape_of(t, s, b, data);
        t->listed = data != NULL && are_in_place(data->slices, s, shape) ? data->slices : &t->slices;
        if (shape == 0 || t->listed != &t->slices)
                flow__layout_abandon(t->node, &t->slices);
        if (data == NULL || !flow__is_replicated(s, b))
                return NULL;
        if (data->size <= store_small_max(t->node->store))
                return flow__admit(t->node, s, b, name, data->size);
        if (!snapshot_owns(s, snapshot_digest(b, name)))
                return err_static(ERR_NOT_OWNER);
        TRY(check_minimum(s));
        if (t->listed != &t->slices)
                return NULL;
        if (shape == 0 && !t->writes_head) /* holders take staged data only for the head, and fetch the rest */
                return flow__admit(t->node, s, b, name, data->size);
        return flow__await_failover(shape != 0 ? flow__layout_write(t->node, s, b, name, shape, data, SPACE_FOR_CLIENT, &t->slices)
                                               : flow__stage(t->node, s, b, name, data, &t->staging));
}

/* A rebalance under a later epoch does not know of slices that have no record yet. */
static struct err *check_staged(const struct flow_txn *t, const struct bucket *b, const struct flow_source *data)
{
        uint64_t layout = flow__txn_layout(t);
        ASSERT(layout == 0 || t->adds_data);
        if (shape_of(t, t->own.snap, b, data) == (layout & LAYOUT_SHAPE_MASK) &&
            (layout == 0 || t->listed->epoch == t->own.snap->placement.epoch))
                return NULL;
        return err_new(ERR_CONFLICT, "the set of targets has changed");
}

/* The commit discards the old data here. If this node fails before a holder has the change, that holder
 * takes the old revision over, so it must not have deferred the data. A full holder does not block a delete. */
static struct err *protect_replaced(struct flow_txn *t, struct obj_meta *head, struct arena *a)
{
        const struct bucket *b = t->replicated;
        if (!flow__row_has_data(head) || head->deferred || snapshot_bucket_is_settled(t->own.snap, b->bid))
                return NULL;
        struct err *e = flow__replica_fill_locked(t->node, t->own.snap, b, t->change.key.name);
        if (e != NULL && (t->adds_data || e->code != ERR_NO_SPACE))
                return e;
        err_free(e);
        return flow__local_row(t->node, b->bid, t->change.key.name, a, head);
}

/* Under the write lock: confirms what is here. A change that keeps existing data also copies that data
 * to new holders now, so that a holder without space refuses the change instead of stalling it. If that
 * would take long, they get a placeholder. */
static struct err *prepare(struct flow_txn *t, bool keeps_data, struct obj_meta *ret_head, struct arena *a)
{
        const struct snapshot *s = t->own.snap;
        const struct bucket *b = t->replicated;
        struct str name = t->change.key.name;
        struct revision unused;
        t->left_out = 0;
        AUTO_ERR struct err *unreadable = flow__local_row(t->node, b->bid, name, a, ret_head);
        if (unreadable == NULL && !keeps_data)
                TRY(protect_replaced(t, ret_head, a));
        if (unreadable == NULL && !ret_head->unconfirmed &&
            (!keeps_data || ret_head->stamp.hlc == 0 || snapshot_bucket_is_settled(s, b->bid)))
                return NULL;
        TRY(flow__replica_sync_locked(t->node, s, b, name, &(struct sync_request){ .ret_left_out = &t->left_out }, &unused));
        return flow__local_row(t->node, b->bid, name, a, ret_head);
}

static struct err *enter_locked(struct flow_txn *t, bool keeps_data, bool was_doubtful)
{
        AUTO_ARENA struct arena a;
        struct obj_meta head;
        arena_init(&a, 512, 0);
        ASSERT(t->replicated->bid == t->change.key.bid);
        TRY(prepare(t, keeps_data, &head, &a));
        if (!was_doubtful && flow__is_doubtful(t->node))
                return err_new(ERR_CONFLICT, "a disk has just failed");
        t->had_versions = head.stamp.hlc != 0 && !head.tombstone;
        if (t->adds_data && t->had_versions && bucket_versions(&t->replicated->props) == VERSIONS_ON)
                TRY(flow__check_name_limit(t->node, &t->change.key, &head));
        t->change.before = obj_revision(&head);
        t->change.epoch = t->own.snap->placement.epoch;
        TRY(store_name_begin(t->node->store, &t->change));
        struct err *e = flow__enter_epoch(t->node, t->change.epoch, &t->pass);
        if (e != NULL)
                store_name_end(t->node->store, &t->change);
        return e;
}

static struct err *enter_replicated(struct flow_txn *t, bool keeps_data, bool was_doubtful)
{
        TRY(check_minimum(t->own.snap));
        TRY(flow__claim(t->node, t->change.key.bid, t->change.key.name, clock_mono_ns() + FLOW_WAIT_NS, &t->claim));
        struct err *e = enter_locked(t, keeps_data || bucket_versions(&t->replicated->props) != VERSIONS_OFF,
                                     was_doubtful);
        if (e != NULL)
                flow__unclaim(t->node, &t->claim);
        return flow__await_disk(t->node, e);
}

/* CONFLICT: try again. */
static struct err *try_begin(struct flow_txn *t, const struct bucket *b, struct str key, enum flow_use use,
                             const struct flow_source *data)
{
        struct node *n = t->node;
        ASSERT(!t->change.revised); /* only an attempt that has changed nothing is repeated */
        TRY(flow__await_disk(n, stage(t, b, t->change.key.name, data)));
        bool was_doubtful = flow__is_doubtful(n);
        struct flow_takeover takeover = { .key = key, .use = use == FLOW_DELETES ? FLOW_CHANGES : use,
                                          .discards = use == FLOW_DELETES || data != NULL,
                                          .deadline = clock_mono_ns() + FLOW_WAIT_NS };
        TRY(flow__own(n, b, &takeover, &t->own));
        b = flow__bucket_now(t->own.snap, b);
        t->replicated = flow__is_replicated(t->own.snap, b) ? b : NULL;
        struct err *e = check_staged(t, b, data);
        if (e == NULL)
                e = t->replicated != NULL ? enter_replicated(t, use == FLOW_CHANGES && data == NULL, was_doubtful)
                                          : flow__enter_epoch(n, t->own.snap->placement.epoch, &t->pass);
        if (e != NULL)
                flow_own_end(&t->own);
        if (err_code(e) == ERR_UNAVAILABLE && !cluster_has_lease(n->cluster, clock_mono_ns()))
                return err_recode(e, ERR_CONFLICT, "the lease has just expired"); /* the next attempt waits for it */
        return e;
}

struct err *flow__txn_begin(struct node *n, const struct bucket *b, struct str key, enum flow_use use,
                            const struct flow_source *data, struct flow_txn *ret)
{
        int64_t deadline = 0; /* from the first failure on: staging may take long */
        if (n->store == NULL)
                return err_static(ERR_NOT_OWNER);
        *ret = (struct flow_txn){ .node = n, .change.key = { b->bid, object_name_of(key) },
                                  .adds_data = data != NULL, .writes_head = data != NULL && !object_is_older(key) };
        if (data != NULL && data->staged != NULL) {
                ret->staging = *data->staged;
                ret->staged_by_writer = true;
                data->staged->n = 0;
        }
        for (;;) {
                struct err *e = try_begin(ret, b, key, use, data);
                if (e == NULL)
                        return NULL;
                if (deadline == 0)
                        deadline = clock_mono_ns() + FLOW_WAIT_NS;
                if (e->code != ERR_CONFLICT || clock_mono_ns() >= deadline) {
                        flow__unstage(n, &ret->staging);
                        flow__layout_abandon(n, &ret->slices);
                        if (e->code == ERR_IO && data != NULL && b->props.redundancy > 1)
                                return store_unstored(e);
                        return e->code == ERR_CONFLICT ? err_recode(e, ERR_UNAVAILABLE, "nothing was changed") : e;
                }
                err_free(e);
        }
}

/* ---- after the commit ---- */

/* The usual case: one call to each holder. *ret is set if the change could be read back. */
static struct err *send_change(struct flow_txn *t, struct revision *ret)
{
        const struct snapshot *s = t->own.snap;
        const struct cluster_member *holders[BUCKET_COPIES_MAX];
        AUTO_ARENA struct arena a;
        struct name_state state;
        arena_init(&a, 2048, 0);
        ASSERT(t->change.revised && t->change.epoch == s->placement.epoch);
        TRY(flow__local_delta(t->node, &t->change, &a, &state));
        const struct obj_meta *head = &state.rows[0].meta;
        if (!head->unconfirmed)
                return err_new(ERR_UNAVAILABLE, "the disk of the object has just failed");
        *ret = obj_revision(head);
        state.flat = bucket_versions(&t->replicated->props) == VERSIONS_OFF && state.n == 1;
        state.whole = state.flat || !t->had_versions;
        state.ticket = t->staging.ticket;
        if (head->born == head->stamp.hlc || t->writes_head)
                TRY(flow__local_small(t->node, &a, &state));
        unsigned all = flow__other_holders(s, t->replicated, snapshot_digest(t->replicated, t->change.key.name), holders);
        unsigned count = 0;
        for (unsigned i = 0; i < all; i++)
                if (!(t->left_out & 1u << i))
                        holders[count++] = holders[i];
        ASSERT(t->left_out >> all == 0 && (count > 0 || all == 0)); /* the change is never on this target alone */
        TRY(flow__send_state(t->node, s, &state, (struct data_policy){ .fetch = false }, holders, count));
        /* If this fails, the next request confirms the revision again. */
        err_free(store_name_confirm(t->node->store, &t->change.key, *ret, t->change.epoch));
        return NULL;
}

/* Under the newest epoch, as the owner or through the new owner. *ret is what the holders have then. */
static struct err *resend(struct flow_txn *t, struct revision made, bool *locked, struct revision *ret)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(t->node->cluster);
        const struct bucket *b = snapshot_bucket_by_id(s, t->change.key.bid);
        struct str name = t->change.key.name;
        ASSERT(made.stamp.hlc != 0);
        if (b == NULL)
                return err_new(ERR_BUCKET_NOT_FOUND, "the bucket was removed");
        bool owner = snapshot_owns(s, snapshot_digest(b, name));
        if (!flow__is_replicated(s, b)) {
                *ret = owner ? made : REVISION_NONE;
                return cluster_wait_open(t->node->cluster, s->placement.epoch, clock_mono_ns() + FLOW_WAIT_NS); /* alone.h */
        }
        TRY(check_minimum(s));
        if (owner && *locked) {
                struct sync_request rq = { .ticket = t->staging.ticket, .base = t->change.before, .made = made,
                                           .adds_data = t->adds_data, .ret_left_out = &t->left_out };
                return flow__replica_sync_locked(t->node, s, b, name, &rq, ret);
        }
        if (*locked) /* the new owner may have to write here */
                flow__unclaim(t->node, &t->claim);
        *locked = false;
        return flow__replica_sync(t->node, s, b, name, NULL, ret, NULL);
}

static struct err *confirm(struct flow_txn *t, bool *locked)
{
        struct revision made = REVISION_NONE, found = REVISION_NONE;
        struct err *e = send_change(t, &made);
        if (e == NULL)
                return NULL;
        int64_t deadline = clock_mono_ns() + FLOW_WAIT_NS;
        for (unsigned tries = 0; e != NULL && made.stamp.hlc != 0 && clock_mono_ns() < deadline; tries++) {
                if (e->code == ERR_BUCKET_NOT_FOUND)
                        return e;
                err_free(e);
                if (tries > 0)
                        clock_sleep_ns(RETRY_NS);
                e = resend(t, made, locked, &found);
        }
        if (e == NULL && stamp_cmp(found.stamp, made.stamp) != 0)
                e = err_new(ERR_UNAVAILABLE, "another target has a later state of the object");
        return e != NULL ? err_recode(e, ERR_UNAVAILABLE, "the write has not reached all of its targets, and may or "
                                                          "may not take effect") : NULL;
}

/* Takes e. Without a new revision, no metadata record refers to the data. */
static struct err *disk_error(const struct flow_txn *t, struct err *e)
{
        if (t->adds_data && !t->change.revised)
                return store_unstored(e);
        return err_recode(e, ERR_UNAVAILABLE,
                          "a disk is failing, and the write may or may not take effect");
}

struct err *flow__txn_end(struct flow_txn *t, struct err *e)
{
        ASSERT(t->replicated != NULL || !t->change.revised);
        ASSERT(t->change.nreleased <= NAME_TOUCHED_MAX);
        e = flow__end(t->node, t->pass, e);
        if (t->replicated != NULL) {
                bool locked = true;
                store_name_end(t->node->store, &t->change);
                if (flow__is_damage(e) || (err_code(e) == ERR_UNAVAILABLE && store_disk_is_failing(t->node->store)))
                        e = disk_error(t, e);
                if (e == NULL && t->change.revised)
                        e = store_partly_stored(confirm(t, &locked));
                for (unsigned i = 0; e == NULL && t->change.revised && i < t->change.nreleased; i++)
                        flow__release_later(t->node, t->change.key.bid,
                                            &(struct layout_ref){ t->change.key.name, t->change.released[i] });
                if (locked)
                        flow__unclaim(t->node, &t->claim);
        }
        bool repeated = t->staged_by_writer && store_is_unstored(e); /* the writer may need a holder's data for that */
        if (!repeated && (e != NULL || !t->change.revised || flow__txn_layout(t) != 0 || t->left_out != 0))
                flow__unstage(t->node, &t->staging);
        if (t->change.revised)
                flow__layout_keep(t->node, t->listed);
        flow__layout_abandon(t->node, &t->slices);
        flow_own_end(&t->own);
        return e;
}

struct err *flow__txn_commit(struct node *n, const struct bucket *b, struct str key, struct flow_write *w)
{
        struct flow_txn txn;
        struct err *e = flow__txn_begin(n, b, key, w->attrs.cond.kind == COND_NONE ? FLOW_REPLACES : FLOW_CHANGES, &w->data, &txn);
        if (e == NULL && w->refresh != NULL && flow__bucket_now(txn.own.snap, b) != b) {
                e = w->refresh(w, flow__bucket_now(txn.own.snap, b));
                if (e != NULL)
                        e = flow__txn_end(&txn, e);
        }
        if (e != NULL) {
                store_put_abort(w->put);
                return e;
        }
        w->attrs.layout = flow__txn_layout(&txn);
        w->attrs.same_keeps_version &= !txn.own.partial;
        return flow__txn_end(&txn, store_put_commit(w->put, &w->attrs, &w->result));
}

struct err *flow__txn_delete(struct node *n, const struct bucket *b, struct str key,
                             const struct obj_cond *cond)
{
        struct flow_txn txn;
        TRY(flow__txn_begin(n, b, key, FLOW_DELETES, NULL, &txn));
        return flow__txn_end(&txn, store_delete(n->store, &(struct obj_key){ b->bid, key }, cond,
                                                b->props.fast));
}

struct err *flow__txn_set_custom(struct node *n, const struct bucket *b, struct str name,
                                 const struct stamp *only, struct str custom, bool replace)
{
        struct obj_key key = { b->bid, name };
        struct flow_txn txn;
        TRY(flow__txn_begin(n, b, name, FLOW_CHANGES, NULL, &txn));
        struct err *e =
                only != NULL
                        ? store_set_custom_of(n->store, &key, *only, custom, replace, b->props.fast)
                        : store_set_custom(n->store, &key, custom, replace, b->props.fast);
        return flow__txn_end(&txn, e);
}

/* ---- reads ---- */

/* The key was not found, but its disk may have failed since the takeover. */
static struct err *recheck_absent(struct node *n, const struct snapshot *s, const struct bucket *b, struct str key,
                                  int64_t deadline)
{
        AUTO_ARENA struct arena a;
        struct obj_meta m;
        arena_init(&a, 512, 0);
        TRY(flow__replica_take_over(n, s, b, key, deadline, NULL));
        TRY(flow__local_row(n, b->bid, key, &a, &m));
        return m.stamp.hlc != 0 && !m.tombstone && !m.marker ? err_static(ERR_CONFLICT) : NULL;
}

struct err *flow__confirm_read(struct node *n, const struct flow_ownership *o, const struct bucket *b,
                               struct str key, const struct obj_meta *m, struct err *e)
{
        if (LIKELY(e == NULL && !m->unconfirmed && !object_is_older(key)) || o->snap == NULL)
                return e;
        b = flow__bucket_now(o->snap, b);
        if (!flow__is_replicated(o->snap, b))
                return bucket_refetches(b) ? flow__await_disk(n, e) : e;
        if (e != NULL && e->code != ERR_NOT_FOUND)
                return flow__await_disk(n, e);
        int64_t deadline = clock_mono_ns() + FLOW_WAIT_NS;
        struct err *waited = e != NULL && flow__is_doubtful(n) ? recheck_absent(n, o->snap, b, key, deadline) : NULL;
        if (waited == NULL)
                waited = flow__replica_await(n, o->snap, b, key, deadline);
        if (waited == NULL && !flow__is_current(n, o))
                waited = err_static(ERR_CONFLICT);
        return err_first(flow__await_disk(n, waited), e);
}

/* Since the takeover, the source may have received a write of this owner, or of a later one. */
struct err *flow__confirm_relayed(struct node *n, const struct flow_ownership *o, const struct bucket *b,
                                  struct str key, struct err *e)
{
        if (e != NULL || !flow__is_replicated(o->snap, flow__bucket_now(o->snap, b)))
                return e;
        AUTO_ARENA struct arena a;
        struct obj_meta head;
        arena_init(&a, 512, 0);
        AUTO_ERR struct err *unreadable = flow__local_row(n, b->bid, key, &a, &head);
        if (unreadable == NULL && head.revision_epoch == o->snap->placement.epoch)
                return err_new(ERR_CONFLICT, "the object changed while it was opened");
        return flow__check_epoch(n, o->snap->placement.epoch);
}

bool flow__read_again(struct node *n, const struct flow_ownership *o, int64_t deadline, struct err **e)
{
        if (err_code(*e) != ERR_CONFLICT && (err_code(*e) != ERR_NOT_FOUND || flow__is_current(n, o)))
                return false;
        if (clock_mono_ns() >= deadline) {
                *e = err_recode(*e, ERR_UNAVAILABLE, "the cluster's targets are changing");
                return false;
        }
        err_free(*e);
        return true;
}
