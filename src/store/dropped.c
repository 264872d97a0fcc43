/* store/dropped.c: lists of buckets: those that were dropped, which nobody reads or writes any
 * more, and those of which other nodes have enough. */
#include "store/atime.h"
#include "store/engine.h"
#include "store/faults.h"
#include "store/names.h"
#include "store/slices.h"

static int by_id(const void *a, const void *b)
{
        uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;
        return (x > y) - (x < y);
}

struct err *store_set_replicated(struct store *s, const uint64_t *bids, unsigned n)
{
        uint64_t *mine = calloc(n + 1, sizeof *mine);
        if (!mine)
                return err_static(ERR_NO_MEMORY);
        if (n)
                memcpy(mine, bids, n * sizeof *mine);
        qsort(mine, n, sizeof *mine, by_id);
        mutex_lock(&s->drop_lock);
        uint64_t *old = s->replicated;
        s->replicated = mine;
        atomic_store(&s->nreplicated, n);
        mutex_unlock(&s->drop_lock);
        free(old);
        return NULL;
}

/* Adds a bucket to a sorted list, or removes it. */
static struct err *set_listed(struct store *s, uint64_t **list, _Atomic unsigned *count, uint64_t bid, bool listed)
{
        LOCK_SCOPE(&s->drop_lock);
        unsigned n = atomic_load(count), at = 0;
        for (unsigned end = n; at < end;) {
                unsigned mid = at + (end - at) / 2;
                if ((*list)[mid] < bid)
                        at = mid + 1;
                else
                        end = mid;
        }
        if ((at < n && (*list)[at] == bid) == listed)
                return NULL;
        if (listed) {
                uint64_t *more = realloc(*list, ((size_t)n + 1) * sizeof *more);
                if (!more)
                        return err_static(ERR_NO_MEMORY);
                *list = more;
                memmove(more + at + 1, more + at, (n - at) * sizeof bid);
                more[at] = bid;
        } else {
                memmove(*list + at, *list + at + 1, (n - at - 1) * sizeof bid);
        }
        atomic_store(count, listed ? n + 1 : n - 1);
        return NULL;
}

struct err *store_bucket_replicated(struct store *s, uint64_t bid, bool replicated)
{
        return set_listed(s, &s->replicated, &s->nreplicated, bid, replicated);
}

struct err *store_bucket_verifies(struct store *s, uint64_t bid, bool verifies)
{
        return set_listed(s, &s->verifying, &s->nverifying, bid, verifies);
}

struct err *store_bucket_refetches(struct store *s, uint64_t bid, bool refetches)
{
        return set_listed(s, &s->refetching, &s->nrefetching, bid, refetches);
}

struct err *store_bucket_evicts(struct store *s, uint64_t bid, bool evicts)
{
        return set_listed(s, &s->evicting, &s->nevicting, bid, evicts);
}

static bool is_listed(struct store *s, uint64_t *const *list, _Atomic unsigned *count, uint64_t bid)
{
        if (!atomic_load(count))
                return false;
        LOCK_SCOPE(&s->drop_lock);
        return bsearch(&bid, *list, atomic_load(count), sizeof bid, by_id) != NULL;
}

struct err *store__note_dropped(struct store *s, uint64_t bid)
{
        uint64_t bit;
        _Atomic uint64_t *word = store__dropped_bit(s, bid, &bit);
        TRY(set_listed(s, &s->dropped, &s->ndropped, bid, true));
        atomic_fetch_or(word, bit);
        return NULL;
}

bool store__dropped(struct store *s, uint64_t bid)
{
        uint64_t bit;
        _Atomic uint64_t *word = store__dropped_bit(s, bid, &bit);
        return (atomic_load(word) & bit) && is_listed(s, &s->dropped, &s->ndropped, bid);
}

bool store__verifies(struct store *s, uint64_t bid)
{
        return is_listed(s, &s->verifying, &s->nverifying, bid);
}

bool store__refetches(struct store *s, uint64_t bid)
{
        return is_listed(s, &s->refetching, &s->nrefetching, bid);
}

bool store__evicts(struct store *s, uint64_t bid)
{
        return is_listed(s, &s->evicting, &s->nevicting, bid);
}

bool store__is_replicated(struct store *s, uint64_t bid)
{
        return is_listed(s, &s->replicated, &s->nreplicated, bid);
}

bool store__is_elsewhere(struct store *s, uint64_t bid)
{
        return (bid & BID_SLICES) || store__is_replicated(s, bid);
}

uint64_t store_losses(const struct store *s)
{
        uint64_t losses = atomic_load(&s->losses);
        return losses == atomic_load(&s->whole) ? 0 : losses;
}

void store_losses_whole(struct store *s, uint64_t losses)
{
        atomic_store(&s->whole, losses);
}

bool store_away(struct store *s, char ret_path[static STORE_PATH_MAX])
{
        struct mp_set *set = store__set_enter(s);
        const struct mountpath *away = set->unopened;
        if (away)
                str_copy(ret_path, STORE_PATH_MAX, str_of(away->path));
        store__set_leave(set);
        return away != NULL;
}

bool store_has_absent(struct store *s)
{
        struct mp_set *set = store__set_enter(s);
        bool absent = set->tombstones;
        store__set_leave(set);
        return absent;
}

void store_set_needs_away(struct store *s, bool needed)
{
        atomic_store(&s->needs_away, needed);
}

struct store_lack store_lacks(const struct store *s)
{
        struct store_lack lack = { atomic_load(&s->losses), atomic_load(&s->may_return), atomic_load(&s->losses_ns) };
        if (lack.losses == 0 && lack.may_return && atomic_load(&s->needs_away))
                lack.losses = 1;
        return lack;
}
