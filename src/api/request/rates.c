/* api/request/rates.c: see rates.h. */
#include "api/request/rates.h"

#include <stdlib.h>

void rate_refill(struct rate_tokens *t, double per_s, double burst, int64_t now_ns)
{
        if (t->last_ns == 0)
                t->left = burst;
        else
                t->left = MIN(t->left + (double)(now_ns - t->last_ns) / 1e9 * per_s, burst);
        t->last_ns = now_ns;
}

bool rate_take(struct rate_tokens *t, double per_s, double burst, int64_t now_ns)
{
        rate_refill(t, per_s, burst, now_ns);
        if (t->left < 1)
                return false;
        t->left -= 1;
        return true;
}

double rate_give(struct rate_tokens *t, double per_s, double burst, double wanted, int64_t now_ns)
{
        rate_refill(t, per_s, burst, now_ns);
        double gives = MAX(MIN(t->left / 2, wanted), 0.0);
        t->left -= gives;
        return gives;
}

struct err *rates_new(struct rates **ret)
{
        struct rates *r = calloc(1, sizeof(*r));

        if (!r)
                return err_static(ERR_NO_MEMORY);
        mutex_init(&r->lock, "rates", RANK_LEAF);
        *ret = r;
        return NULL;
}

void rates_free(struct rates *r)
{
        if (!r)
                return;
        mutex_fini(&r->lock);
        free(r);
}

struct rate_slot *rates_slot_locked(struct rates *r, uint64_t key)
{
        struct rate_slot *slot = &r->slots[key % RATE_SLOTS];
        if (slot->key != key)
                *slot = (struct rate_slot){ .key = key };
        return slot;
}

void rates_charge(struct rates *r, const uint64_t *of, unsigned n, uint64_t bytes)
{
        LOCK_SCOPE(&r->lock);
        for (unsigned i = 0; i < n; i++)
                rates_slot_locked(r, of[i])->tokens.left -= (double)bytes;
}

uint64_t rates_refused(const struct rates *r)
{
        return atomic_load_explicit(&r->refused, memory_order_relaxed);
}
