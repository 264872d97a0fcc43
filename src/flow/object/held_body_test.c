/* A held body returns its bytes across the borders of windows, and gives all memory back. */
#include "flow/object/held_body.h"

#include "store/test_store.h"

static void test_round_trip(void **state)
{
        static char data[STORE_WINDOW_MAX + 70001], copy[sizeof(data)];
        struct held_body first = { .size = 0 }, second = { .size = 0 };
        struct test_store t;
        (void)state;
        for (size_t i = 0; i < sizeof(data); i += 97)
                data[i] = (char)(i % 251);
        test_store_begin(&t, 1);
        t.s->o.page_cache = STORE_WINDOW_MAX * 3 * 16; /* for three windows */
        assert_false(flow__held_body_init(&first, t.s, HELD_BODY_WINDOWS * STORE_WINDOW_MAX + 1));
        assert_true(flow__held_body_init(&first, t.s, sizeof(data)));
        assert_false(flow__held_body_init(&second, t.s, 3 * STORE_WINDOW_MAX));
        for (size_t at = 0, step = 100003; at < sizeof(data); at += step)
                flow__held_body_write(&first, at, data + at, MIN(step, sizeof(data) - at));
        const struct flow_source source = flow__held_body_source(&first);
        assert_ok(flow__source_read(&source, 1, copy, sizeof(data) - 1));
        assert_int_equal(memcmp(copy, data + 1, sizeof(data) - 1), 0);
        flow__held_body_fini(&first);
        assert_true(flow__held_body_init(&second, t.s, 2 * STORE_WINDOW_MAX));
        flow__held_body_fini(&second);
        test_store_end(&t);
}

int main(void)
{
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_round_trip) };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
