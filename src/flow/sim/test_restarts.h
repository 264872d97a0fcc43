/* flow/sim/test_restarts.h: schedules in which rebalances skip names (flow/replica/baseline.h).
 * check_handed_over() judges each of their passes. */
#ifndef ORLOP_FLOW_SIM_TEST_RESTARTS_H
#define ORLOP_FLOW_SIM_TEST_RESTARTS_H

#include "store/disks/trust.h"

static unsigned short_passes, compared_names;

__typeof__(store_crashed) __wrap_store_crashed;
bool __wrap_store_crashed(const struct store *s)
{
        for (const struct cluster *c = w.t; c < w.t + TARGETS; c++)
                if (c->node.store == s)
                        return c->crashed;
        return false;
}

__typeof__(flow__baseline_end) __wrap_flow__baseline_end, __real_flow__baseline_end;
struct err *__wrap_flow__baseline_end(struct node *n, const struct snapshot *s, uint64_t baseline,
                                      bool waits)
{
        TRY(__real_flow__baseline_end(n, s, baseline, waits));
        short_passes += baseline != 0;
        return NULL;
}

static void renew_baselines(void)
{
        sim.baselines = true;
        world_inform_all();
        for (struct cluster *c = w.t; c < w.t + TARGETS; c++)
                flow__baseline_renew(&c->node);
}

static void start_settled(unsigned members, unsigned copies)
{
        sim.baselines = true;
        start(members, copies, 0, true);
        must_write(PUT_FILE);
        renew_baselines();
}

/* It stops as soon as the cluster is settled, because a further pass would compare everything. */
static void settle(void)
{
        for (unsigned i = 0; i < 3 * TARGETS && w.epochs.earlier_count > 0; i++) {
                world_inform_all();
                if (w.t[i % TARGETS].member && w.t[i % TARGETS].up)
                        (void)request(REBALANCE, &w.t[i % TARGETS], histories);
        }
        renew_baselines();
}

static void end_settled(void)
{
        settle();
        end();
        sim.baselines = false;
}

static bool count_compared(const struct transit *t)
{
        compared_names += str_starts(t->rq.target, STR("/data/replica/survey")) && t->rq.body.n > 1;
        return false;
}

static void test_restart_compares_only_changes(void **state)
{
        (void)state;
        start_settled(3, 3);
        w.intercept = count_compared;
        for (struct cluster *c = w.t; c < w.t + 3; c++) {
                down(c);
                up(c);
                settle();
                require(w.epochs.earlier_count == 0 && compared_names == 0,
                        "a clean restart compares an unchanged name");
        }
        down(C);
        must_write(PUT_SMALL);
        up(C);
        end_settled();
}

static void test_restart_after_an_unconfirmed_write(void **state)
{
        (void)state;
        start_settled(3, 3);
        write_without(C, PUT_SMALL);
        w.intercept = NULL;
        down(A);
        up(A);
        (void)request(REBALANCE, B, histories);
        end_settled();
}

static void test_restart_with_deferred_data(void **state)
{
        AUTO_ARENA struct arena a;
        (void)state;
        arena_init(&a, 4096, 0);
        start_settled(3, 3);
        struct name_row row = { histories->name, .meta = rows_at(B, histories, &a).rows[0].meta };
        row.meta.deferred = true; /* as the repair of a damaged file on a full disk leaves it */
        assert_ok(
                store_name_replace(B->node.store, w.bucket.bid, obj_revision(&row.meta), &row, 1));
        down(C);
        up(C);
        settle();
        require(!report_at(B, histories).deferred, "a rebalance has left deferred data");
        end_settled();
}

static void test_restart_after_a_repair(void **state)
{
        (void)state;
        start_settled(4, 3);
        down(C);
        settle();
        require(report_at(D, histories).object, "a copy was not replaced");
        up(C);
        (void)request(REBALANCE, D, histories);
        require(!report_at(D, histories).object, "a rebalance has left a surplus copy");
        end_settled();
}

static void test_restart_after_a_crash(void **state)
{
        (void)state;
        start_settled(3, 3);
        B->running = false; /* a quick restart begins no epoch, and leaves the baseline on disk */
        up(B);
        lose_next_write(B);
        crash(B);
        up(B);
        end_settled();
}

static void lose_name(struct cluster *c)
{
        lose_row(c, 0);
        c->doubtful = true;
}

static void test_restart_beside_a_lost_disk(void **state)
{
        (void)state;
        start_settled(3, 3);
        down(C);
        up(C);
        (void)request(REBALANCE, B, histories);
        (void)request(REBALANCE, C, histories);
        lose_name(B);
        (void)request(REBALANCE, A, histories);
        end_settled();
}

static void test_restart_after_a_loss_was_repaired(void **state)
{
        (void)state;
        start_settled(3, 3);
        lose_name(B);
        drain(B);
        (void)rebalance_all();
        return_to_service(B);
        world_inform_all();
        (void)request(REBALANCE, B, histories); /* so that a holder of the name ends the wait */
        end_settled();
}

/* The oldest unsettled placement has all targets, but the new one has never got its copies. */
static void test_restart_before_the_first_rebalance(void **state)
{
        (void)state;
        do { /* a name that changes its owner is compared anyway */
                start_settled(2, 3);
                up(&w.t[2]);
        } while (an_owner(histories) == &w.t[2]);
        renew_baselines();
        down(&w.t[2]);
        (void)rebalance_all();
        up(&w.t[2]);
        (void)request(REBALANCE, &w.t[2],
                      histories); /* so that a holder of the name ends the wait */
        end_settled();
}

static void test_return_after_a_drain(void **state)
{
        (void)state;
        start_settled(3, 3);
        drain(C);
        world_inform_all();
        (void)request(REBALANCE, C, histories);
        return_to_service(C);
        end_settled();
}

static void test_holders_change_after_the_baseline(void **state)
{
        (void)state;
        start_settled(4, 3);
        down(C);
        end_settled();
        start_settled(3, 2);
        change_copies(3);
        end_settled();
}

/* Random steps of all kinds surround each restart. */
static void test_restart_schedules(void **state)
{
        uint64_t first = env_or("ORLOP_TEST_SEED", 1),
                 seeds = (env_or("ORLOP_TEST_SEEDS", 60) + 7) / 8;
        (void)state;
        short_passes = 0;
        for (sim.seed = first; sim.seed < first + seeds; sim.seed++) {
                w.random = hash_mix(~sim.seed);
                sim.baselines = true;
                begin();
                sim.interleave_pct /= 8;
                sim.stalls = MIN(sim.stalls, 1u);
                renew_baselines();
                for (unsigned round = 0; round < 6; round++) {
                        struct cluster *stopped = &w.t[rnd(3)];
                        for (unsigned i = 0; i < 6; i++) {
                                struct history *h = &histories[rnd(NAMES)];
                                if (i == 3)
                                        down(stopped);
                                if (rnd(2))
                                        step();
                                else
                                        (void)request(WRITE, an_owner(h), h);
                        }
                        for (struct cluster *c = w.t; c < w.t + TARGETS; c++) {
                                if (c->member)
                                        up(c);
                                return_to_service(c);
                        }
                        settle();
                }
                finish();
                sim.baselines = false;
        }
        printf("%llu seeds with restarts: %u passes relied on a baseline\n",
               (unsigned long long)seeds, short_passes);
        assert_true(seeds < 15 || short_passes > 0);
}

#endif
