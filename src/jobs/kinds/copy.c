/* jobs/kinds/copy.c: copy-bck and copy-listrange: copies objects between two buckets under new names;
 * etl-bck and etl-listrange: the same through transformations (transform.c).
 *
 * One pass over the source, each target over what it owns of it, while the copies belong to whoever owns their names;
 * with "synchronize" a second pass over the destination removes what the source lacks. A
 * source object that vanishes during the walk is skipped; a listed name that does not exist is noted. So is an object
 * whose name or metadata the destination refuses, or that loses its tags or its lock. Any other failure ends the job
 * unless the client asked to go on. */
#include "jobs/core/launch.h"
#include "jobs/core/walk_pages.h"

#include <stdio.h>

#include "flow/object/condition.h"
#include "flow/object/copy.h"
#include "jobs/core/ask.h"
#include "jobs/core/attempt.h"
#include "jobs/core/disks.h"
#include "jobs/core/dot.h"
#include "jobs/core/names.h"
#include "jobs/kinds/kinds.h"
#include "jobs/kinds/name_clash.h"
#include "jobs/kinds/stale_results.h"
#include "jobs/kinds/transform.h"

/* One attempt of a target's part. */
struct copying {
        const struct job_plan *plan;
        struct transform transform; /* if the plan has ETLs */
};

struct str job_copy_name(const struct job_copy_options *o, struct str name, struct arena *a)
{
        name = str_skip(name, MIN((size_t)o->transform.strip, name.n));
        const char *dot = name.n ? memrchr(name.p, '.', name.n) : NULL;
        struct str stem = name, ext = STR(""), out;
        char *p;

        if (dot) {
                struct str have = str_skip(name, (size_t)(dot - name.p) + 1);

                for (unsigned i = 0; i < o->nextensions; i++)
                        if (str_eq(o->extensions[i].from, have)) {
                                stem.n = (size_t)(dot - name.p) + 1;
                                ext = o->extensions[i].to;
                                while (ext.n > 0 && ext.p[0] == '.')
                                        ext = str_skip(ext, 1);
                                break;
                        }
        }
        out.n = o->prepend.n + stem.n + ext.n;
        out.p = p = arena_alloc(a, out.n + 1);
        if (!p)
                return STR_NONE;
        if (o->prepend.n)
                memcpy(p, o->prepend.p, o->prepend.n);
        if (stem.n)
                memcpy(p + o->prepend.n, stem.p, stem.n);
        if (ext.n)
                memcpy(p + o->prepend.n + stem.n, ext.p, ext.n);
        return out;
}

/* A new extension replaces what follows a name's last dot, and that dot may be part of the prefix. */
struct str job_copy_prefix(const struct job_copy_options *o, struct str prefix, struct arena *a)
{
        prefix = str_skip(prefix, MIN((size_t)o->transform.strip, prefix.n));
        const char *dot =
                o->nextensions > 0 && prefix.n > 0 ? memrchr(prefix.p, '.', prefix.n) : NULL;

        if (dot != NULL)
                prefix.n = (size_t)(dot - prefix.p) + 1;
        return job_copy_name(&(struct job_copy_options){ .prepend = o->prepend }, prefix, a);
}

/* PRECONDITION: the copy needs no repeating. */
static struct err *check_uncopied(struct job *j, const struct bucket *from, struct str name, const struct bucket *to,
                                  struct str to_name, uint64_t *ret_bytes)
{
        if (from->bid == to->bid) /* the source may be a copy that this job has made */
                TRY(job__check_unwritten(j, from, name, NULL));
        return job__check_unwritten(j, to, to_name, ret_bytes);
}

static struct err *write_copy(struct job *j, const struct job_plan *p, const struct bucket *from, struct str name,
                              const struct bucket *to, struct str to_name, struct flow_page_result *ret)
{
        TRY(check_uncopied(j, from, name, to, to_name, &ret->bytes));
        if (p->copy.latest)
                TRY(flow_refresh(job_node(j), from, name));
        return flow_copy_what_fits(job_node(j), from, name, to, to_name, &ret->bytes, &ret->loss);
}

/* Takes r->err. */
static struct err *count_copy(struct job *j, const struct job_plan *p, struct str name, const struct flow_page_result *r)
{
        const struct flow_copy_loss lost = r->loss;

        if (job__was_done(r->err)) {
                err_free(r->err);
                job_progress(j, 1, r->bytes);
                return NULL;
        }
        if (err_code(r->err) == ERR_BUCKET_NOT_FOUND) /* it is known here: the owner of the copy will know it soon */
                return err_recode(r->err, ERR_UNAVAILABLE, "destination");
        TRY(r->err);
        const char *why = lost.unreadable ? "the node's credentials cannot read at the source" : "the destination cannot store";
        if (lost.tags || lost.lock)
                job_note_error(j, err_new(ERR_UNSUPPORTED, "\"" STR_FMT "\" was copied without its %s, which %s",
                                          STR_ARG(name), !lost.lock ? "tags" : lost.tags ? "tags and lock" : "lock", why));
        job__stored(j, p->to_bid, r->bytes);
        return NULL;
}

/* With dry_run the transformation is made, too, and its result is not stored. */
static struct err *transform_one(struct job *j, const struct copying *c, const struct bucket *from, struct str name, struct str to_name)
{
        AUTO_SNAPSHOT const struct snapshot *snap = NULL;
        const struct bucket *to = NULL;

        if (transform_has_destination(c->plan))
                TRY(job__bucket(j, c->plan->to_bid, &snap, &to));
        struct err *e = to && from->bid == to->bid ? job__check_unwritten(j, from, name, NULL) : NULL;
        if (job__was_done(e)) { /* the source is a result of this job */
                err_free(e);
                return NULL;
        }
        TRY(e);
        if (to && from->bid == to->bid && str_eq(name, to_name))
                return err_new(ERR_INVALID, "its result would replace it: give another bucket, prefix or extension");
        e = transform_object(&c->transform, from, name, to, to_name);
        return err_code(e) == ERR_BUCKET_NOT_FOUND ? err_recode(e, ERR_UNAVAILABLE, "destination") : e;
}

static struct str name_of_copy(struct str name, struct arena *a, void *copying)
{
        return job_copy_name(&((const struct copying *)copying)->plan->copy, name, a);
}

static struct err *choose_name(struct job *j, const struct job_plan *p, const struct bucket *from, struct str name,
                               struct arena *a, struct str *ret)
{
        *ret = job_copy_name(&p->copy, name, a);
        if (!ret->p)
                return err_static(ERR_NO_MEMORY);
        TRY(object_stored_name_check(*ret));
        return job__check_name_clash(j, p, from, name);
}

static struct err *copy_one(struct job *j, const struct copying *c, const struct bucket *from, struct str name)
{
        const struct job_plan *p = c->plan;
        AUTO_SNAPSHOT const struct snapshot *snap = NULL;
        AUTO_ARENA struct arena arena;
        struct flow_page_result result = { .bytes = 0 };
        const struct bucket *to;
        struct str to_name;

        arena_init(&arena, 4096, 0);
        TRY(choose_name(j, p, from, name, &arena, &to_name));
        if (p->copy.etl.n)
                return transform_one(j, c, from, name, to_name);
        if (p->copy.dry_run) {
                struct obj_meta meta;

                TRY(flow_head(job_node(j), from, name, &arena, &meta));
                job_progress(j, 1, meta.size);
                return NULL;
        }
        TRY(job__bucket(j, p->to_bid, &snap, &to));
        if (from->bid == to->bid && str_eq(name, to_name))
                return p->copy.latest ? flow_refresh(job_node(j), from, name) : NULL;
        result.err = write_copy(j, p, from, name, to, to_name, &result);
        return count_copy(j, p, name, &result);
}

/* Decides the result of an object's error, and takes over that error. */
static struct err *judge(struct job *j, const struct copying *c, struct str name, struct err *e)
{
        const struct job_plan *p = c->plan;
        enum err_code code = err_code(e);

        if (!e || code == ERR_NO_SPACE || code == ERR_QUOTA || code == ERR_BUCKET_NOT_FOUND ||
            code == ERR_NOT_OWNER || code == ERR_UNAVAILABLE || code == ERR_OVERLOAD ||
            code == ERR_CANCELLED || code == ERR_JOB_NOT_FOUND) /* an ETL has ended */
                return e;
        if (p->copy.etl.n && (code != ERR_NOT_FOUND || job__names_explicit(p->names))) {
                struct err *unlisted = transform_failed(&c->transform, name, e);

                if (unlisted)
                        return err_first(unlisted, e);
        }
        if (code != ERR_NOT_FOUND)
                e = err_wrap(e, "\"" STR_FMT "\" was not %s", STR_ARG(name), p->copy.etl.n ? "transformed" : "copied");
        if (code != ERR_INVALID_NAME && (p->copy.etl.n || (code != ERR_INVALID && code != ERR_TOO_LARGE)))
                return job__passed_by(j, p, e);
        job_note_error(j, e); /* the fault is this object's alone */
        return NULL;
}

static struct err *visit(struct job *j, const struct bucket *from, struct str name, void *arg)
{
        const struct copying *c = arg;

        if (c->plan->copy.etl.n && !transform_selects(c->plan, name)) {
                job_progress(j, 1, 0);
                return NULL;
        }
        return judge(j, c, name, copy_one(j, c, from, name));
}

static bool add_to_page(struct job *j, struct flow_page *page, const struct bucket *from, struct str name,
                        struct flow_page_result *ret, void *arg)
{
        const struct copying *c = arg;
        const struct bucket *to = flow_page_bucket(page);
        AUTO_ARENA struct arena arena;
        struct str to_name;

        arena_init(&arena, 4096, 0);
        AUTO_ERR struct err *e = choose_name(j, c->plan, from, name, &arena, &to_name);
        if (e || (from->bid == to->bid && str_eq(name, to_name)))
                return false;
        e = check_uncopied(j, from, name, to, to_name, NULL);
        return !e && flow_page_add_copy(page, from, name, to_name, ret);
}

static struct err *conclude(struct job *j, const struct bucket *from, struct str name, const struct flow_page_result *r, void *arg)
{
        const struct copying *c = arg;

        (void)from;
        return judge(j, c, name, count_copy(j, c->plan, name, r));
}

/* Removes an object of the destination that has no namesake in the source. */
static struct err *prune(struct job *j, const struct bucket *to, struct str name, void *arg)
{
        const struct job_plan *p = arg;
        AUTO_SNAPSHOT const struct snapshot *snap = NULL;
        AUTO_ARENA struct arena arena;
        const struct bucket *from;
        struct obj_meta meta;
        struct err *e;

        arena_init(&arena, 4096, 0);
        TRY(job__bucket(j, p->bid, &snap, &from));
        e = flow_head_for_change(job_node(j), from, name, &arena, &meta);
        if (err_code(e) != ERR_NOT_FOUND)
                return e;
        err_free(e);
        e = job__delete(j, to, name);
        if (err_code(e) == ERR_NOT_FOUND || job__was_done(e)) {
                err_free(e);
                e = NULL;
        }
        return e;
}

/* CONFLICT if a disk of any target is out of service, and may hold the only copy of an object of this bucket. */
static struct err *check_all_disks(struct job *j, uint64_t bid)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(job_node(j)->cluster);
        AUTO_ARENA struct arena a;
        struct job_report *reports;
        unsigned n;
        arena_init(&a, 4096, 0);
        if (!job__has_one_copy(s, snapshot_bucket_by_id(s, bid)))
                return NULL;
        if (!jobs__has_peers(job__jobs(j)))
                return job__check_disks(job_node(j));
        return jobs__reports(job__jobs(j), "/jobs/disks", STR(""), &a, &reports, &n);
}

static struct err *copy(struct job *j, void *plan)
{
        static const struct json_field fields[] = {
                JSON_FIELD(struct job_copy_options, "etl", JSON_F_STR, etl),
                JSON_FIELD(struct job_copy_options, "args", JSON_F_STR, transform.args),
                JSON_FIELD(struct job_copy_options, "members", JSON_F_STR, transform.members),
                JSON_FIELD(struct job_copy_options, "samples", JSON_F_BOOL, transform.samples),
                JSON_FIELD(struct job_copy_options, "allow_missing_end", JSON_F_BOOL,
                           transform.allow_missing_end),
                JSON_FIELD(struct job_copy_options, "dot", JSON_F_STR, transform.dot),
                JSON_FIELD(struct job_copy_options, "incremental", JSON_F_BOOL,
                           transform.incremental),
                JSON_FIELD(struct job_copy_options, "may_delete", JSON_F_BOOL,
                           transform.may_delete),
                JSON_FIELD(struct job_copy_options, "strip", JSON_F_INT, transform.strip),
                JSON_FIELD(struct job_copy_options, "finds_stale", JSON_F_BOOL,
                           transform.finds_stale),
                JSON_FIELD(struct job_copy_options, "deletes_stale", JSON_F_BOOL,
                           transform.deletes_stale),
                JSON_FIELD(struct job_copy_options, "compares", JSON_F_BOOL, transform.compares),
                JSON_FIELD(struct job_copy_options, "include", JSON_F_ARRAY, transform.include),
                JSON_FIELD(struct job_copy_options, "exclude", JSON_F_ARRAY, transform.exclude),
        };
        AUTO_JSON json_t *doc = NULL;
        struct job_plan *p = plan;
        int64_t workers = p->copy.limits.workers;
        bool far = job__is_remote(j, p->bid) || job__is_remote(j, p->to_bid);
        struct copying c = { .plan = p };
        const struct job_pages pages = { .bid = p->to_bid, .via = VIA_COPY, .changed_name = name_of_copy, .add = add_to_page,
                                         .options.custom_replace = true, .conclude = conclude };
        struct job_walk walk = { .bid = p->bid, .sel = p->names, .fn = visit, .arg = &c, .workers = workers, .total = true };

        p->copy.etl = STR_NONE;
        p->copy.transform = (struct job_transform_options){ .strip = 0 };
        TRY(job__plan_args(p, fields, ARRAY_LEN(fields), &p->copy, &doc));
        if (p->copy.etl.n)
                TRY(transform_begin(&c.transform, j, p, &walk));
        else if (far)
                job__walk_stores_far(&walk);
        else if (!p->copy.dry_run && !p->copy.latest)
                walk.pages = &pages;
        TRY(job__each(j, &walk));
        if (p->copy.transform.deletes_stale)
                TRY(check_all_disks(j, p->bid));
        if (p->copy.transform.finds_stale && transform_has_destination(p))
                TRY(stale_sweep(&c.transform));
        if (!p->copy.synchronize || p->copy.dry_run)
                return NULL;
        TRY(check_all_disks(j, p->bid)); /* else the copies of that disk's objects would be deleted */
        walk = (struct job_walk){ .bid = p->to_bid, .sel = p->names, .fn = prune, .arg = plan, .workers = workers };
        if (far)
                job__walk_stores_far(&walk);
        return job__each(j, &walk);
}

static struct err *keep_etl(struct job_plan *p, const struct job_copy_options *o)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct json_w w;

        if (o->etl.n == 0)
                return NULL;
        jw_init(&w, &b, false);
        jw_object(&w, NULL);
        jw_str(&w, "etl", o->etl);
        jw_str(&w, "args", o->transform.args);
        jw_str(&w, "members", o->transform.members);
        jw_bool(&w, "samples", o->transform.samples);
        if (o->transform.allow_missing_end)
                jw_bool(&w, "allow_missing_end", true);
        if (o->transform.dot.n > 0)
                jw_str(&w, "dot", o->transform.dot);
        jw_bool(&w, "incremental", o->transform.incremental);
        jw_bool(&w, "may_delete", o->transform.may_delete);
        jw_int(&w, "strip", o->transform.strip);
        jw_bool(&w, "finds_stale", o->transform.finds_stale);
        jw_bool(&w, "deletes_stale", o->transform.deletes_stale);
        jw_bool(&w, "compares", o->transform.compares);
        if (o->transform.include)
                jw_json(&w, "include", o->transform.include);
        if (o->transform.exclude)
                jw_json(&w, "exclude", o->transform.exclude);
        jw_object_end(&w);
        TRY(buf_err(&b));
        return job__plan_text(p, buf_str(&b), &p->args);
}

static struct err *keep_options(struct job_plan *p, const struct job_copy_options *o)
{
        struct job_extension *ext = arena_alloc(&p->arena, (o->nextensions + 1) * sizeof(*ext));

        if (!ext)
                return err_static(ERR_NO_MEMORY);
        p->copy = *o;
        p->copy.extensions = ext;
        p->copy.key = STR_NONE;
        p->under = job_copy_prefix(o, job__names_prefix(p->names), &p->arena);
        if (!p->under.p)
                return err_static(ERR_NO_MEMORY);
        TRY(keep_etl(p, o));
        TRY(job__plan_text(p, o->prepend, &p->copy.prepend));
        for (unsigned i = 0; i < o->nextensions; i++) {
                TRY(job__plan_text(p, o->extensions[i].from, &ext[i].from));
                TRY(job__plan_text(p, o->extensions[i].to, &ext[i].to));
        }
        return NULL;
}

static struct err *check(struct jobs *js, const struct job_copy_options *o)
{
        enum archive_dot dot;

        TRY(archive_dot_parse(o->transform.dot, &dot));
        TRY(jobs__check_dot(js, dot));
        if (o->limits.workers < -1)
                return err_new(ERR_INVALID, "invalid num-workers=%lld (expecting -1, 0, or a positive number)",
                               (long long)o->limits.workers);
        if (o->synchronize && o->prepend.n > 0)
                return err_new(ERR_INVALID,
                               "prepend option (\"" STR_FMT
                               "\") is incompatible with the request to synchronize buckets",
                               STR_ARG(o->prepend));
        if (o->synchronize && o->transform.strip > 0)
                return err_new(ERR_INVALID, "relative names are incompatible with the request to synchronize buckets");
        if (o->transform.samples && o->transform.members.n > 0)
                return err_new(ERR_INVALID, "give either \"samples\" or \"members\"");
        if (o->transform.samples && o->nextensions > 0 && archive_format_of_mime(o->extensions[0].from) == ARCHIVE_NONE)
                return err_new(ERR_INVALID, "with \"samples\" the transformer names the members, so \"ext\" applies only to shards");
        if (o->transform.incremental && o->dry_run && !o->transform.compares)
                return err_new(ERR_INVALID, "a dry run transforms every object, and cannot be incremental");
        if (o->synchronize && o->nextensions > 0)
                return err_new(ERR_INVALID,
                               "changing extensions is incompatible with the request to synchronize buckets");
        return NULL;
}

static const char *kind_of(bool list, const struct job_copy_options *o)
{
        return o->etl.n ? (list ? "etl-listrange" : "etl-bck") : list ? "copy-listrange" : "copy-bck";
}

struct err *job_check_copy(struct jobs *js, bool list, const struct bck *from, const struct bck *to,
                           const struct job_copy_options *o)
{
        TRY(check(js, o));
        return jobs__check_start(js, kind_of(list, o), from, to);
}

struct err *job_start_copy(struct jobs *js, bool list, const struct bucket *from, const struct bucket *to,
                           struct job_names *sel, const struct job_copy_options *o, char ret_id[static 40])
{
        const char *kind = kind_of(list, o);
        struct job_plan *p = NULL;
        struct err *e = check(js, o);
        char src[192], dst[192], text[128];

        if (!e)
                e = job__plan_new(jobs__kind(js, kind), &p);
        if (e) {
                job_names_free(sel);
                return e;
        }
        p->bck = list ? from->bck : to->bck;
        p->src = from->bck;
        p->dst = to->bck;
        p->bid = from->bid;
        p->to_bid = to->bid;
        p->names = sel;
        e = keep_options(p, o);
        if (e) {
                job__plan_free(p);
                return e;
        }
        snprintf(p->ctlmsg, sizeof(p->ctlmsg), "%s%.40s%scp %.60s=>%.60s, %.60s%s", o->etl.n ? "etl " : "", o->etl.n ? p->copy.etl.p : "",
                 o->etl.n ? ": " : "", bck_text(&from->bck, src),
                 bck_text(&to->bck, dst), job_names_text(sel, text), o->dry_run ? ", dry-run" : "");
        return jobs__launch_once(js, p, o->key, ret_id);
}

#define COPY_WORK .part = copy, .recounts = true, .stores = true, .needs_all_objects = true
const struct job_work job_work_copy_bucket = { COPY_WORK, .once = true };
const struct job_work job_work_etl_bucket = { COPY_WORK, .once = true, .routes = stale_routes };
const struct job_work job_work_etl_list = { COPY_WORK, .id_prefix = "tco-" };
const struct job_work job_work_copy_list = { COPY_WORK, .id_prefix = "tco-" };
