/* A direct read that outlives its request keeps the request's descriptor and buffer. */
#include "store/disks/reads.h"

#include "base/hash.h"
#include "os/cached.h"
#include "os/clock.h"
#include "store/disks/background.h"
#include "store/large_read.h"
#include "store/test_store.h"
#include "store/names.h"

#define SIZE ((size_t)300000)
#define ROOM ((size_t)512 << 10)

static char data[SIZE];
static atomic_bool disk_hangs, late_read_is_right, memory_is_released;

__typeof__(large_io_read) __wrap_large_io_read, __real_large_io_read;

struct err *__wrap_large_io_read(const struct shared_fd *file, void *p, size_t n, int64_t offset)
{
        while (disk_hangs)
                clock_sleep_ns(NS_PER_MS);
        TRY(__real_large_io_read(file, p, n, offset));
        late_read_is_right = !memory_is_released && memcmp(p, data, SIZE) == 0;
        return NULL;
}

__typeof__(cached_pread) __wrap_cached_pread, __real_cached_pread;

/* The request falls back to the page cache, which the real disk could fill in time. */
ssize_t __wrap_cached_pread(int fd, void *p, size_t n, int64_t offset)
{
        return disk_hangs ? 0 : __real_cached_pread(fd, p, n, offset);
}

static void release(void *owner, char *p, size_t size)
{
        (void)owner;
        (void)size;
        free(p);
        memory_is_released = true;
}

static struct content *open_uncached(struct store *s)
{
        struct obj_key key = test_key("o");
        struct content *c = NULL;
        assert_ok(test_put(s, "o", (struct str){ data, SIZE }));
        assert_ok(store_bucket_replicated(s, key.bid, true));
        assert_ok(store_open_object(s, &key, &c));
        int fd = content_file_fd(c->slots[0].file);
        assert_ok(file_sync(fd));
        assert_int_equal(posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED), 0);
        return c;
}

static void test_abandoned_read(void **state)
{
        struct test_store t;
        char *got = NULL;
        (void)state;
        test_store_begin(&t, 2);
        background_stop(t.s->background); /* it would take the disk out of service */
        struct content *c = open_uncached(t.s);
        struct mountpath *mp = c->mp;
        struct shared_memory *m =
                shared_memory_new(aligned_alloc(FILE_ALIGN, ROOM), ROOM, release, NULL);
        assert_non_null(m);

        disk_hangs = true;
        mp->hangs_ns = 1;
        assert_err(content_collect(c, 0, SIZE, (struct read_buffer){ m->p, ROOM, m }, &got),
                   ERR_UNAVAILABLE);
        assert_false(shared_memory_is_private(m));
        shared_memory_unref(m);
        cache_drop_all(t.s->cache);
        content_unref(c);
        background_stop(t.s->background); /* this closes the file */
        assert_int_equal(t.s->content_files, 0);

        mp->hangs_ns = 0;
        disk_hangs = false;
        test_store_end(&t);
        assert_true(late_read_is_right && memory_is_released);
}

int main(void)
{
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_abandoned_read) };
        for (size_t i = 0; i < SIZE; i++)
                data[i] = (char)hash_mix(i);
        setenv("TMPDIR", "/var/tmp", 1); /* on a disk: memory has no uncached files */
        return cmocka_run_group_tests(tests, NULL, NULL);
}
