/* cluster/member/crash.c: see crash.h. */
#define LOG_FOLDER "cluster"
#include "cluster/member/crash.h"

#include "base/log.h"
#include "cluster/state/redundancy.h"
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
        if (c->state.feature_level >= FEATURE_LEVEL_7 && (self == NULL || self->crash != crash))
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

struct err *cluster__crash_record(struct state *s, uint64_t began, struct member *x,
                                  const struct member *self)
{
        if (self->crash == 0 || self->crash == x->crash)
                return NULL;
        x->crash = self->crash;
        if (!has_replicas(s))
                return NULL;
        log_info("node %s did not stop in order: its copies will be compared with the others",
                 x->m.id);
        /* The return of a target that is down begins an epoch anyway. */
        bool renews =
                s->epochs.current.epoch == began && cluster__epochs_owns(&s->epochs, x->m.target);
        struct err *e = renews ? cluster__redundancy_begin_epoch(s) : NULL;
        cluster__epochs_crashed(&s->epochs, x->m.target);
        return e;
}
