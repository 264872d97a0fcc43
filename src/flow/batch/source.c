/* flow/batch/source.c: which holder is asked for an item of a batch.
 *
 * The owner's answer for many items costs one call, and a holder's first answer may cost one for each item. So this node
 * reads its own copy only if it has heard of the object before, and other holders are asked only if they are near or the
 * owner fails. Members of archives stay with the owner until it fails, because each holder would build its own index. */
#include "flow/batch/batch_priv.h"
#include "flow/read/alone.h"
#include "flow/replica/choice.h"
#include "flow/replica/confirmed.h"
#include "flow/replica/holders.h"
#include "flow/work.h"

static unsigned index_of(const struct placement *p, const struct bucket *b, uint64_t digest,
                         const char *target)
{
        struct holders h = flow__holders(p, b, digest);
        unsigned k = 0;
        while (k < h.n && !str_eq(str_of(p->ids[h.at[k]]), str_of(target)))
                k++;
        ASSERT(k < h.n);
        return h.at[k];
}

static bool prefers_own_copy(struct flow_batch *b, const struct snapshot *s, unsigned i,
                             const struct cluster_member *owner)
{
        const struct flow_batch_item *it = &b->items[i];
        const struct obj_key key = { it->bucket->bid, it->name };
        if (!flow__has_all_changes(b->node, s, it->bucket, b->entries[i].digest))
                return false;
        /* Slices come through the memory cache only after an offer to another holder. */
        return flow__is_avoided(b->node, owner) ||
               (it->member.n == 0 && it->bucket->props.data_slices == 0 &&
                flow__confirmed_knows(b->node->work->confirmed, &key));
}

unsigned flow__batch_source(struct flow_batch *b, const struct snapshot *s, unsigned i,
                            unsigned owner, bool *ret_has_others)
{
        const struct flow_batch_item *it = &b->items[i];
        const struct batch_entry *x = &b->entries[i];
        const struct cluster_member *m = snapshot_member(s, str_of(s->placement.ids[owner]));
        struct host_choice c;
        *ret_has_others = false;
        if (m == NULL || flow__is_self(s, m->target) || x->needs_owner || x->offer_failed ||
            x->state == BATCH_UNSETTLED || !flow_holders_answer(s, it->bucket))
                return owner;
        if (prefers_own_copy(b, s, i, m))
                return index_of(&s->placement, it->bucket, x->digest, s->target->id);
        flow_choice_begin(b->node, s, it->bucket, x->digest,
                          it->member.n == 0 ? PREFER_NEAR : PREFER_OWNER, &c);
        const struct cluster_member *chosen = host_choice_peek(&c);
        *ret_has_others = !flow__is_avoided(b->node, chosen != NULL ? chosen : m);
        return chosen != NULL ? index_of(&s->placement, it->bucket, x->digest, chosen->target)
                              : owner;
}

void flow__batch_learn(struct flow_batch *b, const struct snapshot *s, unsigned i,
                       struct stamp stamp)
{
        const struct flow_batch_item *it = &b->items[i];
        if (it->member.n == 0 && flow_holders_answer(s, it->bucket) &&
            flow__has_all_changes(b->node, s, it->bucket, b->entries[i].digest))
                flow__confirmed_add(b->node->work->confirmed,
                                    &(struct obj_key){ it->bucket->bid, it->name }, stamp);
}
