/* flow/sim/test_alone.h: written-out schedules for holders that answer alone; see test_schedules.h. */
#ifndef ORLOP_FLOW_SIM_TEST_ALONE_H
#define ORLOP_FLOW_SIM_TEST_ALONE_H

static unsigned calls_made;

static bool count_calls(const struct transit *t)
{
        (void)t;
        calls_made++;
        return false;
}

/* Twice, because the second read comes from the cache and asks nobody. */
static void read_at_all(void)
{
        for (int i = 0; i < 2; i++)
                on_all(ALONE);
}

static void must_answer(struct cluster *c, unsigned calls)
{
        calls_made = 0;
        w.intercept = count_calls;
        require(request(ALONE, c, histories), "a holder does not answer alone");
        require(calls_made == calls, "a holder's read takes the wrong number of calls");
        w.intercept = NULL;
}

/* B keeps its snapshot, so the newest epoch does not open. */
static void inform_all_but_b(void)
{
        w.behind = B;
        world_inform_all();
}

static void inform_b(void)
{
        w.behind = NULL;
        world_inform_all();
}

/* Without A, the others decide whether the last write counts. */
static void end_without_the_owner(struct cluster *also)
{
        w.intercept = NULL;
        down(A);
        if (also != NULL)
                down(also);
        read_and_list();
        end();
}

static void test_holders_answer_through_a_failover(void **state)
{
        (void)state;
        start(5, 3, 0, false);
        must_write(PUT_SMALL);
        A->running = false;
        must_answer(B, 1);
        must_answer(B, 0);
        declare_down(A);
        world_inform(C);
        must_answer(C, 1);
        world_inform_all();
        must_answer(B, 0);
        up(A);
        require(rebalance_all(), "the rebalance does not end");
        world_inform_all();
        must_answer(A, 0);
        end();

        start(3, 2, 0, false);
        must_write(PUT_FILE);
        must_answer(B, 0);
        end();
}

static void test_holder_has_an_unconfirmed_write(void **state)
{
        (void)state;
        for (enum write_kind kind = PUT_SMALL; kind <= DELETE; kind++) {
                start(5, 3, 0, false);
                must_write(PUT_SMALL);
                read_at_all();
                write_without(C, kind);
                read_at_all();
                end_without_the_owner(B);
        }
}

static void test_holder_is_cut_off(void **state)
{
        (void)state;
        start(4, 3, 0, false);
        must_write(PUT_SMALL);
        read_at_all();
        declare_down(B);
        world_inform_all();
        must_write(PUT_SMALL);
        read_at_all();
        up(B);
        read_at_all();
        end();
}

static void test_holder_is_drained(void **state)
{
        (void)state;
        start(4, 3, 0, false);
        must_write(PUT_SMALL);
        read_at_all();
        drain(B);
        inform_all_but_b();
        (void)try_write(PUT_SMALL);
        read_at_all();
        inform_b();
        must_write(PUT_SMALL);
        read_at_all();
        end();
}

static void test_write_back_beside_a_drained_holder(void **state)
{
        (void)state;
        start(4, 3, 0, false);
        must_write(PUT_SMALL);
        read_at_all();
        write_without(B, PUT_SMALL);
        w.intercept = NULL;
        A->doubtful = true;
        drain(B);
        inform_all_but_b();
        (void)request(READ, A, histories);
        read_at_all();
        inform_b();
        end();
}

static bool keep_one_copy(const struct transit *t)
{
        if (is_update(&t->rq) && w.bucket.props.redundancy > 1) {
                change_copies(1);
                inform_all_but_b();
        }
        return is_update(&t->rq);
}

static void test_bucket_is_reduced_to_one_copy(void **state)
{
        (void)state;
        for (int during_the_write = 0; during_the_write < 2; during_the_write++) {
                start(3, 2, 0, false);
                must_write(PUT_SMALL);
                if (during_the_write) {
                        w.intercept = keep_one_copy;
                        (void)try_write(PUT_SMALL);
                } else {
                        write_without(B, PUT_SMALL);
                        change_copies(1);
                        inform_all_but_b();
                        (void)request(READ, A, histories);
                }
                w.intercept = NULL;
                read_at_all();
                inform_b();
                change_copies(2);
                end();
        }
}

static void test_holder_loses_a_write(void **state)
{
        (void)state;
        for (int crashes = 0; crashes < 2; crashes++) {
                start_with_versions(3, 3);
                read_at_all();
                lose_next_write(B);
                if (crashes) {
                        crash(B);
                        up(B);
                } else {
                        B->doubtful = true;
                }
                read_at_all();
                end();
        }
}

static bool delay_updates(const struct transit *t)
{
        if (lose_updates(t))
                keep_for_later(t->to, &t->rq);
        return lose_updates(t);
}

static bool deliver_and_read_at_c(const struct transit *t)
{
        if (is_update(&t->rq)) {
                w.intercept = NULL;
                deliver_all_late();
                (void)request(ALONE, C, histories);
        }
        return false;
}

/* C has missed the first write, and the repair's copy reaches it during the next one. */
static void test_late_copy_at_a_holder(void **state)
{
        (void)state;
        start(3, 3, 0, false);
        sim.all_large = true;
        write_without(C, PUT_SMALL);
        w.intercept = NULL;
        down(B);
        up(B);
        read_and_list();
        w.intercept = delay_updates;
        (void)request(REBALANCE, A, histories);
        w.intercept = deliver_and_read_at_c;
        must_write(DROP_VERSION); /* without versions, it changes the metadata */
        read_at_all();
        end();
}

#endif
