/* flow/read/open.c: opening and describing one object. flow_open() is the only place that chooses its source.
 *
 * A failure keeps the store's code and gets the text that clients parse: `<provider>://<bucket>/<object> does not
 * exist`. */
#include "flow/cloud/cache.h"
#include "flow/cloud/object.h"
#include "flow/cloud/open.h"
#include "host/cache.h"
#include "flow/layout/local.h"
#include "flow/object/condition.h"
#include "flow/own/alias.h"
#include "flow/own/ask.h"
#include "flow/own/damage.h"
#include "flow/read/alone.h"
#include "flow/read/cached.h"
#include "flow/read/heat.h"
#include "flow/read/reader.h"
#include "flow/read/version.h"
#include "flow/replica/holders.h"
#include "flow/replica/spare.h"
#include "flow/txn/txn.h"
#include "meta/evictable.h"
#include "meta/validation.h"
#include "os/clock.h"
#include "store/large_read.h"
#include "store/slices.h"
#include "store/space.h"

#define FETCHES_MAX 5u /* of one read: each time somebody else has dropped it again */
#define VERIFY_AHEAD_MAX (UINT64_C(16) << 20)
#define NEARLY_FULL                                                                                \
        (UINT64_C(256) << 20) /* the room is a sample, and can be gone when a repair needs it */

/* A full node may be unable to repair a file in the middle of a response, so it verifies the file while the read
 * can still go to another copy. */
static struct err *verify_if_full(struct node *n, struct content *c)
{
        const struct obj_meta *m = content_meta(c);
        if (m->layout != 0 || m->size > VERIFY_AHEAD_MAX || content_range_ready(c, 0, m->size) ||
            store_room(n->store) > NEARLY_FULL)
                return NULL;
        return content_verify(c, 0, m->size);
}

/* ---- at the owner ---- */

/* `whole`: a client wants all data. If there is another source, the open must show a failed disk. */
static struct err *open_confirmed(struct node *n, const struct flow_ownership *own,
                                  const struct bucket *b, struct str name, bool whole,
                                  struct content **ret)
{
        struct obj_key key = { b->bid, name };
        struct content *c = NULL;
        bool is_only_source = !flow__has_cloud(b) &&
                              !flow__is_replicated(own->snap, flow__bucket_now(own->snap, b));
        struct err *e = whole && is_only_source ? store_open_download(n->store, &key, &c)
                                                : store_open_object(n->store, &key, &c);
        if (e == NULL && flow__is_replicated(own->snap, b))
                e = verify_if_full(n, c);
        if (e == NULL || e->code == ERR_NOT_FOUND)
                e = flow__confirm_read(n, own, b, name, e == NULL ? content_meta(c) : NULL, e);
        if (e == NULL)
                *ret = c;
        else if (c != NULL)
                content_unref(c);
        return e;
}

/* Replaces a content that is only the record of a sliced version. */
static struct err *open_slices(struct node *n, const struct bucket *b, struct str name,
                               struct arena *a, struct flow_object *o)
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
static struct err *fail_over(struct node *n, const struct flow_ownership *own,
                             const struct bucket *b, struct str name, struct arena *a,
                             struct err *local, struct flow_object *ret)
{
        struct obj_key key = { b->bid, name };
        struct obj_meta m = {}, after;
        bool damaged = flow__is_damage(local);
        if ((!damaged && local->code != ERR_CONFLICT) ||
            !flow__is_replicated(own->snap, flow__bucket_now(own->snap, b)))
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

static struct err *open_read(struct node *n, const struct flow_ownership *own,
                             const struct bucket *b, struct str name, bool whole, struct arena *a,
                             const struct cluster_member *source, struct flow_object *ret)
{
        struct flow_object o = { .content = NULL };
        if (source != NULL) {
                struct err *e = flow__peer_head(n, source, b, name, a, &o.meta);
                e = flow__confirm_relayed(n, own, b, name,
                                          e != NULL ? e : flow__read_from(n, source, b, name, &o));
                if (e != NULL) {
                        flow_object_close(&o);
                        return e;
                }
        } else {
                struct err *e = open_confirmed(n, own, b, name, whole, &o.content);
                if (e != NULL)
                        return fail_over(n, own, b, name, a, e, ret);
                o.meta = *content_meta(o.content);
                if (o.meta.layout != 0)
                        TRY(open_slices(n, b, name, a, &o));
        }
        *ret = o;
        return NULL;
}

static struct err *open_stored(struct node *n, const struct bucket *b, struct str name,
                               bool validate, bool whole, struct arena *a, struct flow_object *ret)
{
        int64_t deadline = clock_mono_ns() + FLOW_WAIT_NS;
        for (;;) {
                AUTO_OWN struct flow_ownership own = { NULL, 0, false };
                const struct cluster_member *source = NULL;
                struct err *e = flow_own(n, b, name, !validate, deadline, &own, &source);
                if (e == NULL &&
                    (own.partial ||
                     validate)) /* a target that is down may have changed a cloud's object */
                        e = flow_refresh(n, b, name);
                if (e == NULL)
                        e = open_read(n, &own, b, name, whole, a, source, ret);
                if (!flow__read_again(n, &own, deadline, &e))
                        return flow__object_err(e, b, name);
        }
}

static struct err *open_owned(struct node *n, const struct bucket *b, struct str name,
                              const struct flow_open_options *o, struct arena *a,
                              struct flow_object *ret)
{
        if (o->latest) {
                TRY(flow_refresh(n, b, name));
                TRY(flow_fetch(n, b, name, NULL));
        }
        if (bck_is_hub(&b->bck) && !o->unaliased)
                return flow__aliases(n)->open(n, b, name, o->arriving, a, ret);
        bool whole = o->download && o->arriving != NULL && !o->arriving->partial;
        for (unsigned fetches = 0;; fetches++) {
                /* A copy that this read has just fetched is current. */
                struct err *e = open_stored(
                        n, b, name, !o->cached && fetches == 0 && bucket_validates_reads(&b->props),
                        whole, a, ret);
                if (e == NULL)
                        flow__cache_hit(n, b, name, &ret->meta);
                if (e == NULL || o->cached || fetches == FETCHES_MAX)
                        return e;
                TRY(flow__cloud_open(n, b, name, o, e, a, ret));
                if (ret->reader.ops != NULL)
                        return NULL;
        }
}

/* ---- at a holder that answers alone ---- */

static bool open_alone(struct node *n, const struct bucket *b, struct str name, struct arena *a,
                       struct flow_object *ret)
{
        struct flow_object o = { .content = flow__open_alone(n, b, name) };
        if (o.content == NULL)
                return false;
        o.meta = *content_meta(o.content);
        AUTO_ERR struct err *e =
                o.meta.layout != 0 ? open_slices(n, b, name, a, &o) : verify_if_full(n, o.content);
        if (e == NULL)
                *ret = o;
        else
                flow_object_close(&o);
        return e == NULL;
}

/* An owner that need not wait for anything asks no other holder. */
static bool is_better_alone(struct node *n, const struct bucket *b, struct str name)
{
        if (b->props.redundancy <= 1)
                return false;
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        b = flow__bucket_now(s, b);
        return flow_holders_answer(s, b) && !flow_owns_now(n, s, b, name, clock_mono_ns());
}

/* ---- at other nodes: a copy here is used only if it has the stamp that the owner or a holder has just reported ---- */

static bool open_described(struct node *n, const struct bucket *b, struct str name,
                           const struct obj_meta *current, struct flow_object *ret)
{
        struct flow_object o = { .meta = *current };
        AUTO_ERR struct err *e =
                current->layout != 0 ? flow__read_from(n, NULL, b, name, &o)
                                     : flow__open_stamp(n->store, &(struct obj_key){ b->bid, name },
                                                        current->stamp, &o.content);
        if (o.content != NULL)
                e = content_meta(o.content)->layout != 0 ? err_static(ERR_CONFLICT)
                                                         : verify_if_full(n, o.content);
        if (e == NULL)
                *ret = o;
        else
                flow_object_close(&o);
        return e == NULL;
}

static bool open_described_hot(struct node *n, const struct bucket *b, struct str name,
                               const struct obj_meta *current, uint64_t data_id,
                               struct flow_object *ret)
{
        struct flow_object o = { .meta = *current };
        if (!open_described(n, b, name, current, &o) && current->layout != 0)
                return false;
        AUTO_ERR struct err *e =
                o.content == NULL ? flow__read_cached(n, b, name, data_id, &o) : NULL;
        if (e != NULL)
                flow_object_close(&o);
        *ret = o;
        stat_add(&n->stats, STAT_READ_HOT, e == NULL);
        return e == NULL;
}

static bool open_hot(struct node *n, const struct bucket *b, struct str name, bool unaliased,
                     struct arena *a, struct flow_object *ret)
{
        if (open_alone(n, b, name, a, ret)) {
                if (ret->content == NULL)
                        err_free(
                                flow__read_cached(n, b, name, flow_data_id(&ret->meta),
                                                  ret)); /* it remains readable without the cache */
                stat_add(&n->stats, STAT_READ_HOT, 1);
                return true;
        }
        if (unaliased || !bck_is_hub(&b->bck)) {
                struct flow_question *q = flow__question_join(n, b, name);
                struct obj_meta current;
                return q != NULL && flow__question_finish(n, b, q, a, &current) &&
                       open_described_hot(n, b, name, &current, flow_data_id(&current), ret);
        }
        struct obj_meta present; /* the owner serves a file that is still arriving */
        AUTO_ERR struct err *e = flow__aliases(n)->head(n, b, name, ALIAS_PRESENT, a, &present);
        if (e == NULL)
                e = flow__aliases(n)->open(n, b, name, &(struct flow_fetch_options){ .above = 0 },
                                           a, ret);
        return e == NULL;
}

static bool is_warm(struct node *n, const struct snapshot *s, const struct bucket *b,
                    struct str name)
{
        return host_cache_has_disk(n->host) ||
               (flow_can_spread(s) &&
                flow_heat_of(n, snapshot_digest(b, name), clock_mono_ns()).warm);
}

static void cache_if_warm(struct node *n, const struct bucket *b, struct str name,
                          struct flow_object *o)
{
        if (o->content != NULL || o->meta.layout == 0)
                return;
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        if (is_warm(n, s, b, name))
                err_free(flow__read_cached(n, b, name, flow_data_id(&o->meta),
                                           o)); /* it remains readable without the cache */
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
static bool is_worth_asking(struct node *n, const struct bucket *b, struct str name,
                            struct arena *a)
{
        struct obj_meta here;
        if (n->store ==
            NULL) /* a copy crosses the same links whether the owner or another holder sends it */
                return b->props.data_slices > 0;
        AUTO_ERR struct err *e = store_head(n->store, &(struct obj_key){ b->bid, name }, a, &here);
        return e == NULL ? here.size > store_small_max(n->store)
                         : b->props.data_slices > 0 && has_slice(n, b, name);
}

static bool open_nearby(struct node *n, const struct bucket *b, struct str name, struct arena *a,
                        struct flow_object *ret)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        struct obj_meta current;
        if (is_warm(n, s, b, name))
                return open_hot(n, b, name, false, a, ret);
        if (bucket_tracks_reads(b))
                return false;
        bool opened = open_alone(n, b, name, a, ret);
        if (!opened && flow__is_replicated(s, b) && is_worth_asking(n, b, name, a)) {
                AUTO_ERR struct err *e =
                        flow__ask_current(n, s, b, name, CURRENT_RECORD, a, &current);
                opened = e == NULL && open_described(n, b, name, &current, ret);
        }
        stat_add(&n->stats, STAT_READ_DIRECT, opened);
        return opened;
}

/* NOT_OWNER: try again. */
static struct err *open_away(struct node *n, const struct bucket *b, struct str name,
                             bool unaliased, struct arena *a, struct flow_object *ret)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        const struct cluster_member *owner;
        struct flow_object o = { .content = NULL };
        TRY(flow__owner_of(s, b, name, &owner));
        bool remote = bck_is_remote(&b->bck), caches = !remote && host_cache_has_disk(n->host);
        if (remote && !unaliased)
                TRY(flow__peer_fetch(n, owner, b, name));
        if (unaliased || caches)
                TRY(flow__peer_current(n, owner, b, name, a, &o.meta));
        else
                TRY(flow__peer_stat(n, owner, b, name, a, &o.meta));
        if (caches && open_described_hot(n, b, name, &o.meta, flow_data_id(&o.meta), ret))
                return NULL;
        bool has_copies = o.meta.layout == 0 && (flow__is_replicated(s, b) || s->earlier_count > 0);
        if (has_copies && open_described(n, b, name, &o.meta, ret))
                return NULL;
        struct err *e = flow__read_from(n, owner, b, name, &o);
        /* A new owner does not copy large data for a read, and any owner's copy may be damaged. */
        if (e != NULL && has_copies) {
                AUTO_ERR struct err *nowhere = flow__read_from(n, NULL, b, name, &o);
                if (nowhere == NULL) {
                        err_free(e);
                        e = NULL;
                }
        }
        if (e == NULL)
                *ret = o;
        return err_code(e) == ERR_CONFLICT
                       ? err_recode(e, ERR_NOT_OWNER, "the object changed while it was opened")
                       : e;
}

/* Opens a hub's file from a replica or the memory cache here. Its name is the hash of its data, so any replica is current. */
static bool open_hub_file(struct node *n, const struct bucket *b, struct str name, bool hot,
                          struct arena *a, struct flow_object *ret)
{
        struct obj_meta here;
        AUTO_ERR struct err *foreign = flow__check_owner(n, b, name);
        if (foreign == NULL || !str_starts(name, STR(HUB_FILES)))
                return false;
        AUTO_ERR struct err *e =
                n->store != NULL ? store_head(n->store, &(struct obj_key){ b->bid, name }, a, &here)
                                 : err_static(ERR_NOT_FOUND);
        if (e == NULL && here.layout == 0 && open_described(n, b, name, &here, ret))
                return true;
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        return (hot || is_warm(n, s, b, name)) && open_hot(n, b, name, true, a, ret);
}

static struct err *open_anywhere(struct node *n, const struct bucket *b, struct str name,
                                 const struct flow_open_options *o, struct arena *a,
                                 struct flow_object *ret)
{
        for (int64_t deadline = 0;;) {
                struct err *e = open_owned(n, b, name, o, a, ret);
                if (err_code(e) != ERR_NOT_OWNER)
                        return e;
                err_free(e);
                e = flow__bypass_full_cache(n, b, name, open_away(n, b, name, o->unaliased, a, ret),
                                            a, ret);
                /* Only the former owner has been told where the hub has a file that is not cached yet. */
                if (err_code(e) == ERR_NOT_FOUND && o->unaliased && o->arriving != NULL) {
                        err_free(e);
                        e = flow__open_uncached(n, b, name, a, ret);
                }
                if (!flow__ask_again(&deadline, &e))
                        return e;
        }
}

struct err *flow_open(struct node *n, const struct bucket *b, struct str name,
                      const struct flow_open_options *o, struct arena *a, struct flow_object *ret)
{
        static const struct flow_open_options defaults;
        if (o == NULL)
                o = &defaults;
        bool hot = o->place == FLOW_HOT, away = hot || o->place == FLOW_NEARBY, opened = true;
        ASSERT(o->unaliased ? o->place != FLOW_NEARBY : !(o->anywhere && away));
        if (o->current != NULL)
                opened = hot ? open_described_hot(n, b, name, o->current, o->current_data_id, ret)
                             : open_described(n, b, name, o->current, ret);
        else if (!o->unaliased && away)
                opened =
                        hot ? open_hot(n, b, name, false, a, ret) : open_nearby(n, b, name, a, ret);
        else if (o->place == FLOW_ALONE)
                opened = open_alone(n, b, name, a, ret);
        else if (o->place == FLOW_AT_HOLDER && is_better_alone(n, b, name) &&
                 open_alone(n, b, name, a, ret))
                opened = true;
        else if (!o->unaliased || o->cached || !open_hub_file(n, b, name, hot, a, ret))
                TRY((o->anywhere ? open_anywhere : open_owned)(n, b, name, o, a, ret));
        if (!opened)
                return err_static(ERR_NOT_OWNER);
        if (o->download)
                cache_if_warm(n, b, name, ret);
        struct err *e = o->stored ? NULL : flow_object_decrypt(n, b, name, ret);
        if (e != NULL)
                flow_object_close(ret);
        return e;
}

struct err *flow_head(struct node *n, const struct bucket *b, struct str name, struct arena *a,
                      struct obj_meta *ret)
{
        if (bck_is_hub(&b->bck))
                return flow__aliases(n)->head(n, b, name, ALIAS_ANY, a, ret);
        struct err *e =
                b->bid != 0 && bucket_validates_reads(&b->props) ? flow_refresh(n, b, name) : NULL;
        if (e == NULL)
                e = b->bid != 0
                            ? flow_head_present(n, b, name, a, ret)
                            : err_static(ERR_NOT_FOUND); /* 0: a cloud's that is only looked at */
        if (!flow__cloud_stands_in(n, b, e))
                return e;
        err_free(e);
        return flow__cloud_head_for_client(n, b, name, a, ret);
}

struct err *flow_head_at_holder(struct node *n, const struct bucket *b, struct str name,
                                struct arena *a, struct obj_meta *ret)
{
        return is_better_alone(n, b, name) && flow_head_alone(n, b, name, a, ret)
                       ? NULL
                       : flow_head(n, b, name, a, ret);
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

struct err *flow_head_for_change(struct node *n, const struct bucket *b, struct str name,
                                 struct arena *a, struct obj_meta *ret)
{
        return (bck_is_remote(&b->bck) ? flow_cloud_head : flow_head_anywhere)(n, b, name, a, ret);
}
