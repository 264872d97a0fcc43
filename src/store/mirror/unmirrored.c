/* store/mirror/unmirrored.c: see store/unmirrored.h. docs/format/record.md describes the row. */
#include "store/unmirrored.h"

#include "store/commit/commit.h"
#include "store/disks/reads.h"
#include "store/mirror/table.h"

#define ROW STR("unmirrored")

/* Leaves `row` empty if there is nothing to note. While objects move between the disks, their number is not exact. */
static void describe(struct store *s, const struct mp_set *set, struct buf *row)
{
        for (unsigned i = 0; i < s->mirror->nrows && !set->mixed; i++) {
                const struct mirror_row *m = &s->mirror->rows[i];
                struct store_held held;
                if (m->least >= m->want)
                        continue;
                if (row->n == 0)
                        buf_add_u64(row, store_clock_now(s));
                store_held(s, m->bid, &held);
                if (held.known) {
                        buf_add_u64(row, m->bid);
                        buf_add_u64(row, held.objects);
                }
        }
}

static struct err *save(struct mountpath *mp, struct str value)
{
        AUTO_RECORDS_VALUE struct records_value old = { STR_NONE, NULL };
        AUTO_ERR struct err *absent = disk_get(mp, RECORDS_META, ROW, &old);
        if (absent != NULL ? value.n == 0 : str_eq(old.data, value))
                return NULL;
        return store__commit_rows(
                mp, &(struct commit_row){ RECORDS_META, ROW, value, value.n == 0 }, 1, true);
}

struct err *store_note_unmirrored(struct store *s)
{
        AUTO_BUF struct buf row = BUF_INIT;
        struct mp_set *set = store__set_enter(s);
        bool is_needless = set->unopened != NULL || s->mirror->nrows == 0;
        if (!is_needless)
                describe(s, set, &row);
        store__set_leave(set);
        struct err *e = buf_err(&row);
        for (unsigned i = 0; i < atomic_load(&s->nmp) && !is_needless && e == NULL; i++)
                if (mountpath_enter(s->mp[i])) {
                        e = atomic_load(&s->mp[i]->state) == MOUNTPATH_ACTIVE
                                    ? save(s->mp[i], buf_str(&row))
                                    : NULL;
                        mountpath_leave(s->mp[i]);
                }
        return e;
}

static bool find(struct mountpath *mp, uint64_t bid, struct store_noted *ret)
{
        AUTO_RECORDS_VALUE struct records_value v = { STR_NONE, NULL };
        AUTO_ERR struct err *absent = disk_get(mp, RECORDS_META, ROW, &v);
        struct buf_reader r = buf_reader_of(v.data);
        ret->hlc = buf_get_u64(&r);
        for (size_t i = 0; absent == NULL && i < v.data.n / 16; i++) {
                uint64_t id = buf_get_u64(&r);
                ret->objects = buf_get_u64(&r);
                if (id == bid)
                        return v.data.n % 16 == 8;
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
