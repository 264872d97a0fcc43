/* cluster/rules/batches.c: see batches.h. */
#include "cluster/rules/batches.h"

#include <stdlib.h>
#include <string.h>

#include "os/clock.h"

#define MANY 4u /* fewer failures than this are handled as they come */
#define OVERDUE_NS NS_PER_SEC /* a member that is silent for so long has missed a heartbeat */
#define GATHER_DOWN_NS (LEASE_DOWN_NS - OVERDUE_NS)
#define GATHER_BACK_NS NS_PER_SEC
#define PACE_DOWN_NS (NS_PER_SEC / 4)
#define PACE_BACK_NS NS_PER_SEC
#define BACKOFF_NS (10 * NS_PER_SEC)
#define REPORT_EACH_NS (10 * NS_PER_MS)

void cluster__batch_fini(struct batch *b)
{
        free(b->ids);
        *b = (struct batch){ .n = 0 };
}

void cluster__agenda_fini(struct agenda *a)
{
        cluster__batch_fini(&a->clean);
        cluster__batch_fini(&a->down);
        cluster__batch_fini(&a->back);
}

static struct err *add(struct batch *b, const struct leases *l, const char *id)
{
        if (!b->ids)
                b->ids = calloc(l->n, sizeof(*b->ids));
        if (!b->ids)
                return err_static(ERR_NO_MEMORY);
        str_copy(b->ids[b->n++], sizeof(*b->ids), str_of(id));
        return NULL;
}

/* For how long there have been such events. */
static int64_t gathered_ns(int64_t *since_ns, bool any, int64_t now_ns)
{
        *since_ns = !any ? 0 : *since_ns ? *since_ns : now_ns;
        return any ? now_ns - *since_ns : 0;
}

static bool is_heard(const struct leases *l, const struct lease_entry *x, int64_t now_ns)
{
        return cluster__leases_heard(l, x->id, now_ns, NS_PER_SEC);
}

static unsigned absent(const struct leases *l, int64_t now_ns)
{
        unsigned n = 0;
        for (unsigned i = 0; i < l->n; i++)
                n += !l->list[i].up && !is_heard(l, &l->list[i], now_ns);
        return n;
}

/* While many nodes fail or return one after another, each epoch lasts a step longer than the one before. The number of
 * epochs then grows with the square root of the time that the nodes take, whatever their number. */
static bool is_too_soon(const struct batches *b, const struct leases *l, const struct epochs *e, int64_t now_ns, int64_t step_ns)
{
        unsigned n = MIN(e->earlier_count, absent(l, now_ns));
        return n > MANY && now_ns - b->epoch_ns < (n - MANY) * step_ns;
}

/* Whether many members have shut down or are overdue, and there may soon be more to declare down. */
static bool many_are_failing(const struct leases *l, int64_t now_ns)
{
        unsigned n = 0;
        bool more = false;
        for (unsigned i = 0; i < l->n; i++) {
                const struct lease_entry *x = &l->list[i];
                int64_t silence = now_ns - x->heard_ns;
                bool fails = x->up && (x->gone || silence > OVERDUE_NS);
                n += fails;
                more |= fails && silence <= LEASE_DOWN_NS;
        }
        return more && n >= MANY;
}

/* Nodes that fail at the same instant sent their last heartbeats at different times. Waiting for the later ones costs
 * little, because no epoch opens before they have confirmed it or are down. */
static struct err *choose_down(struct batches *b, struct leases *l, const struct epochs *e, int64_t now_ns, const char *self,
                               struct batch *ret)
{
        bool any = cluster__leases_dead(l, now_ns, self, 0) != NULL, new_epoch = false;
        int64_t waited = gathered_ns(&b->down_ns, any, now_ns);
        if (!any || is_too_soon(b, l, e, now_ns, PACE_DOWN_NS))
                return NULL;
        if (waited < GATHER_DOWN_NS && many_are_failing(l, now_ns))
                return NULL;
        for (unsigned i = 0; i < l->n; i++)
                new_epoch |= cluster__leases_is_dead(l, &l->list[i], now_ns, self) && cluster__epochs_owns(e, l->list[i].target);
        /* That epoch would wait for every target that has shut down. */
        for (unsigned i = 0; new_epoch && i < l->n; i++)
                l->list[i].waited |= l->list[i].gone && cluster__epochs_owns(e, l->list[i].target);
        for (unsigned i = 0; i < l->n; i++)
                if (cluster__leases_is_dead(l, &l->list[i], now_ns, self))
                        TRY(add(ret, l, l->list[i].id));
        b->down_ns = 0;
        return NULL;
}

/* The rebalance that a return waits for may itself need the returning target, so the wait ends. It doubles with every
 * further failure and return, so a node that keeps crashing takes days to use up the room for other failures. */
static bool may_return(const struct batches *b, const struct epochs *e, int64_t now_ns)
{
        return cluster__epochs_admit_return(e) ||
               (e->earlier_count < EPOCHS_EARLIER_HARD &&
                now_ns - b->epoch_ns >= BACKOFF_NS << ((e->earlier_count - CLUSTER_EARLIER_MAX) / 2));
}

static struct err *choose_back(struct batches *b, const struct leases *l, const struct epochs *e, int64_t now_ns,
                               const char *except, bool refused, struct batch *ret)
{
        /* Before its keys' epoch could open, a target that comes back would only take them from who serves them. */
        bool early = l->spares && !cluster__leases_calm(l, now_ns);
        for (unsigned targets = 0; !early && targets < 2; targets++) {
                if (targets && refused && (ret->n > 0 || now_ns < b->retry_ns))
                        break; /* proxies need no epoch, and must not be refused with the targets */
                for (unsigned i = 0; i < l->n; i++) {
                        const struct lease_entry *x = &l->list[i];
                        if (!x->up && (x->target[0] != '\0') == targets && strcmp(x->id, except) != 0 && is_heard(l, x, now_ns))
                                TRY(add(ret, l, x->id));
                }
        }
        int64_t waited = gathered_ns(&b->back_ns, ret->n > 0, now_ns);
        if (ret->n > 0 && ((waited < GATHER_BACK_NS && absent(l, now_ns) >= MANY) || is_too_soon(b, l, e, now_ns, PACE_BACK_NS)))
                cluster__batch_fini(ret);
        else
                b->back_ns = 0;
        if (ret->n > 0 && refused)
                b->retry_ns = now_ns + BACKOFF_NS;
        return NULL;
}

int64_t cluster__batch_report_wait_ns(unsigned members)
{
        return members * REPORT_EACH_NS;
}

/* epoch_ends: the reports would be outdated afterwards. */
static struct err *choose_clean(struct batches *b, const struct leases *l, const struct epochs *e, int64_t now_ns, bool epoch_ends,
                                struct batch *ret)
{
        bool all = true;
        for (unsigned i = 0; i < l->n; i++) {
                const struct lease_entry *x = &l->list[i];
                if (x->clean == e->current.epoch && cluster__epochs_pending(e, x->target))
                        TRY(add(ret, l, x->id));
                else if (all && x->up)
                        all = !cluster__epochs_pending(e, x->target);
        }
        if (gathered_ns(&b->clean_ns, ret->n > 0, now_ns) < cluster__batch_report_wait_ns(l->n) && !all && !epoch_ends)
                cluster__batch_fini(ret);
        else
                b->clean_ns = 0;
        return NULL;
}

struct err *cluster__agenda(struct batches *b, struct leases *l, const struct epochs *e, int64_t now_ns, const char *self,
                            bool leaving, struct agenda *ret)
{
        struct agenda a = { .epoch = e->current.epoch };
        if (b->epoch != a.epoch) {
                b->epoch = a.epoch;
                b->epoch_ns = now_ns;
        }
        a.back_forced = may_return(b, e, now_ns);
        struct err *err = choose_down(b, l, e, now_ns, self, &a.down);
        if (!err)
                err = choose_back(b, l, e, now_ns, leaving ? self : "", !a.back_forced, &a.back);
        /* Returns may be refused again and again, until these very reports have completed a rebalance. */
        bool epoch_ends = a.down.n > 0 || (a.back.n > 0 && a.back_forced);
        if (!err)
                err = choose_clean(b, l, e, now_ns, epoch_ends, &a.clean);
        if (err) {
                cluster__agenda_fini(&a);
                return err;
        }
        for (unsigned i = 0; i < a.down.n; i++)
                cluster__leases_condemn(l, a.down.ids[i]);
        *ret = a;
        return NULL;
}
