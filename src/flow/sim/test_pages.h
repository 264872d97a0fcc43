/* flow/sim/test_pages.h: schedules with pages (docs/design/pages.md), for replica_test.c. */
#ifndef ORLOP_FLOW_SIM_TEST_PAGES_H
#define ORLOP_FLOW_SIM_TEST_PAGES_H

static unsigned update_calls;

/* How many names have the owner of the first one. */
static unsigned names_of_first_owner(void)
{
        const struct placement *p = &w.t[0].view->pub.placement;
        unsigned count = 0;
        for (const struct history *h = histories; h < histories + NAMES; h++)
                count += placement_owner(p, snapshot_digest(&w.bucket, h->name)) ==
                         placement_owner(p, snapshot_digest(&w.bucket, histories->name));
        return count;
}

/* A owns all names, and has written them. Three of the targets hold each. */
static void start_with_one_owner(unsigned members, bool versions)
{
        do
                start(members, 3, 0, versions);
        while (names_of_first_owner() < NAMES);
        must_write(PUT_PAGE);
        update_calls = 0;
}

static void read_all(void)
{
        for (struct history *h = histories; h < histories + NAMES; h++)
                (void)request(READ, an_owner(h), h);
        (void)request(LIST, an_owner(histories), histories);
}

static bool count_updates(const struct transit *t)
{
        update_calls += is_update(&t->rq);
        return false;
}

static void test_page_makes_one_call_to_each_holder(void **state)
{
        (void)state;
        for (int versions = 0; versions < 2; versions++) {
                start_with_one_owner(3, versions);
                unsigned installs = sim.shared_installs;
                w.intercept = count_updates;
                must_write(PUT_PAGE);
                must_write(DELETE_PAGE);
                require(update_calls == 4 && sim.shared_installs == installs + 4,
                        "a page was not sent or installed at once");
                for (const struct history *h = histories; h < histories + NAMES; h++)
                        require(!report_at(A, h).unconfirmed, "a page has left a name unconfirmed");
                down(A);
                must_read_and_list();
                end();
        }
}

static unsigned fatal_call;

static bool crash_at_an_update(const struct transit *t)
{
        return is_update(&t->rq) && update_calls++ == fatal_call && delay_update_and_crash(t);
}

/* No holder, or one holder, has the page. Its other call arrives after the failover. */
static void test_owner_dies_during_a_page(void **state)
{
        (void)state;
        for (unsigned variant = 0; variant < 16; variant++) {
                start_with_one_owner(variant & 8 ? 4 : 3, variant & 4);
                fatal_call = variant & 1;
                w.intercept = crash_at_an_update;
                require(!try_write(variant & 2 ? PUT_PAGE : DELETE_PAGE),
                        "a dead owner has acknowledged a page");
                w.intercept = NULL;
                down(A);
                must_read_and_list();
                deliver_all_late();
                read_all();
                up(A);
                read_all();
                end();
        }
}

static bool lose_pages(const struct transit *t)
{
        return t->to == deaf && str_starts(t->rq.target, STR("/data/replica/update-many"));
}

static void test_holder_misses_a_page(void **state)
{
        (void)state;
        for (enum write_kind kind = PUT_PAGE; kind <= DELETE_PAGE; kind++) {
                start_with_one_owner(3, false);
                deaf = B;
                w.intercept = lose_pages;
                must_write(PUT_PAGE);
                for (const struct history *h = histories; h < histories + NAMES; h++)
                        require(stamp_cmp(stored_state(B, h).stamp, stored_state(A, h).stamp) == 0,
                                "a holder lacks an acknowledged write");
                write_without(B, kind);
                for (const struct history *h = histories; h < histories + NAMES; h++)
                        require(report_at(A, h).unconfirmed && h->told < h->n - 1,
                                "a write that a holder lacks was confirmed");
                read_all();
                w.intercept = NULL;
                down(A);
                must_read_and_list();
                end();
        }
}

static void test_page_leaves_a_locked_name_out(void **state)
{
        (void)state;
        for (int at_owner = 0; at_owner < 2; at_owner++) {
                struct flow_claim claim;
                start_with_one_owner(3, false);
                struct node *n = at_owner ? &A->node : &B->node;
                assert_true(flow__try_claim(n, w.bucket.bid, histories[1].name, &claim));
                require(!try_write(PUT_PAGE), "a locked name was written");
                flow__unclaim(n, &claim);
                require(histories[0].told == 2 && histories[2].told == 2,
                        "a locked name has held up the rest of its page");
                require(histories[1].told == 1 && histories[1].n == (at_owner ? 2 : 3),
                        "a locked name was changed");
                end();
        }
}

/* Of four targets, the one that becomes a holder has none of the names. */
static void test_page_while_a_target_is_down(void **state)
{
        (void)state;
        for (unsigned variant = 0; variant < 8; variant++) {
                bool has_new_holder = variant & 1, versions = variant & 2;
                start_with_one_owner(has_new_holder ? 4 : 3, versions);
                down(variant & 4 ? A : B);
                world_inform_all();
                int states = histories->n;
                bool done = try_write(PUT_PAGE);
                require(done || (has_new_holder && versions), "a page has left a name out");
                require((histories->n == states) == (has_new_holder && versions),
                        "a page has added a version that a new holder cannot build on");
                read_all();
                up(variant & 4 ? A : B);
                read_all();
                end();
        }
}

/* B has only the record of the object. */
static void test_page_keeps_the_only_copy_of_data(void **state)
{
        (void)state;
        for (enum write_kind kind = PUT_PAGE; kind <= DELETE_PAGE; kind++) {
                defer_the_only_copy();
                int states = histories->n;
                require(!try_write(kind) && histories->n == states,
                        "a page has discarded data that a holder relies on");
                end();
        }
}

static void test_holder_fills_up_within_its_grant(void **state)
{
        (void)state;
        start_with_one_owner(3, false);
        w.level = FEATURE_LEVEL;
        world_inform_all();
        sim.pages_have_files = true;
        must_write(PUT_PAGE);
        int states = histories->n;
        B->admits_nothing = true;
        require(!try_write(PUT_PAGE) && histories->n == states,
                "a page was committed although a holder has no space for its files");
        sim.pages_have_files = B->admits_nothing = false;
        end();
}

/* A node with a lost disk takes no pages, so these schedules let the cluster recover often. */
static void recover_quietly(void)
{
        unsigned loss_pct = w.loss_pct, interleave_pct = sim.interleave_pct, stalls = sim.stalls;
        w.loss_pct = sim.interleave_pct = sim.stalls = 0;
        for (struct cluster *c = w.t; c < w.t + TARGETS; c++)
                if (c->member)
                        bring_up(c);
        (void)rebalance_all();
        world_inform_all();
        w.loss_pct = loss_pct;
        sim.interleave_pct = interleave_pct;
        sim.stalls = stalls;
}

static void test_page_schedules(void **state)
{
        uint64_t first = env_or("ORLOP_TEST_SEED", 1), seeds = env_or("ORLOP_TEST_SEEDS", 60);
        (void)state;
        sim.shared_commits = sim.shared_installs = sim.unknown_in_pages = sim.paged_files = 0;
        sim.unsettled_pages = sim.files_read_ahead = 0;
        sim.pages = true;
        for (sim.seed = first; sim.seed < first + seeds; sim.seed++) {
                w.random = hash_mix(sim.seed + (UINT64_C(1) << 40));
                begin();
                bool has_pages = names_of_first_owner() > 1;
                for (unsigned i = 0; has_pages && i < STEPS / 2; i++) {
                        if (i % 7 == 0)
                                recover_quietly();
                        if (i % 7 < 3)
                                (void)request(WRITE, an_owner(histories), histories);
                        step();
                }
                finish();
        }
        sim.pages = false;
        printf("%llu seeds with pages: %u at owners, %u at holders, %u unsettled, %u unknown "
               "outcomes, "
               "%u files, %u files read ahead\n",
               (unsigned long long)seeds, sim.shared_commits, sim.shared_installs,
               sim.unsettled_pages, sim.unknown_in_pages, sim.paged_files, sim.files_read_ahead);
        assert_true(seeds < 50 || (sim.shared_commits > 0 && sim.shared_installs > 0 &&
                                   sim.paged_files > 0 && sim.unsettled_pages > 0));
        assert_true(seeds < 200 || sim.files_read_ahead > 0);
}

#endif
