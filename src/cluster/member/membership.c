/* cluster/member/membership.c: see membership.h. A member of a batch may have been removed meanwhile. */
#include "cluster/member/membership.h"

void cluster__members_clean(struct state *s, const struct batch *b, uint64_t epoch)
{
        for (unsigned i = 0; i < b->n && epoch == s->epochs.current.epoch; i++) {
                const struct member *x = cluster__state_member(s, str_of(b->ids[i]));
                if (x)
                        (void)cluster__epochs_strike(&s->epochs, x->m.target);
        }
}

struct err *cluster__members_down(struct state *s, const struct batch *b, int64_t time_ns)
{
        unsigned unsettled = s->epochs.earlier_count;
        for (unsigned i = 0; i < b->n; i++) {
                struct member *x = cluster__state_member(s, str_of(b->ids[i]));
                if (x && x->m.up) {
                        x->m.up = false;
                        x->m.down_ns = time_ns;
                }
        }
        TRY(cluster__state_place(s, true));
        /* The last place is for a return, without which these placements would never be settled. */
        if (s->epochs.earlier_count == EPOCHS_EARLIER_HARD && unsettled < EPOCHS_EARLIER_HARD)
                return err_new(ERR_CONFLICT, "the rebalance of %u earlier membership changes is not complete: start the nodes that "
                                             "are down, or declare them lost (orlop cluster remove --lost)", unsettled);
        return NULL;
}

struct err *cluster__members_back(struct state *s, const struct batch *b, bool forced)
{
        for (unsigned i = 0; i < b->n; i++) {
                struct member *x = cluster__state_member(s, str_of(b->ids[i]));
                if (x && !x->m.up) {
                        x->m.up = true;
                        x->m.handed_over = false;
                        x->m.down_ns = 0;
                        x->since = UINT64_MAX; /* until the epoch is known */
                }
        }
        TRY(cluster__state_place(s, forced));
        for (unsigned i = 0; i < s->member_count; i++)
                s->members[i].since = s->members[i].since == UINT64_MAX ? s->epochs.current.epoch : s->members[i].since;
        return NULL;
}
