/* A held body returns its bytes from memory or from an encrypted file, and gives all memory back. */
#include "flow/write/held_body.h"

#include "os/bulk.h"
#include "store/test_store.h"

static char data[2 * LARGE_IO_SIZE + 70001], copy[sizeof(data)];
static struct http_budget budget;

static void round_trip(struct held_body *h, bool in_memory)
{
        const size_t size = (size_t)h->size;
        assert_int_equal(h->windows != NULL, in_memory);
        for (size_t at = 0, step = 300007; at < size; at += step)
                flow_held_body_add(h, data + at, MIN(step, size - at));
        const struct flow_source source = flow_held_body_source(h);
        assert_ok(flow__source_read(&source, 1, copy, size - 1));
        assert_int_equal(memcmp(copy, data + 1, size - 1), 0);
        if (!in_memory) {
                assert_ok(file_pread_full(h->fd, copy, 64, 0));
                assert_int_not_equal(memcmp(copy, data, 64), 0);
        }
        flow_held_body_fini(h);
}

static void test_round_trip(void **state)
{
        struct held_body first, second;
        struct test_store t;
        (void)state;
        test_store_begin(&t, 1);
        struct buffers *pool = buffers_new(4 * LARGE_IO_SIZE);
        flow_held_body_init(&first, t.s, &budget, NULL, sizeof(data), pool);
        flow_held_body_init(&second, t.s, &budget, NULL, sizeof(data), pool);
        round_trip(&first, true);
        round_trip(&second, false);
        flow_held_body_init(&first, NULL, &budget, NULL, sizeof(data), pool); /* a gateway */
        round_trip(&first, true);
        flow_held_body_init(&first, t.s, &budget, NULL, UINT64_C(1) << 60, pool);
        assert_false(flow_held_body_exists(&first));
        buffers_free(pool);
        test_store_end(&t);
}

static void test_short_body_without_a_store(void **state)
{
        const size_t size = HELD_BODY_BUFFERS * BULK_SIZE;
        struct held_body first, second;
        (void)state;
        atomic_store(&budget.max, 8 * (size + BULK_SIZE));
        flow_held_body_init(&first, NULL, &budget, NULL, size, NULL);
        flow_held_body_init(&second, NULL, &budget, NULL, BULK_SIZE + 1,
                            NULL); /* beyond its share */
        assert_false(flow_held_body_exists(&second));
        assert_int_equal(atomic_load(&budget.used), size);
        round_trip(&first, true);
        assert_int_equal(atomic_load(&budget.used), 0);

        flow_held_body_init(&first, NULL, &budget, NULL, size + 1, NULL);
        assert_false(flow_held_body_exists(&first));

        flow_held_body_init(&first, NULL, &budget, NULL, 1000, NULL);
        assert_true(flow_held_body_exists(&first));
        flow_held_body_add(&first, data, 1001); /* longer than announced */
        assert_false(flow_held_body_exists(&first));
        assert_int_equal(atomic_load(&budget.used), 0);
}

int main(void)
{
        for (size_t i = 0; i < sizeof(data); i += 97)
                data[i] = (char)(i % 251);
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_round_trip),
                                            cmocka_unit_test(test_short_body_without_a_store) };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
