/* jobs/dsort/dsort.c: a sort from its start to its end, as each target runs it: read the own shards; at the first target, gather
 * the records of all and put them in order; write the shards that are this target's; stay until all others have written
 * theirs, since they read from here.
 *
 * A target waits by asking again. All parts start over when a target restarts or the set of targets changes. The
 * order is the same each time, so output shards that exist already are kept. */
#define LOG_FOLDER "jobs"
#include "jobs/dsort/dsort.h"

#include <stdio.h>
#include <unistd.h>

#include "base/log.h"
#include "jobs/core/attempt.h"
#include "jobs/core/dot.h"
#include "jobs/core/launch.h"
#include "jobs/core/names.h"
#include "jobs/core/walk.h"
#include "jobs/kinds/kinds.h"
#include "os/clock.h"
#include "os/random.h"
#include "os/sysinfo.h"

#define POLL_FIRST_NS (5 * NS_PER_MS)
#define POLL_MAX_NS (250 * NS_PER_MS)
#define MEMORY_PART 4u /* a sort takes at most this part of the memory for requests */
#define ARGS_MAX ((size_t)512 << 10)   /* bytes of a request and its key map: they are kept in the cluster's state */

/* ---- what the parts of the job share ---- */

void dsort__unref(struct dsort *d)
{
        if (!d || atomic_fetch_sub(&d->refs, 1) != 1)
                return;
        for (unsigned i = 0; i < d->ncontents; i++)
                content_unref(d->contents[i]);
        if (d->scratch >= 0)
                close(d->scratch);
        store_spill_free(d->scratch_file);
        if (d->info)
                dsort__info_free(d->info);
        dsort_cursor_fini(&d->records);
        dsort_cursor_fini(&d->work);
        dsort_output_fini(&d->found);
        err_free(d->found_err);
        cond_fini(&d->appended);
        mutex_fini(&d->lock);
        json_decref(d->doc);
        json_decref(d->map);
        free(d->contents);
        free(d->targets);
        free(d->work_ends);
        free(d->over);
        free(d->lives);
        free(d);
}

static int by_text(const void *a, const void *b)
{
        return strcmp(a, b);
}

static struct err *find_targets(struct dsort *d)
{
        AUTO_SNAPSHOT const struct snapshot *snap = cluster_pin(jobs__node(d->js)->cluster);

        d->targets = calloc(snap->target_count + 1, sizeof(*d->targets));
        d->work_ends = calloc(snap->target_count + 1, sizeof(*d->work_ends));
        d->over = calloc(snap->target_count + 1, sizeof(*d->over));
        d->lives = calloc(snap->target_count + 1, sizeof(*d->lives));
        d->contents = calloc(DSORT_HELD_MAX, sizeof(struct content *));
        if (!d->targets || !d->work_ends || !d->over || !d->lives || !d->contents)
                return err_static(ERR_NO_MEMORY);
        for (unsigned i = 0; i < snap->node_count && d->ntargets < snap->target_count; i++)
                if (snap->nodes[i].target)
                        str_copy(d->targets[d->ntargets++], NODE_ID_MAX + 1, str_of(snap->nodes[i].id));
        qsort(d->targets, d->ntargets, sizeof(*d->targets), by_text);
        while (d->self < d->ntargets && strcmp(d->targets[d->self], snap->target->id) != 0)
                d->self++;
        return d->self < d->ntargets ? NULL : err_new(ERR_CONFLICT, "dsort: this target is not in the map");
}

struct wishes {
        json_t *spec, *map;
        uint64_t seed;
};
static const struct json_field wish_fields[] = {
        JSON_FIELD(struct wishes, "spec", JSON_F_OBJECT, spec),
        JSON_FIELD(struct wishes, "map", JSON_F_OBJECT, map),
        JSON_FIELD(struct wishes, "seed", JSON_F_U64S, seed),
};

size_t dsort__memory(const struct dsort *d)
{
        size_t all = atomic_load(&jobs__node(d->js)->memory.max);

        return (size_t)MIN((uint64_t)MIN(all / MEMORY_PART, all / 100 * d->spec.max_memory_pct), d->spec.max_memory);
}

static struct err *fill(struct dsort *d, struct jobs *js, const struct job_plan *p)
{
        struct wishes w = { .seed = 0 };

        d->held_max = (unsigned)MIN(sysinfo_raise_nofile() / 16, DSORT_HELD_MAX);
        d->js = js;
        d->life = random_u64();
        memcpy(d->id, p->id, sizeof(d->id));
        TRY(job__plan_args(p, wish_fields, ARRAY_LEN(wish_fields), &w, &d->doc));
        TRY(dsort_spec_read(w.spec, &d->spec));
        d->spec.seed = w.seed;
        d->spec.out = p->dst; /* the cloud bucket, if the request names one that has a backend_bck */
        d->map = json_incref(w.map);
        TRY(dsort__info_new(&d->spec, &d->info));
        TRY(find_targets(d));
        TRY(dsort_output_init(&d->found, jobs__node(js), FLOW_SPOOL_MEMORY));
        flow_scratch_key_init(jobs__node(js), &d->scratch_key);
        TRY(store_spill_new(jobs__node(js)->store, &d->scratch_file));
        return store_spill_open(d->scratch_file, &d->scratch);
}

static struct err *make(struct jobs *js, const struct job_plan *p, struct dsort **ret)
{
        struct dsort *d = calloc(1, sizeof(*d));
        struct err *e;

        if (!d)
                return err_static(ERR_NO_MEMORY);
        atomic_init(&d->refs, 1);
        d->scratch = -1;
        mutex_init(&d->lock, "dsort", RANK_LEAF);
        cond_init(&d->appended);
        e = fill(d, js, p);
        if (e)
                dsort__unref(d);
        else
                *ret = d;
        return e;
}

/* ---- waiting for others ---- */

struct waiting {
        int64_t pause;
};

/* Whether it is worth to ask again after e, which it takes then: after a pause. */
static bool ask_again(struct job *j, struct waiting *w, struct err **e)
{
        if (err_code(*e) != ERR_UNAVAILABLE && err_code(*e) != ERR_STARTING && err_code(*e) != ERR_TIMEOUT)
                return false;
        if (job__is_outdated(j))
                return false;
        err_free(*e);
        *e = job__sleep(j, w->pause) ? NULL : job__cancelled();
        w->pause = MIN(w->pause * 2, POLL_MAX_NS);
        return *e == NULL;
}
#define WAITING_INIT { POLL_FIRST_NS }

/* ---- order ---- */

struct ordering {
        struct dsort *d;
        const struct snapshot *snap;
        const struct bucket *out;
};

static struct err *find_owner(void *arg, struct str shard, unsigned *ret)
{
        const struct ordering *o = arg;
        const struct cluster_node *owner = snapshot_owner_of(o->snap, snapshot_digest(o->out, shard));

        for (*ret = 0; owner && *ret < o->d->ntargets; ++*ret)
                if (strcmp(o->d->targets[*ret], owner->id) == 0)
                        return NULL;
        return err_new(ERR_CONFLICT, "dsort stopped because the set of targets has changed");
}

static void warn(void *ordering, const char *text)
{
        dsort__warn(((struct ordering *)ordering)->d, text);
}

static struct err *gather(struct job *j, struct dsort *d, struct dsort_plan *plan, struct buf *lives, double *ret_ratio)
{
        uint64_t packed = 0, plain = 0;

        for (unsigned i = 0; i < d->ntargets; i++) {
                AUTO_DSORT_CURSOR struct dsort_cursor records = { .spool = NULL };
                struct dsort_totals totals = { .life = 0 };
                struct waiting w = WAITING_INIT;
                struct err *e;

                do
                        e = dsort__ask_records(j, d, i, &totals, &records);
                while (ask_again(j, &w, &e));
                TRY(e);
                buf_add_u64(lives, totals.life);
                packed += totals.packed;
                plain += totals.plain;
                TRY(dsort_plan_add(plan, i, &records));
        }
        *ret_ratio = plain > 0 ? MIN((double)packed / (double)plain, 1.0) : 1;
        return buf_err(lives);
}

/* The first target's work for all. */
static struct err *order(struct job *j, struct dsort *d)
{
        AUTO_SNAPSHOT const struct snapshot *snap = cluster_pin(job_node(j)->cluster);
        AUTO_BUF struct buf lives = BUF_INIT;
        const struct bucket *out = snapshot_bucket(snap, &d->spec.out);
        struct bucket imagined = { .bck = d->spec.out, .origin = d->spec.out };
        struct ordering ordering = { d, snap, out ? out : &imagined };
        const struct dsort_plan_options options = { .spec = &d->spec, .map = d->map,
                                                    .resources = { job_node(j), j, dsort__memory(d), &d->runs },
                                                    .ntargets = d->ntargets, .owner = find_owner, .warn = warn, .arg = &ordering };
        struct dsort_plan *plan;
        double ratio = 1;
        struct err *e;

        if (!out && !d->spec.dry_run)
                return err_new(ERR_BUCKET_NOT_FOUND, "the output bucket was destroyed while the job was running");
        TRY(dsort_plan_new(&options, &plan));
        e = gather(j, d, plan, &lives, &ratio);
        if (!e)
                e = dsort_plan_finish(plan, ratio, buf_str(&lives), &d->work, d->work_ends);
        dsort_plan_free(plan);
        if (!e)
                atomic_store(&d->ordered, true);
        return e;
}

/* ---- the part ---- */

/* Cuts the lives of all targets off the work, and keeps them. CONFLICT: this one's is over. */
static struct err *take_lives(struct dsort *d, struct dsort_cursor *work)
{
        struct str bytes;

        TRY(dsort_cursor_peek(work, d->ntargets * sizeof(uint64_t), &bytes));
        struct buf_reader r = buf_reader_of(bytes);
        for (unsigned i = 0; i < d->ntargets; i++)
                d->lives[i] = buf_get_u64(&r);
        if (r.bad)
                return err_new(ERR_CORRUPT, "dsort: the work ends early");
        if (d->lives[d->self] != d->life)
                return err_new(ERR_CONFLICT, "dsort: target %s has restarted and read its shards again",
                               d->targets[d->self]);
        dsort_cursor_skip_read(work, &r);
        return NULL;
}

/* An earlier attempt may have stored its output in the input bucket. */
static struct err *read_input(struct job *j, const struct bucket *b, struct str name, void *d)
{
        struct err *e = job__check_unwritten(j, b, name, NULL);

        if (!job__was_done(e))
                return e ? e : dsort__read_shard(j, b, name, d);
        err_free(e);
        return err_new(ERR_INVALID, "dsort cannot start over, because input shard " STR_FMT " was written after its start", STR_ARG(name));
}

static struct err *read_shards(struct job *j, struct dsort *d, const struct job_plan *p)
{
        dsort__phase(d, DSORT_READING, false);
        TRY(job__each(j, &(struct job_walk){ .bid = p->bid, .sel = p->names, .fn = read_input, .arg = d,
                                             .workers = d->spec.read_workers }));
        TRY(dsort_output_finish(&d->found, &d->records));
        atomic_store(&d->read, true);
        dsort__phase(d, DSORT_READING, true);
        return NULL;
}

static struct err *get_work(struct job *j, struct dsort *d, struct dsort_cursor *work)
{
        struct waiting w = WAITING_INIT;
        struct err *e;

        dsort__phase(d, DSORT_ORDERING, false);
        if (d->self == 0)
                TRY(order(j, d));
        if (atomic_load(&d->runs) > 0)
                log_info("dsort[%s] has spilled %u sorted runs to disk", d->id, atomic_load(&d->runs));
        do
                e = dsort__ask_work(j, d, work);
        while (ask_again(j, &w, &e));
        TRY(e);
        dsort__phase(d, DSORT_ORDERING, true);
        return NULL;
}

static struct err *run(struct job *j, struct dsort *d, const struct job_plan *p)
{
        AUTO_DSORT_CURSOR struct dsort_cursor work = { .spool = NULL };
        struct waiting w = WAITING_INIT;
        struct err *e;

        TRY(read_shards(j, d, p));
        TRY(get_work(j, d, &work));
        TRY(take_lives(d, &work));
        dsort__phase(d, DSORT_WRITING, false);
        TRY(dsort__write_shards(j, d, &work));
        dsort__phase(d, DSORT_WRITING, true);
        do
                e = dsort__ask_over(d);
        while (ask_again(j, &w, &e));
        return e;
}

/* From now on nobody is answered any more. */
static void let_go(void *arg, void *result)
{
        struct dsort_info *info = result;

        (void)arg;
        info->live = NULL;
}

static struct err *dsort(struct job *j, void *plan)
{
        const struct job_plan *p = plan;
        struct dsort *d = NULL;
        struct err *e;

        if (job__repeats() && bck_is_remote(&p->dst) && p->bid == p->to_bid)
                return err_new(ERR_INVALID, "dsort cannot start over within one cloud bucket, because it may have replaced input shards");
        TRY(make(job__jobs(j), plan, &d));
        snprintf(d->attempt, sizeof(d->attempt), "%lu.%lu", (unsigned long)job__epoch(j), (unsigned long)p->round);
        atomic_fetch_add(&d->info->refs, 1);
        d->info->live = d;
        job__set_result(j, d->info, dsort__info_free);
        e = run(j, d, plan);
        job__with_result(j, let_go, NULL);
        dsort__unref(d);
        if (err_code(e) == ERR_PRECONDITION) { /* all others had ended before this target came back */
                err_free(e);
                e = NULL;
        }
        return e;
}

/* ---- the start ---- */

/* Which objects are input shards: names of a range get the extension that the template lacks. */
static struct err *input_names(const struct dsort_spec *s, struct job_names **ret)
{
        size_t n = json_array_size(s->names);
        AUTO_FREE struct str *names = calloc(n + 1, sizeof(*names));
        AUTO_BUF struct buf text = BUF_INIT;
        struct selection sel;

        if (!names)
                return err_static(ERR_NO_MEMORY);
        for (size_t i = 0; i < n; i++)
                names[i] = json_str(json_array_get(s->names, i));
        if (n > 0)
                return job_names_new(names, n, STR(""), ret);
        TRY(selection_parse(s->in_template, &sel));
        if (sel.kind == SELECT_TEMPLATE)
                dsort_shard_name(s->in_template, s->in_ext, &text);
        else
                buf_adds(&text, s->in_template);
        TRY(buf_err(&text));
        return job_names_new(NULL, 0, buf_str(&text), ret);
}

static struct err *write_args(struct job_plan *p, const struct dsort_spec *s, const json_t *spec, const json_t *map)
{
        AUTO_BUF struct buf args = BUF_INIT;
        struct json_w w;

        jw_init(&w, &args, false);
        jw_object(&w, NULL);
        jw_json(&w, "spec", spec);
        if (map)
                jw_json(&w, "map", map);
        jw_u64s(&w, "seed", s->has_seed ? s->seed : random_u64() >> 1);
        jw_object_end(&w);
        TRY(buf_err(&args));
        if (args.n > ARGS_MAX)
                return err_new(ERR_TOO_LARGE, "dsort: a request of %zu bytes, with its key map", args.n);
        return job__plan_text(p, buf_str(&args), &p->args);
}

struct err *job_dsort_check(const json_t *request, struct dsort_buckets *ret)
{
        struct dsort_spec s;

        TRY(dsort_spec_read(request, &s));
        *ret = (struct dsort_buckets){ s.in,    s.out,         s.ekm_url,     s.dry_run,
                                       s.names, s.in_template, s.out_template };
        return NULL;
}

/* What a request leaves open is the configuration's to say, and then the same for all targets. */
static struct err *add_defaults(struct jobs *js, json_t *spec)
{
        static const struct {
                const char *key;
                enum config_option option;
        } defaults[] = {
                { "duplicated_records", CONFIG_O_DSORT_DUPLICATED_RECORDS },
                { "missing_shards", CONFIG_O_DSORT_MISSING_SHARDS },
                { "ekm_malformed_line", CONFIG_O_DSORT_EKM_MALFORMED_LINE },
                { "ekm_missing_key", CONFIG_O_DSORT_EKM_MISSING_KEY },
        };
        AUTO_SNAPSHOT const struct snapshot *snap = cluster_pin(jobs__node(js)->cluster);
        json_t *given = json_object_get(spec, "Config");
        int failed = 0;

        if (!json_is_object(given)) {
                given = json_object();
                failed = json_object_set_new(spec, "Config", given);
        }
        for (size_t i = 0; i < ARRAY_LEN(defaults) && !failed; i++)
                if (json_str(json_object_get(given, defaults[i].key)).n == 0)
                        failed = json_object_set_new(given, defaults[i].key, json_string(config_str_at(snap->config, defaults[i].option)));
        if (!failed && json_str(json_object_get(spec, "max_mem_usage")).n == 0)
                failed = json_object_set_new(spec, "max_mem_usage",
                                             json_string(config_str_at(snap->config, CONFIG_O_DSORT_DEFAULT_MAX_MEM_USAGE)));
        return failed ? err_static(ERR_NO_MEMORY) : NULL;
}

struct err *job_start_dsort(struct jobs *js, const struct bucket *in, const struct bucket *out, json_t *spec, struct str map_text,
                            char ret_id[static 40])
{
        AUTO_JSON json_t *map = NULL;
        struct dsort_spec s;
        struct job_plan *p;
        struct err *e;

        TRY(dsort_spec_read(spec, &s));
        TRY(jobs__check_dot(js, s.dot));
        TRY(add_defaults(js, spec));
        TRY(dsort_spec_read(spec, &s));
        if (map_text.p)
                TRY(dsort_map_read(&s, map_text, &map));
        TRY(job__plan_new(jobs__kind(js, "dsort"), &p));
        memcpy(p->id, "srt-", 4);
        random_id(p->id + 4, 9);
        p->bck = p->src = in->bck;
        p->dst = out ? out->bck : s.out;
        p->bid = in->bid;
        p->to_bid = out ? out->bid : 0;
        str_copy(p->ctlmsg, sizeof(p->ctlmsg), s.description);
        e = input_names(&s, &p->names);
        if (!e)
                e = write_args(p, &s, spec, map);
        if (e) {
                job__plan_free(p);
                return e;
        }
        return jobs__launch(js, p, ret_id);
}

const struct job_work job_work_dsort = { .part = dsort, .routes = dsort__routes, .lockstep = true,
                                         .recounts = true, .stores = true, .needs_all_objects = true };
