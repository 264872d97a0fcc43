/* flow/own/claim.c: see claim.h. */
#define LOG_FOLDER "flow"
#include "flow/own/claim.h"

#include "base/log.h"
#include "flow/work.h"
#include "net/rpc_bulk.h"
#include "os/clock.h"
#include "os/stop.h"

static struct flow_stripe *stripe_of(struct node *n, uint64_t bid, struct str name)
{
        struct obj_key key = { bid, name };
        ASSERT(n->work != NULL);
        return flow__stripe(n->work, obj_key_digest(&key));
}

static bool claim_locked(struct flow_stripe *stripe, uint64_t bid, struct str name, struct flow_claim *ret)
{
        LIST_FOREACH(at, &stripe->claims)
        {
                struct flow_claim *c = LIST_ENTRY(at, struct flow_claim, link);
                if (c->bid != bid || !str_eq(c->name, name))
                        continue;
                if (c->revocable_ns == 0 || clock_mono_ns() < c->revocable_ns)
                        return false;
                c->revoked = true;
                list_remove(&c->link);
                break;
        }
        *ret = (struct flow_claim){ .in = stripe, .bid = bid, .name = name };
        list_append(&stripe->claims, &ret->link);
        return true;
}

struct err *flow__claim(struct node *n, uint64_t bid, struct str name, int64_t deadline,
                        struct flow_claim *ret)
{
        if (flow__try_claim(n, bid, name, ret))
                return NULL;
        log_debug("a change waits for the write lock of its key");
        struct flow_stripe *stripe = stripe_of(n, bid, name);
        LOCK_SCOPE(&stripe->lock);
        bool claimed = claim_locked(stripe, bid, name, ret);
        rpc_bulk_suspend(); /* the lock's holder may be waiting for this thread's call */
        while (!claimed && stop_cond_wait_until(&stripe->ended, &stripe->lock, deadline))
                claimed = claim_locked(stripe, bid, name, ret);
        rpc_bulk_resume();
        return claimed ? NULL : err_new(ERR_UNAVAILABLE, "other writes of the object take too long");
}

bool flow__try_claim(struct node *n, uint64_t bid, struct str name, struct flow_claim *ret)
{
        struct flow_stripe *stripe = stripe_of(n, bid, name);
        LOCK_SCOPE(&stripe->lock);
        return claim_locked(stripe, bid, name, ret);
}

void flow__claim_allow_revoking(struct flow_claim *c, int64_t patience_ns)
{
        LOCK_SCOPE(&c->in->lock);
        ASSERT(!c->revoked && c->revocable_ns == 0);
        c->revocable_ns = clock_mono_ns() + patience_ns;
}

bool flow__claim_retain(struct flow_claim *c)
{
        LOCK_SCOPE(&c->in->lock);
        c->revocable_ns = 0;
        return !c->revoked;
}

void flow__unclaim(struct node *n, struct flow_claim *c)
{
        (void)n;
        LOCK_SCOPE(&c->in->lock);
        if (!c->revoked)
                list_remove(&c->link);
        cond_broadcast(&c->in->ended);
}
