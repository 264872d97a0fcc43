/* cluster/rules/dates.h (inside cluster): which date follows from the voters' clocks
 * (docs/design/time.md). Dates are offsets from the node's monotonic clock. Pure. */
#ifndef ORLOP_CLUSTER_RULES_DATES_H
#define ORLOP_CLUSTER_RULES_DATES_H

#include "os/clock.h"
#include "os/date.h"

#define DATES_AGREE_NS (30 * NS_PER_SEC)   /* clocks this close confirm each other */
#define DATES_JUMP_NS (900 * NS_PER_SEC)   /* a smaller change is believed at once */
#define DATES_HOLD_NS (86400 * NS_PER_SEC) /* of uptime, until a single clock's jump is trusted */
#define DATES_STEADY_NS (600 * NS_PER_SEC) /* until the logical clock follows a jump */

enum dates_basis {
        DATES_NONE,      /* the node has just started */
        DATES_GUESSED,   /* no majority has agreed since the start */
        DATES_AGREED,    /* by a majority or the primary, now or earlier */
        DATES_OWN_CLOCK, /* this node is the only voter */
};
struct dates {
        enum dates_basis basis;
        int64_t jump_ns;      /* DATES_JUMP_NS, except in tests */
        int64_t at_ns;        /* the monotonic time of the last event */
        int64_t now, trusted; /* as in date_view */
        int64_t candidate;    /* becomes `trusted` after hold_ns */
        int64_t hold_ns;      /* what is left of the hold; 0: there is none */
        int64_t steady;       /* what the logical clock follows */
        int64_t unsteady_ns;  /* for how long `now` has been ahead of `steady` */
};
/* What survives a restart, as dates since 1970. */
struct dates_saved {
        int64_t trusted_ns, candidate_ns, hold_ns;
};

/* The state at a start. The time for which the node was off counts as a jump. */
struct dates cluster__dates_load(const struct dates_saved *s, int64_t mono_ns);
/* The reverse. */
struct dates_saved cluster__dates_save(const struct dates *d);
/* The offset of a clock that showed date_ns between two monotonic times. Of all possible values it
 * is the nearest to `expected`, so a delay never looks like a wrong clock. */
int64_t cluster__dates_sample(int64_t date_ns, int64_t sent_ns, int64_t came_ns, int64_t expected);
/* The primary has read the clocks of n of the voters. Sorts `clocks`. */
void cluster__dates_vote(struct dates *d, int64_t mono_ns, int64_t *clocks, unsigned n,
                         unsigned voters);
/* The primary has told its view. */
void cluster__dates_follow(struct dates *d, int64_t mono_ns, const struct date_view *told);
/* The view for date_set(). */
struct date_view cluster__dates_view(const struct dates *d);

#endif
