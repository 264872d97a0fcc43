/* cluster/member/crash.c: see crash.h. */
#define LOG_FOLDER "cluster"
#include "cluster/member/crash.h"

#include "base/log.h"
#include "cluster/state/redundancy.h"
#include "os/clock.h"
#include "os/date.h"
#include "os/random.h"

void cluster_note_crash(struct cluster *c)
{
        if (c->many != NULL)
                atomic_store(&c->many->crash, random_u64() | 1);
}

bool cluster_has_unrecorded_crash(struct cluster *c)
{
        return c->many != NULL && atomic_load(&c->many->crash) != 0;
}

bool cluster__crash_is_recorded(struct cluster *c)
{
        uint64_t crash = atomic_load(&c->many->crash);
        if (crash == 0)
                return true;
        LOCK_SCOPE(&c->publish);
        const struct member *self = cluster__state_member(&c->state, str_of(c->id.member));
        if (self == NULL || self->crash != crash)
                return false;
        atomic_store(&c->many->crash, 0);
        return true;
}

static bool has_replicas(const struct state *s)
{
        if (s->epochs.current.n <= 1 && s->epochs.earlier_count == 0)
                return false;
        for (size_t i = 0; i < s->buckets.n; i++)
                if (cluster__buckets_at(&s->buckets, i)->props.redundancy > 1)
                        return true;
        return false;
}

/* With too many unsettled placements, the target is declared down instead. It then returns at the
 * pace that keeps a crash loop from using up the remaining placements (rules/batches.c). */
static struct err *end_epoch(struct state *s, struct member *x)
{
        if (s->epochs.earlier_count < CLUSTER_EARLIER_MAX)
                return cluster__redundancy_begin_epoch(s);
        if (s->epochs.earlier_count >= EPOCHS_EARLIER_HARD - 1) /* the last one is for a return */
                return err_new(ERR_CONFLICT,
                               "the rebalance of %u earlier membership changes is not complete: "
                               "declare this node lost (orlop cluster remove --lost)",
                               s->epochs.earlier_count);
        x->m.up = false;
        struct err *e = cluster__state_place(s, true);
        if (e != NULL)
                x->m.up = true;
        else
                x->m.down_ns = date_now_ns();
        return e;
}

struct err *cluster__crash_record(struct state *s, uint64_t began, struct member *x,
                                  const struct member *self)
{
        if (self->crash == 0 || self->crash == x->crash)
                return NULL;
        if (has_replicas(s)) {
                /* The return of a target that is down begins an epoch anyway. */
                if (s->epochs.current.epoch == began &&
                    cluster__epochs_owns(&s->epochs, x->m.target))
                        TRY(end_epoch(s, x));
                cluster__epochs_crashed(&s->epochs, x->m.target);
                log_info("node %s did not stop in order: its copies will be compared with the "
                         "others",
                         x->m.id);
        }
        x->crash = self->crash;
        return NULL;
}
