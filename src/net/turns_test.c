/* Who goes on next: one client alone without delay, of several each once in a round, and few with workers while the processor is short. */
#include "net/priv.h"
#include "os/load.h"
#include "os/test_util.h"

#define FEW 7u
#define MANY 10u

struct fixture {
        struct http_server server;
        struct net_loop lp;
        struct conn busy[MANY], other;
};

static void begin(struct fixture *f)
{
        memset(f, 0, sizeof(*f));
        f->lp.server = &f->server;
        assert_ok(loop_new(&f->lp.loop));
        net__turns_init(&f->lp.turns);
        f->lp.turns.window_ns = loop_now_ns(f->lp.loop);
        for (unsigned i = 0; i <= MANY; i++) {
                struct conn *c = i < MANY ? &f->busy[i] : &f->other;
                c->lp = &f->lp;
                c->place = i < MANY ? 3 : 60;
                list_init(&c->again);
        }
}

static void end(struct fixture *f)
{
        loop_free(f->lp.loop);
}

/* As the server does it. */
static bool waits(struct conn *c)
{
        bool w = net__turn_waits(c);
        if (w)
                net__turn_add(c);
        return w;
}

/* Nothing else tells rounds apart here: the loop does not run. */
static void next_round(struct fixture *f)
{
        f->lp.turns.round_ns = 0;
}

/* Takes those whose turn it is: how many, and the first of them. */
static unsigned turn(struct fixture *f, struct conn **ret_first, bool *ret_more)
{
        struct list list;
        unsigned n = 0;
        *ret_first = NULL;
        *ret_more = net__turns_take(&f->lp, &list);
        while (!list_empty(&list)) {
                struct conn *c = LIST_ENTRY(list.next, struct conn, again);
                list_remove(&c->again);
                *ret_first = n++ == 0 ? c : *ret_first;
        }
        return n;
}

static void test_alone(void **state)
{
        struct fixture f;
        struct conn *first;
        bool more;
        (void)state;
        begin(&f);
        for (unsigned i = 0; i < MANY; i++)
                assert_false(waits(&f.busy[i]));
        for (unsigned i = 0; i < MANY; i++)
                net__turn_add(&f.busy[i]); /* with more to send */
        assert_int_equal(turn(&f, &first, &more), MANY);
        assert_false(more);
        end(&f);
}

/* A stopped loop has no next round, and would repeat this one for ever. */
static void test_closed_connection_waits_no_longer(void **state)
{
        struct fixture f;
        struct conn *first;
        bool more;
        (void)state;
        begin(&f);
        assert_false(waits(&f.other));
        assert_false(waits(&f.busy[0]));
        assert_true(waits(&f.busy[1]));
        net__turn_drop(&f.busy[1]);
        assert_int_equal(turn(&f, &first, &more), 0);
        assert_false(more);
        end(&f);
}

static void test_each_once(void **state)
{
        struct fixture f;
        struct conn *first;
        bool more;
        (void)state;
        begin(&f);
        assert_false(waits(&f.other));
        next_round(&f);
        assert_false(waits(&f.busy[0]));
        for (unsigned i = 1; i < FEW; i++)
                assert_true(waits(&f.busy[i]));
        assert_false(waits(&f.other)); /* behind all of them, and served before */
        assert_int_equal(turn(&f, &first, &more), 0);
        assert_true(more);
        for (unsigned i = 1; i < FEW; i++) {
                next_round(&f);
                assert_false(waits(&f.other));
                assert_true(waits(&f.busy[0])); /* who comes late does not pass who waits */
                assert_int_equal(turn(&f, &first, &more), 1);
                assert_ptr_equal(first, &f.busy[i]);
        }
        next_round(&f);
        assert_int_equal(turn(&f, &first, &more), 1);
        assert_ptr_equal(first, &f.busy[0]);
        assert_false(more);
        end(&f);
}

/* Who wants much goes in rounds in which nobody else has come, or after some of those. */
static void test_fills_the_gaps(void **state)
{
        struct fixture f;
        struct conn *first;
        bool more;
        unsigned passed = 0;
        (void)state;
        begin(&f);
        assert_false(waits(&f.other));
        assert_false(waits(&f.busy[0]));
        for (unsigned i = 0; i < MANY; i++)
                assert_true(waits(&f.busy[i]));
        do {
                next_round(&f);
                assert_false(waits(&f.other));
        } while (++passed < 100 && turn(&f, &first, &more) == 0 && more);
        assert_int_equal(passed, 8);
        assert_ptr_equal(first, &f.busy[0]);
        next_round(&f);
        assert_int_equal(turn(&f, &first, &more), 1);
        end(&f);
}

static void test_workers(void **state)
{
        struct fixture f;
        struct conn *first;
        bool more;
        (void)state;
        begin(&f);
        f.server.short_until_ns = INT64_MAX;
        assert_false(net__turn_work(&f.busy[0], true));
        assert_false(waits(&f.busy[1])); /* alone it may */
        assert_false(waits(&f.other));
        next_round(&f);
        assert_true(waits(&f.busy[1]));
        assert_false(waits(&f.other));
        assert_int_equal(turn(&f, &first, &more), 0);
        assert_false(more); /* nothing to do until a worker is back, */
        assert_true(net__turn_work(&f.busy[0], false));
        next_round(&f);
        assert_int_equal(turn(&f, &first, &more), 1);
        assert_false(net__turn_work(&f.busy[0], true));
        next_round(&f);
        assert_true(waits(&f.busy[2]));
        assert_int_equal(turn(&f, &first, &more), 0);
        f.lp.turns.went_ns[3] = 0; /* or has not been for long: then there may be more */
        assert_int_equal(turn(&f, &first, &more), 1);
        assert_ptr_equal(first, &f.busy[2]);
        assert_int_equal(f.lp.turns.most[3], 2);
        f.server.short_until_ns = 0;
        next_round(&f);
        assert_false(waits(&f.busy[3])); /* the processor has time */
        loop_timer_clear(f.lp.loop, &f.lp.turns.patience);
        end(&f);
}

/* Who wants much waits for who wants little, but for some turns, and not for long. */
static void test_lets_pass(void **state)
{
        struct fixture f;
        struct conn *first;
        bool more;
        unsigned passed = 0;
        (void)state;
        begin(&f);
        f.server.short_until_ns = INT64_MAX;
        assert_false(waits(&f.other));
        assert_false(net__turn_work(&f.other, true));
        assert_false(waits(&f.busy[0])); /* nobody knows yet that more will come */
        for (unsigned i = 1; i < MANY; i++)
                assert_true(waits(&f.busy[i]));
        next_round(&f);
        assert_int_equal(turn(&f, &first, &more), 0);
        assert_false(more);
        assert_true(net__turn_work(&f.other, false));
        next_round(&f);
        assert_int_equal(turn(&f, &first, &more), 1);
        net__turn_add(first);
        do {
                assert_false(waits(&f.other));
                assert_false(net__turn_work(&f.other, true));
                next_round(&f);
                passed++;
                if (turn(&f, &first, &more) == 1)
                        break;
                assert_true(net__turn_work(&f.other, false));
        } while (passed < 100);
        assert_int_equal(passed, 8);
        net__turn_add(first);
        next_round(&f);
        assert_int_equal(turn(&f, &first, &more), 0);
        f.lp.turns.went_ns[60] -= NS_PER_SEC; /* that one waits for a disk, say */
        assert_int_equal(turn(&f, &first, &more), 1);
        loop_timer_clear(f.lp.loop, &f.lp.turns.patience);
        end(&f);
}

/* Other nodes do not take turns. */
static void test_nodes(void **state)
{
        struct fixture f;
        struct net_ident who = { .id = "n" };
        (void)state;
        begin(&f);
        for (unsigned i = 0; i < MANY; i++)
                f.busy[i].who = &who;
        assert_false(waits(&f.other));
        for (unsigned i = 0; i < MANY; i++)
                assert_false(waits(&f.busy[i]));
        end(&f);
}

static atomic_bool released;

static void hold(struct pool_task *t)
{
        (void)t;
        while (!atomic_load(&released))
                clock_sleep_ns(NS_PER_MS);
}

/* A refusal requires all three: a shortage, a backlog and a long wait. */
static void test_shedding(void **state)
{
        const struct load busy = { .cpu = 100, .disk_high = 80, .disk_max = 95 };
        const struct pool_limits one = { .max_running[POOL_DATA] = 1, .max_queued[POOL_DATA] = 1 };
        (void)state;
        for (unsigned i = 0; i < 16; i++) {
                bool shortage = i & 1, backlog = i & 2, slow = i & 4, for_turns = i & 8;
                struct pool_task tasks[2] = { { .run = hold }, { .run = hold } };
                int64_t waited = slow ? NS_PER_SEC : NS_PER_SEC / 10;
                struct fixture f;
                begin(&f);
                struct conn *c = &f.busy[0];
                assert_ok(pool_new(&one, &f.server.pool));
                atomic_store(&released, false);
                load_publish(shortage ? &busy : NULL);
                if (for_turns) {
                        f.lp.turns.queued[c->place] = backlog ? 100 : 10;
                        c->queued_ns = f.other.queued_ns = loop_now_ns(f.lp.loop) - waited;
                        assert_false(net__turn_is_shed(&f.other, POOL_DATA));
                } else {
                        atomic_store(&f.server.late_ns, waited);
                        for (unsigned k = 0; k < (backlog ? 2u : 1u); k++)
                                assert_true(pool_submit(f.server.pool, POOL_DATA, &tasks[k]));
                }
                assert_int_equal(net__turn_is_shed(c, POOL_DATA), shortage && backlog && slow);
                assert_false(net__turn_is_shed(c, POOL_CONTROL));
                struct net_ident node = { .id = "node" };
                c->who = &node;
                assert_false(net__turn_is_shed(c, POOL_DATA));
                atomic_store(&released, true);
                pool_free(f.server.pool);
                end(&f);
        }
}

int main(void)
{
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_shedding),
                cmocka_unit_test(test_closed_connection_waits_no_longer),
                cmocka_unit_test(test_alone), cmocka_unit_test(test_each_once), cmocka_unit_test(test_workers),
                                            cmocka_unit_test(test_fills_the_gaps),
                                            cmocka_unit_test(test_lets_pass), cmocka_unit_test(test_nodes) };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
