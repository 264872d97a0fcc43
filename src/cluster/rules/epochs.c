/* cluster/rules/epochs.c: see epochs.h. Every function leaves *e valid, also when it fails. */
#include "cluster/rules/epochs.h"

#include <stdlib.h>
#include <string.h>

static void set_fini(struct epoch_set *s)
{
        free(s->targets);
        *s = (struct epoch_set){ .epoch = 0 };
}

static struct err *set_clone(const struct epoch_set *s, struct epoch_set *ret)
{
        struct epoch_target *t = calloc((size_t)s->n + 1, sizeof(*t));
        if (!t)
                return err_static(ERR_NO_MEMORY);
        if (s->n)
                memcpy(t, s->targets, s->n * sizeof(*t));
        *ret = (struct epoch_set){ s->epoch, s->first_bid, s->n, t, s->renewals };
        return NULL;
}

static struct err *set_new(uint64_t epoch, const char *const *ids, unsigned n, const unsigned *domains, const uint32_t *weights, struct epoch_set *ret)
{
        if (n > EPOCHS_TARGETS_MAX)
                return err_new(ERR_INVALID, "%u targets, at most %d", n, EPOCHS_TARGETS_MAX);
        struct epoch_target *t = calloc((size_t)n + 1, sizeof(*t));
        if (!t)
                return err_static(ERR_NO_MEMORY);
        for (unsigned i = 0; i < n; i++) {
                ASSERT(i == 0 || strcmp(ids[i - 1], ids[i]) < 0);
                str_copy(t[i].id, sizeof(t[i].id), str_of(ids[i]));
                t[i].domain = domains ? domains[i] : i;
                t[i].weight = weights ? weights[i] : 0;
        }
        *ret = (struct epoch_set){ .epoch = epoch, .n = n, .targets = t };
        return NULL;
}

static int target_cmp(const void *id, const void *target)
{
        return strcmp(id, ((const struct epoch_target *)target)->id);
}

static struct epoch_target *set_find(const struct epoch_set *s, const char *id)
{
        return s->n ? bsearch(id, s->targets, s->n, sizeof(*s->targets), target_cmp) : NULL;
}

static bool set_is(const struct epoch_set *s, const char *const *ids, unsigned n, const unsigned *domains, const uint32_t *weights)
{
        if (s->n != n)
                return false;
        for (unsigned i = 0; i < n; i++)
                if (strcmp(s->targets[i].id, ids[i]) != 0 || s->targets[i].domain != (domains ? domains[i] : i) ||
                    s->targets[i].weight != (weights ? weights[i] : 0))
                        return false;
        return true;
}

struct err *cluster__epochs_clone(const struct epochs *e, struct epochs *ret)
{
        struct epochs to = { .earlier_count = 0 };
        struct err *err = set_clone(&e->current, &to.current);
        for (unsigned i = 0; !err && i < e->earlier_count; i++) {
                err = set_clone(&e->earlier[i], &to.earlier[i]);
                if (!err)
                        to.earlier_count++;
        }
        if (err) {
                cluster__epochs_fini(&to);
                return err;
        }
        *ret = to;
        return NULL;
}

void cluster__epochs_fini(struct epochs *e)
{
        set_fini(&e->current);
        for (unsigned i = 0; i < e->earlier_count; i++)
                set_fini(&e->earlier[i]);
        e->earlier_count = 0;
}

struct err *cluster__epochs_first(struct epochs *e, const char *const *ids, unsigned n)
{
        return set_new(1, ids, n, NULL, NULL, &e->current);
}

/* Placements that nobody is pending for are settled. */
static void drop_settled(struct epochs *e)
{
        unsigned kept = 0;
        for (unsigned i = 0; i < e->earlier_count; i++) {
                bool waits = false;
                for (unsigned k = 0; !waits && k < e->earlier[i].n; k++)
                        waits = e->earlier[i].targets[k].pending;
                if (waits)
                        e->earlier[kept++] = e->earlier[i];
                else
                        set_fini(&e->earlier[i]);
        }
        e->earlier_count = kept;
}

/* Makes `next` (taken) the current placement. */
static struct err *advance(struct epochs *e, struct epoch_set next, bool forced)
{
        /* One room more than is allowed when asked for: what follows by force must not run into the limit at once. */
        if (e->earlier_count >= (forced ? EPOCHS_EARLIER_HARD : CLUSTER_EARLIER_MAX)) {
                set_fini(&next);
                return err_new(ERR_CONFLICT, "the rebalance of %u earlier membership changes is not complete: wait for it to finish",
                               e->earlier_count);
        }
        if (e->current.n) {
                memmove(e->earlier + 1, e->earlier, e->earlier_count * sizeof(e->earlier[0]));
                e->earlier[0] = e->current;
                for (unsigned i = 0; i < e->current.n; i++)
                        e->earlier[0].targets[i].pending = true;
                e->earlier_count++;
        } else {
                set_fini(&e->current);
        }
        e->current = next;
        return NULL;
}

struct err *cluster__epochs_change(struct epochs *e, const char *const *ids, unsigned n, const unsigned *domains, const uint32_t *weights, bool forced,
                                   bool *ret_changed)
{
        *ret_changed = false;
        if (set_is(&e->current, ids, n, domains, weights))
                return NULL;
        struct epoch_set next;
        TRY(set_new(e->current.epoch + 1, ids, n, domains, weights, &next));
        TRY(advance(e, next, forced));
        *ret_changed = true;
        return NULL;
}

static struct err *renew(struct epochs *e, bool forced)
{
        struct epoch_set next;
        TRY(set_clone(&e->current, &next));
        next.epoch++;
        next.renewals++;
        return advance(e, next, forced);
}

struct err *cluster__epochs_renew(struct epochs *e)
{
        return renew(e, false);
}

struct err *cluster__epochs_renew_forced(struct epochs *e)
{
        return renew(e, true);
}

bool cluster__epochs_strike(struct epochs *e, const char *target)
{
        bool changed = false;
        for (unsigned i = 0; i < e->earlier_count; i++) {
                struct epoch_target *t = set_find(&e->earlier[i], target);
                changed |= t && t->pending;
                if (t)
                        t->pending = false;
        }
        drop_settled(e);
        return changed;
}

struct err *cluster__epochs_clean(struct epochs *e, const char *target, uint64_t epoch, bool *ret_changed)
{
        if (epoch != e->current.epoch)
                return err_new(ERR_CONFLICT, "epoch %llu is outdated; the current epoch is %llu", (unsigned long long)epoch,
                               (unsigned long long)e->current.epoch);
        *ret_changed = cluster__epochs_strike(e, target);
        return NULL;
}

void cluster__epochs_crashed(struct epochs *e, const char *target)
{
        for (unsigned i = 0; i < e->earlier_count; i++) {
                struct epoch_target *t = set_find(&e->earlier[i], target);
                if (t && t->pending)
                        t->crashed = true;
        }
}

void cluster__epochs_depart(struct epochs *e, const char *target)
{
        for (unsigned i = 0; i < e->earlier_count; i++) {
                struct epoch_target *t = set_find(&e->earlier[i], target);
                if (t)
                        t->departed = !t->pending;
        }
}

bool cluster__epochs_pending(const struct epochs *e, const char *target)
{
        for (unsigned i = 0; i < e->earlier_count; i++) {
                const struct epoch_target *t = set_find(&e->earlier[i], target);
                if (t && t->pending)
                        return true;
        }
        return false;
}

bool cluster__epochs_owns(const struct epochs *e, const char *target)
{
        return set_find(&e->current, target) != NULL;
}

bool cluster__epochs_admit_return(const struct epochs *e)
{
        unsigned moving = 0;
        if (e->earlier_count < CLUSTER_EARLIER_MAX)
                return true;
        for (unsigned i = 0; i < e->earlier_count; i++) {
                const struct epoch_set *s = &e->earlier[i];
                bool stuck = false;
                for (unsigned k = 0; !stuck && k < s->n; k++)
                        stuck = s->targets[k].pending && !cluster__epochs_owns(e, s->targets[k].id);
                moving += !stuck;
        }
        return moving < CLUSTER_EARLIER_MAX / 2 && e->earlier_count < EPOCHS_EARLIER_HARD;
}

bool cluster__epochs_must_confirm(const struct epochs *e, const char *target)
{
        for (unsigned i = 0; i < e->earlier_count; i++)
                if (set_find(&e->earlier[i], target))
                        return true;
        return false;
}
