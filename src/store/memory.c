/* store/memory.c: what the caches may take of the memory that nobody uses: half, so that as much again stays free. When others need
 * it the caches shrink, down to the least that was configured.
 *
 * A quarter of it goes to the databases: with their blocks in memory a small object is found without the disk.
 * Resident records can borrow half of the rest, because a byte of theirs saves far more than one of a cached object. */
#include <malloc.h>

#include "os/buffers.h"
#include "os/bulk.h"
#include "os/memory_shares.h"
#include "os/memory_use.h"
#include "os/sysinfo.h"
#include "store/cache.h"
#include "store/memory.h"
#include "store/memory_share.h"
#include "store/records/records.h"
#include "store/upkeep.h"

#define TRIM_BYTES ((uint64_t)16 << 20) /* when so much was let go of, it is given back to the machine */
#define MEMORY_PER_DISK (8 * RECORDS_BUFFER_LEAST)
#define DATABASE_FILES_PART 16u
#define DATABASE_FILES_MAX 32768u
#define TABLES_MEMORY_MIN ((uint64_t)256 << 20) /* for resident records, which are built before the blocks make room */
#define IDLE_BYTES ((size_t)16 << 20) /* below RECORDS_CACHE_LEAST, so that lookups alone can make the caches grow */

size_t store__memory_share(size_t least, uint64_t unused, size_t taken)
{
        return MAX(least, (size_t)(unused + taken) / 2);
}

/* Opening a table again reads hundreds of KiB, and 100,000,000 objects have over a thousand tables. */
unsigned store__database_files(unsigned descriptors, unsigned disks)
{
        return MIN(descriptors / DATABASE_FILES_PART / MAX(disks, 1u), DATABASE_FILES_MAX);
}

void store__memory_check(const struct store *s, unsigned disks)
{
        uint64_t have = memory_shares()->page_cache, need = disks * MEMORY_PER_DISK;
        if (s->o.write_buffers == 0 || have >= need)
                return;
        log_warn("memory: %u disks require %llu MiB, but only %llu MiB are available; the node may be killed under load: "
                 "give it more memory or fewer disks",
                 disks, (unsigned long long)(need >> 20), (unsigned long long)(have >> 20));
}

/* It guards resize_other and other_cache, and is held during the call. */
static pthread_mutex_t other_lock = PTHREAD_MUTEX_INITIALIZER;

/* The object cache retains a quarter of the memory, however much the other one wants. */
static size_t resize_other(struct store *s, size_t limit)
{
        size_t most = limit - limit / 4;
        (void)pthread_mutex_lock(&other_lock);
        size_t used = s->resize_other != NULL ? s->resize_other(s->other_cache, most) : 0;
        (void)pthread_mutex_unlock(&other_lock);
        return MIN(used, most);
}

void store_share_memory(struct store *s, store_resize_fn *resize, void *arg)
{
        (void)pthread_mutex_lock(&other_lock);
        s->resize_other = resize;
        s->other_cache = arg;
        (void)pthread_mutex_unlock(&other_lock);
        (void)resize_other(s, s->o.cache_bytes);
}

static void resize_both(struct store *s, size_t limit)
{
        s->other_bytes = resize_other(s, limit);
        uint64_t let_go = cache_resize(s->cache, limit - s->other_bytes);
        if (let_go - s->let_go < TRIM_BYTES)
                return;
        s->let_go = let_go;
        (void)malloc_trim(0);
}

/* Of a fixed size, the databases get a quarter too, if that is more than they always have. Contents keep what the databases
 * do not use. */
static void share_fixed(struct store *s)
{
        size_t all = s->o.cache_bytes, quarter = all / 4, databases = 0;
        if (quarter > RECORDS_CACHE_LEAST) {
                size_t borrowed = records_env_resize(s->env, quarter, (all - quarter) / 2);
                databases = MIN(records_env_used(s->env), quarter + borrowed);
        } else if (s->o.page_cache >= TABLES_MEMORY_MIN) {
                databases = records_env_resize(s->env, RECORDS_CACHE_LEAST, all / 2);
        }
        resize_both(s, all - databases);
}

void store__memory_tick(struct store *s)
{
        if (!s->o.cache_grows) {
                share_fixed(s);
                return;
        }
        struct store_stats st = { .cache_bytes = 0 };
        cache_stats(s->cache, &st);
        size_t taken = st.cache_bytes + s->other_bytes + records_env_used(s->env);
        if (taken <
            MIN(s->o.cache_bytes / 4, IDLE_BYTES)) { /* nothing to give back, and no need of more */
                resize_both(s, s->o.cache_bytes);
                return;
        }
        size_t share = store__memory_share(s->o.cache_bytes, sysinfo_memory_free(), taken);
        size_t contents = MAX(s->o.cache_bytes, share - share / 4);
        resize_both(s, contents - records_env_resize(s->env, share / 4, contents / 2));
}

void store_memory_use(struct store *s, struct memory_use *use)
{
        struct store_stats st = { .cache_bytes = 0 };
        cache_stats(s->cache, &st);
        use->object_cache += st.cache_bytes;
        use->metadata_cache += records_env_used(s->env);
        use->write_buffers += records_env_buffered(s->env);
        use->io_buffers += buffers_bytes(s->buffers) + s->window_bytes;
}

void store__buffers_trim(struct store *s)
{
        buffers_trim(s->buffers);
}

/* ---- windows ----
 *
 * Mapping memory takes a lock of the whole process, and the kernel then clears each page. So a window that was given
 * back serves the next batch, until the next tick. Sizes are powers of two, and spare windows count as taken. */

static unsigned window_class(size_t n)
{
        unsigned k = 0;
        ASSERT(n <= STORE_WINDOW_MAX);
        while (k + 1 < WINDOW_CLASSES && n <= STORE_WINDOW_MAX >> (k + 1))
                k++;
        return k;
}

static void unmap_window(struct store *s, char *window, unsigned k)
{
        if (!window)
                return;
        bulk_unmap(window, STORE_WINDOW_MAX >> k);
        atomic_fetch_sub(&s->window_bytes, STORE_WINDOW_MAX >> k);
}

void store__windows_release(struct store *s)
{
        for (unsigned k = 0; k < WINDOW_CLASSES; k++)
                for (unsigned i = 0; i < WINDOWS_SPARE; i++)
                        unmap_window(s, atomic_exchange(&s->spare_windows[k][i], NULL), k);
}

static char *map_window(struct store *s, size_t n)
{
        uint64_t most = memory_share(MEMORY_BATCH_WINDOWS);
        char *window = atomic_fetch_add(&s->window_bytes, n) + n <= most ? bulk_map(n) : NULL;
        if (!window)
                atomic_fetch_sub(&s->window_bytes, n);
        return window;
}

char *store_window_take(struct store *s, size_t n)
{
        unsigned k = window_class(n);
        char *window = NULL;
        for (unsigned i = 0; i < WINDOWS_SPARE && !window; i++)
                window = atomic_exchange(&s->spare_windows[k][i], NULL);
        if (!window)
                window = map_window(s, STORE_WINDOW_MAX >> k);
        if (window)
                return window;
        store__windows_release(s); /* spare ones of other sizes may be in the way */
        return map_window(s, STORE_WINDOW_MAX >> k);
}

void store_window_give(struct store *s, char *window, size_t n)
{
        unsigned k = window_class(n);
        for (unsigned i = 0; i < WINDOWS_SPARE && window; i++)
                window = atomic_exchange(&s->spare_windows[k][i], window);
        unmap_window(s, window, k);
}

void store_drop_cache(struct store *s)
{
        cache_drop_all(s->cache);
}
