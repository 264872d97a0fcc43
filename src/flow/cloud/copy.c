/* flow/cloud/copy.c: see copy.h. */
#include "flow/cloud/copy.h"

#include "base/log.h"
#include "flow/cloud/pieces.h"
#include "flow/own/install.h"
#include "flow/replica/calls.h"
#include "flow/replica/install.h"
#include "flow/replica/local.h"
#include "flow/replica/sources.h"
#include "flow/txn/txn.h"
#include "meta/hub.h"
#include "net/http_client.h"
#include "os/clock.h"
#include "os/date.h"

#define TRIES 4u

bool flow__is_copy_of(const struct obj_meta *here, const struct backend_object *there)
{
        return here->size == there->size &&
               str_eq(store_custom_get(here->custom, STR("ETag")), there->etag);
}

struct err *flow__cache_head(struct node *n, const struct bucket *b, struct str name,
                             struct arena *a, struct obj_meta *ret)
{
        AUTO_OWN struct flow_ownership own = { NULL, 0, false };
        TRY(flow__own_for(n, b, name, FLOW_CHANGES, &own));
        return store_head(n->store, &(struct obj_key){ b->bid, name }, a, ret);
}

/* ---- storing ---- */

static struct err *check_unchanged(struct node *n, const struct bucket *b, struct str name,
                                   const struct flow_write *w)
{
        AUTO_ARENA struct arena a;
        const struct obj_meta copy = { .size = w->data.size, .custom = w->attrs.custom };
        struct backend_object there;
        arena_init(&a, 4096, 0);
        struct err *e = backend_head(n->backends, b, name, &a, &there);
        if (e == NULL ? flow__is_copy_of(&copy, &there) : e->code != ERR_NOT_FOUND)
                return e;
        err_free(e);
        return err_new(ERR_UNAVAILABLE,
                       "the object changed in the cloud while it was being cached");
}

/* If owners have changed since the object was seen, another target may have replaced or deleted
 * it. Nobody writes to a hub. */
static struct err *begin_if_current(struct node *n, const struct bucket *b, struct str name,
                                    uint64_t seen_in, const struct flow_write *w,
                                    struct flow_txn *ret)
{
        for (unsigned i = 0; i < TRIES; i++) {
                TRY(flow__txn_begin(n, b, name, FLOW_REPLACES, &w->data, ret));
                uint64_t now = snapshot_owners_epoch(ret->own.snap);
                if (now == seen_in || bck_is_hub(&b->bck))
                        return NULL;
                err_free(flow__txn_end(ret, err_static(ERR_CONFLICT)));
                TRY(check_unchanged(n, b, name, w));
                seen_in = now;
        }
        return err_new(ERR_UNAVAILABLE, "the cluster's targets are changing");
}

struct err *flow__cache_commit(struct node *n, const struct bucket *b, struct str name,
                               uint64_t seen_in, struct flow_write *w)
{
        struct flow_txn txn;
        struct err *e = begin_if_current(n, b, name, seen_in, w, &txn);
        if (e != NULL) {
                store_put_abort(w->put);
                return e;
        }
        w->attrs.layout = flow__txn_layout(&txn);
        w->attrs.fast = txn.replicated == NULL; /* a single copy can be fetched again */
        w->attrs.same_keeps_version = false;
        return flow__txn_end(&txn, store_put_commit(w->put, &w->attrs, &w->result));
}

/* ---- removing ---- */

struct err *flow__cache_remove(struct node *n, const struct bucket *b, struct str name,
                               const struct obj_cond *cond)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        b = flow__bucket_now(s, b);
        return flow__txn_delete(n, b, name, cond);
}

/* Nothing is cached here, but a target or disk that is down may have a copy, if only from a fetch
 * that was never confirmed. A new tombstone outranks that copy when it returns. */
static struct err *outrank_unseen(struct flow_txn *t)
{
        struct store *store = t->node->store;
        const struct obj_key *key = &t->change.key;
        uint64_t epoch = t->own.snap->placement.epoch;
        if (t->replicated == NULL)
                return t->own.partial
                               ? store_put_tombstone(store, key, store_clock_next(store), epoch)
                               : NULL;
        if (!t->own.partial && snapshot_bucket_is_settled(t->own.snap, key->bid) &&
            !flow__is_doubtful(t->node))
                return NULL;
        store_clock_observe(store, t->change.before.stamp.hlc);
        struct name_row row = { .key = key->name,
                                .meta = { .tombstone = true,
                                          .unconfirmed = true,
                                          .stamp = store_clock_next(store),
                                          .mtime_ns = date_latest_ns(),
                                          .epoch = epoch,
                                          .revision_epoch = epoch } };
        row.meta.born = row.meta.stamp.hlc;
        t->change.revised = true;
        struct err *e = store_name_replace(store, key->bid, t->change.before, &row, 1);
        if (err_code(e) == ERR_PRECONDITION || err_code(e) == ERR_CONFLICT)
                return err_recode(e, ERR_UNAVAILABLE,
                                  "the mountpaths have changed; repeat the request");
        return e;
}

static struct err *invalidate(struct node *n, const struct bucket *b, struct str name)
{
        struct flow_txn txn;
        flow__pieces_forget(n, b, name);
        TRY(flow__txn_begin(n, b, name, FLOW_DELETES, NULL, &txn));
        struct err *e = store_delete(n->store, &txn.change.key, NULL, b->props.fast);
        if (err_code(e) == ERR_NOT_FOUND) {
                err_free(e);
                e = outrank_unseen(&txn);
        }
        return flow__txn_end(&txn, e);
}

struct err *flow__cache_invalidate(struct node *n, const struct bucket *b, struct str name)
{
        for (int64_t deadline = clock_mono_ns() + FLOW_WAIT_NS;;) {
                struct err *e = flow__await_disk(n, invalidate(n, b, name));
                if (err_code(e) != ERR_CONFLICT)
                        return e;
                if (clock_mono_ns() >= deadline)
                        return err_recode(e, ERR_UNAVAILABLE, "cannot remove the cached copy");
                err_free(e);
        }
}

/* ---- repairing ---- */

static struct err *read_reply(void *reply, void *p, size_t n, size_t *ret_n)
{
        return http_reply_read(reply, p, n, ret_n);
}

/* The record keeps its stamp and revision. */
static struct err *replace_data(struct node *n, const struct snapshot *s, const struct bucket *b,
                                const struct parcel *p, struct http_reply *from)
{
        struct name_row row = { .key = p->name, .meta = p->meta };
        struct parcel_result result;
        struct put *put = NULL;
        if (!flow__is_replicated(s, b))
                return flow__install(n, p, s->placement.epoch, 0, SPACE_FOR_CLIENT, read_reply,
                                     from, &result);
        row.meta.deferred = false;
        TRY(flow__receive_copy(n, p, SPACE_FOR_CLIENT, read_reply, from, &put));
        TRY(store_put_stage(put, &row.meta, false, &row.data));
        struct err *e = flow__replica_replace(n, s, b->bid, obj_revision(&p->meta), &row, 1);
        store_staged_free(row.data);
        return e;
}

struct err *flow__cache_refetch(struct node *n, const struct snapshot *s, const struct bucket *b,
                                struct str name)
{
        AUTO_ARENA struct arena a;
        AUTO_REPLY struct http_reply *r = NULL;
        const struct obj_key key = { b->bid, name };
        struct parcel p = { .bid = b->bid, .name = name, .again = true };
        struct backend_object there;
        arena_init(&a, 4096, 0);
        TRY(store_record_head(n->store, &key, &a, &p.meta));
        if (p.meta.tombstone || p.meta.moved || p.meta.layout != 0)
                return err_static(ERR_NOT_FOUND);
        struct err *e = backend_get(n->backends, b, name, &a, &there, &r);
        /* Only a reader knows where a hub has the file. */
        if (e != NULL && (e->code != ERR_NOT_FOUND || !bck_is_hub(&b->bck)))
                return e;
        err_free(e);
        if (r != NULL && flow__is_copy_of(&p.meta, &there))
                return replace_data(n, s, b, &p, r);
        const struct obj_cond same = { .kind = COND_STAMP, .stamp = p.meta.stamp };
        if (!flow__is_replicated(s, b))
                err_free(store_delete(n->store, &key, &same, b->props.fast));
        else if (flow__data_is_lost(n, &p))
                err_free(flow__cache_remove(n, b, name, &same));
        return err_new(ERR_CORRUPT,
                       "the cached copy is damaged, and the object has since changed in the cloud");
}
