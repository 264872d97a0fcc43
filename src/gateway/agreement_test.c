/* A gateway changes its cluster only after a minute in which all responses have named the same. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "gateway/agreement.h"
#include "os/clock.h"

enum { NONE, OLD, NEW };

static int64_t now;

/* Adds a response every two seconds, and returns the cluster that may then be used. */
static uint64_t after(struct agreement *a, uint64_t cluster, unsigned seconds)
{
        for (unsigned i = 0; i < seconds; i += 2) {
                now += 2 * NS_PER_SEC;
                gateway__agreement_add(a, cluster, now);
        }
        return a->rival == 0 ? a->cluster : NONE;
}

static void test_mixed_responses_permit_no_cluster(void **state)
{
        (void)state;
        for (uint64_t winner = OLD; winner <= NEW; winner++) {
                struct agreement a = { .cluster = 0 };
                assert_int_equal(after(&a, OLD, 2), OLD);
                for (unsigned seconds = 2; seconds <= 60; seconds += 2) {
                        assert_int_equal(after(&a, NEW, seconds), NONE);
                        assert_int_equal(after(&a, OLD, seconds), NONE);
                }
                assert_int_equal(after(&a, winner, 62), winner);
        }
}

static void test_an_outage_is_no_agreement(void **state)
{
        (void)state;
        struct agreement a = { .cluster = OLD };
        assert_int_equal(after(&a, NEW, 2), NONE);
        now += 3600 * NS_PER_SEC;
        assert_int_equal(after(&a, NEW, 2), NONE);
        assert_int_equal(after(&a, NEW, 20), NEW);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_mixed_responses_permit_no_cluster),
                cmocka_unit_test(test_an_outage_is_no_agreement),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
