/* cluster/member/discover_test.c: who makes the cluster, whatever order nodes ask in, and whomever their names name. */
#include "cluster/member/test_member.h"

#include "cluster/discover.h"

#define NODES 5
#define SECRET STR("0123456789abcdef")

static struct pool *pool;

struct newcomer {
        char address[64], names[256];
        uint16_t port;
        struct discover *d;
        bool done;
};

/* Each knows itself and the two behind it. */
static void newcomers_start(struct newcomer *list, unsigned n)
{
        for (unsigned i = 0; i < n; i++) {
                list[i].port = test_free_port();
                snprintf(list[i].address, sizeof(list[i].address), "127.0.0.1:%u", list[i].port);
        }
        for (unsigned i = 0; i < n; i++) {
                struct newcomer *c = &list[i];
                snprintf(c->names, sizeof(c->names), "%.40s,%.40s,%.40s", c->address, list[(i + 1) % n].address, list[(i + 2) % n].address);
                const struct discover_opts o = { .secret = SECRET, .names = str_of(c->names), .expect = 3, .listen = c->address,
                                                 .host = "127.0.0.1", .port = c->port, .pool = pool };
                assert_ok(discover_new(&o, &c->d));
        }
}

/* Rounds in a random order, until somebody makes the cluster; he goes on to be asked. Afterwards nobody else does. */
static void test_one_makes_it(void **state)
{
        struct newcomer list[NODES] = { { .port = 0 } };
        unsigned seed = getenv("SEED") ? (unsigned)strtoul(getenv("SEED"), NULL, 10) : (unsigned)getpid(), makers = 0;
        (void)state;
        print_message("seed %u\n", seed);
        newcomers_start(list, NODES);
        for (unsigned after = 0; after < 4 * NODES; after += makers) {
                struct newcomer *c = &list[(unsigned)rand_r(&seed) % NODES];
                AUTO_BUF struct buf token = BUF_INIT;
                if (c->done)
                        continue;
                assert_ok(discover_round(c->d, &c->done, &token));
                assert_int_equal(token.n, 0);
                makers += c->done;
        }
        assert_int_equal(makers, 1);
        for (unsigned i = 0; i < NODES; i++)
                discover_free(list[i].d);
}

static void test_refused(void **state)
{
        struct discover *d;
        struct discover_opts o = { .secret = STR("short"), .names = STR("a:1"), .expect = 1, .listen = "127.0.0.1:0", .host = "a", .port = 1, .pool = pool };
        (void)state;
        assert_err(discover_new(&o, &d), ERR_INVALID);
        o.secret = SECRET;
        o.names = STR("a:1,b");
        assert_err(discover_new(&o, &d), ERR_INVALID);
}

int main(void)
{
        static const struct CMUnitTest tests[] = { cmocka_unit_test(test_one_makes_it), cmocka_unit_test(test_refused) };
        if (test_pool_new(&pool))
                return 1;
        int failed = cmocka_run_group_tests(tests, NULL, NULL);
        pool_free(pool);
        return failed;
}
