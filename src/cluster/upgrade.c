/* cluster/upgrade.c: see upgrade.h. */
#define LOG_FOLDER "cluster"
#include "cluster/upgrade.h"

#include "base/log.h"
#include "cluster/member/gateway.h"
#include "cluster/state/change_frame.h"

unsigned cluster_newest_level(void)
{
        return FEATURE_LEVEL;
}

/* The member document of this process may be out of date: a node without a cluster port never rewrites it. */
static unsigned level_of(const struct cluster *c, const struct member *m)
{
        return (unsigned)(strcmp(m->m.id, c->id.member) == 0 ? c->feature_level : m->feature_level);
}

unsigned cluster_member_level(struct cluster *c, const struct cluster_member *m)
{
        LOCK_SCOPE(&c->publish);
        const struct member *found = cluster__state_member(&c->state, str_of(m->id));
        return found != NULL ? level_of(c, found) : 0;
}

static struct err *check_member(const struct cluster *c, const struct member *m)
{
        /* A member that is down may have been rolled back since it last reported its level. */
        if (!m->m.up)
                return err_new(ERR_CONFLICT, "cannot finish the upgrade: node %s is down; start it, or remove it from the cluster", m->m.id);
        if (level_of(c, m) < FEATURE_LEVEL)
                return err_new(ERR_CONFLICT,
                               "cannot finish the upgrade: node %s supports feature level %u, not %u; upgrade that node first, or restart it without --feature-level",
                               m->m.id, level_of(c, m), cluster_newest_level());
        return NULL;
}

/* It waits for other members, so it precedes the change. That reports the members that are not ready. */
static struct err *check_gateways(struct cluster *c)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(c);
        if (s->feature_level >= FEATURE_LEVEL)
                return NULL;
        for (unsigned i = 0; i < s->member_count; i++)
                if (!s->members[i].up || cluster_member_level(c, &s->members[i]) < FEATURE_LEVEL)
                        return NULL;
        return cluster__gateways_check_level(c);
}

struct err *cluster_upgrade_finish(struct cluster *c)
{
        AUTO_CHANGE struct change ch = { .c = NULL };
        TRY_WRAP(check_gateways(c), "cannot finish the upgrade");
        TRY(cluster__change_begin(c, &ch));
        struct state *s = &ch.next;
        if (s->feature_level >= FEATURE_LEVEL)
                return NULL;
        for (unsigned i = 0; i < s->member_count; i++) {
                TRY(check_member(c, &s->members[i]));
                s->members[i].feature_level = level_of(c, &s->members[i]);
        }
        if (s->epochs.earlier_count > 0)
                return err_new(ERR_CONFLICT, "cannot finish the upgrade during a rebalance; wait with \"orlop cluster rebalance status --wait\"");
        s->feature_level = FEATURE_LEVEL;
        TRY(cluster__change_commit(&ch));
        log_info("upgrade finished: the cluster has feature level %u", cluster_newest_level());
        return NULL;
}
