/* jobs/kinds/stale_results.c: see stale_results.h.
 *
 * One target sweeps while others still transform, so each name of the destination has one judge. If a source maps to
 * the name, the owner of that source decides (transform.c). Otherwise the owner of the name decides, in its sweep. */
#include "jobs/kinds/stale_results.h"

#include <ctype.h>

#include "cluster/control.h"
#include "flow/object/condition.h"
#include "jobs/core/ask.h"
#include "jobs/core/attempt.h"
#include "jobs/core/launch.h"
#include "jobs/core/names.h"
#include "jobs/kinds/kinds.h"
#include "jobs/kinds/transform_report.h"
#include "os/clock.h"

#define DELETE_PATH "/jobs/delete-result"
#define DELETE_NS (30 * NS_PER_SEC)

/* ---- from a result to its source ---- */

void stale_mark(const struct transform *t, struct str source, struct str result,
                struct etl_origin *o)
{
        const struct job_copy_options *c = &t->plan->copy;
        source = str_skip(source, MIN((size_t)c->transform.strip, source.n));
        result = str_skip(result, c->prepend.n);
        o->etl = t->etl;
        if (str_eq(source, result))
                return;
        const char *dot = memrchr(source.p, '.', source.n);
        ASSERT(dot != NULL); /* only the extension can differ */
        size_t stem = (size_t)(dot - source.p) + 1;
        for (size_t i = stem; i < source.n; i++)
                if (!isalnum((unsigned char)source.p[i])) /* the origin is sent in headers */
                        return;
        if (source.n - stem < sizeof(o->extension)) {
                str_copy(o->extension, sizeof(o->extension), str_skip(source, stem));
                o->cut = result.n - stem;
        }
}

bool stale_is_by(const struct transform *t, const struct etl_origin *o)
{
        if (o->etl != 0)
                return o->etl == t->etl;
        return !(t->etl & STALE_OWNED) && o->transformer == t->identity;
}

/* Undoes job_copy_name(), given the source's extension and the length of the result's. */
static struct err *source_name(const struct job_plan *p, struct str result, uint64_t cut,
                               struct str extension, struct arena *a, struct str *ret)
{
        struct str directory = job__names_prefix(p->names),
                   stem = str_skip(result, p->copy.prepend.n);
        directory.n = MIN(directory.n, (size_t)p->copy.transform.strip);
        stem.n -= (size_t)MIN(cut, (uint64_t)stem.n);
        *ret = str_printf(a, STR_FMT STR_FMT STR_FMT, STR_ARG(directory), STR_ARG(stem),
                          STR_ARG(extension));
        return ret->p != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

/* The source that a result would have by the job's i-th change of extension. With i == nextensions, by none. */
static struct err *candidate(const struct job_plan *p, struct str result, unsigned i,
                             struct arena *a, struct str *ret)
{
        struct job_extension x = i < p->copy.nextensions
                                         ? p->copy.extensions[i]
                                         : (struct job_extension){ STR(""), STR("") };
        while (str_starts(x.to, STR(".")))
                x.to = str_skip(x.to, 1);
        return source_name(p, result, x.to.n, x.from, a, ret);
}

/* Whether this source exists, and the job gives its result this name. */
static struct err *produces(const struct transform *t, const struct bucket *from, struct str source,
                            struct str result, struct arena *a, bool *ret)
{
        struct obj_meta m;
        struct str name = job_copy_name(&t->plan->copy, source, a);
        *ret = false;
        if (name.p == NULL)
                return err_static(ERR_NO_MEMORY);
        if (!str_eq(name, result) || !transform_selects(t->plan, source))
                return NULL;
        struct err *e = flow_head_for_change(job_node(t->job), from, source, a, &m);
        *ret = e == NULL;
        if (err_code(e) != ERR_NOT_FOUND && err_code(e) != ERR_INVALID_NAME)
                return e;
        err_free(e);
        return NULL;
}

/* stale_check(), which also gives the source's name. That is empty if the result is of another folder. */
static struct err *check_result(const struct transform *t, const struct bucket *from,
                                struct str name, const struct etl_origin *o, struct arena *a,
                                struct str *ret_source, bool *ret)
{
        bool current;
        *ret = false;
        TRY(source_name(t->plan, name, o->cut, str_of(o->extension), a, ret_source));
        /* Results of earlier releases do not record the extension. */
        for (unsigned i = 0; etl_source_digest(from, *ret_source) != o->source; i++) {
                if (i == t->plan->copy.nextensions) {
                        *ret_source = STR_NONE;
                        return NULL;
                }
                TRY(candidate(t->plan, name, i, a, ret_source));
        }
        if (!transform_selects(t->plan, *ret_source))
                return NULL;
        TRY(produces(t, from, *ret_source, name, a, &current));
        *ret = !current;
        return NULL;
}

struct err *stale_check(const struct transform *t, const struct bucket *from, struct str name,
                        const struct etl_origin *o, bool *ret)
{
        AUTO_ARENA struct arena a;
        struct str source;
        arena_init(&a, 2048, 0);
        return check_result(t, from, name, o, &a, &source, ret);
}

/* ---- deleting ---- */

struct deletion {
        uint64_t bid, fence;
        struct etl_origin origin;
        struct str name;
        const struct cluster_node *owner;
};

static struct err *delete_here(struct node *n, const struct bucket *b, const struct deletion *d)
{
        AUTO_ARENA struct arena a;
        struct obj_meta m;
        struct etl_origin o;
        arena_init(&a, 2048, 0);
        CAUSE_SCOPE((struct change_cause){ .fence = d->fence });
        struct err *e = flow_head_for_change(n, b, d->name, &a, &m);
        if (e == NULL && etl_origin_read(&m, &o) && o.source == d->origin.source &&
            o.version == d->origin.version && o.transformer == d->origin.transformer) {
                const struct obj_cond same = flow_unchanged(b, &m);
                e = flow_delete_if(n, b, d->name, &same);
        }
        if (err_code(e) == ERR_PRECONDITION ||
            err_code(e) == ERR_NOT_OWNER) /* the job tries again */
                return err_recode(e, ERR_UNAVAILABLE, "the result has just changed");
        if (err_code(e) != ERR_NOT_FOUND)
                return e;
        err_free(e);
        return NULL;
}

static void write_deletion(void *deletion, const struct cluster_node *target, struct buf *b)
{
        const struct deletion *d = deletion;
        (void)target;
        buf_add_u64(b, d->bid);
        buf_add_u64(b, d->fence);
        buf_add_u64(b, d->origin.source);
        buf_add_u64(b, d->origin.version);
        buf_add_u64(b, d->origin.transformer);
        buf_add_lstr(b, d->name);
}

static struct err *serve_deletion(struct jobs *js, struct str message, struct buf *out)
{
        AUTO_SNAPSHOT const struct snapshot *snap = cluster_pin(jobs__node(js)->cluster);
        struct buf_reader in = buf_reader_of(message);
        struct deletion d = { .bid = buf_get_u64(&in) };
        (void)out;
        d.fence = buf_get_u64(&in);
        d.origin.source = buf_get_u64(&in);
        d.origin.version = buf_get_u64(&in);
        d.origin.transformer = buf_get_u64(&in);
        d.name = buf_get_lstr(&in);
        if (in.bad)
                return err_new(ERR_MALFORMED, "the request to delete a result is truncated");
        TRY(object_stored_name_check(d.name));
        const struct bucket *b = snapshot_bucket_by_id(snap, d.bid);
        if (b == NULL || bck_is_removed(&b->bck))
                return err_new(ERR_UNAVAILABLE, "the result's target does not know its bucket");
        return delete_here(jobs__node(js), b, &d);
}

const struct job_route stale_routes[] = { { .path = DELETE_PATH, .answer = serve_deletion },
                                          { .path = NULL } };

static bool is_owner(void *deletion, const struct cluster_node *target)
{
        const struct deletion *d = deletion;
        return d->owner != NULL && strcmp(d->owner->id, target->id) == 0;
}

static struct err *delete_at_owner(struct job *j, const struct snapshot *snap, struct deletion *d)
{
        const struct job_ask ask = { DELETE_PATH, write_deletion, is_owner, d, DELETE_NS };
        struct job_answer *answers;
        unsigned n;
        TRY(jobs__ask(job__jobs(j), snap, &ask, &answers, &n));
        ASSERT(n <= 1);
        struct err *e = n == 1 ? answers[0].err : err_new(ERR_UNAVAILABLE, "its target is down");
        answers[0].err = NULL;
        jobs__answers_free(answers, n);
        return err_code(e) == ERR_STARTING || err_code(e) == ERR_OVERLOAD
                       ? err_recode(e, ERR_UNAVAILABLE, "its target is not ready")
                       : e;
}

struct err *stale_delete(const struct transform *t, const struct bucket *to, struct str name,
                         const struct etl_origin *o)
{
        AUTO_SNAPSHOT const struct snapshot *snap = cluster_pin(job_node(t->job)->cluster);
        struct deletion d = { to->bid, job__cause(t->job).fence, *o, name,
                              snapshot_owner_of(snap, snapshot_digest(to, name)) };
        if (t->plan->copy.dry_run)
                return transform_report_change(t->report, STR(""), name);
        struct err *e = job__is_ours(snap, to, name) ? delete_here(job_node(t->job), to, &d)
                                                     : delete_at_owner(t->job, snap, &d);
        return err_wrap(e, "cannot delete the earlier result \"" STR_FMT "\"", STR_ARG(name));
}

struct err *stale_found(const struct transform *t, const struct bucket *to, struct str name,
                        const struct etl_origin *o)
{
        enum transform_count what = TRANSFORM_STALE_OTHER;
        if (stale_is_by(t, o))
                what = t->plan->copy.transform.deletes_stale ? TRANSFORM_DELETED : TRANSFORM_STALE;
        if (what == TRANSFORM_DELETED)
                TRY(stale_delete(t, to, name, o));
        transform_report_count(t->report, what, 1);
        return NULL;
}

/* ---- the sweep ---- */

static struct err *sweep_one(const struct transform *t, const struct bucket *to, struct str name,
                             struct arena *a)
{
        AUTO_SNAPSHOT const struct snapshot *snap = NULL;
        const struct bucket *from;
        struct obj_meta m;
        struct etl_origin o;
        struct str own_source = STR_NONE;
        bool stale = false, taken = false, fails = false;
        TRY(job__bucket(t->job, t->plan->bid, &snap, &from));
        TRY(flow_head_anywhere(job_node(t->job), to, name, a, &m));
        if (etl_origin_read(&m, &o))
                TRY(check_result(t, from, name, &o, a, &own_source, &stale));
        if (own_source.n > 0 && t->plan->copy.transform.deletes_stale && stale_is_by(t, &o) &&
            transform_excludes(t->plan, own_source))
                transform_report_count(t->report, TRANSFORM_EXCLUDED, 1);
        for (unsigned i = 0; stale && !taken && i <= t->plan->copy.nextensions; i++) {
                struct str source;
                TRY(candidate(t->plan, name, i, a, &source));
                TRY(produces(t, from, source, name, a, &taken));
        }
        if (!stale || taken)
                return NULL;
        if (t->plan->copy.transform.deletes_stale && stale_is_by(t, &o))
                TRY(transform_fails_unchanged(t, from, own_source, o.version, to, &fails));
        return fails ? NULL : stale_found(t, to, name, &o);
}

static struct err *visit(struct job *j, const struct bucket *to, struct str name, void *transform)
{
        const struct transform *t = transform;
        AUTO_ARENA struct arena a;
        arena_init(&a, 2048, 0);
        struct err *e = sweep_one(t, to, name, &a);
        enum err_code code = err_code(e);
        if (e == NULL || code == ERR_UNAVAILABLE || code == ERR_BUCKET_NOT_FOUND ||
            code == ERR_NOT_OWNER || code == ERR_CANCELLED)
                return e;
        return job__passed_by(j, t->plan, e);
}

struct err *stale_sweep(struct transform *t)
{
        struct job_names *results;
        TRY(job_names_prefix(t->plan->under, &results));
        struct err *e =
                job__each(t->job, &(struct job_walk){ .bid = t->plan->to_bid,
                                                      .sel = results,
                                                      .fn = visit,
                                                      .arg = t,
                                                      .workers = t->plan->copy.limits.workers });
        job_names_free(results);
        return e;
}
