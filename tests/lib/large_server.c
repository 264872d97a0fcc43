/* A library for LD_PRELOAD that makes a process see a large server, and counts its calls that take
 * a kernel lock of the whole process. large_server.py builds it and reads the counts.
 *
 *   LARGE_FILE    a new file for `struct shared`
 *   LARGE_CPUS    the number of CPUs that sched_getaffinity() reports
 *   LARGE_MEMORY  the GiB that /proc/meminfo reports
 *   LARGE_DISKS   optional: a thread that asks for the devices of so many directories gets as many
 *
 * The limit of descriptors is reported as that of the systemd unit. Syncs do nothing, so no data is
 * durable. Calls from inside the C library are not seen. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <link.h>
#include <pthread.h>
#include <sched.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#define REAL(f)                                                                                    \
        ({                                                                                         \
                static _Atomic(__typeof__(&(f))) real;                                             \
                if (real == NULL)                                                                  \
                        real = dlsym(RTLD_NEXT, #f);                                               \
                (__typeof__(&(f)))real;                                                            \
        })
#define ALIAS(name, f) __asm__(".globl " #name "\n.set " #name ", " #f)

struct shared {
        _Atomic uint64_t hold_syncs, cold_reads; /* set by the test */
        _Atomic uint64_t descriptors, proc_opens, mappings, looks, threads, direct_reads,
                direct_bytes, compares, overlapping_reads;
};
static struct shared early, *shared = &early;
static long cpus, memory_gib, disks;
static _Atomic int pagemap = -1;
static uintptr_t program_from, program_to;

static int note_program(struct dl_phdr_info *info, size_t size, void *arg)
{
        (void)size;
        (void)arg;
        program_from = info->dlpi_addr;
        for (const ElfW(Phdr) *h = info->dlpi_phdr; h < info->dlpi_phdr + info->dlpi_phnum; h++)
                if (h->p_type == PT_LOAD)
                        program_to = info->dlpi_addr + h->p_vaddr + h->p_memsz;
        return 1; /* The program comes first. */
}

static long number(const char *name)
{
        const char *text = getenv(name);
        return text != NULL ? strtol(text, NULL, 10) : 0;
}

__attribute__((constructor)) static void begin(void)
{
        const char *path = getenv("LARGE_FILE");
        bool is_ours = path != NULL && strncmp(program_invocation_short_name, "orlop", 5) == 0;
        int fd = is_ours ? open(path, O_CREAT | O_EXCL | O_RDWR, 0600) : -1;

        cpus = number("LARGE_CPUS");
        memory_gib = number("LARGE_MEMORY");
        disks = number("LARGE_DISKS");
        dl_iterate_phdr(note_program, NULL);
        if (fd < 0) /* A child process finds the file taken. */
                return;
        if (ftruncate(fd, sizeof(early)) != 0)
                abort();
        shared = mmap(NULL, sizeof(early), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
        close(fd);
}

int sched_getaffinity(pid_t pid, size_t size, cpu_set_t *set)
{
        int result = REAL(sched_getaffinity)(pid, size, set);

        if (result == 0 && cpus > 0)
                CPU_ZERO_S(size, set);
        for (long i = 0; result == 0 && i < cpus; i++)
                CPU_SET_S(i, size, set);
        return result;
}

int getrlimit(__rlimit_resource_t resource, struct rlimit *limit)
{
        int result = REAL(getrlimit)(resource, limit);

        if (resource == RLIMIT_NOFILE)
                limit->rlim_cur = limit->rlim_max = 1 << 20;
        return result;
}
ALIAS(getrlimit64, getrlimit);

ssize_t readlink(const char *path, char *target, size_t size)
{
        static _Thread_local long asked;

        if (disks == 0 || strncmp(path, "/sys/dev/block/", 15) != 0)
                return REAL(readlink)(path, target, size);
        return snprintf(target, size, "model%ld", asked++ % disks);
}

static int open_meminfo(void)
{
        int fd = memfd_create("meminfo", MFD_CLOEXEC);
        long kib = memory_gib << 20;

        dprintf(fd, "MemTotal: %ld kB\nMemFree: %ld kB\nMemAvailable: %ld kB\n", kib, kib, kib);
        lseek(fd, 0, SEEK_SET);
        return fd;
}

int openat(int dir, const char *path, int flags, ...)
{
        va_list args;
        va_start(args, flags);
        int mode = va_arg(args, int);
        va_end(args);

        if (memory_gib > 0 && strcmp(path, "/proc/meminfo") == 0)
                return open_meminfo();
        if (strstr(path, "/queue/rotational") != NULL) /* Virtual SSDs claim to be rotational. */
                path = "/dev/null";
        shared->descriptors++;
        shared->proc_opens += strncmp(path, "/proc/self/fd/", 14) == 0;
        int fd = REAL(openat)(dir, path, flags, mode);
        if (strcmp(path, "/proc/self/pagemap") == 0)
                pagemap = fd;
        return fd;
}
ALIAS(openat64, openat);

int open(const char *path, int flags, ...)
{
        va_list args;
        va_start(args, flags);
        int mode = va_arg(args, int);
        va_end(args);
        return openat(AT_FDCWD, path, flags, mode);
}
ALIAS(open64, open);

int fortified_openat(int dir, const char *path, int flags)
{
        return openat(dir, path, flags, 0);
}
ALIAS(__openat64_2, fortified_openat);

int close(int fd)
{
        shared->descriptors++;
        return REAL(close)(fd);
}

int fcntl(int fd, int command, ...)
{
        va_list args;
        va_start(args, command);
        long arg = va_arg(args, long);
        va_end(args);
        shared->descriptors += command == F_DUPFD_CLOEXEC;
        return REAL(fcntl)(fd, command, arg);
}
ALIAS(fcntl64, fcntl);

long syscall(long call, ...)
{
        long a[6];
        va_list args;
        va_start(args, call);
        for (int i = 0; i < 6; i++)
                a[i] = va_arg(args, long);
        va_end(args);
        shared->descriptors += call == SYS_openat2;
        return REAL(syscall)(call, a[0], a[1], a[2], a[3], a[4], a[5]);
}

void *mmap(void *at, size_t n, int protection, int flags, int fd, off_t offset)
{
        shared->mappings++;
        return REAL(mmap)(at, n, protection, flags, fd, offset);
}
ALIAS(mmap64, mmap);

int munmap(void *at, size_t n)
{
        shared->mappings++;
        return REAL(munmap)(at, n);
}

int madvise(void *at, size_t n, int advice)
{
        if (advice == MADV_POPULATE_READ)
                shared->looks++;
        else
                shared->mappings++;
        return REAL(madvise)(at, n, advice);
}

int mincore(void *at, size_t n, unsigned char *pages)
{
        shared->looks++;
        return REAL(mincore)(at, n, pages);
}

int pthread_create(pthread_t *t, const pthread_attr_t *a, void *(*run)(void *), void *arg)
{
        shared->threads++;
        return REAL(pthread_create)(t, a, run, arg);
}

/* With cold_reads, the page cache seems to be empty, and each read takes 10 ms. */
ssize_t preadv2(int fd, const struct iovec *parts, int count, off_t at, int flags)
{
        if (!shared->cold_reads || !(flags & RWF_NOWAIT))
                return REAL(preadv2)(fd, parts, count, at, flags);
        errno = EAGAIN;
        return -1;
}
ALIAS(preadv64v2, preadv2);

static void wait_for_disk(void)
{
        static _Atomic unsigned waiting;

        shared->overlapping_reads += waiting++ > 0;
        usleep(10000);
        waiting--;
}

ssize_t pread(int fd, void *p, size_t n, off_t at)
{
        if (shared->cold_reads)
                wait_for_disk();
        if (fd == pagemap) {
                shared->looks++;
        } else if (n >= 4096 && (REAL(fcntl)(fd, F_GETFL) & O_DIRECT)) {
                shared->direct_reads++;
                shared->direct_bytes += n;
        }
        return REAL(pread)(fd, p, n, at);
}
ALIAS(pread64, pread);

ssize_t fortified_pread(int fd, void *p, size_t n, off_t at, size_t size)
{
        if (n > size)
                abort();
        return pread(fd, p, n, at);
}
ALIAS(__pread64_chk, fortified_pread);

int memcmp(const void *a, const void *b, size_t n)
{
        uintptr_t caller = (uintptr_t)__builtin_return_address(0);

        shared->compares += caller >= program_from && caller < program_to;
        return REAL(memcmp)(a, b, n);
}

/* Workers sync the data files of uploads. */
int fdatasync(int fd)
{
        char name[16] = "";

        (void)fd;
        prctl(PR_GET_NAME, name);
        while (shared->hold_syncs && strcmp(name, "worker") == 0)
                usleep(500000);
        return 0;
}

int fsync(int fd)
{
        (void)fd;
        return 0;
}
