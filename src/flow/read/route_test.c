/* Where each kind of GET is redirected. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/macros.h"
#include "flow/read/route.h"

#define LONG .hops_left = 3, .length = 64 << 20
#define SHORT .hops_left = 3, .length = 100

static void test_routes(void **state)
{
        static const struct {
                enum read_route route;
                struct read_facts facts;
        } rows[] = {
                { READ_HERE, { LONG } },
                { READ_TO_OWNER, { LONG, .is_elsewhere = true } },
                { READ_TO_NEXT_TARGET, { LONG, .is_hot = true } },
                { READ_HERE, { SHORT, .is_hot = true } },
                { READ_TO_NEXT_TARGET, { SHORT, .is_hot = true, .is_elsewhere = true } },
                { READ_TO_OWNER, { .hops_left = 1, .is_hot = true, .is_elsewhere = true } },
                { READ_HERE, { LONG, .is_hot = true, .is_busy = true, .needs_owner = true } },
                { READ_HERE, { LONG, .is_hot = true, .is_elsewhere = true, .was_spread = true } },
                { READ_TO_OWNER,
                  { LONG, .is_elsewhere = true, .was_spread = true, .needs_owner = true } },
                { READ_TO_IDLE_HOLDER, { LONG, .is_busy = true } },
                { READ_HERE, { SHORT, .is_busy = true } },
                { READ_HERE, { LONG, .is_busy = true, .was_spread = true } },
                { READ_HERE, { LONG, .is_busy = true, .is_sliced = true } },
                { READ_HERE, { LONG, .is_busy = true, .is_rebalancing = true } },
                { READ_TO_THIS_HOLDER, { SHORT, .s3_least = 100 } },
                { READ_HERE, { SHORT, .s3_least = 101 } },
                { READ_HERE, { LONG, .s3_least = 100, .is_sliced = true } },
        };
        (void)state;
        for (size_t i = 0; i < ARRAY_LEN(rows); i++)
                if (flow_read_route(&rows[i].facts) != rows[i].route)
                        fail_msg("row %zu has route %d", i, flow_read_route(&rows[i].facts));
}

int main(void)
{
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_routes) };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
