/* flow/own/owner.c: may this node act on a key now? (rules 1 and 2 of docs/design/cluster.md)
 *
 * A read is good when the key was owned, open, settled and leased at one moment within the request, and the record is
 * looked at after it: what a later owner writes by then is concurrent with the read. A write is good when all of that
 * still holds inside the gate of the same epoch. A new snapshot in between starts it all over, until the deadline. */
#include "flow/own/gate.h"
#include "flow/own/protocol.h"
#include "flow/replica/holders.h"
#include "meta/hub.h"
#include "os/clock.h"

/* A cluster whose only target is this one, with nothing left elsewhere: every key is its own. */
static bool alone(const struct snapshot *s)
{
        return s->earlier_count == 0 && s->placement.n == 1 && s->target != NULL &&
               strcmp(s->placement.ids[0], s->target->id) == 0;
}

static bool owned_in(const struct placement *p, const struct snapshot *s, uint64_t digest)
{
        int i = placement_owner(p, digest);
        return i >= 0 && strcmp(p->ids[i], s->target->id) == 0;
}

/* Whether a holder in an earlier placement is none any more, and may still have a lease. */
static bool loses_holder(const struct placement *p, const struct snapshot *s, const struct bucket *b, uint64_t digest)
{
        struct holders before = flow__holders(p, b, digest), now = flow__holders(&s->placement, b, digest);
        for (unsigned i = 0; i < before.n; i++) {
                const char *id = p->ids[before.at[i]];
                const struct cluster_member *m = snapshot_member(s, str_of(id));
                bool stays = false;
                for (unsigned k = 0; k < now.n; k++)
                        stays |= strcmp(s->placement.ids[now.at[k]], id) == 0;
                if (!stays && (m == NULL || m->up))
                        return true;
        }
        return false;
}

/* Rule 1: until the newest epoch is open, only keys that this node owned all the way since the one that is.
 *
 * A former holder answers reads until it has heard of the epoch (read/alone.h), so no new state may become visible
 * without it before that. A read of a replicated bucket shows only what is confirmed already. */
static bool is_open(struct node *n, const struct snapshot *s, const struct bucket *b, uint64_t digest, bool changes)
{
        uint64_t open = cluster_open_epoch(n->cluster);
        if (LIKELY(open >= s->placement.epoch))
                return true;
        for (unsigned i = 0; i < s->earlier_count; i++) {
                if (!owned_in(&s->earlier[i], s, digest))
                        return false;
                if ((changes || !flow__is_replicated(s, b)) && loses_holder(&s->earlier[i], s, b, digest))
                        return false;
                if (s->earlier[i].epoch <= open)
                        return true;
        }
        return false;
}

struct err *flow__no_lease(void)
{
        return err_new(ERR_UNAVAILABLE, "this target has no contact with the cluster's majority");
}

/* Most leases that are missing come back in a moment, and clients would only ask again. CONFLICT when it is here: what
 * was judged before may be old. NOT_OWNER when this node ends: who asked for a client looks for the next owner. */
static struct err *await_lease(struct node *n, int64_t deadline)
{
        if (flow__await_lease(n, deadline))
                return err_static(ERR_CONFLICT);
        return cluster_is_ending(n->cluster) ? err_static(ERR_NOT_OWNER) : flow__no_lease();
}

struct err *flow__check_usable(const struct bucket *b)
{
        if (LIKELY(!bucket_is_coded(b)))
                return NULL;
        return err_new(ERR_UNAVAILABLE, "the conversion of bucket %s from the erasure coding of earlier releases has not begun: "
                       "try again", b->bck.name);
}

/* CONFLICT: the world has changed meanwhile, look again. */
static struct err *own_under(struct node *n, struct flow_ownership *o, const struct bucket *b, struct flow_takeover *t)
{
        const struct snapshot *s = o->snap;
        bool all = alone(s);
        if (!all) {
                o->digest = snapshot_digest(b, t->key);
                if (!snapshot_owns(s, o->digest))
                        return err_static(ERR_NOT_OWNER);
        }
        if (!cluster_has_lease(n->cluster, clock_mono_ns()))
                return await_lease(n, t->deadline);
        if (t->use != FLOW_READS && !bck_is_remote(&b->bck)) /* cloud/object.c checks before the cloud changes, and the cache must follow */
                TRY(flow__check_fence(n, s));
        b = flow__bucket_now(s, b);
        TRY(flow__check_usable(b));
        if (all)
                return NULL;
        if (!is_open(n, s, b, o->digest, t->use != FLOW_READS)) {
                TRY(cluster_wait_open(n->cluster, s->placement.epoch, t->deadline));
                return err_static(ERR_CONFLICT);
        }
        const struct flow_protocol *protocol = n->work->protocol_of(s, b);
        return protocol->is_current(n, s, b, o->digest, NULL) ? NULL : protocol->take_over(n, o, b, t);
}

struct err *flow__own(struct node *n, const struct bucket *b, struct flow_takeover *t, struct flow_ownership *ret)
{
        if (n->store == NULL)
                return err_static(ERR_NOT_OWNER);
        for (;;) {
                struct flow_ownership o = { cluster_pin(n->cluster), 0, false };
                t->source = NULL;
                struct err *e = own_under(n, &o, b, t);
                if (e == NULL) {
                        *ret = o;
                        return NULL;
                }
                flow_own_end(&o);
                if (err_code(e) != ERR_CONFLICT)
                        return e;
                if (clock_mono_ns() >= t->deadline)
                        return err_recode(e, ERR_UNAVAILABLE, "the cluster's targets are changing");
                err_free(e);
        }
}

struct err *flow_own(struct node *n, const struct bucket *b, struct str name, bool for_read, int64_t deadline_mono_ns,
                     struct flow_ownership *ret, const struct cluster_member **ret_source)
{
        struct flow_takeover t = { .key = name, .use = for_read ? FLOW_READS : FLOW_CHANGES, .deadline = deadline_mono_ns };
        TRY(flow__own(n, b, &t, ret));
        if (ret_source != NULL)
                *ret_source = t.source;
        return NULL;
}

void flow_own_end(struct flow_ownership *o)
{
        cluster_unpin(o->snap);
        o->snap = NULL;
}

bool flow_owns_now(struct node *n, const struct snapshot *s, const struct bucket *b, struct str name,
                   int64_t now_mono_ns)
{
        if (n->store == NULL || s->target == NULL || !cluster_has_lease(n->cluster, now_mono_ns) || bucket_is_coded(b))
                return false;
        if (LIKELY(alone(s)))
                return true;
        uint64_t digest = snapshot_digest(b, name);
        return snapshot_owns(s, digest) && is_open(n, s, b, digest, false) && n->work->protocol_of(s, b)->is_current(n, s, b, digest, NULL);
}

struct content *flow_cached_now(struct node *n, const struct snapshot *s, const struct bucket *b, struct str name,
                                int64_t now_mono_ns)
{
        struct obj_key key = { b->bid, name };
        if (UNLIKELY(bck_is_hub(&b->bck))) /* clients cannot read its stored names */
                return NULL;
        if (LIKELY(!flow__is_replicated(s, b)))
                return flow_owns_now(n, s, b, name, now_mono_ns) ? store_cached(n->store, &key) : NULL;
        uint64_t digest = snapshot_digest(b, name);
        if (n->store == NULL || !cluster_has_lease(n->cluster, now_mono_ns) || !snapshot_owns(s, digest) ||
            !is_open(n, s, b, digest, false))
                return NULL;
        struct content *c = store_cached(n->store, &key);
        if (c == NULL || (!content_meta(c)->unconfirmed && n->work->protocol_of(s, b)->is_current(n, s, b, digest, content_meta(c))))
                return c;
        content_unref(c);
        return NULL;
}

/* ---- the gate ---- */

struct err *flow_enter(struct node *n, const struct flow_ownership *o, struct gate_pass *ret)
{
        if (LIKELY(cluster_gate_enter(n->cluster, o->snap->placement.epoch, ret)))
                return NULL;
        return cluster_has_lease(n->cluster, clock_mono_ns()) ? err_static(ERR_NOT_OWNER) : flow__no_lease();
}

bool flow_enter_now(struct node *n, const struct snapshot *s, const struct bucket *b, struct str name,
                    int64_t now_mono_ns, struct gate_pass *ret)
{
        return !flow__is_replicated(s, b) && flow_owns_now(n, s, b, name, now_mono_ns) &&
               cluster_gate_enter(n->cluster, s->placement.epoch, ret);
}

/* ---- for the operations of this folder ---- */

struct err *flow__check_owner(struct node *n, const struct bucket *b, struct str name)
{
        if (n->store == NULL)
                return err_static(ERR_NOT_OWNER);
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        return alone(s) || snapshot_owns(s, snapshot_digest(b, name)) ? NULL : err_static(ERR_NOT_OWNER);
}

struct err *flow__own_for(struct node *n, const struct bucket *b, struct str name, enum flow_use use,
                          struct flow_ownership *ret)
{
        return flow__own(n, b, &(struct flow_takeover){ .key = name, .use = use, .deadline = clock_mono_ns() + FLOW_WAIT_NS }, ret);
}

struct err *flow__begin(struct node *n, const struct bucket *b, struct str name, struct flow_ownership *ret,
                        struct gate_pass *ret_pass)
{
        int64_t deadline = clock_mono_ns() + FLOW_WAIT_NS;
        for (;;) {
                struct flow_ownership o;
                TRY(flow_own(n, b, name, false, deadline, &o, NULL));
                struct err *e = flow_enter(n, &o, ret_pass);
                if (e == NULL) {
                        *ret = o;
                        return NULL;
                }
                flow_own_end(&o);
                if (err_code(e) != ERR_NOT_OWNER || clock_mono_ns() >= deadline)
                        return e;
                err_free(e); /* the epoch changed in between: again */
        }
}

bool flow__is_current(struct node *n, const struct flow_ownership *o)
{
        if (o->snap == NULL)
                return true;
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        return s->placement.epoch == o->snap->placement.epoch;
}

struct err *flow__owner_of(const struct snapshot *s, const struct bucket *b, struct str name,
                           const struct cluster_member **ret)
{
        const struct cluster_node *owner = snapshot_owner_of(s, snapshot_digest(b, name));
        *ret = owner != NULL ? snapshot_member(s, str_of(owner->member)) : NULL;
        return *ret != NULL ? NULL : err_new(ERR_UNAVAILABLE, "no target is active");
}

const struct bucket *flow__bucket_now(const struct snapshot *s, const struct bucket *b)
{
        const struct bucket *now = snapshot_bucket_by_id(s, b->bid);
        return now != NULL ? now : b;
}

struct err *flow__object_err(struct err *e, const struct bucket *b, struct str name)
{
        if (e == NULL || e->code == ERR_NOT_OWNER)
                return e;
        if (e->code != ERR_NOT_FOUND && bck_is_hub(&b->bck) && str_starts(name, STR(HUB_FILES)))
                return e; /* users do not know that name, and it is so long that a job would cut off the cause */
        char text[192];
        bck_text(&b->bck, text);
        if (e->code != ERR_NOT_FOUND)
                return err_wrap(e, "%s/" STR_FMT, text, STR_ARG(name));
        err_free(e);
        return err_new(ERR_NOT_FOUND, "%s/" STR_FMT " does not exist", text, STR_ARG(name));
}
