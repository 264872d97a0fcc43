/* flow/batch/offer.c: items whose data does not come from their owner.
 *
 * The target that assembles a batch offers to read an item itself if it has a copy, or if the object is hot. An
 * owner that accepts responds with the version and the item's place in it. This costs no further call. */
#include "flow/batch/batch_priv.h"
#include "flow/object/heat.h"
#include "flow/own/pins.h"
#include "flow/replica/holders.h"
#include "meta/hub.h"

#define OFFERS_MAX 512u /* of one batch; these items stay open until they are sent */

enum batch_offer flow__batch_offer(struct flow_batch *b, const struct snapshot *s, unsigned i,
                                   int64_t now_mono_ns)
{
        const struct bucket *bucket = b->items[i].bucket;
        const struct batch_entry *x = &b->entries[i];
        if (x->offer_failed || x->promised || b->offers == OFFERS_MAX || s->target == NULL ||
            bck_is_hub(&bucket->bck))
                return BATCH_OFFER_NONE;
        bool hot = flow_heat_of(b->node, x->digest, now_mono_ns).hot;
        /* During a rebalance, many copies are missing. */
        if (!hot && (s->earlier_count > 0 || !flow__is_replicated(s, bucket) ||
                     !flow__holds(&s->placement, bucket, x->digest, s->target->id)))
                return BATCH_OFFER_NONE;
        b->offers++;
        return hot ? BATCH_OFFER_HOT : BATCH_OFFER_COPY;
}

bool flow__batch_accept(struct flow_batch *b, unsigned i, const struct flow_object *o)
{
        struct batch_entry *x = &b->entries[i];
        bool sliced = o->meta.layout != 0 && !flow_object_decrypts(o);
        bool hot =
                b->o.offers[i] == BATCH_OFFER_HOT && x->size > 0 && (o->content != NULL || sliced);
        /* Sending a small item costs less than a second lookup. */
        bool copy = b->o.offers[i] == BATCH_OFFER_COPY && o->content != NULL &&
                    x->size > store_small_max(b->node->store);
        if (!hot && !copy)
                return false;
        if (o->content != NULL)
                content_touch(o->content);
        if (o->content != NULL && hot)
                flow__pins_retain(b->node, o->content);
        x->place = (struct batch_place){ o->meta.size, x->offset, o->meta.layout };
        return true;
}

bool flow__batch_open_offered(struct flow_batch *b, unsigned i, const struct batch_answer *a,
                              struct flow_object *ret)
{
        const struct flow_batch_item *it = &b->items[i];
        const struct obj_meta current = { .stamp = a->stamp,
                                          .size = a->place.object_size,
                                          .layout = a->place.layout };
        bool hot = b->entries[i].offer == BATCH_OFFER_HOT;
        const struct flow_open_options how = {
                .stored = true, .hot = hot, .nearby = !hot, .current = &current
        };
        AUTO_ERR struct err *e = flow_open(b->node, it->bucket, it->name, &how, NULL, ret);
        return e == NULL;
}
