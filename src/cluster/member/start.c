/* cluster/member/start.c: starts the threads of a member, and waits for its first lease. */
#include "cluster/member/member.h"
#include "cluster/state/migration.h"
#include "os/clock.h"

void cluster_await_lease(struct cluster *c, int64_t deadline_mono_ns)
{
        while (!cluster_has_lease(c, clock_mono_ns()) && clock_mono_ns() < deadline_mono_ns) {
                LOCK_SCOPE(&c->wait);
                (void)cond_wait_until(&c->news, &c->wait,
                                      MIN(deadline_mono_ns, clock_mono_ns() + NS_PER_SEC / 10));
        }
}

struct err *cluster_start(struct cluster *c, int64_t deadline_mono_ns)
{
        struct many *m = c->many;
        if (!m)
                return NULL;
        TRY(cluster__local_state_start(m));
        TRY(cluster__beats_start(m));
        TRY(cluster__watch_start(m));
        if (m->engine)
                TRY(cluster__duties_start(m));
        if (c->id.proxy[0] != '\0')
                TRY(cluster__compare_start(m));
        cluster_await_lease(c, deadline_mono_ns);
        return NULL;
}

/* A primary of this release responds only after its migration. */
struct err *cluster_migration_poll(struct cluster *c, bool *ret_done)
{
        *ret_done = !cluster__needs_migration(c);
        if (*ret_done)
                return NULL;
        ASSERT(c->many != NULL);
        TRY(cluster__migration_check(c->many));
        AUTO_ERR struct err *no_primary = cluster_sync(c, clock_mono_ns() + NS_PER_SEC);
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(c);
        *ret_done = !snapshot_needs_migration(s);
        if (no_primary == NULL && !*ret_done)
                return cluster__migration_refusal(c, s->primary->member);
        if (!*ret_done)
                clock_sleep_ns(NS_PER_SEC / 10);
        return NULL;
}
