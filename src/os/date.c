/* os/date.c: see date.h. The view is stored twice, so that readers never wait for the writer. */
#include "os/date.h"

#include <stdatomic.h>
#include <stdlib.h>

#include "base/macros.h"
#include "os/clock.h"

/* A clock this close to the agreed date is used as it is: it is smoother than the estimate. */
#define CLOSE_NS (2 * NS_PER_SEC)

static struct shared_view {
        _Atomic int64_t now, trusted, jump_ns;
        atomic_bool own_clock, unknown;
} views[2];
static _Atomic uint64_t version; /* selects the view; 0: none was set */

struct date_reading date_read(const struct date_view *v, int64_t wall_ns, int64_t mono_ns)
{
        int64_t now = mono_ns + v->now, trusted = mono_ns + v->trusted;
        if (v->own_clock || llabs(wall_ns - now) <= CLOSE_NS)
                now = wall_ns;
        if (llabs(now - trusted) <= v->jump_ns)
                trusted = now;
        return (struct date_reading){ v->unknown ? 0 : MIN(now, trusted), now, MAX(now, trusted) };
}

void date_set(const struct date_view *v)
{
        struct shared_view *next = &views[(version + 1) % 2];
        next->now = v->now;
        next->trusted = v->trusted;
        next->jump_ns = v->jump_ns;
        next->own_clock = v->own_clock;
        next->unknown = v->unknown;
        version++;
}

static struct date_reading reading(void)
{
        int64_t wall_ns = clock_wall_ns();
        for (uint64_t seen = version; seen != 0; seen = version) {
                const struct shared_view *s = &views[seen % 2];
                const struct date_view v = { s->now, s->trusted, s->jump_ns, s->own_clock,
                                             s->unknown };
                if (seen == version)
                        return date_read(&v, wall_ns, clock_mono_ns());
        }
        return (struct date_reading){ wall_ns, wall_ns, wall_ns };
}

int64_t date_now_ns(void)
{
        return reading().now_ns;
}

int64_t date_earliest_ns(void)
{
        return reading().earliest_ns;
}

int64_t date_latest_ns(void)
{
        return reading().latest_ns;
}

bool date_is_within(int64_t date_ns, int64_t span_ns)
{
        int64_t age;
        return !__builtin_sub_overflow(date_now_ns(), date_ns, &age) && age < span_ns &&
               age > -span_ns;
}
