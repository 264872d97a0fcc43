/* os/disk_load.c: see disk_load.h. */
#include "os/disk_load.h"

#define UNIT_BYTES (UINT64_C(128) << 10)
#define HARMLESS_US UINT64_C(250) /* a lower latency is never a sign of overload */
#define SLOW_US UINT64_C(2000)    /* assumed at first, because the disk may be overloaded already */
#define UNITS_MIN 16u             /* the kernel counts milliseconds, so fewer tell nothing */

/* Returns how long these requests would have taken without a queue, and updates *best_us. */
static uint64_t unqueued_us(uint64_t *best_us, uint64_t requests, uint64_t bytes, uint64_t ms)
{
        uint64_t units = MAX(requests, bytes / UNIT_BYTES);
        if (*best_us == 0)
                *best_us = SLOW_US;
        if (units >= UNITS_MIN && ms * 1000 / units < *best_us)
                *best_us = MAX(ms * 1000 / units, HARMLESS_US);
        return MIN(units * *best_us, ms * 1000);
}

int disk_load_pct(struct disk_load *d, const struct disk_stats *now, uint64_t period_ms)
{
        const struct disk_stats was = d->previous;
        d->previous = *now;
        bool wrapped = now->io_ms < was.io_ms || now->read_ms < was.read_ms ||
                       now->write_ms < was.write_ms || now->reads < was.reads ||
                       now->writes < was.writes;
        if (period_ms == 0 || was.io_ms == 0 || wrapped)
                return 0;
        uint64_t busy = MIN(100 * (now->io_ms - was.io_ms) / period_ms, UINT64_C(100));
        uint64_t read_ms = now->read_ms - was.read_ms, write_ms = now->write_ms - was.write_ms;
        if (read_ms + write_ms == 0) /* no request has ended, or the driver does not time them */
                return (int)busy;
        uint64_t needed_us = unqueued_us(&d->best_read_us, now->reads - was.reads,
                                         now->read_bytes - was.read_bytes, read_ms) +
                             unqueued_us(&d->best_write_us, now->writes - was.writes,
                                         now->written_bytes - was.written_bytes, write_ms);
        return (int)MIN(busy, 100 - needed_us / (10 * (read_ms + write_ms)));
}
