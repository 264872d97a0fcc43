/* flow/sim/test_schedules.h: written-out schedules for replica_test.c, which includes this after its steps.
 *
 * Each is a way to lose data if one rule is missing, and would take thousands of random schedules to
 * find. The checks are those of replica_test.c; tests/cluster/mutations removes the rules. */
#ifndef ORLOP_FLOW_SIM_TEST_SCHEDULES_H
#define ORLOP_FLOW_SIM_TEST_SCHEDULES_H

/* The targets, in the order in which they hold the first name. */
static struct cluster *A, *B, *C, *D, *E;
static struct cluster *deaf;

static void start(unsigned members, unsigned copies, unsigned data_slices, bool versions)
{
        struct cluster **order[TARGETS] = { &A, &B, &C, &D, &E };
        /* A seed names the data files, and those of the last schedule may still exist. */
        static uint64_t seeds[] = { UINT32_MAX, UINT32_MAX - 1000 };
        unsigned at[TARGETS];
        sim.seed = w.random = 0;
        sim.interleave_pct = sim.widest = 0;
        sim.may_lose = sim.loss_pending = sim.relays = sim.watches_holders = false;
        memset(sim.releases, 0, sizeof(sim.releases));
        world_reset(seeds[sim.baselines]--, members, copies, versions);
        memset(w.skew, 0, sizeof(w.skew));
        w.bucket.props.data_slices = data_slices;
        world_inform_all();
        for (unsigned i = 0; i < NAMES; i++)
                histories[i] = (struct history){ .name = { &"abc"[i], 1 }, .states[0].parent = NO_PARENT, .n = 1 };
        const struct placement *p = &w.t[0].view->pub.placement;
        unsigned n = placement_spread(p->digests, p->weights, p->domains, p->n, snapshot_digest(&w.bucket, histories->name), members, at);
        for (unsigned i = 0; i < n; i++)
                *order[i] = &w.t[p->ids[at[i]][1] - '0'];
}

static void end(void)
{
        w.intercept = NULL;
        sim.all_large = false;
        finish();
}

static bool try_write(enum write_kind kind)
{
        sim.write_kind = kind;
        bool done = request(WRITE, an_owner(histories), histories);
        sim.write_kind = ANY_WRITE;
        return done;
}

static void must_write(enum write_kind kind)
{
        require(try_write(kind), "a write fails although its targets are up");
}

/* Twice, because the second read may come from the cache. */
static void read_and_list(void)
{
        for (int i = 0; i < 2; i++)
                (void)request(READ, an_owner(histories), histories);
        (void)request(LIST, an_owner(histories), histories);
}

static void down(struct cluster *c)
{
        c->running = false;
        declare_down(c);
        world_inform_all();
}

static void up(struct cluster *c)
{
        bring_up(c);
        world_inform_all();
}

static void lose_disk(struct cluster *c)
{
        sim.may_lose = true;
        lose(c);
        sim.may_lose = false;
}

static void on_all(enum request kind)
{
        for (struct cluster *c = w.t; c < w.t + TARGETS; c++)
                if (c->member)
                        (void)request(kind, c, histories);
}

static void deliver_all_late(void)
{
        for (unsigned i = 0; i < LATE_MAX; i++)
                deliver(&w.late[i]);
}

/* ---- what the network does ---- */

static bool is_update(const struct rpc_request *rq)
{
        return str_starts(rq->target, STR("/data/replica/update")) || str_starts(rq->target, STR("/data/replica/copy"));
}

static bool lose_updates(const struct transit *t)
{
        return t->to == deaf && is_update(&t->rq);
}

/* The owner commits, and every holder but one gets the change. */
static void write_without(struct cluster *holder, enum write_kind kind)
{
        deaf = holder;
        w.intercept = lose_updates;
        require(!try_write(kind), "a write was acknowledged that a holder lacks");
}

static bool repeat_updates(const struct transit *t)
{
        if (is_update(&t->rq))
                keep_for_later(t->to, &t->rq);
        return false;
}

static bool delay_update_and_crash(const struct transit *t)
{
        if (!is_update(&t->rq))
                return false;
        keep_for_later(t->to, &t->rq);
        t->from->running = false;
        return true;
}

/* The owner commits, and crashes with its first update in transit. */
static void write_and_crash(enum write_kind kind)
{
        struct cluster *owner = an_owner(histories);
        w.intercept = delay_update_and_crash;
        (void)try_write(kind);
        w.intercept = NULL;
        down(owner);
}

static bool crash_when_copied_from(const struct transit *t)
{
        if (t->from == C && t->to == B)
                B->running = false;
        return t->to == B;
}

/* ---- records ---- */

static void test_unconfirmed_change_is_not_read(void **state)
{
        (void)state;
        for (enum write_kind kind = PUT_SMALL; kind <= DELETE; kind++) {
                start(3, 2, 0, false);
                must_write(PUT_SMALL);
                write_without(B, kind);
                purge(A);
                read_and_list();
                w.intercept = NULL;
                down(A);
                read_and_list();
                end();
        }
}

static void test_two_owners_crash_in_turn(void **state)
{
        (void)state;
        start(4, 2, 0, false);
        must_write(PUT_SMALL);
        write_and_crash(PUT_SMALL);
        write_and_crash(PUT_SMALL);
        up(A);
        read_and_list();
        up(B);
        down(A);
        read_and_list();
        end();
}

static void test_all_holders_of_a_write_are_down(void **state)
{
        (void)state;
        start(5, 2, 0, false);
        must_write(PUT_SMALL);
        down(A);
        must_write(PUT_SMALL);
        down(B);
        down(C);
        up(A);
        read_and_list();
        end();
}

static void test_last_holder_knows_every_write(void **state)
{
        (void)state;
        start(5, 3, 0, false);
        must_write(PUT_SMALL);
        down(A);
        down(B);
        read_and_list();
        end();
}

static void test_disk_is_lost_while_the_other_holder_is_down(void **state)
{
        (void)state;
        start(4, 2, 0, false);
        must_write(PUT_SMALL);
        lose_disk(B);
        down(A);
        read_and_list();
        (void)rebalance_all();
        (void)rebalance_all();
        world_inform_all();
        read_and_list();
        end();
}

/* B has the chunk that A has lost, so a read must not report corrupt data while B cannot be reached. */
static void test_lost_chunk_is_only_at_an_unreachable_holder(void **state)
{
        (void)state;
        char data[OBJECT_MAX];
        struct content *c;
        start(4, 2, 0, false);
        disks_open(A);
        disks_spread();
        world_inform_all();
        must_write(PUT_SLICED);
        lose_disk(A);
        disk_is_given_up();
        assert_ok(store_open_object(disks.store, &(struct obj_key){ w.bucket.bid, histories->name }, &c));
        size_t size = (size_t)content_meta(c)->size;
        w.caller = A;
        B->running = false;
        AUTO_ERR struct err *e = content_read(c, 0, data, size);
        require(err_code(e) == ERR_UNAVAILABLE, "data that has an intact copy is reported as corrupt");
        B->running = true;
        assert_ok(content_read(c, 0, data, size));
        content_unref(c);
        end();
}

/* A keeps the record of its copy or slice. After the repair, its data must replace that of B. */
static void test_spread_data_loses_a_disk(void **state)
{
        (void)state;
        for (unsigned data_slices = 0; data_slices <= 2; data_slices += 2) {
                uint64_t lacking;
                start(4, 2, data_slices, false);
                disks_open(A);
                disks_spread();
                world_inform_all();
                must_write(PUT_SLICED);
                lose_disk(A);
                uint64_t bid = w.bucket.bid | (data_slices > 0 ? BID_SLICES | BID_LAYOUTS : 0);
                require(store_count_lacking(disks.store, bid, &lacking) == NULL && lacking == 1, "no chunk was lost");
                require(request(READ, A, histories), "a lost chunk fails a read");
                require(rebalance_all(), "the loss of a disk is not repaired");
                require(store_count_lacking(disks.store, bid, &lacking) == NULL && lacking == 0, "a chunk was not repaired");
                down(B);
                require(request(READ, A, histories), "the repaired data cannot be read");
                end();
        }
}

static void test_disk_returns_with_a_deleted_version(void **state)
{
        (void)state;
        start(4, 2, 0, true);
        disks_open(A);
        world_inform_all();
        for (int i = 0; i < 3; i++)
                must_write(PUT_FILE);
        lose_disk(A);
        down(A);
        for (int i = 0; i < 3; i++)
                must_write(DROP_VERSION);
        up(A);
        must_write(PUT_FILE);
        disk_returns();
        read_and_list();
        end();
}

static void start_with_a_disk_given_up(void)
{
        start(4, 2, 0, false);
        disks_open(A);
        world_inform_all();
        must_write(PUT_FILE);
        lose_disk(A);
        require(rebalance_all(), "the loss of a disk is not repaired");
        disk_is_given_up();
}

static void test_disk_returns_after_its_name_has_moved(void **state)
{
        (void)state;
        start_with_a_disk_given_up();
        drain(A);
        (void)rebalance_all();
        world_inform_all();
        must_write(DELETE);
        purge(B);
        purge(C);
        end();
}

static void test_disk_returns_after_a_purge(void **state)
{
        (void)state;
        start_with_a_disk_given_up();
        resilver();
        must_write(DELETE);
        unsigned purges = sim.purges;
        purge(A);
        purge(B);
        require(sim.purges == purges + 2, "tombstones wait for a disk that was given up");
        end();
}

/* Both disks of A have the same revision. A drops the name, and then holds it again. */
static void test_name_is_dropped_from_one_of_two_disks(void **state)
{
        (void)state;
        for (int returns_first = 0; returns_first < 2; returns_first++) {
                start(4, 2, 0, true);
                disks_open(A);
                world_inform_all();
                for (int i = 0; i < 3; i++)
                        must_write(PUT_FILE);
                lose_disk(A);
                require(rebalance_all(), "the loss of a disk is not repaired");
                if (returns_first)
                        disk_returns();
                drain(A);
                (void)rebalance_all();
                if (!returns_first)
                        disk_returns();
                resilver();
                return_to_service(A);
                world_inform_all();
                read_and_list();
                require(stored_state(A, histories).rows == stored_state(B, histories).rows, "an owner lacks versions");
                end();
        }
}

static bool write_under_the_next_epoch(const struct transit *t)
{
        (void)t;
        down(E);
        write_without(C, PUT_SMALL);
        return false;
}

static void test_epoch_changes_during_a_takeover(void **state)
{
        (void)state;
        start(5, 2, 0, false);
        down(A);
        w.intercept = write_under_the_next_epoch;
        read_and_list();
        w.intercept = NULL;
        down(B);
        up(A);
        read_and_list();
        end();
}

/* A has an outdated copy, and reads the current one from another holder. */
static void return_with_an_old_large_object(void)
{
        start(5, 3, 0, false);
        sim.relays = true;
        must_write(PUT_FILE);
        down(A);
        must_write(PUT_FILE);
        up(A);
}

static void test_owner_returns_with_an_old_large_object(void **state)
{
        (void)state;
        return_with_an_old_large_object();
        require(request(ANYWHERE, E, histories), "an object is unavailable although its targets are up");
        end();
}

static bool write_before_the_source_is_read(const struct transit *t)
{
        if (str_starts(t->rq.target, STR("/data/record")))
                write_without(t->to == B ? C : B, PUT_FILE);
        return false;
}

static void test_source_of_a_read_gets_a_write(void **state)
{
        (void)state;
        return_with_an_old_large_object();
        down(D);
        w.intercept = write_before_the_source_is_read;
        (void)request(READ, A, histories);
        w.intercept = NULL;
        down(A);
        down(deaf == B ? C : B);
        read_and_list();
        end();
}

static void must_read_and_list(void)
{
        world_inform_all();
        for (struct history *h = histories; h < histories + NAMES; h++)
                require(request(READ, an_owner(h), h), "an object is unavailable although it has a witness");
        require(request(LIST, an_owner(histories), histories), "a list fails although every name has a witness");
}

/* A stays down, and the name is on B and C. */
static void repair_without_the_owner(void)
{
        start(5, 2, 0, false);
        must_write(PUT_SMALL);
        down(A);
        (void)rebalance_all();
        world_inform_all();
}

static void test_repair_outlasts_a_decommission(void **state)
{
        (void)state;
        repair_without_the_owner();
        drain(B);
        (void)rebalance_all();
        remove_member(B);
        must_read_and_list();
        end();
}

static void test_repair_outlasts_a_lost_disk(void **state)
{
        (void)state;
        repair_without_the_owner();
        lose_disk(B);
        must_read_and_list();
        (void)rebalance_all();
        require(!B->doubtful, "the repair of a disk waits for a target whose own repair is complete");
        end();
}

static void test_all_repaired_copies_are_lost(void **state)
{
        (void)state;
        repair_without_the_owner();
        lose_disk(B);
        sim.loss_pending = false;
        lose_disk(C);
        read_and_list();
        (void)rebalance_all();
        read_and_list();
        end();
}

static void test_holder_is_removed_before_the_repair(void **state)
{
        (void)state;
        start(5, 2, 0, false);
        must_write(PUT_SMALL);
        down(B);
        remove_member(B);
        down(A);
        read_and_list();
        end();
}

static void test_update_of_an_earlier_owner_arrives(void **state)
{
        (void)state;
        start(4, 2, 0, false);
        must_write(PUT_SMALL);
        write_and_crash(PUT_SMALL);
        (void)rebalance_all();
        deliver_all_late();
        read_and_list();
        down(B);
        read_and_list();
        end();
}

static void test_update_arrives_after_a_purge(void **state)
{
        (void)state;
        start(3, 2, 0, false);
        w.intercept = repeat_updates;
        must_write(PUT_SMALL);
        w.intercept = NULL;
        must_write(DELETE);
        purge(A);
        purge(B);
        deliver_all_late();
        down(A);
        read_and_list();
        end();
}

static void test_all_holders_leave(void **state)
{
        (void)state;
        start(5, 2, 0, false);
        must_write(PUT_FILE);
        drain(A);
        drain(B);
        (void)rebalance_all();
        read_and_list();
        end();
}

static void test_source_crashes_during_a_copy(void **state)
{
        (void)state;
        start(5, 3, 0, false);
        must_write(PUT_FILE);
        write_without(C, PUT_FILE);
        down(A);
        w.intercept = crash_when_copied_from;
        (void)request(READ, B, histories);
        w.intercept = NULL;
        down(B);
        read_and_list();
        end();
}

static void test_holder_returns_with_an_old_copy(void **state)
{
        (void)state;
        start(3, 2, 0, false);
        must_write(PUT_FILE);
        down(B);
        must_write(PUT_FILE);
        up(B);
        (void)request(NEARBY, B, histories);
        end();
}

static void test_owner_returns_with_a_deleted_version(void **state)
{
        (void)state;
        start(3, 2, 0, true);
        must_write(PUT_SMALL);
        write_and_crash(PUT_SMALL);
        must_write(DROP_VERSION);
        up(A);
        (void)request(LIST, B, histories);
        end();
}

/* ---- placeholders ---- */

static void fail_over_with_a_large_name(unsigned copies)
{
        start(5, copies, 0, true);
        sim.all_large = true;
        must_write(PUT_FILE);
        down(A);
        must_write(PUT_FILE);
}

static void test_only_a_placeholder_is_left(void **state)
{
        (void)state;
        fail_over_with_a_large_name(3);
        require(stored_state(D, histories).rows == 0, "a write waited for the copy of a large name");
        down(B);
        down(C);
        (void)rebalance_all();
        up(A);
        read_and_list();
        down(D);
        read_and_list();
        end();
}

static void test_list_at_the_last_target(void **state)
{
        (void)state;
        start(3, 3, 0, false);
        sim.all_large = true;
        write_without(C, PUT_SMALL);
        down(B);
        up(B);
        read_and_list();
        down(A);
        down(B);
        read_and_list();
        end();
}

/* D's placeholder is from a placement whose other holders are down, but A has a later revision. */
static void test_list_beside_an_outdated_placeholder(void **state)
{
        (void)state;
        fail_over_with_a_large_name(3);
        up(A);
        must_write(PUT_SMALL);
        down(B);
        down(C);
        require(request(LIST, A, histories), "a list fails although every name has a witness");
        end();
}

static void test_large_name_with_two_copies(void **state)
{
        (void)state;
        fail_over_with_a_large_name(2);
        lose_disk(B);
        up(A);
        read_and_list();
        end();
}

static unsigned versions_read;

static bool write_while_copying(const struct transit *t)
{
        if (t->from == D && str_starts(t->rq.target, STR("/data/object")) && ++versions_read == 2)
                must_write(PUT_FILE);
        return false;
}

static void test_write_during_the_repair_of_a_large_name(void **state)
{
        (void)state;
        fail_over_with_a_large_name(3);
        versions_read = 0;
        w.intercept = write_while_copying;
        (void)rebalance_all();
        require(stored_state(D, histories).rows == stored_state(B, histories).rows, "the repair left a version out");
        require(versions_read == 3, "the repair did not read each version once");
        end();
}

/* ---- slices ---- */

static void test_overwrite_of_slices_is_unconfirmed(void **state)
{
        (void)state;
        start(4, 2, 2, false);
        must_write(PUT_SLICED);
        write_without(B, PUT_SLICED);
        w.intercept = NULL;
        on_all(RELEASE);
        end();
}

static void test_only_record_of_slices_is_away(void **state)
{
        (void)state;
        start(4, 2, 2, false);
        write_and_crash(PUT_SLICED);
        on_all(SWEEP);
        end();
}

static void sweep_all(void)
{
        on_all(SWEEP);
}

static void sweep_under_another_owner(void)
{
        drain(A);
        (void)rebalance_all();
        world_inform_all();
        on_all(SWEEP);
        return_to_service(A);
        (void)rebalance_all();
        world_inform_all();
}

static void test_sweep_between_slices_and_record(void **state)
{
        void (*const meanwhile[])(void) = { sweep_all, sweep_under_another_owner };
        (void)state;
        for (size_t i = 0; i < ARRAY_LEN(meanwhile); i++) {
                start(4, 2, 2, false);
                sim.before_lock = meanwhile[i];
                must_write(PUT_SLICED);
                end();
        }
}

static void test_slice_has_no_other_place(void **state)
{
        (void)state;
        start(3, 2, 2, false);
        must_write(PUT_SLICED);
        drain(C);
        (void)rebalance_all();
        end();
}

/* The object is on A, and its old slices are on B and C. */
static void write_with_old_slices(void)
{
        start(5, 1, 0, false);
        assert_ok(put(&A->node, &w.bucket, histories->name, PUT_SLICED));
        write_old_slices(A, histories->name, 2, 1);
}

static void convert_old_slices(void)
{
        histories->states[0] = stored_state(A, histories);
        histories->states[0].parent = NO_PARENT;
        w.bucket.coding = (struct bucket_coding){ w.bucket.bid, 2, 1, SMALL_MAX };
        change_copies(2);
}

static void start_conversion(void)
{
        write_with_old_slices();
        convert_old_slices();
}

/* Early releases changed an ACL only at the owner. */
static void test_outdated_slices_do_not_stand_in(void **state)
{
        (void)state;
        write_with_old_slices();
        assert_ok(store_set_custom(A->node.store, &(struct obj_key){ w.bucket.bid, histories->name }, STR("\001a\001b"), true, false));
        old_slices_are_outdated = true;
        convert_old_slices();
        down(A);
        require(!request(READ, an_owner(histories), histories), "outdated slices were served");
        bring_up(A);
        end();
}

static void test_owner_fails_during_a_conversion(void **state)
{
        (void)state;
        start_conversion();
        down(A);
        read_and_list();
        end();
}

static void test_second_failure_during_a_conversion(void **state)
{
        (void)state;
        start_conversion();
        down(A);
        remove_member(A);
        down(C);
        read_and_list();
        end();
}

static bool lose_surveys(const struct transit *t)
{
        return t->to == deaf && str_starts(t->rq.target, STR("/data/replica/survey"));
}

static void test_old_owner_responds_only_about_slices(void **state)
{
        (void)state;
        start_conversion();
        drain(A);
        down(C);
        deaf = A;
        w.intercept = lose_surveys;
        read_and_list();
        end();
}

static bool lose_data_reads(const struct transit *t)
{
        return t->to == deaf && !str_starts(t->rq.target, STR("/data/replica/"));
}

/* The new owner gets the record, and then only the old slices have the data. */
static void test_old_owner_is_lost_during_the_takeover(void **state)
{
        (void)state;
        start_conversion();
        sim.relays = true;
        drain(A);
        deaf = A;
        w.intercept = lose_data_reads;
        (void)rebalance_all();
        lose_disk(A);
        end();
}

#endif
