/* os/calendar.h: the date and time in UTC of a moment, for formatting. It replaces gmtime_r(),
 * which takes a process-wide lock in glibc. Pure; any thread. */
#ifndef ORLOP_OS_CALENDAR_H
#define ORLOP_OS_CALENDAR_H

#include <stdint.h>

struct civil {
        unsigned year, month, day; /* January and the first day are 1 */
        unsigned hour, minute, second;
        unsigned weekday; /* Sunday is 0 */
};

/* Converts seconds since 1970, for the years from 1 on. */
struct civil calendar_of(int64_t seconds);

#endif
