/* cluster/member/migrate.c: keeps the migration of an older store (cluster/migration.h) away from running nodes of
 * earlier releases. They could not follow it, and this release cannot serve beside them. */
#include "cluster/member/member.h"
#include "cluster/state/migration.h"
#include "os/clock.h"

#define LISTEN_NS                                                                                  \
        (2 *                                                                                       \
         NS_PER_SEC) /* a node without a lease sends ten heartbeats a second, to each proxy in turn */
#define POLL_NS (NS_PER_SEC / 10)

struct err *cluster__migration_refusal(const char *member)
{
        return err_new(ERR_FORMAT,
                       "node %s runs an earlier release, and a rolling upgrade requires feature "
                       "level %d; nothing was changed. Either run release 0.7.0 on all nodes, "
                       "including this one, and run \"orlop cluster upgrade finish\" first, or "
                       "stop all nodes, install this release on each, and start them",
                       member, FEATURE_LEVEL_OLDEST);
}

void cluster__migration_hear(struct many *m, const char *member)
{
        LOCK_SCOPE(&m->lease);
        str_copy(m->earlier_peer.id, sizeof(m->earlier_peer.id), str_of(member));
        m->earlier_peer.heard_ns = clock_mono_ns();
}

struct err *cluster__migration_listen(struct many *m, unsigned members)
{
        int64_t began = clock_mono_ns();
        while (members > 1 && clock_mono_ns() < began + LISTEN_NS && !atomic_load(&m->c->ending))
                clock_sleep_ns(POLL_NS);
        if (atomic_load(&m->c->ending))
                return err_new(ERR_CANCELLED, "this node is stopping");
        LOCK_SCOPE(&m->lease);
        m->earlier_peer.refused |= m->earlier_peer.heard_ns >= began;
        return m->earlier_peer.refused ? cluster__migration_refusal(m->earlier_peer.id) : NULL;
}

struct err *cluster__migration_check(struct many *m)
{
        LOCK_SCOPE(&m->lease);
        return m->earlier_peer.refused ? cluster__migration_refusal(m->earlier_peer.id) : NULL;
}
