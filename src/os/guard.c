/* os/guard.c: see guard.h.
 *
 * cachestat(2) requires Linux 6.5, and sees no pages through overlayfs. mincore(2) therefore
 * decides whenever cachestat does not confirm a range. Its mapping is never accessed. */
#include "os/guard.h"

#include <stdatomic.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "os/file.h"

#ifndef SYS_cachestat
#define SYS_cachestat 451
#endif

#define DESCRIPTORS_MAX (1 << 20)
#define MAPS_MAX 16384u /* a quarter of the default vm.max_map_count */

static _Atomic(struct file_guard *) guards[DESCRIPTORS_MAX];
static _Atomic unsigned maps;

struct err *guard_attach(struct file_guard *g)
{
        if (g->fd >= DESCRIPTORS_MAX)
                return err_new(ERR_BUSY, "more than %d files are open", DESCRIPTORS_MAX);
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
        void *kept = atomic_load(&g->map);
        if (kept != NULL)
                return is_resident((char *)kept + first, pages, page);
        char *map = mmap(NULL, g->size, PROT_READ, MAP_SHARED, g->fd, 0);
        if (map == MAP_FAILED)
                return false;
        bool cached = is_resident(map + first, pages, page);
        if (cached && atomic_load(&maps) < MAPS_MAX &&
            atomic_compare_exchange_strong(&g->map, &kept, map))
                atomic_fetch_add(&maps, 1);
        else
                munmap(map, g->size);
        return cached;
}

/* In this order, because the owner revokes a verification before it reads the pages again. */
bool guard_trusts(struct file_guard *g, uint64_t offset, uint64_t n)
{
        return guard_is_cached(g, offset, n) && g->is_verified(g, offset, n);
}

struct err *guard_pread(int fd, void *p, size_t n, int64_t offset)
{
        struct file_guard *g = guard_of(fd);
        if (g != NULL && !guard_trusts(g, (uint64_t)offset, n))
                return g->read(g, (uint64_t)offset, p, n);
        return file_pread_full(fd, p, n, offset);
}
