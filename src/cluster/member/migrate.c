/* cluster/member/migrate.c: keeps the migration of an older store (cluster/migration.h) away from running nodes of
 * earlier releases. They could not follow it, and this release cannot serve beside them. */
#include "cluster/member/member.h"
#include "cluster/state/migration.h"
#include "os/clock.h"

#define LISTEN_NS                                                                                  \
        (2 *                                                                                       \
         NS_PER_SEC) /* a node without a lease sends ten heartbeats a second, to each proxy in turn */
#define POLL_NS (NS_PER_SEC / 10)

/* Whether this node has joined, but has never been up. An earlier primary admits a node without
 * telling it the cluster's level. */
static bool is_newcomer(struct cluster *c)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(c);
        const struct cluster_member *self = snapshot_member(s, str_of(c->id.member));
        return self != NULL && !self->up && self->down_ns == self->joined_ns;
}

struct err *cluster__migration_refusal(struct cluster *c, const char *member)
{
        if (is_newcomer(c))
                return err_new(ERR_FORMAT,
                               "node %s runs an earlier release, and this node requires feature "
                               "level %d. It has joined, so the cluster counts it as down. Either "
                               "stop it, run \"orlop cluster remove %s\", finish the upgrade to "
                               "0.8.0 with \"orlop cluster upgrade finish\", and join with a new "
                               "token, or stop all nodes, install this release on each, and start "
                               "them",
                               member, FEATURE_LEVEL_OLDEST, c->id.member);
        return err_new(ERR_FORMAT,
                       "node %s runs an earlier release, and a rolling upgrade requires feature "
                       "level %d; nothing was changed. Either run release 0.8.0 on all nodes, "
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
        mutex_lock(&m->lease);
        m->earlier_peer.refused |= m->earlier_peer.heard_ns >= began;
        mutex_unlock(&m->lease);
        return cluster__migration_check(m);
}

struct err *cluster__migration_check(struct many *m)
{
        char member[sizeof(m->earlier_peer.id)];
        mutex_lock(&m->lease);
        bool refused = m->earlier_peer.refused;
        memcpy(member, m->earlier_peer.id, sizeof(member));
        mutex_unlock(&m->lease);
        return refused ? cluster__migration_refusal(m->c, member) : NULL;
}
