/* Time. Nothing here can fail. */
#include "os/clock.h"

#include <errno.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/macros.h"
#include "os/calendar.h"
#include "os/standstill.h"

static _Atomic int64_t wall_offset_ns;

static int64_t read_clock(clockid_t id)
{
        struct timespec ts;
        int r = clock_gettime(id, &ts);

        ASSERT(r == 0);
        return (int64_t)ts.tv_sec * NS_PER_SEC + ts.tv_nsec;
}

int64_t clock_wall_ns(void)
{
        return read_clock(CLOCK_REALTIME) + atomic_load_explicit(&wall_offset_ns, memory_order_relaxed);
}

/* Not CLOCK_MONOTONIC: it stands still while the machine sleeps, and with it would every lease and deadline. */
int64_t clock_mono_ns(void)
{
        return read_clock(CLOCK_BOOTTIME) + os__standstill_ns();
}

int64_t clock_mono_coarse_ns(void)
{
        return read_clock(CLOCK_MONOTONIC_COARSE);
}

void clock_sleep_ns(int64_t ns)
{
        struct timespec ts = { .tv_sec = ns / NS_PER_SEC, .tv_nsec = ns % NS_PER_SEC };

        if (ns <= 0)
                return;
        while (nanosleep(&ts, &ts) != 0 && errno == EINTR)
                ;
}

void clock_set_offset_ns(int64_t offset)
{
        atomic_store_explicit(&wall_offset_ns, offset, memory_order_relaxed);
}

static struct civil civil_of(int64_t wall_ns)
{
        return calendar_of(wall_ns / NS_PER_SEC - (wall_ns % NS_PER_SEC < 0));
}

static void two_digits(char *to, unsigned n)
{
        to[0] = (char)('0' + n / 10 % 10);
        to[1] = (char)('0' + n % 10);
}

/* Without snprintf(): every S3 read has such a date. */
const char *clock_http_date(int64_t wall_ns, char buf[static 32])
{
        static const char days[7][4] = { "Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat" };
        static const char months[12][4] = { "Jan", "Feb", "Mar", "Apr", "May", "Jun",
                                            "Jul", "Aug", "Sep", "Oct", "Nov", "Dec" };
        struct civil c = civil_of(wall_ns);

        memcpy(buf, "Www, DD Mmm YYYY hh:mm:ss GMT", 30);
        memcpy(buf, days[c.weekday], 3);
        two_digits(buf + 5, c.day);
        memcpy(buf + 8, months[c.month - 1], 3);
        two_digits(buf + 12, c.year / 100);
        two_digits(buf + 14, c.year);
        two_digits(buf + 17, c.hour);
        two_digits(buf + 20, c.minute);
        two_digits(buf + 23, c.second);
        return buf;
}

const char *clock_rfc3339(int64_t wall_ns, char buf[static 40])
{
        struct civil c = civil_of(wall_ns);
        unsigned ns = (unsigned)((wall_ns % NS_PER_SEC + NS_PER_SEC) % NS_PER_SEC);
        int n;

        if (wall_ns == 0) {
                (void)snprintf(buf, 40, "0001-01-01T00:00:00Z");
                return buf;
        }
        n = snprintf(buf, 40, "%04u-%02u-%02uT%02u:%02u:%02u", c.year % 10000, c.month, c.day, c.hour,
                     c.minute, c.second);
        if (ns) {
                n += snprintf(buf + n, (size_t)(40 - n), ".%09u", ns);
                while (buf[n - 1] == '0')
                        n--;
        }
        buf[n] = 'Z';
        buf[n + 1] = 0;
        return buf;
}
