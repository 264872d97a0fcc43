/* tests/time/pauseshim.c: a preloaded library that lets a year pass in the middle of background work,
 * as if the machine had been suspended there. It moves the clocks of cluster/clockshim.c.
 *
 * The test creates the file "$CLOCKSHIM.purge" or "$CLOCKSHIM.compaction". The next such work of any
 * node removes the file and pauses. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <rocksdb/c.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#define YEAR_NS (INT64_C(1000000000) * 86400 * 365)

static void pause_if_wanted(const char *work)
{
        char path[PATH_MAX];
        const char *clocks = getenv("CLOCKSHIM");
        if (clocks == NULL)
                abort();
        snprintf(path, sizeof(path), "%s.%s", clocks, work);
        if (unlink(path) != 0)
                return;
        int fd = open(clocks, O_RDWR | O_CLOEXEC);
        _Atomic int64_t *shift =
                mmap(NULL, 3 * sizeof(*shift), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
        if (shift == MAP_FAILED)
                abort();
        shift[0] += YEAR_NS;
        shift[2] += YEAR_NS;
        close(fd);
}

rocksdb_iterator_t *rocksdb_create_iterator_cf(rocksdb_t *db, const rocksdb_readoptions_t *options,
                                               rocksdb_column_family_handle_t *column_family)
{
        __typeof__(rocksdb_create_iterator_cf) *real = dlsym(RTLD_NEXT, __func__);
        char thread[16];
        if (pthread_getname_np(pthread_self(), thread, sizeof(thread)) == 0 &&
            strcmp(thread, "tombstones") == 0)
                pause_if_wanted("purge");
        return real(db, options, column_family);
}

void rocksdb_compact_range_cf_opt(rocksdb_t *db, rocksdb_column_family_handle_t *column_family,
                                  rocksdb_compactoptions_t *opt, const char *start_key,
                                  size_t start_key_len, const char *limit_key, size_t limit_key_len)
{
        __typeof__(rocksdb_compact_range_cf_opt) *real = dlsym(RTLD_NEXT, __func__);
        pause_if_wanted("compaction");
        real(db, column_family, opt, start_key, start_key_len, limit_key, limit_key_len);
}
