/* os/progress.c: see progress.h. */
#include "os/progress.h"

#include <stdatomic.h>

#include "os/progress_hook.h"

#define QUEUED_MS 100u /* no disk takes this long for a request without a queue */
#define SAMPLE_VALID_NS (3 * NS_PER_SEC)

static _Thread_local _Atomic int64_t *tracked;

static void store_time(void)
{
        atomic_store_explicit(tracked, clock_mono_ns(), memory_order_relaxed);
}

_Atomic int64_t *progress_track(_Atomic int64_t *stamp)
{
        _Atomic int64_t *previous = tracked;
        tracked = stamp;
        progress_set_hook(stamp != NULL ? store_time : NULL);
        return previous;
}

/* The differences are negative if a counter has wrapped. */
static bool have_queued(int64_t requests, int64_t ms)
{
        return requests > 0 && ms / requests >= QUEUED_MS;
}

void backlog_update(struct backlog *b, const struct disk_stats *stats, int64_t now)
{
        const struct disk_stats *was = &b->previous;
        if (b->sampled_ns != 0 && now - b->sampled_ns <= SAMPLE_VALID_NS) {
                if (have_queued((int64_t)(stats->reads - was->reads),
                                (int64_t)(stats->read_ms - was->read_ms)))
                        atomic_store(&b->read_ns, now);
                if (have_queued((int64_t)(stats->writes - was->writes),
                                (int64_t)(stats->write_ms - was->write_ms)))
                        atomic_store(&b->write_ns, now);
        }
        b->previous = *stats;
        b->sampled_ns = now;
}

void backlog_sample(struct backlog *b, const char *disk)
{
        struct disk_stats stats;
        AUTO_ERR struct err *e = disk_stats(disk, &stats);
        if (e == NULL)
                backlog_update(b, &stats, clock_mono_ns());
}
