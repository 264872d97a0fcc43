/* A simulation of clocks that jump, drift and are corrected, with restarts, pauses, delays and
 * changes of the primary. tests/time/mutations shows that it notices the removal of each rule. */
#include "cluster/rules/dates.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/macros.h"

#define MINUTE (60 * NS_PER_SEC)
#define HOUR (60 * MINUTE)
#define YEAR (8760 * HOUR)
#define NODES 8u

struct machine {
        struct dates dates;
        int64_t booted,
                error; /* the true date of its start; what its clock adds to the true date */
        bool silent;
};
struct world {
        struct machine m[NODES];
        unsigned voters, primary;
        int64_t truth;
        uint64_t random;
};

static unsigned below(struct world *w, unsigned n)
{
        w->random = w->random * UINT64_C(6364136223846793005) + 1;
        return (unsigned)(w->random >> 33) % n;
}

static int64_t uptime(const struct world *w, unsigned i)
{
        return w->truth - w->m[i].booted;
}

static struct world world_of(unsigned voters, uint64_t seed)
{
        struct world w = { .voters = voters, .truth = 50 * YEAR, .random = seed };
        for (unsigned i = 0; i < NODES; i++) {
                w.m[i].booted = w.truth - i * HOUR;
                w.m[i].dates = cluster__dates_load(&(struct dates_saved){ w.truth, w.truth, 0 },
                                                   uptime(&w, i));
        }
        return w;
}

static void reboot(struct world *w, unsigned i)
{
        const struct dates_saved saved = cluster__dates_save(&w->m[i].dates);
        w->m[i].booted = w->truth;
        w->m[i].dates = cluster__dates_load(&saved, 0);
}

static void switch_off(struct world *w, int64_t ns)
{
        w->truth += ns;
        for (unsigned i = 0; i < NODES; i++)
                reboot(w, i);
}

/* What node i makes of a date that it receives with some delay. */
static int64_t receive(struct world *w, unsigned i, int64_t date)
{
        int64_t there = below(w, 250) * NS_PER_MS, back = below(w, 250) * NS_PER_MS;
        return cluster__dates_sample(date, uptime(w, i) - there, uptime(w, i) + back,
                                     w->m[i].booted + w->m[i].error);
}

/* Time passes, the primary takes a vote, and the others hear of it. */
static void tick(struct world *w, int64_t ns)
{
        int64_t clocks[NODES];
        unsigned n = 0, p = w->primary;
        w->truth += ns;
        for (unsigned i = 0; i < w->voters; i++)
                if (i == p || !w->m[i].silent)
                        clocks[n++] = receive(w, p, w->truth + w->m[i].error);
        cluster__dates_vote(&w->m[p].dates, uptime(w, p), clocks, n, w->voters);
        for (unsigned i = 0; i < NODES; i++) {
                struct date_view told = cluster__dates_view(&w->m[p].dates);
                int64_t held = told.now - told.trusted;
                told.now = receive(w, i, uptime(w, p) + told.now);
                told.trusted = told.now - held;
                if (i != p && !w->m[i].silent)
                        cluster__dates_follow(&w->m[i].dates, uptime(w, i), &told);
        }
}

static void run(struct world *w, int64_t ns)
{
        for (tick(w, 0); ns > 0; ns -= MINUTE)
                tick(w, MINUTE);
}

static struct date_reading read_at(const struct world *w, unsigned i)
{
        const struct date_view v = cluster__dates_view(&w->m[i].dates);
        return date_read(&v, w->truth + w->m[i].error, uptime(w, i));
}

static bool is_off_by(const struct world *w, int64_t date, int64_t error)
{
        return llabs(date - w->truth - error) < MINUTE;
}

/* Whether all nodes' readings have these errors. */
static bool all_read(const struct world *w, int64_t earliest, int64_t now, int64_t latest)
{
        for (unsigned i = 0; i < NODES; i++) {
                const struct date_reading r = read_at(w, i);
                if (!is_off_by(w, r.earliest_ns, earliest) || !is_off_by(w, r.now_ns, now) ||
                    !is_off_by(w, r.latest_ns, latest))
                        return false;
        }
        return true;
}

static int64_t steady_at(const struct world *w, unsigned i)
{
        return uptime(w, i) + w->m[i].dates.steady;
}

static void disturb(struct world *w)
{
        static const int64_t errors[] = { 0, 0, 8 * HOUR, -8 * HOUR, 3 * YEAR, -49 * YEAR };
        unsigned i = below(w, NODES), what = below(w, 20);
        bool may_err = i < w->voters / 2 || i >= w->voters;
        if (what < 3 && may_err)
                w->m[i].error = errors[below(w, ARRAY_LEN(errors))];
        else if (what < 10 && may_err)
                w->m[i].error += 25 * NS_PER_SEC;
        else if (what < 14)
                w->m[i].silent = below(w, 3) == 0;
        else if (what < 17)
                w->primary = i % w->voters;
        else if (what < 19)
                reboot(w, i);
        else
                switch_off(w, below(w, 4000) * HOUR);
}

static void a_minority_of_clocks_moves_no_date(void **state)
{
        (void)state;
        for (unsigned seed = 0; seed < 150; seed++) {
                struct world w = world_of(3 + 2 * (seed % 3), seed);
                for (unsigned step = 0; step < 200; step++) {
                        disturb(&w);
                        for (unsigned i = 0; i < NODES; i++) {
                                const struct date_reading r = read_at(&w, i);
                                if (r.earliest_ns != 0 && !(is_off_by(&w, r.earliest_ns, 0) &&
                                                            is_off_by(&w, r.latest_ns, 0) &&
                                                            is_off_by(&w, steady_at(&w, i), 0)))
                                        fail_msg("seed %u, step %u: node %u has a wrong date", seed,
                                                 step, i);
                        }
                        tick(&w, 2 * NS_PER_SEC);
                }
                for (unsigned i = 0; i < NODES; i++)
                        w.m[i].silent = false;
                tick(&w, 0);
                assert_true(all_read(&w, 0, 0, 0));
        }
}

static void without_a_majority_the_last_date_runs_on(void **state)
{
        struct world w = world_of(3, 1);
        (void)state;
        tick(&w, 0);
        w.m[0].error = YEAR;
        w.m[1].error = 2 * YEAR;
        w.m[2].error = -YEAR;
        run(&w, HOUR);
        assert_true(all_read(&w, 0, 0, 0));
        reboot(&w, 0);
        tick(&w, 0);
        assert_true(read_at(&w, 0).earliest_ns == 0 &&
                    is_off_by(&w, read_at(&w, 1).earliest_ns, 0));
        w.m[1].error = 0;
        tick(&w, 0);
        assert_true(read_at(&w, 0).earliest_ns == 0 && is_off_by(&w, read_at(&w, 0).now_ns, 0));
}

static void a_delay_is_no_skew(void **state)
{
        (void)state;
        assert_true(cluster__dates_sample(YEAR + MINUTE, 0, HOUR, YEAR) == YEAR);
}

static void the_only_clock_is_trusted_after_a_day(void **state)
{
        (void)state;
        for (int64_t jump = -YEAR; jump <= YEAR; jump += 2 * YEAR) {
                struct world w = world_of(1, 1);
                int64_t earliest = MIN(jump, (int64_t)0), latest = MAX(jump, (int64_t)0);
                tick(&w, 0);
                w.m[0].error = jump;
                assert_true(
                        is_off_by(&w, read_at(&w, 0).earliest_ns, earliest)); /* before any vote */
                run(&w, 23 * HOUR);
                assert_true(all_read(&w, earliest, jump, latest));
                w.m[0].error = 0;
                tick(&w, 0);
                assert_true(all_read(&w, 0, 0, 0));
                w.m[0].error = 2 * jump;
                run(&w, 23 * HOUR);
                w.m[0].error = jump;
                run(&w, 23 * HOUR);
                switch_off(&w, 0);
                tick(&w, 0);
                assert_true(all_read(&w, earliest, jump, latest));
                run(&w, HOUR);
                assert_true(all_read(&w, jump, jump, jump));
        }
}

static void drift_of_the_only_clock_is_followed(void **state)
{
        struct world w = world_of(1, 1);
        (void)state;
        for (; w.m[0].error < HOUR; w.m[0].error += MINUTE) {
                tick(&w, MINUTE);
                assert_true(all_read(&w, w.m[0].error, w.m[0].error, w.m[0].error));
        }
}

static void a_node_that_is_off_every_night_keeps_up(void **state)
{
        struct world w = world_of(1, 1);
        (void)state;
        for (unsigned day = 0; day < 30; day++) {
                switch_off(&w, 16 * HOUR);
                run(&w, 8 * HOUR);
                assert_true(w.truth - read_at(&w, 0).earliest_ns < 120 * HOUR);
                assert_true(is_off_by(&w, steady_at(&w, 0), 0));
        }
}

static void the_logical_clock_follows_only_lasting_jumps(void **state)
{
        (void)state;
        for (unsigned voters = 1; voters <= 3; voters += 2) {
                struct world w = world_of(voters, 1);
                tick(&w, 0);
                for (int64_t jump = 4 * HOUR; jump <= 8 * HOUR; jump += 4 * HOUR) {
                        w.m[0].error = w.m[1].error = jump;
                        run(&w, 9 * MINUTE);
                        assert_true(is_off_by(&w, steady_at(&w, 0), 0));
                }
                run(&w, MINUTE);
                assert_true(is_off_by(&w, steady_at(&w, 0), 8 * HOUR));
                w.m[0].error = w.m[1].error = 0;
                run(&w, 8 * HOUR);
                assert_true(is_off_by(&w, steady_at(&w, 0), 4 * HOUR));
        }
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(a_minority_of_clocks_moves_no_date),
                cmocka_unit_test(without_a_majority_the_last_date_runs_on),
                cmocka_unit_test(a_delay_is_no_skew),
                cmocka_unit_test(the_only_clock_is_trusted_after_a_day),
                cmocka_unit_test(drift_of_the_only_clock_is_followed),
                cmocka_unit_test(a_node_that_is_off_every_night_keeps_up),
                cmocka_unit_test(the_logical_clock_follows_only_lasting_jumps),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
