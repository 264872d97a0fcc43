/* A library for LD_PRELOAD that counts a daemon's calls in the file $COUNT_COSTS/PID, for test_costs.py. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <rocksdb/c.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

enum { LINKS, SYNCS, RECORDS, TOMBSTONES, COUNTERS };
static _Atomic uint64_t early[COUNTERS], *counts = early;

__attribute__((constructor)) static void map_counts(void)
{
        char path[4096];
        snprintf(path, sizeof(path), "%s/%d", getenv("COUNT_COSTS"), getpid());
        int fd = open(path, O_CREAT | O_RDWR, 0600);
        if (fd < 0 || ftruncate(fd, sizeof(early)) != 0)
                abort();
        counts = mmap(NULL, sizeof(early), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
        close(fd);
}

#define COUNTED(counter, type, name, parameters, ...)                                              \
        type name parameters                                                                       \
        {                                                                                          \
                static __typeof__(&name) real;                                                     \
                if (real == NULL)                                                                  \
                        real = dlsym(RTLD_NEXT, #name);                                            \
                counts[counter]++;                                                                 \
                return real(__VA_ARGS__);                                                          \
        }

COUNTED(LINKS, int, linkat, (int from, const char *old, int to, const char *new, int flags), from,
        old, to, new, flags)
COUNTED(SYNCS, int, fsync, (int fd), fd)
COUNTED(SYNCS, int, fdatasync, (int fd), fd)
COUNTED(RECORDS, void, rocksdb_iter_next, (rocksdb_iterator_t * it), it)
COUNTED(RECORDS, rocksdb_pinnableslice_t *, rocksdb_get_pinned_cf,
        (rocksdb_t * db, const rocksdb_readoptions_t *options,
         rocksdb_column_family_handle_t *family, const char *key, size_t n, char **error),
        db, options, family, key, n, error)
COUNTED(RECORDS, void, rocksdb_iter_seek, (rocksdb_iterator_t * it, const char *key, size_t n), it,
        key, n)

/* The start of a scan passes over deleted keys. The store has enabled RocksDB's counters in this thread. */
void rocksdb_iter_seek_to_first(rocksdb_iterator_t *it)
{
        void (*real)(rocksdb_iterator_t *) = dlsym(RTLD_NEXT, "rocksdb_iter_seek_to_first");
        rocksdb_perfcontext_t *context = rocksdb_perfcontext_create();
        uint64_t before =
                rocksdb_perfcontext_metric(context, rocksdb_internal_delete_skipped_count);
        real(it);
        counts[TOMBSTONES] +=
                rocksdb_perfcontext_metric(context, rocksdb_internal_delete_skipped_count) - before;
        rocksdb_perfcontext_destroy(context);
}
