/* flow/cloud/fence.c: see fence.h.
 *
 *   POST /data/cache/changed?bid&name → nothing */
#define LOG_FOLDER "flow"
#include "flow/cloud/fence.h"

#include "backend/pause.h"
#include "base/log.h"
#include "flow/cloud/copy.h"
#include "flow/own/ask.h"
#include "flow/own/begin.h"
#include "flow/own/call.h"
#include "flow/own/claim.h"
#include "flow/own/kept_index.h"
#include "os/clock.h"

#define FETCH_WAIT_NS (300 * NS_PER_SEC) /* a fetch of a large object may hold the key's lock */

/* The passes that are inside the fence. */
static struct mutex all_lock = { .m = PTHREAD_MUTEX_INITIALIZER,
                                 .name = "cloud passes",
                                 .rank = RANK_LEAF };
static struct list all = { &all, &all };

static const struct rpc_spec changed_spec = {
        RPC_SPEC("POST", "/data/cache/changed", struct obj_key, flow__key_fields),
        .level = FEATURE_LEVEL_15,
};

/* ---- entering ---- */

static struct err *check_owner(const struct cloud_pass *p)
{
        AUTO_OWN struct flow_ownership own = { NULL, 0, false };
        return flow_own(p->node, p->bucket, p->name, false, clock_mono_ns() + FLOW_WAIT_NS, &own,
                        NULL);
}

/* CONFLICT: the epoch has changed meanwhile. */
static struct err *try_enter(struct cloud_pass *p)
{
        struct node *n = p->node;
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        TRY(flow__check_fence(n, s));
        TRY(p->keeps_copy ? check_owner(p) : flow__cache_invalidate(n, p->bucket, p->name));
        TRY(flow__check_fence(n, s));
        TRY(flow__enter_epoch(n, s->placement.epoch, &p->gate));
        p->seen_in = snapshot_owners_epoch(s);
        LOCK_SCOPE(&all_lock);
        p->inside = true;
        p->epoch = s->placement.epoch;
        list_append(&all, &p->link);
        return NULL;
}

static struct err *enter(struct cloud_pass *p)
{
        for (int64_t deadline = clock_mono_ns() + 2 * FLOW_WAIT_NS;;) {
                struct err *e = try_enter(p);
                if (err_code(e) != ERR_CONFLICT)
                        return e;
                if (clock_mono_ns() >= deadline)
                        return err_recode(e, ERR_UNAVAILABLE, "the cluster's targets are changing");
                err_free(e);
        }
}

static bool is_inside(const struct cloud_pass *p)
{
        LOCK_SCOPE(&all_lock);
        return p->inside;
}

/* Inside the fence, a lease proves that no other target has owned the key (flow__end()). */
static struct err *check_sending(void *pass, bool may_wait)
{
        struct cloud_pass *p = pass;
        if (may_wait && !is_inside(p))
                TRY(enter(p));
        if (flow__await_lease(p->node, may_wait ? INT64_MAX : 0))
                return NULL;
        return err_new(ERR_UNAVAILABLE, "this target lost contact with the cluster's majority: the "
                                        "change may or may not have taken effect");
}

/* ---- making way for an epoch ---- */

/* Returns whether the pass was inside the fence under an earlier epoch. The caller must then leave the gate. */
static bool unlist_locked(struct cloud_pass *p, uint64_t epoch)
{
        if (!p->inside || p->epoch >= epoch)
                return false;
        p->inside = false;
        list_remove(&p->link);
        return true;
}

/* The check of the pauses' token. The cloud is unchanged, so an epoch need not wait at all. */
static bool has_moved(void *pass)
{
        struct cloud_pass *p = pass;
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(p->node->cluster);
        LOCK_SCOPE(&all_lock);
        if (unlist_locked(p, s->placement.epoch))
                cluster_gate_leave(p->node->cluster, p->gate);
        return !p->inside && !snapshot_owns(s, snapshot_digest(p->bucket, p->name));
}

void flow__cloud_make_way(struct node *n, const struct snapshot *s)
{
        unsigned moved = 0;
        if (s->feature_level < changed_spec.level)
                return;
        mutex_lock(&all_lock);
        LIST_FOREACH_SAFE (pos, next, &all) {
                struct cloud_pass *p = LIST_ENTRY(pos, struct cloud_pass, link);
                if (p->node == n && unlist_locked(p, s->placement.epoch)) {
                        cluster_gate_leave(n->cluster, p->gate);
                        moved++;
                }
        }
        mutex_unlock(&all_lock);
        if (moved > 0)
                log_info("epoch %lu no longer waits for %u slow changes in a cloud",
                         (unsigned long)s->placement.epoch, moved);
}

struct err *flow__cloud_enter(struct cloud_pass *p)
{
        TRY(enter(p));
        p->pauses = (struct stop){ stop_swap(&stop_shield), STOP_UNNEEDED, has_moved, p };
        backend_set_fence(check_sending, p);
        backend_set_pause_token(&p->pauses);
        return NULL;
}

/* ---- leaving ---- */

static struct err *drop_here(struct node *n, const struct bucket *b, struct str name)
{
        struct err *e = flow__cache_invalidate(n, b, name);
        flow__index_forget(n, b, name);
        return e;
}

static struct err *drop_at_owner(const struct cloud_pass *p)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(p->node->cluster);
        const struct obj_key key = { p->bucket->bid, p->name };
        const struct cluster_member *owner;
        if (snapshot_owns(s,
                          snapshot_digest(p->bucket, p->name))) /* the caller has the key's lock */
                return drop_here(p->node, p->bucket, p->name);
        TRY(flow__owner_of(s, p->bucket, p->name, &owner));
        const struct rpc_request rq = { .body = STR(""),
                                        .deadline_ns = clock_mono_ns() + FETCH_WAIT_NS,
                                        .max = 64 };
        return flow__call(p->node, owner, RPC_ARGS(&changed_spec, &key), rq, NULL);
}

/* Another owner may have cached the old object while the change was outside the fence. */
static struct err *drop_old_copy(const struct cloud_pass *p)
{
        int64_t deadline = 0;
        struct err *e;
        do
                e = drop_at_owner(p);
        while (flow__ask_again(&deadline, &e));
        return e != NULL ? err_recode(e, ERR_UNAVAILABLE,
                                      "the targets changed while the cloud was slow: the change "
                                      "may or may not have taken effect")
                         : NULL;
}

static struct err *leave(struct cloud_pass *p, bool changed, struct err *e)
{
        mutex_lock(&all_lock);
        bool was_inside = unlist_locked(p, UINT64_MAX);
        mutex_unlock(&all_lock);
        if (changed && err_code(e) == ERR_NOT_OWNER)
                e = err_recode(e, ERR_UNAVAILABLE, "the change may or may not have taken effect");
        if (was_inside)
                return flow__end(p->node, p->gate, e);
        if (changed)
                return p->keeps_copy ? e : err_first(e, drop_old_copy(p));
        if (e != NULL && has_moved(p))
                return err_recode(e, ERR_NOT_OWNER, "the object has moved to another target");
        return e;
}

struct err *flow__cloud_leave(struct cloud_pass *p, struct err *e)
{
        bool changed = backend_may_have_changed();
        ASSERT(stop_current() == &stop_shield);
        backend_set_fence(NULL, NULL);
        e = leave(p, changed, e);
        (void)stop_swap(p->pauses.parent);
        return e;
}

/* A fetch that has read the old object holds the key's lock until it has stored its copy. */
static struct err *serve_changed(struct rpc_req *rq)
{
        AUTO_SNAPSHOT const struct snapshot *s = NULL;
        struct node *n = rq->ctx;
        const struct bucket *b;
        struct flow_claim claim;
        struct obj_key key;
        STOP_SHIELD();
        TRY(RPC_READ(rq, &changed_spec, &key));
        TRY(object_stored_name_check(key.name));
        TRY(flow__peer_bucket(n, key.bid, &s, &b));
        if (!bck_is_remote(&b->bck))
                return err_new(ERR_MALFORMED, "the bucket is not the cache of a cloud");
        TRY(flow__check_owner(n, b, key.name));
        TRY(flow__claim(n, b->bid | BID_CLOUD, key.name, clock_mono_ns() + FETCH_WAIT_NS, &claim));
        struct err *e = drop_here(n, b, key.name);
        flow__unclaim(n, &claim);
        TRY(e);
        return rpc_reply_bytes(rq, STR(""));
}

const struct rpc_route flow__cloud_fence_routes[] = {
        { RPC_ROUTE(changed_spec), .cls = POOL_PEER, .handle = serve_changed },
        { .method = NULL },
};
