/* net/turns.c: whose connections go on next.
 *
 * While a loop hears from one client alone, whatever is ready goes on at once. Of several each has one turn in a round, however many
 * connections it has: what else it wants waits, in order, for the next round, which begins without sleeping. So who asks fifty times as
 * much as others takes what they leave, and costs each of them the time of one request. He goes in
 * rounds in which none of them has come, but for one turn AMONG theirs.
 *
 * Workers run side by side, and the kernel shares the processor among them by their number. So while it is short, which shows by how
 * late they begin, a client has one request with them at a time. Some requests last: whenever none of his has gone on for a while he
 * may have twice as many, since what is asked next may be what ends the others. And who wants much more than somebody who is being
 * served lets him pass, but for one turn AMONG others: he always has something to fill the gaps with.
 *
 * A client is an address; those that share one of NET_PLACES places share turns. Other nodes (internal listeners) have no turns: their
 * heartbeats must not wait for their data. */
#include "base/hash.h"
#include "net/priv.h"
#include "os/load.h"

#define WINDOW_NS (10 * NS_PER_MS) /* who was heard from in this window or the one before is there */

#define SHORT_NS (100 * NS_PER_US)   /* when workers begin later than this on average the processor is short, */
#define SHORT_FOR_NS (200 * NS_PER_MS) /* and is taken to be for so long: what follows from it ends the sign */
#define PATIENCE_NS (50 * NS_PER_MS)

#define MUCH 8u           /* so many times as much */
#define AMONG 8u
#define PASS_NS NS_PER_MS /* what takes longer waits for something else than the processor */
#define BACKLOG 64u       /* connections of one client that wait for a turn */

/* Whether others than these places are there. */
static bool has_others(const struct net_turns *t, uint64_t bit)
{
        return ((t->here | t->before) & ~bit) != 0;
}

static void new_round(struct net_turns *t, int64_t now)
{
        if (t->round_ns == now)
                return;
        t->round_ns = now;
        t->had = 0;
        if (now - t->window_ns < WINDOW_NS)
                return;
        t->before = now - t->window_ns < 2 * WINDOW_NS ? t->here : 0;
        t->here = 0;
        t->window_ns = now;
}

static unsigned wants(const struct net_turns *t, unsigned place)
{
        return t->at_work[place] + t->queued[place];
}

/* Whether workers serve somebody who wants much less than this client. */
static bool lets_pass(const struct net_turns *t, unsigned place, int64_t now)
{
        if (t->turns - t->went[place] >= AMONG)
                return false;
        for (uint64_t left = t->working & ~(UINT64_C(1) << place); left != 0; left &= left - 1) {
                unsigned other = (unsigned)__builtin_ctzll(left);
                if (wants(t, place) >= MUCH * wants(t, other) && now - t->went_ns[other] < PASS_NS)
                        return true;
        }
        return false;
}

/* Whether somebody who wants much less than this client had a turn in this round. Another like him
 * may have come meanwhile, and the next round shows that at once. */
static bool looks_first(const struct net_turns *t, unsigned place)
{
        if (t->turns - t->went[place] >= AMONG)
                return false;
        for (uint64_t left = t->had; left != 0; left &= left - 1)
                if (wants(t, place) >= MUCH * MAX(wants(t, (unsigned)__builtin_ctzll(left)), 1u))
                        return true;
        return false;
}

/* Whether workers have enough of a client. */
static bool is_busy(struct net_loop *lp, unsigned place)
{
        struct net_turns *t = &lp->turns;
        int64_t now = loop_now_ns(lp->loop);
        if (now >= atomic_load_explicit(&lp->server->short_until_ns, memory_order_relaxed))
                return false;
        if (lets_pass(t, place, now))
                return true;
        if (t->at_work[place] < MAX(t->most[place], 1u))
                return false;
        if (now - t->went_ns[place] < PATIENCE_NS)
                return true;
        t->most[place] = 2 * t->at_work[place];
        return false;
}

/* One of a client's connections goes on. */
static void goes(struct net_turns *t, unsigned place, int64_t now)
{
        t->had |= UINT64_C(1) << place;
        t->went_ns[place] = now;
        t->went[place] = ++t->turns;
        if (t->at_work[place] == 0)
                t->most[place] = 0;
}

bool net__turn_work(struct conn *c, bool begins)
{
        struct net_turns *t = &c->lp->turns;
        uint64_t bit = UINT64_C(1) << c->place;
        t->at_work[c->place] += begins ? 1 : (unsigned)-1;
        t->working = t->at_work[c->place] > 0 ? t->working | bit : t->working & ~bit;
        return !begins && t->waiting != 0;
}

void net__turn_late(struct conn *c)
{
        _Atomic int64_t *late = &c->lp->server->late_ns;
        int64_t before = atomic_load_explicit(late, memory_order_relaxed), now = clock_mono_ns();
        int64_t average = before + (now - c->since_ns - before) / 16;
        atomic_store_explicit(late, average, memory_order_relaxed);
        if (average > SHORT_NS)
                atomic_store_explicit(&c->lp->server->short_until_ns, now + SHORT_FOR_NS, memory_order_relaxed);
}

/* It takes a backlog of this node's own, for workers or for turns. That backlog keeps the workers busy while requests are refused. */
bool net__turn_is_shed(struct conn *c, enum pool_class cls)
{
        struct http_server *s = c->lp->server;
        if (c->who || (cls != POOL_DATA && cls != POOL_UPLOAD))
                return false;
        if (c->lp->turns.queued[c->place] >= BACKLOG && c->queued_ns != 0 &&
            loop_now_ns(c->lp->loop) - c->queued_ns > load_queue_limit_ns())
                return true;
        int64_t late = atomic_load_explicit(&s->late_ns, memory_order_relaxed);
        return late > PATIENCE_NS && pool_is_crowded(s->pool, cls) && late > load_queue_limit_ns();
}

void net__turns_init(struct net_turns *t)
{
        for (unsigned i = 0; i < NET_PLACES; i++)
                list_init(&t->waits[i]);
}

unsigned char net__turn_place(const struct net_addr *a)
{
        return (unsigned char)(hash_xxh64(a->bytes, sizeof(a->bytes), 0) % NET_PLACES);
}

bool net__turn_waits(struct conn *c)
{
        struct net_turns *t = &c->lp->turns;
        uint64_t bit = UINT64_C(1) << c->place;
        if (c->who)
                return false;
        new_round(t, loop_now_ns(c->lp->loop));
        t->here |= bit;
        if (!c->queued)
                c->queued_ns = 0;
        if (LIKELY(!has_others(t, bit))) {
                t->went_ns[c->place] = t->round_ns;
                return false;
        }
        if (!((t->had | t->waiting) & bit) && !is_busy(c->lp, c->place)) {
                goes(t, c->place, t->round_ns);
                return false;
        }
        return true;
}

void net__turn_add(struct conn *c)
{
        struct net_turns *t = &c->lp->turns;
        if (list_empty(&c->again)) {
                list_append(&t->waits[c->place], &c->again);
                c->queued = true;
                c->queued_ns = loop_now_ns(c->lp->loop);
                t->queued[c->place]++;
        }
        t->waiting |= UINT64_C(1) << c->place;
}

void net__turn_drop(struct conn *c)
{
        struct net_turns *t = &c->lp->turns;
        list_remove(&c->again);
        t->queued[c->place] -= c->queued;
        c->queued = false;
        if (list_empty(&t->waits[c->place]))
                t->waiting &= ~(UINT64_C(1) << c->place);
}

/* Takes who goes on now out of one place: one connection, or without others all. False: it waits for workers. */
static bool take(struct net_loop *lp, unsigned place, struct list *ret)
{
        struct net_turns *t = &lp->turns;
        struct list *waits = &t->waits[place];
        uint64_t bit = UINT64_C(1) << place;
        bool others = has_others(t, bit);
        if (others && (t->had & bit || looks_first(t, place)))
                return true;
        if (others && !list_empty(waits) && is_busy(lp, place))
                return false;
        goes(t, place, t->round_ns);
        while (!list_empty(waits)) {
                struct conn *c = LIST_ENTRY(waits->next, struct conn, again);
                net__turn_drop(c);
                list_append(ret, &c->again);
                if (others)
                        break;
        }
        if (list_empty(waits))
                t->waiting &= ~bit;
        return true;
}

bool net__turns_take(struct net_loop *lp, struct list *ret)
{
        struct net_turns *t = &lp->turns;
        list_init(ret);
        new_round(t, loop_now_ns(lp->loop));
        uint64_t held = 0;
        for (uint64_t left = t->waiting; left != 0; left &= left - 1)
                if (!take(lp, (unsigned)__builtin_ctzll(left), ret))
                        held |= left & -left;
        if (held != 0 && t->patience.deadline_ns == 0)
                loop_timer_set(lp->loop, &t->patience, loop_now_ns(lp->loop) + PASS_NS);
        return (t->waiting & ~held) != 0;
}
