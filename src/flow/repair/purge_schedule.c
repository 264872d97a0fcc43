/* flow/repair/purge_schedule.c: see purge_schedule.h. */
#include "flow/repair/purge_schedule.h"

#include "base/macros.h"
#include "os/backoff.h"

#define PURGES_PER_AGE 3 /* at most */
/* A purge reads all records. Reading so many costs about as much as one delete. */
#define RECORDS_PER_TOMBSTONE 100
#define REST_MAX_NS (24 * NS_PER_SEC * 3600)
#define REST_FACTOR 100
/* The extra rest without new tombstones. Old ones may have waited for a disk. */
#define IDLE_NS (24 * NS_PER_SEC * 3600)

static int64_t age_of(const struct purge_schedule *s)
{
        return s->age_ns != 0 ? s->age_ns : TOMBSTONE_AGE_NS;
}

uint64_t flow__purge_due(const struct purge_schedule *s, const struct purge_facts *f)
{
        if (f->now_ns <= age_of(s))
                return 0;
        uint64_t before = (uint64_t)(f->now_ns - age_of(s));
        if (f->held_since != 0)
                before = MIN(before, f->held_since);
        bool idle = s->complete && f->tombstones == s->tombstones;
        bool urgent = before > s->before && f->pending > f->records / RECORDS_PER_TOMBSTONE;
        int64_t due_ns = urgent ? s->early_ns : s->next_ns + (idle ? IDLE_NS : 0);
        return f->now_ns >= due_ns ? before : 0;
}

void flow__purge_done(struct purge_schedule *s, const struct purge_facts *f, int64_t took_ns,
                      bool succeeded)
{
        uint64_t before = flow__purge_due(s, f);
        int64_t rest = backoff_rest(took_ns, REST_FACTOR, REST_MAX_NS);
        int64_t shortest_rest = age_of(s) / PURGES_PER_AGE;
        ASSERT(before != 0);
        /* The count omits the tombstones from before the node's start. */
        if (s->youngest == 0 || f->tombstones != s->tombstones)
                s->youngest = MAX((uint64_t)f->now_ns, f->last_stamp);
        s->tombstones = f->tombstones;
        s->complete = succeeded && s->youngest < before;
        s->before = before;
        s->next_ns = f->now_ns + took_ns + MAX(shortest_rest, rest);
        s->early_ns = succeeded ? f->now_ns + took_ns + shortest_rest : s->next_ns;
}
