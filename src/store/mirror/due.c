/* store/mirror/due.c: the mark that a resilver is due (store/resilver.h). peers__save() writes the
 * mark together with the set of disks. */
#include "store/mirror/due.h"

#include "store/commit/commit.h"
#include "store/resilver.h"

void resilver__mark(struct store *s)
{
        atomic_store(&s->resilver_due, ++s->resilver_requests);
}

uint64_t store_resilver_due(struct store *s)
{
        return atomic_load(&s->resilver_due);
}

bool store_is_mixed(struct store *s)
{
        struct mp_set *set = store__set_enter(s);
        bool mixed = set->mixed;
        store__set_leave(set);
        return mixed;
}

static struct err *save_locked(struct store *s)
{
        const struct commit_row row = { RECORDS_META, STR(RESILVER_DUE_ROW), STR(""),
                                        store_resilver_due(s) == 0 };
        for (unsigned i = 0; i < s->nmp; i++)
                if (atomic_load(&s->mp[i]->open) &&
                    atomic_load(&s->mp[i]->state) == MOUNTPATH_ACTIVE)
                        TRY(store__commit_rows(s->mp[i], &row, 1, false));
        return NULL;
}

struct err *store_resilver_request(struct store *s)
{
        LOCK_SCOPE(&s->lock);
        bool saved = store_resilver_due(s) != 0;
        resilver__mark(s);
        return saved ? NULL : save_locked(s);
}

struct err *store_resilver_dismiss(struct store *s, uint64_t request)
{
        LOCK_SCOPE(&s->lock);
        if (request == 0 || store_resilver_due(s) != request)
                return NULL;
        atomic_store(&s->resilver_due, 0);
        return save_locked(s);
}
