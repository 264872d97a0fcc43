/* Large writes and reads that bypass the page cache: their bytes, fallbacks, failures and buffers. */
#include "base/hash.h"
#include "os/buffers.h"
#include "os/bulk.h"
#include "os/clock.h"
#include "os/fault.h"
#include "os/memory_shares.h"
#include "store/content/content_priv.h"
#include "store/disks/background.h"
#include "store/disks/reads.h"
#include "store/large_read.h"
#include "store/put_direct.h"
#include "store/read_ahead.h"
#include "store/recent.h"
#include "store/test_store.h"

#define SIZE (5 * LARGE_IO_SIZE + 12345)
#define BUFFERS 16u

static struct test_store t;
static char *data;
static bool rotational; /* all tests run both ways */

static int make_data(void **state)
{
        (void)state;
        (void)guard_setup();
        data = bulk_map(SIZE + sizeof(uint64_t));
        assert_non_null(data);
        for (size_t i = 0; i < SIZE; i += sizeof(uint64_t))
                memcpy(data + i, &(uint64_t){ hash_mix(i) }, sizeof(uint64_t));
        return setenv("TMPDIR", "/var/tmp", 1); /* on a disk: memory has no cold files */
}

/* Without background threads, a fault meets only the calls of the test. */
static void reopen(void)
{
        test_store_reopen(&t);
        background_stop(t.s->background);
        t.s->mp[0]->rotational = rotational;
}

static void reopen_with_buffers(unsigned count)
{
        struct memory_shares shares = { .bytes[MEMORY_DIRECT_IO] = LARGE_IO_SIZE * count };
        memory_shares_set(&shares);
        t.o.page_cache = LARGE_IO_SIZE * 32 * count;
        reopen();
}

static int setup(void **state)
{
        (void)state;
        test_store_begin(&t, 1);
        reopen_with_buffers(BUFFERS);
        return 0;
}

/* Closing the store asserts that all buffers have come back. */
static int teardown(void **state)
{
        (void)state;
        assert_ok(fault_set(STR_NONE));
        test_store_end(&t);
        return 0;
}

static struct put *begin(int64_t size_hint)
{
        struct obj_key key = test_key("o");
        struct put *p = NULL;
        assert_ok(store_put_begin(t.s, &key, size_hint, SPACE_FOR_CLIENT, &p));
        store_put_set_direct(p, true);
        return p;
}

/* The pieces have irregular sizes, and half of them arrive in memory that the put lends. */
static struct err *write_range(struct put *p, size_t from, size_t to)
{
        for (size_t n; from < to; from += n) {
                n = MIN(to - from, (size_t)(1 + hash_mix(from) % 400000));
                struct lent lent = store_put_lend(p);
                bool borrows = lent.n > 0 && n % 2 == 0;
                n = borrows ? MIN(n, lent.n) : n;
                TRY(store_put_write(p, borrows ? memcpy(lent.p, data + from, n) : data + from, n));
        }
        assert_int_equal(store_put_crc32c(p), hash_crc32c(0, data, to));
        return NULL;
}

static struct err *finish(struct put *p, size_t from, size_t to)
{
        struct put_result result;
        struct err *e = write_range(p, from, to);
        if (e == NULL)
                return store_put_commit(p, &(struct put_attrs){ .versioned = true }, &result);
        store_put_abort(p);
        return e;
}

static struct content *open_object(void)
{
        struct obj_key key = test_key("o");
        struct content *c = NULL;
        assert_ok(store_open_object(t.s, &key, &c));
        return c;
}

static int open_file(void)
{
        char path[CONTENT_PATH];
        struct content *c = open_object();
        int fd = -1;
        content__path(c->record.id, "", path);
        assert_ok(file_open(c->mp->contents->content_fd, path, O_RDWR, 0, &fd));
        content_unref(c);
        return fd;
}

static bool has_cached_pages(int fd)
{
        for (int64_t at = 0; at < (int64_t)SIZE; at += (int64_t)FILE_ALIGN)
                if (file_is_cached(fd, at, 1))
                        return true;
        return false;
}

static void evict(int fd)
{
        cache_drop_all(t.s->cache);
        free(t.s->recent);
        assert_non_null(t.s->recent = recent_new(t.o.page_cache));
        background_stop(t.s->background); /* this closes the files, which may be mapped */
        assert_ok(file_sync(fd));
        /* The kernel retains the pages that it is still reading ahead. */
        for (unsigned tries = 0;; tries++) {
                assert_int_equal(posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED), 0);
                if (!has_cached_pages(fd))
                        break;
                assert_in_range(tries, 0, 6000);
                clock_sleep_ns(10 * NS_PER_MS);
        }
}

static void flip(int fd, int64_t at)
{
        char byte = 0;
        assert_ok(file_pread_full(fd, &byte, 1, at));
        byte ^= 4;
        assert_ok(file_pwrite_full(fd, &byte, 1, at));
        evict(fd);
}

static void assert_stored(size_t size)
{
        AUTO_BUF struct buf b = BUF_INIT;
        assert_ok(test_get(t.s, "o", &b));
        assert_int_equal(b.n, size);
        assert_int_equal(memcmp(b.p, data, size), 0);
}

/* ---- writes ---- */

static void test_write_sizes(void **state)
{
        static const size_t sizes[] = { STORE_DIRECT_MIN,           STORE_DIRECT_MIN + 1,
                                        LARGE_IO_SIZE - 1,          LARGE_IO_SIZE,
                                        LARGE_IO_SIZE + FILE_ALIGN, SIZE };
        (void)state;
        for (unsigned i = 0; i < 2 * ARRAY_LEN(sizes); i++) {
                size_t size = sizes[i / 2];
                struct stat st;
                assert_ok(finish(begin(i % 2 == 0 ? (int64_t)size : -1), 0, size));
                AUTO_FD int fd = open_file();
                assert_ok(file_stat(fd, &st));
                assert_true(st.st_blocks * 512 < st.st_size + (1 << 20));
                if (size == SIZE)
                        assert_false(file_is_cached(fd, 2 * LARGE_IO_SIZE, FILE_ALIGN));
                assert_stored(size);
        }
}

static void test_write_is_refused(void **state)
{
        /* A hard disk may get all pieces in its first call. */
        const char *const refusals[] = { "direct:1+:EINVAL",
                                         rotational ? "pwrite:1:EINVAL" : "pwrite:2:EINVAL",
                                         "pwrite:2:short", "fallocate:1+:EOPNOTSUPP" };
        (void)state;
        for (unsigned i = 0; i < ARRAY_LEN(refusals); i++) {
                assert_ok(fault_set(str_of(refusals[i])));
                assert_ok(finish(begin(SIZE - i), 0, SIZE - i));
                assert_ok(fault_set(STR_NONE));
                assert_true(fault_was());
                assert_stored(SIZE - i);
        }
}

/* The helper's error must fail the put, whichever piece it was writing. */
static void test_write_fails(void **state)
{
        static const char *const faults[] = { "fallocate:2:EIO", "pwrite:1:EIO", "pwrite:2:EIO",
                                              "pwrite:3:EIO",    "pwrite:5:EIO", "pwrite:6:EIO",
                                              "pwrite:7:EIO" };
        /* If all pieces form one run, the third call can be the last that the put depends on. */
        size_t count = rotational ? 4 : ARRAY_LEN(faults);
        (void)state;
        for (unsigned i = 0; i < count; i++) {
                assert_ok(fault_set(str_of(faults[i])));
                assert_err(finish(begin(SIZE), 0, SIZE), ERR_IO);
                assert_ok(fault_set(STR_NONE));
                assert_absent(t.s, "o");
                reopen();
        }
}

static void test_write_is_read_back_or_aborted(void **state)
{
        const size_t part = LARGE_IO_SIZE + 777;
        char last[1000];
        struct put *p = begin(SIZE);
        (void)state;
        assert_ok(write_range(p, 0, part));
        assert_ok(store_put_read(p, part - sizeof(last), last, sizeof(last)));
        assert_memory_equal(last, data + part - sizeof(last), sizeof(last));
        assert_ok(write_range(p, part, 2 * part));
        store_put_write_back(p);
        assert_ok(finish(p, 2 * part, SIZE));

        p = begin(SIZE);
        assert_ok(write_range(p, 0, SIZE - 1));
        store_put_abort(p);
        assert_stored(SIZE);
}

static void test_write_without_buffers(void **state)
{
        char *taken[BUFFERS];
        struct put *p = begin(SIZE);
        (void)state;
        for (unsigned i = 0; i < BUFFERS; i++)
                assert_non_null(taken[i] = buffers_take(t.s->buffers));
        assert_null(buffers_take(t.s->buffers));
        assert_ok(write_range(p, 0, LARGE_IO_SIZE + 5));
        buffers_give(t.s->buffers, taken[0]);
        assert_ok(finish(p, LARGE_IO_SIZE + 5, SIZE));
        for (unsigned i = 1; i < BUFFERS; i++)
                buffers_give(t.s->buffers, taken[i]);
        assert_stored(SIZE);
}

/* ---- reads ---- */

static int store_cold(void)
{
        assert_ok(finish(begin(SIZE), 0, SIZE));
        int fd = open_file();
        evict(fd);
        return fd;
}

/* As if its bucket were larger than memory. */
static struct content *open_bypassing(void)
{
        uint64_t memory = t.s->o.page_cache;
        t.s->o.page_cache = 1;
        struct content *c = open_object();
        t.s->o.page_cache = memory;
        return c;
}

/* Compares each piece, and returns the offset at which the reader stopped. */
static uint64_t read_range(struct content *c, uint64_t at, uint64_t end, bool direct)
{
        AUTO_FREE char *copy = malloc(LARGE_IO_SIZE);
        struct large_read *r = large_read_new(c, at, end, LARGE_TAKES_FILES);
        assert_non_null(r);
        for (struct large_piece x; at < end && large_read_next(r, &x);) {
                size_t n = (size_t)x.file.length;
                assert_int_equal(x.mem != NULL, direct);
                if (x.mem == NULL)
                        assert_ok(file_pread_full(x.file.fd, copy, n, x.file.offset));
                assert_int_equal(memcmp(x.mem != NULL ? x.mem : copy, data + at, n), 0);
                at += n;
        }
        large_read_free(r);
        return at;
}

static void test_read_directly(void **state)
{
        static const uint64_t ranges[][2] = { { 0, SIZE },
                                              { 70001, SIZE - 70001 },
                                              { LARGE_IO_SIZE - RECENT_UNIT, LARGE_IO_SIZE + 1 } };
        AUTO_FD int fd = store_cold();
        (void)state;
        for (unsigned i = 0; i < ARRAY_LEN(ranges); i++) {
                struct content *c = open_bypassing();
                assert_int_equal(read_range(c, ranges[i][0], ranges[i][1], true), ranges[i][1]);
                assert_false(file_is_cached(fd, 4 * LARGE_IO_SIZE, FILE_ALIGN));
                content_unref(c);
                evict(fd);
        }
        struct content *c = open_bypassing();
        assert_ok(fault_set(STR("pread:2:EINVAL"))); /* as a disk with larger blocks does */
        assert_int_equal(read_range(c, 0, SIZE, true), SIZE);
        assert_true(fault_was());
        content_unref(c);
}

static void test_second_read_is_cached(void **state)
{
        AUTO_FD int fd __attribute__((unused)) = store_cold();
        struct content *c = open_object();
        (void)state;
        assert_int_equal(read_range(c, 0, SIZE, true), SIZE);
        if (guard_can_watch(&c->slots[0].guard)) {
                assert_int_equal(read_range(c, 0, SIZE, false), SIZE);
                assert_true(content_range_ready(c, 0, SIZE));
        } else { /* before Linux 5.14 */
                assert_null(large_read_new(c, 0, SIZE, LARGE_TAKES_FILES));
        }
        content_unref(c);
}

static void test_reader_that_copies_loads_the_page_cache_later(void **state)
{
        AUTO_FD int fd __attribute__((unused)) = store_cold();
        struct content *c = open_object();
        (void)state;
        for (unsigned i = 0; i <= RECENT_COPIED_READS; i++) {
                struct large_read *r = large_read_new(c, 0, SIZE, LARGE_COPIES);
                assert_int_equal(r != NULL, i < RECENT_COPIED_READS);
                large_read_free(r);
        }
        content_unref(c);
}

static void test_read_stops_before_damage(void **state)
{
        static const int64_t places[] = { 0, 2 * LARGE_IO_SIZE - 1, SIZE - 1 };
        AUTO_FD int fd = store_cold();
        (void)state;
        for (unsigned i = 0; i < ARRAY_LEN(places); i++) {
                uint64_t intact = (uint64_t)places[i] / LARGE_IO_SIZE * LARGE_IO_SIZE;
                flip(fd, places[i]);
                struct content *c = open_bypassing();
                assert_int_equal(read_range(c, 0, SIZE, true), intact);
                if (guard_can_watch(&c->slots[0].guard))
                        assert_int_equal(read_range(c, 0, SIZE, false), intact);
                assert_err(content_verify(c, 0, SIZE), ERR_CORRUPT);
                content_unref(c);
                evict(fd);
                flip(fd, places[i]);
        }
}

/* Damage in the last piece is known before the first one is sent. */
static void test_read_whole(void **state)
{
        AUTO_FD int fd = store_cold();
        struct large_piece pieces[LARGE_WHOLE_PIECES];
        (void)state;
        for (unsigned damaged = 0; damaged < 2; damaged++) {
                struct content *c = open_object();
                struct large_read *r = large_read_new(c, 7, SIZE, LARGE_SENDS_FILES);
                uint64_t at = 7;
                assert_non_null(r);
                for (unsigned i = 0, n = large_read_whole(r, pieces); i < n;
                     at += (uint64_t)pieces[i++].file.length)
                        assert_int_equal(
                                memcmp(pieces[i].mem, data + at, (size_t)pieces[i].file.length), 0);
                assert_int_equal(at, damaged ? 7 : SIZE);
                large_read_free(r);
                content_unref(c);
                flip(fd, SIZE - 1);
        }
}

static void test_verify_into_the_page_cache(void **state)
{
        AUTO_FD int fd = store_cold();
        struct content *c = open_object();
        (void)state;
        assert_false(large_read_caches(c, 0, SIZE - 1, false));
        assert_false(large_read_caches(c, SIZE - RECENT_UNIT, SIZE, false)); /* a first read */
        assert_true(large_read_caches(c, 7, SIZE, false));
        assert_ok(large_read_verify(c, 7, SIZE));
        assert_true(content_range_ready(c, 0, SIZE));
        content_unref(c);
        flip(fd, SIZE - 1);
        c = open_object();
        assert_err(large_read_verify(c, 7, SIZE), ERR_CORRUPT);
        assert_false(content_range_ready(c, SIZE - 1, 1));
        content_unref(c);
}

#define SHORT (RECENT_UNIT + 12345)

/* Each call has a key that the cache has not seen. Returns the file. */
static int store_short(struct obj_key *ret_key)
{
        static char name[2] = "a";
        struct put *p = NULL;
        struct record r;
        AUTO_BUF struct buf b = BUF_INIT;
        char path[CONTENT_PATH];
        int fd = -1;
        name[0]++;
        *ret_key = test_key(name);
        assert_ok(store_put_begin(t.s, ret_key, SHORT, SPACE_FOR_CLIENT, &p));
        assert_ok(finish(p, 0, SHORT));
        assert_ok(store__record_here(t.s->mp[0], ret_key, &b, &r));
        content__path(r.id, "", path);
        assert_ok(file_open(t.s->mp[0]->contents->content_fd, path, O_RDWR, 0, &fd));
        evict(fd);
        return fd;
}

/* Reads all data as a GET does. *ret_direct: it has arrived in the buffer. */
static struct err *collect(struct content *c, bool *ret_direct)
{
        struct shared_memory *m = large_read_memory(t.s, LARGE_IO_SIZE);
        struct read_buffer buffer = { m->p, m->size, m };
        char *got = NULL;
        struct err *e = content_collect(c, 0, SHORT, buffer, &got);
        *ret_direct = got != NULL;
        if (e == NULL && got == NULL)
                e = content_read(c, 0, buffer.p, SHORT);
        if (e == NULL)
                assert_int_equal(memcmp(buffer.p, data, SHORT), 0);
        shared_memory_unref(m);
        assert_int_equal(fcntl(content_file_fd(c->slots[0].file), F_GETFL) & O_DIRECT, 0);
        return e;
}

static void test_download_is_shared_after_its_read(void **state)
{
        static const char *const faults[] = { "", "direct:1:EINVAL", "pread:1:EINVAL",
                                              "pread:1:short" };
        (void)state;
        for (unsigned i = 0; i < ARRAY_LEN(faults); i++) {
                struct obj_key key;
                AUTO_FD int fd __attribute__((unused)) = store_short(&key);
                struct content *c = NULL;
                bool direct;
                assert_ok(store_open_download(t.s, &key, &c));
                assert_true(c->unshared && !c->cached);
                assert_ok(fault_set(str_of(faults[i])));
                assert_ok(collect(c, &direct));
                assert_ok(fault_set(STR_NONE));
                assert_true(i > 0 ? fault_was() : direct && c->cached);
                assert_true(c->unshared != c->cached);
                content_unref(c);
        }
}

static void test_download_of_a_damaged_file(void **state)
{
        static const int64_t places[] = { 0, SHORT - 1, SHORT, SHORT + 40 };
        (void)state;
        for (unsigned i = 0; i < ARRAY_LEN(places); i++) {
                struct obj_key key;
                AUTO_FD int fd = store_short(&key);
                struct content *c = NULL;
                bool direct;
                flip(fd, places[i]);
                assert_ok(store_open_download(t.s, &key, &c));
                assert_err(collect(c, &direct), ERR_CORRUPT);
                assert_false(c->cached);
                content_unref(c);
        }
}

/* The cache must not get a version that was replaced between its open and its read. */
static void test_download_of_a_replaced_version(void **state)
{
        struct obj_key key;
        AUTO_FD int fd __attribute__((unused)) = store_short(&key);
        struct content *c = NULL;
        struct put *p = NULL;
        bool direct;
        (void)state;
        assert_ok(store_open_download(t.s, &key, &c));
        assert_ok(store_put_begin(t.s, &key, 1, SPACE_FOR_CLIENT, &p));
        assert_ok(finish(p, 0, 1));
        assert_ok(collect(c, &direct));
        assert_true(direct && !c->cached);
        content_unref(c);
}

/* What the page cache could not have kept counts as a first read again. */
static void test_old_reads_are_forgotten(void **state)
{
        const uint64_t memory = (uint64_t)1 << 30;
        AUTO_FREE struct recent *r = recent_new(memory);
        (void)state;
        for (unsigned i = 0; i < 5; i++)
                assert_int_equal(recent_note(r, 1, 0, memory / 2), MIN(i, RECENT_COPIED_READS));
        assert_int_equal(recent_note(r, 1, memory / 2, memory / 2), 0);
        assert_int_equal(recent_reads(r, 1, 0), 0);
        assert_int_equal(recent_reads(r, 1, memory / 2), 1);
}

/* A stalled client must not keep a disk from being detached. */
static void test_stalled_reader_releases_its_disk(void **state)
{
        AUTO_FD int fd __attribute__((unused)) = store_cold();
        struct content *c = open_bypassing();
        struct large_read *r = large_read_new(c, 0, SIZE, LARGE_TAKES_FILES);
        struct large_piece x;
        (void)state;
        assert_true(large_read_next(r, &x));
        for (unsigned tries = 0; atomic_load(&c->mp->users) > 0; tries++) {
                assert_true(tries < 60000);
                clock_sleep_ns(NS_PER_MS);
        }
        large_read_free(r);
        content_unref(c);
}

static void test_slow_readers_share_the_buffers(void **state)
{
        struct large_read *readers[32];
        struct large_piece x;
        (void)state;
        reopen_with_buffers(96);
        AUTO_FD int fd __attribute__((unused)) = store_cold();
        struct content *c = open_object();
        for (unsigned i = 0; i < ARRAY_LEN(readers); i++) {
                c->mp->speed_score = 64; /* an SSD, whatever this machine has */
                free(t.s->recent);       /* so that each is a first read */
                t.s->recent = recent_new(t.o.page_cache);
                assert_non_null(readers[i] = large_read_new(c, 0, SIZE, LARGE_SENDS_FILES));
                assert_true(large_read_next(readers[i], &x));
                assert_true(large_read_next(readers[i], &x));
                assert_memory_equal(x.mem, data + LARGE_IO_SIZE, FILE_ALIGN);
        }
        for (unsigned i = 0; i < ARRAY_LEN(readers); i++)
                large_read_free(readers[i]);
        content_unref(c);
}

static void test_range_with_its_own_checksum(void **state)
{
        const uint64_t at = 3 * LARGE_IO_SIZE - 5000, n = 10240;
        const uint32_t crc = hash_crc32c(0, data + at, n);
        AUTO_FD int fd = store_cold();
        struct read_buffer buffer = { .p = bulk_take() };
        struct content *c = open_bypassing();
        (void)state;
        for (unsigned tries = 0; buffer.size == 0 && tries < 20;
             tries++) /* some are to be cached */
                buffer.size = content_request_summed(c, at, n);
        assert_in_range(buffer.size, n, n + 2 * FILE_ALIGN);
        const char *got = content_collect_summed(c, at, n, crc, buffer);
        assert_non_null(got);
        assert_memory_equal(got, data + at, n);
        flip(fd, (int64_t)(at + n - 1));
        assert_null(content_collect_summed(c, at, n, crc, buffer));
        content_unref(c);
        bulk_give(buffer.p);
}

/* A full cache admits it at its first read, so that the second one need not verify it. */
static void test_large_object_is_cached_at_once(void **state)
{
        struct cache *cache = NULL;
        const struct obj_key key = test_key("o");
        const uint64_t digest = obj_key_digest(&key);
        (void)state;
        assert_ok(cache_new(1 << 20, 1, &cache));
        for (uint64_t i = 0; i < 3; i++) {
                const struct obj_key other = { i + 1, key.name };
                const struct record r = { .where = RECORD_FILE, .size = i < 2 ? 300000 : 64 << 20 };
                struct content *c = NULL;
                assert_ok(content__new(t.s, t.s->mp[0], &other, digest, &r, NULL, &c));
                cache_insert(cache, c, cache_ticket(cache, digest), false);
                assert_int_equal(c->cached, i != 1);
                content_unref(c);
        }
        cache_drop_all(cache);
        cache_free(cache);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
        const struct CMUnitTest tests[] = {
                TEST(test_write_sizes),
                TEST(test_write_is_refused),
                TEST(test_write_fails),
                TEST(test_write_is_read_back_or_aborted),
                TEST(test_write_without_buffers),
                TEST(test_read_directly),
                TEST(test_second_read_is_cached),
                TEST(test_reader_that_copies_loads_the_page_cache_later),
                TEST(test_read_stops_before_damage),
                TEST(test_read_whole),
                TEST(test_verify_into_the_page_cache),
                TEST(test_download_is_shared_after_its_read),
                TEST(test_download_of_a_damaged_file),
                TEST(test_download_of_a_replaced_version),
                TEST(test_old_reads_are_forgotten),
                TEST(test_stalled_reader_releases_its_disk),
                TEST(test_slow_readers_share_the_buffers),
                TEST(test_range_with_its_own_checksum),
                TEST(test_large_object_is_cached_at_once),
        };
        int failed = cmocka_run_group_tests(tests, make_data, NULL);
        rotational = true;
        return failed + cmocka_run_group_tests(tests, NULL, NULL);
}
