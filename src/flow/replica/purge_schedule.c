/* flow/replica/purge_schedule.c: see purge_schedule.h. */
#include "flow/replica/purge_schedule.h"

#include "base/macros.h"
#include "os/backoff.h"

#define REST_MIN_NS (300 * NS_PER_SEC)
#define REST_MAX_NS (24 * NS_PER_SEC * 3600)
#define REST_FACTOR 100
/* The extra rest without new tombstones. Old ones may have waited for a disk. */
#define IDLE_NS (24 * NS_PER_SEC * 3600)

uint64_t flow__purge_due(const struct purge_schedule *s, const struct purge_facts *f)
{
        bool idle = s->complete && f->tombstones == s->tombstones;
        if (f->now_ns <= TOMBSTONE_AGE_NS || f->now_ns < s->next_ns + (idle ? IDLE_NS : 0))
                return 0;
        uint64_t before = (uint64_t)(f->now_ns - TOMBSTONE_AGE_NS);
        return f->held_since != 0 ? MIN(before, f->held_since) : before;
}

void flow__purge_done(struct purge_schedule *s, const struct purge_facts *f, int64_t took_ns,
                      bool succeeded)
{
        uint64_t before = flow__purge_due(s, f);
        int64_t rest = backoff_rest(took_ns, REST_FACTOR, REST_MAX_NS);
        ASSERT(before != 0);
        /* The count omits the tombstones from before the node's start. */
        if (s->youngest == 0 || f->tombstones != s->tombstones)
                s->youngest = MAX((uint64_t)f->now_ns, f->last_stamp);
        s->tombstones = f->tombstones;
        s->complete = succeeded && s->youngest < before;
        s->next_ns = f->now_ns + took_ns + MAX(REST_MIN_NS, rest);
}
