/* flow/replica/link.c: see link.h. Each of several windows must be bad, so that one burst does not count. */
#include "flow/replica/link.h"

#include "os/clock.h"

#define STREAK_NS (8 * NS_PER_SEC)
/* One hung disk can block all clients. With the timeout itself, this outlasts DISK_HANG_NS. */
#define TIMEOUT_STREAK_NS (18 * NS_PER_SEC)
#define WINDOW_NS (10 * NS_PER_SEC)
#define BAD_WINDOWS 3u
#define BAD_ONE_IN 10u
#define FORGET_NS                                                                                  \
        (40 * NS_PER_SEC) /* without a failure; longer than one call can wait for a connection */

bool flow__link_is_suspect(const struct link *l, int64_t now)
{
        return l->last_ns != 0 && now - l->last_ns < FORGET_NS;
}

bool flow__link_note(struct link *l, int64_t now, enum write_outcome outcome)
{
        if (outcome == WRITE_DONE) {
                l->timed_out = false;
                l->writes++;
                l->streak_ns = 0;
                return false;
        }
        if (!flow__link_is_suspect(l, now))
                *l = (struct link){ .window_ns = now };
        if (now - l->window_ns >= WINDOW_NS) {
                l->bad_windows = l->failures * BAD_ONE_IN >= l->writes ? l->bad_windows + 1 : 0;
                l->window_ns = now;
                l->writes = l->failures = 0;
        }
        l->writes++;
        l->failures++;
        l->last_ns = now;
        if (l->streak_ns == 0)
                l->streak_ns = now;
        l->timed_out |= outcome == WRITE_TIMED_OUT;
        if (now - l->streak_ns < (l->timed_out ? TIMEOUT_STREAK_NS : STREAK_NS) &&
            l->bad_windows < BAD_WINDOWS)
                return false;
        *l = (struct link){ .last_ns = 0 };
        return true;
}
