/* jobs/core/supervisor.c: the thread that looks after jobs with documents.
 *
 * It looks at the documents whenever the cluster's state has changed, a part has ended here, or the leader was told of
 * one, and once a second in any case; and does each job's next step (steps.h): as a target for its own part, as the
 * leader for the whole. Nothing is remembered between two looks but the ends of parts, which targets repeat until the
 * document says that the job has ended: so a new leader, or a restarted target, goes on where the last one was. What
 * fails is logged and done again at the next look. On close the thread is joined before jobs are ended. */
#define LOG_FOLDER "jobs"
#include "jobs/core/supervisor.h"

#include <stdio.h>

#include "base/log.h"
#include "flow/object/condition.h"
#include "flow/own/tombstones.h"
#include "jobs/core/docs.h"
#include "jobs/core/launch.h"
#include "jobs/core/name_docs.h"
#include "jobs/core/running.h"
#include "jobs/core/shorten.h"
#include "os/clock.h"
#include "os/date.h"

#define LOOK_NS NS_PER_SEC
#define TARGETS_MAX 4096

/* ---- this node's part ---- */

struct look {
        struct jobs *js;
        const struct snapshot *snap;
        bool leads, works; /* this node leads; is a target that can run parts */
        char newest_rebalance[40];
        uint64_t held_since; /* these two: for flow_hold_tombstones() */
        bool held_unreplicated;
};

static enum job_part part_state(struct jobs *js, const char *id, struct job_snap *ret, uint64_t *ret_round)
{
        struct job *j;

        LOCK_SCOPE(&js->lock);
        j = jobs__find_locked(js, id);
        if (!j)
                return JOB_PART_NONE;
        jobs__snap_locked(j, ret);
        ret->end_ns = j->snap.end_ns; /* idle or not */
        *ret_round = j->round;
        return ret->end_ns ? JOB_PART_ENDED : JOB_PART_RUNS;
}

/* A stored job from before feature level 7 lacks what a repeated part needs. Resilvers, mirrors
 * and the other kinds that are never repeated continue. */
static bool is_too_old(const struct job_plan *p)
{
        return !p->launched && p->kind->change == JOB_CHANGE_AGAIN;
}

static struct err *tell(struct look *l, const struct job_doc *d, const struct job_snap *part, bool lost)
{
        struct job_part_end end = { .epoch = part->epoch, .failed = part->aborted, .counts = job__counts_of_snap(part) };

        if (end.failed && stop_node_is_due())
                return NULL; /* it goes on when this node is back */
        str_copy(end.target, sizeof(end.target), str_of(l->snap->target->id));
        str_copy(end.err, sizeof(end.err), str_of(part->err[0] ? part->err : part->abort_err));
        if (lost) {
                end.failed = d->state == JOB_DOC_RUNNING;
                end.epoch = snapshot_owners_epoch(l->snap);
                snprintf(end.err, sizeof(end.err), "target %s %s", end.target,
                         is_too_old(d->plan) ? "cannot resume a job of so old a release: start the job again"
                                             : "has restarted and no longer knows the list of names");
        }
        return jobs__tell_done(l->js, l->snap, d->plan->id, &end);
}

static struct err *stop_part(struct look *l, const struct job_doc *d)
{
        struct job_query q = { .id = str_of(d->plan->id) };

        return jobs_abort(l->js, &q, d->abort_err[0] ? d->abort_err : "it has already stopped on another node");
}

static struct err *start_part(struct look *l, struct job_doc *d, bool again)
{
        struct job_plan *plan = d->plan;

        d->plan = NULL; /* taken */
        return jobs__start_part(l->js, plan, again);
}

static void interrupt_part(struct jobs *js, const char *id, const struct job_part_view *v)
{
        LOCK_SCOPE(&js->lock);
        struct job *j = jobs__find_locked(js, id);
        if (j && job__epoch(j) == v->part_epoch && j->round == v->part_round) /* else the next attempt has begun */
                j->outdated = true;
}

static void note_tombstones(struct look *l, const struct job_plan *p)
{
        const struct bucket *to = snapshot_bucket(l->snap, p->dst.name[0] != '\0' ? &p->dst : &p->bck);
        /* A delete job stores delete markers, which a client can remove. */
        bool marks = strcmp(p->kind->name, "delete-listrange") == 0 && to &&
                     bucket_versions(&to->props) != VERSIONS_OFF;

        if (!(p->kind->work->stores || marks) || p->since == 0 || (to && !flow_is_authoritative(to)))
                return;
        l->held_since = l->held_since != 0 ? MIN(l->held_since, p->since) : p->since;
        l->held_unreplicated |= !to || to->props.redundancy <= 1 || l->snap->target_count == 1;
}

static struct err *step_part(struct look *l, struct job_doc *d)
{
        const struct job_plan *p = d->plan;
        struct job_snap part = { .epoch = 0 };
        struct job_part_view v = { .doc = d->state, .change = job__change(p), .lost = p->lost || is_too_old(p),
                                   .epoch_now = snapshot_owners_epoch(l->snap) };

        v.takes_part = p->node[0] == '\0' || strcmp(p->node, l->snap->target->id) == 0;
        v.part = part_state(l->js, p->id, &part, &v.part_round);
        v.round_now = p->round;
        v.failed = part.aborted;
        v.part_epoch = part.epoch;
        switch (job__part_step(&v)) {
        case JOB_PART_START:
                return start_part(l, d, false);
        case JOB_PART_AGAIN:
                return start_part(l, d, true);
        case JOB_PART_INTERRUPT:
                interrupt_part(l->js, p->id, &v);
                break;
        case JOB_PART_STOP:
                return stop_part(l, d);
        case JOB_PART_TELL:
                return tell(l, d, &part, false);
        case JOB_PART_TELL_LOST:
                return tell(l, d, &part, true);
        case JOB_PART_WAIT:
                break;
        }
        return NULL;
}

/* A target that was cut off may still run its part of a job that has ended meanwhile. */
static struct err *stop_obsolete_parts(struct jobs *js)
{
        AUTO_ARENA struct arena a;
        struct job_snap *parts;
        unsigned n;

        arena_init(&a, 4096, 0);
        TRY(jobs_query(js, &(struct job_query){ .only_running = true }, &a, &parts, &n));
        for (unsigned i = 0; i < n; i++) {
                if (parts[i].idle || !jobs__doc_exists(js, parts[i].id) || jobs_is_running(js, parts[i].id))
                        continue;
                LOCK_SCOPE(&js->lock);
                struct job *j = jobs__find_locked(js, parts[i].id);
                if (j && j->snap.end_ns == 0 && j->snap.kind->conflict != JOB_MOVES) { /* a rebalance minds the epoch itself */
                        j->obsolete = true;
                        atomic_store(&j->abort, true);
                }
        }
        return NULL;
}

/* ---- the leader's view of the whole ---- */

static unsigned ends_of(struct peers *p, const char *job, struct job_part_end *ret, unsigned max)
{
        unsigned n = 0;

        LOCK_SCOPE(&p->lock);
        LIST_FOREACH(pos, &p->ends) {
                const struct told_end *t = LIST_ENTRY(pos, struct told_end, link);

                if (n < max && strcmp(t->job, job) == 0)
                        ret[n++] = t->end;
        }
        return n;
}

/* All of one job, or, with null, all there are. */
static void forget_ends(struct peers *p, const char *job)
{
        LOCK_SCOPE(&p->lock);
        LIST_FOREACH_SAFE(pos, tmp, &p->ends) {
                struct told_end *t = LIST_ENTRY(pos, struct told_end, link);

                if (job && strcmp(t->job, job) != 0)
                        continue;
                list_remove(&t->link);
                p->nends--;
                free(t);
        }
}

static struct told_end *told_locked(struct peers *p, const char *job, const char *target)
{
        LIST_FOREACH(pos, &p->ends)
        {
                struct told_end *t = LIST_ENTRY(pos, struct told_end, link);

                if (strcmp(t->job, job) == 0 && strcmp(t->end.target, target) == 0)
                        return t;
        }
        return NULL;
}

/* Each look tells the ends again. Only news wake the thread: else the leader, which tells
 * itself, would look without a pause until the other targets have ended. */
struct err *jobs__keep_end(struct peers *p, struct str job, const struct job_part_end *end)
{
        struct told_end *t = calloc(1, sizeof(*t));
        bool news = false;

        if (!t)
                return err_static(ERR_NO_MEMORY);
        str_copy(t->job, sizeof(t->job), job);
        t->end = *end;
        mutex_lock(&p->lock);
        struct told_end *before = told_locked(p, t->job, end->target);
        if (before) {
                news = !job__same_end(&before->end, end);
                before->end = *end;
        } else if (p->nends < JOB_ENDS_MAX) {
                news = true;
                list_append(&p->ends, &t->link);
                p->nends++;
                t = NULL;
        }
        mutex_unlock(&p->lock);
        free(t);
        if (news)
                jobs__peers_wake(p);
        return NULL;
}

static unsigned targets_of(const struct look *l, const struct job_plan *p, const char **ret)
{
        unsigned n = 0;

        for (unsigned i = 0; i < l->snap->node_count && n < TARGETS_MAX; i++)
                if (l->snap->nodes[i].target && (p->node[0] == '\0' || strcmp(p->node, l->snap->nodes[i].id) == 0))
                        ret[n++] = l->snap->nodes[i].id;
        return n;
}

static void set_stopped(const struct look *l, struct job_doc *d, const struct job_part_end *why, const struct job_whole_view *v)
{
        const struct job_plan *p = d->plan;

        d->state = JOB_DOC_STOPPING;
        d->changed_ns = date_now_ns();
        if (why) {
                snprintf(d->err, sizeof(d->err), "%s", why->err);
                snprintf(d->abort_err, sizeof(d->abort_err), "%s[%s] aborted on target %s: ", p->kind->name, p->id, why->target);
                size_t n = strlen(d->abort_err);
                job__shorten(d->abort_err + n, sizeof(d->abort_err) - n, why->err);
        } else if (v->gone) {
                snprintf(d->abort_err, sizeof(d->abort_err), "%s[%s] aborted: its target has left the cluster",
                         p->kind->name, p->id);
        } else {
                snprintf(d->abort_err, sizeof(d->abort_err), "%s[%s] aborted: superseded by %s", p->kind->name, p->id,
                         l->newest_rebalance);
        }
}

static void set_ended(struct job_doc *d, const struct job_part_end *ends, unsigned n)
{
        d->state = JOB_DOC_ENDED;
        d->changed_ns = date_now_ns();
        for (unsigned i = 0; i < n && d->err[0] == '\0'; i++) /* what did not end the job: the first is shown */
                if (!ends[i].failed)
                        snprintf(d->err, sizeof(d->err), "%s", ends[i].err);
}

/* For history.h. A target that has left the map is skipped, because the others have repeated its part. */
static struct err *keep_counts(struct job_doc *d, const struct job_whole_view *v)
{
        for (unsigned i = 0; i < v->ntargets; i++) {
                const struct job_part_end *end = job__end_of(v, v->targets[i]);

                if (!end || memcmp(&end->counts, &(struct job_counts){ 0 }, sizeof(end->counts)) == 0)
                        continue;
                if (!d->counts)
                        d->counts = json_object();
                if (json_object_set_new(d->counts, end->target, job__counts_json(&end->counts)) != 0)
                        return err_static(ERR_NO_MEMORY);
        }
        return NULL;
}

/* For kinds in which no other target takes over the part of one that goes down. */
static void note_missing_part(const struct snapshot *s, struct job_doc *d, const struct job_whole_view *v)
{
        for (const struct placement *p = s->earlier; p < s->earlier + s->earlier_count && p->epoch >= d->plan->epoch; p++)
                for (unsigned i = 0; i < p->n; i++)
                        if (p->pending[i] && !job__end_of(v, p->ids[i])) {
                                snprintf(d->err, sizeof(d->err), "target %s went down, and may not have finished its part", p->ids[i]);
                                return;
                        }
}

static struct err *step_whole(struct look *l, struct job_doc *d)
{
        const struct job_plan *p = d->plan;
        unsigned most = l->snap->target_count + 64; /* and those that have left the map */
        AUTO_FREE const char **targets = calloc(l->snap->target_count + 1, sizeof(*targets));
        AUTO_FREE struct job_part_end *ends = calloc(most, sizeof(*ends));
        const struct job_part_end *why;
        struct job_whole_view v = { .doc = d->state, .change = job__change(p),
                                    .epoch_now = snapshot_owners_epoch(l->snap), .ends = ends };

        if (!targets || !ends)
                return err_static(ERR_NO_MEMORY);
        v.ntargets = targets_of(l, p, targets);
        v.targets = targets;
        v.nends = ends_of(l->js->peers, p->id, ends, most);
        v.since_ns = llabs(date_now_ns() - d->changed_ns);
        v.superseded = job__plan_moves_all(p) && strcmp(p->id, l->newest_rebalance) != 0;
        v.gone = p->node[0] != '\0' && !snapshot_member(l->snap, str_of(p->node));
        v.stranded = job__plan_is_stranded(p, l->snap);
        v.moved = p->node[0] == '\0' && p->epoch != v.epoch_now;
        switch (job__whole_step(&v, &why)) {
        case JOB_WHOLE_WAIT:
                return NULL;
        case JOB_WHOLE_STOP:
                if (p->kind->work->stopped) {
                        int64_t *due = &l->js->states[p->kind - l->js->kinds->kinds].follow_due_ns;

                        *due = MAX(*due, clock_mono_ns() + p->kind->work->stopped(p));
                }
                set_stopped(l, d, why, &v);
                break;
        case JOB_WHOLE_END:
                if (d->state == JOB_DOC_RUNNING && p->kind->work->end)
                        TRY(p->kind->work->end(l->js, p)); /* else it is looked at again */
                if (d->state == JOB_DOC_RUNNING && v.moved && v.change == JOB_CHANGE_NOTHING && !job__plan_moves_all(p))
                        note_missing_part(l->snap, d, &v);
                if (d->state == JOB_DOC_RUNNING && v.stranded)
                        snprintf(d->abort_err, sizeof(d->abort_err), "%s[%s] aborted: its target is down", p->kind->name, p->id);
                TRY(keep_counts(d, &v));
                set_ended(d, ends, v.nends);
                break;
        }
        TRY(jobs__doc_put(l->js, d));
        if (d->state == JOB_DOC_ENDED)
                forget_ends(l->js->peers, p->id);
        jobs__peers_wake(l->js->peers);
        return NULL;
}

/* ---- one look ---- */

static struct err *look_at(void *arg, struct job_doc *d)
{
        struct look *l = arg;
        struct err *e = NULL;
        char id[40];

        memcpy(id, d->plan->id, sizeof(id));
        note_tombstones(l, d->plan);
        if (l->leads) {
                e = step_whole(l, d);
                log_err(LOG_DEBUG, LOG_FOLDER, e, "%s", id);
        }
        if (l->works && d->plan && d->state != JOB_DOC_ENDED) {
                e = step_part(l, d);
                log_err(LOG_DEBUG, LOG_FOLDER, e, "%s", id);
        }
        return NULL; /* the other jobs do not suffer */
}

static uint64_t number_of(const struct job_plan *p)
{
        uint64_t n;

        return str_u64(str_skip(str_of(p->id), 1), &n) ? n : 0;
}

static struct err *find_newest(void *arg, struct job_doc *d)
{
        struct look *l = arg;
        uint64_t newest = 0;

        if (!job__plan_moves_all(d->plan))
                return NULL;
        str_u64(str_skip(str_of(l->newest_rebalance), 1), &newest);
        if (number_of(d->plan) >= newest)
                str_copy(l->newest_rebalance, sizeof(l->newest_rebalance), str_of(d->plan->id));
        return NULL;
}

/* What follows from the state of now. */
static void follow(struct jobs *js, const struct snapshot *snap)
{
        for (unsigned i = 0; i < js->kinds->n; i++) {
                const struct job_kind *k = &js->kinds->kinds[i];

                if (k->work->follow && clock_mono_ns() >= js->states[i].follow_due_ns)
                        log_err(LOG_DEBUG, LOG_FOLDER, k->work->follow(js, snap), "automatic %s",
                                k->name);
        }
}

static struct err *look(void *arg)
{
        struct jobs *js = arg;
        AUTO_SNAPSHOT const struct snapshot *snap = cluster_pin(js->node->cluster);
        struct look l = { .js = js, .snap = snap, .works = snap->target && js->node->store };
        struct err *e = NULL;

        l.leads = cluster_is_leader(js->node->cluster);
        if (l.leads)
                follow(js, snap);
        else
                forget_ends(js->peers, NULL);
        e = l.leads ? jobs__doc_each(js, false, find_newest, &l) : NULL;
        if (!e)
                e = jobs__doc_each(js, false, look_at, &l);
        if (!e && l.works) {
                flow_hold_tombstones(js->node, l.held_since, l.held_unreplicated);
                e = stop_obsolete_parts(js);
        }
        if (l.leads) {
                jobs__doc_trim(js);
                log_err(LOG_DEBUG, LOG_FOLDER, jobs__names_trim(js), "name lists of jobs");
        }
        return e;
}

/* ---- life ---- */

static void on_change(void *arg, const struct snapshot *before, const struct snapshot *after)
{
        (void)before;
        (void)after;
        jobs__peers_wake(arg);
}

bool jobs__has_peers(const struct jobs *js)
{
        return js->peers != NULL;
}

struct err *jobs_join(struct jobs *js, struct rpc_server *s)
{
        struct rpc_client *rpc = cluster_rpc(js->node->cluster);
        struct peers *p;

        if (!rpc)
                return NULL;
        p = calloc(1, sizeof(*p));
        if (!p)
                return err_static(ERR_NO_MEMORY);
        p->js = js;
        p->rpc = rpc;
        mutex_init(&p->lock, "jobs of peers", RANK_LEAF);
        list_init(&p->ends);
        js->peers = p;
        cluster_watch(js->node->cluster, on_change, p);
        return jobs__routes(js, s);
}

struct err *jobs_begin(struct jobs *js)
{
        struct peers *p = js->peers;

        if (js->node->store)
                TRY(jobs__regular_start(js, &js->regular));
        if (!p)
                return NULL;
        atomic_store(&p->ready, true);
        task_wake(&p->task);
        return task_start(&p->task, "jobs", LOOK_NS, look, js);
}

void jobs__peers_stop(struct peers *p)
{
        if (!p)
                return;
        atomic_store(&p->ready, false);
        task_stop(&p->task);
}

void jobs__peers_free(struct peers *p)
{
        if (!p)
                return;
        forget_ends(p, NULL);
        mutex_fini(&p->lock);
        free(p);
}
