/* store/disks/trust.c: see trust.h. set_memory.c reads and writes the rows. */
#include "store/disks/trust.h"

#include "os/clock.h"
#include "os/random.h"
#include "store/commit/commit.h"
#include "store/disks/mountpath.h"
#include "store/engine.h"

bool store_crashed(const struct store *s)
{
        return s->crashed;
}

static struct err *write_on_working_disks(struct store *s, struct commit_row row)
{
        for (unsigned i = 0; i < atomic_load(&s->nmp); i++) {
                struct mountpath *mp = s->mp[i];
                if (!mountpath_enter(mp))
                        continue;
                bool works =
                        atomic_load(&mp->state) == MOUNTPATH_ACTIVE && !atomic_load(&mp->hangs_ns);
                struct err *e = works ? store__commit_rows(mp, &row, 1, false) : NULL;
                mountpath_leave(mp);
                TRY(e);
        }
        return NULL;
}

struct err *store_note_stop(struct store *s)
{
        const struct commit_row row = { RECORDS_META, STR("running"), STR_NONE, true };
        return write_on_working_disks(s, row);
}

struct err *store_set_baseline(struct store *s, uint64_t epoch)
{
        const struct commit_row row = {
                RECORDS_META, STR("baseline"), { (char *)&epoch, sizeof(epoch) }, epoch == 0
        };
        return write_on_working_disks(s, row);
}

static uint64_t baseline_of(struct mountpath *mp)
{
        AUTO_RECORDS_VALUE struct records_value v = { STR_NONE, NULL };
        AUTO_ERR struct err *e = records_get(mp->records, RECORDS_META, STR("baseline"), &v);
        uint64_t epoch = 0;
        if (!e && v.data.n == sizeof(epoch))
                memcpy(&epoch, v.data.p, sizeof(epoch));
        return epoch;
}

uint64_t store_baseline(struct store *s)
{
        uint64_t least = UINT64_MAX, most = 0;
        for (unsigned i = 0; i < atomic_load(&s->nmp); i++) {
                if (!mountpath_enter(s->mp[i]))
                        continue;
                uint64_t epoch = baseline_of(s->mp[i]);
                mountpath_leave(s->mp[i]);
                least = MIN(least, epoch);
                most = MAX(most, epoch);
        }
        return least == most ? most : 0;
}

/* The caller's proof of a lost write does not recur, so this waits until a hung disk responds or is
 * taken out. It pauses without the lock, which taking the disk out requires. */
struct err *store_doubt(struct store *s)
{
        for (;; clock_sleep_ns(NS_PER_SEC)) {
                struct peers p;
                LOCK_SCOPE(&s->lock);
                TRY(peers__load(s, &p));
                p.doubt = random_u64() | 1;
                AUTO_ERR struct err *hung = store__set_withdraw(s);
                if (hung == NULL)
                        return peers__publish(s, &p);
        }
}
