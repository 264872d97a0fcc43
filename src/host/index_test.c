/* How often the disk of a gateway hits, for the patterns of training and serving. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/hash.h"
#include "host/index.h"
#include "os/clock.h"

#define SIZE 65536u
#define ROOM 1000u /* in segments */
#define LIMIT ((uint64_t)ROOM * SIZE)
#define SET_MAX (10 * ROOM)

static int64_t now;

static bool hits(struct host_index *x, uint64_t set, uint64_t number)
{
        const struct host_span s = { .key = { set << 48 | number, set << 32 | number },
                                     .object_size = SIZE,
                                     .to = SIZE };
        struct host_key victim;
        host__index_hit(x, s.key, ++now);
        if (host__index_has(x, s.key))
                return true;
        if (host__index_admit(x, &s, LIMIT, now))
                host__index_written(x, s.key, SIZE);
        while (host__index_evict(x, LIMIT, now, &victim))
                assert_false(host__index_has(x, victim));
        assert_true(host__index_bytes(x) <= LIMIT);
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
                struct host_index *x = host__index_new(1 << 20, NULL);
                assert_int_equal(epoch(x, 1, size), 0);
                for (unsigned i = 0; i < 5; i++)
                        assert_int_equal(epoch(x, 1, size), ROOM);
                host__index_free(x);
        }
}

static void test_what_fits_returns_with_its_next_load(void **state)
{
        (void)state;
        struct host_index *x = host__index_new(1 << 20, NULL);
        for (unsigned round = 0; round < 3; round++) {
                for (unsigned model = 1; model <= 3; model++) {
                        assert_int_equal(epoch(x, model, ROOM * 3 / 4), 0);
                        assert_int_equal(epoch(x, model, ROOM * 3 / 4), ROOM * 3 / 4);
                }
                (void)epoch(x, 9, 4 * ROOM);
        }
        host__index_free(x);
}

static void test_models_that_take_turns_are_cached_by_one_load(void **state)
{
        (void)state;
        for (unsigned size = ROOM / 5; size < ROOM; size += ROOM / 5) {
                struct host_index *x = host__index_new(1 << 20, NULL);
                for (unsigned turn = 0; turn <= 28; turn++)
                        (void)epoch(x, 1 + turn % 7, size);
                assert_int_equal(epoch(x, 1, size), size);
                host__index_free(x);
        }
}

/* Each folder looks like a model, until its return has proved useless. */
static void test_a_cycle_of_folders_settles(void **state)
{
        (void)state;
        struct host_index *x = host__index_new(1 << 20, NULL);
        for (unsigned round = 0; round < 6; round++) {
                unsigned count = 0;
                for (unsigned folder = 1; folder <= 40; folder++)
                        count += epoch(x, folder, ROOM / 10);
                assert_true(round < 2 || count == ROOM);
        }
        host__index_free(x);
}

static void test_a_part_of_a_large_set_takes_over(void **state)
{
        (void)state;
        for (unsigned idle = 0; idle < 2; idle++) {
                struct host_index *x = host__index_new(1 << 20, NULL);
                (void)epoch(x, 1, 4 * ROOM);
                (void)epoch(x, 2, ROOM);
                now += NS_PER_SEC * 3600 * 25 * idle;
                for (unsigned i = 0; i < (idle ? 1 : 3); i++)
                        assert_int_equal(epoch(x, 1, ROOM), 0);
                assert_int_equal(epoch(x, 1, ROOM), ROOM);
                host__index_free(x);
        }
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_epochs_hit_the_whole_cache),
                cmocka_unit_test(test_what_fits_returns_with_its_next_load),
                cmocka_unit_test(test_models_that_take_turns_are_cached_by_one_load),
                cmocka_unit_test(test_a_cycle_of_folders_settles),
                cmocka_unit_test(test_a_part_of_a_large_set_takes_over),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
