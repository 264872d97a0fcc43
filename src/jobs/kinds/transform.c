/* jobs/kinds/transform.c: see transform.h.
 *
 * Each result records its origin: the source, its version and the transformer. An incremental job compares that with the
 * origin that a new result would have. It never replaces an object that has another source or none,
 * except a stale result of the same ETL (stale_results.h). */
#include "jobs/kinds/transform.h"

#include "base/pattern.h"
#include "cluster/control.h"
#include "etl/result.h"
#include "etl/samples.h"
#include "flow/object/input.h"
#include "jobs/core/attempt.h"
#include "jobs/core/names.h"
#include "jobs/kinds/kinds.h"
#include "jobs/kinds/stale_results.h"
#include "jobs/kinds/transform_report.h"
#include "os/clock.h"

#define THREADS_MIN 8u /* so that durable writes share commits */
#define REASON_MAX 2560u

static bool is_about_samples(const struct job_copy_options *o)
{
        return o->transform.samples || o->transform.members.n > 0;
}

static void add_text(struct digest *d, struct str s)
{
        if (s.n > 0)
                digest_update(d, s.p, s.n);
        digest_update(d, "", 1);
}

static bool any_covers(const json_t *patterns, const char *name)
{
        for (size_t i = 0; i < json_array_size(patterns); i++) {
                const char *pattern = json_string_value(json_array_get(patterns, i));
                if (pattern != NULL && pattern_covers(pattern, name, false))
                        return true;
        }
        return false;
}

static bool is_in_source(const struct job_plan *p, struct str name)
{
        struct str prefix = job__names_prefix(p->names);
        return str_starts(name, prefix) &&
               !(job__names_one_level(p->names) && str_find(str_skip(name, prefix.n), '/') >= 0);
}

bool transform_selects(const struct job_plan *p, struct str name)
{
        const struct job_transform_options *o = &p->copy.transform;
        struct str prefix = job__names_prefix(p->names);
        char relative[OBJECT_NAME_MAX + 1];
        if (!o->finds_stale) /* it has no patterns, and asks only about the names of its walk */
                return true;
        if (!is_in_source(p, name))
                return false;
        /* Patterns start below the directory that the prefix names, with or without its slash. */
        size_t skip = name.n > prefix.n && name.p[prefix.n] == '/' ? prefix.n + 1
                                                                   : MIN((size_t)o->strip, name.n);
        str_copy(relative, sizeof(relative), str_skip(name, skip));
        return (json_array_size(o->include) == 0 || any_covers(o->include, relative)) &&
               !any_covers(o->exclude, relative);
}

bool transform_excludes(const struct job_plan *p, struct str name)
{
        return is_in_source(p, name) && !transform_selects(p, name);
}

/* The value of transform.etl. */
static struct err *digest_of_names(struct job *j, struct str names, uint64_t *ret)
{
        AUTO_ARENA struct arena a;
        struct digest d;
        uint64_t owned = 0;
        arena_init(&a, 1024, 0);
        digest_init(&d, DIGEST_SHA256);
        while (names.n > 0) {
                struct etl_record r;
                TRY(etl_record_get(job_node(j)->etl, str_cut(&names, ','), &a, &r));
                add_text(&d, r.name);
                add_text(&d, r.owner);
                owned |= r.owner.n > 0 ? STALE_OWNED : 0;
        }
        *ret = (etl_digest_number(&d) & ~STALE_OWNED) | owned;
        return NULL;
}

struct err *transform_begin(struct transform *t, struct job *j, const struct job_plan *p,
                            struct job_walk *walk)
{
        const struct job_copy_options *o = &p->copy;
        struct digest d;
        unsigned workers;
        *t = (struct transform){ .job = j, .plan = p };
        TRY(transform_report_begin(j, job__names_prefix(p->names), &t->report));
        digest_init(&d, DIGEST_SHA256);
        TRY(etl_describe(job_node(j)->etl, o->etl, o->transform.args, &t->pace, &d, &workers));
        TRY(etl_permit(job_node(j)->etl, o->etl, str_of(p->user)));
        TRY(digest_of_names(j, o->etl, &t->etl));
        add_text(&d, o->transform.samples ? STR("/") : o->transform.members);
        if (str_eq(o->transform.dot, STR("last"))) /* The first dot gives the results of 0.8.0. */
                add_text(&d, o->transform.dot);
        for (unsigned i = 0; is_about_samples(o) && i < o->nextensions;
             i++) { /* they rename members */
                add_text(&d, o->extensions[i].from);
                add_text(&d, o->extensions[i].to);
        }
        t->identity = etl_digest_number(&d);
        t->pace.parallel = (unsigned)MIN(MAX(o->limits.workers, (int64_t)0), (int64_t)UINT16_MAX);
        if (o->limits.workers ==
            0) /* while half of the threads read and write, the others are at the workers */
                walk->workers = MAX(2 * workers, THREADS_MIN);
        walk->far = true; /* in the pool of jobs, its threads would keep other jobs from starting */
        walk->slow = true;
        return NULL;
}

struct err *transform_failed(const struct transform *t, struct str name, const struct err *e)
{
        char reason[REASON_MAX];
        return transform_report_failure(t->report, name,
                                        str_of(err_text(e, reason, sizeof(reason))));
}

/* ---- one object ---- */

struct item {
        const struct transform *t;
        const struct job_copy_options *o;
        const struct bucket *from, *to;
        struct str name, to_name;
        struct arena arena;
        bool exists,
                is_own; /* the destination has an object of that name; it is a result of this source, or a stale one */
        struct etl_origin old; /* if is_own */
        /* Of a shard's samples. They are reported after the shard is stored, because it may be repeated until then. */
        struct buf failures;
        uint64_t kept, dropped;
};

static void count(const struct item *it, enum transform_count what, uint64_t bytes)
{
        transform_report_count(it->t->report, what, 1);
        job_progress(it->t->job, 1, bytes);
}

static struct err *look_at_destination(struct item *it, uint64_t source)
{
        struct obj_meta m;
        struct err *e =
                flow_head_anywhere(job_node(it->t->job), it->to, it->to_name, &it->arena, &m);
        it->exists = e == NULL;
        bool is_result = it->exists && etl_origin_read(&m, &it->old);
        it->is_own = is_result && it->old.source == source;
        if (is_result && !it->is_own && it->o->transform.finds_stale &&
            stale_is_by(it->t, &it->old))
                return stale_check(it->t, it->from, it->to_name, &it->old, &it->is_own);
        if (err_code(e) != ERR_NOT_FOUND)
                return e;
        err_free(e);
        return NULL;
}

static struct err *refuse_to_replace(const struct item *it, const struct obj_meta *source)
{
        struct etl_origin o;
        bool swapped =
                etl_origin_read(source, &o) && o.source == etl_source_digest(it->to, it->to_name);
        return err_new(ERR_INVALID,
                       "\"" STR_FMT
                       "\" exists in the destination, and is not a result of this object%s",
                       STR_ARG(it->to_name),
                       swapped ? " but its original: are source and destination swapped?"
                               : "; a job that is not incremental (--all) replaces it");
}

/* Counts the object if it needs no work. */
static struct err *skip_if_current(struct item *it, bool *ret_skipped)
{
        struct node *n = job_node(it->t->job);
        struct obj_meta m;
        TRY(flow_head_anywhere(n, it->from, it->name, &it->arena, &m));
        struct etl_origin now = etl_origin_of(it->from, it->name, &m, it->t->identity);
        TRY(look_at_destination(it, now.source));
        if (it->exists && !it->is_own)
                return refuse_to_replace(it, &m);
        *ret_skipped = it->is_own
                               ? it->old.source == now.source && it->old.version == now.version &&
                                         it->old.transformer == now.transformer && !it->old.partial
                               : etl_dropped_has(n->etl, &now);
        if (*ret_skipped)
                count(it, it->is_own ? TRANSFORM_UNCHANGED : TRANSFORM_DROPPED, 0);
        /* Administrators' ETLs have no owner, and may replace each other's results. */
        if (!*ret_skipped && it->is_own && !stale_is_by(it->t, &it->old) &&
            ((it->t->etl | it->old.etl) & STALE_OWNED))
                return err_new(ERR_INVALID,
                               "\"" STR_FMT "\" is the result of another ETL: give another "
                               "destination, or replace it with --all",
                               STR_ARG(it->to_name));
        return NULL;
}

/* Counts the object if an earlier attempt has stored it. A shard with failures is read again, to list them. */
static struct err *skip_if_written(struct item *it, bool *ret_skipped)
{
        uint64_t bytes = 0;
        struct err *e = job__check_unwritten(it->t->job, it->to, it->to_name, &bytes);
        if (!job__was_done(e))
                return e;
        err_free(e);
        TRY(look_at_destination(it, etl_source_digest(it->from, it->name)));
        *ret_skipped = !it->is_own || !it->old.partial;
        if (*ret_skipped)
                count(it, TRANSFORM_DONE, bytes);
        return NULL;
}

/* The result of an earlier version must not outlive the decision to drop the object. */
static struct err *drop(struct item *it, const struct etl_origin *origin)
{
        if (it->to != NULL)
                TRY(look_at_destination(it, origin->source));
        bool replaces = it->is_own && it->old.source == origin->source;
        /* Results of 0.3.0 do not name their ETL. ETLs without owners delete them, as they did then. */
        bool is_unnamed = it->old.etl == 0 && !(it->t->etl & STALE_OWNED);
        if (replaces && !is_unnamed && !stale_is_by(it->t, &it->old))
                return err_new(ERR_INVALID,
                               "it is dropped, but \"" STR_FMT
                               "\" stays, because another ETL %s it: delete that object, or give "
                               "another destination",
                               STR_ARG(it->to_name),
                               it->old.etl != 0 ? "wrote" : "may have written");
        if (replaces && !it->o->transform.may_delete)
                return err_new(ERR_INVALID,
                               "it is dropped now, but this job may not delete its earlier result");
        if (replaces)
                TRY(stale_delete(it->t, it->to, it->to_name, &it->old));
        else if (it->is_own)
                TRY(stale_found(it->t, it->to, it->to_name, &it->old));
        etl_dropped_add(job_node(it->t->job)->etl, origin);
        count(it, TRANSFORM_DROPPED, 0);
        return NULL;
}

/* The earlier result of an object that fails is stale only if it was made of other data. Otherwise a broken
 * transformer would delete good results. */
static struct err *check_failed(struct item *it, const struct etl_origin *origin)
{
        if (it->to == NULL || !it->o->transform.finds_stale)
                return NULL;
        TRY(look_at_destination(it, origin->source));
        if (!it->is_own || (it->old.source == origin->source && it->old.version == origin->version))
                return NULL;
        return stale_found(it->t, it->to, it->to_name, &it->old);
}

/* Members are chosen without regard to case, so they are renamed that way too. */
static struct str rename_member(void *item, struct str member, struct arena *a)
{
        const struct job_copy_options *o = ((struct item *)item)->o;
        for (unsigned i = 0; i < o->nextensions; i++) {
                struct job_extension x = o->extensions[i];
                if (member.n <= x.from.n || member.p[member.n - x.from.n - 1] != '.')
                        continue;
                x.from = str_skip(member, member.n - x.from.n);
                if (str_eq_nocase(x.from, o->extensions[i].from))
                        return job_copy_name(
                                &(struct job_copy_options){ .extensions = &x, .nextensions = 1 },
                                member, a);
        }
        return member;
}

static struct err *sample_failed(void *item, struct str sample, struct err *e)
{
        struct item *it = item;
        char reason[REASON_MAX];
        if (!it->o->limits.continue_on_error)
                return err_wrap(e, "sample " STR_FMT, STR_ARG(sample));
        buf_add_lstr(&it->failures, sample);
        buf_add_lstr(&it->failures, str_of(err_text(e, reason, sizeof(reason))));
        err_free(e);
        return buf_err(&it->failures);
}

static struct err *report_samples(struct item *it)
{
        AUTO_BUF struct buf name = BUF_INIT;
        transform_report_count(it->t->report, TRANSFORM_DROPPED, it->dropped);
        for (struct buf_reader r = buf_reader_of(buf_str(&it->failures)); r.p != r.end;) {
                struct str sample = buf_get_lstr(&r), reason = buf_get_lstr(&r);
                buf_clear(&name);
                buf_printf(&name, STR_FMT "/" STR_FMT, STR_ARG(it->name), STR_ARG(sample));
                TRY(buf_err(&name));
                TRY(transform_report_failure(it->t->report, buf_str(&name), reason));
                job_note_error(it->t->job,
                               err_new(ERR_INVALID, "sample \"" STR_FMT "\" was left out: " STR_FMT,
                                       STR_ARG(buf_str(&name)), STR_ARG(reason)));
        }
        return NULL;
}

static struct err *compute(struct item *it, struct etl_input *in, struct etl_result *r)
{
        struct etls *etls = job_node(it->t->job)->etl;
        const char *job = job__id(it->t->job);
        in->user = str_of(it->t->plan->user);
        in->pace = &it->t->pace;
        in->ret_type = r->type;
        if (!is_about_samples(it->o))
                return etl_transform(etls, it->o->etl, it->o->transform.args, in, job, &r->data,
                                     &r->size);
        struct etl_samples s = { .names = it->o->etl,
                                 .args = it->o->transform.args,
                                 .job = job,
                                 .members = it->o->transform.members,
                                 .from = archive_format_of_name(it->name),
                                 .to = archive_format_of_name(it->to_name),
                                 .allow_missing_end = it->o->transform.allow_missing_end,
                                 .rename = rename_member,
                                 .failed = sample_failed,
                                 .arg = it };
        TRY(archive_dot_parse(it->o->transform.dot, &s.dot));
        if (s.to == ARCHIVE_NONE)
                return err_new(ERR_INVALID, "\"" STR_FMT "\" is not the name of a shard",
                               STR_ARG(it->to_name));
        struct err *e = etl_transform_samples(etls, &s, in, &r->data, &r->size);
        it->kept = s.kept;
        it->dropped = s.dropped;
        r->origin.partial = it->failures.n > 0;
        return err_code(e) == ERR_NOT_FOUND
                       ? err_recode(e, ERR_UNAVAILABLE, "the shard has changed")
                       : e;
}

static struct err *store(struct item *it, const struct etl_result *r)
{
        uint64_t bytes = r->size;
        struct err *e = !it->o->dry_run ? etl_result_store(job_node(it->t->job), r, it->to,
                                                           it->to_name, &bytes)
                                        : NULL;
        if (e != NULL && !job__was_done(e))
                return e;
        if (e == NULL && !it->o->dry_run)
                job__stored(it->t->job, it->to->bid, bytes);
        else
                job_progress(it->t->job, 1, bytes);
        err_free(e);
        transform_report_count(it->t->report, TRANSFORM_DONE, 1);
        if (it->o->transform.compares)
                TRY(transform_report_change(it->t->report, it->name, it->to_name));
        return report_samples(it);
}

static struct err *transform_open(struct item *it, struct flow_object *source)
{
        struct node *n = job_node(it->t->job);
        struct encryption encryption;
        struct etl_input in = etl_input_of(it->from, it->name, source, &encryption);
        struct etl_result r = { .source_pairs = source->meta.custom,
                                .origin = etl_origin_of(it->from, it->name, &source->meta,
                                                        it->t->identity) };
        stale_mark(it->t, it->name, it->to_name, &r.origin);
        int64_t begun = clock_mono_ns();
        struct err *e = compute(it, &in, &r);
        if (err_code(e) == ERR_NOT_FOUND) {
                err_free(e);
                return drop(it, &r.origin);
        }
        if (err_code(e) == ERR_INVALID)
                return err_first(check_failed(it, &r.origin), e);
        TRY(e);
        stat_transfer(&n->stats, stat_series(&n->stats, it->from->bid, job__kind(it->t->job)->name),
                      STAT_ETL_OFFLINE_N, r.size, clock_mono_ns() - begun);
        /* An empty shard must not replace an earlier result because the transformer is broken. */
        bool failed = r.origin.partial && it->kept == 0;
        e = failed ? check_failed(it, &r.origin) : store(it, &r);
        flow_spool_free(r.data);
        return e == NULL && failed ? report_samples(it) : e;
}

static struct err *transform_item(struct item *it)
{
        struct flow_object source;
        bool skipped = is_about_samples(it->o) && archive_format_of_name(it->name) == ARCHIVE_NONE;
        if (skipped)
                count(it, TRANSFORM_SKIPPED, 0);
        if (!skipped && it->to != NULL && !it->o->dry_run)
                TRY(skip_if_written(it, &skipped));
        if (!skipped && it->to != NULL && it->o->latest)
                TRY(flow_refresh(job_node(it->t->job), it->from, it->name));
        if (!skipped && it->to != NULL && it->o->transform.incremental)
                TRY(skip_if_current(it, &skipped));
        if (skipped)
                return NULL;
        TRY(flow_open_input(
                job_node(it->t->job), it->from, it->name,
                (struct flow_input){ .at_once = true, .seeks = is_about_samples(it->o) },
                &it->arena, &source));
        struct err *e = transform_open(it, &source);
        flow_object_close(&source);
        return e;
}

struct err *transform_object(const struct transform *t, const struct bucket *from, struct str name,
                             const struct bucket *to, struct str to_name)
{
        struct item it = { .t = t,
                           .o = &t->plan->copy,
                           .from = from,
                           .to = to,
                           .name = name,
                           .to_name = to_name,
                           .failures = BUF_INIT };
        arena_init(&it.arena, 2048, 0);
        struct err *e = transform_item(&it);
        buf_fini(&it.failures);
        arena_fini(&it.arena);
        return e;
}

/* ---- a source whose result gets another name ---- */

static struct err *try_transformer(struct item *it, struct flow_object *source, bool *ret_fails)
{
        struct encryption encryption;
        struct etl_input in = etl_input_of(it->from, it->name, source, &encryption);
        struct etl_result r = { .size = 0 };
        struct err *e = compute(it, &in, &r);
        *ret_fails = err_code(e) == ERR_INVALID || (e == NULL && r.origin.partial && it->kept == 0);
        if (e == NULL)
                flow_spool_free(r.data);
        else if (!*ret_fails && e->code != ERR_NOT_FOUND)
                return e;
        err_free(e);
        return NULL;
}

/* Its owner may not have reached it yet, so an absent result proves nothing. */
static struct err *fails_unchanged(struct item *it, uint64_t version, bool *ret)
{
        struct node *n = job_node(it->t->job);
        struct flow_object source;
        struct obj_meta m;
        TRY(flow_head_anywhere(n, it->from, it->name, &it->arena, &m));
        const struct etl_origin now = etl_origin_of(it->from, it->name, &m, it->t->identity);
        if (now.version != version)
                return NULL;
        TRY(look_at_destination(it, now.source));
        if (it->is_own && it->old.source == now.source && it->old.version == version)
                return NULL;
        TRY(flow_open_input(n, it->from, it->name,
                            (struct flow_input){ .seeks = is_about_samples(it->o) }, &it->arena,
                            &source));
        struct err *e = try_transformer(it, &source, ret);
        flow_object_close(&source);
        return e;
}

struct err *transform_fails_unchanged(const struct transform *t, const struct bucket *from,
                                      struct str name, uint64_t version, const struct bucket *to,
                                      bool *ret)
{
        struct item it = { .t = t,
                           .o = &t->plan->copy,
                           .from = from,
                           .to = to,
                           .name = name,
                           .failures = BUF_INIT };
        arena_init(&it.arena, 2048, 0);
        *ret = false;
        it.to_name = job_copy_name(it.o, name, &it.arena);
        struct err *e = it.to_name.p != NULL ? fails_unchanged(&it, version, ret)
                                             : err_static(ERR_NO_MEMORY);
        buf_fini(&it.failures);
        arena_fini(&it.arena);
        if (err_code(e) != ERR_NOT_FOUND)
                return e;
        err_free(e);
        return NULL;
}
