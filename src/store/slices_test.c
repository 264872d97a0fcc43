/* Slices beside objects: generations and marks; none of them is ever met as an object, and they go with their bucket. */
#include "store/engine.h"
#include "store/put.h"
#include "store/test_store.h"

#include "store/slices.h"

#define BID ((uint64_t)1 << 63 | 5)

static void add_slice(struct store *s, const char *name, uint64_t write, uint64_t hlc, struct str data, const char *about)
{
        char buf[SLICE_NAME_MAX];
        AUTO_BUF struct buf custom = BUF_INIT;
        struct obj_key key = store_slice_key(BID, str_of(name), write, buf);
        struct put_attrs a = { .given = true, .stamp = { hlc, 3 }, .mtime_ns = 1 };
        struct put_result r;
        struct put *p;
        store_slice_about(str_of(about), &custom);
        a.custom = buf_str(&custom);
        assert_ok(store_put_begin(s, &key, (int64_t)data.n, SPACE_FOR_CLIENT, &p));
        assert_ok(store_put_write(p, data.p, data.n));
        assert_ok(store_put_commit(p, &a, &r));
        assert_false(r.superseded);
}

static void remove_slice(struct store *s, const char *name, uint64_t write)
{
        char buf[SLICE_NAME_MAX];
        struct obj_key key = store_slice_key(BID, str_of(name), write, buf);
        assert_ok(store_delete(s, &key, NULL, true));
}

/* "name:write@hlc" of each, "!" for marks. */
static const char *list(struct store *s, const char *from, bool only)
{
        static char text[2000];
        struct slices *it;
        struct store_slice x;
        text[0] = 0;
        assert_ok(store_slices_open(s, BID, str_of(from), only, &it));
        while (store_slices_next(it, &x)) {
                assert_true(x.deleted || str_eq(x.about, STR("about it")));
                size_t n = strlen(text);
                snprintf(text + n, sizeof text - n, STR_FMT ":%lu@%lu%s ", STR_ARG(x.name), (unsigned long)x.write,
                         (unsigned long)x.stamp.hlc, x.deleted ? "!" : "");
        }
        assert_ok(store_slices_close(it));
        return text;
}

static void test_generations(void **state)
{
        (void)state;
        struct test_store t;
        static char large[100000];
        struct str big = { large, sizeof large };
        test_store_begin(&t, 2);
        add_slice(t.s, "a", 7, 100, STR("old"), "about it");
        add_slice(t.s, "a", 8, 200, big, "about it");
        add_slice(t.s, "a b", 9, 150, STR("x"), "about it");
        add_slice(t.s, "a/b", 10, 150, STR("y"), "about it");
        add_slice(t.s, "A", 11, 150, big, "about it");
        assert_string_equal(list(t.s, "", false), "A:11@150 a:7@100 a:8@200 a b:9@150 a/b:10@150 ");
        assert_string_equal(list(t.s, "a", true), "a:7@100 a:8@200 ");
        assert_string_equal(list(t.s, "a ", false), "a b:9@150 a/b:10@150 ");
        test_store_restart(&t);
        char buf[SLICE_NAME_MAX];
        struct obj_key key = store_slice_key(BID, STR("a"), 8, buf);
        struct content *c;
        assert_ok(store_open_object(t.s, &key, &c));
        assert_int_equal(content_meta(c)->size, sizeof large);
        content_unref(c);
        test_store_end(&t);
}

/* While tombstones are wanted, a slice that was removed must not turn into the mark of a delete. */
static void test_tombstones(void **state)
{
        (void)state;
        struct test_store t;
        uint64_t n;
        test_store_begin(&t, 1);
        store_set_tombstones(t.s, true);
        add_slice(t.s, "a", 7, 100, STR("old"), "about it");
        add_slice(t.s, "a", 8, 200, STR("new"), "about it");
        remove_slice(t.s, "a", 7);
        assert_string_equal(list(t.s, "a", true), "a:8@200 ");
        struct obj_key mark = store_slice_key(BID, STR("a"), 0, (char[SLICE_NAME_MAX]){ 0 });
        assert_ok(store_put_tombstone(t.s, &mark, (struct stamp){ 300, 3 }, 0));
        assert_string_equal(list(t.s, "a", true), "a:0@300! a:8@200 ");
        store_set_tombstones(t.s, false);
        assert_ok(store_purge(t.s, UINT64_MAX, &n));
        assert_int_equal(n, 2);
        assert_string_equal(list(t.s, "a", true), "a:8@200 ");
        test_store_end(&t);
}

static struct err *note_id(void *arg, uint64_t bid)
{
        assert_true(bid == (BID | BID_SLICES));
        ++*(unsigned *)arg;
        return NULL;
}

static void test_apart(void **state)
{
        (void)state;
        struct test_store t;
        struct scan *sc;
        struct str name;
        struct obj_meta m;
        unsigned n = 0;
        test_store_begin(&t, 2);
        add_slice(t.s, "a", 7, 100, STR("a slice"), "about it");
        assert_ok(store_scan_open_all(t.s, BID, STR_NONE, STR_NONE, &sc));
        assert_false(store_scan_next(sc, true, &name, &m));
        assert_ok(store_scan_close(sc));
        assert_ok(store_scan_open_node(t.s, 0, STR_NONE, &sc));
        assert_false(store_scan_next(sc, true, &name, &m));
        assert_ok(store_scan_close(sc));
        assert_ok(store_buckets_each(t.s, note_id, &n));
        assert_true(n > 0);
        assert_ok(store_bucket_drop(t.s, BID));
        assert_string_equal(list(t.s, "", false), "");
        n = 0;
        assert_ok(store_buckets_each(t.s, note_id, &n));
        assert_int_equal(n, 0);
        test_store_end(&t);
}

static void test_long_names(void **state)
{
        (void)state;
        struct test_store t;
        char name[1025];
        memset(name, 'n', 1024);
        name[1024] = 0;
        test_store_begin(&t, 1);
        add_slice(t.s, name, UINT64_MAX, 100, STR("a slice"), "about it");
        struct slices *it;
        struct store_slice x;
        assert_ok(store_slices_open(t.s, BID, str_of(name), true, &it));
        assert_true(store_slices_next(it, &x));
        assert_true(x.name.n == 1024 && x.write == UINT64_MAX);
        assert_ok(store_slices_close(it));
        test_store_end(&t);
}

/* A disk that went with what it held is a loss until somebody says that it is mended; one that was
 * emptied before is none. */
static void test_losses(void **state)
{
        (void)state;
        struct test_store t;
        bool changed;
        test_store_begin(&t, 3);
        assert_int_equal(store_losses(t.s), 0);
        assert_ok(store_mountpath_detach(t.s, t.path[2], false, &changed));
        assert_int_equal(store_losses(t.s), 0);
        assert_ok(store_mountpath_detach(t.s, t.path[1], true, &changed));
        uint64_t losses = store_losses(t.s);
        assert_true(losses != 0);
        t.o.npaths = 1;
        test_store_restart(&t);
        assert_true(store_losses(t.s) == losses);
        assert_ok(store_losses_mended(t.s, losses + 1)); /* of another one */
        assert_true(store_losses(t.s) == losses);
        store_losses_whole(t.s, losses); /* but for the slices of others */
        assert_int_equal(store_losses(t.s), 0);
        assert_true(store_lacks(t.s).losses == losses && !store_lacks(t.s).may_return);
        assert_ok(store_losses_mended(t.s, losses));
        assert_int_equal(store_lacks(t.s).losses, 0);
        test_store_restart(&t);
        assert_int_equal(store_losses(t.s), 0);
        test_store_end(&t);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_generations),
                cmocka_unit_test(test_tombstones),
                cmocka_unit_test(test_apart),
                cmocka_unit_test(test_long_names),
                cmocka_unit_test(test_losses),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
