/* flow/object/change.c: what changes an object without writing content here: delete, custom metadata, another name.
 *
 * A new name may be another target's. Then the content is copied to it under the rules of an ordinary write, and the
 * old name is removed if it still is what was copied; if it is not, whoever changed it did so after the rename.
 * Other renames and conditional writes of the old name wait meanwhile (commit.c). */
#include "backend/condition.h"
#include "flow/changes/record.h"
#include "flow/cloud/object.h"
#include "flow/object/commit.h"
#include "flow/object/condition.h"
#include "flow/object/direct.h"
#include "flow/own/kept_index.h"
#include "flow/object/reuse.h"
#include "flow/cloud/tags.h"
#include "flow/object/versions.h"
#include "flow/object/write.h"
#include "flow/own/begin.h"
#include "flow/own/claim.h"
#include "flow/protocol/table.h"
#include "flow/replica/holders.h"
#include "flow/replica/sources.h"
#include "flow/single/lost_disks.h"
#include "os/backoff.h"
#include "os/clock.h"
#include "s3/grants.h"
#include "s3/read.h"

/* The wire's text for a delete differs from that of a read. */
static struct err *delete_err(struct err *e, const struct bucket *b, struct str name)
{
        char text[192];
        if (err_code(e) != ERR_NOT_FOUND)
                return flow__object_err(e, b, name);
        err_free(e);
        return err_new(ERR_NOT_FOUND, "%s/" STR_FMT " doesn't exist", bck_text(&b->bck, text), STR_ARG(name));
}

/* In a bucket that keeps versions: what is not there can not be deleted, as elsewhere. */
static struct err *delete_by_marker(struct node *n, const struct bucket *b, struct str name,
                                    const struct obj_cond *cond)
{
        struct obj_cond present = { .kind = COND_PRESENT };
        struct put_result unused;
        struct err *e = flow_put_marker(n, b, name, cond != NULL ? cond : &present, &unused);
        if (cond != NULL || err_code(e) != ERR_PRECONDITION)
                return e;
        return err_first(flow_note_missed_delete(n, b), err_recode(e, ERR_NOT_FOUND, "no such object"));
}

/* cond may be null. Bare errors. */
static struct err *delete_owned(struct node *n, const struct bucket *b, struct str name, const struct obj_cond *cond)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        const struct bucket *now = flow__bucket_now(s, b);
        struct flow_change change = { .n = 0 };
        if (bucket_versions(&now->props) != VERSIONS_OFF && flow__commits_in_place(now)) {
                TRY(delete_by_marker(n, now, name, cond));
        } else {
                TRY(flow__change_begin(n, now, name, CHANGE_DELETE, 0, &change));
                struct err *e = (bck_is_remote(&now->bck) ? flow__cloud_delete : flow__protocol(s, now)->remove)(n, now, name, cond);
                TRY(flow__change_end(&change, e, NULL));
        }
        flow__index_forget(n, b, name);
        return NULL;
}

struct err *flow_delete(struct node *n, const struct bucket *b, struct str name)
{
        return delete_err(delete_owned(n, b, name, NULL), b, name);
}

struct err *flow_delete_if(struct node *n, const struct bucket *b, struct str name, const struct obj_cond *cond)
{
        return delete_err(delete_owned(n, b, name, cond), b, name);
}

struct err *flow_evict(struct node *n, const struct bucket *b, struct str name, struct stamp stamp)
{
        struct obj_cond same = { .kind = COND_STAMP, .stamp = stamp };
        if (!bck_is_remote(&b->bck))
                return flow_delete_if(n, b, name, &same);
        TRY(delete_err(flow__cache_remove(n, b, name, &same), b,
                       name)); /* the cloud keeps it */
        flow__index_forget(n, b, name);
        return NULL;
}

static enum change_kind kind_of_pairs(struct str custom)
{
        struct str key, value;
        if (!store_custom_next(&custom, &key, &value) || custom.n > 0)
                return CHANGE_METADATA;
        if (str_eq(key, STR(S3_PAIR_TAGS)))
                return value.n > 0 ? CHANGE_TAGS : CHANGE_UNTAG;
        return str_eq(key, STR(S3_PAIR_ACL)) ? CHANGE_ACL : CHANGE_METADATA;
}

/* only may be null. Bare errors. */
static struct err *set_custom(struct node *n, const struct bucket *b, struct str name, const struct stamp *only,
                              struct str custom, bool replace)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        const struct bucket *now = flow__bucket_now(s, b);
        AUTO_ARENA struct arena a;
        struct flow_change change = { .n = 0 };
        struct obj_meta m = { .size = 0 };
        arena_init(&a, 512, 0);
        if (flow__is_watched(n, s, now)) {
                TRY(flow_head(n, now, name, &a, &m));
                TRY(flow__change_begin(n, now, object_name_of(name), kind_of_pairs(custom), obj_version_id(&m), &change));
        }
        struct err *e = (bck_is_remote(&now->bck) ? flow__cloud_set_custom : flow__protocol(s, now)->set_custom)(n, now, name, only, custom, replace);
        if (change.n > 0)
                m.stamp = store_clock_next(n->store);
        return flow__change_end(&change, e, &m);
}

struct err *flow_set_custom(struct node *n, const struct bucket *b, struct str name, struct str custom, bool replace)
{
        return flow__object_err(set_custom(n, b, name, NULL, custom, replace), b, name);
}

struct err *flow_set_custom_of(struct node *n, const struct bucket *b, struct str name, struct stamp only,
                               struct str custom, bool replace)
{
        return set_custom(n, b, name, &only, custom, replace);
}

/* ---- rename ---- */

#define RENAME_TRIES 4u
#define RENAME_AGAIN_NS (50 * NS_PER_MS)
#define SLOWEST_COPY_BYTES_PER_S (UINT64_C(2) << 20) /* a slower copy probably waits for a hung disk */

/* Both names are this node's under one epoch, and settled; then the gate. NOT_OWNER: one of them is not. */
static struct err *begin_both(struct node *n, const struct bucket *b, struct str from, struct str to,
                              struct flow_ownership *ret, struct gate_pass *ret_pass)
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

static struct err *rename_here(struct node *n, const struct bucket *b, struct str from, struct str to)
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
static struct err *write_renamed(struct node *n, const struct bucket *b, struct str from, struct flow_object *old, struct str to,
                                 const struct obj_cond *to_is, struct arena *a, struct flow_written *ret)
{
        struct flow_source source = flow__source_of(old);
        struct flow_origin origin;
        source.origin = flow_origin_of(b, from, old, b, &origin);
        struct flow_put_options o = { .size = (int64_t)old->meta.size, .custom = old->meta.custom, .has_custom = true,
                                      .custom_replace = true, .moves = true, .cond = *to_is };
        if (to_is->kind == COND_CKSUM) /* no other target could check it */
                return err_new(ERR_NOT_IMPLEMENTED, "a rename in a cloud bucket cannot depend on the object that it replaces");
        TRY(flow__add_current_tags(n, b, from, a, &o.custom));
        return flow__write_anywhere(n, b, to, &o, &source, ret);
}

/* Deletes the old name, unless a client has replaced or deleted it since the copy. A conversion between copies and
 * slices also changes the stamp, but leaves the version as it is. In a cloud, only the ETag shows a replacement. */
static struct err *delete_renamed(struct node *n, const struct bucket *b, struct str name, const struct obj_meta *copied,
                                  struct arena *a)
{
        struct obj_meta now = *copied;
        for (unsigned i = 0; i < RENAME_TRIES && str_eq(now.custom, copied->custom); i++) {
                const struct obj_cond same = flow_unchanged(b, &now);
                struct err *e = delete_owned(n, b, name, &same);
                if (err_code(e) == ERR_PRECONDITION) {
                        err_free(e);
                        e = flow_head_for_change(n, b, name, a, &now);
                        if (e == NULL && (now.born == copied->born ||
                                          (same.kind == COND_CKSUM && str_eq(flow_unchanged(b, &now).cksum, same.cksum))))
                                continue;
                }
                if (err_code(e) != ERR_NOT_FOUND)
                        return e;
                err_free(e);
                return NULL;
        }
        return err_new(ERR_UNAVAILABLE, "the object's metadata changed during the rename, or its cloud refused the delete, so both names exist: repeat the rename");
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

static struct err *rename_away(struct node *n, const struct bucket *b, struct flow_claim *claim, const struct obj_cond *from_is,
                               struct str to, const struct obj_cond *to_is, struct stamp *ret_stamp)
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
        bool meant = from_is->kind == COND_NONE || (stamp_cmp(from_is->stamp, same.stamp) == 0 && str_eq(from_is->cksum, same.cksum));
        CAUSE_SCOPE(flow_cause_via(VIA_COPY));
        struct err *e = meant ? NULL : err_static(ERR_PRECONDITION);
        if (e == NULL && in_cloud)
                e = backend_check_delete_if(n->backends, b, from);
        flow__claim_allow_revoking(claim, FLOW_WAIT_NS + (int64_t)(old.meta.size / SLOWEST_COPY_BYTES_PER_S) * NS_PER_SEC);
        if (e == NULL)
                e = write_renamed(n, b, from, &old, to, to_is, &a, &written);
        if (!flow__claim_retain(claim) && e == NULL)
                e = err_new(ERR_UNAVAILABLE, "another request took over the old name while it was copied, so both names may exist");
        if (e == NULL)
                e = in_cloud ? delete_renamed_in_cloud(n, b, from, &old.meta,
                                                       snapshot_owners_epoch(s), &a)
                             : delete_renamed(n, b, from, &old.meta, &a);
        if (e == NULL && ret_stamp != NULL)
                *ret_stamp = written.stamp;
        flow_object_close(&old);
        return e;
}

static struct err *rename_claimed(struct node *n, const struct bucket *b, struct flow_claim *claim, const struct obj_cond *from_is,
                                  struct str to, const struct obj_cond *to_is, struct stamp *ret_stamp)
{
        struct str from = claim->name;
        /* Else a new version there and a delete marker here, or slices of the new name, as by
         * any write. The change log, too, knows a rename as a copy and a delete. */
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        bool plain = bucket_versions(&flow__bucket_now(s, b)->props) == VERSIONS_OFF && flow__commits_in_place(b) &&
                     (!flow__is_watched(n, s, b) || str_eq(from, to));
        bool conditional = from_is->kind != COND_NONE || to_is->kind != COND_NONE;
        struct err *e = plain && !conditional ? rename_here(n, b, from, to) : err_static(ERR_NOT_OWNER);
        if (err_code(e) == ERR_NOT_OWNER) {
                err_free(e);
                e = rename_away(n, b, claim, from_is, to, to_is, ret_stamp);
        }
        return err_code(e) == ERR_NOT_FOUND ? flow__object_err(e, b, from) : e;
}

struct err *flow_rename_if(struct node *n, const struct bucket *b, struct str from, const struct obj_cond *from_is, struct str to,
                           const struct obj_cond *to_is, struct stamp *ret_stamp)
{
        struct backoff retry = { .first_ns = RENAME_AGAIN_NS, .deadline_ns = clock_mono_ns() + FLOW_WAIT_NS, .jitter = true };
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

/* ---- changes that no client sees ---- */

struct err *flow_drop_all_data(struct node *n, const struct snapshot *s)
{
        for (size_t i = 0; n->store != NULL && i < s->bucket_count; i++)
                TRY(store_bucket_drop(n->store, snapshot_bucket_at(s, i)->bid));
        return NULL;
}
