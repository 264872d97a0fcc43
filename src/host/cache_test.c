/* The cache returns the right bytes, and fetches only what is read, once. */
#include "os/test_util.h"

#include "base/hash.h"
#include "host/cache.h"
#include "host/segment.h"
#include "os/cached.h"
#include "os/file.h"
#include "os/thread.h"

#include <limits.h>
#include <stdatomic.h>
#include <unistd.h>

#define SIZE (2 * HOST_SEGMENT + 70001)
#define MEMORY ((size_t)64 << 20)

static const struct host_key key = { 1, 2 };
static char object[SIZE];
static _Atomic uint64_t fetched, spliced;

struct range {
        uint64_t from, to;
        bool fails;
};

static struct err *fetch(void *range, uint64_t offset, char *p, size_t n)
{
        const struct range *r = range;
        ASSERT(r->from <= offset && offset + n <= r->to);
        if (r->fails)
                return err_static(ERR_UNAVAILABLE);
        memcpy(p, object + offset, n);
        fetched += n;
        return NULL;
}

static bool is_right(const struct host_part *part, uint64_t offset)
{
        if (part->data != NULL)
                return part->length > 0 && memcmp(part->data, object + offset, part->length) == 0;
        AUTO_FREE char *p = malloc(part->length + 1);
        spliced += part->length;
        return p != NULL && read(part->pipe_fd, p, part->length + 1) == (ssize_t)part->length &&
               memcmp(p, object + offset, part->length) == 0;
}

static struct err *read_range(struct host_cache *c, const unsigned char *secret, struct range range)
{
        struct host_reader r = { .cache = c,
                                 .key = key,
                                 .size = SIZE,
                                 .secret = secret,
                                 .fetch = fetch,
                                 .arg = &range };
        struct host_part part;
        for (uint64_t at = range.from; at < range.to; at += part.length) {
                TRY(host_reader_lend(&r, at, range.to, true, &part));
                ASSERT(is_right(&part, at));
        }
        host_reader_fini(&r);
        return NULL;
}

/* Returns the bytes that the read has fetched. */
static uint64_t cost(struct host_cache *c, const unsigned char *secret, uint64_t from, uint64_t to)
{
        uint64_t before = fetched;
        assert_ok(read_range(c, secret, (struct range){ .from = from, .to = to }));
        return fetched - before;
}

static struct host_cache *open_cache(const char *const *dirs, unsigned count)
{
        const struct host_cache_options o = { MEMORY, dirs, count, UINT64_C(1) << 30 };
        struct host_cache *c = NULL;
        assert_ok(host_cache_new(&o, &c));
        return c;
}

static void test_random_ranges(void **state)
{
        const char *dir = *state;
        for (unsigned disks = 0; disks < 2; disks++) {
                struct host_cache *c = open_cache(&dir, disks);
                for (unsigned round = 0; round < 2; round++) {
                        for (uint64_t i = 0, a, b; i < 300; i++) {
                                uint64_t from = hash_mix(i) % SIZE,
                                         length = hash_mix(~i) % (2u << i % 19) + 1;
                                uint64_t to = MIN(from + length, (uint64_t)SIZE);
                                bool missing = host_cache_missing(c, key, SIZE, from, to, &a, &b);
                                uint64_t bytes = cost(c, NULL, from, to);
                                assert_true(bytes <= to - from && missing == (bytes > 0));
                                assert_true(round == 0 || bytes == 0);
                        }
                        if (disks > 0) {
                                host_cache_free(c);
                                c = open_cache(&dir, disks);
                        }
                }
                host_cache_free(c);
        }
}

static void read_all(void *cache)
{
        struct err *e = read_range(cache, NULL, (struct range){ .to = SIZE });
        ASSERT(e == NULL);
}

static void test_readers_share_fetches(void **state)
{
        struct host_cache *c = open_cache(&(const char *){ *state }, 1);
        struct thread *threads[8];
        assert_err(read_range(c, NULL, (struct range){ .to = SIZE, .fails = true }),
                   ERR_UNAVAILABLE);
        for (size_t i = 0; i < ARRAY_LEN(threads); i++)
                assert_ok(thread_start(&threads[i], "reader", THREAD_WORKER, read_all, c));
        for (size_t i = 0; i < ARRAY_LEN(threads); i++)
                thread_join(threads[i]);
        struct host_cache_stats s = host_cache_stats(c);
        assert_int_equal(s.from_cluster, SIZE);
        assert_int_equal(s.from_memory + s.from_disk, 7 * SIZE);
        host_cache_free(c);
}

enum { NEW_FILES = 300, STEP = 1000, STEPS = 3 };

static void read_in_steps(void *cache)
{
        struct host_reader r = {
                .cache = cache, .size = SIZE, .fetch = fetch, .arg = &(struct range){ .to = SIZE }
        };
        for (uint64_t i = 0; i < (uint64_t)NEW_FILES * STEPS; i++) {
                r.key = (struct host_key){ 1, i / STEPS };
                struct err *e = host_reader_seek(&r, i % STEPS * STEP, (i % STEPS + 1) * STEP);
                ASSERT(e == NULL);
        }
        host_reader_fini(&r);
}

/* A reader of the second step looks for the file while the first step is being written. */
static void test_a_file_that_is_being_created_is_not_forgotten(void **state)
{
        struct host_cache *c = open_cache(&(const char *){ *state }, 1);
        struct thread *threads[16];
        for (size_t i = 0; i < ARRAY_LEN(threads); i++)
                assert_ok(thread_start(&threads[i], "reader", THREAD_WORKER, read_in_steps, c));
        for (size_t i = 0; i < ARRAY_LEN(threads); i++)
                thread_join(threads[i]);
        read_in_steps(c);
        assert_int_equal(host_cache_stats(c).from_cluster, NEW_FILES * STEPS * STEP);
        host_cache_free(c);
}

static void test_a_secret_encrypts_the_files(void **state)
{
        static const unsigned char secret[HOST_SECRET_SIZE] = { 1 },
                                   other[HOST_SECRET_SIZE] = { 2 };
        const char *dir = *state;
        char name[SEGMENT_PATH_SIZE], path[PATH_MAX];
        AUTO_BUF struct buf file = BUF_INIT;
        struct host_cache *c = open_cache(&dir, 1);
        assert_int_equal(cost(c, secret, 0, SIZE), SIZE);
        host_cache_free(c);
        host__segment_path(key, name);
        snprintf(path, sizeof(path), "%s/orlop-cache/%s", dir, name);
        assert_ok(file_read_all(AT_FDCWD, path, SIZE, &file));
        assert_null(memmem(file.p, file.n, object + 1000, 16));
        c = open_cache(&dir, 1);
        assert_int_equal(cost(c, secret, 77, SIZE - 5), 0);
        assert_int_equal(cost(c, other, 0, 100), 100);
        assert_int_equal(cost(c, NULL, SIZE - 100, SIZE), 100);
        assert_int_equal(host_cache_stats(c).disk.damaged, 2);
        host_cache_free(c);
}

static void test_only_verified_bytes_are_spliced(void **state)
{
        const char *dir = *state;
        char name[SEGMENT_PATH_SIZE], path[PATH_MAX], byte;
        struct host_cache *c = open_cache(&dir, 1);
        assert_int_equal(cost(c, NULL, 0, SIZE), SIZE);
        host_cache_free(c);
        c = open_cache(&dir, 1);
        host__segment_path(key, name);
        snprintf(path, sizeof(path), "%s/orlop-cache/%s", dir, name);
        AUTO_FD int cached = cached_open(AT_FDCWD, path), fd = -1;
        bool reads_at_once = cached_pread(cached, &byte, 1, 0) == 1 &&
                             file_is_cached(cached, 0, HOST_SEGMENT); /* not in every file system */

        struct host_reader abandoned = { .cache = c, .key = key, .size = SIZE };
        struct host_part part;
        assert_ok(host_reader_lend(&abandoned, HOST_SEGMENT, SIZE, true, &part));
        host_reader_fini(&abandoned);
        spliced = 0;
        assert_int_equal(cost(c, NULL, 77, SIZE), 0);
        assert_true(spliced > 0 || !reads_at_once);

        byte = (char)~object[1000000];
        assert_ok(file_open(AT_FDCWD, path, O_WRONLY, 0, &fd));
        assert_ok(file_pwrite_full(fd, &byte, 1, 1000000));
        assert_true(cost(c, NULL, 0, SIZE) > 0);
        assert_int_equal(host_cache_stats(c).disk.damaged, 1);
        host_cache_free(c);
}

static void test_disks_share_the_segments(void **state)
{
        char one[PATH_MAX], two[PATH_MAX];
        snprintf(one, sizeof(one), "%s/one/new", (char *)*state);
        snprintf(two, sizeof(two), "%s/two", (char *)*state);
        const char *const dirs[] = { one, two, "/proc/no-disk/cache" };
        struct host_cache *c = open_cache(dirs, 3), *second;
        assert_int_equal(host_cache_stats(c).disk.errors, 1);
        assert_int_equal(cost(c, NULL, 0, SIZE), SIZE);
        assert_err(host_cache_new(&(struct host_cache_options){ MEMORY, dirs + 1, 1, 0 }, &second),
                   ERR_IN_USE);
        host_cache_free(c);
        uint64_t sum = 0;
        for (unsigned i = 0; i < 3; i++) {
                c = open_cache(dirs + i, 1);
                assert_int_equal(host_cache_has_disk(c), i < 2);
                sum += SIZE - cost(c, NULL, 0, SIZE);
                host_cache_free(c);
        }
        assert_int_equal(sum, SIZE);
}

static void test_stalled_readers_take_little_memory(void **state)
{
        (void)state;
        struct host_cache *c = open_cache(NULL, 0);
        struct range all = { .to = SIZE };
        struct host_reader readers[32];
        host_cache_set_memory(c, HOST_SEGMENT);
        for (size_t i = 0; i < ARRAY_LEN(readers); i++) {
                readers[i] = (struct host_reader){
                        .cache = c, .key = { i, 0 }, .size = SIZE, .fetch = fetch, .arg = &all
                };
                assert_ok(host_reader_seek(&readers[i], 0, SIZE));
        }
        assert_true(host_cache_stats(c).memory_bytes <= SIZE);
        for (size_t i = 0; i < ARRAY_LEN(readers); i++)
                host_reader_fini(&readers[i]);
        assert_true(host_cache_stats(c).memory_bytes <= HOST_SEGMENT);
        host_cache_free(c);
}

static void test_a_crowd_of_stalled_readers_gets_small_pieces(void **state)
{
        (void)state;
        struct host_cache *c = open_cache(NULL, 0);
        struct range all = { .to = SIZE };
        static struct host_reader readers[1000];
        host_cache_set_memory(c, HOST_SEGMENT);
        for (size_t i = 0; i < ARRAY_LEN(readers); i++) {
                readers[i] = (struct host_reader){
                        .cache = c, .key = { i, 0 }, .size = SIZE, .fetch = fetch, .arg = &all
                };
                assert_ok(host_reader_seek(&readers[i], 0, SIZE));
        }
        assert_in_range(host_cache_stats(c).memory_bytes, HOST_SEGMENT,
                        2 * HOST_SEGMENT + ARRAY_LEN(readers) * (17 << 10));
        for (size_t i = 0; i < ARRAY_LEN(readers); i++)
                host_reader_fini(&readers[i]);
        assert_true(host_cache_stats(c).memory_bytes <= HOST_SEGMENT);
        host_cache_free(c);
}

static int remove_dir(void **state)
{
        assert_ok(file_remove_tree(AT_FDCWD, *state));
        free(*state);
        return 0;
}

#define IN_DIR(test) cmocka_unit_test_setup_teardown(test, test_dir_new, remove_dir)

int main(void)
{
        const struct CMUnitTest tests[] = {
                IN_DIR(test_random_ranges),
                IN_DIR(test_readers_share_fetches),
                IN_DIR(test_a_file_that_is_being_created_is_not_forgotten),
                IN_DIR(test_a_secret_encrypts_the_files),
                IN_DIR(test_only_verified_bytes_are_spliced),
                IN_DIR(test_disks_share_the_segments),
                cmocka_unit_test(test_stalled_readers_take_little_memory),
                cmocka_unit_test(test_a_crowd_of_stalled_readers_gets_small_pieces),
        };
        for (uint32_t i = 0; i < SIZE; i++)
                object[i] = (char)(i * UINT64_C(0x9e3779b97f4a7c15) >> 56);
        return cmocka_run_group_tests(tests, NULL, NULL);
}
