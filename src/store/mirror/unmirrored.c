/* store/mirror/unmirrored.c: see store/unmirrored.h. docs/format/record.md describes the row. */
#include "store/unmirrored.h"

#include "store/commit/commit.h"
#include "store/disks/reads.h"
#include "store/mirror/table.h"

#define ROW STR("unmirrored")
#define ENTRY_SIZE 24u

struct entry {
        uint64_t bid;
        struct store_noted noted;
};

static void add_entry(struct buf *row, struct entry x)
{
        buf_add_u64(row, x.bid);
        buf_add_u64(row, x.noted.hlc);
        buf_add_u64(row, x.noted.objects);
}

static struct entry entry_at(struct str row, size_t i)
{
        struct buf_reader r = buf_reader_of(str_skip(row, i * ENTRY_SIZE));
        struct entry x = { .bid = buf_get_u64(&r) };
        x.noted.hlc = buf_get_u64(&r);
        x.noted.objects = buf_get_u64(&r);
        return x;
}

/* The clock advances also on an idle node. An earlier time is as good while no object has changed, and saves the writes. */
static uint64_t time_of_count(struct store *s, const struct mp_set *set)
{
        struct mirror *m = s->mirror;
        LOCK_SCOPE(&m->lock);
        uint64_t commits = atomic_load(&s->stat_commits);
        if (m->noted.set != set || m->noted.commits != commits) {
                m->noted.set = set;
                m->noted.commits = commits;
                m->noted.hlc = store_clock_now(s);
        }
        return m->noted.hlc;
}

/* The buckets that can be counted now, by ID. While objects move between the disks, their number is not exact. */
static void describe(struct store *s, const struct mp_set *set, struct buf *row)
{
        uint64_t hlc = time_of_count(s, set);
        for (unsigned i = 0; i < s->mirror->nrows && !set->mixed; i++) {
                const struct mirror_row *m = &s->mirror->rows[i];
                struct store_held held;
                if (m->want <= 1 || m->least <= set->nunopened || store__dropped(s, m->bid))
                        continue;
                store_held(s, m->bid, &held);
                if (held.known)
                        add_entry(row, (struct entry){ m->bid, { hlc, held.objects } });
        }
}

/* Both lists are sorted. An entry of `fresh` replaces the old one of its bucket. */
static void merge(struct str old, struct str fresh, struct buf *row)
{
        size_t i = 0, nold = old.n % ENTRY_SIZE == 0 ? old.n / ENTRY_SIZE : 0;
        for (size_t k = 0; k < fresh.n / ENTRY_SIZE; k++) {
                struct entry x = entry_at(fresh, k);
                for (; i < nold && entry_at(old, i).bid <= x.bid; i++)
                        if (entry_at(old, i).bid != x.bid)
                                add_entry(row, entry_at(old, i));
                add_entry(row, x);
        }
        for (; i < nold; i++)
                add_entry(row, entry_at(old, i));
}

static struct err *save(struct mountpath *mp, struct str fresh, bool retains)
{
        AUTO_RECORDS_VALUE struct records_value old = { STR_NONE, NULL };
        AUTO_BUF struct buf row = BUF_INIT;
        AUTO_ERR struct err *absent = disk_get(mp, RECORDS_META, ROW, &old);
        merge(retains ? old.data : STR_NONE, fresh, &row);
        TRY(buf_err(&row));
        if (absent != NULL ? row.n == 0 : str_eq(old.data, buf_str(&row)))
                return NULL;
        return store__commit_rows(
                mp, &(struct commit_row){ RECORDS_META, ROW, buf_str(&row), row.n == 0 }, 1, true);
}

struct err *store_note_unmirrored(struct store *s)
{
        AUTO_BUF struct buf row = BUF_INIT;
        struct mp_set *set = store__set_enter(s);
        bool retains = set->unopened != NULL;
        bool is_needless = s->mirror->nrows == 0;
        describe(s, set, &row);
        store__set_leave(set);
        struct err *e = buf_err(&row);
        for (unsigned i = 0; i < atomic_load(&s->nmp) && !is_needless && e == NULL; i++)
                if (mountpath_enter(s->mp[i])) {
                        bool works = atomic_load(&s->mp[i]->state) == MOUNTPATH_ACTIVE &&
                                     atomic_load(&s->mp[i]->hangs_ns) == 0;
                        e = works ? save(s->mp[i], buf_str(&row), retains) : NULL;
                        mountpath_leave(s->mp[i]);
                }
        return e;
}

static bool find(struct mountpath *mp, uint64_t bid, struct store_noted *ret)
{
        AUTO_RECORDS_VALUE struct records_value v = { STR_NONE, NULL };
        AUTO_ERR struct err *absent = disk_get(mp, RECORDS_META, ROW, &v);
        if (absent != NULL || v.data.n % ENTRY_SIZE != 0)
                return false;
        for (size_t i = 0; i < v.data.n / ENTRY_SIZE; i++)
                if (entry_at(v.data, i).bid == bid) {
                        *ret = entry_at(v.data, i).noted;
                        return true;
                }
        return false;
}

bool store_noted_objects(struct store *s, uint64_t bid, struct store_noted *ret)
{
        struct store_noted one;
        bool found = false;
        for (unsigned i = 0; i < atomic_load(&s->nmp); i++) {
                if (!mountpath_enter(s->mp[i]))
                        continue;
                if (find(s->mp[i], bid, &one) && (!found || one.hlc > ret->hlc)) {
                        *ret = one;
                        found = true;
                }
                mountpath_leave(s->mp[i]);
        }
        return found;
}
