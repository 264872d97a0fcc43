/* os/load.c: see load.h. */
#include "os/load.h"

#include <stdatomic.h>
#include <sys/stat.h>

#include "base/macros.h"
#include "os/clock.h"

#define SPARED_NS_PER_BYTE 25 /* 40 MB/s */

static _Atomic int64_t queue_limit_ns = INT64_MAX;
static atomic_int disk_pause_pct;
static atomic_bool wanted;
static struct {
        _Atomic uint64_t device;
        _Atomic int64_t until_ns, next_read_ns;
} spared;

static int64_t queue_limit_of(const struct load *l)
{
        if (l->cpu >= 95 || l->memory >= 98 || l->connections >= 95 || l->disk >= l->disk_max)
                return NS_PER_SEC / 2;
        if (l->cpu >= 85 || l->memory >= 95 || l->connections >= 80 || l->disk >= l->disk_high)
                return 2 * NS_PER_SEC;
        return INT64_MAX;
}

static int disk_pause_of(const struct load *l)
{
        if (l->disk >= l->disk_high)
                return l->disk >= l->disk_max ? 200 : 100;
        return l->disk > l->disk_low ? 100 * (l->disk - l->disk_low) / (l->disk_high - l->disk_low)
                                     : 0;
}

void load_publish(const struct load *l)
{
        atomic_store(&queue_limit_ns, l ? queue_limit_of(l) : INT64_MAX);
        atomic_store(&disk_pause_pct, l ? disk_pause_of(l) : 0);
}

bool load_is_wanted(void)
{
        return atomic_exchange(&wanted, false);
}

static void want(void)
{
        if (!atomic_load(&wanted))
                atomic_store(&wanted, true);
}

int64_t load_queue_limit_ns(void)
{
        want();
        return atomic_load(&queue_limit_ns);
}

int load_disk_pause_pct(void)
{
        want();
        return atomic_load(&disk_pause_pct);
}

void load_spare_disk(int fd, int64_t until_ns)
{
        struct stat st;
        if (fstat(fd, &st) != 0)
                return;
        atomic_store(&spared.device, st.st_dev);
        atomic_store(&spared.until_ns, until_ns);
}

int64_t load_stream_delay_ns(uint64_t device, uint64_t bytes)
{
        if (device != atomic_load(&spared.device))
                return 0;
        int64_t now = clock_mono_ns(), until = atomic_load(&spared.until_ns), start;
        int64_t next = atomic_load(&spared.next_read_ns);
        if (now >= until)
                return 0;
        do
                start = MAX(next, now);
        while (start < until &&
               !atomic_compare_exchange_weak(&spared.next_read_ns, &next,
                                             start + (int64_t)bytes * SPARED_NS_PER_BYTE));
        return MIN(start, until) - now;
}
