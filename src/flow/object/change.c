/* flow/object/change.c: the changes of an object that write no data: deletes and custom metadata. */
#include "flow/object/change.h"

#include "flow/changes/record.h"
#include "flow/cloud/object.h"
#include "flow/cloud/tags.h"
#include "flow/object/condition.h"
#include "flow/object/direct.h"
#include "flow/object/page.h"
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
static const struct obj_cond *marker_cond(const struct obj_cond *cond)
{
        static const struct obj_cond present = { .kind = COND_PRESENT };
        return cond != NULL ? cond : &present;
}

/* Takes the error of that marker. */
static struct err *marker_err(struct node *n, const struct bucket *b, const struct obj_cond *cond, struct err *e)
{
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
                struct put_result unused;
                TRY(marker_err(n, now, cond, flow_put_marker(n, now, name, marker_cond(cond), &unused)));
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

/* ---- deletes in pages ---- */

_Static_assert(FLOW_PAGE_MAX == STORE_PAGE_MAX, "the store commits a page at once");

const struct bucket *flow__bucket_for_page(struct node *n, const struct snapshot *s, uint64_t bid)
{
        const struct bucket *b = snapshot_bucket_by_id(s, bid);
        bool usable = b != NULL && !bck_is_removed(&b->bck) && flow__commits_in_place(b);
        return usable && flow__txn_takes_pages(n, s, b) && !flow__is_watched(n, s, b) ? b : NULL;
}

bool flow_takes_pages(struct node *n, uint64_t bid)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        return flow__bucket_for_page(n, s, bid) != NULL;
}

struct deleting {
        struct flow_change log;
        struct flow_page_change txn;
};

static struct err *begin_deletion(struct node *n, const struct bucket *b, const struct flow_deletion *d, struct deleting *ret)
{
        enum versions keep = bucket_versions(&b->props);
        bool marks = keep != VERSIONS_OFF;
        ret->txn.change = (struct store_change){ .kind = marks ? STORE_MARKER : STORE_DELETE, .key = { b->bid, d->name }, .keep = keep,
                                                 .cond = marks ? marker_cond(d->cond) : d->cond, .fast = b->props.fast };
        if (marks)
                TRY(flow__gather_null(n, b, d->name));
        return flow__change_begin(n, b, d->name, marks ? CHANGE_MARKER : CHANGE_DELETE, 0, &ret->log);
}

static void end_deletion(struct node *n, const struct bucket *b, struct deleting *x, struct flow_deletion *d)
{
        const struct store_change *c = &x->txn.change;
        const struct obj_meta marker = { .marker = true, .has_id = c->keep == VERSIONS_ON, .born = c->result.stamp.hlc };
        bool marks = c->kind == STORE_MARKER;
        struct err *e = flow__change_end(&x->log, x->txn.done ? c->err : err_static(ERR_NOT_OWNER), marks ? &marker : NULL);
        if (!x->txn.done)
                return;
        d->done = true;
        d->err = delete_err(marks ? marker_err(n, b, d->cond, e) : e, b, d->name);
        if (d->err != NULL)
                return;
        d->kept = c->keep;
        d->marker = c->result.stamp;
        flow__index_forget(n, b, d->name);
}

void flow_delete_page(struct node *n, const struct bucket *b, struct flow_deletion *list, unsigned count)
{
        ASSERT(count <= FLOW_PAGE_MAX);
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        b = flow__bucket_for_page(n, s, b->bid);
        AUTO_FREE struct deleting *all = count > 0 && b != NULL ? calloc(count, sizeof(*all)) : NULL;
        struct flow_page_change *txns[FLOW_PAGE_MAX];
        unsigned begun = 0;
        if (all == NULL)
                return;
        for (; begun < count; begun++) {
                AUTO_ERR struct err *e = begin_deletion(n, b, &list[begun], &all[begun]);
                if (e != NULL)
                        break;
                txns[begun] = &all[begun].txn;
        }
        flow__txn_page(n, s, b, flow__page_holds, txns, begun);
        for (unsigned i = 0; i < begun; i++)
                end_deletion(n, b, &all[i], &list[i]);
}

/* ---- other changes ---- */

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
