/* flow/write/commit.c: see commit.h. */
#include "flow/write/commit.h"

#include "cluster/encryption.h"
#include "flow/changes/record.h"
#include "flow/cloud/object.h"
#include "flow/layout/layout.h"
#include "flow/object/retention.h"
#include "flow/object/versions.h"
#include "flow/object/write.h"
#include "flow/own/addition.h"
#include "flow/own/begin.h"
#include "flow/own/claim.h"
#include "flow/own/limits.h"
#include "flow/own/parts.h"
#include "flow/txn/txn.h"
#include "meta/encryption.h"
#include "meta/features.h"
#include "os/clock.h"
#include "os/date.h"
#include "store/faults.h"

#define CROSSED_WAIT_NS (100 * NS_PER_MS)

/* ---- the attributes ---- */

void flow_put_attrs(const struct bucket *b, struct put_attrs *ret)
{
        *ret = (struct put_attrs){
                .cksum_type = b->props.checksum.type,
                .versioned = b->props.versioning.enabled &&
                             !bck_is_remote(&b->bck), /* else the cloud numbers them */
                .fast = b->props.fast && !(b->props.features & FEATURE_FSYNC_PUT),
                .keep = bucket_versions(&b->props),
        };
}

void flow__date_attrs(struct str key, const struct obj_meta *as, struct put_attrs *attrs)
{
        attrs->born = as->born;
        attrs->has_id = as->has_id;
        attrs->mtime_ns = as->mtime_ns;
        attrs->version = as->version;
        if (object_is_older(key)) /* it replaces nothing */
                attrs->keep = VERSIONS_OFF;
        else if (attrs->keep != VERSIONS_OFF)
                attrs->keep = as->has_id ? VERSIONS_ON : VERSIONS_SUSPENDED;
}

struct committing {
        struct flow_write write;
        struct flow_version *version;
        struct str key;
        struct buf locked; /* the metadata with the default retention */
        struct flow_change change;
        struct flow_room room;
};

static struct err *apply_settings(struct flow_write *w, const struct bucket *b)
{
        struct committing *c = CONTAINER_OF(w, struct committing, write);
        const struct flow_version *v = c->version;
        const struct flow_put_options *o = v->options;
        bool is_new = !o->rewrites && v->dated == NULL;
        struct put_attrs attrs;
        buf_clear(&c->locked);
        flow_put_attrs(b, &attrs);
        /* An upload is removed after the commit. */
        attrs.fast = attrs.fast && (v->put != NULL || v->data.slices != NULL);
        attrs.cksum_type = v->cksum_type;
        attrs.cksum = str_of(v->cksum);
        attrs.rewrites = o->rewrites;
        attrs.cond = o->cond;
        attrs.custom =
                is_new && lock_default_pairs(&b->props, o->custom, date_latest_ns(), &c->locked)
                        ? buf_str(&c->locked)
                        : o->custom;
        attrs.custom_mode = o->custom_replace ? CUSTOM_REPLACE : CUSTOM_MERGE;
        /* In the AIStore API, equal data keeps its version only if the client sent a checksum and did not ask to skip
         * the comparison. */
        attrs.same_keeps_version = o->verify && !o->skip_vc &&
                                   !(b->props.features & FEATURE_SKIP_VC) &&
                                   v->cksum_type != CKSUM_NONE && o->custom.n == 0;
        if (v->dated != NULL)
                flow__date_attrs(c->key, v->dated, &attrs);
        w->attrs = attrs;
        return buf_err(&c->locked);
}

/* ---- data that is stored already ---- */

bool flow__commits_in_place(const struct bucket *b)
{
        return !bck_is_remote(&b->bck);
}

/* Whether a failure to adopt or link the files leaves a copy to try, which can also read other targets. */
static bool can_copy_instead(const struct err *e)
{
        return e != NULL && e->code != ERR_NO_SPACE && e->code != ERR_NO_MEMORY;
}

/* This target's share of an upload or append. It is empty if the object gets slices. Otherwise the files are adopted
 * or linked, and copied only if they are small, on another disk, or missing here after a failover. */
struct err *flow__put_in_place(struct node *n, const struct bucket *b, struct str name,
                               const struct flow_source *data, struct put **ret)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        const struct obj_key key = { b->bid, name };
        size_t small_max = store_small_max(n->store);
        TRY(flow__check_owner(n, b, name));
        if (flow__shape_for_write(s, flow__bucket_now(s, b), data->size, small_max) != 0) {
                TRY(store_put_begin(n->store, &key, 0, SPACE_FOR_CLIENT, ret));
                store_put_elsewhere(*ret, data->size);
                return NULL;
        }
        if (data->addition != NULL) {
                struct err *e = flow__addition_link(n, data->addition, ret);
                if (!can_copy_instead(e) || e->code == ERR_PRECONDITION)
                        return e;
                err_free(e);
        }
        if (data->unfinished != NULL || (data->parts != NULL && data->size > small_max)) {
                struct err *e = data->unfinished != NULL
                                        ? store_put_adopt(data->unfinished, ret)
                                        : flow__parts_join(n, data->parts, &key, ret);
                if (!can_copy_instead(e))
                        return e;
                err_free(e);
        }
        return flow__source_to_put(n, &key, data, SPACE_FOR_CLIENT, ret);
}

/* ---- the commit ---- */

static struct obj_meta describe(const struct flow_version *v, const struct flow_write *w,
                                struct arena *a)
{
        return (struct obj_meta){
                .stamp = w->result.stamp,
                .version = w->result.version,
                .has_id = v->dated != NULL ? w->attrs.has_id : w->attrs.keep == VERSIONS_ON,
                .born = v->dated != NULL ? w->attrs.born : w->result.stamp.hlc,
                .size = v->data.size,
                .mtime_ns = w->result.mtime_ns,
                .atime_ns = w->result.atime_ns,
                .cksum_type = v->cksum_type,
                .cksum = str_arena(a, w->attrs.cksum),
                .custom = w->attrs.custom.n > 0 ? str_arena(a, w->attrs.custom) : STR_NONE,
                .copies = 1,
        };
}

static struct committing committing_of(struct str key, struct flow_version *v, struct put *put)
{
        return (struct committing){
                .write = { .put = put, .data = v->data, .refresh = apply_settings },
                .version = v,
                .key = key
        };
}

/* Everything that can refuse the version before its transaction begins. A page must not wait for a quota, because
 * it may hold the rest of that quota itself. */
static struct err *admit(struct node *n, const struct snapshot *s, const struct bucket *b,
                         struct committing *c, bool in_page)
{
        uint64_t size = c->version->data.size;
        TRY(flow__change_begin(n, b, object_name_of(c->key), CHANGE_WRITE, 0, &c->change));
        if (in_page && !flow_room_take_now(n, s, b, size, &c->room))
                return err_static(ERR_BUSY);
        if (!in_page && !c->version->options->moves)
                TRY(flow__room_take(n, b, c->key, size, &c->room));
        return bucket_versions(&b->props) == VERSIONS_SUSPENDED ? flow__gather_null(n, b, c->key)
                                                                : NULL;
}

/* Takes e, the result of the transaction. */
static struct err *conclude(struct node *n, const struct bucket *b, struct committing *c,
                            struct err *e, struct arena *a)
{
        struct flow_version *v = c->version;
        flow_room_give(n, &c->room);
        if (e == NULL) {
                v->meta = describe(v, &c->write, a);
                v->same = c->write.result.same;
        }
        buf_fini(&c->locked);
        TRY(flow__change_end(&c->change, e, &v->meta));
        if (b->props.mirror.enabled)
                stat_activity(&n->stats, b->bid, ACTIVITY_PUT_COPIES, 1, v->data.size);
        return NULL;
}

/* Ends the put. */
static struct err *commit(struct node *n, const struct bucket *before, struct str key,
                          struct flow_version *v, struct put *put, struct arena *a)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        const struct bucket *b = flow__bucket_now(s, before);
        struct committing c = committing_of(key, v, put);
        char text[192];
        struct err *e = apply_settings(&c.write, b);
        if (e == NULL && bck_is_removed(&b->bck) && !bck_is_removed(&before->bck))
                e = err_new(ERR_BUCKET_NOT_FOUND, "bucket \"%s\" does not exist",
                            bck_text(&before->bck, text));
        if (e == NULL)
                e = admit(n, s, b, &c, false);
        if (e != NULL)
                store_put_abort(put);
        else if (bck_is_remote(&b->bck))
                e = flow__cloud_commit(n, b, key, &c.write, a);
        else
                e = flow__txn_commit(n, b, key, &c.write);
        return conclude(n, b, &c, e, a);
}

bool flow__page_holds(struct node *n, const struct snapshot *then, const struct snapshot *now,
                      const struct bucket *b)
{
        const struct encryption *before = snapshot_encryption(then, b->bid);
        const struct encryption *after = snapshot_encryption(now, b->bid);
        bool encrypts_alike =
                before == NULL || after == NULL
                        ? before == after
                        : before->kind == after->kind && strcmp(before->name, after->name) == 0;
        return encrypts_alike && !flow__is_watched(n, now, b);
}

struct paged {
        struct committing commit;
        struct flow_page_change txn;
};

void flow__commit_page(struct node *n, const struct snapshot *s, const struct bucket *b,
                       struct flow_page_version *list, unsigned count, struct arena *a)
{
        AUTO_FREE struct paged *all = calloc(count + 1, sizeof(*all));
        struct flow_page_change *txns[STORE_PAGE_MAX] = { NULL };
        unsigned admitted = 0;
        ASSERT(count <= STORE_PAGE_MAX);
        flow__room_prepare(n);
        for (unsigned i = 0; all != NULL && i < count; i++) {
                struct committing *c = &all[i].commit;
                *c = committing_of(list[i].key, &list[i].version, list[i].version.put);
                all[i].txn = (struct flow_page_change){ .change = { .kind = STORE_PUT,
                                                                    .key = { b->bid, c->key } },
                                                        .write = &c->write,
                                                        .data = list[i].data };
                AUTO_ERR struct err *e = apply_settings(&c->write, b);
                if (e == NULL && (e = admit(n, s, b, c, true)) == NULL)
                        txns[admitted++] = &all[i].txn;
        }
        flow__txn_page(n, s, b, flow__page_holds, txns, admitted);
        for (unsigned i = 0; i < count; i++) {
                list[i].done = all != NULL && all[i].txn.done;
                if (!list[i].done)
                        store_put_abort(list[i].version.put);
                if (all == NULL)
                        continue;
                const struct store_change *c = &all[i].txn.change;
                all[i].commit.write.result = c->result;
                list[i].err = conclude(n, b, &all[i].commit,
                                       list[i].done ? c->err : err_static(ERR_NOT_OWNER), a);
        }
}

/* Only a condition can miss the object. Otherwise the files of the data have vanished before the record was written. */
static bool has_lost_files(struct node *n, const struct flow_version *v, const struct err *e)
{
        return err_code(e) == ERR_NOT_FOUND &&
               (v->options->cond.kind == COND_NONE || store_disk_is_failing(n->store));
}

static struct err *commit_version(struct node *n, const struct bucket *b, struct str key,
                                  struct flow_version *v, struct arena *a)
{
        if (v->put != NULL)
                return commit(n, b, key, v, v->put, a);
        for (unsigned i = 1;; i++) {
                struct put *put = NULL;
                struct err *e = flow__put_in_place(n, b, key, &v->data, &put);
                if (e != NULL && !has_lost_files(n, v, e))
                        return e;
                if (e == NULL)
                        e = commit(n, b, key, v, put, a);
                if (has_lost_files(n, v, e))
                        e = err_recode(e, i < IN_PLACE_TRIES ? ERR_CONFLICT : ERR_UNAVAILABLE,
                                       "a disk has failed");
                if (err_code(e) != ERR_CONFLICT || i == IN_PLACE_TRIES)
                        return e;
                err_free(e); /* the targets or the disks changed in between, and nothing was done */
        }
}

struct err *flow__commit(struct node *n, const struct bucket *b, struct str key,
                         struct flow_version *v, struct arena *a)
{
        const struct flow_put_options *o = v->options;
        bool builds_on_old = o->cond.kind == COND_STAMP || o->cond.kind == COND_CKSUM;
        struct flow_claim claim;
        if (o->rewrites || (!builds_on_old && !o->moves))
                return commit_version(n, b, key, v, a);
        /* A rename holds its own old name, for which the rename of this name may be waiting. */
        int64_t deadline = clock_mono_ns() + (o->moves ? CROSSED_WAIT_NS : FLOW_WAIT_NS);
        struct err *e = flow__claim(n, b->bid | BID_RENAMES, key, deadline, &claim);
        if (e != NULL) {
                store_put_abort(v->put);
                return o->moves ? err_recode(e, ERR_CONFLICT, "the new name is being renamed") : e;
        }
        if (!builds_on_old)
                flow__unclaim(n, &claim);
        e = commit_version(n, b, key, v, a);
        if (builds_on_old)
                flow__unclaim(n, &claim);
        return e;
}
