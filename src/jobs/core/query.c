/* jobs/core/query.c: questions about the jobs of this node: snapshots, filters, waiting; and asking jobs to end.
 * All under the core's lock, for a walk over a list of some thousand; nothing here fails but for memory. */
#define LOG_FOLDER "jobs"
#include "jobs/core/core.h"

#include <stdio.h>

#include "base/log_limit.h"
#include "jobs/core/launch.h"
#include "os/clock.h"
#include "os/date.h"

static bool named(const struct bck *b)
{
        return b->name[0] != '\0';
}

static bool share_names(const char *prefix, const char *other)
{
        return str_starts(str_of(prefix), str_of(other)) ||
               str_starts(str_of(other), str_of(prefix));
}

bool jobs__overlap(const struct job_reach *a, const struct job_reach *b, const struct bck *src,
                   const struct bck *dst)
{
        if (a->dry_run || b->dry_run)
                return false;
        return share_names(a->writes, b->writes) ||
               (bck_eq(src, dst) &&
                (share_names(a->writes, b->reads) || share_names(a->reads, b->writes)));
}

struct err *jobs__excludes(const struct job_snap *running, const struct job_kind *kind,
                           const struct bck *src, const struct bck *dst, bool overlaps)
{
        bool same = running->kind == kind, alone = kind->conflict == JOB_MOVES_ALONE,
             walks = running->kind->conflict == JOB_WALKS,
             moves = running->kind->conflict == JOB_MOVES ||
                     running->kind->conflict == JOB_MOVES_ALONE;

        if (same && overlaps && kind->work->once && named(dst) && bck_eq(&running->src, src) &&
            bck_eq(&running->dst, dst))
                return err_new(ERR_CONFLICT,
                               "%s[%s]%s%s is already running - not starting another, because "
                               "their object names overlap",
                               kind->name, running->id, running->user[0] != '\0' ? " of user " : "",
                               running->user);
        if ((alone && (same || walks)) || (kind->conflict == JOB_WALKS && moves))
                return err_new(ERR_CONFLICT, "%s[%s] is currently running, cannot run %s concurrently",
                               running->kind->name,
                               running->id, kind->name);
        return NULL;
}

/* A job of a demand kind that has done its work but is still shown as running: idle. */
static bool lingers(const struct job_snap *s)
{
        return s->kind->trait == JOB_DEMAND && s->end_ns != 0 && !s->aborted &&
               date_is_within(s->end_ns, JOBS_LINGER_NS);
}

static uint64_t received_of(const struct job *j, const _Atomic uint64_t *now, uint64_t until)
{
        return j->received.over ? until : atomic_load_explicit(now, memory_order_relaxed);
}

void jobs__snap_locked(const struct job *j, struct job_snap *ret)
{
        *ret = j->snap;
        ret->objects = atomic_load_explicit(&j->objects, memory_order_relaxed);
        ret->bytes = atomic_load_explicit(&j->bytes, memory_order_relaxed);
        ret->total_objects = atomic_load_explicit(&j->total_objects, memory_order_relaxed);
        ret->total_bytes = atomic_load_explicit(&j->total_bytes, memory_order_relaxed);
        ret->out_objects = atomic_load_explicit(&j->out_objects, memory_order_relaxed);
        ret->out_bytes = atomic_load_explicit(&j->out_bytes, memory_order_relaxed);
        ret->epoch = atomic_load_explicit(&j->epoch, memory_order_relaxed);
        if (j->received.counts) {
                ret->in_objects = received_of(j, &j->js->node->received.objects, j->received.until_objects) -
                                  j->received.from_objects;
                ret->in_bytes = received_of(j, &j->js->node->received.bytes, j->received.until_bytes) -
                                j->received.from_bytes;
        }
        ret->idle = j->snap.end_ns != 0; /* wire: a job that does not run is idle */
        if (lingers(&j->snap))
                ret->end_ns = 0;
}

struct err *jobs__with_result(struct jobs *js, const char *kind, struct str id,
                              struct err *(*fn)(void *arg, const struct job_snap *snap, void *result), void *arg)
{
        LOCK_SCOPE(&js->lock);
        LIST_FOREACH(pos, &js->all) {
                struct job *j = LIST_ENTRY(pos, struct job, link);
                struct job_snap snap;

                if (!str_eq(id, str_of(j->snap.id)) || strcmp(j->snap.kind->name, kind) != 0)
                        continue;
                jobs__snap_locked(j, &snap);
                return fn(arg, &snap, j->result);
        }
        return err_new(ERR_JOB_NOT_FOUND, "%s job " STR_FMT " does not exist", kind, STR_ARG(id));
}

static bool id_listed(struct str list, const char *id)
{
        while (list.n > 0)
                if (str_eq(str_trim(str_cut(&list, ',')), str_of(id)))
                        return true;
        return false;
}

/* Whether AIStore's clients wait for this job to become idle. AIStore copies or transforms a remote bucket with a demand job. */
static bool is_awaited_as_idle(const struct job_snap *s)
{
        bool copies = strcmp(s->kind->name, "copy-bck") == 0 || strcmp(s->kind->name, "etl-bck") == 0;
        return s->kind->trait == JOB_DEMAND || (copies && bck_is_remote(&s->src));
}

bool jobs__matches(const struct job_snap *s, const struct job_query *q, const struct job_kind *kind)
{
        bool running = s->end_ns == 0;

        if (kind && s->kind != kind)
                return false;
        if (q->id.n > 0) {
                /* A demand kind that has ended still answers by id: clients wait for "idle", which an ended job is. */
                return id_listed(q->id, s->id) && (running || is_awaited_as_idle(s) || !q->has_active || !q->only_running);
        }
        if (q->has_active && q->only_running != running)
                return false;
        if (!q->has_active && q->only_running && !running)
                return false;
        if (named(&q->bck) && (named(&s->bck) || named(&s->src)))
                return bck_eq(&q->bck, &s->bck) || bck_eq(&q->bck, &s->src) || bck_eq(&q->bck, &s->dst);
        return true;
}

struct err *jobs_query(struct jobs *js, const struct job_query *q, struct arena *a, struct job_snap **ret,
                       unsigned *ret_n)
{
        const struct job_kind *kind =
                job_kind_find(js->kinds, q->kind); /* wire: an unknown kind is no filter */
        struct job_snap *out, s;
        unsigned n = 0, most = 0;

        LOCK_SCOPE(&js->lock);
        LIST_FOREACH(pos, &js->all) {
                jobs__snap_locked(LIST_ENTRY(pos, struct job, link), &s);
                most += jobs__matches(&s, q, kind);
        }
        out = arena_alloc(a, most * sizeof(*out));
        if (!out)
                return err_static(ERR_NO_MEMORY);
        LIST_FOREACH(pos, &js->all) {
                if (n == most)
                        break; /* no more than were counted: time goes by between the two loops */
                jobs__snap_locked(LIST_ENTRY(pos, struct job, link), &out[n]);
                n += jobs__matches(&out[n], q, kind);
        }
        *ret = out;
        *ret_n = n;
        return NULL;
}

static bool matches_locked(const struct job *j, const struct job_query *q, const struct job_kind *kind)
{
        struct job_snap s;

        jobs__snap_locked(j, &s);
        return jobs__matches(&s, q, kind);
}

void job__abort_locked(struct job *j, const char *why)
{
        size_t n = (size_t)snprintf(j->snap.abort_err, sizeof(j->snap.abort_err), "%s[%s] aborted", j->snap.kind->name,
                                    j->snap.id);
        if (str_starts(str_of(why), str_of(j->snap.abort_err))) /* the job's document says it in full */
                str_copy(j->snap.abort_err, sizeof(j->snap.abort_err), str_of(why));
        else
                snprintf(j->snap.abort_err + n, sizeof(j->snap.abort_err) - n, ": %s", why);
        j->snap.aborted = true;
        atomic_store(&j->abort, true);
        log_limited(LOG_INFO, 0, "%s[%s] is stopping: %s", j->snap.kind->name, j->snap.id, why);
}

/* One that is idle and still shown as running ends as aborted, too: who waits for it is told so. */
struct err *jobs_abort(struct jobs *js, const struct job_query *q, const char *why)
{
        const struct job_kind *kind = job_kind_find(js->kinds, q->kind);

        LOCK_SCOPE(&js->lock);
        LIST_FOREACH(pos, &js->all) {
                struct job *j = LIST_ENTRY(pos, struct job, link);

                if ((j->snap.end_ns != 0 && !lingers(&j->snap)) || j->snap.aborted || !matches_locked(j, q, kind))
                        continue;
                job__abort_locked(j, why);
        }
        return NULL;
}

bool jobs__knows(struct jobs *js, const char *id)
{
        LOCK_SCOPE(&js->lock);
        return jobs__find_locked(js, id) != NULL;
}

struct err *jobs__ran_within(struct jobs *js, const char *kind, int64_t within_ns, bool *ret)
{
        struct job_query q = { .kind = str_of(kind) };
        AUTO_ARENA struct arena a;
        struct job_snap *snaps;
        unsigned n;

        arena_init(&a, 16 * 1024, 0);
        TRY(jobs_query(js, &q, &a, &snaps, &n));
        *ret = false;
        for (unsigned i = 0; i < n && !*ret; i++)
                *ret = !named(&snaps[i].bck) && (snaps[i].end_ns == 0 || date_is_within(snaps[i].end_ns, within_ns));
        return NULL;
}

struct job *jobs__find_locked(struct jobs *js, const char *id)
{
        LIST_FOREACH(pos, &js->all)
                if (strcmp(LIST_ENTRY(pos, struct job, link)->snap.id, id) == 0)
                        return LIST_ENTRY(pos, struct job, link);
        return NULL;
}

struct err *jobs_wait(struct jobs *js, const char *id, int64_t deadline_mono_ns, struct job_snap *ret)
{
        LOCK_SCOPE(&js->lock);
        for (;;) {
                struct job *j = jobs__find_locked(js, id); /* again each time: it may have been pruned */

                if (!j)
                        return err_new(ERR_JOB_NOT_FOUND, "job %s does not exist", id);
                if (j->snap.end_ns != 0) {
                        jobs__snap_locked(j, ret);
                        ret->end_ns = j->snap.end_ns;
                        return NULL;
                }
                if (!cond_wait_until(&js->ended, &js->lock, deadline_mono_ns))
                        return err_static(ERR_TIMEOUT);
        }
}

static void add_running_locked(const struct jobs *js, const struct job_kind *kinds, struct job_totals *t)
{
        LIST_FOREACH(pos, &js->all) {
                const struct job *j = LIST_ENTRY(pos, struct job, link);
                struct job_totals *of = &t[j->snap.kind - kinds];

                if (j->snap.end_ns != 0)
                        continue;
                of->running++;
                of->objects += atomic_load(&j->objects) - j->inherited_objects +
                               atomic_load(&j->out_objects);
                of->bytes +=
                        atomic_load(&j->bytes) - j->inherited_bytes + atomic_load(&j->out_bytes);
        }
}

struct err *jobs_totals(struct jobs *js, struct arena *a, struct job_totals **ret, unsigned *ret_n)
{
        unsigned n = js->kinds->n, used = 0;
        const struct job_kind *kinds = js->kinds->kinds;
        struct job_totals *t = arena_alloc(a, n * sizeof(*t));

        if (!t)
                return err_static(ERR_NO_MEMORY);
        mutex_lock(&js->lock);
        for (unsigned i = 0; i < n; i++) {
                const struct kind_state *k = &js->states[i];

                t[i] = (struct job_totals){ &kinds[i], k->started, 0, k->aborted, k->objects, k->bytes };
        }
        add_running_locked(js, kinds, t);
        mutex_unlock(&js->lock);
        for (unsigned i = 0; i < n; i++)
                if (t[i].started > 0)
                        t[used++] = t[i];
        *ret = t;
        *ret_n = used;
        return NULL;
}
