/* os/sysinfo.h: what the machine and this process use: from /proc and cgroups. Reads files: workers only. */
#ifndef ORLOP_OS_SYSINFO_H
#define ORLOP_OS_SYSINFO_H

#include <stdint.h>

#include "base/err.h"

struct sysinfo_cpu_mem {
        uint64_t mem_total, mem_used, mem_free, mem_buff_cache, mem_actual_free, mem_actual_used; /* bytes */
        uint64_t swap_total, swap_free, swap_used;
        uint64_t proc_size, proc_resident, proc_share; /* this process, bytes */
        uint64_t cpu_user_ms, cpu_system_ms;           /* this process */
        double proc_cpu_pct;                           /* since the last call */
        double load1, load5, load15;
        unsigned cpus;
        int cpu_util_pct; /* of the machine, since the last call */
};
/* Numbers of this moment. */
MUST_CHECK struct err *sysinfo_read(struct sysinfo_cpu_mem *ret);
/* How short of processors and memory this process is, in percent of what it may use. */
struct sysinfo_shortage {
        int cpu_busy_pct; /* over the last ten seconds or more */
        int mem_free_pct; /* what can be had without swapping */
};
/* Numbers of this moment; those of the processors stay for ten seconds, whoever asks. */
void sysinfo_shortage(struct sysinfo_shortage *ret);
/* Memory that this process may use: the machine's, or the least limit of the cgroups (v2, else v1) that it is in, from
 * its own up to the root. 0: not known. */
uint64_t sysinfo_memory_limit(void);
/* The resident memory of this process, without mapped files; 0: not known. */
uint64_t sysinfo_own_memory(void);
/* How much of the limit nobody uses, but for files in the page cache; 0: not known. */
uint64_t sysinfo_memory_free(void);
/* Threads that this process may have at most: the least of ulimit -u and the pids.max of its cgroups. */
uint64_t sysinfo_thread_limit(void);
/* Whether this thread has had to wait for a disk since *mark, which is then now; 0: since its start. */
bool sysinfo_read_disk(long *mark);
/* Processors that this process may use at a time: those of its affinity, or fewer if the cgroups (v2, else v1) that it is
 * in allow less time than these have; part of one counts as one. At least 1. */
unsigned sysinfo_cpus(void);
/* As many arenas of the allocator as processors that may be used. Before threads are started. */
void sysinfo_fit_allocator(void);
/* The allocator gives freed memory back to the machine at once, at some cost of time: for small machines and cgroups.
 * Before threads are started. */
void sysinfo_save_memory(void);
/* Raises RLIMIT_NOFILE to its hard limit; returns the limit in force. */
uint64_t sysinfo_raise_nofile(void);

#endif
