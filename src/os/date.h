/* os/date.h: the date by which a node works (docs/design/time.md), in ns since 1970.
 *
 * It is the date on which most voters agree, even if this machine's clock differs. While it is in
 * doubt, the three readings differ so that data is retained for longer. In a process that never
 * calls date_set(), all are the machine's clock. Any thread; nothing blocks. */
#ifndef ORLOP_OS_DATE_H
#define ORLOP_OS_DATE_H

#include <stdbool.h>
#include <stdint.h>

/* The best estimate: for credentials, schedules and reports. It can go back. */
int64_t date_now_ns(void);
/* A date that has certainly been reached, or 0: for whatever deletes or unlocks by date. */
int64_t date_earliest_ns(void);
/* A date that has certainly not been passed: for stored dates from which an age is counted. */
int64_t date_latest_ns(void);
/* Whether a date is less than span_ns from now, in either direction. A schedule that uses this does
 * not wait for a date that a wrong clock wrote. */
bool date_is_within(int64_t date_ns, int64_t span_ns);

/* Dates as offsets from clock_mono_ns(), so that they advance without the wall clock. */
struct date_view {
        int64_t now;
        int64_t trusted; /* differs from `now` after a jump that no other clock confirms */
        int64_t jump_ns; /* a smaller difference between the two is ignored */
        bool own_clock;  /* the machine's clock takes the place of `now` */
        bool unknown;    /* no date has certainly been reached */
};
struct date_reading {
        int64_t earliest_ns, now_ns, latest_ns;
};
/* The three readings when the machine's clocks show these values. Pure. */
struct date_reading date_read(const struct date_view *v, int64_t wall_ns, int64_t mono_ns);
/* Replaces this process's view. One thread at a time. */
void date_set(const struct date_view *v);

#endif
