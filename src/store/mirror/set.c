/* store/mirror/set.c: how many copies a bucket has, where those of a key lie, and the locks of keys that have some.
 *
 * The table in memory is read without a lock by those who stand in the set, and replaced while nobody does. */
#include "meta/placement.h"
#include "store/engine.h"
#include "store/find.h"
#include "store/mirror/table.h"

struct err *mirror__new(struct store *s, struct mirror **ret)
{
        struct mirror *m = calloc(1, sizeof *m);
        (void)s;
        if (!m)
                return err_static(ERR_NO_MEMORY);
        mutex_init(&m->lock, "locks of mirrored keys", RANK_STORE_CACHE);
        cond_init(&m->freed);
        *ret = m;
        return NULL;
}

void mirror__free(struct mirror *m)
{
        if (!m)
                return;
        cond_fini(&m->freed);
        mutex_fini(&m->lock);
        free(m->rows);
        free(m);
}

/* ---- numbers ---- */

/* The first row whose bucket is not before this one. */
static unsigned row_at(const struct mirror *m, uint64_t bid)
{
        unsigned lo = 0, hi = m->nrows;
        while (lo < hi) {
                unsigned mid = lo + (hi - lo) / 2;
                if (m->rows[mid].bid < bid)
                        lo = mid + 1;
                else
                        hi = mid;
        }
        return lo;
}

const struct mirror_row *mirror__row(const struct mirror *m, uint64_t bid)
{
        unsigned i = m->nrows ? row_at(m, bid) : 0;
        return i < m->nrows && m->rows[i].bid == bid ? &m->rows[i] : NULL;
}

struct mirror_number mirror__number(const struct mp_set *set, uint64_t bid)
{
        const struct mirror_row *row = mirror__row(set->mp[0]->store->mirror, bid);
        return row ? (struct mirror_number){ row->want, row->most } : (struct mirror_number){ 1, 1 };
}

bool store__knows_all(const struct mp_set *set, uint64_t bid)
{
        if (!set->unopened)
                return true;
        const struct mirror_row *row = mirror__row(set->mp[0]->store->mirror, bid);
        return (row && row->least > set->nunopened) || store__is_elsewhere(set->mp[0]->store, bid);
}

/* Puts a row into a table of its own; nobody stands in a set, or the caller replaces m->rows then. */
static struct err *with_row(const struct mirror *m, struct mirror_row row, struct mirror_row **ret, unsigned *ret_n)
{
        unsigned at = row_at(m, row.bid), tail = m->nrows - at;
        bool there = at < m->nrows && m->rows[at].bid == row.bid;
        struct mirror_row *rows = calloc(m->nrows + 1, sizeof *rows);
        if (!rows)
                return err_static(ERR_NO_MEMORY);
        if (at)
                memcpy(rows, m->rows, at * sizeof *rows);
        rows[at] = row;
        if (tail > there)
                memcpy(rows + at + 1, m->rows + at + there, (tail - there) * sizeof *rows);
        *ret = rows;
        *ret_n = m->nrows + !there;
        return NULL;
}

struct err *mirror__set_row(struct mirror *m, struct mirror_row row)
{
        struct mirror_row *rows;
        unsigned n;
        TRY(with_row(m, row, &rows, &n));
        free(m->rows);
        m->rows = rows;
        m->nrows = n;
        return NULL;
}

/* ---- places ---- */

unsigned mirror__places(const struct mp_set *set, uint64_t digest, unsigned n, struct mountpath *ret[static MIRROR_MAX])
{
        unsigned at[MIRROR_MAX];
        unsigned have = placement_spread(set->digests, set->weights, NULL, set->n, digest, MIN(n, MIRROR_MAX), at);
        for (unsigned i = 0; i < have; i++)
                ret[i] = set->mp[at[i]];
        return have;
}

/* ---- locks ---- */

bool mirror__trylock(struct store *s, uint64_t digest)
{
        return !atomic_exchange(&s->mirror->busy[digest % LOCKS], 1);
}

void mirror__lock(struct store *s, uint64_t digest)
{
        struct mirror *m = s->mirror;
        if (mirror__trylock(s, digest))
                return;
        LOCK_SCOPE(&m->lock);
        atomic_fetch_add(&m->waiters, 1);
        while (!mirror__trylock(s, digest))
                cond_wait(&m->freed, &m->lock);
        atomic_fetch_sub(&m->waiters, 1);
}

void mirror__unlock(struct store *s, uint64_t digest)
{
        struct mirror *m = s->mirror;
        atomic_store(&m->busy[digest % LOCKS], 0);
        if (!atomic_load(&m->waiters)) /* who comes now finds it free: both are sequentially consistent */
                return;
        LOCK_SCOPE(&m->lock);
        cond_broadcast(&m->freed);
}
