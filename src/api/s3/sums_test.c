/* Contents get their own sums, whoever sums them; one that can not be read fails alone. */
#include "api/s3/sums.h"

#include <stdatomic.h>

#include "base/hash.h"
#include "base/md5_lanes.h"
#include "os/clock.h"
#include "os/test_util.h"

#define STEP S3_SUM_STEP
#define LONGEST (6 * STEP)
#define WORKERS 20u
#define ROUNDS 40u

static unsigned char bytes[2 * LONGEST];
static struct s3_sums all;

struct content {
        struct s3_sum sum;
        struct digest md5;
        size_t from;
        uint64_t damaged; /* from here on */
        uint64_t read;    /* bytes */
        atomic_bool hangs, hung;
};

static struct err *read_content(void *arg, uint64_t offset, void *p, size_t n)
{
        struct content *c = arg;
        ASSERT(offset == c->read && offset + n <= c->sum.size);
        for (; c->hangs; clock_sleep_ns(NS_PER_MS))
                c->hung = true;
        if (offset + n > c->damaged)
                return err_new(ERR_CORRUPT, "damaged");
        memcpy(p, bytes + c->from + offset, n);
        c->read += n;
        return NULL;
}

static void offer(struct content *c, size_t from, uint64_t size, uint64_t damaged)
{
        *c = (struct content){
                .sum = { .read = read_content, .arg = c, .size = size, .md5 = &c->md5 },
                .from = from,
                .damaged = damaged,
        };
        digest_init(&c->md5, DIGEST_MD5);
        s3_sum_offer(&all, &c->sum);
}

static bool ends_right(struct content *c)
{
        unsigned char got[DIGEST_MAX], want[DIGEST_MAX];
        AUTO_ERR struct err *e = s3_sum_finish(&all, &c->sum);
        if (c->damaged < c->sum.size)
                return err_code(e) == ERR_CORRUPT;
        digest_of(DIGEST_MD5, bytes + c->from, c->sum.size, want);
        return e == NULL && memcmp(got, want, digest_final(&c->md5, got)) == 0;
}

static void test_sizes(void **state)
{
        static const uint64_t sizes[] = { 0, 1, STEP - 1, STEP, STEP + 1, 3 * STEP, LONGEST - 1 };
        (void)state;
        for (size_t i = 0; i < ARRAY_LEN(sizes); i++) {
                struct content c;
                offer(&c, i, sizes[i], UINT64_MAX);
                assert_true(ends_right(&c));
        }
}

static void test_others_are_taken_along(void **state)
{
        struct content own, shorter, longer, damaged;
        (void)state;
        offer(&shorter, 1, 2 * STEP + 5, UINT64_MAX);
        offer(&damaged, 2, 4 * STEP, STEP + 1);
        offer(&longer, 3, 6 * STEP, UINT64_MAX);
        offer(&own, 4, 4 * STEP + 7, UINT64_MAX);
        assert_true(ends_right(&own));
        assert_int_equal(shorter.read, 2 * STEP);
        assert_int_equal(damaged.read, STEP);
        assert_int_equal(longer.read, 4 * STEP); /* nobody stays for others */
        assert_true(ends_right(&shorter));
        assert_true(ends_right(&damaged));
        assert_true(ends_right(&longer));
}

static void test_a_lane_that_ends_takes_the_next(void **state)
{
        struct content own, others[MD5_LANES];
        (void)state;
        for (unsigned i = 0; i < MD5_LANES; i++)
                offer(&others[i], i, STEP, UINT64_MAX);
        offer(&own, 99, 2 * STEP, UINT64_MAX);
        assert_true(ends_right(&own));
        for (unsigned i = 0; i < MD5_LANES; i++)
                assert_int_equal(others[i].read, STEP);
        for (unsigned i = 0; i < MD5_LANES; i++)
                assert_true(ends_right(&others[i]));
}

static void finish(void *content)
{
        ASSERT(ends_right(content));
}

static void test_a_disk_that_hangs_keeps_no_later_ones(void **state)
{
        struct content stuck, later;
        struct thread *worker;
        (void)state;
        offer(&stuck, 1, 2 * STEP, UINT64_MAX);
        stuck.hangs = true;
        assert_ok(thread_start(&worker, "worker", THREAD_WORKER, finish, &stuck));
        while (!stuck.hung)
                clock_sleep_ns(NS_PER_MS);
        offer(&later, 2, 3 * STEP, UINT64_MAX);
        assert_true(ends_right(&later));
        stuck.hangs = false;
        thread_join(worker);
}

static atomic_uint right;

static void work(void *seed)
{
        uint64_t x = *(uint64_t *)seed;
        for (unsigned i = 0; i < ROUNDS; i++) {
                struct content c;
                x = hash_mix(x);
                uint64_t size = x % LONGEST;
                offer(&c, (x >> 20) % LONGEST, size, x >> 61 == 0 ? size / 2 : UINT64_MAX);
                right += ends_right(&c);
        }
}

static void test_more_workers_than_lanes(void **state)
{
        struct thread *workers[WORKERS];
        uint64_t seeds[WORKERS];
        (void)state;
        for (unsigned i = 0; i < WORKERS; i++) {
                seeds[i] = i + 1;
                assert_ok(thread_start(&workers[i], "worker", THREAD_WORKER, work, &seeds[i]));
        }
        for (unsigned i = 0; i < WORKERS; i++)
                thread_join(workers[i]);
        assert_int_equal(right, WORKERS * ROUNDS);
        assert_int_equal(all.free_lanes, 0);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_sizes),
                cmocka_unit_test(test_others_are_taken_along),
                cmocka_unit_test(test_a_lane_that_ends_takes_the_next),
                cmocka_unit_test(test_a_disk_that_hangs_keeps_no_later_ones),
                cmocka_unit_test(test_more_workers_than_lanes),
        };
        for (size_t i = 0; i < sizeof(bytes); i++)
                bytes[i] = (unsigned char)hash_mix(i);
        s3_sums_init(&all);
        int failed = cmocka_run_group_tests(tests, NULL, NULL);
        s3_sums_fini(&all);
        return failed;
}
