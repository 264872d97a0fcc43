/* jobs/core/attempt.c: see attempt.h. */
#define LOG_FOLDER "jobs"
#include "jobs/core/attempt.h"

#include "base/log.h"
#include "flow/crypt/plaintext.h"
#include "flow/object/condition.h"
#include "jobs/core/disks.h"
#include "jobs/core/docs.h"
#include "jobs/core/name_docs.h"
#include "jobs/core/supervisor.h"
#include "os/clock.h"
#include "os/crew.h"

#define POLL_NS (50 * NS_PER_MS)
#define SYNC_NS (2 * NS_PER_SEC)
#define FAILOVER_NS (15 * NS_PER_SEC)  /* longer than a failed target stays in the map */
#define DOCUMENTS_NS (60 * NS_PER_SEC) /* for documents that are written after the start */

static bool has_lease(struct job *j)
{
        return cluster_has_lease(job_node(j)->cluster, clock_mono_ns());
}

bool job__is_outdated(struct job *j)
{
        if (j->plan != NULL && (!job__same_targets(j, job__epoch(j)) || !has_lease(j)))
                j->outdated = true;
        return j->outdated;
}

struct change_cause job__cause(struct job *j)
{
        return (struct change_cause){ .fence = j->plan != NULL ? job__epoch(j) : 0,
                                      .since = j->repeats ? j->since : 0 };
}

void job__mark_repeated(const struct job *j)
{
        struct change_cause cause = flow_cause();
        cause.since = j->since;
        (void)flow_cause_swap(cause);
}

struct fenced_call {
        struct change_cause cause;
        void (*fn)(void *arg);
        void *arg;
};

static void call_fenced(void *arg)
{
        const struct fenced_call *c = arg;
        CAUSE_SCOPE(c->cause);
        c->fn(c->arg);
}

void job__run_threads(struct job *j, unsigned n, void (*fn)(void *arg), void *arg)
{
        crew_run(job__kind(j)->name, n, call_fenced,
                 &(struct fenced_call){ job__cause(j), fn, arg });
}

struct err *job__check_unwritten(struct job *j, const struct bucket *b, struct str name,
                                 uint64_t *ret_size)
{
        if (!job__repeats() || !flow_is_authoritative(b))
                return NULL;
        AUTO_ARENA struct arena a;
        struct obj_meta m;
        arena_init(&a, 1024, 0);
        struct err *e = flow_head_anywhere(job_node(j), b, name, &a, &m);
        if (err_code(e) == ERR_NOT_FOUND) {
                err_free(e);
                return NULL;
        }
        if (e != NULL || m.born <= j->since)
                return e;
        if (ret_size != NULL)
                *ret_size = flow_plain_size(&m);
        return err_static(ERR_PRECONDITION);
}

const struct obj_cond *job__delete_cond(struct job *j, const struct bucket *b,
                                        struct obj_cond *memory)
{
        *memory = (struct obj_cond){ .kind = flow_is_authoritative(b) ? COND_PRESENT : COND_NONE,
                                     .since = j->since };
        return job__repeats() ? memory : NULL;
}

struct err *job__delete(struct job *j, const struct bucket *b, struct str name)
{
        struct obj_cond memory;
        return flow_delete_if(job_node(j), b, name, job__delete_cond(j, b, &memory));
}

/* ---- before an attempt ---- */

/* Waits until this target is in the map and has its lease, and no job excludes this one. */
static struct err *await_membership(struct job *j, uint64_t *ret_epoch)
{
        for (; !j->abort; clock_sleep_ns(POLL_NS)) {
                if (job__pauses(j))
                        continue;
                bool leased = has_lease(j);
                AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(job_node(j)->cluster);
                *ret_epoch = snapshot_owners_epoch(s);
                if (leased && *ret_epoch >= j->plan->epoch && s->target != NULL &&
                    snapshot_node(s, str_of(s->target->id)) != NULL)
                        return NULL;
        }
        return job__cancelled();
}

static bool started_before_this_process(struct job *j)
{
        struct node *n = job_node(j);
        return cluster_time_ns(n->cluster) - (clock_mono_ns() - n->stats.start_mono_ns) >
               (int64_t)j->since;
}

/* Updates the plan from the cluster metadata. `alone`: no change of the targets has caused this
 * attempt, so the other parts may not know of it. */
static struct err *read_documents(struct job *j, struct job_plan *p, bool alone, bool *ret_ended)
{
        AUTO_JOB_DOC struct job_doc d = { .plan = NULL };
        if (alone && p->kind->work->lockstep)
                TRY(jobs__doc_end_round(j->js, p->id, p->round));
        TRY(jobs__doc_get(j->js, p->id, &d));
        p->round = d.plan->round;
        *ret_ended = d.state == JOB_DOC_ENDED;
        return *ret_ended ? NULL : jobs__names_load(j->js, p);
}

static struct err *await_documents(struct job *j, struct job_plan *p, bool alone, bool *ret_ended)
{
        int64_t deadline = clock_mono_ns() + DOCUMENTS_NS;
        for (unsigned tries = 0;; tries++) {
                struct err *e = read_documents(j, p, alone, ret_ended);
                if (e == NULL || j->abort || (clock_mono_ns() > deadline && has_lease(j)))
                        return e;
                err_free(e);
                if (tries > 0)
                        clock_sleep_ns(POLL_NS);
                err_free(cluster_sync(job_node(j)->cluster, clock_mono_ns() + SYNC_NS));
        }
}

/* Forgets what the new attempt will find again. */
static void reset(struct job *j, uint64_t epoch)
{
        struct kind_state *totals = &j->js->states[j->snap.kind - j->js->kinds->kinds];
        LOCK_SCOPE(&j->js->lock);
        j->epoch = epoch;
        j->round = j->plan->round;
        j->outdated = false;
        if (j->free_result != NULL)
                j->free_result(j->result);
        j->result = NULL;
        j->free_result = NULL;
        if (!j->errors.lasting) {
                j->errors.count = 0;
                j->snap.err[0] = '\0';
        }
        totals->objects += j->objects - j->inherited_objects;
        totals->bytes += j->bytes - j->inherited_bytes;
        if (j->snap.kind->work->recounts) {
                j->objects = 0;
                j->bytes = 0;
        }
        j->inherited_objects = j->objects;
        j->inherited_bytes = j->bytes;
}

/* ---- attempts ---- */

/* Parts that call each other notice a failure before the cluster does. */
static void await_failover(struct job *j, const struct err *e)
{
        if (!job__kind(j)->work->lockstep ||
            !(e->code == ERR_UNAVAILABLE || e->code == ERR_CONFLICT || e->code == ERR_CLOSED ||
              e->code == ERR_TIMEOUT || e->code == ERR_STARTING || e->code == ERR_IO))
                return;
        (void)job__sleep(j, FAILOVER_NS);
}

struct err *job__run_attempts(struct job *j, void *plan)
{
        struct job_plan *p = plan;
        j->plan = p;
        j->since = p->since;
        for (bool first = true;; first = false) {
                uint64_t epoch;
                bool ended = false;
                TRY(await_membership(j, &epoch));
                if (epoch != p->epoch && p->spread)
                        return err_new(ERR_CONFLICT,
                                       "%s stopped because the set of targets has changed",
                                       p->kind->name);
                bool alone = first ? started_before_this_process(j) : epoch == job__epoch(j);
                if (job__has_document(p))
                        TRY(await_documents(j, p, alone, &ended));
                if (ended) /* the other targets have finished the job */
                        return NULL;
                jobs__peers_wake(j->js->peers); /* the supervisor holds the tombstones */
                j->repeats = alone || epoch != p->epoch || p->round != 0;
                j->patience_ns = j->repeats ? clock_mono_ns() + JOB_PATIENCE_NS : 0;
                reset(j, epoch);

                CAUSE_SCOPE(job__cause(j));
                struct err *e = job__run_with_disks(j, p);
                if (e != NULL)
                        await_failover(j, e);
                else if (
                        stop_node_is_due()) /* the stop may have failed some objects, which are due again */
                        return job__cancelled();
                bool again = e != NULL ? job__is_outdated(j)
                                       : j->outdated || !job__same_targets(j, epoch);
                if (j->abort || !again)
                        return e;
                err_free(e);
                log_info("%s[%s] resumes after a change in the cluster", p->kind->name, p->id);
        }
}
