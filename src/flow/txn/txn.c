/* flow/txn/txn.c: see txn.h and docs/design/redundancy.md.
 *
 * A replicated write stages large data at the holders, takes the name's write lock, and commits here with
 * an unconfirmed revision. Every refusal comes before that commit. After it, the rows that changed are
 * sent to the holders, with the data that was not staged.
 * If one does not take them, the whole name is sent, under the next epoch if need be,
 * until the holders have it or the time is up.
 *
 * A page takes the same steps for many names on one thread, and a single change ends as a page of one. */
#include "flow/txn/txn.h"

#include "flow/layout/later.h"
#include "flow/own/bulk.h"
#include "flow/own/damage.h"
#include "flow/own/page.h"
#include "flow/own/spare_memory.h"
#include "flow/replica/admit.h"
#include "flow/replica/calls.h"
#include "flow/replica/name_limit.h"
#include "flow/replica/page_survey.h"
#include "flow/replica/sync.h"
#include "meta/evictable.h"
#include "os/stop.h"
#include "store/faults.h"
#include "store/put_group.h"
#include "store/unstored.h"

#define RETRY_NS (20 * NS_PER_MS)
#define CARRIED_MAX 8u /* times store_small_max(): what a writer keeps in memory (write/plan.c) */

/* A cluster of three or more targets acknowledges no write that is on one target only. */
static struct err *check_minimum(const struct snapshot *s)
{
        unsigned expected = flow__expected_targets(s);
        if (s->placement.n >= 2 || expected < 3)
                return NULL;
        return err_new(ERR_UNAVAILABLE,
                       "only one of %u targets is up, and a write to a replicated bucket "
                       "needs two: start a node, or remove the nodes that are lost",
                       expected);
}

/* ---- before the commit ---- */

static uint64_t shape_of(const struct flow_txn *t, const struct snapshot *s, const struct bucket *b,
                         const struct flow_source *data)
{
        return data != NULL
                       ? flow__shape_for_write(s, b, data->size, store_small_max(t->node->store))
                       : 0;
}

/* Whether the record can list the slices of a streamed write. Otherwise they are only the source of new ones. */
static bool are_in_place(const struct layout_write *w, const struct snapshot *s, uint64_t shape)
{
        return w != NULL && w->epoch == s->placement.epoch &&
               (w->ref.layout & LAYOUT_SHAPE_MASK) == shape && !atomic_load(&w->lacking);
}

static void drop_carried(struct flow_txn *t)
{
        free(t->copy);
        t->copy = NULL;
        t->carried = STR_NONE;
        http_budget_release(&t->charge);
}

/* Whether the data will travel with the update, which saves a call to each holder. Data that the holders can link is
 * staged. The copy is made now, because the commit ends the source. */
static bool carries(struct flow_txn *t, const struct snapshot *s, const struct bucket *b,
                    struct str name, const struct flow_source *data)
{
        bool is_stored = data->parts != NULL || data->origin != NULL || data->addition != NULL;
        if (s->feature_level < FEATURE_LEVEL_15 || s->placement.n < 2 || is_stored ||
            t->staging.ticket != 0 || data->size > CARRIED_MAX * store_small_max(t->node->store))
                return false;
        size_t size = (size_t)data->size;
        if (flow__admit_file(t->node, s, b, name, size) &&
            flow_take_spare_memory(t->node, &t->charge, 2 * size))
                t->copy = malloc(size);
        t->carried = (struct str){ t->copy, size };
        AUTO_ERR struct err *e = t->copy != NULL ? flow__source_read(data, 0, t->copy, size)
                                                 : err_static(ERR_NO_MEMORY);
        if (e != NULL)
                drop_carried(t);
        return e == NULL;
}

static struct err *stage(struct flow_txn *t, const struct bucket *b, struct str name,
                         const struct flow_source *data)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(t->node->cluster);
        b = flow__bucket_now(s, b);
        uint64_t shape = shape_of(t, s, b, data);
        drop_carried(t);
        t->listed =
                data != NULL && are_in_place(data->slices, s, shape) ? data->slices : &t->slices;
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
        if (shape == 0 &&
            !t->writes_head) /* holders take staged data only for the head, and fetch the rest */
                return flow__admit(t->node, s, b, name, data->size);
        if (shape == 0 && carries(t, s, b, name, data))
                return NULL;
        return flow__await_failover(shape != 0
                                            ? flow__layout_write(t->node, s, b, name, shape, data,
                                                                 SPACE_FOR_CLIENT, &t->slices)
                                            : flow__stage(t->node, s, b, name, data, &t->staging));
}

/* A rebalance under a later epoch does not know of slices that have no record yet. */
static struct err *check_staged(const struct flow_txn *t, const struct bucket *b,
                                const struct flow_source *data)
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
        if (!flow__row_has_data(head) || head->deferred ||
            snapshot_bucket_is_settled(t->own.snap, b->bid))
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
static struct err *prepare(struct flow_txn *t, bool keeps_data, struct obj_meta *ret_head,
                           struct arena *a)
{
        const struct snapshot *s = t->own.snap;
        const struct bucket *b = t->replicated;
        struct str name = t->change.key.name;
        struct revision unused;
        t->left_out = 0;
        AUTO_ERR struct err *unreadable = flow__local_row(t->node, b->bid, name, a, ret_head);
        if (t->in_page) /* check_holders() has found that nothing needs a copy */
                return unreadable == NULL && !ret_head->unconfirmed ? NULL : err_static(ERR_BUSY);
        if (unreadable == NULL && !keeps_data)
                TRY(protect_replaced(t, ret_head, a));
        if (unreadable == NULL && !ret_head->unconfirmed &&
            (!keeps_data || ret_head->stamp.hlc == 0 || snapshot_bucket_is_settled(s, b->bid)))
                return NULL;
        TRY(flow__replica_sync_locked(t->node, s, b, name,
                                      &(struct sync_request){ .ret_left_out = &t->left_out },
                                      &unused));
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
        if (t->adds_data && t->had_versions &&
            bucket_versions(&t->replicated->props) == VERSIONS_ON)
                TRY(flow__check_name_limit(t->node, &t->change.key, &head));
        t->change.before = obj_revision(&head);
        t->change.epoch = t->own.snap->placement.epoch;
        TRY(store_name_begin(t->node->store, &t->change));
        struct err *e = flow__enter_epoch(t->node, t->change.epoch, &t->pass);
        if (e != NULL)
                store_name_end(t->node->store, &t->change);
        return e;
}

/* A page takes and releases its locks itself. */
static struct err *enter_replicated(struct flow_txn *t, bool keeps_data, bool was_doubtful)
{
        const struct obj_key *key = &t->change.key;
        keeps_data |= bucket_versions(&t->replicated->props) != VERSIONS_OFF;
        TRY(check_minimum(t->own.snap));
        if (t->in_page)
                return enter_locked(t, keeps_data, was_doubtful);
        TRY(flow__claim(t->node, key->bid, key->name, clock_mono_ns() + FLOW_WAIT_NS, &t->claim));
        struct err *e = enter_locked(t, keeps_data, was_doubtful);
        if (e != NULL)
                flow__unclaim(t->node, &t->claim);
        return flow__await_disk(t->node, e);
}

static struct err *own(struct flow_txn *t, const struct bucket *b, struct str key,
                       enum flow_use use)
{
        struct flow_takeover takeover = { .key = key,
                                          .use = use == FLOW_DELETES ? FLOW_CHANGES : use,
                                          .discards = use == FLOW_DELETES || t->adds_data,
                                          .deadline = clock_mono_ns() + FLOW_WAIT_NS };
        return flow__own(t->node, b, &takeover, &t->own);
}

/* Takes the name's lock, and enters the gate. An error ends the ownership. */
static struct err *enter(struct flow_txn *t, const struct bucket *b, enum flow_use use,
                         const struct flow_source *data, bool was_doubtful)
{
        b = flow__bucket_now(t->own.snap, b);
        t->replicated = flow__is_replicated(t->own.snap, b) ? b : NULL;
        struct err *e = check_staged(t, b, data);
        if (e == NULL)
                e = t->replicated != NULL
                            ? enter_replicated(t, use == FLOW_CHANGES && data == NULL, was_doubtful)
                            : flow__enter_epoch(t->node, t->own.snap->placement.epoch, &t->pass);
        if (e != NULL)
                flow_own_end(&t->own);
        return e;
}

/* CONFLICT: try again. */
static struct err *try_begin(struct flow_txn *t, const struct bucket *b, struct str key,
                             enum flow_use use, const struct flow_source *data)
{
        struct node *n = t->node;
        ASSERT(!t->change.revised); /* only an attempt that has changed nothing is repeated */
        TRY(flow__await_disk(n, stage(t, b, t->change.key.name, data)));
        bool was_doubtful = flow__is_doubtful(n);
        TRY(own(t, b, key, use));
        struct err *e = enter(t, b, use, data, was_doubtful);
        if (err_code(e) == ERR_UNAVAILABLE && !cluster_has_lease(n->cluster, clock_mono_ns()))
                return err_recode(e, ERR_CONFLICT,
                                  "the lease has just expired"); /* the next attempt waits for it */
        return e;
}

static struct flow_txn txn_of(struct node *n, const struct bucket *b, struct str key,
                              const struct flow_source *data)
{
        return (struct flow_txn){ .node = n,
                                  .change.key = { b->bid, object_name_of(key) },
                                  .adds_data = data != NULL,
                                  .writes_head = data != NULL && !object_is_older(key) };
}

struct err *flow__txn_begin(struct node *n, const struct bucket *b, struct str key,
                            enum flow_use use, const struct flow_source *data, struct flow_txn *ret)
{
        int64_t deadline = 0; /* from the first failure on: staging may take long */
        if (n->store == NULL)
                return err_static(ERR_NOT_OWNER);
        *ret = txn_of(n, b, key, data);
        if (data != NULL && data->staged != NULL) {
                ret->staging = *data->staged;
                ret->staged_by_writer = true;
                data->staged->n = 0;
        }
        for (;;) {
                struct err *e = try_begin(ret, b, key, use, data);
                if (e == NULL) {
                        ret->unshielded = stop_swap(&stop_shield);
                        return NULL;
                }
                if (deadline == 0)
                        deadline = clock_mono_ns() + FLOW_WAIT_NS;
                if (e->code != ERR_CONFLICT || clock_mono_ns() >= deadline) {
                        drop_carried(ret);
                        flow__unstage(n, &ret->staging);
                        flow__layout_abandon(n, &ret->slices);
                        if (e->code == ERR_IO && data != NULL && b->props.redundancy > 1)
                                return store_unstored(e);
                        return e->code == ERR_CONFLICT
                                       ? err_recode(e, ERR_UNAVAILABLE, "nothing was changed")
                                       : e;
                }
                err_free(e);
        }
}

/* ---- after the commit ---- */

/* A transaction from its commit on. */
struct ending {
        struct flow_txn *txn;
        struct store_change *commit; /* the transaction takes over this error */
        struct arena arena;
        struct flow_update update;
        struct revision made; /* set if the change could be read back */
        struct store_change confirmation;
        bool locked;
};

/* Reads the change back, and chooses its holders. */
static struct err *describe_change(struct ending *x)
{
        const struct flow_txn *t = x->txn;
        const struct snapshot *s = t->own.snap;
        const struct cluster_member **holders = x->update.to;
        struct name_state state;
        ASSERT(t->change.revised && t->change.epoch == s->placement.epoch);
        TRY(flow__local_delta(t->node, &t->change, &x->arena, &state));
        const struct obj_meta *head = &state.rows[0].meta;
        if (!head->unconfirmed)
                return err_new(ERR_UNAVAILABLE, "the disk of the object has just failed");
        x->made = obj_revision(head);
        state.flat = bucket_versions(&t->replicated->props) == VERSIONS_OFF && state.n == 1;
        state.whole = state.flat || !t->had_versions;
        state.ticket = t->staging.ticket;
        if (t->carried.p != NULL && flow__row_has_data(head) && head->size == t->carried.n)
                state.small = t->carried;
        else if (head->born == head->stamp.hlc || t->writes_head)
                TRY(flow__local_small(t->node, &x->arena, &state));
        unsigned all = flow__other_holders(
                s, t->replicated, snapshot_digest(t->replicated, t->change.key.name), holders);
        unsigned count = 0;
        for (unsigned i = 0; i < all; i++)
                if (!(t->left_out & 1u << i))
                        holders[count++] = holders[i];
        ASSERT(t->left_out >> all == 0 &&
               (count > 0 || all == 0)); /* the change is never on this target alone */
        x->update.state = state;
        x->update.count = count;
        return NULL;
}

/* Under the newest epoch, as the owner or through the new owner. *ret is what the holders have then. */
static struct err *resend(struct flow_txn *t, struct revision made, bool *locked,
                          struct revision *ret)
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
                return cluster_wait_open(t->node->cluster, s->placement.epoch,
                                         clock_mono_ns() + FLOW_WAIT_NS); /* alone.h */
        }
        TRY(check_minimum(s));
        if (owner && *locked) {
                struct sync_request rq = { .ticket = t->staging.ticket,
                                           .base = t->change.before,
                                           .made = made,
                                           .adds_data = t->adds_data,
                                           .ret_left_out = &t->left_out };
                return flow__replica_sync_locked(t->node, s, b, name, &rq, ret);
        }
        if (*locked) /* the new owner may have to write here */
                flow__unclaim(t->node, &t->claim);
        *locked = false;
        return flow__replica_sync(t->node, s, b, name, ret, NULL);
}

/* For a change that has not reached all holders at once. Takes e, the reason. */
static struct err *confirm(struct flow_txn *t, struct revision made, bool *locked, int64_t deadline,
                           struct err *e)
{
        struct revision found = REVISION_NONE;
        for (unsigned tries = 0; e != NULL && made.stamp.hlc != 0 && clock_mono_ns() < deadline;
             tries++) {
                if (e->code == ERR_BUCKET_NOT_FOUND)
                        return e;
                err_free(e);
                if (tries > 0)
                        clock_sleep_ns(RETRY_NS);
                e = resend(t, made, locked, &found);
        }
        if (e == NULL && stamp_cmp(found.stamp, made.stamp) != 0)
                e = err_new(ERR_UNAVAILABLE, "another target has a later state of the object");
        return e != NULL ? err_recode(e, ERR_UNAVAILABLE,
                                      "the write has not reached all of its targets, and may or "
                                      "may not take effect")
                         : NULL;
}

/* Takes e. Without a new revision, no metadata record refers to the data. */
static struct err *disk_error(const struct flow_txn *t, struct err *e)
{
        if (t->adds_data && !t->change.revised)
                return store_unstored(e);
        return err_recode(e, ERR_UNAVAILABLE,
                          "a disk is failing, and the write may or may not take effect");
}

/* Returns whether the holders must get a change. */
static bool leave(struct ending *x)
{
        struct flow_txn *t = x->txn;
        ASSERT(t->replicated != NULL || !t->change.revised);
        ASSERT(t->change.nreleased <= NAME_TOUCHED_MAX);
        ASSERT(stop_current() == &stop_shield);
        struct err *e = flow__end_now(t->node, t->pass, x->commit->err);
        if (t->replicated != NULL) {
                x->locked = true;
                store_name_end(t->node->store, &t->change);
                if (flow__is_damage(e) ||
                    (err_code(e) == ERR_UNAVAILABLE && store_disk_is_failing(t->node->store)))
                        e = disk_error(t, e);
        }
        x->commit->err = e;
        return e == NULL && t->change.revised;
}

/* Ends a transaction that has its result. */
static void release(struct ending *x)
{
        struct flow_txn *t = x->txn;
        const struct err *e = x->commit->err;
        for (unsigned i = 0; e == NULL && t->change.revised && i < t->change.nreleased; i++)
                flow__release_later(
                        t->node, t->change.key.bid,
                        &(struct layout_ref){ t->change.key.name, t->change.released[i] });
        if (x->locked)
                flow__unclaim(t->node, &t->claim);
        bool repeated = t->staged_by_writer &&
                        store_is_unstored(e); /* the writer may need a holder's data for that */
        if (!repeated &&
            (e != NULL || !t->change.revised || flow__txn_layout(t) != 0 || t->left_out != 0))
                flow__unstage(t->node, &t->staging);
        if (t->change.revised)
                flow__layout_keep(t->node, t->listed);
        flow__layout_abandon(t->node, &t->slices);
        drop_carried(t);
        flow_own_end(&t->own);
        arena_fini(&x->arena);
}

/* The transactions that one thread ends together. They have the same epoch. */
struct page {
        struct node *node;
        struct ending *endings;
        struct ending *undelivered[STORE_PAGE_MAX];
        unsigned nundelivered;
        int64_t deadline; /* for the undelivered endings */
};

static void end_confirmed(void *unused, struct store_change *const *ended, unsigned count)
{
        (void)unused;
        for (unsigned i = 0; i < count; i++) {
                err_free(ended[i]->err); /* the next request confirms the revision again */
                release(CONTAINER_OF(ended[i], struct ending, confirmation));
        }
}

/* The usual case: one call to each holder, and one commit of all confirmations. */
static void deliver(struct page *p, struct ending *const *list, unsigned count)
{
        struct flow_update *updates[STORE_PAGE_MAX];
        struct store_change *confirmations[STORE_PAGE_MAX];
        unsigned nupdates = 0, nconfirmations = 0;
        for (unsigned i = 0; i < count; i++) {
                ASSERT(list[i]->txn->change.epoch == list[0]->txn->change.epoch);
                list[i]->update.err = describe_change(list[i]);
                if (list[i]->update.err == NULL)
                        updates[nupdates++] = &list[i]->update;
        }
        flow__send_updates(p->node, list[0]->txn->own.snap, updates, nupdates);
        for (unsigned i = 0; i < count; i++) {
                struct ending *x = list[i];
                x->confirmation = (struct store_change){ .kind = STORE_CONFIRM,
                                                         .key = x->txn->change.key,
                                                         .revision = x->made,
                                                         .epoch = x->txn->change.epoch };
                if (x->update.err == NULL)
                        confirmations[nconfirmations++] = &x->confirmation;
                else
                        p->undelivered[p->nundelivered++] = x;
        }
        store_commit_page(p->node->store, confirmations, nconfirmations, end_confirmed, NULL);
}

/* All leave the gate before the first call. */
static void end_committed(void *page, struct store_change *const *ended, unsigned count)
{
        struct page *p = page;
        struct ending *list[STORE_PAGE_MAX];
        unsigned sending = 0, unchanged = count;
        flow__await_lease_for(p->node, ended, count);
        for (unsigned i = 0; i < count; i++) {
                struct ending *x = p->endings;
                while (x->commit != ended[i])
                        x++;
                arena_init(&x->arena, 2048, 0);
                list[leave(x) ? sending++ : --unchanged] = x;
        }
        for (unsigned i = unchanged; i < count; i++)
                release(list[i]);
        if (sending > 0)
                deliver(p, list, sending);
}

static void end_undelivered(void *page, unsigned i)
{
        const struct page *p = page;
        struct ending *x = p->undelivered[i];
        x->commit->err = store_partly_stored(
                confirm(x->txn, x->made, &x->locked, p->deadline, x->update.err));
        release(x);
}

/* These may wait for an epoch, so no change of the page is inside the gate any more. Each gets a thread, because each
 * holds a lock. */
static void end_page(struct page *p)
{
        if (p->nundelivered == 0)
                return;
        p->deadline = clock_mono_ns() + FLOW_WAIT_NS;
        if (p->nundelivered == 1)
                end_undelivered(p, 0);
        else
                flow__bulk_apart(p->node, p->nundelivered, end_undelivered, p);
}

struct err *flow__txn_end(struct flow_txn *t, struct err *e)
{
        struct store_change commit = { .err = e }, *ended = &commit;
        struct page p = { .node = t->node,
                          .endings = &(struct ending){ .txn = t, .commit = &commit } };
        end_committed(&p, &ended, 1);
        end_page(&p);
        (void)stop_swap(t->unshielded);
        return commit.err;
}

/* ---- whole transactions ---- */

static enum flow_use use_of(const struct flow_write *w)
{
        return w == NULL                         ? FLOW_DELETES
               : w->attrs.cond.kind == COND_NONE ? FLOW_REPLACES
                                                 : FLOW_CHANGES;
}

/* Completes the attributes of a write whose transaction has begun. */
static struct err *finish_attrs(const struct flow_txn *t, const struct bucket *b,
                                struct flow_write *w)
{
        if (w->refresh != NULL && flow__bucket_now(t->own.snap, b) != b)
                TRY(w->refresh(w, flow__bucket_now(t->own.snap, b)));
        w->attrs.layout = flow__txn_layout(t);
        w->attrs.same_keeps_version &= !t->own.partial;
        return NULL;
}

struct err *flow__txn_commit(struct node *n, const struct bucket *b, struct str key,
                             struct flow_write *w)
{
        struct flow_txn txn;
        struct err *e = flow__txn_begin(n, b, key, use_of(w), &w->data, &txn);
        if (e == NULL && (e = finish_attrs(&txn, b, w)) != NULL)
                e = flow__txn_end(&txn, e);
        if (e != NULL) {
                store_put_abort(w->put);
                return e;
        }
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

/* ---- the begin of a page ---- */

bool flow__txn_takes_pages(struct node *n, const struct snapshot *s, const struct bucket *b)
{
        return n->store != NULL && !flow__needs_old_slices(s, b) && !flow__is_doubtful(n) &&
               store_takes_pages(n->store, b->bid, bucket_versions(&b->props) != VERSIONS_OFF);
}

static const struct flow_source *data_of(const struct flow_page_change *c)
{
        return c->write != NULL ? &c->write->data : NULL;
}

static bool has_file(struct node *n, const struct flow_page_change *c)
{
        return c->write != NULL && c->data.n > store_small_max(n->store);
}

/* A page stages nothing, so it leaves out data that cannot travel with its update. */
static struct err *admit_in_page(struct flow_txn *t, const struct snapshot *s,
                                 const struct bucket *b, const struct flow_page_change *c)
{
        struct str name = t->change.key.name;
        if (!has_file(t->node, c))
                return stage(t, b, name, data_of(c));
        ASSERT(s->feature_level >= FEATURE_LEVEL_15 && c->data.n == c->write->data.size);
        t->listed = &t->slices;
        t->carried = c->data;
        return !flow__is_replicated(s, b) || flow__admit_file(t->node, s, b, name, c->data.n)
                       ? NULL
                       : err_static(ERR_BUSY);
}

/* Makes the files durable. Changes whose files fail are left out. */
static void write_files(struct node *n, struct flow_page_change *const *list, struct flow_txn *txns,
                        unsigned count)
{
        struct store_grouped files[STORE_PAGE_MAX] = {};
        for (unsigned i = 0; i < count; i++)
                if (txns[i].in_page && has_file(n, list[i]))
                        files[i] = (struct store_grouped){ .put = list[i]->write->put,
                                                           .attrs = &list[i]->write->attrs };
        store_put_group(files, count);
        for (unsigned i = 0; i < count; i++)
                txns[i].in_page &= files[i].put == NULL || files[i].is_stored;
}

struct owning {
        const struct bucket *bucket;
        struct flow_page_change *const *list;
        struct flow_txn *txns;
        atomic_bool failed;
};

/* After a failure that took long, the next changes would wait as long, so they are left out. */
static void own_in_page(void *owning, unsigned i)
{
        struct owning *o = owning;
        const struct flow_page_change *c = o->list[i];
        if (!o->txns[i].in_page || o->failed)
                return;
        int64_t began = clock_mono_ns();
        AUTO_ERR struct err *e = own(&o->txns[i], o->bucket, c->change.key.name, use_of(c->write));
        if (e != NULL && clock_mono_ns() - began >= RETRY_NS)
                o->failed = true;
}

/* Takeovers run side by side, and share their calls. */
static void own_page(struct node *n, const struct snapshot *s, struct owning *o, unsigned count)
{
        const struct flow_protocol *protocol = n->work->protocol_of(s, o->bucket);
        unsigned takeovers = 0;
        for (unsigned i = 0; i < count && !snapshot_bucket_is_settled(s, o->bucket->bid); i++)
                takeovers += !protocol->is_current(
                        n, s, o->bucket, snapshot_digest(o->bucket, o->txns[i].change.key.name),
                        NULL);
        flow_bulk_run(n, MAX(takeovers, 1u), count, own_in_page, o);
}

/* Everything that can wait, for all changes, before the first lock is taken. A change that is ready has an ownership.
 * The next changes would wait as long as one that was not admitted, so they are left out. */
static void prepare_page(struct node *n, const struct snapshot *s, const struct bucket *b,
                         struct flow_page_change *const *list, struct flow_txn *txns,
                         unsigned count)
{
        bool reads_head = flow__is_replicated(s, b);
        struct str with_files[STORE_PAGE_MAX];
        unsigned staged = 0, nfiles = 0;
        for (unsigned i = 0; reads_head && i < count; i++)
                if (has_file(n, list[i]))
                        with_files[nfiles++] = list[i]->change.key.name;
        if (nfiles > 0)
                flow__admit_afresh(n, s, b, with_files, nfiles);
        for (; staged < count; staged++) {
                struct flow_txn *t = &txns[staged];
                *t = txn_of(n, b, list[staged]->change.key.name, data_of(list[staged]));
                AUTO_ERR struct err *e = admit_in_page(t, s, b, list[staged]);
                if (e != NULL)
                        break;
                t->in_page = !reads_head || flow__read_ahead_of_page(n, &t->change.key);
        }
        write_files(n, list, txns, staged);
        /* This is last, because it checks the fence. */
        own_page(n, s, &(struct owning){ .bucket = b, .list = list, .txns = txns }, staged);
}

/* Does not wait. */
static bool lock_in_page(struct flow_txn *t, const struct snapshot *s, const struct bucket *b,
                         flow_page_holds_fn *holds)
{
        const struct snapshot *now = t->own.snap;
        if (now == NULL || now->placement.epoch != s->placement.epoch ||
            snapshot_bucket_by_id(now, b->bid) != b || (now != s && !holds(t->node, s, now, b)))
                return false;
        return !flow__is_replicated(s, b) ||
               flow__try_claim(t->node, b->bid, t->change.key.name, &t->claim);
}

/* Asks all holders at once whether prepare() would have to copy anything. */
static void check_holders(struct node *n, const struct snapshot *s, const struct bucket *b,
                          const struct flow_txn *txns, bool *ready, unsigned count)
{
        struct str names[STORE_PAGE_MAX];
        if (!flow__is_replicated(s, b) || snapshot_bucket_is_settled(s, b->bid))
                return;
        for (unsigned i = 0; i < count; i++)
                names[i] = txns[i].change.key.name;
        flow__need_no_copies(n, s, b, names, ready, count);
}

/* Does not wait. */
static bool enter_in_page(struct flow_txn *t, const struct bucket *b, struct flow_page_change *c)
{
        AUTO_ERR struct err *e = c->write != NULL ? finish_attrs(t, b, c->write) : NULL;
        if (e == NULL)
                e = enter(t, b, use_of(c->write), data_of(c), false);
        if (c->write != NULL) {
                c->change.put = c->write->put;
                c->change.attrs = &c->write->attrs;
        }
        return e == NULL;
}

/* Sets `done` for the changes that have begun, and ends the others. */
static void begin_page(struct node *n, const struct snapshot *s, const struct bucket *b,
                       flow_page_holds_fn *holds, struct flow_page_change *const *list,
                       struct flow_txn *txns, unsigned count)
{
        bool locked[STORE_PAGE_MAX], ready[STORE_PAGE_MAX];
        prepare_page(n, s, b, list, txns, count);
        for (unsigned i = 0; i < count; i++)
                ready[i] = locked[i] = lock_in_page(&txns[i], s, b, holds);
        check_holders(n, s, b, txns, ready, count);
        for (unsigned i = 0; i < count; i++) {
                list[i]->done = ready[i] && enter_in_page(&txns[i], b, list[i]);
                if (list[i]->done)
                        continue;
                if (locked[i] && flow__is_replicated(s, b))
                        flow__unclaim(n, &txns[i].claim);
                flow_own_end(&txns[i].own);
        }
}

void flow__txn_page(struct node *n, const struct snapshot *s, const struct bucket *b,
                    flow_page_holds_fn *holds, struct flow_page_change *const *list, unsigned count)
{
        STOP_SHIELD();
        ASSERT(count <= STORE_PAGE_MAX);
        AUTO_FREE struct flow_txn *txns = calloc(count + 1, sizeof(*txns));
        AUTO_FREE struct ending *endings = calloc(count + 1, sizeof(*endings));
        struct page p = { .node = n, .endings = endings };
        struct store_change *commits[STORE_PAGE_MAX];
        unsigned begun = 0;
        if (txns == NULL || endings == NULL)
                return;
        begin_page(n, s, b, holds, list, txns, count);
        for (unsigned i = 0; i < count; i++) {
                if (!list[i]->done)
                        continue;
                endings[begun] = (struct ending){ .txn = &txns[i], .commit = &list[i]->change };
                commits[begun++] = &list[i]->change;
        }
        store_commit_page(n->store, commits, begun, end_committed, &p);
        end_page(&p);
        store_describe_group(n->store, commits, begun);
}

/* ---- reads ---- */

/* The key was not found, but its disk may have failed since the takeover. */
static struct err *recheck_absent(struct node *n, const struct snapshot *s, const struct bucket *b,
                                  struct str key, int64_t deadline)
{
        AUTO_ARENA struct arena a;
        struct obj_meta m;
        arena_init(&a, 512, 0);
        TRY(flow__replica_take_over(n, s, b, key, deadline, NULL));
        TRY(flow__local_row(n, b->bid, key, &a, &m));
        return m.stamp.hlc != 0 && !m.tombstone && !m.marker ? err_static(ERR_CONFLICT) : NULL;
}

struct err *flow__confirm_read(struct node *n, const struct flow_ownership *o,
                               const struct bucket *b, struct str key, const struct obj_meta *m,
                               struct err *e)
{
        if (LIKELY(e == NULL && !m->unconfirmed && !object_is_older(key)) || o->snap == NULL)
                return e;
        b = flow__bucket_now(o->snap, b);
        if (!flow__is_replicated(o->snap, b))
                return bucket_refetches(b) ? flow__await_disk(n, e) : e;
        if (e != NULL && e->code != ERR_NOT_FOUND)
                return flow__await_disk(n, e);
        int64_t deadline = clock_mono_ns() + FLOW_WAIT_NS;
        struct err *waited = e != NULL && flow__is_doubtful(n)
                                     ? recheck_absent(n, o->snap, b, key, deadline)
                                     : NULL;
        if (waited == NULL)
                waited = flow__replica_await(n, o->snap, b, key, deadline);
        if (waited == NULL && !flow__is_current(n, o))
                waited = err_static(ERR_CONFLICT);
        return err_first(flow__await_disk(n, waited), e);
}

/* Since the takeover, the source may have received a write of this owner, or of a later one. */
struct err *flow__confirm_relayed(struct node *n, const struct flow_ownership *o,
                                  const struct bucket *b, struct str key, struct err *e)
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

bool flow__read_again(struct node *n, const struct flow_ownership *o, int64_t deadline,
                      struct err **e)
{
        if (err_code(*e) != ERR_CONFLICT &&
            (err_code(*e) != ERR_NOT_FOUND || flow__is_current(n, o)))
                return false;
        if (clock_mono_ns() >= deadline) {
                *e = err_recode(*e, ERR_UNAVAILABLE, "the cluster's targets are changing");
                return false;
        }
        err_free(*e);
        return true;
}
