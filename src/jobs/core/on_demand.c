/* jobs/core/on_demand.c: kinds that are there as long as they are asked for. What requests of a kind did on this node is gathered
 * in one record for each bucket, which appears as running and idle for a while after the last of them (query.c). One
 * that is stopped ends at once, with the answers that are on their way; the next request begins another. */
#define LOG_FOLDER "jobs"
#include "jobs/core/core.h"
#include "jobs/core/launch.h"

#include "os/clock.h"
#include "os/date.h"

static struct job *find_locked(struct jobs *js, const struct job_kind *kind, const struct bck *bck, int64_t now)
{
        LIST_FOREACH(pos, &js->all) {
                struct job *j = LIST_ENTRY(pos, struct job, link);

                if (j->snap.kind == kind && bck_eq(&j->snap.bck, bck))
                        return !j->snap.aborted && now - j->snap.end_ns < JOBS_LINGER_NS ? j : NULL;
        }
        return NULL;
}

static void use_locked(struct jobs *js, struct job *j, int64_t now, uint64_t objects, uint64_t bytes)
{
        j->snap.end_ns = MAX(now, j->snap.start_ns + 1);
        atomic_fetch_add_explicit(&j->objects, objects, memory_order_relaxed);
        atomic_fetch_add_explicit(&j->bytes, bytes, memory_order_relaxed);
        list_remove(&j->link); /* newest first: found at once by the next request, pruned last */
        list_prepend(&js->all, &j->link);
}

struct err *jobs_demand(struct jobs *js, const char *kind, const char *id_prefix, const struct bck *bck,
                        uint64_t objects, uint64_t bytes, char ret_id[static 40])
{
        const struct job_kind *k = jobs__kind(js, kind);
        struct job_spec spec = { .kind = kind, .bck = *bck, .id_prefix = id_prefix };
        int64_t now = date_now_ns();

        ASSERT(k->trait == JOB_DEMAND);
        mutex_lock(&js->lock);
        struct job *j = find_locked(js, k, bck, now);
        if (j) {
                use_locked(js, j, now, objects, bytes);
                memcpy(ret_id, j->snap.id, sizeof(j->snap.id));
        }
        mutex_unlock(&js->lock);
        if (j)
                return NULL;
        TRY(jobs__note_done(js, &spec, ret_id));
        mutex_lock(&js->lock);
        j = jobs__find_locked(js, ret_id);
        if (j)
                use_locked(js, j, now, objects, bytes);
        mutex_unlock(&js->lock);
        return NULL;
}

struct err *jobs_demand_check(struct jobs *js, const char *id)
{
        LOCK_SCOPE(&js->lock);
        const struct job *j = jobs__find_locked(js, id);

        return j && j->snap.aborted ? err_new(ERR_CANCELLED, "%s", j->snap.abort_err) : NULL;
}
