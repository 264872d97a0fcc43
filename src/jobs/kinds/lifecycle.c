/* jobs/kinds/lifecycle.c: lifecycle: ends what the lifecycle rules of S3 buckets say is to end: current versions (by a delete
 * marker where versions are kept), older versions, delete markers that hide nothing, uploads that nobody completes.
 *
 * A walk over the records of each bucket with rules, older versions included, in order: the current version of a name
 * comes first, then the older ones, the newest first. So one version back and a count are all that judging needs
 * (s3/lifecycle.h). Each end is on the condition that the record is still the one that was judged, and what an object lock
 * protects stays. Begins by itself four times a day. Buckets take turns, a page each. What a page ends is deleted in bulk.
 *
 * A repair may be waiting for the space that expiry frees, so no bucket's rebalance holds up the walk. A job that a client waits for
 * then reads the cluster's listing. Otherwise, in a replicated bucket the walk
 * judges the names whose latest revision is here. It is repeated until it has seen all names. */
#include "jobs/kinds/lifecycle.h"

#include "base/list.h"
#include "cluster/buckets.h"
#include "flow/crypt/plaintext.h"
#include "flow/list/scoped.h"
#include "flow/object/page.h"
#include "flow/own/bulk.h"
#include "flow/own/cause.h"
#include "flow/repair/count.h"
#include "flow/site/hold.h"
#include "flow/site/message.h"
#include "flow/site/sites.h"
#include "jobs/core/job.h"

#include "flow/object/retention.h"
#include "flow/object/upload_list.h"
#include "flow/object/versions.h"
#include "jobs/core/launch.h"
#include "os/clock.h"
#include "os/date.h"
#include "s3/lifecycle.h"

#define PAGE_RECORDS 1000u
#define SETTLE_POLL_NS (NS_PER_SEC / 5)
#define DATE_WAIT_NS (10 * NS_PER_SEC)

/* A version that is judged when the next record is known. */
struct seen {
        bool any;
        char key[OBJECT_KEY_MAX];
        size_t key_n;
        struct obj_meta meta; /* without texts */
        struct buf custom;
        unsigned newer;       /* older versions that are newer than this one */
        int64_t since_ns;     /* when its successor was made */
};
/* A version that is to end. */
struct due {
        struct str name;
        enum s3_life_action action;
        struct obj_meta meta;
        struct stamp head;
        bool locked;
        bool is_latest; /* `head` was checked */
        bool ended;     /* by a page of deletes */
};
/* Those of one page, which can also judge the last version of the previous page. */
struct due_list {
        struct arena arena;
        unsigned n, names;
        struct due versions[PAGE_RECORDS + 1];
        unsigned first[PAGE_RECORDS + 2]; /* of each name, and then n */
};
struct life {
        struct job *job;
        const struct bucket *bucket; /* of a page */
        uint64_t bid;
        struct arena arena;          /* of the rules */
        struct s3_life rules;
        int64_t now_ns, day_ns;
        struct seen last;
        const struct snapshot *snap; /* of a page */
        bool moving;       /* during a page of this walk, names may not have been at their owners */
        struct stamp head; /* of the name of `last` */
        bool is_latest;    /* that revision was checked */
        struct due_list *due; /* of a page */
        bool may_list;
        struct list link;  /* in pass.walks */
        struct buf after;  /* the last key of the previous page */
        int64_t began_ns;  /* clock_mono of the first page */
        struct site_hold hold;
        atomic_bool failed;
        bool extra;        /* it began during the pass, because the bucket was due again */
};
/* One walk of each bucket. */
struct pass {
        struct job *job;
        const struct job_plan *plan;
        struct list walks; /* those that have more pages */
        unsigned left;     /* of them, without the extra ones */
        uint64_t moving;   /* a bucket that has to be walked again, or 0 */
        bool failed;
};

static _Atomic int64_t applied_ns; /* clock_mono, for jobs_lifecycle_age_ns(); 0: there are no rules */

static int64_t day_ns_of(const struct node *n)
{
        return n->day_ns > 0 ? n->day_ns : S3_LIFE_DAY_NS;
}

/* ---- rules ---- */

static struct err *read_rules(struct life *l)
{
        AUTO_SNAPSHOT const struct snapshot *snap = NULL;
        const struct bucket *b;
        struct s3_fault fault;
        struct str text;
        TRY(job__bucket(l->job, l->bid, &snap, &b));
        TRY(flow_site_lifecycle(job_node(l->job), b, &l->arena, &text));
        if (text.n > 0 && s3_life_read(&l->arena, text, &l->rules, &fault) != S3_OK)
                return err_new(ERR_CORRUPT, "lifecycle rules: %s", fault.text);
        return NULL;
}

/* ---- ends ---- */

static struct str seen_key(const struct seen *s)
{
        return (struct str){ s->key, s->key_n };
}

static struct err *expire(struct life *l, const struct due *d)
{
        struct obj_cond same = { .kind = COND_STAMP, .stamp = d->meta.stamp };
        return flow_delete_if(job_node(l->job), l->bucket, d->name, &same);
}

static struct err *end_version(struct life *l, const struct due *d)
{
        return d->locked ? NULL
                         : flow_drop_version(job_node(l->job), l->bucket, d->name,
                                             obj_version_id(&d->meta), &d->meta.stamp);
}

static void note_error(struct life *l, struct err *e)
{
        l->failed = true;
        if (l->moving) /* the next walk tries again */
                err_free(e);
        else
                job_note_error(l->job, e);
}

static void carry_out(struct life *l, const struct due *d)
{
        CAUSE_SCOPE(flow_cause_via(VIA_LIFECYCLE));
        unsigned tries = 0;
        struct err *e;
        if (d->ended || !flow_site_releases(job_node(l->job), l->bucket, d->name, &d->meta, &l->hold))
                return;
        do
                e = d->action == S3_LIFE_EXPIRE ? expire(l, d) : end_version(l, d);
        while (l->may_list && !l->moving && job__try_again(l->job, &e, &tries));
        switch (err_code(e)) {
        case ERR_NONE:
                job_progress(l->job, 1, d->meta.size);
                break;
        case ERR_NOT_FOUND: /* changed meanwhile: the next run judges anew */
        case ERR_PRECONDITION:
        case ERR_NOT_OWNER:
                err_free(e);
                break;
        default:
                note_error(l, e);
        }
}

static void carry_out_name(void *arg, unsigned k)
{
        struct life *l = arg;
        struct due *first = &l->due->versions[l->due->first[k]];
        if (l->moving && !first->is_latest)
                first->is_latest = flow_replica_is_latest(job_node(l->job), l->snap, l->bucket, first->name, first->head);
        for (unsigned i = l->due->first[k]; i < l->due->first[k + 1] && (!l->moving || first->is_latest); i++)
                carry_out(l, &l->due->versions[i]);
}

/* A failure is left to carry_out(), whose condition makes a second attempt harmless. */
static void expire_together(struct life *l, struct due *const *due, unsigned count)
{
        CAUSE_SCOPE(flow_cause_via(VIA_LIFECYCLE));
        struct flow_deletion list[FLOW_PAGE_MAX];
        struct obj_cond same[FLOW_PAGE_MAX];
        for (unsigned i = 0; i < count; i++) {
                same[i] = (struct obj_cond){ .kind = COND_STAMP, .stamp = due[i]->meta.stamp };
                list[i] = (struct flow_deletion){ .name = due[i]->name, .cond = &same[i] };
        }
        flow_delete_page(job_node(l->job), l->bucket, list, count);
        for (unsigned i = 0; i < count; i++) {
                due[i]->ended = list[i].done && list[i].err == NULL;
                if (due[i]->ended)
                        job_progress(l->job, 1, due[i]->meta.size);
                err_free(list[i].err);
        }
}

/* Expires the names of which nothing else is due, and returns how many names are left. A bucket that is replicated to
 * another site takes no pages, so nothing is held back here. */
static unsigned expire_in_pages(struct life *l)
{
        struct due_list *list = l->due;
        struct due *page[FLOW_PAGE_MAX];
        unsigned count = 0, left = list->names;
        for (unsigned k = 0; !l->moving && k < list->names; k++) {
                struct due *d = &list->versions[list->first[k]];
                if (list->first[k + 1] == list->first[k] + 1 && d->action == S3_LIFE_EXPIRE)
                        page[count++] = d;
                if (count < FLOW_PAGE_MAX && k + 1 < list->names)
                        continue;
                expire_together(l, page, count);
                while (count > 0)
                        left -= page[--count]->ended;
        }
        return left;
}

static void carry_out_page(struct life *l)
{
        struct due_list *list = l->due;
        if (list->n == 0)
                return;
        list->first[list->names] = list->n;
        if (expire_in_pages(l) > 0)
                flow_bulk_each(job_node(l->job), l->bucket, list->names, carry_out_name, l);
        const struct due *last = &list->versions[list->first[list->names - 1]];
        if (str_eq(last->name, object_name_of(seen_key(&l->last)))) /* its versions may continue on the next page */
                l->is_latest = last->is_latest;
}

static struct err *add_due(struct life *l, const struct seen *s, enum s3_life_action action)
{
        struct due_list *list = l->due;
        struct str name = str_arena(&list->arena, object_name_of(seen_key(s)));
        struct obj_meta meta = s->meta;
        meta.custom = str_arena(&list->arena, buf_str(&s->custom));
        if (name.p == NULL || meta.custom.n != s->custom.n)
                return err_static(ERR_NO_MEMORY);
        ASSERT(list->n < ARRAY_LEN(list->versions));
        if (list->n == 0 || !str_eq(name, list->versions[list->n - 1].name))
                list->first[list->names++] = list->n;
        list->versions[list->n++] =
                (struct due){ .name = name,
                              .action = action,
                              .meta = meta,
                              .head = l->head,
                              .is_latest = l->is_latest,
                              .locked = lock_holds(&l->bucket->props, buf_str(&s->custom),
                                                   date_earliest_ns(), false) };
        return NULL;
}

/* ---- judging ---- */

/* alone: no older version of its name follows. */
static struct err *judge(struct life *l, const struct seen *s, bool alone)
{
        AUTO_ARENA struct arena a = { .chunks = NULL };
        struct s3_tags tags = { .n = 0 };
        struct s3_fault unused;
        bool latest = !object_is_older(seen_key(s));
        struct str text = store_custom_get(buf_str(&s->custom), STR(S3_PAIR_TAGS));
        if (!s->any)
                return NULL;
        arena_init(&a, 1024, 0);
        if (text.n > 0 && s3_read_tagging_header(&a, text, S3_OBJECT_TAGS_MAX, &tags, &unused) != S3_OK)
                tags.n = 0;
        const struct s3_life_object o = { .key = object_name_of(seen_key(s)), .tags = &tags, .size = s->meta.size, .modified_ns = s->meta.mtime_ns,
                                          .latest = latest, .marker = s->meta.marker, .alone = latest && alone && !l->moving, .noncurrent_since_ns = s->since_ns,
                                          .newer_noncurrent = s->newer };
        enum s3_life_action action = s3_life_judge(&l->rules, &o, l->now_ns, l->day_ns, NULL);
        return action != S3_LIFE_KEEP ? add_due(l, s, action) : NULL;
}

/* Takes a record in, and judges the one before. */
static struct err *take(struct life *l, struct str key, const struct obj_meta *m)
{
        struct seen *s = &l->last;
        bool follows = s->any && object_is_older(key) && str_eq(object_name_of(key), object_name_of(seen_key(s)));
        unsigned newer = follows && object_is_older(seen_key(s)) ? s->newer + 1 : 0;
        int64_t since = follows ? s->meta.mtime_ns : m->mtime_ns;
        TRY(judge(l, s, !follows));
        if (!follows) {
                l->head = m->stamp;
                l->is_latest = false;
        }
        buf_clear(&s->custom);
        buf_adds(&s->custom, m->custom);
        TRY(buf_err(&s->custom));
        memcpy(s->key, key.p, key.n);
        s->key_n = key.n;
        s->meta = *m;
        s->meta.size = flow_plain_size(&s->meta);
        s->meta.custom = s->meta.cksum = STR_NONE;
        s->newer = newer;
        s->since_ns = since;
        s->any = true;
        return NULL;
}

/* ---- the walk ---- */

/* Waits for the bucket's rebalance, but only until the next run is due. */
static struct err *wait_settled(struct job *j, uint64_t bid)
{
        int64_t end = clock_mono_ns() + day_ns_of(job_node(j)) / 4;
        while (job__sleep(j, SETTLE_POLL_NS)) {
                AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(job_node(j)->cluster);
                if (flow_is_at_owners(job_node(j), s, bid) || clock_mono_ns() >= end)
                        return NULL;
        }
        return job__cancelled();
}

struct listed {
        struct arena *arena;
        unsigned n;
        bool no_memory;
        struct {
                struct str key;
                struct obj_meta meta;
        } rows[PAGE_RECORDS];
};

static void add_listed(void *arg, const struct flow_list_entry *e)
{
        struct listed *p = arg;
        struct str key = str_arena(p->arena, e->name), custom = str_arena(p->arena, e->meta->custom);
        p->no_memory |= key.n != e->name.n || custom.n != e->meta->custom.n;
        p->rows[p->n].key = key;
        p->rows[p->n].meta = *e->meta;
        p->rows[p->n++].meta.custom = custom;
}

static struct err *listed_page(struct life *l, struct buf *after, bool *ret_more)
{
        const struct flow_list_options o = { .start_after = buf_str(after), .page_size = PAGE_RECORDS, .versions = true, .full = true };
        AUTO_FREE struct listed *p = calloc(1, sizeof(*p));
        AUTO_ARENA struct arena a;
        struct str last;
        arena_init(&a, 64 * 1024, 0);
        if (p == NULL)
                return err_static(ERR_NO_MEMORY);
        p->arena = &a;
        unsigned tries = 0;
        struct err *e;
        do {
                p->n = 0;
                e = flow_list_owned(job_node(l->job), l->snap, l->bucket, l->began_ns, &o,
                                    add_listed, p, &a, ret_more, &last);
        } while (job__try_again(l->job, &e, &tries));
        TRY(e);
        if (p->no_memory)
                return err_static(ERR_NO_MEMORY);
        for (unsigned i = 0; i < p->n; i++)
                if (job__is_ours(l->snap, l->bucket, p->rows[i].key))
                        TRY(take(l, p->rows[i].key, &p->rows[i].meta));
        buf_clear(after);
        buf_adds(after, last);
        return *ret_more ? buf_err(after) : judge(l, &l->last, true);
}

static struct err *judge_page(struct life *l, struct buf *after, bool *ret_more)
{
        const struct snapshot *snap = l->snap;
        struct obj_meta m;
        struct scan *scan;
        struct str key;
        struct err *e = NULL;
        unsigned seen = 0;
        bool here = flow_is_at_owners(job_node(l->job), snap, l->bid);
        if (!here && l->may_list && l->bucket->props.redundancy > 1)
                return listed_page(l, after, ret_more);
        l->moving = l->moving || !here;
        *ret_more = false;
        if (l->moving && l->bucket->props.redundancy <= 1) /* a name's versions may not all be here */
                return NULL;
        TRY(store_scan_open_versions(job_node(l->job)->store, l->bid, STR_NONE, buf_str(after), false, &scan));
        while (e == NULL && seen < PAGE_RECORDS && store_scan_next(scan, true, &key, &m)) {
                seen++;
                if (job__is_ours(snap, l->bucket, key))
                        e = take(l, key, &m);
                if (seen == PAGE_RECORDS) {
                        buf_clear(after);
                        buf_adds(after, key);
                        e = err_first(e, buf_err(after));
                }
        }
        e = err_first(e, store_scan_close(scan));
        *ret_more = seen == PAGE_RECORDS;
        if (e == NULL && !*ret_more)
                e = judge(l, &l->last, true);
        return e;
}

static struct err *page(struct life *l, struct buf *after, bool *ret_more)
{
        AUTO_SNAPSHOT const struct snapshot *snap = NULL;
        if (!job_go_on(l->job))
                return job__cancelled();
        TRY(job__bucket(l->job, l->bid, &snap, &l->bucket));
        l->snap = snap;
        AUTO_FREE struct due_list *due = l->due = calloc(1, sizeof(*due));
        if (due == NULL)
                return err_static(ERR_NO_MEMORY);
        arena_init(&due->arena, 4096, 0);
        struct err *e = judge_page(l, after, ret_more);
        carry_out_page(l);
        arena_fini(&due->arena);
        l->due = NULL;
        return e;
}

static struct err *abort_if_due(void *arg, const struct upload_info *u)
{
        struct life *l = arg;
        AUTO_SNAPSHOT const struct snapshot *snap = NULL;
        const struct bucket *b;
        if (!s3_life_aborts(&l->rules, u->name, u->created_ns, l->now_ns, l->day_ns))
                return NULL;
        if (job__aborted(l->job))
                return job__cancelled();
        TRY(job__bucket(l->job, l->bid, &snap, &b));
        struct err *e = flow_upload_abort(job_node(l->job), b, u->name, u->id);
        if (err_code(e) != ERR_NONE && err_code(e) != ERR_UPLOAD_NOT_FOUND)
                note_error(l, e);
        else
                err_free(e);
        return NULL;
}

static bool has_rule_for_uploads(const struct s3_life *rules)
{
        for (unsigned i = 0; i < rules->n; i++)
                if (rules->rules[i].enabled && rules->rules[i].abort_days != 0)
                        return true;
        return false;
}

static struct err *abort_uploads(struct life *l)
{
        AUTO_SNAPSHOT const struct snapshot *snap = NULL;
        const struct bucket *b;
        if (!has_rule_for_uploads(&l->rules)) /* a listing of uploads fails while a disk is away */
                return NULL;
        TRY(job__bucket(l->job, l->bid, &snap, &b));
        unsigned tries = 0;
        struct err *e;
        do
                e = flow_uploads_each(job_node(l->job), b, UPLOADS_OWNED, abort_if_due, l);
        while (l->may_list && !l->moving && job__try_again(l->job, &e, &tries));
        return e;
}

/* Rules and date are read for each page, because a walk can last longer than they do. */
static struct err *advance(struct life *l, bool *ret_more)
{
        arena_fini(&l->arena);
        arena_init(&l->arena, 4096, 0);
        l->rules = (struct s3_life){ .n = 0 };
        l->now_ns = date_earliest_ns();
        TRY(read_rules(l));
        if (l->rules.n == 0)
                return NULL;
        if (l->after.n == 0)
                l->began_ns = clock_mono_ns();
        TRY(page(l, &l->after, ret_more));
        return *ret_more ? NULL : abort_uploads(l);
}

static void end_walk(struct pass *p, struct life *l)
{
        flow_sites_note_held(job_node(l->job), l->bid, REMOVER_LIFECYCLE, l->hold.objects,
                             l->hold.bytes);
        p->left -= !l->extra;
        p->failed |= l->failed;
        if (l->moving)
                p->moving = l->bid;
        list_remove(&l->link);
        ASSERT(p->walks.next != &l->link && p->walks.prev != &l->link);
        buf_fini(&l->after);
        buf_fini(&l->last.custom);
        arena_fini(&l->arena);
        free(l);
}

/* One page. The walk then goes to the end of the queue, or is freed. */
static struct err *take_turn(struct pass *p, struct life *l)
{
        bool more = false;
        struct err *e = advance(l, &more);
        if (err_code(e) == ERR_CANCELLED)
                return e;
        if (e == NULL && more) {
                list_remove(&l->link);
                list_append(&p->walks, &l->link);
                return NULL;
        }
        if (err_code(e) == ERR_BUCKET_NOT_FOUND)
                err_free(e);
        else if (e != NULL)
                note_error(l, e);
        end_walk(p, l);
        return NULL;
}

static bool is_walking(struct pass *p, uint64_t bid)
{
        LIST_FOREACH(pos, &p->walks)
                if (LIST_ENTRY(pos, struct life, link)->bid == bid)
                        return true;
        return false;
}

static struct err *begin_walks(struct pass *p, bool extra)
{
        AUTO_SNAPSHOT const struct snapshot *snap = cluster_pin(job_node(p->job)->cluster);
        for (size_t i = 0; i < snap->bucket_count; i++) {
                const struct bucket *b = snapshot_bucket_at(snap, i);
                if (!b->props.lifecycle || bck_is_removed(&b->bck) || (p->plan->bid != 0 && p->plan->bid != b->bid) ||
                    (extra && is_walking(p, b->bid)))
                        continue;
                struct life *l = malloc(sizeof(*l));
                if (l == NULL)
                        return err_static(ERR_NO_MEMORY);
                *l = (struct life){ .job = p->job, .bid = b->bid, .may_list = p->plan->launched, .day_ns = day_ns_of(job_node(p->job)), .extra = extra };
                list_append(&p->walks, &l->link);
                p->left += !extra;
                TRY(take_turn(p, l));
        }
        return NULL;
}

/* While a large bucket is being walked, the others start again whenever they are due. */
static struct err *run_pass(struct pass *p)
{
        int64_t begun_ns = clock_mono_ns();
        list_init(&p->walks);
        struct err *e = begin_walks(p, false);
        while (e == NULL && !list_empty(&p->walks)) {
                e = take_turn(p, LIST_ENTRY(p->walks.next, struct life, link));
                if (e == NULL && p->left > 0 && clock_mono_ns() - begun_ns > day_ns_of(job_node(p->job)) / 4) {
                        e = begin_walks(p, true);
                        begun_ns = clock_mono_ns();
                }
        }
        while (!list_empty(&p->walks))
                end_walk(p, LIST_ENTRY(p->walks.next, struct life, link));
        ASSERT(p->left == 0);
        return e;
}

static struct err *await_date(struct job *j)
{
        for (int64_t end = clock_mono_ns() + DATE_WAIT_NS; date_earliest_ns() == 0;) {
                if (clock_mono_ns() > end)
                        return err_new(ERR_CONFLICT, "no majority of the voters agrees on the date: see \"orlop health\"");
                if (!job__sleep(j, SETTLE_POLL_NS))
                        return job__cancelled();
        }
        return NULL;
}

static struct err *lifecycle(struct job *j, void *plan)
{
        TRY(await_date(j));
        for (;;) {
                struct pass p = { .job = j, .plan = plan };
                TRY(run_pass(&p));
                if (p.moving == 0 && !p.failed && p.plan->bid == 0)
                        applied_ns = clock_mono_ns();
                if (p.moving == 0)
                        return NULL;
                TRY(wait_settled(j, p.moving));
        }
}

int64_t jobs_lifecycle_age_ns(void)
{
        int64_t since = applied_ns;
        return since != 0 ? clock_mono_ns() - since : 0;
}

bool jobs_lifecycle_is_overdue(const struct node *n)
{
        return jobs_lifecycle_age_ns() > day_ns_of(n);
}

static struct err *look(struct jobs *js, const struct snapshot *snap)
{
        bool recent, any = snapshot_any_lifecycle(snap);
        if (!any || applied_ns == 0)
                applied_ns = any ? clock_mono_ns() : 0;
        if (!any || date_earliest_ns() == 0)
                return NULL;
        TRY(jobs__ran_within(js, "lifecycle", day_ns_of(jobs__node(js)) / 4, &recent));
        if (recent)
                return NULL;
        return jobs__start_here(js, snap, "lifecycle", "");
}

const struct job_work job_work_lifecycle = {
        .part = lifecycle, .start = jobs__start_plain, .destroys = true, .look = look, .look_every_ns = NS_PER_SEC
};
