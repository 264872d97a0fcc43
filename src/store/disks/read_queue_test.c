/* The depth of a disk's read queue, and the order of its slots and readers. */
#include "store/disks/read_queue.h"

#include "os/clock.h"
#include "os/test_util.h"

static struct read_queue queue;
static const _Atomic unsigned healthy = 0, stuck = 1;

static struct read_slot *try_take(uint64_t bytes)
{
        return read_queue_take(&queue, bytes, &stuck);
}

static unsigned take_all(uint64_t bytes, struct read_slot **slots)
{
        unsigned n = 0;
        for (struct read_slot *slot; (slot = try_take(bytes)) != NULL;)
                slots[n++] = slot;
        return n;
}

static void test_depth_and_reuse(void **state)
{
        struct read_slot *slots[ARRAY_LEN(queue.slots)] = { NULL };
        (void)state;
        read_queue_init(&queue);
        assert_int_equal(take_all(READ_SMALL_MAX + 1, slots), READ_LARGE_DEPTH);
        assert_int_equal(take_all(READ_SMALL_MAX, slots), READ_SMALL_DEPTH);
        for (unsigned i = 0; i < 3; i++) {
                queue.slots[i].last.length = i < 2 ? 1 : 0;
                read_queue_give(&queue.slots[i]);
        }
        assert_null(try_take(READ_LARGE_MAX));
        assert_ptr_equal(try_take(1), &queue.slots[2]); /* it has no read to wait for */
        assert_ptr_equal(try_take(1), &queue.slots[0]);
        assert_ptr_equal(try_take(1), &queue.slots[1]);
        read_queue_fini(&queue);
}

static void take_large(void *ret)
{
        *(struct read_slot **)ret = read_queue_take(&queue, READ_LARGE_MAX, &healthy);
}

static unsigned count_waiting(void)
{
        unsigned n = 0;
        LOCK_SCOPE(&queue.large.lock);
        LIST_FOREACH (link, &queue.large.waiting)
                n++;
        return n;
}

static void test_readers_are_served_in_order(void **state)
{
        struct read_slot *slots[ARRAY_LEN(queue.slots)] = { NULL }, *got[4];
        struct thread *readers[ARRAY_LEN(got)];
        (void)state;
        read_queue_init(&queue);
        (void)take_all(READ_LARGE_MAX, slots);
        for (unsigned i = 0; i < ARRAY_LEN(got); i++) {
                assert_ok(thread_start(&readers[i], "reader", THREAD_OTHER, take_large, &got[i]));
                while (count_waiting() <= i)
                        clock_sleep_ns(NS_PER_MS);
        }
        for (unsigned i = 0; i < ARRAY_LEN(got); i++) {
                read_queue_give(slots[i]);
                assert_null(try_take(READ_LARGE_MAX)); /* a newcomer cannot overtake */
                thread_join(readers[i]);
                assert_ptr_equal(got[i], slots[i]);
        }
        read_queue_fini(&queue);
}

static void take_for_repair(void *ret)
{
        read_queue_set_repairing(true);
        take_large(ret);
}

static void test_repairs_get_every_third_slot(void **state)
{
        static const unsigned order[] = { 0, 1, 5, 2, 3, 6, 4 }; /* 5 and 6 repair */
        struct read_slot *slots[ARRAY_LEN(queue.slots)] = { NULL }, *got[ARRAY_LEN(order)];
        struct thread *readers[ARRAY_LEN(got)];
        (void)state;
        read_queue_init(&queue);
        (void)take_all(READ_LARGE_MAX, slots);
        for (unsigned i = 0; i < ARRAY_LEN(got); i++) {
                assert_ok(thread_start(&readers[i], "reader", THREAD_OTHER,
                                       i < 5 ? take_large : take_for_repair, &got[i]));
                while (count_waiting() <= i)
                        clock_sleep_ns(NS_PER_MS);
        }
        for (unsigned i = 0; i < ARRAY_LEN(got); i++)
                read_queue_give(slots[i]);
        for (unsigned i = 0; i < ARRAY_LEN(got); i++) {
                thread_join(readers[order[i]]);
                assert_ptr_equal(got[order[i]], slots[i]);
        }
        read_queue_fini(&queue);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_depth_and_reuse),
                cmocka_unit_test(test_readers_are_served_in_order),
                cmocka_unit_test(test_repairs_get_every_third_slot),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
