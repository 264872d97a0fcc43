/* jobs/core/job.c: what a running part asks and reports: pacing, progress and errors. See job.h. */
#define LOG_FOLDER "jobs"
#include "jobs/core/job.h"

#include <stdio.h>

#include "base/log_limit.h"
#include "flow/own/pace.h"
#include "jobs/core/attempt.h"
#include "jobs/core/core.h"
#include "jobs/core/launch.h"
#include "jobs/core/shorten.h"
#include "jobs/core/stopped.h"
#include "os/backoff.h"
#include "os/clock.h"
#include "os/load.h"
#include "os/sysinfo.h"

#define LOGGED_ERRORS_MAX 10000u /* of one job on one target */
#define REST_EVERY_NS (5 * NS_PER_MS)
#define REST_MAX_NS (100 * NS_PER_MS)

struct node *jobs__node(struct jobs *js)
{
        return js->node;
}

struct jobs *job__jobs(const struct job *j)
{
        return j->js;
}

const char *job__id(const struct job *j)
{
        return j->snap.id;
}

struct pool *job__pool(struct job *j)
{
        return j->js->pool;
}

bool job__aborted(struct job *j)
{
        return atomic_load_explicit(&j->abort, memory_order_relaxed) ||
               atomic_load_explicit(&j->outdated, memory_order_relaxed);
}

bool job__is_stopped(void *job)
{
        return job__aborted(job);
}

bool job__goes_on_later(struct job *j)
{
        LOCK_SCOPE(&j->js->lock);
        return j->js->closing;
}

struct node *job_node(struct job *j)
{
        return j->js->node;
}

unsigned job__load(struct job *j)
{
        struct pool_stats ps;

        pool_stats(j->js->pool, &ps);
        return ps.running[POOL_DATA] + ps.running[POOL_UPLOAD];
}

/* How short the node is of processors and memory, in the steps by which it says so itself (api/admin/state_flags.c): 0, low or out. */
static int pressure(struct jobs *js)
{
        int64_t now = clock_mono_ns(), looked = atomic_load(&js->looked_ns);
        struct sysinfo_shortage s;

        if (now - looked >= NS_PER_SEC &&
            atomic_compare_exchange_strong(&js->looked_ns, &looked, now)) {
                sysinfo_shortage(&s);
                atomic_store(&js->pressure, MAX((s.cpu_busy_pct >= 85) + (s.cpu_busy_pct >= 95),
                                                (s.mem_free_pct < 5) + (s.mem_free_pct < 2)));
        }
        return atomic_load(&js->pressure);
}

/* Work and rest alternate: with n requests of clients in progress a job rests n/8 of the time that it worked, at most
 * REST_MAX_NS at once. Where clients are at work and the node is short, it rests as long as it worked, or twice that: jobs make way before
 * clients have to. */
static void rest(struct job *j)
{
        int64_t now = clock_mono_ns(),
                worked = now - atomic_load_explicit(&j->step_ns, memory_order_relaxed);
        unsigned busy;

        if (worked < REST_EVERY_NS)
                return;
        busy = job__load(j);
        int64_t pause = backoff_rest(worked / 8, busy, REST_MAX_NS);
        if (job_node(j) != NULL && flow_clients_active(job_node(j))) {
                pause = MAX(pause, worked * pressure(j->js));
                pause = MAX(pause, worked / 100 * load_disk_pause_pct());
        }
        if (pause > 0)
                clock_sleep_ns(MIN(pause, REST_MAX_NS));
        atomic_store_explicit(&j->step_ns, clock_mono_ns(), memory_order_relaxed);
}

bool job_go_on(struct job *j)
{
        if (job__aborted(j))
                return false;
        rest(j);
        return !job__aborted(j);
}

void job__stored(struct job *j, uint64_t bid, uint64_t bytes)
{
        stat_job_put(&job_node(j)->stats, bid, job__kind(j)->name, bytes);
        job_progress(j, 1, bytes);
}

void job_progress(struct job *j, uint64_t objects, uint64_t bytes)
{
        atomic_fetch_add_explicit(&j->objects, objects, memory_order_relaxed);
        atomic_fetch_add_explicit(&j->bytes, bytes, memory_order_relaxed);
}

bool job__go_on(void *job)
{
        return job_go_on(job);
}

bool job__go_on_moving(void *job, const struct flow_moved *so_far)
{
        (void)so_far;
        return job_go_on(job);
}

bool job__so_far(void *arg, uint64_t objects, uint64_t bytes)
{
        struct job_so_far *f = arg;

        job_progress(f->job, objects - f->objects, bytes - f->bytes);
        f->objects = objects;
        f->bytes = bytes;
        return job_go_on(f->job);
}

void job__set_total(struct job *j, uint64_t objects, uint64_t bytes)
{
        atomic_store_explicit(&j->total_objects, j->inherited_objects + objects,
                              memory_order_relaxed);
        atomic_store_explicit(&j->total_bytes, j->inherited_bytes + bytes, memory_order_relaxed);
}

void job__sent(struct job *j, uint64_t objects, uint64_t bytes)
{
        atomic_store_explicit(&j->out_objects, objects, memory_order_relaxed);
        atomic_store_explicit(&j->out_bytes, bytes, memory_order_relaxed);
}

void job__receives(struct job *j)
{
        struct jobs *js = j->js;
        uint64_t objects = atomic_load(&js->node->received.objects),
                 bytes = atomic_load(&js->node->received.bytes);

        LOCK_SCOPE(&js->lock);
        LIST_FOREACH (pos, &js->all) {
                struct job *old = LIST_ENTRY(pos, struct job, link);

                if (!old->received.counts || old->received.over)
                        continue;
                old->received.over = true;
                old->received.until_objects = objects;
                old->received.until_bytes = bytes;
        }
        j->received.counts = true;
        j->received.from_objects = objects;
        j->received.from_bytes = bytes;
}

uint64_t job__epoch(const struct job *j)
{
        return atomic_load_explicit(&j->epoch, memory_order_relaxed);
}

const struct job_kind *job__kind(const struct job *j)
{
        return j->snap.kind;
}

void job__set_message(struct job *j, const char *text)
{
        LOCK_SCOPE(&j->js->lock);
        str_copy(j->snap.ctlmsg, sizeof(j->snap.ctlmsg), str_of(text));
}

void job_note_error(struct job *j, struct err *e)
{
        static struct log_limit jobs; /* each request can start one */
        char text[2 * OBJECT_NAME_MAX + 512];
        if (job__is_caused_by_stop(j, e)) {
                err_free(e);
                return;
        }
        err_text(e, text, sizeof(text));
        bool lasting = e->code != ERR_UNAVAILABLE,
             final = e->code == ERR_UNSUPPORTED; /* such as a copy without its tags */
        err_free(e);
        if (!final && job__is_outdated(j))
                return;
        mutex_lock(&j->js->lock);
        j->errors.lasting |= lasting;
        uint64_t n = ++j->errors.count;
        if (n == 1) {
                j->errors.logged = log_limit_admits(&jobs, LOG_LIMIT_CHANGES, LOG_WARN, LOG_FOLDER);
                job__shorten(j->errors.first, sizeof(j->errors.first), text);
                job__shorten(j->snap.err, sizeof(j->snap.err), text);
        } else {
                snprintf(j->snap.err, sizeof(j->snap.err),
                         "%s (and %lu more; see the target's log)", j->errors.first,
                         (unsigned long)(n - 1));
        }
        bool logged = j->errors.logged;
        mutex_unlock(&j->js->lock);
        if (logged && n <= LOGGED_ERRORS_MAX)
                log_warn("%s[%s]: %s%s", j->snap.kind->name, j->snap.id, text,
                         n == LOGGED_ERRORS_MAX ? " (further errors of this job are only counted)"
                                                : "");
}

void job__set_result(struct job *j, void *result, void (*free_result)(void *))
{
        LOCK_SCOPE(&j->js->lock);
        ASSERT(j->result == NULL);
        j->result = result;
        j->free_result = free_result;
}

void job__with_result(struct job *j, void (*fn)(void *arg, void *result), void *arg)
{
        LOCK_SCOPE(&j->js->lock);
        fn(arg, j->result);
}
