/* cluster/member/clock.c: the logical clock, which orders versions: what the primary told last, and the monotonic clock since.
 * The primary's begins at the cluster's date (date.h), or at the ceiling in the state if that is later: no earlier primary has told
 * a later time. While it is ahead of the date it runs at half speed. No single machine's wall clock moves it. */
#include <stdlib.h>

#include "cluster/member/date.h"
#include "cluster/member/member.h"
#include "os/clock.h"

#define ADRIFT_NS (3 * NS_PER_SEC)

void cluster__clock_lead(struct many *m, int64_t ceiling_ns)
{
        LOCK_SCOPE(&m->clock);
        m->clock_version++;
        int64_t wall_ns = cluster__date_steady_ns();
        m->wall_ns = wall_ns;
        m->base_ns = MAX(wall_ns, ceiling_ns);
        m->base_mono_ns = clock_mono_ns();
        m->ceiling_ns = m->base_ns;
        m->clock_version++;
}

void cluster__clock_ceiling(struct many *m, int64_t ceiling_ns)
{
        LOCK_SCOPE(&m->clock);
        m->ceiling_ns = ceiling_ns;
}

void cluster__clock_follow(struct many *m, int64_t told_ns)
{
        LOCK_SCOPE(&m->clock);
        m->clock_version++;
        m->base_ns = told_ns;
        m->wall_ns = 0;
        m->base_mono_ns = clock_mono_ns();
        m->ceiling_ns = INT64_MAX;
        m->clock_version++;
}

/* False if the values have changed meanwhile. */
static bool try_now(struct many *m, int64_t *ret)
{
        unsigned version = m->clock_version;
        int64_t base = m->base_ns, wall = m->wall_ns, since = m->base_mono_ns, ceiling = m->ceiling_ns;
        int64_t passed = clock_mono_ns() - since;
        int64_t now = wall ? MAX(wall + passed, base + passed / 2) : base + passed;
        *ret = base ? MIN(now, ceiling) : 0;
        return version % 2 == 0 && version == m->clock_version;
}

/* Every write of an object asks, so the lock is taken only while the clock is being set. */
int64_t cluster__clock_now(struct many *m)
{
        int64_t now;
        if (try_now(m, &now))
                return now;
        LOCK_SCOPE(&m->clock);
        (void)try_now(m, &now);
        return now;
}

int64_t cluster__clock_steer(struct many *m)
{
        LOCK_SCOPE(&m->clock);
        int64_t date_ns = cluster__date_steady_ns(), mono_ns = clock_mono_ns(), now;
        (void)try_now(m, &now);
        if (date_ns == 0 || llabs(m->wall_ns + (mono_ns - m->base_mono_ns) - date_ns) < ADRIFT_NS)
                return MAX(now, date_ns);
        m->clock_version++;
        m->wall_ns = date_ns;
        m->base_ns = now;
        m->base_mono_ns = mono_ns;
        m->clock_version++;
        return MAX(now, date_ns);
}
