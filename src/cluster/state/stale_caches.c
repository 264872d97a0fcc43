/* cluster/state/stale_caches.c: see stale_caches.h. */
#define LOG_FOLDER "cluster"
#include "cluster/state/stale_caches.h"

#include "base/log.h"
#include "meta/evictable.h"
#include "meta/validation.h"

/* Age 0 is the current placement. */
static const struct epoch_set *placement_of_age(const struct state *s, unsigned age)
{
        return age == 0 ? &s->epochs.current : &s->epochs.earlier[age - 1];
}

static bool is_member(struct state *s, const struct epoch_target *t)
{
        return cluster__state_member_of(s, str_of(t->id)) != NULL;
}

/* Whether the target may have had the last record of a change of this placement. A replicated change is on two targets at
 * least. The lost disks of other targets are not known here, so any lost disk counts. */
static bool may_lose_change(struct state *s, const struct bucket *b, unsigned age,
                            const char *target, enum loss_kind kind)
{
        const struct epoch_set *p = placement_of_age(s, age);
        bool holds = false,
             last = kind != LOSS_OF_TARGET || p->n == 1 || bucket_copies_at(b, p->epoch) == 1;
        for (const struct epoch_target *t = p->targets; t < p->targets + p->n; t++) {
                holds |= strcmp(t->id, target) == 0 && (age == 0 || t->pending);
                last = last || !is_member(s, t);
        }
        return holds && last;
}

/* Whether another target may still have copies from before this placement. */
static bool has_older_copies(struct state *s, const struct bucket *b, unsigned age,
                             const char *target)
{
        for (; age < s->epochs.earlier_count; age++) {
                const struct epoch_set *p = placement_of_age(s, age + 1);
                uint64_t until_bid = placement_of_age(s, age)->first_bid;
                if (until_bid != 0 && (b->bid & ~BID_AIS) >= until_bid)
                        return false;
                for (const struct epoch_target *t = p->targets; t < p->targets + p->n; t++)
                        if (t->pending && strcmp(t->id, target) != 0 && is_member(s, t))
                                return true;
        }
        return false;
}

/* A target that restarts before it is declared down has never left the current placement. */
static bool has_just_returned(const struct epochs *e, const char *target)
{
        if (!cluster__epochs_pending(e, target))
                return false;
        for (unsigned i = 0; i < e->earlier[0].n; i++)
                if (strcmp(e->earlier[0].targets[i].id, target) == 0)
                        return false;
        return true;
}

static bool may_be_stale(struct state *s, const struct bucket *b, const char *target,
                         enum loss_kind kind)
{
        bool returned = kind == LOSS_OF_DISK_BEFORE_START && has_just_returned(&s->epochs, target);
        for (unsigned age = returned ? 1 : 0; age < s->epochs.earlier_count; age++)
                if (may_lose_change(s, b, age, target, kind) && has_older_copies(s, b, age, target))
                        return true;
        return false;
}

struct err *cluster__validate_caches_after(struct state *s, const char *target, enum loss_kind kind)
{
        char text[192];
        for (size_t i = 0; i < s->buckets.n; i++) {
                const struct bucket *b = cluster__buckets_at(&s->buckets, i);
                if (!bucket_is_cache(b) || bucket_validates_reads(&b->props) ||
                    !may_be_stale(s, b, target, kind))
                        continue;
                struct bucket changed = *b;
                changed.props.versioning.synchronize = true;
                TRY(cluster__buckets_put(&s->buckets, &changed));
                s->bmd_version++;
                log_warn("target %s has lost data during a rebalance, so the cache of %s may have "
                         "stale objects: "
                         "setting versioning.synchronize=true, which checks every read against the "
                         "cloud",
                         target, bck_text(&changed.bck, text));
        }
        return NULL;
}
