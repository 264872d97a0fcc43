/* store/disks/pulses.c: how far each disk was when the others last heard of it, so that a copy is
 * known to be old although it was taken while the store ran.
 *
 * While objects change, each disk counts on every second, on stable storage, and notes how far
 * the others are: a row of RECORDS_META for each, "pulse/" and the id. So no disk knows a
 * larger number of another one than that one itself has. What changed within the last second
 * before a crash is not seen by this. */
#include "store/commit/commit.h"
#include "store/disks/pulses.h"
#include "store/engine.h"
#include "store/only_copy.h"

#include <stdio.h>

#define KEY_MAX 48

static struct str key_of(const struct mountpath *mp, char buf[static KEY_MAX])
{
        return (struct str){ buf, (size_t)snprintf(buf, KEY_MAX, "pulse/%s", mp->id) };
}

/* What one disk knows of another one, or itself; 0: nothing. */
static struct err *known(struct mountpath *by, const struct mountpath *of, uint64_t *ret)
{
        AUTO_RECORDS_VALUE struct records_value v = { STR_NONE, NULL };
        char buf[KEY_MAX];
        struct err *e = records_get(by->records, RECORDS_META, key_of(of, buf), &v);

        *ret = 0;
        if (err_code(e) == ERR_NOT_FOUND)
                return NULL;
        TRY(e);
        struct buf_reader r = buf_reader_of(v.data);
        *ret = buf_get_u64(&r);
        return NULL;
}

struct err *pulses__check(struct store *s, struct mountpath *mp)
{
        uint64_t own, most = 0;

        TRY(known(mp, mp, &own));
        for (unsigned i = 0; i < atomic_load(&s->nmp); i++) {
                uint64_t n = 0;
                if (s->mp[i] != mp && atomic_load(&s->mp[i]->open))
                        TRY(known(s->mp[i], mp, &n));
                most = MAX(most, n);
        }
        atomic_store(&mp->pulse, MAX(own, most));
        if (own == 0 || own >= most)
                return NULL;
        return err_new(ERR_CONFLICT,
                       "%s is an older copy of its disk, taken while it was in use: deleted objects would come "
                       "back. The current disk " MAY_HAVE_ONLY_COPY ": mount it, or declare it lost with "
                       "`orlop mountpath attach --anew %s`", mp->path, mp->path);
}

static struct err *beat(struct mountpath *mp, bool counts)
{
        struct store *s = mp->store;
        struct commit_row rows[STORE_MOUNTPATHS_MAX];
        char keys[STORE_MOUNTPATHS_MAX][KEY_MAX];
        uint64_t numbers[STORE_MOUNTPATHS_MAX], own = atomic_load(&mp->pulse) + counts;
        unsigned n = 0;

        for (unsigned i = 0; i < atomic_load(&s->nmp); i++) {
                struct mountpath *of = s->mp[i];
                if (!atomic_load(&of->open))
                        continue;
                numbers[n] = of == mp ? own : atomic_load(&of->pulse);
                rows[n] = (struct commit_row){ RECORDS_META, key_of(of, keys[n]),
                                               { (const char *)&numbers[n], sizeof(numbers[n]) }, false };
                n++;
        }
        TRY(store__commit_rows(mp, rows, n, false));
        atomic_store(&mp->pulse, own);
        return NULL;
}

/* What another disk knows of disks that are away: they may come back when that one is gone, too. */
static struct err *inherit(struct mountpath *mp, struct mountpath *from)
{
        struct records_iter *it;
        struct err *e = NULL;

        TRY(records_iter_new(from->records, RECORDS_META, STR("pulse/"), STR("pulse0"), false, &it));
        for (records_iter_seek(it, STR("pulse/")); !e && records_iter_valid(it); records_iter_next(it)) {
                AUTO_RECORDS_VALUE struct records_value v = { STR_NONE, NULL };
                const struct commit_row row = { RECORDS_META, records_iter_key(it),
                                                records_iter_value(it), false };
                e = records_get(mp->records, RECORDS_META, row.key, &v);
                if (err_code(e) != ERR_NOT_FOUND)
                        continue;
                err_free(e);
                e = store__commit_rows(mp, &row, 1, false);
        }
        e = err_first(e, records_iter_error(it));
        records_iter_free(it);
        return e;
}

struct err *pulses__begin(struct mountpath *mp)
{
        struct store *s = mp->store;
        uint64_t own;

        TRY(known(mp, mp, &own));
        if (own > 0 || atomic_load(&s->nmp) < 2)
                return NULL;
        TRY(beat(mp, true));
        for (unsigned i = 0; i < atomic_load(&s->nmp); i++)
                if (s->mp[i] != mp && atomic_load(&s->mp[i]->open))
                        TRY(inherit(mp, s->mp[i]));
        return NULL;
}

static bool takes_writes(const struct mountpath *mp)
{
        return atomic_load(&mp->open) && atomic_load(&mp->state) == MOUNTPATH_ACTIVE &&
               !atomic_load(&mp->hangs_ns);
}

void pulses__tick(struct mountpath *mp)
{
        uint64_t commits = atomic_load(&mp->store->stat_commits);

        if (commits == mp->pulse_commits || atomic_load(&mp->store->nmp) < 2 || !takes_writes(mp))
                return;
        mp->pulse_commits = commits;
        err_free(beat(mp, true)); /* told by those who write in earnest */
}

void pulses__end(struct store *s)
{
        for (int counts = 1; counts >= 0; counts--)
                for (unsigned i = 0; i < atomic_load(&s->nmp) && s->nmp > 1; i++)
                        if (takes_writes(s->mp[i]))
                                err_free(beat(s->mp[i], counts));
}
