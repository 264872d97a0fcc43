/* store/memory.c: what the caches may take of the memory that nobody uses: half, so that as much again stays free. When others need
 * it the caches shrink, down to the least that was configured.
 *
 * A quarter of it goes to the databases: with their blocks in memory a small object is found without the disk. */
#include <malloc.h>

#include "os/bulk.h"
#include "os/sysinfo.h"
#include "store/cache.h"
#include "store/memory.h"
#include "store/records/records.h"

#define TRIM_BYTES ((uint64_t)16 << 20) /* when so much was let go of, it is given back to the machine */
#define WINDOWS_PART 16u

size_t store__memory_share(size_t least, uint64_t unused, size_t taken)
{
        return MAX(least, (size_t)(unused + taken) / 2);
}

void store__memory_tick(struct store *s)
{
        if (!s->o.cache_grows)
                return;
        struct store_stats st = { .cache_bytes = 0 };
        cache_stats(s->cache, &st);
        size_t taken = st.cache_bytes + records_env_used(s->env);
        if (taken < s->o.cache_bytes / 4)
                return; /* nothing to give back, and no need of more */
        size_t share = store__memory_share(s->o.cache_bytes, sysinfo_memory_free(), taken);
        records_env_resize(s->env, share / 4);
        uint64_t let_go = cache_resize(s->cache, MAX(s->o.cache_bytes, share - share / 4));
        if (let_go - s->let_go < TRIM_BYTES)
                return;
        s->let_go = let_go;
        (void)malloc_trim(0);
}

char *store_window_take(struct store *s, size_t n)
{
        uint64_t most = MAX(s->o.page_cache / WINDOWS_PART, (uint64_t)STORE_WINDOW_MAX);
        char *window = atomic_fetch_add(&s->window_bytes, n) + n <= most ? bulk_map(n) : NULL;
        if (!window)
                atomic_fetch_sub(&s->window_bytes, n);
        return window;
}

void store_window_give(struct store *s, char *window, size_t n)
{
        if (!window)
                return;
        bulk_unmap(window, n);
        atomic_fetch_sub(&s->window_bytes, n);
}
