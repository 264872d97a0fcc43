/* What the machine and this process use, from /proc, bounded by the cgroup (v2, else v1) that the process lives in,
 * since in a container the machine's numbers mislead. Percentages are differences since the call before, kept under
 * a lock.
 *
 * /proc/meminfo and /proc/self must be readable; the rest is best effort and stays zero. */
#include "os/sysinfo.h"

#include <malloc.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "os/clock.h"
#include "os/file.h"
#include "os/thread.h"

enum { PROC_FILE_MAX = 1024 * 1024 };

static struct mutex lock = { .m = PTHREAD_MUTEX_INITIALIZER, .name = "sysinfo", .rank = RANK_OS };
static struct {
        int64_t at_ns;
        uint64_t proc_ms, busy, total;
} last; /* guarded by lock */

/* A small file as text; empty when it can not be read. */
static struct str slurp(const char *path, struct buf *b)
{
        buf_clear(b);
        err_free(file_read_all(AT_FDCWD, path, PROC_FILE_MAX, b));
        return buf_str(b);
}

/* The number after "key" at the start of a line, 0 if there is none. */
static uint64_t field(struct str text, const char *key)
{
        while (text.n > 0) {
                struct str line = str_cut(&text, '\n'), rest;
                uint64_t v = 0;

                if (!str_starts(line, str_of(key)))
                        continue;
                rest = str_trim(str_skip(line, strlen(key)));
                (void)str_u64(str_cut(&rest, ' '), &v);
                return v;
        }
        return 0;
}

/* One number in a file; false for "max" or no such file. */
static bool number_in(const char *path, struct buf *b, uint64_t *ret)
{
        return str_u64(str_trim(slurp(path, b)), ret);
}

/* Where a hierarchy is mounted, and the names of its files. */
struct hierarchy {
        const char *controller; /* in /proc/self/cgroup; "" is v2 */
        const char *mount;
        const char *limits[2]; /* the smaller one counts; may be null */
        const char *used;
        const char *reclaimable[2]; /* keys of memory.stat; may be null */
};
static const struct hierarchy hierarchies[] = {
        { "", "/sys/fs/cgroup", { "memory.max", "memory.high" }, "memory.current", { "file ", "slab_reclaimable " } },
        { "memory", "/sys/fs/cgroup/memory", { "memory.limit_in_bytes" }, "memory.usage_in_bytes", { "total_cache " } },
};

/* This process's place in a hierarchy, "/" and on; false: it is in none. */
static bool own_path(const struct hierarchy *h, char *ret, size_t size)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct str text = slurp("/proc/self/cgroup", &b);

        while (text.n > 0) {
                struct str line = str_cut(&text, '\n'), list;

                (void)str_cut(&line, ':'); /* "4:memory:/path", "0::/path" */
                list = str_cut(&line, ':');
                do {
                        if (str_eq(str_cut(&list, ','), str_of(h->controller)))
                                return str_copy(ret, size, line);
                } while (list.n > 0);
        }
        return false;
}

static bool cgroup_number(const struct hierarchy *h, const char *path, const char *file, struct buf *b, uint64_t *ret)
{
        char name[1024];
        int n = snprintf(name, sizeof(name), "%s%s/%s", h->mount, path, file);

        return n > 0 && (size_t)n < sizeof(name) && number_in(name, b, ret);
}

/* A walk from this process's group up to the root. In a container the path may be the host's; then only the root, which is
 * the container's own, is there. */
struct groups {
        const struct hierarchy *h;
        char path[512];
        bool begun;
        uint64_t limit; /* of the group at `path` */
};

/* Moves to the next group that has a limit. */
static bool next_limit(struct groups *g, struct buf *b)
{
        for (g->limit = UINT64_MAX; g->limit == UINT64_MAX;) {
                if (!g->begun && !own_path(g->h, g->path, sizeof(g->path)))
                        return false;
                char *slash = strrchr(g->path, '/');
                if (g->begun && !slash)
                        return false;
                if (slash && (g->begun || slash[1] == '\0'))
                        *slash = '\0';
                g->begun = true;
                for (size_t i = 0; i < ARRAY_LEN(g->h->limits) && g->h->limits[i]; i++) {
                        uint64_t limit;
                        if (cgroup_number(g->h, g->path, g->h->limits[i], b, &limit))
                                g->limit = MIN(g->limit, limit);
                }
        }
        return true;
}

/* The least of `most` and the limits of this process's groups in these hierarchies. */
static uint64_t least_limit(const struct hierarchy *list, size_t n, uint64_t most)
{
        AUTO_BUF struct buf b = BUF_INIT;

        for (size_t i = 0; i < n; i++)
                for (struct groups g = { .h = &list[i] }; next_limit(&g, &b);)
                        most = MIN(most, g.limit);
        return most;
}

/* Lowers the totals to a group's limit. A limit reserves nothing, so the free memory is the least of the machine and of
 * all groups. */
static void apply_group(const struct groups *g, uint64_t machine, struct sysinfo_cpu_mem *m, struct buf *b)
{
        const struct hierarchy *h = g->h;
        char name[1024];
        uint64_t used, cache = 0;

        if (g->limit >= machine || !cgroup_number(h, g->path, h->used, b, &used))
                return;
        (void)snprintf(name, sizeof(name), "%s%s/memory.stat", h->mount, g->path);
        struct str stat = slurp(name, b);
        for (size_t i = 0; i < ARRAY_LEN(h->reclaimable) && h->reclaimable[i]; i++)
                cache += field(stat, h->reclaimable[i]);
        uint64_t needed = MIN(used - MIN(cache, used), g->limit);
        used = MIN(used, g->limit);
        m->mem_free = MIN(m->mem_free, g->limit - used);
        m->mem_actual_free = MIN(m->mem_actual_free, g->limit - needed);
        if (g->limit >= m->mem_total)
                return;
        m->mem_total = g->limit;
        m->mem_used = used;
        m->mem_buff_cache = used - needed;
        m->mem_actual_used = needed;
}

static void apply_cgroups(struct sysinfo_cpu_mem *m, struct buf *b)
{
        uint64_t machine = m->mem_total;

        for (size_t i = 0; i < ARRAY_LEN(hierarchies); i++)
                for (struct groups g = { .h = &hierarchies[i] }; next_limit(&g, b);)
                        apply_group(&g, machine, m, b);
}

uint64_t sysinfo_memory_limit(void)
{
        AUTO_BUF struct buf b = BUF_INIT;
        uint64_t machine = field(slurp("/proc/meminfo", &b), "MemTotal:") * 1024;
        uint64_t least = least_limit(hierarchies, ARRAY_LEN(hierarchies), machine ? machine : UINT64_MAX);

        return least == UINT64_MAX ? 0 : least;
}

uint64_t sysinfo_thread_limit(void)
{
        static const struct hierarchy pids[] = { { .controller = "", .mount = "/sys/fs/cgroup", .limits = { "pids.max" } },
                                                 { .controller = "pids", .mount = "/sys/fs/cgroup/pids", .limits = { "pids.max" } } };
        struct rlimit l;

        return least_limit(pids, ARRAY_LEN(pids), getrlimit(RLIMIT_NPROC, &l) == 0 ? l.rlim_cur : UINT64_MAX);
}

static struct err *read_memory(struct sysinfo_cpu_mem *m, struct buf *b)
{
        struct str text;
        uint64_t avail;

        buf_clear(b);
        TRY(file_read_all(AT_FDCWD, "/proc/meminfo", PROC_FILE_MAX, b));
        text = buf_str(b);
        m->mem_total = field(text, "MemTotal:") * 1024;
        m->mem_free = field(text, "MemFree:") * 1024;
        m->mem_buff_cache = (field(text, "Buffers:") + field(text, "Cached:") + field(text, "SReclaimable:")) * 1024;
        avail = field(text, "MemAvailable:") * 1024;
        m->mem_used = m->mem_total - m->mem_free;
        m->mem_actual_free = avail ? avail : m->mem_free + m->mem_buff_cache;
        m->mem_actual_used = m->mem_total - MIN(m->mem_actual_free, m->mem_total);
        m->swap_total = field(text, "SwapTotal:") * 1024;
        m->swap_free = field(text, "SwapFree:") * 1024;
        m->swap_used = m->swap_total - MIN(m->swap_free, m->swap_total);
        apply_cgroups(m, b);
        return NULL;
}

uint64_t sysinfo_memory_free(void)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct sysinfo_cpu_mem m = { .mem_total = 0 };
        struct err *e = read_memory(&m, &b);
        err_free(e);
        return e ? 0 : m.mem_actual_free;
}

bool sysinfo_read_disk(long *mark)
{
        struct rusage u = { .ru_inblock = 0 };
        long before = *mark;

        (void)getrusage(RUSAGE_THREAD, &u);
        *mark = u.ru_inblock;
        return u.ru_inblock > before;
}

static uint64_t next_number(struct str *rest)
{
        uint64_t v = 0;

        *rest = str_trim(*rest);
        (void)str_u64(str_cut(rest, ' '), &v);
        return v;
}

static struct err *read_process(struct sysinfo_cpu_mem *m, struct buf *b)
{
        struct str text;
        uint64_t page = (uint64_t)sysconf(_SC_PAGESIZE);
        struct rusage ru;

        buf_clear(b);
        TRY(file_read_all(AT_FDCWD, "/proc/self/statm", PROC_FILE_MAX, b));
        text = buf_str(b);
        m->proc_size = next_number(&text) * page;
        m->proc_resident = next_number(&text) * page;
        m->proc_share = next_number(&text) * page;
        m->proc_resident -= MIN(m->proc_share, m->proc_resident); /* mapped files are page cache (guard.c) */
        if (getrusage(RUSAGE_SELF, &ru) == 0) {
                m->cpu_user_ms = (uint64_t)ru.ru_utime.tv_sec * 1000 + (uint64_t)ru.ru_utime.tv_usec / 1000;
                m->cpu_system_ms = (uint64_t)ru.ru_stime.tv_sec * 1000 + (uint64_t)ru.ru_stime.tv_usec / 1000;
        }
        return NULL;
}

/* The set of a machine with more than 1,024 processors is longer than cpu_set_t. */
static unsigned affinity(void)
{
        enum { MOST = 16384 };
        cpu_set_t *set = CPU_ALLOC(MOST);
        size_t size = CPU_ALLOC_SIZE(MOST);
        int n = set && sched_getaffinity(0, size, set) == 0 ? CPU_COUNT_S(size, set) : 0;

        CPU_FREE(set);
        return n > 0 ? (unsigned)n : 1;
}

/* "max 100000" or "250000 100000": time in each period, both in us. False: no limit. */
static bool quota_of(struct str text, uint64_t period, unsigned *ret)
{
        uint64_t quota;
        struct str rest = str_trim(text);

        if (!str_u64(str_cut(&rest, ' '), &quota) || (period == 0 && !str_u64(str_trim(rest), &period)) || period == 0)
                return false;
        *ret = (unsigned)MIN(MAX((quota + period - 1) / period, 1u), 65536u);
        return true;
}

/* The least quota from this process's group up to the root. */
static unsigned quota(unsigned most)
{
        static const struct hierarchy v2 = { .controller = "" }, v1 = { .controller = "cpu" };
        AUTO_BUF struct buf b = BUF_INIT;

        for (int version = 2; version >= 1; version--) {
                char at[512], name[640];
                if (!own_path(version == 2 ? &v2 : &v1, at, sizeof(at)))
                        continue;
                for (char *slash = at + strlen(at); slash; slash = strrchr(at, '/')) {
                        unsigned n;
                        uint64_t period = 0;
                        *slash = '\0';
                        if (version == 1) {
                                (void)snprintf(name, sizeof(name), "/sys/fs/cgroup/cpu%s/cpu.cfs_period_us", at);
                                if (!number_in(name, &b, &period))
                                        continue;
                        }
                        (void)snprintf(name, sizeof(name), version == 2 ? "/sys/fs/cgroup%s/cpu.max" :
                                                                          "/sys/fs/cgroup/cpu%s/cpu.cfs_quota_us", at);
                        if (quota_of(slurp(name, &b), period, &n))
                                most = MIN(most, n);
                }
        }
        return most;
}

unsigned sysinfo_cpus(void)
{
        return quota(affinity());
}

void sysinfo_fit_allocator(void)
{
        (void)mallopt(M_ARENA_MAX, (int)MIN(8 * sysinfo_cpus(), 4096u)); /* glibc's own rule, which counts the machine's */
}

/* Ticks of all processors since the machine started; busy without idle and iowait. */
static void read_ticks(struct buf *b, uint64_t *ret_busy, uint64_t *ret_total)
{
        struct str text = slurp("/proc/stat", b), line = str_cut(&text, '\n');
        uint64_t f[8], total = 0;

        (void)str_cut(&line, ' ');
        for (unsigned i = 0; i < ARRAY_LEN(f); i++)
                total += f[i] = next_number(&line);
        *ret_busy = total - f[3] - f[4];
        *ret_total = total;
}

/* Percentages since the call before; zero at the first. */
static void add_percentages(struct sysinfo_cpu_mem *m, struct buf *b)
{
        uint64_t total, busy, proc_ms = m->cpu_user_ms + m->cpu_system_ms;
        int64_t now = clock_mono_ns();

        read_ticks(b, &busy, &total);
        LOCK_SCOPE(&lock);
        if (last.at_ns) {
                int64_t wall_ms = (now - last.at_ns) / NS_PER_MS;

                if (wall_ms > 0)
                        m->proc_cpu_pct = 100.0 * (double)(proc_ms - last.proc_ms) / (double)wall_ms;
                if (total > last.total && busy >= last.busy)
                        m->cpu_util_pct = (int)MIN(100 * (busy - last.busy) / (total - last.total), 100u);
        }
        last.at_ns = now;
        last.proc_ms = proc_ms;
        last.busy = busy;
        last.total = total;
}

uint64_t sysinfo_own_memory(void)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct sysinfo_cpu_mem m = { .proc_resident = 0 };

        err_free(read_process(&m, &b));
        return m.proc_resident;
}

struct err *sysinfo_read(struct sysinfo_cpu_mem *ret)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct sysinfo_cpu_mem m = { .mem_total = 0 };
        double load[3] = { 0, 0, 0 };

        TRY_WRAP(read_memory(&m, &b), "memory of this machine");
        TRY_WRAP(read_process(&m, &b), "memory of this process");
        (void)getloadavg(load, 3);
        m.load1 = load[0];
        m.load5 = load[1];
        m.load15 = load[2];
        m.cpus = sysinfo_cpus();
        add_percentages(&m, &b);
        *ret = m;
        return NULL;
}

/* The machine's processors, or this process's share of its own, whichever is busier. The first time, and after
 * a long pause, the load says it: nobody wants the mean of an hour. */
static int cpu_busy(struct buf *b, const struct sysinfo_cpu_mem *m)
{
        enum { EVERY_S = 10, TOO_LONG_S = 120 };
        static struct {
                int64_t at_ns;
                uint64_t busy, total, proc_ms;
                int pct;
        } seen; /* guarded by lock */
        uint64_t busy, total, proc_ms = m->cpu_user_ms + m->cpu_system_ms, cpus = sysinfo_cpus();
        int64_t now = clock_mono_ns(), wall_ms;
        double load = 0;

        read_ticks(b, &busy, &total);
        (void)getloadavg(&load, 1);
        LOCK_SCOPE(&lock);
        wall_ms = (now - seen.at_ns) / NS_PER_MS;
        if (seen.at_ns != 0 && wall_ms < EVERY_S * 1000)
                return seen.pct;
        if (seen.at_ns == 0 || wall_ms > TOO_LONG_S * 1000 || total <= seen.total || busy < seen.busy)
                seen.pct = (int)MIN(100 * load / (double)cpus, 100.0);
        else
                seen.pct = (int)MIN(MAX(100 * (busy - seen.busy) / (total - seen.total),
                                        100 * (proc_ms - seen.proc_ms) / ((uint64_t)wall_ms * cpus)), 100u);
        seen.at_ns = now;
        seen.busy = busy;
        seen.total = total;
        seen.proc_ms = proc_ms;
        return seen.pct;
}

void sysinfo_shortage(struct sysinfo_shortage *ret)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct sysinfo_cpu_mem m = { .mem_total = 0 };

        err_free(read_memory(&m, &b));
        err_free(read_process(&m, &b));
        ret->mem_free_pct = m.mem_total != 0 ? (int)(100 * m.mem_actual_free / m.mem_total) : 100;
        ret->cpu_busy_pct = cpu_busy(&b, &m);
}

void sysinfo_save_memory(void)
{
        (void)mallopt(M_ARENA_MAX, 2);                  /* else up to eight per processor, each with its own holes */
        (void)mallopt(M_MMAP_THRESHOLD, 64 * 1024);     /* buffers of requests come and go as mappings */
        (void)mallopt(M_TRIM_THRESHOLD, 1024 * 1024);
}

uint64_t sysinfo_raise_nofile(void)
{
        struct rlimit l;

        if (getrlimit(RLIMIT_NOFILE, &l) != 0)
                return 1024;
        if (l.rlim_cur < l.rlim_max) {
                rlim_t before = l.rlim_cur;

                l.rlim_cur = l.rlim_max;
                if (setrlimit(RLIMIT_NOFILE, &l) != 0)
                        l.rlim_cur = before;
        }
        return l.rlim_cur;
}
