/* cluster/rules/voters.c: see voters.h. */
#include "cluster/rules/voters.h"
#include "cluster/state/state.h"

#include <stddef.h>

static bool fit(const struct voter_candidate *c)
{
        return c->member && c->electable && c->up;
}

/* The order is: the heir, the leader, voters, others, and voters with an outdated address. A spare proxy thus takes over
 * such a vote before it is removed. Among equals, the one that joined first wins, then the smaller id. */
static bool better(const struct voter_candidate *a, const struct voter_candidate *b)
{
        if (a->heir != b->heir)
                return a->heir;
        if (a->leader != b->leader)
                return a->leader;
        if (a->moved != b->moved)
                return b->moved;
        if (a->voting != b->voting)
                return a->voting;
        if (a->joined_ns != b->joined_ns)
                return a->joined_ns < b->joined_ns;
        return a->id < b->id;
}

/* The candidates that should vote. */
struct chosen {
        unsigned n;
        const struct voter_candidate *at[VOTERS_MAX];
};

static bool is_chosen(const struct chosen *chosen, const struct voter_candidate *c)
{
        for (unsigned i = 0; i < chosen->n; i++)
                if (chosen->at[i] == c)
                        return true;
        return false;
}

static unsigned chosen_in_domain(const struct chosen *chosen, const char *domain)
{
        unsigned n = 0;
        for (unsigned i = 0; domain[0] && i < chosen->n; i++)
                n += strcmp(chosen->at[i]->domain, domain) == 0;
        return n;
}

/* Each next voter is the best candidate of the domains that have the fewest so far. */
static struct chosen choose(const struct voter_candidate *list, unsigned n, unsigned count)
{
        struct chosen chosen = { .n = 0 };
        while (chosen.n < count) {
                const struct voter_candidate *best = NULL;
                unsigned fewest = 0;
                for (const struct voter_candidate *c = list; c < list + n; c++) {
                        if (!fit(c) || is_chosen(&chosen, c))
                                continue;
                        unsigned others = c->leader ? 0 : chosen_in_domain(&chosen, c->domain);
                        if (!best || others < fewest || (others == fewest && better(c, best))) {
                                best = c;
                                fewest = others;
                        }
                }
                if (!best)
                        break;
                chosen.at[chosen.n++] = best;
        }
        return chosen;
}

/* Live voters stay a majority when this one goes. */
static bool may_go(const struct voter_candidate *list, unsigned n, const struct voter_candidate *c)
{
        unsigned voters = 0, live = 0;
        for (unsigned i = 0; i < n; i++) {
                voters += list[i].voting;
                live += list[i].voting && list[i].up;
        }
        live -= c->up;
        return !c->leader && voters > 1 && live > (voters - 1) / 2;
}

/* A leader that others dial in vain gives way to a voter that they find, if there are more of those. */
static const struct voter_candidate *successor(const struct voter_candidate *list, unsigned n)
{
        const struct voter_candidate *best = NULL;
        bool moved = false;
        unsigned found = 0;
        for (unsigned i = 0; i < n; i++) {
                const struct voter_candidate *c = &list[i];
                moved |= c->leader && c->moved;
                if (!c->voting || c->leader || c->moved || !fit(c))
                        continue;
                found++;
                best = !best || better(c, best) ? c : best;
        }
        return moved && found > 1 ? best : NULL;
}

static unsigned odd(unsigned n)
{
        return n == 0 ? 1 : n > VOTERS_MAX ? VOTERS_MAX : n - (n % 2 == 0);
}

enum voter_step cluster__voters_step(const struct voter_candidate *list, unsigned n, uint64_t *ret_id)
{
        unsigned live = 0, absent = 0, voters = 0;
        const struct voter_candidate *add = NULL, *gone = NULL, *dead = NULL, *surplus = NULL, *moved = NULL,
                                     *stray = NULL;
        for (unsigned i = 0; i < n; i++) {
                if (list[i].heir && list[i].voting && !list[i].leader && fit(&list[i])) {
                        *ret_id = list[i].id;
                        return VOTER_HAND_OVER;
                }
                live += fit(&list[i]);
                voters += list[i].voting;
                absent += list[i].voting && list[i].member && list[i].electable && !list[i].up;
        }
        const struct chosen chosen = choose(list, n, odd(live));
        for (unsigned i = 0; i < n; i++) {
                const struct voter_candidate *c = &list[i];
                bool goes = c->voting && may_go(list, n, c);
                bool wanted = is_chosen(&chosen, c);
                if (c->listed && !c->voting && (c->moved || !wanted)) /* has no say: may go at any time */
                        stray = c;
                if (!c->voting && wanted && (!add || better(c, add)))
                        add = c;
                if (goes && !(c->member && c->electable) && (!gone || better(gone, c)))
                        gone = c;
                if (goes && fit(c) && c->moved && (!moved || better(moved, c)))
                        moved = c;
                if (goes && !c->up && (!dead || better(dead, c)))
                        dead = c;
                if (goes && fit(c) && !wanted && (!surplus || better(surplus, c)))
                        surplus = c;
        }
        /* A voter that is down goes when another can take its place, and before that one comes: the number of those
         * that must answer does not grow. Else it stays: it may come back, and one voter is no better than two of
         * three. */
        const struct voter_candidate *leaves = gone ? gone : add ? dead : moved;
        if (!leaves && voters > odd(live + absent)) /* also before the next one is added, if several votes move */
                leaves = surplus;
        leaves = stray ? stray : leaves;
        if (leaves) {
                *ret_id = leaves->id;
                return VOTER_REMOVE;
        }
        if (add) {
                *ret_id = add->id;
                return VOTER_ADD;
        }
        const struct voter_candidate *next = successor(list, n);
        if (next) {
                *ret_id = next->id;
                return VOTER_HAND_OVER;
        }
        return VOTER_NOTHING;
}
