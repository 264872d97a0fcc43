/* cluster/rules/dates.c: see dates.h. tests/time/mutations removes each rule in turn. */
#include "cluster/rules/dates.h"

#include <stdlib.h>

#include "base/macros.h"

static bool is_known(const struct dates *d)
{
        return d->basis == DATES_AGREED || d->basis == DATES_OWN_CLOCK;
}

struct dates cluster__dates_load(const struct dates_saved *s, int64_t mono_ns)
{
        return (struct dates){ .jump_ns = DATES_JUMP_NS,
                               .at_ns = mono_ns,
                               .trusted = s->trusted_ns - mono_ns,
                               .candidate = s->candidate_ns - mono_ns,
                               .hold_ns = s->hold_ns };
}

struct dates_saved cluster__dates_save(const struct dates *d)
{
        return (struct dates_saved){ d->at_ns + d->trusted, d->at_ns + d->candidate, d->hold_ns };
}

int64_t cluster__dates_sample(int64_t date_ns, int64_t sent_ns, int64_t came_ns, int64_t expected)
{
        int64_t least = date_ns - came_ns, most = date_ns - sent_ns;
        return expected < least ? least : MIN(expected, most);
}

/* The logical clock cannot go back, so it follows a jump forward only if that lasts. */
static void adopt(struct dates *d, int64_t passed_ns, int64_t now, enum dates_basis basis)
{
        bool ahead = now - d->steady > d->jump_ns, same = llabs(now - d->now) <= d->jump_ns;
        d->unsteady_ns = ahead && same ? d->unsteady_ns + passed_ns : 0;
        if (!is_known(d))
                d->steady = now;
        else if (!ahead || d->unsteady_ns >= DATES_STEADY_NS)
                d->steady = MAX(now, d->steady - passed_ns / 2);
        d->now = now;
        d->basis = basis;
}

/* A clock that has moved further ahead still supports a candidate. Otherwise a node that is
 * switched off every night would never end its hold. */
static bool supports_candidate(const struct dates *d)
{
        return llabs(d->now - d->candidate) <= d->jump_ns ||
               (d->trusted < d->candidate && d->candidate < d->now);
}

static void hold_jumps(struct dates *d, int64_t passed_ns)
{
        if (d->hold_ns > 0 && !supports_candidate(d))
                d->hold_ns = 0;
        if (d->hold_ns > 0 && d->hold_ns <= passed_ns)
                d->trusted = d->candidate;
        d->hold_ns -= MIN(d->hold_ns, passed_ns);
        if (llabs(d->now - d->trusted) <= d->jump_ns) {
                d->trusted = d->now;
                d->hold_ns = 0;
        } else if (d->hold_ns == 0) {
                d->candidate = d->now;
                d->hold_ns = DATES_HOLD_NS;
        }
}

static int by_value(const void *a, const void *b)
{
        int64_t x = *(const int64_t *)a, y = *(const int64_t *)b;
        return (x > y) - (x < y);
}

/* The median of the majority whose clocks are closest together, or null. */
static const int64_t *agreed(const int64_t *sorted, unsigned n, unsigned voters)
{
        const int64_t *best = NULL;
        unsigned majority = voters / 2 + 1;
        int64_t spread = DATES_AGREE_NS;
        for (unsigned i = 0; i + majority <= n; i++)
                if (sorted[i + majority - 1] - sorted[i] < spread) {
                        spread = sorted[i + majority - 1] - sorted[i];
                        best = &sorted[i + (majority - 1) / 2];
                }
        return best;
}

/* The earliest clock that is not behind the date at which this node last ran. */
static int64_t guess(const struct dates *d, const int64_t *sorted, unsigned n)
{
        unsigned i = 0;
        while (i + 1 < n && sorted[i] < d->trusted - d->jump_ns)
                i++;
        return sorted[i];
}

static int64_t advance(struct dates *d, int64_t mono_ns)
{
        int64_t passed_ns = MAX(mono_ns - d->at_ns, (int64_t)0);
        d->at_ns += passed_ns;
        return passed_ns;
}

void cluster__dates_vote(struct dates *d, int64_t mono_ns, int64_t *clocks, unsigned n,
                         unsigned voters)
{
        ASSERT(n > 0 && n <= voters);
        int64_t passed_ns = advance(d, mono_ns);
        qsort(clocks, n, sizeof(*clocks), by_value);
        const int64_t *date = agreed(clocks, n, voters);
        if (voters == 1) {
                adopt(d, passed_ns, clocks[0], DATES_OWN_CLOCK);
                hold_jumps(d, passed_ns);
        } else if (date != NULL) {
                adopt(d, passed_ns, *date, DATES_AGREED);
                d->trusted = *date;
                d->hold_ns = 0;
        } else if (is_known(d)) {
                d->basis = DATES_AGREED; /* the last date advances by the monotonic clock */
        } else {
                adopt(d, passed_ns, guess(d, clocks, n), DATES_GUESSED);
        }
        ASSERT(d->basis != DATES_NONE && d->hold_ns >= 0 && d->hold_ns <= DATES_HOLD_NS);
}

void cluster__dates_follow(struct dates *d, int64_t mono_ns, const struct date_view *told)
{
        if (told->unknown && is_known(d)) /* a guess replaces no knowledge */
                return;
        adopt(d, advance(d, mono_ns), told->now, told->unknown ? DATES_GUESSED : DATES_AGREED);
        d->trusted = told->trusted;
        d->hold_ns = 0;
}

struct date_view cluster__dates_view(const struct dates *d)
{
        return (struct date_view){ .now = d->now,
                                   .trusted = d->trusted,
                                   .jump_ns = d->jump_ns,
                                   .own_clock =
                                           d->basis == DATES_NONE || d->basis == DATES_OWN_CLOCK,
                                   .unknown = !is_known(d) };
}
