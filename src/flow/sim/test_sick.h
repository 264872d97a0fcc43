/* flow/sim/test_sick.h: written-out schedules with storage faults, in the manner of
 * test_schedules.h. */
#ifndef ORLOP_FLOW_SIM_TEST_SICK_H
#define ORLOP_FLOW_SIM_TEST_SICK_H

static void start_with_versions(unsigned members, unsigned copies)
{
        start(members, copies, 0, true);
        sim.faults = sim.loss_pending = true;
        for (int i = 0; i < 3; i++)
                must_write(PUT_FILE);
}

static void lose_next_write(struct cluster *c)
{
        image_take(c);
        must_write(PUT_FILE);
        image_restore();
}

/* ---- lost writes ---- */

static void test_owner_loses_recent_writes(void **state)
{
        (void)state;
        start_with_versions(3, 3);
        lose_next_write(A);
        crash(A);
        up(A);
        must_read_and_list();
        must_write(PUT_SMALL);
        end();
}

static void test_stale_holder_is_alone(void **state)
{
        (void)state;
        start_with_versions(5, 3);
        lose_next_write(A);
        crash(A);
        down(B);
        down(C);
        up(A);
        read_and_list();
        (void)rebalance_all();
        (void)try_write(PUT_SMALL);
        end();
}

static void test_two_of_three_return_from_a_power_cut(void **state)
{
        (void)state;
        start_with_versions(3, 3);
        lose_next_write(A);
        crash(A);
        crash(B);
        down(C);
        up(A);
        up(B);
        must_read_and_list();
        end();
}

static void test_stale_holder_is_asked_under_an_old_epoch(void **state)
{
        (void)state;
        start_with_versions(4, 2);
        down(A);
        lose_next_write(B);
        up(A);
        down(C);
        crash(B);
        bring_up(B);
        (void)request(READ, A, histories);
        world_inform(B);
        (void)request(READ, A, histories);
        end();
}

static void test_running_owner_loses_a_write(void **state)
{
        (void)state;
        for (int is_first = 0; is_first < 2; is_first++) {
                start(3, 3, 0, true);
                if (!is_first)
                        must_write(PUT_FILE);
                lose_next_write(A);
                (void)try_write(PUT_SMALL);
                must_read_and_list();
                require(A->doubtful, "a target that has lost a write is still trusted");
                end();
        }
}

/* ---- lost versions ---- */

static void test_fsck_removes_versions(void **state)
{
        (void)state;
        start_with_versions(3, 2);
        for (int i = 0; i < 2; i++) {
                fsck_removes_row(i == 0 ? A : B, 1);
                up(i == 0 ? A : B);
                on_all(LIST);
                for (int round = 0; i == 0 && round < 2; round++)
                        (void)rebalance_all();
        }
        fsck_removes_row(A, 2);
        up(A);
        end();
}

static void test_fsck_after_an_unfinished_write(void **state)
{
        (void)state;
        start_with_versions(3, 3);
        write_and_crash(PUT_FILE);
        fsck_removes_row(A, 1);
        up(A);
        end();
}

static void note_copies(void *ret, struct str name, unsigned copies)
{
        (void)name;
        *(unsigned *)ret = copies;
}

static unsigned copies_in_health(void)
{
        unsigned copies = 0;
        for (struct cluster *c = w.t; c < w.t + TARGETS; c++)
                if (c->member && c->running)
                        assert_ok(flow_replica_count(&c->node, &c->view->pub, &w.bucket, NULL,
                                                     INT64_MAX, note_copies, &copies));
        return copies;
}

static void test_version_vanishes_unnoticed(void **state)
{
        (void)state;
        start_with_versions(3, 3);
        lose_row(A, 1);
        atomic_fetch_add(&w.elapsed, 3600 * NS_PER_SEC);
        require(copies_in_health() == 2, "health counts a copy that lacks a version");
        for (struct cluster *c = w.t; c < w.t + 3; c++)
                assert_ok(flow__repair_due(&c->node, NULL, NULL));
        require(copies_in_health() == 3, "a difference that health has seen is not repaired");
        end();
}

static void test_complete_holder_misses_the_survey(void **state)
{
        (void)state;
        start_with_versions(3, 2);
        lose_row(A, 1);
        deaf = B;
        w.intercept = lose_surveys;
        (void)rebalance_all();
        end();
}

/* ---- full and damaged disks ---- */

static void test_all_targets_are_full(void **state)
{
        (void)state;
        start_with_versions(4, 2);
        A->full = B->full = C->full = D->full = true;
        drain(A);
        drain(B);
        world_inform_all();
        must_write(DELETE);
        must_write(DROP_VERSION);
        must_read_and_list();
        C->full = false;
        for (int i = 0; i < 2; i++)
                require(!rebalance_all(), "a rebalance is complete although a holder lacks data");
        require(copies_in_health() == 1, "health counts a copy that lacks data");
        end();
}

static void test_unfinished_write_and_a_full_holder(void **state)
{
        (void)state;
        start(3, 2, 0, false);
        sim.faults = true;
        must_write(PUT_FILE);
        write_without(B, PUT_FILE);
        w.intercept = NULL;
        B->full = true;
        read_and_list();
        require(!stored_state(B, histories).deferred,
                "the data of an object is on one target only");
        end();
}

static void defer_the_only_copy(void)
{
        start(4, 1, 0, false);
        sim.relays = true;
        assert_ok(put(&A->node, &w.bucket, histories->name, PUT_FILE));
        histories->states[0] = stored_state(A, histories);
        histories->states[0].parent = NO_PARENT;
        change_copies(2);
        world_inform_all();
        must_write(DROP_VERSION); /* without versions, it changes the metadata */
        require(stored_state(B, histories).deferred,
                "a change of metadata has waited for the data");
}

/* B has only the record of the object when A replaces its data and crashes. */
static void test_only_copy_of_data_is_replaced(void **state)
{
        (void)state;
        for (enum write_kind kind = PUT_SMALL; kind <= DELETE; kind++) {
                defer_the_only_copy();
                write_and_crash(kind);
                (void)try_write(DROP_VERSION);
                end();
        }
}

static void test_owner_has_a_damaged_file(void **state)
{
        (void)state;
        start_with_versions(4, 3);
        damage_file(A);
        must_read_and_list();
        require(request(ANYWHERE, D, histories), "a damaged copy hides two intact ones");
        end();
}

#endif
