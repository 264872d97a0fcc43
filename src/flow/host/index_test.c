/* How often the disk of a gateway hits, for the patterns of training and serving. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/hash.h"
#include "flow/host/index.h"
#include "os/clock.h"

#define ROOM 1000u /* in segments */
#define LIMIT ((uint64_t)ROOM * HOST_BLOCK)
#define SET_MAX (10 * ROOM)

static int64_t now;

static bool hits(struct host_index *x, uint64_t set, uint64_t number)
{
        const struct host_piece p = { .key = { set, set << 32 | number },
                                      .segment_size = HOST_BLOCK,
                                      .n = HOST_BLOCK };
        struct host_key victim;
        if (flow__host_index_use(x, p.key, ++now))
                return true;
        if (flow__host_index_admit(x, &p, LIMIT, now))
                flow__host_index_written(x, p.key, p.n);
        while (flow__host_index_evict(x, LIMIT, now, &victim))
                assert_false(flow__host_index_use(x, victim, now));
        assert_true(flow__host_index_bytes(x) <= LIMIT);
        return false;
}

/* Reads a data set in a new order, and counts the hits. */
static unsigned epoch(struct host_index *x, uint64_t set, unsigned size)
{
        static unsigned order[SET_MAX];
        unsigned count = 0;
        for (unsigned i = 0; i < size; i++) {
                uint64_t other = hash_mix((uint64_t)++now) % (i + 1);
                order[i] = order[other];
                order[other] = i;
        }
        for (unsigned i = 0; i < size; i++)
                count += hits(x, set, order[i]);
        return count;
}

static void test_epochs_hit_the_whole_cache(void **state)
{
        (void)state;
        for (unsigned size = ROOM; size <= SET_MAX; size += 3 * ROOM) {
                struct host_index *x = flow__host_index_new(1 << 20);
                assert_int_equal(epoch(x, 1, size), 0);
                for (unsigned i = 0; i < 5; i++)
                        assert_int_equal(epoch(x, 1, size), ROOM);
                flow__host_index_free(x);
        }
}

static void test_another_data_set_takes_over(void **state)
{
        (void)state;
        struct host_index *x = flow__host_index_new(1 << 20);
        (void)epoch(x, 1, ROOM);
        (void)epoch(x, 2, ROOM);
        assert_int_equal(epoch(x, 2, ROOM), ROOM);
        for (unsigned i = 0; i < 3; i++)
                assert_int_equal(epoch(x, 1, ROOM), 0);
        assert_int_equal(epoch(x, 1, ROOM), ROOM);
        now += NS_PER_SEC * 3600 * 25;
        (void)epoch(x, 2, ROOM);
        assert_int_equal(epoch(x, 2, ROOM), ROOM);
        flow__host_index_free(x);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_epochs_hit_the_whole_cache),
                cmocka_unit_test(test_another_data_set_takes_over),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
