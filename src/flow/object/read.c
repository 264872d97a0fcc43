/* flow/object/read.c: opening and describing one object.
 *
 * A failure keeps the store's code and gets the text that clients parse: `<provider>://<bucket>/<object> does not
 * exist`. */
#include "flow/cloud/cache.h"
#include "flow/object/cloud_open.h"
#include "flow/object/nearby.h"
#include "flow/object/peer_reader.h"
#include "flow/own/alias.h"
#include "flow/own/ask.h"
#include "flow/own/damage.h"
#include "flow/replica/txn.h"
#include "flow/replica/holders.h"
#include "meta/validation.h"
#include "os/clock.h"
#include "store/slices.h"

#define FETCHES_MAX 5u /* of one read: each time somebody else has dropped it again */

/* Drops a stale copy of a cloud's object. That is also checked while a target is down, which may have changed the object. */
static struct err *check_copy(struct node *n, const struct bucket *b, struct str name, const struct flow_ownership *o, bool validate)
{
        return o->partial || validate ? flow_refresh(n, b, name) : NULL;
}

static struct err *open_confirmed(struct node *n, const struct flow_ownership *own, const struct bucket *b,
                                  struct str name, struct content **ret)
{
        struct obj_key key = { b->bid, name };
        struct content *c = NULL;
        struct err *e = store_open_object(n->store, &key, &c);
        if (e == NULL && flow__is_replicated(own->snap, b))
                e = flow__verify_if_full(n, c);
        if (e == NULL || e->code == ERR_NOT_FOUND)
                e = flow__confirm_read(n, own, b, name, e == NULL ? content_meta(c) : NULL, e);
        if (e == NULL)
                *ret = c;
        else if (c != NULL)
                content_unref(c);
        return e;
}

/* Replaces a content that is only the record of a sliced version. */
static struct err *open_slices(struct node *n, const struct bucket *b, struct str name, struct arena *a,
                               struct flow_object *o)
{
        o->meta.cksum = str_arena(a, o->meta.cksum);
        o->meta.custom = str_arena(a, o->meta.custom);
        content_touch(o->content);
        content_unref(o->content);
        o->content = NULL;
        if (o->meta.cksum.p == NULL || o->meta.custom.p == NULL)
                return err_static(ERR_NO_MEMORY);
        return flow__read_from(n, NULL, b, name, o);
}

/* Takes `local`, the failure to open the data here. Data that is deferred or damaged is read from another target. */
static struct err *fail_over(struct node *n, const struct flow_ownership *own, const struct bucket *b, struct str name,
                             struct arena *a, struct err *local, struct flow_object *ret)
{
        struct obj_key key = { b->bid, name };
        struct obj_meta m, after;
        bool damaged = flow__is_damage(local);
        if ((!damaged && local->code != ERR_CONFLICT) || !flow__is_replicated(own->snap, flow__bucket_now(own->snap, b)))
                return local;
        struct err *e = flow__confirm_read(n, own, b, name, &m, store_head(n->store, &key, a, &m));
        if (e != NULL || (!damaged && !m.deferred))
                return err_first(e, local);
        struct flow_object o = { .meta = m };
        e = flow__read_from(n, NULL, b, name, &o);
        if (e == NULL) {
                err_free(local);
                *ret = o;
                return NULL;
        }
        if (damaged)
                return err_first(local, e);
        AUTO_ERR struct err *gone = store_head(n->store, &key, a, &after);
        bool changed = gone != NULL || !after.deferred || stamp_cmp(after.stamp, m.stamp) != 0;
        return changed || !flow__is_current(n, own) ? err_first(local, e) : err_first(e, local);
}

static struct err *open_read(struct node *n, const struct flow_ownership *own, const struct bucket *b, struct str name,
                             struct arena *a, const struct cluster_member *source, struct flow_object *ret)
{
        struct flow_object o = { .content = NULL };
        if (source != NULL) {
                struct err *e = flow__confirm_relayed(n, own, b, name, flow__open_at(n, source, b, name, a, &o));
                if (e != NULL) {
                        flow_object_close(&o);
                        return e;
                }
        } else {
                struct err *e = open_confirmed(n, own, b, name, &o.content);
                if (e != NULL)
                        return fail_over(n, own, b, name, a, e, ret);
                o.meta = *content_meta(o.content);
                if (o.meta.layout != 0)
                        TRY(open_slices(n, b, name, a, &o));
        }
        *ret = o;
        return NULL;
}

static struct err *open_stored(struct node *n, const struct bucket *b, struct str name, bool validate, struct arena *a,
                               struct flow_object *ret)
{
        int64_t deadline = clock_mono_ns() + FLOW_WAIT_NS;
        for (;;) {
                AUTO_OWN struct flow_ownership own = { NULL, 0, false };
                const struct cluster_member *source = NULL;
                struct err *e = flow_own(n, b, name, !validate, deadline, &own, &source);
                if (e == NULL)
                        e = check_copy(n, b, name, &own, validate);
                if (e == NULL)
                        e = open_read(n, &own, b, name, a, source, ret);
                if (!flow__read_again(n, &own, deadline, &e))
                        return flow__object_err(e, b, name);
        }
}

static struct err *open_owned(struct node *n, const struct bucket *b, struct str name, const struct flow_open_options *o,
                              struct arena *a, struct flow_object *ret)
{
        if (o->latest) {
                TRY(flow_refresh(n, b, name));
                TRY(flow_fetch(n, b, name, NULL));
        }
        if (bck_is_hub(&b->bck) && !o->unaliased)
                return flow__aliases(n)->open(n, b, name, o->arriving, a, ret);
        for (unsigned fetches = 0;; fetches++) {
                /* A copy that this read has just fetched is current. */
                struct err *e = open_stored(n, b, name, !o->cached && fetches == 0 && bucket_validates_reads(&b->props), a, ret);
                if (e == NULL)
                        flow__cache_hit(n, b, name, &ret->meta);
                if (e == NULL || o->cached || fetches == FETCHES_MAX)
                        return e;
                TRY(flow__cloud_open(n, b, name, o, e, a, ret));
                if (ret->reader.ops != NULL)
                        return NULL;
        }
}

static struct err *open_anywhere(struct node *n, const struct bucket *b, struct str name, const struct flow_open_options *o,
                                 struct arena *a, struct flow_object *ret)
{
        for (int64_t deadline = 0;;) {
                struct err *e = open_owned(n, b, name, o, a, ret);
                if (err_code(e) != ERR_NOT_OWNER)
                        return e;
                err_free(e);
                e = flow__bypass_full_cache(n, b, name, flow__open_away(n, b, name, a, ret), a, ret);
                if (!flow__ask_again(&deadline, &e))
                        return e;
        }
}

struct err *flow_open(struct node *n, const struct bucket *b, struct str name, const struct flow_open_options *o,
                      struct arena *a, struct flow_object *ret)
{
        static const struct flow_open_options defaults;
        if (o == NULL)
                o = &defaults;
        ASSERT(o->anywhere + o->nearby + o->hot <= 1);
        if (!o->nearby && !o->hot)
                TRY((o->anywhere ? open_anywhere : open_owned)(n, b, name, o, a, ret));
        else if (!(o->hot ? flow__open_hot(n, b, name, o->unaliased, a, ret) : flow__open_nearby(n, b, name, a, ret)))
                return err_static(ERR_NOT_OWNER);
        if (o->download)
                flow__cache_if_warm(n, b, name, ret);
        struct err *e = o->stored ? NULL : flow_object_decrypt(n, b, name, ret);
        if (e != NULL)
                flow_object_close(ret);
        return e;
}

struct err *flow_head_present(struct node *n, const struct bucket *b, struct str name, struct arena *a, struct obj_meta *ret)
{
        if (hub_is_alias(&b->bck, name))
                return flow__aliases(n)->head(n, b, name, ALIAS_PRESENT, a, ret);
        struct obj_key key = { b->bid, name };
        int64_t deadline = clock_mono_ns() + FLOW_WAIT_NS;
        for (;;) {
                AUTO_OWN struct flow_ownership own = { NULL, 0, false };
                const struct cluster_member *source = NULL;
                struct err *e = flow_own(n, b, name, true, deadline, &own, &source);
                if (e == NULL)
                        e = check_copy(n, b, name, &own, false);
                if (e == NULL)
                        e = source == NULL ? flow__confirm_read(n, &own, b, name, ret, store_head(n->store, &key, a, ret)) :
                                             flow__confirm_relayed(n, &own, b, name, flow__peer_head(n, source, b, name, a, ret));
                if (!flow__read_again(n, &own, deadline, &e))
                        return flow__object_err(e, b, name);
        }
}

struct err *flow_head(struct node *n, const struct bucket *b, struct str name, struct arena *a, struct obj_meta *ret)
{
        if (bck_is_hub(&b->bck))
                return flow__aliases(n)->head(n, b, name, ALIAS_ANY, a, ret);
        struct err *e = b->bid != 0 && bucket_validates_reads(&b->props) ? flow_refresh(n, b, name) : NULL;
        if (e == NULL)
                e = b->bid != 0 ? flow_head_present(n, b, name, a, ret) : err_static(ERR_NOT_FOUND); /* 0: a cloud's that is only looked at */
        if ((err_code(e) != ERR_NOT_FOUND || !bck_is_remote(&b->bck)) && !flow__cloud_replaces_disk(n, b, e))
                return e;
        err_free(e);
        return flow_cloud_head(n, b, name, a, ret);
}

struct err *flow_head_anywhere(struct node *n, const struct bucket *b, struct str name,
                               struct arena *a, struct obj_meta *ret)
{
        for (int64_t deadline = 0;;) {
                struct err *e = flow_head(n, b, name, a, ret);
                if (err_code(e) != ERR_NOT_OWNER)
                        return e;
                err_free(e);
                AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
                const struct cluster_member *m;
                TRY(flow__owner_of(s, b, name, &m));
                e = flow__peer_stat(n, m, b, name, a, ret);
                if (!flow__ask_again(&deadline, &e))
                        return e;
        }
}
