/* flow/coded/protocol.c: see protocol.h.
 *
 * A takeover is that of a bucket with one copy, except that the slices stand in for a lost owner or a lost
 * disk. While a bucket is still being encoded, a key without slices has only its one copy. */
#include "flow/coded/protocol.h"

#include "cluster/coding.h"
#include "flow/coded/convert.h"
#include "flow/single/settle.h"
#include "store/slices.h"

static bool is_current(struct node *n, const struct snapshot *s, const struct bucket *b,
                       uint64_t digest, const struct obj_meta *head)
{
        return s->earlier_count == 0 && store_losses(n->store) == 0 &&
               flow__is_settled(n, s, b, digest, head);
}

/* Whether the key's owner in this placement has been removed from the cluster. */
static bool was_removed(const struct settling *s, const struct placement *p, uint64_t since)
{
        int i = p->epoch >= since ? placement_owner(p, s->digest) : -1;
        return i >= 0 && snapshot_member(s->snap, str_of(p->ids[i])) == NULL;
}

static struct err *create_slices(struct node *n, const struct snapshot *s, const struct bucket *b,
                                 struct str key, bool *ret_complete)
{
        struct coded_repaired repaired = { .short_of = false };
        TRY(flow__coded_repair(n, s, b, key, false, &repaired));
        *ret_complete = !repaired.short_of;
        return NULL;
}

/* No client may see an object that another loss could undo, so missing slices are rebuilt first. */
static struct err *join_slices(struct settling *s, const struct coded_object *object)
{
        struct parcel_result result;
        bool complete;
        TRY(flow__coded_install(s->node, object, s->epoch, s->epoch, &result));
        if (result.superseded)
                return err_static(ERR_CONFLICT);
        return object->whole ? NULL
                             : create_slices(s->node, s->snap, s->bucket, s->key.name, &complete);
}

static struct err *consult_slices(struct settling *s, bool *ret_done)
{
        const struct coded_answer *known = s->hint;
        bool disk_lost = !s->here && store_losses(s->node->store) != 0;
        struct coded_answer all;
        struct coded_object object;
        for (unsigned i = 0; i < s->snap->earlier_count; i++)
                s->lost = s->lost || was_removed(s, &s->snap->earlier[i],
                                                 s->here && !s->local.moved ? s->local.epoch : 0);
        s->lost = s->lost || disk_lost;
        if (!s->lost)
                return NULL;
        if (known != NULL && known->epoch == s->epoch)
                all = *known;
        else
                TRY(flow__coded_ask(s->node, s->snap, s->bucket, &s->key.name, 1, &s->arena, &all));
        all.silent += disk_lost; /* this node may have had it */
        TRY(flow__coded_find(s->snap, s->bucket, s->key.name, &all, &object));
        if (object.record.absent)
                return s->down != NULL && snapshot_is_encoding(s->snap, s->key.bid)
                               ? flow__settle_without(s, s->down)
                               : NULL;
        struct stamp stamp = object.record.meta.stamp;
        *ret_done = (s->from == NULL || stamp_cmp(stamp, s->newest.meta.stamp) > 0) &&
                    flow__settle_is_newer(s, stamp);
        return *ret_done ? join_slices(s, &object) : NULL;
}

static struct err *take_over(struct node *n, struct flow_ownership *o, const struct bucket *b,
                             struct flow_takeover *t)
{
        return flow__settle(n, o, b, t, consult_slices);
}

static struct err *repair(struct node *n, const struct snapshot *s, const struct bucket *b,
                          struct str key)
{
        (void)s;
        return flow__coded_mend(n, &(struct obj_key){ b->bid, key });
}

static bool cover_targets(const struct snapshot *s, const struct bucket *b)
{
        return flow__coded_lost(s, b) <= (unsigned)b->coding.parity;
}

static const struct flow_spares slices = {
        .create = create_slices,
        .cover_targets = cover_targets,
        .check_disks = flow__coded_check_lost,
        .list_open = flow__list_slices_open,
        .list_close = flow__list_slices_close,
};

const struct flow_protocol flow__coded_protocol = {
        .is_current = is_current,
        .take_over = take_over,
        .commit = flow__coded_commit,
        .remove = flow__coded_delete,
        .set_custom = flow__coded_set_custom,
        .count = flow__coded_count,
        .repair = repair,
        .rebalance = flow__coded_pass,
        .spares = &slices,
};

const struct flow_predecessor flow__coded_predecessor = { flow__coded_restore,
                                                          flow__coded_restore_data,
                                                          flow__coded_walk };
