/* store/disks/trust.c: see trust.h. set_memory.c reads and writes the rows. */
#include "store/disks/trust.h"

#include "os/random.h"
#include "store/commit/commit.h"
#include "store/disks/mountpath.h"
#include "store/engine.h"

bool store_crashed(const struct store *s)
{
        return s->crashed;
}

struct err *store_note_stop(struct store *s)
{
        const struct commit_row row = { RECORDS_META, STR("running"), STR_NONE, true };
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

struct err *store_doubt(struct store *s)
{
        struct peers p;
        LOCK_SCOPE(&s->lock);
        TRY(peers__load(s, &p));
        p.doubt = random_u64() | 1;
        store__set_withdraw(s);
        return peers__publish(s, &p);
}
