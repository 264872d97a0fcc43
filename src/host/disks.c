/* host/disks.c: see disks.h.
 *
 * The limits follow the free space, so a hash cannot say where a segment is. A read therefore asks
 * each disk's index, and the hash only places new segments. */
#include "host/disks.h"

#include "base/hash.h"
#include "meta/placement.h"
#include "os/clock.h"

#include <stdlib.h>

#define DISKS_MAX 256u
#define OPEN_NS (3 * NS_PER_SEC) /* the start does not wait longer for a disk that hangs */

/* Immutable after the start, except for `limit`. */
struct host_disks {
        uint64_t wanted;   /* 0: half of the space */
        struct mutex lock; /* orders the changes of the limits */
        _Atomic uint64_t limit;
        unsigned n;
        struct host_disk *disk[DISKS_MAX];
        uint64_t seed[DISKS_MAX];
};

/* ---- limits ---- */

/* What one directory could use. The directories of a file system get equal parts. */
static uint64_t room_of(const struct host_disks *all, const struct host_space *spaces, unsigned i)
{
        const struct host_space *newest = &spaces[i];
        uint64_t own = spaces[i].own, sharers = 1;
        if (spaces[i].measured_ns == 0)
                return 0;
        for (unsigned k = 0; k < all->n; k++) {
                if (k == i || spaces[k].measured_ns == 0 || !fs_same(&spaces[k].fs, &spaces[i].fs))
                        continue;
                own += spaces[k].own;
                sharers++;
                newest = spaces[k].measured_ns > newest->measured_ns ? &spaces[k] : newest;
        }
        uint64_t space = own + newest->fs.avail;
        uint64_t room = space - MIN(space, host_reserve_of(&newest->fs));
        return (all->wanted > 0 ? room : MIN(room, space / 2)) / sharers;
}

static void set_limits(void *disks)
{
        struct host_disks *all = disks;
        AUTO_FREE struct host_space *spaces = calloc(all->n, sizeof(*spaces));
        uint64_t room = 0;
        if (spaces == NULL) /* the next measurement tries again */
                return;
        LOCK_SCOPE(&all->lock);
        for (unsigned i = 0; i < all->n; i++)
                spaces[i] = host__disk_space(all->disk[i]);
        for (unsigned i = 0; i < all->n; i++)
                room += room_of(all, spaces, i);
        uint64_t limit = all->wanted > 0 ? MIN(all->wanted, room) : room;
        for (unsigned i = 0; i < all->n; i++) {
                double part = room > 0 ? (double)room_of(all, spaces, i) / (double)room : 0;
                host__disk_set_limit(all->disk[i], (uint64_t)(part * (double)limit), limit);
        }
        all->limit = limit;
}

uint64_t host__disks_limit(const struct host_disks *all)
{
        return all->limit;
}

/* ---- segments ---- */

struct host_disk *host__disks_find(struct host_disks *all, const struct host_span *s)
{
        for (unsigned i = 0; i < all->n; i++)
                if (all->n == 1 || host__disk_has_file(all->disk[i], s))
                        return all->disk[i];
        return NULL;
}

struct host_disk *host__disks_choose(struct host_disks *all, const struct host_span *s)
{
        struct host_disk *found = host__disks_find(all, s), *best[DISKS_MAX];
        enum host_fitness most = HOST_UNFIT;
        uint64_t seeds[DISKS_MAX], unit = all->limit / PLACEMENT_WEIGHT_MAX + 1;
        uint32_t weights[DISKS_MAX];
        unsigned n = 0;
        for (unsigned i = 0; found == NULL && i < all->n; i++) {
                uint64_t limit;
                enum host_fitness fitness = host__disk_fitness(all->disk[i], s, &limit);
                if (fitness == HOST_UNFIT || fitness < most)
                        continue;
                n = fitness > most ? 0 : n;
                most = fitness;
                best[n] = all->disk[i];
                seeds[n] = all->seed[i];
                weights[n++] = (uint32_t)MIN(limit / unit + 1, (uint64_t)PLACEMENT_WEIGHT_MAX);
        }
        /* Segments that are still filling can overflow a nearly full disk, which then evicts. So the largest such
         * disk fills first, as it would alone, and a further disk only adds to that. */
        for (; most == HOST_NEARLY_FULL && n > 1; n--) {
                if (weights[n - 1] > weights[0]) {
                        best[0] = best[n - 1];
                        weights[0] = weights[n - 1];
                }
        }
        return n > 0 ? best[placement_choose(seeds, weights, n, s->key.low)] : found;
}

void host__disks_prefetch(struct host_disks *all, const struct host_span *s, bool with_data)
{
        for (unsigned i = 0; i < all->n; i++)
                host__disk_prefetch(all->disk[i], s, with_data);
}

bool host__disks_drop(struct host_disks *all, struct host_key key, uint64_t size)
{
        bool is_taken = true;
        for (unsigned i = 0; i < all->n; i++)
                is_taken &= host__disk_drop(all->disk[i], key, size);
        return is_taken;
}

void host__disks_expect(struct host_disks *all, struct host_key segment)
{
        for (unsigned i = 0; i < all->n; i++)
                host__disk_expect(all->disk[i], segment);
}

/* ---- life ---- */

struct err *host__disks_open(const struct host_cache_options *o, struct host_holds *holds,
                             struct host_disks **ret)
{
        ASSERT(o->dir_count <= DISKS_MAX);
        struct host_disks *all = *ret = calloc(1, sizeof(*all));
        if (all == NULL)
                return err_static(ERR_NO_MEMORY);
        all->wanted = o->disk_bytes;
        mutex_init(&all->lock, "host.disks", RANK_OS);
        for (; all->n < o->dir_count; all->n++) {
                const struct host_disk_options how = { .dir = o->dirs[all->n],
                                                       .backlog = o->memory / 4 / o->dir_count,
                                                       .disks = o->dir_count,
                                                       .holds = holds,
                                                       .measured = set_limits,
                                                       .arg = all };
                all->seed[all->n] = hash_xxh3(how.dir, strlen(how.dir));
                TRY(host__disk_new(&how, &all->disk[all->n]));
        }
        for (unsigned i = 0; i < all->n; i++)
                TRY(host__disk_start(all->disk[i]));
        int64_t deadline = clock_mono_ns() + OPEN_NS;
        for (unsigned i = 0; i < all->n; i++)
                TRY(host__disk_await(all->disk[i], deadline));
        return NULL;
}

bool host__disks_close(struct host_disks *all)
{
        bool stopped = true;
        if (all == NULL)
                return true;
        for (unsigned i = 0; i < all->n; i++)
                stopped &= host__disk_stop(all->disk[i]);
        if (!stopped)
                return false;
        for (unsigned i = 0; i < all->n; i++)
                host__disk_free(all->disk[i]);
        mutex_fini(&all->lock);
        free(all);
        return true;
}

struct host_disk_stats host__disks_stats(struct host_disks *all)
{
        struct host_disk_stats sum = { .bytes = 0 };
        for (unsigned i = 0; i < all->n; i++)
                host__disk_add_stats(all->disk[i], &sum);
        return sum;
}
