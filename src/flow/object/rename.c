/* flow/object/rename.c: gives an object another name in its bucket.
 *
 * Another target may own the new name. The data is then copied as an ordinary write, and the old
 * name is deleted if it still has the version that was copied. Any other version is a later write.
 * Other renames and conditional writes of the old name wait meanwhile (write/commit.c). */
#include "backend/condition.h"
#include "flow/changes/record.h"
#include "flow/cloud/object.h"
#include "flow/cloud/tags.h"
#include "flow/object/change.h"
#include "flow/object/condition.h"
#include "flow/object/reuse.h"
#include "flow/object/write.h"
#include "flow/own/begin.h"
#include "flow/own/claim.h"
#include "flow/replica/holders.h"
#include "flow/replica/sources.h"
#include "flow/write/commit.h"
#include "os/backoff.h"
#include "os/clock.h"
#include "os/stop.h"

#define RENAME_TRIES 4u
#define RENAME_AGAIN_NS (50 * NS_PER_MS)
#define SLOWEST_COPY_BYTES_PER_S                                                                   \
        (UINT64_C(2) << 20) /* a slower copy probably waits for a hung disk */

/* Both names are this node's under one epoch, and settled; then the gate. NOT_OWNER: one of them is not. */
static struct err *begin_both(struct node *n, const struct bucket *b, struct str from,
                              struct str to, struct flow_ownership *ret, struct gate_pass *ret_pass)
{
        int64_t deadline = clock_mono_ns() + FLOW_WAIT_NS;
        for (;;) {
                AUTO_OWN struct flow_ownership of_to = { NULL, 0, false };
                TRY(flow_own(n, b, to, false, deadline, &of_to, NULL));
                TRY(flow__begin(n, b, from, ret, ret_pass));
                if (ret->snap->placement.epoch == of_to.snap->placement.epoch)
                        return NULL;
                struct err *e = flow_leave(n, *ret_pass); /* the epoch changed in between: again */
                flow_own_end(ret);
                TRY(e);
                if (clock_mono_ns() >= deadline)
                        return err_new(ERR_UNAVAILABLE, "the cluster's targets are changing");
        }
}

static struct err *rename_here(struct node *n, const struct bucket *b, struct str from,
                               struct str to)
{
        AUTO_OWN struct flow_ownership own = { NULL, 0, false };
        struct obj_key old = { b->bid, from }, new = { b->bid, to };
        struct gate_pass pass;
        TRY(begin_both(n, b, from, to, &own, &pass));
        /* The names have different holders, and other copies can repair only the old name. */
        const struct bucket *now = flow__bucket_now(own.snap, b);
        if (flow__is_replicated(own.snap, now) || flow__is_losing_copies(own.snap, now))
                return flow__end(n, pass, err_static(ERR_NOT_OWNER));
        return flow__end(n, pass, store_rename(n->store, &old, &new, b->props.fast));
}

/* Writes the open object under its new name. */
static struct err *write_renamed(struct node *n, const struct bucket *b, struct str from,
                                 struct flow_object *old, struct str to,
                                 const struct obj_cond *to_is, struct arena *a,
                                 struct flow_written *ret)
{
        struct flow_source source = flow__source_of(old);
        struct flow_origin origin;
        source.origin = flow_origin_of(b, from, old, b, &origin);
        struct flow_put_options o = { .size = (int64_t)old->meta.size,
                                      .custom = old->meta.custom,
                                      .has_custom = true,
                                      .custom_replace = true,
                                      .moves = true,
                                      .cond = *to_is };
        if (to_is->kind == COND_CKSUM) /* no other target could check it */
                return err_new(
                        ERR_NOT_IMPLEMENTED,
                        "a rename in a cloud bucket cannot depend on the object that it replaces");
        TRY(flow__add_current_tags(n, b, from, a, &o.custom));
        return flow__write_anywhere(n, b, to, &o, &source, ret);
}

/* Deletes the old name, unless a client has replaced or deleted it since the copy. A conversion between copies and
 * slices also changes the stamp, but leaves the version as it is. In a cloud, only the ETag shows a replacement. */
static struct err *delete_renamed(struct node *n, const struct bucket *b, struct str name,
                                  const struct obj_meta *copied, struct arena *a)
{
        struct obj_meta now = *copied;
        for (unsigned i = 0; i < RENAME_TRIES && str_eq(now.custom, copied->custom); i++) {
                const struct obj_cond same = flow_unchanged(b, &now);
                struct err *e = flow__delete_owned(n, b, name, &same);
                if (err_code(e) == ERR_PRECONDITION) {
                        err_free(e);
                        e = flow_head_for_change(n, b, name, a, &now);
                        if (e == NULL && (now.born == copied->born ||
                                          (same.kind == COND_CKSUM &&
                                           str_eq(flow_unchanged(b, &now).cksum, same.cksum))))
                                continue;
                }
                if (err_code(e) != ERR_NOT_FOUND)
                        return e;
                err_free(e);
                return NULL;
        }
        return err_new(ERR_UNAVAILABLE,
                       "the object's metadata changed during the rename, or its cloud refused the "
                       "delete, so both names exist: repeat the rename");
}

/* While another target owns the old name, the claim does not keep the copy from being renamed back. A cloud can give that
 * object the same ETag, so the delete is refused if the owners have changed since `owners_epoch`. */
static struct err *delete_renamed_in_cloud(struct node *n, const struct bucket *b, struct str name,
                                           const struct obj_meta *copied, uint64_t owners_epoch,
                                           struct arena *a)
{
        struct change_cause fenced = flow_cause();
        if (fenced.fence == 0)
                fenced.fence = owners_epoch;
        CAUSE_SCOPE(fenced);
        TRY_WRAP(delete_renamed(n, b, name, copied, a),
                 "both names may exist, so repeat the rename");
        return NULL;
}

static struct err *rename_away(struct node *n, const struct bucket *b, struct flow_claim *claim,
                               const struct obj_cond *from_is, struct str to,
                               const struct obj_cond *to_is, struct stamp *ret_stamp)
{
        struct str from = claim->name;
        AUTO_ARENA struct arena a;
        struct flow_written written = { .size = 0 };
        arena_init(&a, 512, 0);
        struct flow_object old;
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        TRY(flow_open(n, b, from, FLOW_OPEN(.stored = true, .latest = true), &a, &old));
        const struct obj_cond same = flow_unchanged(b, &old.meta);
        bool in_cloud = same.kind == COND_CKSUM;
        bool meant = from_is->kind == COND_NONE || (stamp_cmp(from_is->stamp, same.stamp) == 0 &&
                                                    str_eq(from_is->cksum, same.cksum));
        CAUSE_SCOPE(flow_cause_via(VIA_COPY));
        struct err *e = meant ? NULL : err_static(ERR_PRECONDITION);
        if (e == NULL && in_cloud)
                e = backend_check_delete_if(n->backends, b, from);
        flow__claim_allow_revoking(
                claim,
                FLOW_WAIT_NS + (int64_t)(old.meta.size / SLOWEST_COPY_BYTES_PER_S) * NS_PER_SEC);
        if (e == NULL)
                e = write_renamed(n, b, from, &old, to, to_is, &a, &written);
        STOP_SHIELD(); /* the new name may exist from here on */
        if (!flow__claim_retain(claim) && e == NULL)
                e = err_new(ERR_UNAVAILABLE, "another request took over the old name while it was "
                                             "copied, so both names may exist");
        if (e == NULL)
                e = in_cloud ? delete_renamed_in_cloud(n, b, from, &old.meta,
                                                       snapshot_owners_epoch(s), &a)
                             : delete_renamed(n, b, from, &old.meta, &a);
        if (e == NULL && ret_stamp != NULL)
                *ret_stamp = written.stamp;
        flow_object_close(&old);
        return e;
}

static struct err *rename_claimed(struct node *n, const struct bucket *b, struct flow_claim *claim,
                                  const struct obj_cond *from_is, struct str to,
                                  const struct obj_cond *to_is, struct stamp *ret_stamp)
{
        struct str from = claim->name;
        /* Else a new version there and a delete marker here, or slices of the new name, as by
         * any write. The change log, too, knows a rename as a copy and a delete. */
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        bool plain = bucket_versions(&flow__bucket_now(s, b)->props) == VERSIONS_OFF &&
                     flow__commits_in_place(b) && (!flow__is_watched(n, s, b) || str_eq(from, to));
        bool conditional = from_is->kind != COND_NONE || to_is->kind != COND_NONE;
        struct err *e =
                plain && !conditional ? rename_here(n, b, from, to) : err_static(ERR_NOT_OWNER);
        if (err_code(e) == ERR_NOT_OWNER) {
                err_free(e);
                e = rename_away(n, b, claim, from_is, to, to_is, ret_stamp);
        }
        return err_code(e) == ERR_NOT_FOUND ? flow__object_err(e, b, from) : e;
}

struct err *flow_rename_if(struct node *n, const struct bucket *b, struct str from,
                           const struct obj_cond *from_is, struct str to,
                           const struct obj_cond *to_is, struct stamp *ret_stamp)
{
        struct backoff retry = { .first_ns = RENAME_AGAIN_NS,
                                 .deadline_ns = clock_mono_ns() + FLOW_WAIT_NS,
                                 .jitter = true };
        for (;;) {
                struct flow_claim claim;
                TRY(flow__check_owner(n, b, from));
                TRY(flow__claim(n, b->bid | BID_RENAMES, from, retry.deadline_ns, &claim));
                struct err *e = rename_claimed(n, b, &claim, from_is, to, to_is, ret_stamp);
                flow__unclaim(n, &claim);
                if (err_code(e) != ERR_CONFLICT)
                        return e;
                if (!backoff_retry(&retry, &e))
                        return err_recode(e, ERR_UNAVAILABLE, "repeat the rename");
        }
}

struct err *flow_rename(struct node *n, const struct bucket *b, struct str from, struct str to)
{
        const struct obj_cond none = { .kind = COND_NONE };
        return flow_rename_if(n, b, from, &none, to, &none, NULL);
}
