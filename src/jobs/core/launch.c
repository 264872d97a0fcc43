/* jobs/core/launch.c: starting a job as its plan says.
 *
 * Without a cluster port: the only part, here. Else the job's document first (not
 * for summaries, which only whoever asked looks at), then the message to all targets that take part. What a target
 * refuses ends the start: the others are told to stop, the document is removed. A target that does not answer finds
 * the document in the state and starts its part by itself; where there is none, or it does not hold the names, the
 * start fails.
 *
 * Long lists of names have documents of their own (name_docs.h). If there is no room for those,
 * the job cannot resume: each target gets the names that it owns, and the document is written
 * when all have them, so that nobody takes it for one whose names are lost. */
#define LOG_FOLDER "jobs"
#include "jobs/core/launch.h"

#include <stdio.h>

#include "base/hash.h"
#include "base/log.h"
#include "flow/cloud/repeat.h"
#include "jobs/core/ask.h"
#include "jobs/core/attempt.h"
#include "jobs/core/core.h"
#include "jobs/core/disks.h"
#include "jobs/core/docs.h"
#include "jobs/core/history.h"
#include "jobs/core/name_docs.h"
#include "jobs/core/names.h"
#include "jobs/core/running.h"
#include "jobs/core/snap_json.h"
#include "os/clock.h"
#include "os/date.h"
#include "os/random.h"

#define ID_LEN 10 /* wire: 9 to 11 characters */
#define KEYED_LEN 8 /* characters of an ID that follow from an idempotency key */
#define KEYED_RANDOM_LEN 3
#define RUNNING_MAX 256
#define ON_DEMAND_MAX 4096 /* beside those: clients start an archive job for each shard */
#define START_TIMEOUT_MAX_NS (3600 * NS_PER_SEC)
#define ABORT_TIMEOUT_NS (5 * NS_PER_SEC)
#define ENDING_NS (10 * NS_PER_SEC)
#define LOOK_NS (20 * NS_PER_MS)

static void make_id(struct job_plan *p)
{
        char random[ID_LEN + 1];

        random_id(random, ID_LEN);
        snprintf(p->id, sizeof(p->id), "%s%s",
                 p->kind->work->id_prefix ? p->kind->work->id_prefix : "", random);
}

/* ---- what excludes the start ---- */

/* Clients see that all parts of a job have ended before its document says so, and may start the next job at once. */
static bool is_just_ending(struct jobs *js, const char *id)
{
        AUTO_ARENA struct arena a;
        struct job_target_snaps *all;
        unsigned n;

        arena_init(&a, 4096, 0);
        AUTO_ERR struct err *e =
                jobs_query_all(js, &(struct job_query){ .id = str_of(id) }, &a, &all, &n);
        for (unsigned i = 0; !e && i < n; i++)
                if (all[i].n > 0 && all[i].snaps[0].end_ns == 0)
                        return false;
        for (int64_t deadline = clock_mono_ns() + ENDING_NS; !e && clock_mono_ns() < deadline;
             clock_sleep_ns(LOOK_NS))
                if (!jobs_is_running(js, id))
                        return true;
        return false;
}

struct rivals {
        struct jobs *js;
        const struct job_plan *plan;
        unsigned running;
        bool ignore_rebalance;
};

static struct err *check_rival(void *arg, struct job_doc *d)
{
        struct rivals *r = arg;
        struct job_snap s;

        r->running += (d->plan->kind->trait == JOB_DEMAND) == (r->plan->kind->trait == JOB_DEMAND);
        if (d->plan->node[0] != '\0' && r->plan->node[0] != '\0' && strcmp(d->plan->node, r->plan->node) != 0)
                return NULL; /* on different targets */
        if (r->ignore_rebalance && job__plan_moves_all(d->plan))
                return NULL;
        AUTO_SNAPSHOT const struct snapshot *snap = cluster_pin(r->js->node->cluster);
        if (job__plan_is_stranded(d->plan, snap))
                return NULL;
        job__doc_snap(d, &s);
        const struct job_reach running = job__plan_reach(d->plan),
                               wanted = job__plan_reach(r->plan);
        struct err *e = jobs__excludes(&s, r->plan->kind, &r->plan->src, &r->plan->dst,
                                       jobs__overlap(&running, &wanted, &s.src, &s.dst));
        bool awaitable = s.kind->conflict == JOB_MOVES_ALONE || (s.kind == r->plan->kind && s.kind->work->once);
        if (!e || !awaitable || !is_just_ending(r->js, s.id))
                return e;
        err_free(e);
        return NULL;
}

static struct err *check_rivals(struct jobs *js, const struct job_plan *plan)
{
        struct rivals r = { .js = js, .plan = plan, .ignore_rebalance = js->peers != NULL };

        TRY(jobs__doc_each(js, false, check_rival, &r));
        if (r.running >= (plan->kind->trait == JOB_DEMAND ? ON_DEMAND_MAX : RUNNING_MAX))
                return err_new(ERR_OVERLOAD, "too many jobs are running, cannot start %s", plan->kind->name);
        return NULL;
}

struct err *jobs__check_start(struct jobs *js, const char *kind, const struct bck *src, const struct bck *dst)
{
        const struct job_plan plan = { .kind = jobs__kind(js, kind), .src = *src, .dst = *dst };

        return js->peers ? check_rivals(js, &plan) : NULL;
}

/* ---- telling the targets ---- */

struct start {
        const struct job_plan *plan;
        const struct snapshot *snap;
        const struct bucket *bucket; /* of the names */
        const struct cluster_node *target;
};

static bool belongs(void *arg, struct str name)
{
        const struct start *s = arg;
        const struct cluster_node *owner = snapshot_owner_of(s->snap, snapshot_digest(s->bucket, name));

        return owner && strcmp(owner->id, s->target->id) == 0;
}

static bool takes_part(void *arg, const struct cluster_node *target)
{
        const struct start *s = arg;

        return s->plan->node[0] == '\0' || strcmp(s->plan->node, target->id) == 0;
}

static void write_start(void *arg, const struct cluster_node *target, struct buf *b)
{
        struct start *s = arg;

        s->target = target;
        b->limit = UINT32_MAX;
        job__message_write(b, s->plan, s->plan->spread && s->bucket ? belongs : NULL, s);
}

static void write_abort(void *arg, const struct cluster_node *target, struct buf *b)
{
        const struct start *s = arg;
        struct job_query q = { .id = str_of(s->plan->id) };
        struct json_w w;

        (void)target;
        jw_init(&w, b, false);
        jw_object(&w, NULL);
        jobs__query_write(&w, &q);
        jw_cstr(&w, "why", "it could not be started on all targets");
        jw_object_end(&w);
}

/* Whether a target's answer ends the start. heals: a target that has not heard of it starts its part by itself. */
static bool is_fatal(const struct job_answer *a, bool heals)
{
        if (!a->err)
                return false;
        return !heals || (a->answered && err_code(a->err) != ERR_STARTING && err_code(a->err) != ERR_UNAVAILABLE);
}

static struct err *start_everywhere(struct jobs *js, struct start *s, bool heals)
{
        struct job_ask ask = { .path = "/jobs/start", .write = write_start, .wanted = takes_part, .arg = s,
                               .timeout_ns = MIN(config_int(s->snap->config, "timeout.max_host_busy"), START_TIMEOUT_MAX_NS) };
        struct job_answer *answers;
        unsigned n, absent = 0;
        struct err *e = NULL;

        TRY(jobs__ask(js, s->snap, &ask, &answers, &n));
        for (unsigned i = 0; i < n && !e; i++) {
                bool no_source = err_code(answers[i].err) == ERR_NOT_FOUND; /* nothing to promote there */

                absent += no_source;
                if (is_fatal(&answers[i], heals) && (!no_source || absent == n)) {
                        e = answers[i].err;
                        answers[i].err = NULL;
                }
        }
        jobs__answers_free(answers, n);
        if (n == 0)
                return err_new(ERR_UNAVAILABLE, "%s: there is no target to run it", s->plan->kind->name);
        return e;
}

static void stop_everywhere(struct jobs *js, struct start *s)
{
        struct job_ask ask = { .path = "/jobs/abort", .write = write_abort, .wanted = takes_part, .arg = s,
                               .timeout_ns = ABORT_TIMEOUT_NS };
        struct job_answer *answers;
        unsigned n;
        struct err *e = jobs__ask(js, s->snap, &ask, &answers, &n);

        if (!e)
                jobs__answers_free(answers, n);
        log_err(LOG_WARN, LOG_FOLDER, e, "%s[%s]: stopping its parts", s->plan->kind->name, s->plan->id);
}

/* ---- the whole ---- */

static struct err *start_documented(struct jobs *js, struct start *s, bool large)
{
        struct job_doc doc = { .state = JOB_DOC_RUNNING, .plan = (struct job_plan *)(uintptr_t)s->plan };
        struct err *e = NULL;

        if (!s->plan->kind->work->part) { /* its work is done already */
                doc.state = JOB_DOC_ENDED;
                doc.changed_ns = date_now_ns();
        }
        if (!large)
                TRY(jobs__doc_put(js, &doc));
        e = jobs__names_store(js, s->plan);
        if (!e)
                e = start_everywhere(js, s, !large);
        if (!e && large)
                e = jobs__doc_put(js, &doc);
        if (!e)
                return NULL;
        stop_everywhere(js, s);
        if (!large)
                log_err(LOG_WARN, LOG_FOLDER, jobs__doc_remove(js, s->plan->id), "%s[%s]", s->plan->kind->name,
                        s->plan->id);
        return e;
}

static struct err *launch_all(struct jobs *js, struct job_plan *plan)
{
        AUTO_SNAPSHOT const struct snapshot *snap = cluster_pin(js->node->cluster);
        struct start s = { .plan = plan, .snap = snap, .bucket = snapshot_bucket_by_id(snap, plan->bid) };
        bool large = job__names_bytes(plan->names) > JOB_NAMES_IN_DOCUMENT;
        struct err *e;

        TRY(job__plan_check(plan));
        /* The new parts of a relaunched job must agree with those that have stayed (refresh.c). */
        plan->unsettled |= !plan->launched && snap->earlier_count > 0;
        plan->launched = true;
        plan->since = (uint64_t)cluster_time_ns(js->node->cluster);
        if (job__has_document(plan) && !cluster_is_leader(js->node->cluster))
                return err_static(ERR_NOT_PRIMARY);
        if (plan->kind->work->part)
                TRY(check_rivals(js, plan));
        const struct bucket *to = snapshot_bucket(snap, plan->dst.name[0] != '\0' ? &plan->dst : &plan->bck);
        if (plan->kind->work->stores && to)
                TRY(flow_watch_cloud_deletes(js->node, to, plan->since));
        if (large && jobs__names_fit(js, plan)) {
                plan->stored_names = job__names_count(plan->names);
                large = false;
        }
        plan->spread = large && !plan->copy.synchronize && s.bucket; /* what is pruned has other owners */
        if (job__has_document(plan))
                return start_documented(js, &s, large);
        e = start_everywhere(js, &s, true);
        if (e)
                stop_everywhere(js, &s);
        return e;
}

struct err *jobs__launch(struct jobs *js, struct job_plan *plan, char ret_id[static 40])
{
        char id[40];
        struct err *e;

        if (plan->id[0] == '\0')
                make_id(plan);
        if (plan->epoch == 0) {
                AUTO_SNAPSHOT const struct snapshot *snap = cluster_pin(js->node->cluster);

                plan->epoch = snapshot_owners_epoch(snap);
        }
        if (plan->kind->scope == JOB_BUCKET && plan->start_ns == 0) {
                str_copy(plan->user, sizeof(plan->user), flow_cause().user);
                plan->narrowing = flow_cause().narrowing;
        }
        plan->start_ns = date_now_ns();
        memcpy(id, plan->id, sizeof(id));
        if (js->peers) {
                e = launch_all(js, plan);
                job__plan_free(plan);
        } else {
                e = jobs__start_alone(js, plan);
        }
        TRY(e);
        memcpy(ret_id, id, sizeof(id));
        return NULL;
}

/* ---- repeated requests ---- */

/* The rest of the ID is random, because targets remember the parts of a start that has failed. */
static struct err *set_keyed_prefix(struct job_plan *p, struct str key)
{
        static const char letters[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
        AUTO_BUF struct buf b = BUF_INIT;
        unsigned char digest[HASH_SHA256_BYTES];
        char src[192], dst[192], keyed[KEYED_LEN + 1] = "";

        buf_printf(&b, "%s %s %s ", p->kind->name, bck_text(&p->src, src), bck_text(&p->dst, dst));
        buf_adds(&b, flow_cause().user);
        TRY(buf_err(&b));
        hash_hmac_sha256(key.p, key.n, b.p, b.n, digest);
        for (unsigned i = 0; i < KEYED_LEN; i++)
                keyed[i] = letters[digest[i] % (sizeof(letters) - 1)];
        snprintf(p->id, sizeof(p->id), "%s%s",
                 p->kind->work->id_prefix ? p->kind->work->id_prefix : "", keyed);
        return NULL;
}

static struct err *note_id(void *id, struct job_doc *d)
{
        memcpy(id, d->plan->id, sizeof(d->plan->id));
        return NULL;
}

struct err *jobs__launch_once(struct jobs *js, struct job_plan *plan, struct str key,
                              char ret_id[static 40])
{
        char earlier[sizeof(plan->id)] = "";

        if (key.n == 0 || !js->peers)
                return jobs__launch(js, plan, ret_id);
        struct err *e = set_keyed_prefix(plan, key);
        if (!e)
                e = jobs__doc_each_with(js, str_of(plan->id), true, note_id, earlier);
        if (e || earlier[0] != '\0') {
                job__plan_free(plan);
                TRY(e);
                memcpy(ret_id, earlier, sizeof(earlier));
                return NULL;
        }
        random_id(plan->id + strlen(plan->id), KEYED_RANDOM_LEN);
        return jobs__launch(js, plan, ret_id);
}

/* ---- starts that several kinds share ---- */

struct err *job__start_selected(struct jobs *js, const char *kind, const struct bucket *b,
                                struct job_names *sel, const struct job_limits *l, bool latest,
                                struct str args, char ret_id[static 40])
{
        struct job_plan *p;
        struct err *e = NULL;
        char text[128];

        if (l->workers < -1)
                e = err_new(ERR_INVALID,
                            "invalid num-workers=%lld (expecting -1, 0, or a positive number)",
                            (long long)l->workers);
        if (!e)
                e = job__plan_new(jobs__kind(js, kind), &p);
        if (e) {
                job_names_free(sel);
                return e;
        }
        p->bck = b->bck;
        p->bid = b->bid;
        p->names = sel;
        p->copy.limits = *l;
        p->copy.latest = latest;
        e = args.n > 0 ? job__plan_text(p, args, &p->args) : NULL;
        if (e) {
                job__plan_free(p);
                return e;
        }
        snprintf(p->ctlmsg, sizeof(p->ctlmsg), "%s", sel ? job_names_text(sel, text) : "");
        return jobs__launch(js, p, ret_id);
}

struct err *jobs__start_here(struct jobs *js, const struct snapshot *snap, const char *kind,
                             const char *why)
{
        struct job_plan *p;

        TRY(job__plan_new(jobs__kind(js, kind), &p));
        random_id(p->id, ID_LEN);
        p->start_ns = date_now_ns();
        str_copy(p->node, sizeof(p->node), str_of(snap->target->id));
        str_copy(p->ctlmsg, sizeof(p->ctlmsg), str_of(why));
        return jobs__start_part(js, p, false);
}
