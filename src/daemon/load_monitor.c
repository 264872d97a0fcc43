/* daemon/load_monitor.c: see load_monitor.h. It reads only the kernel's counters, so a hung disk cannot block it. */
#include "daemon/load_monitor.h"

#include <malloc.h>
#include <time.h>

#include "os/clock.h"
#include "os/file.h"
#include "os/load.h"
#include "os/sysinfo.h"

#define TRIM_CONNECTIONS 64u            /* fewer leave little behind */
#define TRIM_EVERY_NS (10 * NS_PER_SEC) /* a trim locks the allocator's arenas in turn */

/* The allocator by itself returns only the top of its heaps. */
static void trim_heap(struct load_monitor *m, uint64_t open)
{
        m->most_open = MAX(m->most_open, open);
        if (open > m->most_open / 2 || m->most_open - open < TRIM_CONNECTIONS ||
            clock_mono_ns() < m->trim_after_ns)
                return;
        (void)malloc_trim(0);
        m->most_open = open;
        m->trim_after_ns = clock_mono_ns() + TRIM_EVERY_NS;
}

/* Updates a counter of busy time, and returns its growth in percent of the period. */
static int busy_pct(uint64_t *counter_ms, uint64_t now_ms, uint64_t period_ms)
{
        uint64_t before = *counter_ms;
        *counter_ms = now_ms;
        if (period_ms == 0 || before == 0 || now_ms < before)
                return 0;
        return (int)MIN(100 * (now_ms - before) / period_ms, UINT64_C(100));
}

static int busiest_disk(struct load_monitor *m, uint64_t period_ms)
{
        int most = 0;
        for (unsigned i = 0; m->node->store != NULL && i < CLUSTER_MOUNTPATHS_MAX; i++) {
                const char *name = store_mountpath_disk(m->node->store, i);
                struct disk_stats s = { .io_ms = 0 };
                if (name[0] != '\0')
                        err_free(disk_stats(name, &s)); /* a disk without counters counts as idle */
                int pct = disk_load_pct(&m->disks[i], &s, period_ms);
                most = MAX(most, pct);
        }
        return most;
}

static struct err *measure(void *arg)
{
        struct load_monitor *m = arg;
        struct sysinfo_shortage shortage;
        struct http_server_stats server;
        http_server_stats(m->server, &server);
        trim_heap(m, server.open);
        if (!load_is_wanted() || m->node->cluster == NULL) {
                m->at_ns = 0;
                load_publish(NULL);
                return NULL;
        }
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(m->node->cluster);
        int64_t now = clock_mono_ns();
        uint64_t period_ms = m->at_ns != 0 ? (uint64_t)((now - m->at_ns) / NS_PER_MS) : 0;
        uint64_t cpu_ms = (uint64_t)clock() / (CLOCKS_PER_SEC / 1000);
        int disk = busiest_disk(m, period_ms);
        m->at_ns = now;
        sysinfo_shortage(&shortage);
        load_publish(&(struct load){
                .cpu = busy_pct(&m->cpu_ms, cpu_ms, period_ms * sysinfo_cpus()),
                .memory = 100 - shortage.mem_free_pct,
                .connections = (int)(100 * server.open / MAX(m->max_connections, 1u)),
                .disk = disk,
                .disk_low = (int)config_int_at(s->config, CONFIG_O_DISK_DISK_UTIL_LOW_WM),
                .disk_high = (int)config_int_at(s->config, CONFIG_O_DISK_DISK_UTIL_HIGH_WM),
                .disk_max = (int)config_int_at(s->config, CONFIG_O_DISK_DISK_UTIL_MAX_WM),
        });
        return NULL;
}

struct err *load_monitor_start(struct load_monitor *m, struct node *n, struct http_server *server,
                               unsigned max_connections)
{
        m->node = n;
        m->server = server;
        m->max_connections = max_connections;
        return task_start(&m->task, "load", NS_PER_SEC, measure, m);
}
