/* cluster/member/excluded.c: targets that send heartbeats, but that other targets cannot write to.
 *
 * A replicated write needs all of its targets, so a hanging disk or a partial network failure would
 * stop writes for good. The primary therefore ignores the heartbeats of a reported target for a while.
 * To the rules of leases that is a loss of messages, after which the node is declared down as usual.
 * A node that knows of its own fault withdraws in the same way: it sends no heartbeats. */
#define LOG_FOLDER "cluster"

#include "base/log.h"
#include "cluster/member/member.h"
#include "cluster/state/instance.h"
#include "cluster/unreachable.h"
#include "os/clock.h"

#define FIRST_NS (30 * NS_PER_SEC) /* doubled each time that the same node fails again soon */
#define LONGEST_NS (600 * NS_PER_SEC)
#define HUNG_NS (20 * NS_PER_SEC) /* as for a data disk */
#define TARGETS_MIN 3u /* two are left for writes */

bool cluster__is_excluded(struct many *m, const char *member)
{
        LOCK_SCOPE(&m->lease);
        return strcmp(m->excluded.member, member) == 0 && clock_mono_ns() < m->excluded.until_ns;
}

/* One target at a time, and only from a cluster that misses none: two that cannot reach each other
 * both report. */
static bool may_exclude(const struct snapshot *s)
{
        for (unsigned i = 0; i < s->member_count; i++)
                if (!s->members[i].up)
                        return false;
        return s->placement.n >= TARGETS_MIN;
}

/* Returns for how long, or 0 if a node is excluded already. */
static int64_t begin_exclusion(struct many *m, const char *member)
{
        int64_t now = clock_mono_ns();
        LOCK_SCOPE(&m->lease);
        if (now < m->excluded.until_ns)
                return 0;
        bool again = strcmp(m->excluded.member, member) == 0 && now - m->excluded.until_ns < LONGEST_NS;
        m->excluded.length_ns = again ? MIN(2 * m->excluded.length_ns, LONGEST_NS) : FIRST_NS;
        m->excluded.until_ns = now + m->excluded.length_ns;
        str_copy(m->excluded.member, sizeof(m->excluded.member), str_of(member));
        return m->excluded.length_ns;
}

struct err *cluster__exclude(struct many *m, const char *reporter, struct str target, bool *ret_self)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(m->c);
        const struct cluster_member *x = snapshot_member(s, target);
        if (x == NULL || !may_exclude(s))
                return err_new(ERR_CONFLICT, "another node is down, or too few targets would be left");
        *ret_self = strcmp(x->id, s->member_id) == 0;
        int64_t length_ns = *ret_self ? 0 : begin_exclusion(m, x->id);
        if (length_ns > 0)
                log_warn("node %s cannot write to target %s, which is taken out of service for %lld s: check its disks and its "
                         "network", reporter, x->target, (long long)(length_ns / NS_PER_SEC));
        return NULL;
}

void cluster__local_state_sample(struct many *m)
{
        int64_t since_ns = atomic_load(&m->storing_since_ns);
        if (since_ns != 0 && clock_mono_ns() - since_ns >= PROGRESS_SLOW_NS)
                backlog_sample(&m->state_backlog, m->state_disk);
}

bool cluster_state_hangs(struct cluster *c)
{
        int64_t since_ns = c->many != NULL ? atomic_load(&c->many->storing_since_ns) : 0;
        if (since_ns == 0)
                return false;
        since_ns = MAX(since_ns, atomic_load(&c->places.written_ns)); /* the task waits for other writers too */
        return clock_mono_ns() - MAX(since_ns, atomic_load(&c->many->state_backlog.write_ns)) > HUNG_NS;
}

const char *cluster_hung_state_directory(struct cluster *c)
{
        return cluster_state_hangs(c) ? c->many->state_path : NULL;
}

int64_t cluster_state_write_ns(struct cluster *c)
{
        int64_t x = c->places.took_ns[0], y = c->places.took_ns[1], z = c->places.took_ns[2];
        int64_t low = MIN(x, y), high = MAX(x, y);
        if (c->many == NULL) /* no failover depends on it */
                return 0;
        return z < low ? low : MIN(z, high);
}

bool cluster_keeps_state_in(struct cluster *c, const char *path)
{
        return c->many != NULL && strcmp(c->many->state_path, path) == 0;
}

bool cluster_log_is_lost(struct cluster *c)
{
        return c->many != NULL && atomic_load(&c->many->log_lost);
}

bool cluster_delays_epoch(struct cluster *c)
{
        return !cluster__gate_drained(&c->gate);
}
