/* flow/object/nearby.c: see nearby.h. A copy here may be behind the owner's or ahead of what is
 * confirmed, so it is used only if it has the stamp that the owner has just reported. */
#include "flow/object/nearby.h"

#include "flow/layout/local.h"
#include "flow/object/block_reader.h"
#include "flow/object/current.h"
#include "flow/object/heat.h"
#include "flow/cloud/cache.h"
#include "flow/object/peer_reader.h"
#include "flow/own/alias.h"
#include "flow/own/ask.h"
#include "flow/own/begin.h"
#include "flow/own/owner.h"
#include "os/clock.h"
#include "store/space.h"

#define VERIFY_AHEAD_MAX (UINT64_C(16) << 20)
#define NEARLY_FULL (UINT64_C(256) << 20) /* the room is a sample, and can be gone when a repair needs it */

struct err *flow__verify_if_full(struct node *n, struct content *c)
{
        const struct obj_meta *m = content_meta(c);
        if (m->layout != 0 || m->size > VERIFY_AHEAD_MAX || content_range_ready(c, 0, m->size) || store_room(n->store) > NEARLY_FULL)
                return NULL;
        return content_verify(c, 0, m->size);
}

bool flow__open_described(struct node *n, const struct bucket *b, struct str name, const struct obj_meta *current,
                          struct flow_object *ret)
{
        struct flow_object o = { .meta = *current };
        if (current->layout == 0 && n->store == NULL)
                return false;
        AUTO_ERR struct err *e = current->layout != 0 ? flow__read_from(n, NULL, b, name, &o)
                                                      : store_open_object(n->store, &(struct obj_key){ b->bid, name }, &o.content);
        if (e == NULL && o.content != NULL)
                e = flow__verify_if_full(n, o.content);
        if (o.content != NULL && (e != NULL || content_meta(o.content)->layout != 0 ||
                                  stamp_cmp(content_meta(o.content)->stamp, current->stamp) != 0)) {
                content_unref(o.content);
                return false;
        }
        if (e == NULL)
                *ret = o;
        return e == NULL;
}

bool flow__open_described_hot(struct node *n, const struct bucket *b, struct str name, const struct obj_meta *current,
                              struct flow_object *ret)
{
        struct flow_object o = { .meta = *current };
        if (!flow__open_described(n, b, name, current, &o) && current->layout != 0)
                return false;
        AUTO_ERR struct err *e = o.content == NULL ? flow__read_cached(n, b, name, &o) : NULL;
        if (e != NULL)
                flow_object_close(&o);
        *ret = o;
        stat_add(&n->stats, STAT_READ_HOT, e == NULL);
        return e == NULL;
}

static bool open_hot_unaliased(struct node *n, const struct bucket *b, struct str name, struct arena *a, struct flow_object *ret)
{
        struct flow_question *q = n->store != NULL ? flow__question_join(n, b, name) : NULL;
        struct obj_meta current;
        return q != NULL && flow__question_finish(n, b, q, a, &current) && flow__open_described_hot(n, b, name, &current, ret);
}

bool flow__open_hot(struct node *n, const struct bucket *b, struct str name, bool unaliased, struct arena *a, struct flow_object *ret)
{
        if (unaliased || !bck_is_hub(&b->bck))
                return open_hot_unaliased(n, b, name, a, ret);
        struct obj_meta present; /* the owner serves a file that is still arriving */
        AUTO_ERR struct err *e = flow__aliases(n)->head(n, b, name, ALIAS_PRESENT, a, &present);
        if (e == NULL)
                e = flow__aliases(n)->open(n, b, name, &(struct flow_fetch_options){ .above = 0 }, a, ret);
        return e == NULL;
}

static bool is_warm(struct node *n, const struct snapshot *s, const struct bucket *b, struct str name)
{
        return n->store != NULL && flow_can_spread(s) && flow_heat_of(n, snapshot_digest(b, name), clock_mono_ns()).warm;
}

void flow__cache_if_warm(struct node *n, const struct bucket *b, struct str name, struct flow_object *o)
{
        if (o->content != NULL || o->meta.layout == 0)
                return;
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        if (is_warm(n, s, b, name))
                err_free(flow__read_cached(n, b, name, o)); /* it remains readable without the cache */
}

static bool has_slice(struct node *n, const struct bucket *b, struct str name)
{
        struct slices *it;
        struct store_slice slice;
        AUTO_ERR struct err *e = store_slices_open(n->store, b->bid | BID_LAYOUTS, name, true, &it);
        if (e != NULL)
                return false;
        bool found = store_slices_next(it, &slice);
        e = store_slices_close(it);
        return found;
}

/* A small object costs the same call whether the owner sends its data or only its metadata. */
static bool is_worth_asking(struct node *n, const struct bucket *b, struct str name, struct arena *a)
{
        struct obj_meta here;
        AUTO_ERR struct err *e = store_head(n->store, &(struct obj_key){ b->bid, name }, a, &here);
        return e == NULL ? here.size > store_small_max(n->store) : b->props.data_slices > 0 && has_slice(n, b, name);
}

bool flow__open_nearby(struct node *n, const struct bucket *b, struct str name, struct arena *a, struct flow_object *ret)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        const struct cluster_member *owner;
        struct obj_meta current;
        if (is_warm(n, s, b, name))
                return flow__open_hot(n, b, name, false, a, ret);
        if (b->props.lru.enabled || flow_is_cache(b)) /* eviction goes by the reads that the owner sees */
                return false;
        if (n->store == NULL || !flow__is_replicated(s, b) || !is_worth_asking(n, b, name, a))
                return false;
        AUTO_ERR struct err *e = flow__owner_of(s, b, name, &owner);
        if (e == NULL)
                e = flow__peer_stat(n, owner, b, name, a, &current);
        bool opened = e == NULL && flow__open_described(n, b, name, &current, ret);
        stat_add(&n->stats, STAT_READ_DIRECT, opened);
        return opened;
}

struct err *flow__open_away(struct node *n, const struct bucket *b, struct str name, struct arena *a, struct flow_object *ret)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        const struct cluster_member *owner;
        struct flow_object o = { .content = NULL };
        TRY(flow__owner_of(s, b, name, &owner));
        if (bck_is_remote(&b->bck))
                TRY(flow__peer_fetch(n, owner, b, name));
        TRY(flow__peer_stat(n, owner, b, name, a, &o.meta));
        if (o.meta.layout == 0 && (flow__is_replicated(s, b) || s->earlier_count > 0) && flow__open_described(n, b, name, &o.meta, ret))
                return NULL;
        struct err *e = flow__read_from(n, owner, b, name, &o);
        /* A new owner does not copy large data for a read, and any owner's copy may be damaged. */
        if (e != NULL && o.meta.layout == 0 && (flow__is_replicated(s, b) || s->earlier_count > 0)) {
                AUTO_ERR struct err *nowhere = flow__read_from(n, NULL, b, name, &o);
                if (nowhere == NULL) {
                        err_free(e);
                        e = NULL;
                }
        }
        if (e == NULL)
                *ret = o;
        return err_code(e) == ERR_CONFLICT ? err_recode(e, ERR_NOT_OWNER, "the object changed while it was opened") : e;
}
