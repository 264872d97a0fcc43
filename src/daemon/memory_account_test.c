/* The shares of memory add up to less than the limit, and still serve the documented loads. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/macros.h"
#include "daemon/memory_account.h"

#define KIB (UINT64_C(1) << 10)
#define MIB (UINT64_C(1) << 20)

/* No disks make a gateway with a disk cache. */
static struct memory_facts facts(uint64_t mib, unsigned disks, uint64_t connections)
{
        uint64_t all = mib * MIB;
        return (struct memory_facts){ .limit = all,
                                      .page_cache = all,
                                      .requests = all / 4,
                                      .cache = MIN(all / 16, (disks > 0 ? 64 : 1024) * MIB),
                                      .connections = connections,
                                      .disks = disks,
                                      .is_gateway = disks == 0,
                                      .has_disk_cache = disks == 0 };
}

/* The sizes are from docs/deploy/sizing.md. */
static void check_sum(const struct memory_facts *f)
{
        struct memory_account a = memory_account_make(f);
        uint64_t sum = 8 * MIB + f->requests;

        if (f->is_gateway)
                sum += 130 * KIB * a.connections;
        else
                sum += 24 * MIB + 600 * KIB * f->disks +
                       MAX(30 * KIB * a.connections, 70 * KIB * a.tls_connections);
        for (unsigned i = 0; i < MEMORY_USERS; i++)
                sum += a.shares.bytes[i];
        assert_in_range(a.total, sum, f->limit - 1);
        assert_true(a.shares.bytes[MEMORY_WRITE_BUFFERS] >= 2 * MIB * f->disks);
}

static void test_the_sum_is_below_the_limit(void **state)
{
        (void)state;
        for (uint64_t mib = 128; mib < 8 * MIB; mib += mib / 7)
                for (unsigned disks = 0; disks <= MIN(mib / 16, UINT64_C(64)); disks++)
                        for (uint64_t connections = 640; connections < 6000000; connections *= 8) {
                                struct memory_facts f = facts(mib, disks, connections);
                                check_sum(&f);
                        }
}

static void test_a_small_node_admits_a_thousand_paused_downloads(void **state)
{
        struct memory_facts f = facts(256, 12, 100000);
        (void)state;
        assert_in_range(memory_account_make(&f).tls_connections, 1050, 1100);
}

static void test_a_large_node_has_the_full_shares(void **state)
{
        struct memory_facts f = facts(256 << 10, 12, 327680);
        struct memory_account a = memory_account_make(&f);
        (void)state;
        assert_int_equal(a.tls_connections, f.connections);
        assert_int_equal(a.shares.bytes[MEMORY_WRITE_BUFFERS], f.limit / 8);
        assert_int_equal(a.shares.bytes[MEMORY_CACHE], f.cache);
}

static void test_a_tiny_limit_gives_the_least_shares(void **state)
{
        struct memory_facts f = facts(16, 1, 640);
        struct memory_account a = memory_account_make(&f);
        (void)state;
        assert_int_equal(a.tls_connections, 16);
        assert_int_equal(a.shares.bytes[MEMORY_CACHE], 4 * MIB);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_the_sum_is_below_the_limit),
                cmocka_unit_test(test_a_small_node_admits_a_thousand_paused_downloads),
                cmocka_unit_test(test_a_large_node_has_the_full_shares),
                cmocka_unit_test(test_a_tiny_limit_gives_the_least_shares),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
