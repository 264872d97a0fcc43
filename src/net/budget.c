/* net/budget.c: see budget.h.
 *
 * Slow clients are admitted freely up to half of the budget. Beyond that, an address may hold only as much as then stays
 * free below seven eighths. So the first address that stalls gets a half, the second 3/16, the third 3/32, and the last
 * eighth is left for requests that end by themselves. */
#include "net/budget.h"

#include "base/hash.h"
#include "os/limit.h"

static unsigned client_of(struct str address)
{
        return (unsigned)(hash_xxh3(address.p ? address.p : "", address.n) % HTTP_BUDGET_CLIENTS);
}

/* Repeating a request does not help if it needs more than the whole budget. */
static struct err *check_could_fit(const struct http_charge *c, size_t n, size_t max)
{
        if (n <= max && c->used <= max - n)
                return NULL;
        return err_new(ERR_TOO_LARGE,
                       "the request needs %zu bytes of memory, more than the limit for all "
                       "requests (%zu; see orlopd --memory)",
                       c->used + n, max);
}

struct err *http_budget_take(struct http_budget *b, struct http_charge *c, size_t n)
{
        size_t max = atomic_load_explicit(&b->max, memory_order_relaxed);
        if (max == 0 || n == 0)
                return NULL;
        TRY(check_could_fit(c, n, max));
        size_t before = atomic_fetch_add_explicit(&b->used, n, memory_order_relaxed);
        if (before + n > max) {
                atomic_fetch_sub_explicit(&b->used, n, memory_order_relaxed);
                limit_reached(LIMIT_MEMORY);
                return err_new(ERR_OVERLOAD,
                               "requests in progress hold too much memory (%zu of %zu bytes), "
                               "cannot take %zu more",
                               before, max, n);
        }
        ASSERT(!c->budget || c->budget == b);
        c->budget = b;
        c->used += n;
        return NULL;
}

static struct err *hold(struct http_budget *b, struct http_charge *c, struct str address, size_t n,
                        unsigned free_eighths)
{
        size_t max = atomic_load_explicit(&b->max, memory_order_relaxed);
        if (max == 0 || n == 0)
                return NULL;
        TRY(check_could_fit(c, n, max));
        unsigned client = c->held > 0 ? c->client : client_of(address);
        size_t used = atomic_load_explicit(&b->used, memory_order_relaxed),
               own = atomic_load_explicit(&b->held_by[client], memory_order_relaxed);
        size_t added = c->used - c->held + n; /* what it has taken before now stays as long */
        bool fits =
                used + n <= max / 8 * free_eighths ||
                (address.n == 0 ? used + n <= max / 4 * 3 : used + n + own + added <= max / 8 * 7);
        bool is_alone =
                own == c->held && c->used + n > max / 8 * 3; /* it would fit in no other case */
        if (!fits && !is_alone) {
                limit_reached(LIMIT_MEMORY);
                return err_new(ERR_OVERLOAD,
                               "requests of slow clients hold too much memory (%zu of %zu bytes, "
                               "%zu for this client), cannot take %zu more",
                               used, max, own, n);
        }
        TRY(http_budget_take(b, c, n));
        atomic_fetch_add_explicit(&b->held, added, memory_order_relaxed);
        atomic_fetch_add_explicit(&b->held_by[client], added, memory_order_relaxed);
        c->client = client;
        c->held += added;
        ASSERT(c->held == c->used);
        return NULL;
}

struct err *http_budget_hold(struct http_budget *b, struct http_charge *c, struct str address,
                             size_t n)
{
        return hold(b, c, address, n, 4);
}

struct err *http_budget_hold_message(struct http_budget *b, struct http_charge *c,
                                     struct str address, size_t n)
{
        return hold(b, c, address, n, 5);
}

bool http_budget_is_modest(struct http_budget *b, struct str address)
{
        return atomic_load_explicit(&b->held_by[client_of(address)], memory_order_relaxed) <=
               atomic_load_explicit(&b->held, memory_order_relaxed) / 8;
}

void http_budget_release(struct http_charge *c)
{
        struct http_budget *b = c->budget;
        if (!b)
                return;
        atomic_fetch_sub_explicit(&b->used, c->used, memory_order_relaxed);
        if (c->held > 0) {
                atomic_fetch_sub_explicit(&b->held, c->held, memory_order_relaxed);
                atomic_fetch_sub_explicit(&b->held_by[c->client], c->held, memory_order_relaxed);
        }
        *c = (struct http_charge){ .budget = NULL };
}
