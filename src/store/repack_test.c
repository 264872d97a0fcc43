/* The same object in chunks and as one: what readers see stays, whatever comes in between. */
#include "store/engine.h"
#include "store/test_store.h"

static struct obj_meta meta_of(struct store *s, const char *name)
{
        static struct arena a; /* texts live until the next call */
        struct obj_key key = test_key(name);
        struct obj_meta m;
        arena_fini(&a);
        arena_init(&a, 1024, 0);
        assert_ok(store_head(s, &key, &a, &m));
        return m;
}

static struct str text(size_t n)
{
        static char p[300000];
        for (size_t i = 0; i < n; i++)
                p[i] = (char)(i * 7 + i / 1000);
        return (struct str){ p, n };
}

/* Repacks, and compares what must stay. */
static bool repack(struct store *s, const char *name, uint64_t chunk, uint32_t want_chunks)
{
        struct obj_key key = test_key(name);
        struct obj_meta before = meta_of(s, name), after;
        char cksum[CKSUM_HEX_MAX];
        bool changed;
        str_copy(cksum, sizeof cksum, before.cksum);
        assert_ok(store_repack(s, &key, chunk, false, &changed));
        after = meta_of(s, name);
        assert_int_equal(stamp_cmp(before.stamp, after.stamp), 0);
        assert_int_equal(after.version, before.version);
        assert_int_equal(after.mtime_ns, before.mtime_ns);
        assert_int_equal(after.size, before.size);
        assert_string_equal(after.cksum.p, cksum);
        assert_int_equal(after.chunks, want_chunks);
        assert_int_equal(after.max_chunk_size, want_chunks ? MIN(chunk, before.size) : 0);
        return changed;
}

static void test_there_and_back(void **state)
{
        static const size_t sizes[] = { 1, 1000, 32768, 32769, 65536, 200000 };
        struct test_store t;
        (void)state;
        test_store_begin(&t, 2);
        for (unsigned i = 0; i < ARRAY_LEN(sizes); i++) {
                size_t n = sizes[i];
                assert_ok(test_put(t.s, "o", text(n)));
                assert_false(repack(t.s, "o", 0, 0));
                assert_true(repack(t.s, "o", 16384, (uint32_t)((n + 16383) / 16384)));
                assert_content(t.s, "o", text(n));
                assert_false(repack(t.s, "o", 16384, (uint32_t)((n + 16383) / 16384)));
                repack(t.s, "o", 10000, (uint32_t)((n + 9999) / 10000));
                test_store_restart(&t);
                assert_content(t.s, "o", text(n));
                assert_true(repack(t.s, "o", 0, 0));
                assert_content(t.s, "o", text(n));
        }
        test_store_end(&t);
}

static struct err *count_file(void *arg, struct content_id id, const struct stat *st)
{
        (void)id;
        (void)st;
        ++*(unsigned *)arg;
        return NULL;
}

static void assert_files(struct store *s, unsigned want)
{
        unsigned n = 0;
        for (int i = 0; i < 6000; i++) { /* the background moves them away */
                n = 0;
                assert_ok(content_each(s->mp[0]->contents, count_file, &n));
                if (n == want)
                        break;
                clock_sleep_ns(10 * NS_PER_MS);
        }
        assert_int_equal(n, want);
}

static void test_old_files_go(void **state)
{
        struct test_store t;
        (void)state;
        test_store_begin(&t, 1);
        assert_ok(test_put(t.s, "o", text(200000)));
        assert_files(t.s, 1);
        repack(t.s, "o", 50000, 4);
        assert_files(t.s, 4);
        repack(t.s, "o", 100000, 2);
        assert_files(t.s, 2);
        repack(t.s, "o", 0, 0);
        assert_files(t.s, 1);
        test_store_end(&t);
}

static void test_reader_is_undisturbed(void **state)
{
        struct test_store t;
        struct obj_key key = test_key("o");
        struct content *c;
        static char got[200000];
        (void)state;
        test_store_begin(&t, 1);
        assert_ok(test_put(t.s, "o", text(200000)));
        assert_ok(store_open_object(t.s, &key, &c));
        assert_ok(content_read(c, 0, got, 100000));
        repack(t.s, "o", 50000, 4);
        assert_files(t.s, 4);
        assert_ok(content_read(c, 100000, got + 100000, 100000));
        assert_memory_equal(got, text(200000).p, 200000);
        content_unref(c);
        test_store_end(&t);
}

/* Files that a reader has not opened yet stay for him, and go with him. */
static void test_reader_of_what_is_replaced(void **state)
{
        struct test_store t;
        struct obj_key key = test_key("o");
        struct content *c;
        static char got[200000];
        uint64_t files, bytes;
        (void)state;
        for (unsigned how = 0; how < 3; how++) {
                const bool removed = how > 0;
                test_store_begin(&t, 1);
                assert_ok(test_put(t.s, "o", text(200000)));
                repack(t.s, "o", 50000, 4);
                assert_ok(store_open_object(t.s, &key, &c));
                assert_ok(content_read(c, 0, got, 1000));
                if (how == 2)
                        assert_ok(store_bucket_drop(t.s, key.bid));
                else if (removed)
                        assert_ok(store_delete(t.s, &key, NULL, false));
                else
                        assert_ok(test_put(t.s, "o", text(100000)));
                assert_files(t.s, 4 - removed); /* the first has gone, but it is open */
                assert_ok(store_cleanup(t.s, 0, &files, &bytes));
                assert_ok(content_read(c, 1000, got + 1000, 199000));
                assert_memory_equal(got, text(200000).p, 200000);
                content_unref(c);
                assert_files(t.s, 1 - removed);
                test_store_end(&t);
        }
}

/* One byte says what all of them are. */
static void write_versions(void *arg)
{
        static char p[100000];
        for (int i = 0; i < 60; i++) {
                memset(p, 'a' + i % 26, sizeof p);
                assert_ok(test_put(arg, "o", (struct str){ p, sizeof p - (size_t)i * 1000 }));
        }
}

static void test_beside_a_writer(void **state)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct test_store t;
        struct thread *writer;
        struct obj_key key = test_key("o");
        (void)state;
        test_store_begin(&t, 1);
        assert_ok(test_put(t.s, "o", STR("zz")));
        assert_ok(thread_start(&writer, "writer", THREAD_WORKER, write_versions, t.s));
        for (int i = 0; i < 100; i++) {
                bool changed;
                struct err *e = store_repack(t.s, &key, i % 2 ? 30000 : 0, false, &changed);
                if (e)
                        assert_int_equal(err_code(e), ERR_PRECONDITION);
                err_free(e);
                assert_ok(test_get(t.s, "o", &b));
                for (size_t k = 1; k < b.n; k++)
                        assert_int_equal(b.p[k], b.p[0]);
        }
        thread_join(writer);
        assert_int_equal(test_version(t.s, "o"), 61);
        test_store_end(&t);
}

static void test_refusals(void **state)
{
        struct test_store t;
        struct obj_key key = test_key("o"), none = test_key("none");
        bool changed;
        (void)state;
        test_store_begin(&t, 1);
        assert_err(store_repack(t.s, &none, 10, false, &changed), ERR_NOT_FOUND);
        assert_ok(test_put(t.s, "o", text(200000)));
        assert_err(store_repack(t.s, &key, 20, false, &changed), ERR_TOO_LARGE);
        assert_content(t.s, "o", text(200000));
        assert_ok(test_put(t.s, "empty", STR("")));
        assert_false(repack(t.s, "empty", 10, 0));
        test_store_end(&t);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_there_and_back),
                cmocka_unit_test(test_old_files_go),
                cmocka_unit_test(test_reader_is_undisturbed),
                cmocka_unit_test(test_reader_of_what_is_replaced),
                cmocka_unit_test(test_beside_a_writer),
                cmocka_unit_test(test_refusals),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
