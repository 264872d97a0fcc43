/* cluster/member/start.c: starts the threads of a member, and waits for its first lease. */
#include "cluster/member/member.h"
#include "os/clock.h"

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
        while (!cluster_has_lease(c, clock_mono_ns()) && clock_mono_ns() < deadline_mono_ns) {
                LOCK_SCOPE(&c->wait);
                (void)cond_wait_until(&c->news, &c->wait,
                                      MIN(deadline_mono_ns, clock_mono_ns() + NS_PER_SEC / 10));
        }
        return NULL;
}
