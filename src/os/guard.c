/* os/guard.c: see guard.h.
 *
 * Verified pages are entered into a mapping that is never accessed. The kernel removes a page from the
 * mapping when it evicts it, and no read by anybody puts it back. /proc/self/pagemap shows which are left.
 * The pages of a tmpfs never come from a disk, so they only have to be resident.
 *
 * cachestat(2) requires Linux 6.5, and sees no pages through overlayfs. mincore(2) therefore
 * decides whenever cachestat does not confirm a range. */
#include "os/guard.h"

#include <fcntl.h>
#include <stdatomic.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "os/file.h"

#ifndef SYS_cachestat
#define SYS_cachestat 451
#endif
#ifndef MADV_POPULATE_READ
#define MADV_POPULATE_READ 22 /* Linux 5.14 */
#endif

#define DESCRIPTORS_MAX (1 << 20)
#define PAGE_PRESENT (UINT64_C(1) << 63)

static _Atomic(struct file_guard *) guards[DESCRIPTORS_MAX];
static _Atomic unsigned maps;
static unsigned maps_max = 32768; /* half of vm.max_map_count */
static int pagemap = -1;

bool guard_setup(void)
{
        AUTO_BUF struct buf text = BUF_INIT;
        AUTO_ERR struct err *e = file_read_all(AT_FDCWD, "/proc/sys/vm/max_map_count", 64, &text);
        struct str rest = buf_str(&text);
        uint64_t limit;
        if (e == NULL && str_u64(str_cut(&rest, '\n'), &limit))
                maps_max = (unsigned)(limit / 2);
        if (syscall(SYS_madvise, 0L, 0L, MADV_POPULATE_READ) == 0)
                pagemap = open("/proc/self/pagemap", O_RDONLY | O_CLOEXEC);
        return pagemap >= 0;
}

struct err *guard_attach(struct file_guard *g)
{
        if (g->fd >= DESCRIPTORS_MAX)
                return err_new(ERR_BUSY, "more than %d files are open", DESCRIPTORS_MAX);
        g->in_memory = fcntl(g->fd, F_GET_SEALS) >= 0; /* unlike statfs, this waits for no disk */
        atomic_store(&guards[g->fd], g);
        return NULL;
}

void guard_detach(struct file_guard *g)
{
        void *map = atomic_exchange(&g->map, NULL);
        atomic_store(&guards[g->fd], NULL);
        if (map != NULL) {
                munmap(map, g->size);
                atomic_fetch_sub(&maps, 1);
        }
}

struct file_guard *guard_of(int fd)
{
        return fd >= 0 && fd < DESCRIPTORS_MAX ? atomic_load(&guards[fd]) : NULL;
}

/* Creates the mapping on first use. Null if that fails. */
static char *mapping_of(struct file_guard *g)
{
        void *kept = atomic_load(&g->map);
        if (kept != NULL || atomic_load(&maps) >= maps_max)
                return kept;
        char *map = mmap(NULL, g->size, PROT_READ, MAP_SHARED, g->fd, 0);
        if (map == MAP_FAILED)
                return NULL;
        (void)madvise(map, g->size,
                      MADV_RANDOM); /* no read-ahead, and no protection from eviction */
        if (!atomic_compare_exchange_strong(&g->map, &kept, map)) {
                munmap(map, g->size);
                return kept;
        }
        atomic_fetch_add(&maps, 1);
        return map;
}

static bool is_resident(char *at, uint64_t pages, uint64_t page)
{
        unsigned char resident[512];
        while (pages > 0) {
                size_t n = MIN(pages, sizeof(resident));
                if (mincore(at, n * page, resident) != 0)
                        return false;
                for (size_t i = 0; i < n; i++)
                        if (!(resident[i] & 1))
                                return false;
                at += n * page;
                pages -= n;
        }
        return true;
}

bool guard_is_cached(struct file_guard *g, uint64_t offset, uint64_t n)
{
        uint64_t page = (uint64_t)getpagesize(), first = offset / page * page;
        uint64_t pages = (offset + n - first + page - 1) / page;
        uint64_t range[2] = { offset, n }, counts[5] = { 0 }; /* the first count: cached pages */
        if (n == 0)
                return true;
        if (syscall(SYS_cachestat, g->fd, range, counts, 0) == 0 && counts[0] >= pages)
                return true;
        char *map = mapping_of(g);
        return map != NULL && is_resident(map + first, pages, page);
}

bool guard_can_watch(struct file_guard *g)
{
        return !g->in_memory && pagemap >= 0 && mapping_of(g) != NULL;
}

bool guard_can_trust(struct file_guard *g)
{
        return g->in_memory || guard_can_watch(g);
}

/* A fault maps neighboring pages too, up to the end of their page table, which spans 512 MiB with pages of 64 KiB. It never
 * leaves its mapping, and other advice makes the range a mapping of its own. */
void guard_watch(struct file_guard *g, uint64_t offset, uint64_t n)
{
        char *range = (char *)atomic_load(&g->map) + offset;
        bool confines = (uint64_t)getpagesize() / 8 * (uint64_t)getpagesize() > GUARD_REACH;
        if (!guard_is_cached(g, offset, n)) /* this would read unverified pages */
                return;
        if (confines && madvise(range, n, MADV_DONTFORK) != 0)
                return;
        (void)madvise(range, n, MADV_POPULATE_READ);
        if (confines)
                (void)madvise(range, n, MADV_DOFORK);
}

bool guard_was_evicted(struct file_guard *g, uint64_t offset, uint64_t n)
{
        uint64_t entries[512], page = (uint64_t)getpagesize();
        uint64_t map = (uintptr_t)atomic_load(&g->map), end = (map + offset + n + page - 1) / page;
        if (g->in_memory || map == 0)
                return false;
        for (uint64_t at = (map + offset) / page; at < end; at += ARRAY_LEN(entries)) {
                size_t count = MIN(end - at, ARRAY_LEN(entries)), size = count * sizeof(*entries);
                if (pread(pagemap, entries, size, (off_t)(at * sizeof(*entries))) != (ssize_t)size)
                        return true;
                for (size_t i = 0; i < count; i++)
                        if (!(entries[i] & PAGE_PRESENT))
                                return true;
        }
        return false;
}

/* In this order, because the owner revokes a verification before the pages are watched again. */
bool guard_trusts(struct file_guard *g, uint64_t offset, uint64_t n)
{
        bool intact = g->in_memory
                              ? guard_is_cached(g, offset, n)
                              : atomic_load(&g->map) != NULL && !guard_was_evicted(g, offset, n);
        return intact && g->is_verified(g, offset, n);
}

struct err *guard_pread(int fd, void *p, size_t n, int64_t offset)
{
        struct file_guard *g = guard_of(fd);
        if (g != NULL && !guard_trusts(g, (uint64_t)offset, n))
                return g->read(g, (uint64_t)offset, p, n);
        return file_pread_full(fd, p, n, offset);
}
