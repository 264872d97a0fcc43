/* os/calendar.c: see calendar.h. Days are counted in eras of 400 years that begin in March, so that
 * the leap day comes last. */
#include "os/calendar.h"

struct civil calendar_of(int64_t seconds)
{
        int64_t days = seconds / 86400 - (seconds % 86400 < 0);
        unsigned rest = (unsigned)(seconds - days * 86400);
        struct civil c = { .hour = rest / 3600, .minute = rest / 60 % 60, .second = rest % 60 };
        c.weekday = (unsigned)((days % 7 + 7 + 4) % 7); /* 1970-01-01 was a Thursday */
        days += 719468;                                 /* since 0000-03-01 */
        unsigned era = (unsigned)(days / 146097);
        unsigned of_era = (unsigned)(days % 146097);
        unsigned year = (of_era - of_era / 1460 + of_era / 36524 - of_era / 146096) / 365;
        unsigned of_year = of_era - (365 * year + year / 4 - year / 100);
        unsigned month = (5 * of_year + 2) / 153;
        c.day = of_year - (153 * month + 2) / 5 + 1;
        c.month = month < 10 ? month + 3 : month - 9;
        c.year = era * 400 + year + (c.month <= 2);
        return c;
}
