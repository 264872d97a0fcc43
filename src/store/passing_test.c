/* Passing contents: which are, that they are read whole and checked, and what the ordinary way of
 * reading makes of them. */
#include <sys/mman.h>

#include "base/hash.h"
#include "os/bulk.h"
#include "os/clock.h"
#include "os/fault.h"
#include "store/atime.h"
#include "store/content/content_priv.h"
#include "store/read_ahead.h"
#include "store/test_store.h"

#define LARGEST ((size_t)256 * 1024)
#define ROOM (2 * LARGEST)

static struct test_store t;
static char data[ROOM], *room;

static struct content *open_it(void)
{
        struct obj_key key = test_key("o");
        struct content *c;
        assert_ok(store_open_object(t.s, &key, &c));
        return c;
}

/* The object's file, for writing. */
static int file_of_it(void)
{
        char path[CONTENT_PATH];
        struct content *c = open_it();
        int fd;
        content__path(c->record.id, "", path);
        assert_ok(file_open(c->mp->contents->content_fd, path, O_RDWR, 0, &fd));
        content_unref(c);
        return fd;
}

static void cool(int fd)
{
        cache_drop_all(t.s->cache);
        assert_ok(file_sync(fd));
        assert_int_equal(posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED), 0);
}

static struct content *open_cold(int fd)
{
        cool(fd);
        return open_it();
}

static int put_it(size_t size)
{
        assert_ok(test_put(t.s, "o", (struct str){ data, size }));
        return file_of_it();
}

static size_t room_of(const struct content *c)
{
        return content_passing(c, 0, c->record.size, false);
}

static struct read_buffer whole_room(void)
{
        return (struct read_buffer){ .p = room, .size = ROOM };
}

static bool pass_all(struct content *c)
{
        return content_pass(c, 0, c->record.size, whole_room()) == room;
}

static int setup(void **state)
{
        (void)state;
        for (size_t i = 0; i < ROOM; i++)
                data[i] = (char)hash_mix(i);
        room = bulk_map(ROOM);
        setenv("TMPDIR", "/var/tmp", 1); /* on a disk: memory has no cold files */
        test_store_begin(&t, 1);
        t.s->o.page_cache = 1;
        return 0;
}

static int teardown(void **state)
{
        (void)state;
        test_store_end(&t);
        bulk_unmap(room, ROOM);
        return 0;
}

static void test_sizes(void **state)
{
        static const size_t sizes[] = { 32769, 36864, 65535, 65536, 110 * 1024, LARGEST };
        struct obj_key key = test_key("o");
        (void)state;
        for (unsigned i = 0; i < ARRAY_LEN(sizes); i++) {
                AUTO_FD int fd = put_it(sizes[i]);
                struct content *c = open_cold(fd);
                size_t n = room_of(c);
                assert_int_equal(content_passing(c, 0, sizes[i] / 2, false), 0);
                assert_in_range(n, sizes[i], sizes[i] + 2 * FILE_ALIGN);
                memset(room, 'x', ROOM);
                assert_true(pass_all(c));
                assert_memory_equal(room, data, sizes[i]);
                assert_int_equal(room[n], 'x');
                assert_null(cache_peek(t.s->cache, &key, obj_key_digest(&key)));
                assert_ok(content_read(c, 1, room + 1, 100)); /* the descriptor is as it was */
                assert_ok(content_read(c, 0, room, sizes[i])); /* now the page cache has it */
                assert_int_equal(room_of(c), 0);
                content_unref(c);
        }
}

static bool passes(struct content *c)
{
        bool yes = room_of(c) > 0;
        content_unref(c);
        return yes;
}

static void test_which_pass(void **state)
{
        (void)state;
        AUTO_FD int large = put_it(LARGEST + 1);
        assert_true(passes(open_cold(large)));
        AUTO_FD int fd = put_it(LARGEST);
        cache_drop_all(t.s->cache);
        assert_false(passes(open_it())); /* the page cache has it */
        assert_true(passes(open_cold(fd)));
        t.s->o.page_cache = LARGEST; /* the bucket fits, so only the first read passes */
        struct content *c = open_it();
        cool(fd);
        assert_true(room_of(c) > 0 && pass_all(c));
        assert_false(passes(c));
        assert_false(passes(open_cold(fd)));
}

/* Few reads leave something in the page cache, and in the end one does. */
static void test_often_read_stays(void **state)
{
        AUTO_FD int fd = put_it(50000);
        unsigned reads = 0;
        (void)state;
        for (unsigned round = 0; round < 20; round++) {
                struct content *c = open_cold(fd);
                for (; room_of(c); c = open_it()) {
                        assert_true(pass_all(c));
                        assert_true(++reads < 10000);
                        content_unref(c);
                }
                content_unref(c);
        }
        assert_true(reads >= 100);
}

static void flip(int fd, int64_t at)
{
        char byte;
        assert_ok(file_pread_full(fd, &byte, 1, at));
        byte ^= 4;
        assert_ok(file_pwrite_full(fd, &byte, 1, at));
}

static void test_damage(void **state)
{
        AUTO_FD int fd = put_it(100000);
        struct stat st;
        (void)state;
        assert_ok(file_stat(fd, &st));
        const int64_t places[] = { 0, 65535, 65536, 99999, 100000, 100010, st.st_size - 1 };
        for (unsigned i = 0; i < ARRAY_LEN(places); i++) {
                flip(fd, places[i]);
                struct content *c = open_cold(fd);
                assert_true(room_of(c) > 0);
                assert_false(pass_all(c));
                assert_err(content_read(c, 0, room, 100000), ERR_CORRUPT);
                content_unref(c);
                flip(fd, places[i]);
        }
}

static void test_ranges(void **state)
{
        (void)state;
        for (size_t size = LARGEST - 5; size < ROOM; size += LARGEST - FILE_ALIGN) {
                AUTO_FD int fd = put_it(size);
                for (size_t n = 140000, at = (size - n) % 20011; at + n <= size; at += 20011) {
                        struct content *c = open_cold(fd);
                        size_t taken = content_passing(c, at, n, false);
                        assert_in_range(taken, n, n + 2 * CONTENT_BLOCK);
                        memset(room, 'x', ROOM);
                        const char *first = content_pass(c, at, n, whole_room());
                        assert_non_null(first);
                        assert_memory_equal(first, data + at, n);
                        assert_int_equal(room[taken], 'x');
                        flip(fd, (int64_t)(at + n - 1));
                        assert_null(content_pass(c, at, n, whole_room()));
                        flip(fd, (int64_t)(at + n - 1));
                        content_unref(c);
                }
        }
}

/* A reader whose buffer is too small gets the range in the page cache. Damage is an error in both cases. */
static void test_request_and_collect(void **state)
{
        AUTO_FD int fd = put_it(100000);
        (void)state;
        for (unsigned i = 0; i < 4; i++) {
                bool fits = i % 2 == 0, damaged = i >= 2;
                char *got = NULL;
                if (i == 2)
                        flip(fd, 70000);
                struct content *c = open_cold(fd);
                size_t n = content_request(c, &(struct read_ahead){ .end = 100000 }, 1);
                assert_true(n > 100000);
                struct read_buffer buffer = { .p = room, .size = fits ? n : n - FILE_ALIGN };
                AUTO_ERR struct err *e = content_collect(c, 1, 99999, buffer, &got);
                assert_int_equal(err_code(e), damaged ? ERR_CORRUPT : ERR_NONE);
                assert_ptr_equal(got, fits && !damaged ? room + 1 : NULL);
                assert_int_equal(content_range_ready(c, 1, 99999), !fits && !damaged);
                content_unref(c);
        }
}

/* As a disk with larger blocks does. */
static void test_refused(void **state)
{
        AUTO_FD int fd = put_it(100000);
        bool read = false;
        (void)state;
        for (unsigned tries = 0; !read && tries < 10; tries++) { /* some are no direct reads */
                struct content *c = open_cold(fd);
                assert_ok(fault_set(STR("pread:1:EINVAL")));
                read = pass_all(c);
                assert_ok(fault_set(STR_NONE));
                content_unref(c);
        }
        assert_true(read);
        assert_memory_equal(room, data, 100000);
}

static void test_replaced_meanwhile(void **state)
{
        AUTO_FD int fd = put_it(100000);
        (void)state;
        struct content *c = open_cold(fd);
        assert_ok(test_put(t.s, "o", STR("another")));
        assert_true(pass_all(c));
        assert_memory_equal(room, data, 100000);
        content_unref(c);
}

/* LRU goes by it. */
static void test_time_of_the_read(void **state)
{
        struct put_attrs long_ago = { .given = true, .stamp = { 5, 3 }, .atime_ns = 1 };
        struct obj_key key = test_key("o");
        struct put_result r;
        struct obj_meta m = { .atime_ns = 1 };
        AUTO_ARENA struct arena a;
        (void)state;
        arena_init(&a, 1024, 0);
        assert_ok(test_put_attrs(t.s, "o", (struct str){ data, 100000 }, &long_ago, &r));
        AUTO_FD int fd = file_of_it();
        struct content *c = open_cold(fd);
        int64_t now = clock_wall_ns();
        content_touch(c);
        content_unref(c);
        for (unsigned tries = 0; m.atime_ns == 1 && tries < 60000; tries++) {
                clock_sleep_ns(NS_PER_MS);
                assert_ok(store_head(t.s, &key, &a, &m));
        }
        assert_true(m.atime_ns >= now);
}

/* Reads an object that was last read an hour ago, and returns whether that changed its record. */
static bool read_is_recorded(uint64_t stamp)
{
        int64_t before = clock_wall_ns() - 3600 * NS_PER_SEC;
        struct put_attrs attrs = { .given = true, .stamp = { stamp, 3 }, .atime_ns = before };
        struct obj_key key = test_key("o");
        struct put_result r;
        struct obj_meta m;
        AUTO_ARENA struct arena a;
        arena_init(&a, 1024, 0);
        assert_ok(test_put_attrs(t.s, "o", (struct str){ data, 100000 }, &attrs, &r));
        struct content *c = open_it();
        content_touch(c);
        content_unref(c);
        cache_drop_all(t.s->cache);
        assert_ok(test_put(t.s, "later", STR("x"))); /* commits are applied in order */
        assert_ok(store_head(t.s, &key, &a, &m));
        assert_true(store_latest_read_ns(t.s, key.bid, m.atime_ns) > before + 3500 * NS_PER_SEC);
        return m.atime_ns != before;
}

static void test_reads_write_only_for_eviction(void **state)
{
        uint64_t bid = test_key("o").bid;
        (void)state;
        assert_int_equal(store_latest_read_ns(t.s, bid, 1), 1);
        assert_false(read_is_recorded(5));
        assert_int_equal(store_latest_read_ns(t.s, bid, 1), 1 + 86400 * NS_PER_SEC);
        assert_ok(store_bucket_evicts(t.s, bid, true));
        assert_true(read_is_recorded(6));
}

/* A block that has left the page cache is verified again together with the rest of the range.
 * Otherwise the range would not be ready, and the caller would read all of it a second time. */
static void test_verify_after_eviction(void **state)
{
        static char large[2 * CONTENT_BLOCK];
        (void)state;
        (void)guard_setup();
        assert_ok(test_put(t.s, "o", (struct str){ large, sizeof(large) }));
        struct content *c = open_it();
        assert_ok(content_verify(c, 0, CONTENT_BLOCK));
        if (c->slots[0].guard.map != NULL) /* older kernels cannot watch pages */
                assert_int_equal(madvise(c->slots[0].guard.map, CONTENT_BLOCK, MADV_DONTNEED), 0);
        assert_ok(content_verify(c, 0, sizeof(large)));
        assert_true(content_range_ready(c, 0, sizeof(large)));
        content_unref(c);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup_teardown(test_sizes, setup, teardown),
                cmocka_unit_test_setup_teardown(test_which_pass, setup, teardown),
                cmocka_unit_test_setup_teardown(test_often_read_stays, setup, teardown),
                cmocka_unit_test_setup_teardown(test_damage, setup, teardown),
                cmocka_unit_test_setup_teardown(test_ranges, setup, teardown),
                cmocka_unit_test_setup_teardown(test_request_and_collect, setup, teardown),
                cmocka_unit_test_setup_teardown(test_refused, setup, teardown),
                cmocka_unit_test_setup_teardown(test_replaced_meanwhile, setup, teardown),
                cmocka_unit_test_setup_teardown(test_time_of_the_read, setup, teardown),
                cmocka_unit_test_setup_teardown(test_reads_write_only_for_eviction, setup, teardown),
                cmocka_unit_test_setup_teardown(test_verify_after_eviction, setup, teardown),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
