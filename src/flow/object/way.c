/* flow/object/way.c: see way.h. The ways of buckets whose objects lie here alone, and the table
 * of all. */
#include "flow/object/way.h"

#include "base/log.h"
#include "flow/coded/coded.h"
#include "flow/object/cloud.h"
#include "flow/object/versions.h"
#include "flow/own/txn.h"
#include "os/clock.h"
#include "s3/read.h"

/* ---- commits ---- */

/* The bucket was made an erasure-coded one while the bytes came in: the slices are made now. */
static struct err *code_late(struct node *n, const struct bucket *before, struct str name)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        const struct bucket *b = snapshot_bucket_by_id(s, before->bid);
        struct coded_repaired repaired;
        if (b == NULL || !flow__is_coded(b))
                return NULL;
        return flow__coded_repair(n, s, b, name, false, &repaired);
}

void flow__code_copy(struct node *n, const struct bucket *b, struct str name)
{
        log_err(LOG_INFO, "flow", code_late(n, b, name), "the slices of a copy were not written; the next repair writes them");
}

static struct err *commit_alone(struct node *n, const struct bucket *b, struct str name,
                                struct flow_commit *c, struct put_attrs a)
{
        struct flow_source data = { .size = store_put_size(c->put), .put = c->put };
        struct flow_txn txn;
        struct err *e = flow__gather_null(n, b, name);
        if (e == NULL)
                e = flow__txn_begin(n, b, name, a.cond.kind == COND_NONE ? FLOW_REPLACES : FLOW_CHANGES, &data, &txn);
        if (e != NULL) {
                store_put_abort(c->put);
                return e;
        }
        a.layout = flow__txn_layout(&txn);
        a.same_keeps_version = a.same_keeps_version && !txn.own.partial;
        return flow__txn_end(&txn, store_put_commit(c->put, &a, &c->result));
}

static struct err *commit_here(struct node *n, const struct bucket *b, struct str name,
                               struct flow_commit *c)
{
        TRY(commit_alone(n, b, name, c, *c->attrs));
        return code_late(n, b, name);
}

static struct err *commit_copy(struct node *n, const struct bucket *b, struct str name,
                               struct flow_commit *c)
{
        struct put_attrs dated = *c->attrs;
        dated.mtime_ns = flow__cloud_mtime(dated.custom);
        TRY(commit_alone(n, b, name, c, dated));
        flow__code_copy(n, b, name);
        return NULL;
}

static struct err *commit_coded(struct node *n, const struct bucket *b, struct str name,
                                struct flow_commit *c)
{
        return flow__coded_commit(n, b, name, c->put, c->slices, c->attrs, &c->result);
}

static struct err *commit_cloud(struct node *n, const struct bucket *b, struct str name,
                                struct flow_commit *c)
{
        c->others = true;
        return flow__cloud_commit(n, b, name, c->put, c->attrs, &c->result, &c->custom);
}

/* ---- changes without content ---- */

static struct err *delete_here(struct node *n, const struct bucket *b, struct str name,
                               const struct obj_cond *cond)
{
        struct obj_key key = { b->bid, name };
        struct flow_txn txn;
        TRY(flow__txn_begin(n, b, name, FLOW_DELETES, NULL, &txn));
        return flow__txn_end(&txn, store_delete(n->store, &key, cond, b->props.fast));
}

/* In a bucket that keeps versions: what is not there can not be deleted, as elsewhere. */
static struct err *delete_by_marker(struct node *n, const struct bucket *b, struct str name,
                                    const struct obj_cond *cond)
{
        struct obj_cond present = { .kind = COND_PRESENT };
        struct put_result unused;
        struct err *e = flow_put_marker(n, b, name, cond != NULL ? cond : &present, &unused);
        return cond == NULL && err_code(e) == ERR_PRECONDITION
                       ? err_recode(e, ERR_NOT_FOUND, "no such object")
                       : e;
}

/* A job may have begun before the bucket's conversion. */
static struct err *delete_coded(struct node *n, const struct bucket *b, struct str name,
                                const struct obj_cond *cond)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        const struct bucket *now = flow__bucket_now(s, b);
        return (flow__is_coded(now) ? flow__coded_delete : flow__way_of(now)->delete)(n, now, name, cond);
}

static struct err *delete_copy(struct node *n, const struct bucket *b, struct str name,
                               const struct obj_cond *cond)
{
        return (flow__is_coded(b) ? flow__coded_delete : delete_here)(n, b, name, cond);
}

static struct err *set_custom_here(struct node *n, const struct bucket *b, struct str name,
                                   const struct stamp *only, struct str custom, bool replace)
{
        struct obj_key key = { b->bid, name };
        struct flow_txn txn;
        TRY(flow__txn_begin(n, b, name, FLOW_CHANGES, NULL, &txn));
        struct err *e = only != NULL ? store_set_custom_of(n->store, &key, *only, custom, replace, b->props.fast)
                                     : store_set_custom(n->store, &key, custom, replace, b->props.fast);
        TRY(flow__txn_end(&txn, e));
        return code_late(n, b, name);
}

static struct err *set_custom_copy(struct node *n, const struct bucket *b, struct str name,
                                   const struct stamp *only, struct str custom, bool replace)
{
        return (flow__is_coded(b) && flow__is_coded_now(n, b) ? flow__coded_set_custom : set_custom_here)(n, b, name, only, custom, replace);
}

/* A stamp identifies the cached copy, not the cloud's object, so a change of that record stays in the cluster. */
static struct err *set_custom_cloud(struct node *n, const struct bucket *b, struct str name,
                                    const struct stamp *only, struct str custom, bool replace)
{
        struct str tags = store_custom_get(custom, STR(S3_PAIR_TAGS));
        if (tags.p != NULL)
                return flow__cloud_set_tags(n, b, name, tags);
        return only != NULL ? set_custom_copy(n, b, name, only, custom, replace)
                            : flow__cloud_set_custom(n, b, name, custom, replace);
}

/* ---- the table ---- */

const struct flow_way flow__way_plain = { commit_here, delete_here, set_custom_here, false };
const struct flow_way flow__way_copy = { commit_copy, delete_copy, set_custom_copy, false };
static const struct flow_way versioned = { commit_here, delete_by_marker, set_custom_here, false },
                             coded = { commit_coded, delete_coded, set_custom_copy,
                                       true },
                             cloud = { commit_cloud, flow__cloud_delete, set_custom_cloud,
                                       true };

bool flow__writes_whole(struct node *n, const struct bucket *b)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        return flow__way_of(flow__bucket_now(s, b))->whole;
}

const struct flow_way *flow__way_of(const struct bucket *b)
{
        if (bck_is_remote(&b->bck))
                return &cloud;
        if (flow__is_coded(b))
                return &coded;
        return bucket_versions(&b->props) != VERSIONS_OFF ? &versioned : &flow__way_plain;
}
