/* Resident records answer what the database would, whatever is written meanwhile; and they are made
 * only when they pay and fit. */
#include "os/test_util.h"

#include "base/hash.h"
#include "os/clock.h"
#include "os/crew.h"
#include "os/file.h"
#include "store/records/resident.h"

#define KEYS 5000u
#define STORED ((uint64_t)KEYS * 20)
#define ROOM ((size_t)256 << 20)
#define PATIENCE (120 * NS_PER_SEC)

/* A table of the test's own beside the database, so that it can be told apart. */
static struct records_env *env;
static struct records *db;
static struct mutex writers;
static struct resident own;
static _Atomic uint64_t acknowledged[KEYS];

static struct str key_of(unsigned i, char out[static 16])
{
        return (struct str){ out, (size_t)snprintf(out, 16, "key%05u", i) };
}

static void write_batch(struct records_batch *b, struct resident_changes *c)
{
        mutex_lock(&writers);
        resident_change(&own, c);
        assert_ok(records_write(db, b, false));
        mutex_unlock(&writers);
        records_batch_free(b);
        buf_fini(&c->hashes);
}

/* Each of these keys counts one up. */
static void change(unsigned from, unsigned to)
{
        struct records_batch *b = records_batch_new();
        struct resident_changes c = { .range = false };
        char k[16];
        for (unsigned i = from; i < to; i++) {
                uint64_t value[2] = { i, acknowledged[i] + 1 };
                struct str v = { (const char *)value, sizeof value };
                records_batch_put(b, db, RECORDS_OBJECTS, key_of(i, k), v);
                resident_changes_add(&c, key_of(i, k));
        }
        write_batch(b, &c);
        for (unsigned i = from; i < to; i++)
                acknowledged[i]++;
}

static uint64_t count_in(struct str v, unsigned i)
{
        uint64_t value[2];
        assert_int_equal(v.n, sizeof value);
        memcpy(value, v.p, sizeof value);
        assert_int_equal(value[0], i);
        return value[1];
}

/* Whether the table has the key. What it has is not older than what was acknowledged. */
static bool answers(unsigned i)
{
        char k[16];
        uint64_t least = acknowledged[i];
        struct str v = resident_get(&own, key_of(i, k));
        AUTO_FREE void *copy = (void *)(uintptr_t)v.p;
        assert_true(!copy || count_in(v, i) >= least);
        return copy;
}

static unsigned answered(void)
{
        unsigned n = 0;
        for (unsigned i = 0; i < KEYS; i++)
                n += answers(i);
        return n;
}

static void look_up(unsigned times)
{
        while (times--)
                resident_note_lookup(&own);
}

static void make_table(size_t room)
{
        resident_tend(&own, STORED, room);
        look_up(RESIDENT_LOOKUPS_MIN);
        resident_tend(&own, STORED, room);
        for (int64_t end = clock_mono_ns() + PATIENCE; !answers(0); clock_sleep_ns(NS_PER_MS))
                assert_true(clock_mono_ns() < end);
}

static int setup(void **state)
{
        char dir[192];
        if (test_dir_new(state) != 0)
                return -1;
        snprintf(dir, sizeof dir, "%s/records", (const char *)*state);
        assert_ok(records_env_new(0, &env));
        assert_ok(records_open(env, dir, true, &db));
        mutex_init(&writers, "writers", RANK_STORE);
        own = (struct resident){ .records = db, .writers = &writers };
        change(0, KEYS);
        return 0;
}

static int teardown(void **state)
{
        resident_drop(&own);
        mutex_fini(&writers);
        records_close(db);
        records_env_free(env);
        assert_ok(file_remove_tree(AT_FDCWD, *state));
        free(*state);
        return 0;
}

static void test_only_when_it_pays(void **state)
{
        (void)state;
        look_up(RESIDENT_LOOKUPS_MIN); /* as the writes of the setup would */
        resident_tend(&own, STORED, ROOM);
        look_up(RESIDENT_LOOKUPS_MIN - 1);
        resident_tend(&own, STORED, ROOM);
        assert_null(own.table);
        look_up(1);
        resident_tend(&own, ROOM / 4, ROOM); /* a long scan wants more of them */
        resident_tend(&own, STORED, STORED);
        assert_null(own.table);
        resident_tend(&own, STORED, STORED + 1);
        assert_non_null(own.table);
}

static void test_changes(void **state)
{
        (void)state;
        make_table(ROOM);
        assert_int_equal(answered(), KEYS);
        assert_null(resident_get(&own, STR("key")).p);
        change(1, 1001);
        assert_in_range(answered(), KEYS - 1200, KEYS - 1000); /* some share a bit */
        make_table(ROOM);
        assert_int_equal(answered(), KEYS);
        change(0, KEYS);
        change(0, 1);
        resident_tend(&own, STORED, ROOM);
        assert_int_equal(resident_bytes(&own), 0);
}

static void test_room(void **state)
{
        (void)state;
        make_table(2 * STORED + 1);
        assert_in_range(answered(), KEYS / 2, KEYS - 1);
        assert_in_range(resident_bytes(&own), STORED, 2 * STORED + 1);
        resident_tend(&own, STORED, STORED);
        assert_int_equal(resident_bytes(&own), 0);
        assert_int_equal(answered(), 0);
}

static _Atomic bool stop;
static _Atomic unsigned roles;

static void read_or_write(void *arg)
{
        bool writes = roles++ == 0;
        (void)arg;
        for (uint64_t n = 0; !stop; n++) {
                unsigned i = 1 + (unsigned)(hash_mix(n) % (KEYS - 1));
                if (writes)
                        change(i, i + 1);
                (void)answers(i);
                if (n % 16 == 0)
                        clock_sleep_ns(100 * NS_PER_US);
        }
}

/* Tables come and go while one writes and others read. */
static void test_at_the_same_time(void **state)
{
        struct crew crew;
        (void)state;
        assert_ok(crew_start(&crew, "test", 3, read_or_write, NULL));
        for (unsigned round = 0; round < 100; round++) {
                look_up(10 * RESIDENT_LOOKUPS_MIN);
                resident_tend(&own, STORED, ROOM);
                clock_sleep_ns(round % 10 * NS_PER_MS);
                (void)answered();
                resident_drop(&own);
        }
        stop = true;
        crew_join(&crew);
        make_table(ROOM);
        assert_int_equal(answered(), KEYS);
}

#ifndef ORLOP_STORE_MEM
/* 0: it is not there. */
static uint64_t get(unsigned i, bool *ret_resident)
{
        AUTO_RECORDS_VALUE struct records_value v = { STR_NONE, NULL };
        char k[16];
        AUTO_ERR struct err *e = records_get(db, RECORDS_OBJECTS, key_of(i, k), &v);
        *ret_resident = !e && v.pin == v.data.p;
        assert_true(!e || err_code(e) == ERR_NOT_FOUND);
        return e ? 0 : count_in(v.data, i);
}

static void read_until_resident(void)
{
        bool resident = false;
        for (int64_t end = clock_mono_ns() + PATIENCE; !resident; records_tend(db)) {
                assert_true(clock_mono_ns() < end);
                for (unsigned i = 100; i < KEYS; i++)
                        assert_int_equal(get(i, &resident), acknowledged[i]);
        }
}

/* The database's own table follows each kind of change, and the memory. */
static void test_in_the_database(void **state)
{
        struct records_batch *b = records_batch_new();
        char from[16], to[16];
        bool resident;
        (void)state;
        records_env_resize(env, RECORDS_CACHE_LEAST, 0);
        read_until_resident();
        change(1, 2);
        assert_int_equal(get(1, &resident), acknowledged[1]);
        records_batch_delete(b, db, RECORDS_OBJECTS, key_of(2, from));
        assert_ok(records_write(db, b, false));
        assert_int_equal(get(2, &resident), 0);
        assert_int_equal(get(10, &resident), acknowledged[10]);
        assert_true(resident);
        records_batch_delete_range(b, db, RECORDS_OBJECTS, key_of(10, from), key_of(20, to));
        assert_ok(records_write(db, b, false));
        records_batch_free(b);
        assert_int_equal(get(15, &resident), 0);
        read_until_resident();
        assert_int_equal(get(15, &resident), 0);
        size_t used = records_env_used(env);
        records_env_resize(env, 0, 0);
        records_tend(db);
        assert_int_equal(get(30, &resident), acknowledged[30]);
        assert_false(resident);
        assert_true(records_env_used(env) + STORED < used);
}
#endif

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup_teardown(test_only_when_it_pays, setup, teardown),
                cmocka_unit_test_setup_teardown(test_changes, setup, teardown),
                cmocka_unit_test_setup_teardown(test_room, setup, teardown),
                cmocka_unit_test_setup_teardown(test_at_the_same_time, setup, teardown),
#ifndef ORLOP_STORE_MEM
                cmocka_unit_test_setup_teardown(test_in_the_database, setup, teardown),
#endif
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
