/* flow/batch/offer.c: items whose data does not come from their owner.
 *
 * The target that assembles a batch offers to read an item itself if it has a copy, or if the object is hot. An
 * owner that accepts responds with the version and the item's place in it. This costs no further call.
 *
 * A gateway with a disk offers to read every item, so that the next epoch finds it in the cache. */
#include "flow/batch/batch_priv.h"
#include "flow/read/cached.h"
#include "flow/read/version.h"
#include "host/cache.h"
#include "flow/read/heat.h"
#include "flow/own/pins.h"
#include "flow/replica/holders.h"
#include "meta/hub.h"

#define OFFERS_MAX 512u /* of one batch; these items stay open until they are sent */

enum batch_offer flow__batch_offer(struct flow_batch *b, const struct snapshot *s, unsigned i,
                                   int64_t now_mono_ns)
{
        const struct bucket *bucket = b->items[i].bucket;
        const struct batch_entry *x = &b->entries[i];
        if (x->offer_failed || x->promised || b->offers == OFFERS_MAX || bck_is_hub(&bucket->bck))
                return BATCH_OFFER_NONE;
        if (b->o.describe || host_cache_has_disk(b->node->host))
                return BATCH_OFFER_HOST;
        bool hot = flow_heat_of(b->node, x->digest, now_mono_ns).hot;
        /* During a rebalance, many copies are missing. */
        if (!hot && (s->target == NULL || s->earlier_count > 0 || !flow__is_replicated(s, bucket) ||
                     !flow__holds(&s->placement, bucket, x->digest, s->target->id)))
                return BATCH_OFFER_NONE;
        b->offers++;
        return hot ? BATCH_OFFER_HOT : BATCH_OFFER_COPY;
}

static bool accept_host(struct flow_batch *b, struct batch_entry *x, const struct flow_object *o)
{
        const struct flow_object *stored = flow_object_stored(o);
        if (x->size == 0 || (stored->content == NULL && stored->meta.layout == 0) ||
            flow_is_no_store(&stored->meta))
                return false;
        if (stored->content != NULL) {
                content_touch(stored->content);
                flow__pins_retain(b->node, stored->content);
        }
        uint64_t offset = x->offset + (x->unpacked ? x->member_at : 0);
        x->place = (struct batch_place){ o->meta.size, offset,
                                         flow_object_decrypts(o) ? BATCH_PLACE_ENCRYPTED
                                                                 : o->meta.layout,
                                         flow_data_id(&stored->meta) };
        return true;
}

/* The asking target's own record has the key. */
static bool accept_encrypted(struct flow_batch *b, unsigned i, const struct flow_object *o)
{
        struct batch_entry *x = &b->entries[i];
        const struct flow_object *stored = flow_object_stored(o);
        if (b->o.offers[i] != BATCH_OFFER_COPY || stored->content == NULL ||
            x->size <= store_small_max(b->node->store))
                return false;
        content_touch(stored->content);
        x->place = (struct batch_place){ o->meta.size, x->offset + (x->unpacked ? x->member_at : 0),
                                         BATCH_PLACE_ENCRYPTED, flow_data_id(&stored->meta) };
        return true;
}

bool flow__batch_accept(struct flow_batch *b, unsigned i, const struct flow_object *o)
{
        struct batch_entry *x = &b->entries[i];
        if (b->o.offers == NULL)
                return b->o.describe && !bck_is_hub(&b->items[i].bucket->bck) &&
                       accept_host(b, x, o);
        if (b->o.offers[i] == BATCH_OFFER_HOST)
                return accept_host(b, x, o);
        if (flow_object_decrypts(o))
                return accept_encrypted(b, i, o);
        if (x->unpacked)
                return false;
        bool sliced = o->meta.layout != 0;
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
        x->place = (struct batch_place){ o->meta.size, x->offset, o->meta.layout,
                                         flow_data_id(&o->meta) };
        return true;
}

/* The record that a recent item of the same version has got, or null. */
static const struct obj_meta *known_record(const struct flow_batch *b,
                                           const struct flow_batch_item *it, struct stamp stamp)
{
        size_t own = (size_t)(it - b->items);
        for (size_t i = own - MIN(own, (size_t)OFFERS_MAX); i < own; i++) {
                const struct batch_entry *x = &b->entries[i];
                const struct flow_object o = { .reader = x->reader },
                                         *stored = flow_object_stored(&o);
                if (stored != &o && x->place.layout == BATCH_PLACE_ENCRYPTED &&
                    stamp_cmp(x->stamp, stamp) == 0 && b->items[i].bucket == it->bucket &&
                    str_eq(b->items[i].name, it->name))
                        return &stored->meta;
        }
        return NULL;
}

static bool open_encrypted(struct flow_batch *b, const struct flow_batch_item *it,
                           struct stamp stamp, struct flow_object *ret)
{
        const struct obj_meta *known = known_record(b, it, stamp);
        const struct flow_open_options how = { .place = FLOW_HOT,
                                               .current = known,
                                               .current_data_id =
                                                       known != NULL ? flow_data_id(known) : 0 };
        AUTO_ERR struct err *e = flow_open(b->node, it->bucket, it->name, &how, &b->records, ret);
        if (e == NULL && stamp_cmp(ret->meta.stamp, stamp) == 0)
                return true;
        if (e == NULL)
                flow_object_close(ret);
        return false;
}

static bool open_encrypted_copy(struct flow_batch *b, const struct flow_batch_item *it,
                                const struct batch_answer *a, struct flow_object *ret)
{
        const struct obj_meta current = { .stamp = a->stamp };
        const struct flow_open_options how = { .stored = true,
                                               .place = FLOW_NEARBY,
                                               .current = &current };
        AUTO_ERR struct err *e = flow_open(b->node, it->bucket, it->name, &how, NULL, ret);
        if (e != NULL)
                return false;
        ret->meta = *content_meta(ret->content);
        e = flow_object_decrypt(b->node, it->bucket, it->name, ret);
        if (e == NULL && flow_object_decrypts(ret) && ret->meta.size == a->place.object_size)
                return true;
        flow_object_close(ret);
        return false;
}

bool flow__batch_open_offered(struct flow_batch *b, unsigned i, const struct batch_answer *a,
                              struct flow_object *ret)
{
        const struct flow_batch_item *it = &b->items[i];
        const struct obj_meta current = { .stamp = a->stamp,
                                          .size = a->place.object_size,
                                          .layout = a->place.layout };
        bool hot = b->entries[i].offer != BATCH_OFFER_COPY;
        if (a->place.layout == BATCH_PLACE_ENCRYPTED)
                return hot ? open_encrypted(b, it, a->stamp, ret)
                           : open_encrypted_copy(b, it, a, ret);
        const struct flow_open_options how = {
                .stored = true,
                .place = hot ? FLOW_HOT : FLOW_NEARBY,
                .current = &current,
                .current_data_id = a->place.data_id != 0 ? a->place.data_id : flow__pin_id(a->stamp)
        };
        AUTO_ERR struct err *e = flow_open(b->node, it->bucket, it->name, &how, NULL, ret);
        return e == NULL;
}

struct flow_batch_place flow_batch_place(const struct flow_batch *b, unsigned i)
{
        const struct batch_entry *x = &b->entries[i];
        return (struct flow_batch_place){ x->stamp, x->place.data_id, x->place.object_size,
                                          x->place.offset,
                                          x->place.layout == BATCH_PLACE_ENCRYPTED };
}
