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

#include "base/log.h"
#include "flow/own/pace.h"
#include "jobs/core/launch.h"
#include "jobs/core/supervisor.h"
#include "os/clock.h"
#include "os/random.h"
#include "os/sysinfo.h"

#define LOGGED_ERRORS_MAX 10000u /* of one job on one target */
#define HISTORY_KEEP 1024
#define HISTORY_MAX 8192
#define HISTORY_AGE_NS (3600 * NS_PER_SEC)
#define HELD_MAX ((size_t)512 << 20) /* bytes of arguments (lists of names) that all jobs hold together */
#define ID_LEN 10                   /* wire: 9 to 11 characters */
#define REST_EVERY_NS (5 * NS_PER_MS)
#define REST_MAX_NS (100 * NS_PER_MS)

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
        js->node = n;
        js->kinds = kinds;
        js->pool = p;
        mutex_init(&js->lock, "jobs", RANK_JOBS);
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
                if (js->finished <= HISTORY_MAX && now_ns - j->snap.end_ns < HISTORY_AGE_NS)
                        break;
                list_remove(&j->link);
                js->finished--;
                job_free(j);
        }
}

bool jobs__is_converting(struct jobs *js)
{
        if (!js->peers)
                return false;
        AUTO_SNAPSHOT const struct snapshot *snap = cluster_pin(js->node->cluster);

        return snapshot_is_converting(snap);
}

static struct err *conflict_locked(struct jobs *js, const struct job_kind *kind, const struct job_spec *spec,
                                   bool converting)
{
        LIST_FOREACH(pos, &js->all) {
                const struct job_snap *s = &LIST_ENTRY(pos, struct job, link)->snap;

                if (s->end_ns == 0 && !(converting && s->kind->conflict == JOB_MOVES))
                        TRY(jobs__excludes(s, kind, &spec->src, &spec->dst));
        }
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
        t->objects += atomic_load(&j->objects) - j->inherited_objects;
        t->bytes += atomic_load(&j->bytes) - j->inherited_bytes;
}

static void job_end(struct job *j, struct err *e)
{
        struct jobs *js = j->js;
        char text[sizeof(j->snap.err)] = "";

        if (e)
                err_text(e, text, sizeof(text));
        if (e && err_code(e) != ERR_CANCELLED)
                log_warn("%s[%s]: %s", j->snap.kind->name, j->snap.id, text);
        else
                log_debug("%s[%s] ended", j->snap.kind->name, j->snap.id);
        if (j->free_arg)
                j->free_arg(j->arg);
        j->free_arg = NULL;
        j->arg = NULL;

        mutex_lock(&js->lock);
        js->held -= j->held;
        j->snap.end_ns = MAX(clock_wall_ns(), j->snap.start_ns + 1);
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
        job_end(j, j->run(j, j->arg));
}

static struct err *make_job(struct jobs *js, const struct job_spec *spec, struct job **ret)
{
        struct job *j = calloc(1, sizeof(*j));

        if (!j)
                return err_static(ERR_NO_MEMORY);
        j->js = js;
        j->snap.kind = jobs__kind(js, spec->kind);
        j->snap.bck = spec->bck;
        j->snap.src = spec->src;
        j->snap.dst = spec->dst;
        j->snap.start_ns = clock_wall_ns();
        j->snap.workers = spec->workers;
        j->held = spec->held;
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
        if (old->snap.end_ns == 0 || !spec->again)
                return true;
        j->snap.start_ns = old->snap.start_ns;
        j->inherited_objects = atomic_load(&old->objects);
        j->inherited_bytes = atomic_load(&old->bytes);
        atomic_store(&j->objects, j->inherited_objects);
        atomic_store(&j->bytes, j->inherited_bytes);
        list_remove(&old->link);
        js->finished--;
        job_free(old);
        return false;
}

static struct err *admit_locked(struct jobs *js, const struct job_spec *spec, struct job *j, bool converting)
{
        const struct job_kind *kind = j->snap.kind;

        if (js->closing)
                return err_new(ERR_OVERLOAD, "the node is shutting down");
        TRY(conflict_locked(js, kind, spec, converting));
        if (js->held > 0 && js->held + j->held > HELD_MAX)
                return err_new(ERR_OVERLOAD, "the lists of names of unfinished jobs are too large, cannot start %s",
                               kind->name);
        if (!pool_submit(js->pool, POOL_JOBS, &j->task))
                return err_new(ERR_OVERLOAD, "too many jobs are running, cannot start %s", kind->name);
        list_prepend(&js->all, &j->link);
        js->states[kind - js->kinds->kinds].started++;
        js->running++;
        js->held += j->held;
        prune_locked(js, clock_wall_ns());
        return NULL;
}

struct err *jobs_start(struct jobs *js, const struct job_spec *spec, char ret_id[static 40])
{
        struct job *j;
        struct err *e = make_job(js, spec, &j);
        char id[40];
        bool known, converting = jobs__is_converting(js);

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
                e = admit_locked(js, spec, j, converting);
        mutex_unlock(&js->lock);
        if (e || known)
                job_free(j);
        TRY(e);
        memcpy(ret_id, id, sizeof(id));
        return NULL;
}

struct err *jobs__note_done(struct jobs *js, const struct job_spec *spec, char ret_id[static 40])
{
        struct job *j;

        TRY(make_job(js, spec, &j));
        j->snap.end_ns = MAX(clock_wall_ns(), j->snap.start_ns + 1);
        memcpy(ret_id, j->snap.id, sizeof(j->snap.id));
        mutex_lock(&js->lock);
        if (spec->id && jobs__find_locked(js, spec->id)) {
                mutex_unlock(&js->lock);
                job_free(j);
                return NULL;
        }
        list_prepend(&js->all, &j->link);
        js->finished++;
        prune_locked(js, clock_wall_ns());
        mutex_unlock(&js->lock);
        return NULL;
}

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
        return atomic_load_explicit(&j->abort, memory_order_relaxed);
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

        if (now - looked >= NS_PER_SEC && atomic_compare_exchange_strong(&js->looked_ns, &looked, now)) {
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
        int64_t now = clock_mono_ns(), worked = now - atomic_load_explicit(&j->step_ns, memory_order_relaxed);
        unsigned busy;

        if (worked < REST_EVERY_NS)
                return;
        busy = job__load(j);
        int64_t pause = worked * busy / 8;
        if (job_node(j) != NULL && flow_clients_active(job_node(j)))
                pause = MAX(pause, worked * pressure(j->js));
        if (pause > 0)
                clock_sleep_ns(MIN(pause, REST_MAX_NS));
        atomic_store_explicit(&j->step_ns, clock_mono_ns(), memory_order_relaxed);
}

bool job_go_on(struct job *j)
{
        if (atomic_load_explicit(&j->abort, memory_order_relaxed))
                return false;
        rest(j);
        return !atomic_load_explicit(&j->abort, memory_order_relaxed);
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
        atomic_store_explicit(&j->total_objects, j->inherited_objects + objects, memory_order_relaxed);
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
        uint64_t objects = atomic_load(&js->node->received.objects), bytes = atomic_load(&js->node->received.bytes);

        LOCK_SCOPE(&js->lock);
        LIST_FOREACH(pos, &js->all) {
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

void job__set_epoch(struct job *j, uint64_t epoch)
{
        atomic_store_explicit(&j->epoch, epoch, memory_order_relaxed);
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

/* A text that is too long loses its middle, because the name of an object comes first and the cause last. */
static void shorten(char *to, size_t size, const char *text)
{
        size_t n = strlen(text), head = size / 3;
        if (n < size) {
                memcpy(to, text, n + 1);
                return;
        }
        const char *tail = text + n - (size - head - sizeof("..."));
        while (head > 0 && (text[head] & 0xc0) == 0x80) /* not inside a UTF-8 character */
                head--;
        while ((*tail & 0xc0) == 0x80)
                tail++;
        snprintf(to, size, "%.*s...%s", (int)head, text, tail);
}

void job_note_error(struct job *j, struct err *e)
{
        char text[2 * OBJECT_NAME_MAX + 512];
        err_text(e, text, sizeof(text));
        err_free(e);
        mutex_lock(&j->js->lock);
        uint64_t n = ++j->errors;
        if (n == 1) {
                shorten(j->first_error, sizeof(j->first_error), text);
                shorten(j->snap.err, sizeof(j->snap.err), text);
        } else {
                snprintf(j->snap.err, sizeof(j->snap.err), "%s (and %lu more; see the target's log)", j->first_error,
                         (unsigned long)(n - 1));
        }
        mutex_unlock(&j->js->lock);
        if (n <= LOGGED_ERRORS_MAX)
                log_warn("%s[%s]: %s%s", j->snap.kind->name, j->snap.id, text,
                         n == LOGGED_ERRORS_MAX ? " (further errors of this job are only counted)" : "");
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
