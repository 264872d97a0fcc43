/* jobs/core/ownership.c: what a part of a job must know of who owns what. */
#include "jobs/core/attempt.h"
#include "jobs/core/core.h"
#include "os/clock.h"

#define TRIES_MAX 40
#define FIRST_PAUSE_NS (20 * NS_PER_MS)
#define LONGEST_PAUSE_NS (500 * NS_PER_MS)

bool job__is_ours(const struct snapshot *s, const struct bucket *b, struct str name)
{
        return (s->placement.n <= 1 && s->earlier_count == 0) || snapshot_owns(s, snapshot_digest(b, name));
}

bool job__same_targets(struct job *j, uint64_t epoch)
{
        AUTO_SNAPSHOT const struct snapshot *snap = cluster_pin(job_node(j)->cluster);

        return snapshot_owners_epoch(snap) == epoch;
}

bool job__sleep(struct job *j, int64_t ns)
{
        JOB_ONLY_SCOPE(j);
        return stop_sleep_ns(ns);
}

bool job__try_again(struct job *j, struct err **e, unsigned *tries)
{
        int64_t pause = MIN(FIRST_PAUSE_NS << MIN(*tries, 10u), LONGEST_PAUSE_NS);
        bool patient = *tries < TRIES_MAX || clock_mono_ns() <= j->patience_ns;
        bool passes = err_code(*e) == ERR_OVERLOAD || (err_code(*e) == ERR_UNAVAILABLE && patient);

        if (!passes || job__is_outdated(j))
                return false;
        ++*tries;
        if (!job__sleep(j, pause))
                return false;
        job__mark_repeated(j);
        err_free(*e);
        *e = NULL;
        return true;
}
