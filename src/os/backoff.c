/* os/backoff.c: see backoff.h. */
#include "os/backoff.h"

#include "os/clock.h"
#include "os/random.h"
#include "os/stop.h"

int64_t backoff_next(struct backoff *b)
{
        int64_t pause = b->first_ns;
        ASSERT(pause > 0);
        for (unsigned i = b->failures++; i > 0 && pause < b->max_ns; i--)
                pause = pause > b->max_ns / 2 ? b->max_ns : 2 * pause;
        return b->jitter ? pause / 2 + (int64_t)(random_u64() % (uint64_t)pause) : pause;
}

bool backoff_wait(struct backoff *b)
{
        int64_t left = backoff_next(b);
        if (b->deadline_ns != 0)
                left = MIN(left, b->deadline_ns - clock_mono_ns());
        if (left <= 0 || (b->attempts != 0 && b->failures >= b->attempts))
                return false;
        STOP_CHILD(stop_current(), STOP_UNNEEDED, b->cancelled, b->arg);
        if (stop_sleep_ns(left))
                return true;
        b->was_cancelled = true;
        return false;
}

int64_t backoff_rest(int64_t worked_ns, unsigned factor, int64_t max_ns)
{
        return factor > 0 && worked_ns > max_ns / factor ? max_ns : worked_ns * factor;
}

bool backoff_retry(struct backoff *b, struct err **e)
{
        if (!backoff_wait(b))
                return false;
        err_free(*e);
        *e = NULL;
        return true;
}
