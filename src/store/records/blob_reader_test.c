/* Small objects that are read by their address: the right data or none, and without the database. */
#include <inttypes.h>

#include "base/hash.h"
#include "os/clock.h"
#include "os/crew.h"
#include "os/fault.h"
#include "store/records/resident.h"
#include "store/test_store.h"

#ifndef ORLOP_STORE_MEM /* that build has no blob files */

#define OBJECTS 400u
#define ROUNDS 4u /* each makes a blob file and a table */
#define PATIENCE (120 * NS_PER_SEC)

static struct test_store t;
static char noise[BLOB_READ_MAX + 2 * OBJECTS * ROUNDS], dir[192];
static struct str expected[OBJECTS];

struct object {
        char name[16], key_bytes[RECORD_KEY_MAX];
        struct obj_key key;
        struct str k;
};

static void name_object(unsigned i, struct object *o)
{
        (void)snprintf(o->name, sizeof(o->name), "object%04u", i);
        o->key = test_key(o->name);
        assert_ok(record_key(&o->key, o->key_bytes, &o->k));
}

static struct records *database(void)
{
        return t.s->mp[0]->records;
}

/* All versions of an object have the same size, so only the content ID tells them apart. */
static void put(unsigned i, unsigned version)
{
        size_t size = i == 0 ? BLOB_READ_MAX : BLOB_MIN + (i - 1) * 37 % 9000;
        struct object o;
        name_object(i, &o);
        expected[i] = (struct str){ noise + (size_t)version * OBJECTS + i, size };
        assert_ok(test_put(t.s, o.name, expected[i]));
}

static struct blob_read read_of(unsigned i, struct object *o)
{
        struct content *c;
        name_object(i, o);
        assert_ok(store_open_object(t.s, &o->key, &c));
        struct blob_read r = { records_blob_address(database(), o->k), c->record.id,
                               (size_t)c->record.size, true };
        content_unref(c);
        return r;
}

static void check_object(unsigned i)
{
        struct object o;
        name_object(i, &o);
        cache_drop_all(t.s->cache);
        assert_content(t.s, o.name, expected[i]);
}

static int open_blob(uint64_t address)
{
        char path[256];
        int fd;
        (void)snprintf(path, sizeof(path), "%s/%06" PRIu64 ".blob", dir,
                       address >> BLOB_OFFSET_BITS);
        assert_ok(file_open(AT_FDCWD, path, O_RDWR, 0, &fd));
        return fd;
}

static struct err *count_blob(void *count, const char *name, unsigned char type)
{
        char path[64], target[512];
        (void)type;
        (void)snprintf(path, sizeof(path), "/proc/self/fd/%s", name);
        ssize_t n = readlink(path, target, sizeof(target));
        *(unsigned *)count += n > 0 && str_ends((struct str){ target, (size_t)n }, STR(".blob"));
        return NULL;
}

static unsigned open_blobs(void)
{
        unsigned count = 0;
        assert_ok(file_each(AT_FDCWD, "/proc/self/fd", count_blob, &count));
        return count;
}

/* Later rounds replace some objects, so that their keys are in several tables. */
static int setup(void **state)
{
        struct object o;
        (void)state;
        for (size_t i = 0; i < sizeof(noise); i++)
                noise[i] = (char)hash_mix(i);
        setenv("TMPDIR", "/var/tmp", 1); /* on a disk: memory has no cold files */
        test_store_begin(&t, 1);
        (void)snprintf(dir, sizeof(dir), "%s/orlop/records", t.path[0]);
        for (unsigned round = 0; round < ROUNDS; round++) {
                for (unsigned i = 0; i < OBJECTS; i += round + 1)
                        put(i, round);
                test_store_reopen(&t);
        }
        t.s->o.page_cache = 1;
        (void)records_env_resize(t.s->env, RECORDS_CACHE_LEAST, 0);
        for (unsigned i = 0; i < RESIDENT_LOOKUPS_MIN; i++)
                check_object(i % OBJECTS);
        for (int64_t end = clock_mono_ns() + PATIENCE; read_of(1, &o).address == 0;) {
                assert_true(clock_mono_ns() < end);
                check_object(1);
                clock_sleep_ns(10 * NS_PER_MS);
        }
        return 0;
}

static int teardown(void **state)
{
        (void)state;
        test_store_end(&t);
        assert_int_equal(open_blobs(), 0);
        return 0;
}

/* The first lookup is the record's. */
static void test_no_lookup_of_the_data(void **state)
{
        (void)state;
        for (unsigned i = 0; i < OBJECTS; i++) {
                struct object o;
                struct blob_read r = read_of(i, &o);
                assert_int_not_equal(r.address, 0);
                AUTO_FREE char *data = records_blob_read(database(), o.k, &r);
                assert_non_null(data);
                assert_memory_equal(data, expected[i].p, expected[i].n);
                assert_ok(fault_set(STR("get:2+:EIO")));
                check_object(i);
                assert_ok(fault_set(STR_NONE));
        }
}

static void test_page_cache(void **state)
{
        struct object o;
        struct blob_read r = read_of(0, &o);
        int64_t offset = (int64_t)(r.address & BLOB_OFFSET_MASK);
        AUTO_FD int fd = open_blob(r.address);
        (void)state;
        assert_ok(file_sync(fd));
        assert_int_equal(posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED), 0);
        for (unsigned i = 0; i < 2; i++) {
                r.direct = i == 0;
                AUTO_FREE char *data = records_blob_read(database(), o.k, &r);
                assert_non_null(data);
                assert_int_equal(file_is_cached(fd, offset, (int64_t)r.size), !r.direct);
        }
}

static void test_wrong_hints(void **state)
{
        struct object o, other;
        const struct blob_read right = read_of(7, &o);
        struct blob_read wrong[] = { right, right, right, right, right, right };
        (void)state;
        wrong[0].id.lo++;
        wrong[1].size--;
        wrong[2].address++;
        wrong[3].address |= BLOB_OFFSET_MASK;
        wrong[4].address += UINT64_C(1000) << BLOB_OFFSET_BITS;
        wrong[5].address = read_of(11, &other).address;
        for (unsigned i = 0; i < ARRAY_LEN(wrong); i++)
                assert_null(records_blob_read(database(), o.k, &wrong[i]));
        assert_null(records_blob_read(database(), other.k, &right));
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
        AUTO_BUF struct buf got = BUF_INIT;
        struct object o;
        struct blob_read r = read_of(13, &o);
        const size_t places[] = { 0, 5, RECORD_SMALL_HEAD, RECORD_SMALL_HEAD + r.size - 1 };
        AUTO_FD int fd = open_blob(r.address);
        (void)state;
        for (unsigned i = 0; i < ARRAY_LEN(places); i++) {
                int64_t at = (int64_t)((r.address & BLOB_OFFSET_MASK) + places[i]);
                flip(fd, at);
                cache_drop_all(t.s->cache);
                assert_err(test_get(t.s, o.name, &got), ERR_CORRUPT);
                flip(fd, at);
                check_object(13);
        }
        assert_ok(fault_set(STR("pread:1:EINVAL"))); /* as a disk with larger blocks does */
        check_object(13);
        assert_ok(fault_set(STR_NONE));
        assert_true(fault_was());
}

struct race {
        struct blob_reader *reader;
        struct object objects[2 * ROUNDS];
        struct blob_read reads[2 * ROUNDS];
        _Atomic unsigned wrong;
};

static void read_and_close(void *arg)
{
        struct race *race = arg;
        for (unsigned n = 0; n < 3000; n++) {
                unsigned i = (unsigned)(hash_mix(n) % ARRAY_LEN(race->reads));
                AUTO_FREE char *data =
                        blob_reader_read(race->reader, race->objects[i].k, &race->reads[i]);
                race->wrong += data == NULL || memcmp(data, expected[i].p, expected[i].n) != 0;
                if (n % 7 == 0)
                        blob_reader_close_files(race->reader);
        }
}

/* There are more files than slots, and they are closed while others read. */
static void test_few_descriptors(void **state)
{
        static struct race race;
        struct crew crew;
        (void)state;
        for (unsigned i = 0; i < ARRAY_LEN(race.reads); i++)
                race.reads[i] = read_of(i, &race.objects[i]);
        unsigned before = open_blobs();
        assert_ok(blob_reader_new(dir, 4, &race.reader));
        assert_ok(crew_start(&crew, "test", 4, read_and_close, &race));
        crew_join(&crew);
        assert_int_equal(race.wrong, 0);
        blob_reader_close_files(race.reader);
        assert_true(open_blobs() <= before);
        blob_reader_free(race.reader);
}

/* Garbage collection moves all data, so every address is outdated. */
static void test_changes(void **state)
{
        struct object o;
        (void)state;
        put(1, ROUNDS);
        check_object(1);
        name_object(OBJECTS - 1, &o);
        assert_ok(store_delete(t.s, &o.key, &(struct obj_cond){ 0 }, false));
        assert_absent(t.s, o.name);
        struct blob_read old = read_of(2, &o);
        assert_int_not_equal(old.address, 0);
        assert_true(records_rewrite(database(), UINT32_MAX, UINT32_MAX) > 0);
        for (unsigned round = 0; round < 2; round++)
                for (unsigned i = 0; i < OBJECTS - 1; i++)
                        check_object(i);
        /* The misses end the table, although almost nothing was written. */
        for (int64_t end = clock_mono_ns() + PATIENCE; read_of(2, &o).address == old.address;) {
                assert_true(clock_mono_ns() < end);
                check_object(2);
                clock_sleep_ns(10 * NS_PER_MS);
        }
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_no_lookup_of_the_data), cmocka_unit_test(test_page_cache),
                cmocka_unit_test(test_wrong_hints),           cmocka_unit_test(test_damage),
                cmocka_unit_test(test_few_descriptors),       cmocka_unit_test(test_changes),
        };
        return cmocka_run_group_tests(tests, setup, teardown);
}

#else

int main(void)
{
        return 0;
}

#endif
