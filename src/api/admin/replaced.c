/* api/admin/replaced.c: see replaced.h.
 *
 * An orchestrator that has lost a volume starts the node with an empty one, at the same address: the old member can not come
 * back there. If every bucket keeps enough copies or slices for the loss, and every target that is here has said that it is clean, which
 * it does after it has mended what it owns, then only the old member itself is still waited for, in vain. */
#define LOG_FOLDER "api"
#include "api/admin/replaced.h"

#include "api/state.h"
#include "base/log.h"
#include "cluster/successor.h"
#include "flow/repair/count.h"

static bool has_other_copies(struct node *n, const struct snapshot *s, const struct bucket *b, struct roll_call *roll)
{
        char missing[NODE_ID_MAX + 1];
        AUTO_ERR struct err *e = flow_replica_missing(n, s, b, roll, missing);
        return e == NULL && missing[0] == '\0';
}

static bool survives(struct node *n, const struct snapshot *s)
{
        AUTO_ROLL_CALL struct roll_call roll = { 0 };
        for (size_t i = 0; i < s->bucket_count; i++) {
                const struct bucket *b = snapshot_bucket_at(s, i);
                if (b->bck.provider != PROVIDER_AIS && b->props.redundancy <= 1)
                        continue;
                if (b->props.redundancy <= 1 || !has_other_copies(n, s, b, &roll))
                        return false;
        }
        return true;
}

struct err *api__replaced_remove(struct api *a, const struct snapshot *s)
{
        const struct cluster_member *old = NULL;
        for (unsigned i = 0; i < s->member_count; i++) {
                if (s->members[i].up)
                        continue;
                if (old == NULL && snapshot_successor(s, &s->members[i]) != NULL)
                        old = &s->members[i];
        }
        if (old == NULL || (old->target[0] != '\0' && (snapshot_is_moving(s) || !survives(a->node, s))))
                return NULL;
        log_info("node %s is replaced by %s at %s:%u, and all its objects were rebuilt", old->id, snapshot_successor(s, old)->id, old->host, old->port);
        return cluster_member_remove(a->node->cluster, str_of(old->id), true);
}
