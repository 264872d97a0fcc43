/* Each upload gets its own MD5, whichever worker hashes its backlog. */
#include "api/s3/sums.h"

#include <stdatomic.h>
#include <string.h>

#include "base/hash.h"
#include "base/md5_lanes.h"
#include "os/test_util.h"

#define STEP S3_SUM_STEP
#define MIB ((size_t)1 << 20)
#define RING (S3_SUM_BUFFERS * LARGE_IO_SIZE)
#define LONGEST (RING + 3 * MIB)
#define BUFFERS 24u
#define WORKERS 12u
#define ROUNDS 6u

static unsigned char bytes[LONGEST + MIB];
static struct s3_sums all;

struct upload {
        struct s3_sum sum;
        size_t from;
};

static void add(struct upload *u, size_t n, bool defers)
{
        s3_sum_add(&u->sum, bytes + u->from + u->sum.size, n, defers);
}

static void begin(struct upload *u, size_t from, size_t deferred)
{
        u->from = from;
        s3_sum_begin(&all, &u->sum);
        add(u, deferred, true);
}

static bool ends_right(struct upload *u)
{
        unsigned char got[DIGEST_MAX], want[DIGEST_MAX];
        digest_of(DIGEST_MD5, bytes + u->from, u->sum.size, want);
        return memcmp(got, want, s3_sum_finish(&u->sum, got)) == 0;
}

static int check_all_is_returned(void **state)
{
        (void)state;
        assert_int_equal(atomic_load(&all.buffers_left), BUFFERS);
        assert_int_equal(all.free_lanes, 0);
        return 0;
}

static void test_sizes(void **state)
{
        static const size_t sizes[] = {
                0, 1, STEP - 1, STEP, STEP + 1, LARGE_IO_SIZE, RING, RING + 1, LONGEST,
        };
        (void)state;
        for (size_t i = 0; i < ARRAY_LEN(sizes); i++) {
                struct upload u;
                begin(&u, i, sizes[i]);
                assert_true(ends_right(&u));
        }
}

static void test_a_lone_upload_has_no_backlog(void **state)
{
        struct upload u;
        (void)state;
        begin(&u, 0, 0);
        add(&u, MIB + 7, false);
        assert_int_equal(u.sum.nbuffers, 0);
        add(&u, MIB, true);
        assert_int_equal(u.sum.nbuffers, 1);
        add(&u, 1, false);
        assert_int_equal(u.sum.nbuffers, 0);
        assert_true(ends_right(&u));
}

static void test_uploads_in_progress_are_taken_along(void **state)
{
        struct upload own, shorter, longer;
        (void)state;
        begin(&shorter, 1, 2 * STEP + 5);
        begin(&longer, 2, 6 * STEP);
        begin(&own, 3, 4 * STEP + 7);
        assert_true(ends_right(&own));
        assert_int_equal(shorter.sum.summed, 2 * STEP);
        assert_int_equal(longer.sum.summed, 4 * STEP); /* no worker stays for others */
        add(&shorter, 3 * STEP, true);
        assert_true(ends_right(&longer));
        assert_int_equal(shorter.sum.summed, 4 * STEP);
        assert_true(ends_right(&shorter));
}

/* Three uploads take little more passes than one. */
static void test_long_uploads_share_their_passes(void **state)
{
        struct upload u[3];
        uint64_t passes = 0;
        (void)state;
        for (unsigned i = 0; i < ARRAY_LEN(u); i++)
                begin(&u[i], i, 0);
        for (size_t done = 0; done < LONGEST; done += MIB / 4) {
                for (unsigned i = 0; i < ARRAY_LEN(u); i++) {
                        uint64_t before = u[i].sum.summed;
                        add(&u[i], MIB / 4, true);
                        passes += u[i].sum.summed - before;
                }
        }
        assert_int_equal(passes, LONGEST - RING);
        for (unsigned i = 0; i < ARRAY_LEN(u); i++)
                assert_int_equal(u[i].sum.summed, passes);
        for (unsigned i = 0; i < ARRAY_LEN(u); i++)
                assert_true(ends_right(&u[i]));
}

static void test_a_lane_that_ends_takes_the_next(void **state)
{
        struct upload own, others[MD5_LANES];
        (void)state;
        for (unsigned i = 0; i < MD5_LANES; i++)
                begin(&others[i], i, STEP);
        begin(&own, 99, 2 * STEP);
        assert_true(ends_right(&own));
        for (unsigned i = 0; i < MD5_LANES; i++)
                assert_int_equal(others[i].sum.summed, STEP);
        for (unsigned i = 0; i < MD5_LANES; i++)
                assert_true(ends_right(&others[i]));
}

static void test_without_buffers(void **state)
{
        struct upload stalled[BUFFERS - 1], short_ring, no_ring;
        (void)state;
        for (unsigned i = 0; i < ARRAY_LEN(stalled); i++)
                begin(&stalled[i], i, STEP);
        begin(&short_ring, 1, 3 * MIB);
        begin(&no_ring, 2, MIB);
        assert_int_equal(no_ring.sum.nbuffers, 0);
        for (unsigned i = 0; i < ARRAY_LEN(stalled); i++)
                s3_sum_abort(&stalled[i].sum);
        add(&short_ring, 3 * MIB, true);
        assert_int_equal(short_ring.sum.nbuffers, 1); /* it has wrapped */
        assert_true(ends_right(&short_ring));
        assert_true(ends_right(&no_ring));
}

static void work(void *seed)
{
        uint64_t x = *(uint64_t *)seed;
        for (unsigned i = 0; i < ROUNDS; i++) {
                struct upload u;
                x = hash_mix(x);
                size_t size = x % (i == 0 ? LONGEST : 3 * MIB);
                begin(&u, (x >> 32) % MIB, 0);
                while (u.sum.size < size) {
                        x = hash_mix(x);
                        add(&u, MIN(size - u.sum.size, x % 300000), x >> 58 != 0);
                }
                if (x % 5 == 0)
                        s3_sum_abort(&u.sum);
                else
                        ASSERT(ends_right(&u));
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
}

int main(void)
{
#define TEST(name) cmocka_unit_test_teardown(name, check_all_is_returned)
        const struct CMUnitTest tests[] = {
                TEST(test_sizes),
                TEST(test_a_lone_upload_has_no_backlog),
                TEST(test_uploads_in_progress_are_taken_along),
                TEST(test_long_uploads_share_their_passes),
                TEST(test_a_lane_that_ends_takes_the_next),
                TEST(test_without_buffers),
                TEST(test_more_workers_than_lanes),
        };
        struct buffers *pool = buffers_new(BUFFERS * LARGE_IO_SIZE);
        for (size_t i = 0; i < sizeof(bytes); i++)
                bytes[i] = (unsigned char)hash_mix(i);
        s3_sums_init(&all, pool, BUFFERS);
        int failed = cmocka_run_group_tests(tests, NULL, NULL);
        s3_sums_fini(&all);
        buffers_free(pool);
        return failed;
}
