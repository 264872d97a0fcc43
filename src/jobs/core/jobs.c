/* jobs/core/jobs.c: the job core: identity, life, history. Questions about jobs are in query.c.
 *
 * A job: new (made under the lock, after the conflict check) → running (a pool worker calls its function) → ended. Only
 * the lock's owner changes what a snapshot shows; counters and the abort flag are atomic, so that steps never wait.
 * Ended jobs stay as history: one hour and at least the newest 1,024, never more than HISTORY_MAX. Failure: a job's
 * error ends it and is shown as its abort reason; the core itself fails only for memory and for a full pool. On close:
 * all jobs are asked to stop and waited for. */
#define LOG_FOLDER "jobs"
#include "jobs/core/core.h"

#include <stdio.h>

#include "base/log_limit.h"
#include "jobs/core/attempt.h"
#include "jobs/core/launch.h"
#include "jobs/core/shorten.h"
#include "jobs/core/stopped.h"
#include "jobs/core/supervisor.h"
#include "os/clock.h"
#include "os/date.h"
#include "os/memory_shares.h"
#include "os/random.h"

#define HISTORY_KEEP 1024
#define HISTORY_MAX 8192
#define DEMAND_RECORDS_MAX 256 /* of one kind without parts */
#define HISTORY_AGE_NS (3600 * NS_PER_SEC)
#define ID_LEN 10                   /* wire: 9 to 11 characters */

struct err *jobs_new(struct node *n, struct pool *p, const struct job_table *kinds,
                     struct jobs **ret)
{
        struct jobs *js = calloc(1, sizeof(*js));

        if (js)
                js->states = calloc(kinds->n, sizeof(*js->states));
        if (!js || !js->states) {
                free(js);
                return err_static(ERR_NO_MEMORY);
        }
        js->held_max = memory_share(MEMORY_JOB_ARGUMENTS);
        js->node = n;
        js->kinds = kinds;
        js->pool = p;
        mutex_init(&js->lock, "jobs", RANK_JOBS);
        mutex_init(&js->retry.starting, "jobs.starting", RANK_ANY);
        mutex_init(&js->retry.lock, "jobs.retry", RANK_LEAF);
        cond_init(&js->ended);
        list_init(&js->all);
        *ret = js;
        return NULL;
}

static void job_free(struct job *j)
{
        if (j->free_arg)
                j->free_arg(j->arg);
        if (j->free_result)
                j->free_result(j->result);
        buf_fini(&j->message);
        free(j);
}

void jobs_free(struct jobs *js)
{
        if (!js)
                return;
        jobs__regular_stop(js->regular);
        jobs__peers_stop(js->peers);
        mutex_lock(&js->lock);
        js->closing = true;
        LIST_FOREACH(pos, &js->all)
                atomic_store(&LIST_ENTRY(pos, struct job, link)->abort, true);
        while (js->running > 0)
                cond_wait(&js->ended, &js->lock);
        mutex_unlock(&js->lock);
        LIST_FOREACH_SAFE(pos, tmp, &js->all)
                job_free(LIST_ENTRY(pos, struct job, link));
        jobs__peers_free(js->peers);
        cond_fini(&js->ended);
        mutex_fini(&js->retry.lock);
        mutex_fini(&js->retry.starting);
        mutex_fini(&js->lock);
        free(js->states);
        free(js);
}

/* Forgets the oldest ended jobs. */
static void prune_locked(struct jobs *js, int64_t now_ns)
{
        struct list *pos = js->all.prev;

        while (pos != &js->all && js->finished > HISTORY_KEEP) {
                struct job *j = LIST_ENTRY(pos, struct job, link);

                pos = pos->prev;
                if (j->snap.end_ns == 0)
                        continue;
                if (js->finished <= HISTORY_MAX && llabs(now_ns - j->snap.end_ns) < HISTORY_AGE_NS)
                        break;
                list_remove(&j->link);
                js->finished--;
                job_free(j);
        }
}

static struct err *conflict_locked(struct jobs *js, const struct job_kind *kind, const struct job_spec *spec,
                                   bool ignore_rebalance)
{
        LIST_FOREACH(pos, &js->all) {
                const struct job *other = LIST_ENTRY(pos, struct job, link);
                const struct job_snap *s = &other->snap;

                if (other->paused && kind->conflict == JOB_MOVES_ALONE)
                        continue;
                if (s->end_ns == 0 && !(ignore_rebalance && s->kind->conflict == JOB_MOVES))
                        TRY(jobs__excludes(s, kind, &spec->src, &spec->dst,
                                           jobs__overlap(&other->reach, &spec->reach, &spec->src,
                                                         &spec->dst)));
        }
        if (js->awaited && kind->conflict == JOB_WALKS)
                return err_new(ERR_CONFLICT, "a %s is about to start, cannot run %s concurrently",
                               js->awaited->name, kind->name);
        return NULL;
}

static void make_id(const struct job_spec *spec, char id[static 40])
{
        char random[ID_LEN + 1];

        if (spec->id) {
                snprintf(id, 40, "%s", spec->id);
                return;
        }
        random_id(random, ID_LEN);
        snprintf(id, 40, "%s%s", spec->id_prefix ? spec->id_prefix : "", random);
}

static void count_end_locked(struct jobs *js, const struct job *j)
{
        struct kind_state *t = &js->states[j->snap.kind - js->kinds->kinds];

        t->aborted += j->snap.aborted;
        t->objects +=
                atomic_load(&j->objects) - j->inherited_objects + atomic_load(&j->out_objects);
        t->bytes += atomic_load(&j->bytes) - j->inherited_bytes + atomic_load(&j->out_bytes);
}

static void job_end(struct job *j, struct err *e)
{
        struct jobs *js = j->js;
        char text[sizeof(j->snap.err)] = "";

        if (job__is_caused_by_stop(j, e)) {
                err_free(e);
                e = err_static(ERR_CANCELLED);
        }
        if (e)
                job__shorten_error(text, sizeof(text), e);
        static struct log_limit failures;
        if (e && err_code(e) != ERR_CANCELLED && log_limit_admits(&failures, LOG_LIMIT_CHANGES, LOG_WARN, LOG_FOLDER))
                log_warn("%s[%s]: %s", j->snap.kind->name, j->snap.id, text);
        else
                log_debug("%s[%s] ended", j->snap.kind->name, j->snap.id);
        if (j->free_arg)
                j->free_arg(j->arg);
        j->free_arg = NULL;
        j->arg = NULL;

        mutex_lock(&js->lock);
        js->held -= j->held;
        j->snap.end_ns = MAX(date_now_ns(), j->snap.start_ns + 1);
        if (e && !j->obsolete && !(j->snap.aborted && err_code(e) == ERR_CANCELLED)) {
                snprintf(j->snap.err, sizeof(j->snap.err), "%s", text);
                if (!j->snap.aborted)
                        snprintf(j->snap.abort_err, sizeof(j->snap.abort_err), "%s", text);
                j->snap.aborted = true;
        }
        count_end_locked(js, j);
        js->running--;
        js->finished++;
        cond_broadcast(&js->ended);
        if (js->peers) /* under the lock: jobs_free() waits for it */
                jobs__peers_wake(js->peers);
        mutex_unlock(&js->lock); /* from here on a pruner may free j */
        err_free(e);
}

static void run_task(struct pool_task *t)
{
        struct job *j = CONTAINER_OF(t, struct job, task);

        j->step_ns = clock_mono_ns();
        CAUSE_SCOPE(job__cause(j));
        STOP_SCOPE(&j->stop);
        job_end(j, j->run(j, j->arg));
}

static struct err *make_job(struct jobs *js, const struct job_spec *spec, struct job **ret)
{
        struct job *j = calloc(1, sizeof(*j));

        if (!j)
                return err_static(ERR_NO_MEMORY);
        j->js = js;
        j->stop = (struct stop){ &stop_node, STOP_JOB, job__is_stopped, j };
        j->snap.kind = jobs__kind(js, spec->kind);
        j->snap.bck = spec->bck;
        j->snap.src = spec->src;
        j->snap.dst = spec->dst;
        j->snap.start_ns = date_now_ns();
        j->snap.workers = spec->workers;
        str_copy(j->snap.user, sizeof(j->snap.user), spec->user);
        j->snap.narrowing = spec->narrowing;
        j->reach = spec->reach;
        j->held = spec->held;
        if (spec->message.n > 0)
                buf_adds(&j->message, spec->message);
        atomic_init(&j->epoch, spec->epoch);
        memcpy(j->snap.ctlmsg, spec->ctlmsg, sizeof(j->snap.ctlmsg));
        j->snap.ctlmsg[sizeof(j->snap.ctlmsg) - 1] = '\0';
        make_id(spec, j->snap.id);
        list_init(&j->link);
        *ret = j;
        return NULL;
}

/* Whether the core has it already and it need not run again. A record that is to run again makes room, and leaves what
 * it has counted to its successor. */
static bool known_locked(struct jobs *js, const struct job_spec *spec, struct job *j)
{
        struct job *old = spec->id ? jobs__find_locked(js, spec->id) : NULL;

        if (!old)
                return false;
        bool stale = spec->message.n > 0 && !old->snap.aborted && job__epoch(old) < spec->epoch;
        if (old->snap.end_ns == 0 || !(spec->again || stale))
                return true;
        j->snap.start_ns = old->snap.start_ns;
        j->errors = old->errors;
        memcpy(j->snap.err, old->snap.err, sizeof(j->snap.err));
        j->inherited_objects = atomic_load(&old->objects);
        j->inherited_bytes = atomic_load(&old->bytes);
        atomic_store(&j->objects, j->inherited_objects);
        atomic_store(&j->bytes, j->inherited_bytes);
        list_remove(&old->link);
        js->finished--;
        job_free(old);
        return false;
}

static struct err *admit_locked(struct jobs *js, const struct job_spec *spec, struct job *j, bool ignore_rebalance)
{
        const struct job_kind *kind = j->snap.kind;

        if (js->closing)
                return err_new(ERR_OVERLOAD, "the node is shutting down");
        TRY(conflict_locked(js, kind, spec, ignore_rebalance));
        if (js->held > 0 && js->held + j->held > js->held_max)
                return err_new(ERR_OVERLOAD, "the lists of names of unfinished jobs are too large, cannot start %s",
                               kind->name);
        if (!pool_submit(js->pool, POOL_JOBS, &j->task))
                return err_new(ERR_OVERLOAD, "too many jobs are running, cannot start %s", kind->name);
        list_prepend(&js->all, &j->link);
        js->states[kind - js->kinds->kinds].started++;
        js->running++;
        js->held += j->held;
        prune_locked(js, date_now_ns());
        return NULL;
}

struct err *jobs_start(struct jobs *js, const struct job_spec *spec, char ret_id[static 40])
{
        struct job *j;
        struct err *e = make_job(js, spec, &j);
        char id[40];
        bool known, ignore_rebalance = js->peers != NULL;

        if (e) {
                if (spec->free_arg)
                        spec->free_arg(spec->arg);
                return e;
        }
        j->run = spec->run;
        j->arg = spec->arg;
        j->free_arg = spec->free_arg;
        j->task.run = run_task;
        memcpy(id, j->snap.id, sizeof(id));

        mutex_lock(&js->lock);
        known = known_locked(js, spec, j);
        if (!known)
                e = admit_locked(js, spec, j, ignore_rebalance);
        mutex_unlock(&js->lock);
        if (e || known)
                job_free(j);
        TRY(e);
        memcpy(ret_id, id, sizeof(id));
        return NULL;
}

/* Requests to many buckets must not displace the history of other jobs. */
static void limit_records_locked(struct jobs *js, const struct job_kind *kind)
{
        unsigned n = 0;

        LIST_FOREACH_SAFE(pos, tmp, &js->all) {
                struct job *j = LIST_ENTRY(pos, struct job, link);

                if (j->snap.kind != kind || j->snap.end_ns == 0 || ++n <= DEMAND_RECORDS_MAX)
                        continue;
                list_remove(&j->link);
                js->finished--;
                job_free(j);
        }
}

struct err *jobs__note_done(struct jobs *js, const struct job_spec *spec, char ret_id[static 40])
{
        struct job *j;

        TRY(make_job(js, spec, &j));
        j->snap.end_ns = MAX(date_now_ns(), j->snap.start_ns + 1);
        memcpy(ret_id, j->snap.id, sizeof(j->snap.id));
        mutex_lock(&js->lock);
        if (spec->id && jobs__find_locked(js, spec->id)) {
                mutex_unlock(&js->lock);
                job_free(j);
                return NULL;
        }
        list_prepend(&js->all, &j->link);
        js->finished++;
        if (j->snap.kind->trait == JOB_DEMAND && !j->snap.kind->work->part)
                limit_records_locked(js, j->snap.kind);
        prune_locked(js, date_now_ns());
        mutex_unlock(&js->lock);
        return NULL;
}
