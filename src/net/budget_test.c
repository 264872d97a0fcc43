/* The memory of all requests: its limit, and the share of each client's address. */
#include "net/budget.h"
#include "os/test_util.h"

static struct http_budget budget;

static void test_limit(void **state)
{
        (void)state;
        struct http_charge one = { 0 }, other = { 0 };
        budget.max = 100;
        assert_err(http_budget_take(&budget, &one, 101), ERR_TOO_LARGE);
        assert_ok(http_budget_take(&budget, &one, 30));
        assert_ok(http_budget_take(&budget, &one, 30));
        assert_err(http_budget_take(&budget, &one, 41), ERR_TOO_LARGE); /* with its own 60 */
        assert_err(http_budget_hold(&budget, &one, STR("a"), 41), ERR_TOO_LARGE);
        assert_err(http_budget_take(&budget, &other, 41), ERR_OVERLOAD);
        assert_ok(http_budget_take(&budget, &other, 40)); /* a refusal is not counted */
        http_budget_release(&one);
        http_budget_release(&one);
        assert_int_equal(budget.used, 40);
        http_budget_release(&other);
        assert_ok(http_budget_hold(&budget, &one, STR("a"), 90)); /* one large response fits */
        http_budget_release(&one);
        assert_int_equal(budget.used + budget.held, 0);
}

/* Admits requests of one byte until one is refused, and collects them in `all`. */
static size_t hold_all(struct http_charge *all, struct str address)
{
        for (;;) {
                struct http_charge c = { 0 };
                AUTO_ERR struct err *e = http_budget_hold(&budget, &c, address, 1);
                if (e)
                        return all->held;
                *all = (struct http_charge){ &budget, all->used + 1, all->held + 1, c.client };
        }
}

static void test_shares(void **state)
{
        (void)state;
        struct http_charge c[5] = { 0 };
        budget.max = 3200;
        assert_int_equal(hold_all(&c[0], STR("10.0.0.1")), 1600);
        assert_false(http_budget_is_modest(&budget, STR("10.0.0.1")));
        assert_true(http_budget_is_modest(&budget, STR("10.0.0.2")));
        assert_int_equal(hold_all(&c[1], STR("10.0.0.2")), 600);
        assert_int_equal(hold_all(&c[2], STR("")), 200);
        assert_int_equal(hold_all(&c[3], STR("10.0.0.3")), 200);
        assert_ok(http_budget_take(&budget, &c[4], 400));
        for (size_t i = 0; i < ARRAY_LEN(c); i++)
                http_budget_release(&c[i]);
        assert_ok(http_budget_take(&budget, &c[1], 1000));
        assert_ok(http_budget_hold(&budget, &c[1], STR("10.0.0.2"), 1));
        assert_int_equal(budget.held, 1001);
        assert_int_equal(hold_all(&c[1], STR("10.0.0.2")), 1600);
        http_budget_release(&c[1]);
}

int main(void)
{
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_limit),
                                            cmocka_unit_test(test_shares) };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
