/* flow/replica/failing.c: see failing.h. */
#define LOG_FOLDER "flow"
#include "flow/replica/failing.h"

#include "base/log.h"
#include "cluster/unreachable.h"
#include "flow/own/ask.h"
#include "flow/work.h"
#include "os/clock.h"

#define REPORTED_NS (45 * NS_PER_SEC) /* longer than the time between two reports of a link that stays bad */

static bool is_reported(const struct watched_link *l, int64_t now)
{
        return l->reported_ns != 0 && now - l->reported_ns < REPORTED_NS;
}

static bool is_in_use(const struct watched_link *l, int64_t now)
{
        return flow__link_is_suspect(&l->link, now) || is_reported(l, now);
}

/* Null if the target is not watched, and either has not failed or too many others have. */
static struct watched_link *find_locked(struct flow_work *w, const char *target, bool failed, int64_t now)
{
        struct watched_link *unused = NULL;
        bool any = failed;
        for (struct watched_link *l = w->failing.links; l < w->failing.links + ARRAY_LEN(w->failing.links); l++)
                if (!is_in_use(l, now))
                        unused = l;
                else if (strcmp(l->target, target) == 0)
                        return l;
                else
                        any = true;
        atomic_store(&w->failing.any, any);
        if (!failed || unused == NULL)
                return NULL;
        str_copy(unused->target, sizeof(unused->target), str_of(target));
        return unused;
}

/* Returns whether it is time to report the target. Each epoch starts afresh, because the target may have been
 * down and returned. */
static bool note(struct flow_work *w, uint64_t epoch, const char *target, enum write_outcome outcome)
{
        int64_t now = clock_mono_ns();
        LOCK_SCOPE(&w->lock);
        if (w->failing.epoch != epoch)
                memset(w->failing.links, 0, sizeof(w->failing.links));
        w->failing.epoch = epoch;
        struct watched_link *l = find_locked(w, target, outcome != WRITE_DONE, now);
        if (l == NULL || !flow__link_note(&l->link, now, outcome))
                return false;
        l->reported_ns = now;
        return true;
}

bool flow_cannot_write_to(struct node *n, const char *target)
{
        uint64_t epoch = cluster_open_epoch(n->cluster);
        int64_t now = clock_mono_ns();
        LOCK_SCOPE(&n->work->lock);
        const struct watched_link *l = find_locked(n->work, target, false, now);
        return l != NULL && n->work->failing.epoch == epoch && is_reported(l, now);
}

struct err *flow__write_result(struct node *n, struct err *e, const char *target)
{
        enum write_outcome failure = err_code(e) == ERR_TIMEOUT ? WRITE_TIMED_OUT : WRITE_FAILED;
        e = flow__peer_err(e, target);
        bool failed = err_code(e) == ERR_UNAVAILABLE;
        if ((failed || atomic_load(&n->work->failing.any)) &&
            note(n->work, cluster_open_epoch(n->cluster), target, failed ? failure : WRITE_DONE))
                log_err(LOG_WARN, LOG_FOLDER, cluster_report_unreachable(n->cluster, target),
                        "target %s fails writes, and cannot be taken out of service", target);
        return e;
}
