/* flow/site/checkpoint.c: see checkpoint.h. */
#include "flow/site/checkpoint.h"

#include "cluster/replication.h"
#include "flow/changes/gap.h"

#define SPREAD_NS NS_PER_SEC /* for a new checkpoint to reach all nodes of both sites */

struct comparison {
        bool old_source, old_replica, restarted;
        int64_t checkpoint, received, starts; /* of the replica */
};

struct err *flow__old_source_error(void)
{
        return err_new(
                ERR_INVALID,
                "this site runs on an old copy of its disks, and the destination may have "
                "newer data. To keep that data, run orlop replication promote and then orlop "
                "replication failback at the destination. orlop replication set --allow-loss "
                "destroys it");
}

/* Another node may be making a checkpoint, so the smaller value of each pair is read first. */
static struct err *compare(const struct site_link *l, struct comparison *ret)
{
        AUTO_JSON json_t *empty = json_object(), *before = NULL, *replica = NULL, *after = NULL;
        TRY(flow__site_history(l->node, l->bucket->bid, &before));
        TRY(flow__link_message(l, "checkpoint", empty, &replica));
        TRY(flow__site_history(l->node, l->bucket->bid, &after));
        int64_t starts = site_number(replica, "starts_now");
        *ret = (struct comparison){ .old_source = site_source_is_old(after, replica),
                                    .old_replica = site_replica_is_old(before, replica),
                                    .restarted = site_has_restarted(replica, starts),
                                    .starts = starts,
                                    .checkpoint = site_number(replica, "checkpoint"),
                                    .received = site_number(replica, "received") };
        return NULL;
}

static struct err *advance(const struct site_link *l, json_int_t time, json_int_t starts)
{
        AUTO_JSON json_t *message = json_pack("{s:I, s:I}", "checkpoint", time, "starts", starts);
        TRY(flow__site_remember(l->node, l->bucket->bid, json_pack("{s:I}", "announced", time)));
        TRY(flow__link_message(l, "checkpoint", message, NULL));
        return flow__site_remember(l->node, l->bucket->bid, json_pack("{s:I}", "confirmed", time));
}

struct err *flow__site_checkpoint(const struct site_link *l, int64_t max_age_ns)
{
        struct comparison c = { .old_source = false };
        TRY(compare(l, &c));
        if (c.old_source || c.old_replica) {
                clock_sleep_ns(SPREAD_NS);
                TRY(compare(l, &c));
        }
        if (c.old_source)
                return flow__old_source_error();
        if (l->dry)
                return NULL;
        if (c.old_replica)
                TRY(flow__gap_approve(l->node, l->bucket->bid, MAX(c.received, 1)));
        else if (c.restarted) /* that proves no rollback, so it approves no loss */
                TRY(flow__gap_mark(l->node, l->bucket->bid, 0, MAX(c.received, 1)));
        int64_t now = cluster_time_ns(l->node->cluster);
        bool due = c.old_replica || c.restarted || c.checkpoint == 0 ||
                   now - max_age_ns > c.checkpoint;
        return due ? advance(l, now, c.starts) : NULL;
}
