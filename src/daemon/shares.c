/* daemon/shares.c: the shares of requests, cache, workers, connections and files. Each has a size that serves well where
 * there is plenty, and gets less where a cgroup, the machine or ulimit allows little: a process that is killed for memory
 * answers nobody, and one without descriptors loses writes; one that says 503 for a moment does neither.
 *
 * Descriptors: five eighths for connections, one for cached contents, one for uploads; what is left serves records (store
 * gives them a sixteenth), work files, reads of contents that are not cached, and other nodes (net gives them a sixteenth). */
#define LOG_FOLDER "daemon"
#include "daemon/shares.h"

#include "base/log.h"
#include "daemon/memory_account.h"
#include "os/sysinfo.h"

#define MIB ((uint64_t)1 << 20)
#define ENOUGH (1024 * MIB)     /* from here on workers and cache have their full size */
#define LEAST_REQUESTS (8 * MIB)
#define LEAST_CACHE (4 * MIB)
#define GATEWAY_CACHE (1024 * MIB) /* in memory; it does not grow, because the host's programs need the rest */
#define LOOPS_MAX 256u
#define LOOPS_PER_GROUP 8u /* share one group of workers, and one measure of cache */
#define LOOPS_PER_PEER_LOOP 2u
#define TASK_THREADS 64u      /* background tasks, Raft and RocksDB */
#define THREADS_PER_DISK 10u  /* the same for each disk */
#define THREADS_PER_WORKER 2u /* with the helper that waits for its disk */
#define TASK_THREADS_LEAST 32u
#define FILES_PER_DISK 20u /* of an idle one */
#define QUOTA_LEAST 8u
#define QUOTA_PART_LEAST 4u /* rather than shrink the quotas further, use fewer groups */

static struct err *size_setting(struct str text, const char *name, uint64_t least, uint64_t *v)
{
        if (text.n == 0)
                return NULL;
        if (!str_size(text, v) || *v < least)
                return err_new(ERR_INVALID, "--%s: expecting a size such as 256MiB, at least %luMiB", name,
                               (unsigned long)(least / MIB));
        return NULL;
}

/* A part of `full` in proportion to what there is. */
static unsigned scaled(unsigned full, uint64_t all)
{
        return all >= ENOUGH ? full : (unsigned)MAX(full * all / ENOUGH, QUOTA_LEAST);
}

/* Tests have buckets larger than memory without writing as much. */
static uint64_t page_cache(uint64_t all)
{
#if ORLOP_FAULTS
        const char *s = getenv("ORLOP_TEST_PAGE_CACHE");
        uint64_t n;
        if (s != NULL && str_size(str_of(s), &n))
                return n;
#endif
        return all;
}

/* Requests that wait for a disk must not take the threads of health checks and heartbeats. They wait in a queue instead. */
static void fit_threads(struct shares *s, unsigned disks, uint64_t limit)
{
        static const enum pool_class of_group[] = { POOL_DATA, POOL_UPLOAD, POOL_BACKEND, POOL_PEER };
        unsigned *quota = s->workers.max_running;
        uint64_t others = s->loops + s->peer_loops + TASK_THREADS + THREADS_PER_DISK * disks + quota[POOL_CONTROL] +
                          quota[POOL_JOBS] + quota[POOL_CLOUD];
        uint64_t workers = (limit - MIN(limit, others)) / THREADS_PER_WORKER, full = 0;
        for (size_t i = 0; i < ARRAY_LEN(of_group); i++)
                full += quota[of_group[i]];
        uint64_t wanted = full * s->groups;
        if (workers >= wanted)
                return;
        s->groups = (unsigned)MIN(MAX(workers * QUOTA_PART_LEAST / full, (uint64_t)1), (uint64_t)s->groups);
        for (size_t i = 0; i < ARRAY_LEN(of_group); i++)
                quota[of_group[i]] = MAX((unsigned)(quota[of_group[i]] * workers / full / s->groups), QUOTA_LEAST);
        log_info("threads: %lu are allowed (TasksMax, pids.max or ulimit -u), so fewer requests run at once; "
                 "this machine could use %lu", (unsigned long)limit, (unsigned long)(others + wanted * THREADS_PER_WORKER));
}

/* With less, RocksDB would abort the process, or healthy disks would be disabled. */
static struct err *check_enough(unsigned disks, uint64_t loops, uint64_t threads, uint64_t files)
{
        uint64_t least_threads = loops + TASK_THREADS_LEAST + (uint64_t)THREADS_PER_DISK * disks;
        if (disks > 0 && threads < least_threads)
                return err_new(ERR_INVALID, "%u disks and %lu event loops require more than %lu threads, but only %lu are allowed: "
                               "raise TasksMax, pids.max or ulimit -u", disks, (unsigned long)loops, (unsigned long)least_threads,
                               (unsigned long)threads);
        if (files < (uint64_t)FILES_PER_DISK * disks)
                return err_new(ERR_INVALID, "%u disks require more than %u open files, but only %lu are allowed: raise LimitNOFILE or ulimit -Hn",
                               disks, FILES_PER_DISK * disks, (unsigned long)files);
        return NULL;
}

struct err *shares_make(const struct settings *s, uint64_t files, struct shares *ret)
{
        uint64_t all = sysinfo_memory_limit();
        if (all == 0)
                all = ENOUGH; /* not known */
        uint64_t loops = 0;
        if (s->loops.n > 0 && (!str_u64(s->loops, &loops) || loops > LOOPS_MAX))
                return err_new(ERR_INVALID, "--loops: expecting a number up to %u", LOOPS_MAX);
        if (loops == 0)
                loops = sysinfo_cpus();
        uint64_t threads = sysinfo_thread_limit();
        TRY(check_enough(s->ndirs, loops, threads, files));
        unsigned groups = (unsigned)MAX(MIN(loops / LOOPS_PER_GROUP, all / ENOUGH), (uint64_t)1);
        uint64_t requests = all / 4, cache = MIN(64 * MIB * groups, all / 16);
        TRY(size_setting(s->memory, "memory", LEAST_REQUESTS, &requests));
        uint64_t disk_cache = 0;
        if (settings_is_gateway(s))
                cache = MIN(requests / 4, GATEWAY_CACHE);
        uint64_t default_cache = cache;
        TRY(size_setting(s->cache_size, "cache-size", LEAST_CACHE, s->cache.n > 0 ? &disk_cache : &cache));
        if (settings_is_gateway(s) && cache > all / 2)
                return err_new(ERR_INVALID, "--cache-size is more than half of the memory (%lu MiB): add --cache DIR to cache on a disk",
                               (unsigned long)(all / MIB));
        if (all < ENOUGH)
                sysinfo_save_memory();
        unsigned eighth = (unsigned)MIN(files / 8, (uint64_t)1 << 20);
        /* An option above its default takes no memory from the other users. */
        const struct memory_account account = memory_account_make(&(struct memory_facts){
                .limit = all,
                .page_cache = page_cache(all),
                .requests = MIN(requests, all / 4),
                .cache = MIN(MIN(cache, default_cache), all / 16),
                .connections = 5 * (uint64_t)eighth,
                .disks = s->ndirs,
                .is_gateway = settings_is_gateway(s),
                .has_disk_cache = s->cache.n > 0,
        });
        memory_shares_set(&account.shares);
        if (s->cache_size.n == 0 && !settings_is_gateway(s))
                cache = memory_share(MEMORY_CACHE);
        *ret = (struct shares){
                .loops = (unsigned)loops,
                .peer_loops = MAX((unsigned)loops / LOOPS_PER_PEER_LOOP, 1u),
                .requests = MAX((size_t)requests, (size_t)LEAST_REQUESTS),
                .connections = account.connections,
                .tls_connections = account.tls_connections,
                .tls_buffers = memory_share(MEMORY_TLS_BUFFERS),
                .cache_files = MIN(MAX(eighth, 1u), 8192u * groups),
                .uploads = MAX(eighth, 8u),
                .cache = MAX((size_t)cache, (size_t)LEAST_CACHE),
                .cache_grows = s->cache_size.n == 0 && all >= ENOUGH,
                .write_buffers = memory_share(MEMORY_WRITE_BUFFERS),
                .disk_cache = disk_cache,
                .page_cache = page_cache(all),
                .groups = groups,
                .workers = {
                        .max_running = { [POOL_CONTROL] = scaled(64, all), [POOL_DATA] = scaled(512, all),
                                         [POOL_UPLOAD] = scaled(512, all), [POOL_BACKEND] = scaled(64, all),
                                         [POOL_JOBS] = 48, [POOL_PEER] = scaled(256, all), [POOL_CLOUD] = scaled(128, all) },
                        .max_queued = { [POOL_CONTROL] = 4096, [POOL_DATA] = 16384, [POOL_UPLOAD] = 16384,
                                        [POOL_BACKEND] = 1024, [POOL_JOBS] = 1024, [POOL_PEER] = 16384 },
                },
        };
        fit_threads(ret, s->ndirs + s->cache_dir_count, threads);
        log_info("memory: %lu MiB available; limits: %lu MiB for requests, %lu MiB for the cache", (unsigned long)(all / MIB),
                 (unsigned long)(ret->requests / MIB), (unsigned long)(ret->cache / MIB));
        return NULL;
}
