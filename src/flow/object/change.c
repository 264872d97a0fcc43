/* flow/object/change.c: the changes of an object that write no data: deletes and custom metadata. */
#include "flow/object/change.h"

#include "flow/changes/record.h"
#include "flow/cloud/object.h"
#include "flow/cloud/tags.h"
#include "flow/object/condition.h"
#include "flow/object/direct.h"
#include "flow/object/versions.h"
#include "flow/own/begin.h"
#include "flow/own/kept_index.h"
#include "flow/single/lost_disks.h"
#include "flow/txn/txn.h"
#include "flow/write/commit.h"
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

struct err *flow__delete_owned(struct node *n, const struct bucket *b, struct str name, const struct obj_cond *cond)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        const struct bucket *now = flow__bucket_now(s, b);
        struct flow_change change = { .n = 0 };
        if (bucket_versions(&now->props) != VERSIONS_OFF && flow__commits_in_place(now)) {
                TRY(delete_by_marker(n, now, name, cond));
        } else {
                TRY(flow__change_begin(n, now, name, CHANGE_DELETE, 0, &change));
                struct err *e = (bck_is_remote(&now->bck) ? flow__cloud_delete : flow__txn_delete)(n, now, name, cond);
                TRY(flow__change_end(&change, e, NULL));
        }
        flow__index_forget(n, b, name);
        return NULL;
}

struct err *flow_delete(struct node *n, const struct bucket *b, struct str name)
{
        return delete_err(flow__delete_owned(n, b, name, NULL), b, name);
}

struct err *flow_delete_if(struct node *n, const struct bucket *b, struct str name, const struct obj_cond *cond)
{
        return delete_err(flow__delete_owned(n, b, name, cond), b, name);
}

struct err *flow_evict(struct node *n, const struct bucket *b, struct str name, struct stamp stamp)
{
        CAUSE_SCOPE(flow_cause_via(VIA_EVICTION));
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
        struct err *e = (bck_is_remote(&now->bck) ? flow__cloud_set_custom : flow__txn_set_custom)(n, now, name, only, custom, replace);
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

/* ---- changes that no client sees ---- */

struct err *flow_drop_all_data(struct node *n, const struct snapshot *s)
{
        for (size_t i = 0; n->store != NULL && i < s->bucket_count; i++)
                TRY(store_bucket_drop(n->store, snapshot_bucket_at(s, i)->bid));
        return NULL;
}
