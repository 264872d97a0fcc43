/* jobs/core/exclusive.c: see exclusive.h. A walk pauses by ending its attempt (attempt.h), and
 * resumes as it does after the loss of its lease. */
#define LOG_FOLDER "jobs"
#include "jobs/core/exclusive.h"

#include "base/log.h"
#include "jobs/core/attempt.h"
#include "jobs/core/core.h"

#define PAUSED_MAX                                                                                 \
        32 /* each keeps one of the 48 workers for jobs, and the exclusive job needs one */

struct job_retry *jobs__retry(struct jobs *js)
{
        return &js->retry;
}

/* The parts of a lockstep job on other targets would wait for a paused part in vain. */
static bool can_pause(const struct job *j)
{
        return j->run == job__run_attempts && !j->snap.kind->work->lockstep;
}

bool jobs__hold_walks(struct jobs *js, const struct job_kind *kind, const char *why)
{
        unsigned pausing = 0;
        bool clear = true;

        ASSERT(kind->conflict == JOB_MOVES_ALONE);
        LOCK_SCOPE(&js->lock);
        js->awaited = kind;
        for (struct list *pos = js->all.prev; pos != &js->all; pos = pos->prev) { /* oldest first */
                struct job *j = LIST_ENTRY(pos, struct job, link);

                if (j->snap.end_ns != 0 || j->snap.kind->conflict != JOB_WALKS)
                        continue;
                if (can_pause(j) && ++pausing <= PAUSED_MAX)
                        j->outdated = true;
                else if (!j->snap.aborted)
                        job__abort_locked(j, why);
                clear = clear && j->paused;
        }
        return clear;
}

void jobs__release_walks(struct jobs *js)
{
        LOCK_SCOPE(&js->lock);
        js->awaited = NULL;
}

static const struct job_kind *exclusive_kind_locked(const struct jobs *js)
{
        LIST_FOREACH (pos, &js->all) {
                const struct job_snap *s = &LIST_ENTRY(pos, struct job, link)->snap;

                if (s->end_ns == 0 && s->kind->conflict == JOB_MOVES_ALONE)
                        return s->kind;
        }
        return js->awaited;
}

bool job__pauses(struct job *j)
{
        if (j->snap.kind->conflict != JOB_WALKS)
                return false;
        mutex_lock(&j->js->lock);
        const struct job_kind *other = exclusive_kind_locked(j->js);
        bool begins = other != NULL && !j->paused;
        j->paused = other != NULL;
        mutex_unlock(&j->js->lock);
        if (begins)
                log_info("%s[%s] pauses for a %s", j->snap.kind->name, j->snap.id, other->name);
        return other != NULL;
}

bool jobs__runs_here(struct jobs *js, const struct job_kind *kind, char ret_id[static 40])
{
        LOCK_SCOPE(&js->lock);
        LIST_FOREACH (pos, &js->all) {
                const struct job_snap *s = &LIST_ENTRY(pos, struct job, link)->snap;

                if (s->end_ns == 0 && s->kind == kind) {
                        memcpy(ret_id, s->id, sizeof(s->id));
                        return true;
                }
        }
        return false;
}

void jobs__supersede(struct jobs *js, const char *id, const char *why)
{
        LOCK_SCOPE(&js->lock);
        struct job *j = jobs__find_locked(js, id);

        if (j == NULL || j->snap.end_ns != 0)
                return;
        j->superseded = true;
        if (!j->snap.aborted)
                job__abort_locked(j, why);
}

bool job__was_stopped(struct job *j)
{
        LOCK_SCOPE(&j->js->lock);
        return j->snap.aborted && !j->superseded;
}
