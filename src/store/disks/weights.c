/* store/disks/weights.c: see store/weights.h. set_memory.c reads and writes the rows. */
#include "store/weights.h"

#include "base/hash.h"
#include "store/disks/mountpath.h"
#include "store/engine.h"

static struct err *usage_of(const char *path, struct fs_usage *ret)
{
        AUTO_FD int fd = -1;
        TRY(file_open(AT_FDCWD, path, O_RDONLY | O_DIRECTORY, 0, &fd));
        return fs_usage(fd, ret);
}

uint64_t store_size_of(const char *const *paths, unsigned n)
{
        struct fs_usage seen[STORE_MOUNTPATHS_MAX];
        unsigned count = 0;
        uint64_t size = 0;
        for (unsigned i = 0; i < n && count < ARRAY_LEN(seen); i++) {
                AUTO_ERR struct err *e = usage_of(paths[i], &seen[count]);
                bool counts = e == NULL;
                for (unsigned k = 0; counts && k < count; k++)
                        counts = !fs_same(&seen[k], &seen[count]);
                if (counts)
                        size += seen[count++].total;
        }
        return size;
}

uint64_t store_working_size(struct store *s, uint64_t *ret_digest)
{
        const char *paths[STORE_MOUNTPATHS_MAX] = { NULL };
        unsigned n = 0;
        *ret_digest = 0;
        for (unsigned i = 0; i < atomic_load(&s->nmp); i++) {
                if (atomic_load(&s->mp[i]->state) == MOUNTPATH_DISABLED)
                        continue;
                if (atomic_load(&s->mp[i]->hangs_ns) != 0)
                        return 0;
                paths[n++] = s->mp[i]->path;
                *ret_digest = hash_mix(*ret_digest + i + 1);
        }
        return store_size_of(paths, n);
}

static struct err *measure(struct mountpath *mp)
{
        struct fs_usage fs;
        if (atomic_load(&mp->state) != MOUNTPATH_ACTIVE || atomic_load(&mp->hangs_ns) != 0)
                return err_new(ERR_CONFLICT, "%s accepts no writes: repair or detach it first",
                               mp->path);
        TRY(fs_usage(mp->orlop_fd, &fs));
        mp->size = fs.total;
        return NULL;
}

struct err *store_weigh_disks(struct store *s, uint64_t *ret_size, bool *ret_moves)
{
        const char *paths[STORE_MOUNTPATHS_MAX] = { NULL };
        struct peers p;
        LOCK_SCOPE(&s->lock);
        const struct mp_set *set = atomic_load(&s->set);
        if (set->unopened != NULL)
                return err_new(ERR_CONFLICT, "%s is missing: bring it back or detach it first",
                               set->unopened->path);
        for (unsigned i = 0; i < set->n; i++) {
                TRY(measure(set->mp[i]));
                paths[i] = set->mp[i]->path;
        }
        TRY(peers__load(s, &p));
        memset(p.sizes, 0, sizeof(p.sizes));
        (void)peers__weigh(s, &p);
        p.mixed |= !peers__places_like(&p, set);
        TRY(store__set_withdraw(s));
        TRY(peers__publish(s, &p));
        *ret_size = store_size_of(paths, set->n);
        *ret_moves = p.mixed;
        return NULL;
}
