/* flow/repair/policy.c: see policy.h. */
#include "flow/repair/policy.h"

#include "cluster/rules/epochs.h"
#include "cluster/successor.h"
#include "flow/replica/holders.h"
#include "flow/replica/local.h"
#include "flow/work.h"
#include "os/clock.h"

static bool is_awaited(const struct snapshot *s, const struct cluster_member *m)
{
        return m != NULL && !m->up && snapshot_is_pending(s, str_of(m->target));
}

/* Whether the targets that are down share one failure domain, and have at most one copy or slice of any object. */
static bool is_one_failure(const struct snapshot *s, const struct bucket *b)
{
        const char *label = NULL;
        bool down[EPOCHS_TARGETS_MAX];
        for (const struct cluster_member *m = s->members; m < s->members + s->member_count; m++) {
                if (!is_awaited(s, m))
                        continue;
                if (m->label[0] == '\0' || (label != NULL && strcmp(label, m->label) != 0))
                        return false;
                label = m->label;
        }
        for (const struct placement *p = s->earlier; p < s->earlier + s->earlier_count; p++) {
                if (!placement_concerns(p, b->bid))
                        continue;
                for (unsigned k = 0; k < p->n; k++) {
                        const struct cluster_member *m = snapshot_member(s, str_of(p->ids[k]));
                        down[k] = m != NULL && !m->up && p->pending[k];
                }
                if (placement_spread_lost(p->domains, down, p->n, bucket_width(&b->props)) > 1)
                        return false;
        }
        return true;
}

const char *flow_domain_down(const struct snapshot *s)
{
        const struct cluster_member *end = s->members + s->member_count;
        for (const struct cluster_member *m = s->members; m < end; m++) {
                unsigned down = 0, up = 0;
                if (m->label[0] == '\0' || !is_awaited(s, m))
                        continue;
                for (const struct cluster_member *other = s->members; other < end; other++)
                        if (other->target[0] != '\0' && strcmp(other->label, m->label) == 0) {
                                down += !other->up;
                                up += other->up && !(other->target_flags &
                                                     (NODE_MAINTENANCE | NODE_DECOMMISSION));
                        }
                if (down > 1 && up == 0)
                        return m->label;
        }
        return NULL;
}

bool flow_repair_is_limited(struct node *n, const struct snapshot *s)
{
        struct store_usage usage;
        store_usage(n->store, &usage);
        return usage.pct_max >= config_int(s->config, "space.lowwm") && flow_domain_down(s) != NULL;
}

/* Whether the targets that are down may merely be slower to start than this one. */
static bool may_be_starting(struct node *n, int64_t last_down_ns, int64_t delay_ns)
{
        int64_t running_ns = atomic_load(&n->work->running_ns);
        return clock_mono_ns() - n->work->started_ns <= delay_ns &&
               (running_ns == 0 || last_down_ns <= running_ns);
}

/* A second failure ends the delay, except while the whole cluster may still be starting. */
int64_t flow_repair_begins_in(struct node *n, const struct snapshot *s, const struct bucket *b)
{
        int64_t delay = config_int(s->config, "redundancy.repair_delay"), first_down = INT64_MAX,
                last_down = 0;
        unsigned down = 0;
        if (s->placement.n < bucket_copies(&b->props) || snapshot_bucket_is_settled(s, b->bid))
                return 0; /* no target could take a further copy, or none is missing */
        if (b->props.ec.enabled || snapshot_bucket_is_converting(s, b))
                return 0; /* AIStore's clients expect no delay, and a conversion must not wait for one */
        if (s->earlier_count >= CLUSTER_EARLIER_MAX / 2)
                return 0; /* no rebalance ends during the delay, and further changes would soon have to wait for one */
        for (unsigned i = 0; i < s->earlier_count; i++)
                for (unsigned k = 0; k < s->earlier[i].n; k++)
                        if (s->earlier[i].pending[k] &&
                            snapshot_member(s, str_of(s->earlier[i].ids[k])) == NULL)
                                return 0; /* a target was declared lost */
        for (unsigned i = 0; i < s->member_count; i++) {
                const struct cluster_member *m = &s->members[i];
                if (is_awaited(s, m)) {
                        if (snapshot_successor(s, m) != NULL)
                                return 0; /* it was started again with empty disks */
                        down++;
                        first_down = MIN(first_down, m->down_ns);
                        last_down = MAX(last_down, m->down_ns);
                }
        }
        if (down == 0 ||
            (down > 1 && !may_be_starting(n, last_down, delay) && !is_one_failure(s, b)))
                return 0;
        return MAX(first_down + delay - cluster_time_ns(n->cluster), (int64_t)0);
}

const struct bucket *flow_repair_stuck_in(struct node *n, const struct snapshot *s)
{
        bool current = atomic_load(&n->work->stuck_epoch) == s->placement.epoch;
        return current ? snapshot_bucket_by_id(s, atomic_load(&n->work->stuck_bid)) : NULL;
}

bool flow_awaits_replicas(struct node *n, const struct snapshot *s)
{
        for (size_t i = 0; i < s->bucket_count && n->store != NULL && flow__is_doubtful(n); i++)
                if (flow__is_replicated(s, snapshot_bucket_at(s, i)))
                        return true;
        return false;
}
