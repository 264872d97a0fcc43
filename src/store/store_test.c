/* Tests of one store as its callers see it: objects, conditions, versions, ranges, scans, restarts. */
#include "store/cache.h"
#include "store/disks/background.h"
#include "store/engine.h"
#include "store/put.h"
#include "store/test_store.h"

#include "os/clock.h"
#include "os/thread.h"

static struct str pattern(struct buf *b, size_t n, unsigned seed)
{
        buf_clear(b);
        char *p = buf_reserve(b, n + 1);
        assert_non_null(p);
        for (size_t i = 0; i < n; i++)
                p[i] = (char)(hash_mix(seed + i / 8) >> i % 8 * 8);
        b->n = n;
        return buf_str(b);
}

static void test_sizes(void **state)
{
        (void)state;
        struct test_store t;
        AUTO_BUF struct buf b = BUF_INIT;
        const size_t sizes[] = { 0, 1, 4096, 32768, 32769, 65536, 100000, 1 << 20, (1 << 20) + 1, 3500000 };
        char name[32];
        test_store_begin(&t, 1);
        for (int round = 0; round < 3; round++) {
                for (unsigned i = 0; i < ARRAY_LEN(sizes) && !round; i++) {
                        snprintf(name, sizeof name, "o/%u", i);
                        assert_ok(test_put(t.s, name, pattern(&b, sizes[i], i)));
                }
                for (unsigned i = 0; i < ARRAY_LEN(sizes); i++) {
                        snprintf(name, sizeof name, "o/%u", i);
                        assert_content(t.s, name, pattern(&b, sizes[i], i));
                }
#ifdef ORLOP_STORE_MEM
                break;
#endif
                if (round == 1)
                        test_store_reopen(&t);
        }
        test_store_end(&t);
}

static void test_ranges(void **state)
{
        (void)state;
        struct test_store t;
        AUTO_BUF struct buf b = BUF_INIT;
        AUTO_ARENA struct arena a;
        arena_init(&a, 1024, 0);
        test_store_begin(&t, 1);
        size_t n = 5 << 20;
        struct str data = pattern(&b, n, 5);
        assert_ok(test_put(t.s, "big", data));
        struct obj_key key = test_key("big");
        struct content *c;
        assert_ok(store_open_object(t.s, &key, &c));
        assert_null(content_mem(c).p);
        assert_false(content_range_ready(c, 0, 10));
        assert_null(store_cached(t.s, &key));
        const struct content_part *parts;
        unsigned np;
        assert_ok(content_parts(c, (1 << 20) - 5, 10, &a, &parts, &np));
        assert_int_equal(np, 1);
        assert_int_equal(parts[0].length, 10);
        char got[10];
        assert_int_equal(pread(parts[0].fd, got, 10, parts[0].offset), 10);
        assert_memory_equal(got, data.p + (1 << 20) - 5, 10);
        assert_true(content_range_ready(c, (1 << 20) - CONTENT_BLOCK, 2 * CONTENT_BLOCK));
        assert_false(content_range_ready(c, (1 << 20) - CONTENT_BLOCK - 1, 1));
        assert_false(content_range_ready(c, (1 << 20) + CONTENT_BLOCK, 1));
        assert_false(content_range_ready(c, 100, 3 << 20));
        assert_ok(content_verify(c, 0, n));
        assert_true(content_range_ready(c, 0, n));
        struct content *again = store_cached(t.s, &key);
        assert_ptr_equal(again, c);
        content_unref(again);
        assert_err(content_read(c, n - 3, got, 4), ERR_RANGE);
        assert_err(content_verify(c, n + 1, 0), ERR_RANGE);
        content_unref(c);
        test_store_end(&t);
}

static void test_versions_and_conditions(void **state)
{
        (void)state;
        struct test_store t;
        struct put_result r, r2;
        test_store_begin(&t, 1);
        struct put_attrs a = {
                .versioned = true, .cksum_type = CKSUM_XXHASH, .cksum = STR("aa"), .same_keeps_version = true
        };
        assert_ok(test_put_attrs(t.s, "v", STR("one"), &a, &r));
        assert_int_equal(r.version, 1);
        assert_false(r.noop || r.replaced);
        assert_ok(test_put_attrs(t.s, "v", STR("one"), &a, &r2));
        assert_true(r2.same && !r2.noop);
        assert_int_equal(r2.version, 1);
        assert_true(r2.stamp.hlc > r.stamp.hlc);
        a.cksum = STR("bb");
        assert_ok(test_put_attrs(t.s, "v", STR("two"), &a, &r2));
        assert_int_equal(r2.version, 2);
        assert_int_equal(r2.old_version, 1);
        assert_true(r2.replaced && r2.stamp.hlc > r.stamp.hlc);
        a.cond = (struct obj_cond){ .kind = COND_ABSENT };
        a.cksum = STR("cc");
        assert_err(test_put_attrs(t.s, "v", STR("three"), &a, &r), ERR_PRECONDITION);
        a.cond = (struct obj_cond){ .kind = COND_CKSUM, .cksum = STR("bb") };
        assert_ok(test_put_attrs(t.s, "v", STR("three"), &a, &r));
        assert_err(test_put_attrs(t.s, "v", STR("four"), &a, &r), ERR_PRECONDITION);
        a.cond = (struct obj_cond){ .kind = COND_STAMP, .stamp = r.stamp };
        assert_err(test_put_attrs(t.s, "w", STR("x"), &a, &r2), ERR_PRECONDITION);
        assert_ok(test_put_attrs(t.s, "v", STR("five"), &a, &r2));
        a.cond = (struct obj_cond){ .kind = COND_PRESENT };
        assert_err(test_put_attrs(t.s, "w", STR("x"), &a, &r2), ERR_PRECONDITION);
        a.cond = (struct obj_cond){ .kind = COND_NOT_CKSUM, .cksum = STR("cc") };
        assert_err(test_put_attrs(t.s, "v", STR("x"), &a, &r2), ERR_PRECONDITION);
        assert_content(t.s, "v", STR("five"));
        struct obj_key key = test_key("v");
        struct obj_cond cond = { .kind = COND_STAMP, .stamp = { 1, 1 } };
        assert_err(store_delete(t.s, &key, &cond, false), ERR_PRECONDITION);
        assert_ok(store_delete(t.s, &key, NULL, false));
        assert_err(store_delete(t.s, &key, NULL, false), ERR_NOT_FOUND);
        assert_absent(t.s, "v");
        a = (struct put_attrs){ .versioned = false };
        assert_ok(test_put_attrs(t.s, "v", STR("six"), &a, &r));
        assert_int_equal(r.version, 0);
        a.versioned = true;
        assert_ok(test_put_attrs(t.s, "v", STR("seven"), &a, &r));
        assert_int_equal(r.version, 1);
        test_store_end(&t);
}

static void test_custom(void **state)
{
        (void)state;
        struct test_store t;
        AUTO_ARENA struct arena ar;
        arena_init(&ar, 1024, 0);
        struct put_result r;
        struct obj_meta m;
        struct obj_key key = test_key("c");
        test_store_begin(&t, 1);
        struct put_attrs a = { .custom = STR("\001a\0011"), .versioned = true };
        assert_ok(test_put_attrs(t.s, "c", STR("x"), &a, &r));
        assert_ok(store_set_custom(t.s, &key, STR("\001b\0012"), false, false));
        assert_ok(store_head(t.s, &key, &ar, &m));
        assert_true(str_eq(m.custom, STR("\001a\0011\001b\0012")));
        assert_int_equal(m.version, 1);
        assert_true(m.stamp.hlc > r.stamp.hlc);
        assert_content(t.s, "c", STR("x"));
        assert_ok(store_set_custom(t.s, &key, STR("\001z\0019"), true, false));
        a = (struct put_attrs){ .custom = STR("\001y\0018"), .custom_mode = CUSTOM_MERGE };
        assert_ok(test_put_attrs(t.s, "c", STR("x2"), &a, &r));
        assert_ok(store_head(t.s, &key, &ar, &m));
        assert_true(str_eq(m.custom, STR("\001y\0018\001z\0019")));
        /* An object that is above the limit can shrink and get tags, but cannot grow. */
        AUTO_BUF struct buf large = BUF_INIT;
        buf_add_lstr(&large, STR("a"));
        buf_add_lstr(&large, STR("12"));
        buf_add_lstr(&large, STR("b"));
        buf_add_lstr(&large, str_printf(&ar, "%020000d", 1));
        assert_ok(store_set_custom(t.s, &key, buf_str(&large), true, false));
        assert_err(store_set_custom(t.s, &key, STR("\001c\0013"), false, false), ERR_INVALID);
        assert_ok(store_set_custom(t.s, &key, STR("\001a\0011"), false, false));
        assert_ok(store_set_custom(t.s, &key, STR("\007s3:tags\003k=v"), false, false));
        key = test_key("absent");
        assert_err(store_set_custom(t.s, &key, STR(""), true, false), ERR_NOT_FOUND);
        assert_err(store_set_custom(t.s, &key, STR("\005"), true, false), ERR_INVALID);
        test_store_end(&t);
}

/* Pairs that describe a content live as long as it does. */
static void test_content_pairs(void **state)
{
        (void)state;
        struct test_store t;
        AUTO_ARENA struct arena ar;
        arena_init(&ar, 1024, 0);
        struct put_result r;
        struct obj_meta m;
        struct obj_key key = test_key("c");
        test_store_begin(&t, 1);
        struct put_attrs a = { .custom = STR("\001a\0011\004s3:e\0015") };
        assert_ok(test_put_attrs(t.s, "c", STR("x"), &a, &r));
        assert_ok(store_set_custom(t.s, &key, STR("\001b\0012"), true, false));
        assert_ok(store_head(t.s, &key, &ar, &m));
        assert_true(str_eq(m.custom, STR("\001b\0012\004s3:e\0015")));
        assert_ok(store_set_custom(t.s, &key, STR("\004s3:e\0016"), false, false));
        assert_ok(store_head(t.s, &key, &ar, &m));
        assert_true(str_eq(m.custom, STR("\001b\0012\004s3:e\0016")));
        a = (struct put_attrs){ .custom = STR("\001y\0018"), .custom_mode = CUSTOM_MERGE };
        assert_ok(test_put_attrs(t.s, "c", STR("x2"), &a, &r));
        assert_ok(store_head(t.s, &key, &ar, &m));
        assert_true(str_eq(m.custom, STR("\001b\0012\001y\0018")));
        test_store_end(&t);
}

static void rename_all(struct test_store *t, size_t size)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct obj_key from = test_key("from"), to = test_key("dir/to");
        struct str data = pattern(&b, size, 9);
        assert_err(store_rename(t->s, &from, &to, false), ERR_NOT_FOUND);
        assert_ok(test_put(t->s, "from", data));
        assert_ok(test_put(t->s, "dir/to", STR("older")));
        assert_content(t->s, "from", data);
        assert_content(t->s, "dir/to", STR("older"));
        assert_ok(store_rename(t->s, &from, &to, false));
        assert_absent(t->s, "from");
        assert_content(t->s, "dir/to", data);
        assert_ok(store_rename(t->s, &to, &to, false));
        assert_content(t->s, "dir/to", data);
        struct obj_key other = { 2, STR("from") };
        assert_ok(store_rename(t->s, &to, &other, false));
        assert_absent(t->s, "dir/to");
        struct content *c;
        assert_ok(store_open_object(t->s, &other, &c));
        assert_int_equal(content_meta(c)->size, size);
        content_unref(c);
        assert_ok(store_delete(t->s, &other, NULL, false));
}

static void test_rename(void **state)
{
        (void)state;
        for (unsigned n = 1; n <= 3; n++) {
                struct test_store t;
                test_store_begin(&t, n);
                rename_all(&t, 0);
                rename_all(&t, 1000);
                rename_all(&t, 200000);
                test_store_end(&t);
        }
}

static void fill(struct store *s, unsigned n)
{
        char name[32];
        for (unsigned i = 0; i < n; i++) {
                snprintf(name, sizeof name, "%c/%05u", "abc"[i % 3], i);
                assert_ok(test_put(s, name, STR("x")));
        }
}

static unsigned count(struct store *s, struct str prefix, struct str after)
{
        struct scan *sc;
        struct str name;
        struct obj_meta m;
        char last[64] = "";
        unsigned n = 0;
        assert_ok(store_scan_open(s, 1, prefix, after, &sc));
        while (store_scan_next(sc, n % 2, &name, &m)) {
                assert_true(str_starts(name, prefix));
                assert_true(str_cmp(name, str_of(last)) > 0 && str_cmp(name, after) > 0);
                assert_int_equal(m.size, 1);
                str_copy(last, sizeof last, name);
                n++;
        }
        assert_ok(store_scan_close(sc));
        return n;
}

struct rival {
        struct store *s;
        const char *name;
        int64_t wait_ns;
};

static void create(void *arg)
{
        const struct rival *r = arg;
        struct put_attrs a = { .cond = { .kind = COND_ABSENT } };
        struct put_result done;
        clock_sleep_ns(r->wait_ns);
        struct err *e = test_put_attrs(r->s, r->name, STR("rival"), &a, &done);
        if (e)
                assert_int_equal(err_code(e), ERR_PRECONDITION);
        err_free(e);
}

/* Who creates an object finds nothing there: so he came before the rename, or was refused. */
static void test_rename_beside_a_create(void **state)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct str data = pattern(&b, 300000, 5);
        struct test_store t;
        int64_t usual = 0;
        (void)state;
        test_store_begin(&t, 2);
        for (unsigned i = 0; i < 40; i++) {
                char name[16];
                snprintf(name, sizeof(name), "to-%u", i);
                struct obj_key from = test_key("from"), to = test_key(name);
                struct rival r = { t.s, name, usual * (i % 8) / 8 };
                struct thread *rival;
                assert_ok(test_put(t.s, "from", data));
                int64_t begun = clock_mono_ns();
                assert_ok(thread_start(&rival, "rival", THREAD_WORKER, create, &r));
                assert_ok(store_rename(t.s, &from, &to, false));
                usual = clock_mono_ns() - begun;
                thread_join(rival);
                assert_content(t.s, name, data);
                assert_absent(t.s, "from");
        }
        test_store_end(&t);
}

static void test_scan(void **state)
{
        (void)state;
        for (unsigned paths = 1; paths <= 3; paths += 2) {
                struct test_store t;
                test_store_begin(&t, paths);
                fill(t.s, 300);
                struct obj_key other = { 2, STR("a/other") }, gone = test_key("a/00003");
                struct put *p;
                struct put_result r;
                assert_ok(store_put_begin(t.s, &other, -1, SPACE_FOR_CLIENT, &p));
                assert_ok(store_put_commit(p, &(struct put_attrs){ .fast = true }, &r));
                assert_int_equal(count(t.s, STR(""), STR("")), 300);
                assert_int_equal(count(t.s, STR("b"), STR("")), 100);
                assert_int_equal(count(t.s, STR("b/"), STR("b/00150")), 50);
                assert_int_equal(count(t.s, STR("b/"), STR("a")), 100);
                assert_int_equal(count(t.s, STR("b/"), STR("c")), 0);
                assert_int_equal(count(t.s, STR("zz"), STR("")), 0);
                assert_ok(store_delete(t.s, &gone, NULL, false));
                assert_int_equal(count(t.s, STR("a/"), STR("")), 99);
                struct scan *sc;
                struct str name;
                struct obj_meta m;
                assert_ok(store_scan_open(t.s, 1, STR(""), STR(""), &sc));
                assert_true(store_scan_next(sc, true, &name, &m));
                assert_true(str_eq(name, STR("a/00000")));
                assert_int_equal(m.version, 1);
                store_scan_seek(sc, STR("c/00002"));
                assert_true(store_scan_next(sc, false, &name, &m));
                assert_true(str_eq(name, STR("c/00002")));
                assert_true(store_scan_next(sc, false, &name, &m));
                assert_true(str_eq(name, STR("c/00005")));
                assert_ok(store_scan_close(sc));
                test_store_end(&t);
        }
}

static void wait_empty(struct store *s, struct mountpath *mp, uint64_t bid)
{
        char kb[RECORD_KEY_MAX];
        for (int i = 0; i < 6000; i++) {
                struct records_iter *it;
                assert_ok(records_iter_new(mp->records, RECORDS_OBJECTS, record_key_bound(bid, STR_NONE, kb), STR_NONE,
                                           false, &it));
                records_iter_seek(it, STR_NONE);
                bool valid = records_iter_valid(it) && (unsigned char)records_iter_key(it).p[7] == bid;
                records_iter_free(it);
                if (!valid)
                        return;
                clock_sleep_ns(10 * NS_PER_MS);
        }
        (void)s;
        fail_msg("the bucket's records are still there");
}

static struct err *sum_bids(void *arg, uint64_t bid)
{
        *(uint64_t *)arg += bid;
        return NULL;
}

static void test_bucket_drop(void **state)
{
        (void)state;
        struct test_store t;
        AUTO_BUF struct buf b = BUF_INIT;
        test_store_begin(&t, 1);
        fill(t.s, 30);
        assert_ok(test_put(t.s, "large", pattern(&b, 100000, 1)));
        assert_content(t.s, "large", buf_str(&b));
        struct obj_key keep = { 2, STR("k") };
        struct put *p;
        struct put_result r;
        assert_ok(store_put_begin(t.s, &keep, -1, SPACE_FOR_CLIENT, &p));
        assert_ok(store_put_write(p, "kept", 4));
        assert_ok(store_put_commit(p, &(struct put_attrs){ .fast = false }, &r));
        assert_ok(store_bucket_drop(t.s, 1));
        assert_absent(t.s, "large");
        assert_absent(t.s, "a/00000");
        assert_int_equal(count(t.s, STR(""), STR("")), 0);
        assert_err(test_put(t.s, "new", STR("x")), ERR_BUCKET_NOT_FOUND);
        wait_empty(t.s, t.s->mp[0], 1);
        struct content *c;
        assert_ok(store_open_object(t.s, &keep, &c));
        content_unref(c);
        uint64_t found = 0;
        assert_ok(store_buckets_each(t.s, sum_bids, &found));
        assert_int_equal(found, 2); /* of what is dropped nothing is said */
        assert_ok(store_bucket_drop(t.s, 2));
        found = 0;
        assert_ok(store_buckets_each(t.s, sum_bids, &found));
        assert_int_equal(found, 0);
        assert_err(store_open_object(t.s, &keep, &c), ERR_NOT_FOUND);
        test_store_end(&t);
}

#ifndef ORLOP_STORE_MEM
static void test_dropped_buckets_leave_no_tables(void **state)
{
        (void)state;
        struct test_store t;
        test_store_begin(&t, 1);
        struct mountpath *mp = t.s->mp[0];
        for (uint64_t bid = 1; bid <= 8; bid++) {
                struct put *p;
                struct put_result r;
                assert_ok(store_put_begin(t.s, &(struct obj_key){ bid, STR("k") }, -1, SPACE_FOR_CLIENT, &p));
                assert_ok(store_put_write(p, "data", 4));
                assert_ok(store_put_commit(p, &(struct put_attrs){ .fast = false }, &r));
                assert_ok(store_bucket_drop(t.s, bid));
                wait_empty(t.s, mp, bid);
        }
        int64_t deadline = clock_mono_ns() + 60 * NS_PER_SEC;
        while (records_space(mp->records, RECORDS_OBJECTS).tables + records_space(mp->records, RECORDS_SMALL).tables > 0) {
                assert_true(clock_mono_ns() < deadline);
                clock_sleep_ns(10 * NS_PER_MS);
        }
        test_store_end(&t);
}
#endif

struct async {
        _Atomic unsigned done, failed, hooks;
};

static void on_done(void *arg, struct err *e, const struct put_result *r)
{
        struct async *a = arg;
        if (e || !r->stamp.hlc)
                a->failed++;
        err_free(e);
        a->done++;
}

static void on_batch(void *arg)
{
        ((struct async *)arg)->hooks++;
}

static void test_async(void **state)
{
        (void)state;
        struct test_store t;
        struct async a = { 0 };
        static char data[500][32]; /* must live until it is stored */
        unsigned taken = 0;
        test_store_begin(&t, 1);
        store_set_batch_hook(t.s, on_batch, &a);
        for (unsigned i = 0; i < 500; i++) {
                char name[32], *text = data[i];
                snprintf(name, sizeof name, "n%u", i);
                snprintf(text, sizeof data[i], "data %u", i);
                struct obj_key key = test_key(name);
                struct put_attrs attrs = { .versioned = true };
                taken += store_put_small_async(t.s, &key, text, strlen(text), SPACE_FOR_CLIENT, &attrs, on_done, &a);
        }
        while (a.done < taken)
                clock_sleep_ns(NS_PER_MS);
        assert_int_equal(a.failed, 0);
        assert_true(taken > 0 && a.hooks > 0);
        assert_content(t.s, "n0", STR("data 0"));
        struct obj_key key = test_key("too-long");
        AUTO_BUF struct buf b = BUF_INIT;
        pattern(&b, 40000, 1);
        assert_false(store_put_small_async(t.s, &key, b.p, b.n, SPACE_FOR_CLIENT, &(struct put_attrs){ .fast = true }, on_done, &a));
        test_store_end(&t);
}

static void render(const struct obj_key *key, const struct obj_meta *m, struct buf *out)
{
        buf_printf(out, STR_FMT "=%llu", STR_ARG(key->name), (unsigned long long)m->size);
}

static void test_cache(void **state)
{
        (void)state;
        struct test_store t;
        struct obj_key key = test_key("hot");
        struct store_stats st;
        test_store_begin(&t, 1);
        store_close(t.s);
        t.o.render = render;
        t.o.cache_bytes = 16 * 20000;
        test_store_open(&t);
        assert_ok(test_put(t.s, "hot", STR("12345")));
        assert_null(store_cached(t.s, &key));
        assert_content(t.s, "hot", STR("12345"));
        struct content *c = store_cached(t.s, &key);
        assert_non_null(c);
        assert_true(str_eq(content_mem(c), STR("12345")));
        assert_true(str_eq(content_rendered(c), STR("hot=5")));
        assert_ok(test_put(t.s, "hot", STR("1234567")));
        assert_null(store_cached(t.s, &key));
        assert_true(str_eq(content_mem(c), STR("12345"))); /* what is held stays what it was */
        content_unref(c);
        assert_content(t.s, "hot", STR("1234567"));
        AUTO_BUF struct buf b = BUF_INIT;
        char name[32];
        for (unsigned i = 0; i < 400; i++) {
                snprintf(name, sizeof name, "f%u", i);
                assert_ok(test_put(t.s, name, pattern(&b, 5000, i)));
                assert_content(t.s, name, buf_str(&b));
                c = store_cached(t.s, &key); /* stays hot */
                if (c)
                        content_unref(c);
        }
        store_stats(t.s, &st);
        assert_true(st.cache_bytes <= 16 * 20000);
        assert_true(st.cache_entries > 16 && st.cache_entries < 400);
        test_store_end(&t);
}

/* Contents that are read again and again stay, whoever reads a larger set besides; and of a set that does not fit, what
 * fits stays from turn to turn. */
static void test_cache_and_epochs(void **state)
{
        enum { SET = 600, HOT = 20, ROOM = 16 * 60000 }; /* some 200 of them */
        struct test_store t;
        struct store_stats before, after;
        char name[32];
        AUTO_BUF struct buf b = BUF_INIT;
        (void)state;
        test_store_begin(&t, 1);
        store_close(t.s);
        t.o.cache_bytes = ROOM;
        test_store_open(&t);
        for (unsigned i = 0; i < SET; i++) {
                snprintf(name, sizeof name, "e%u", i);
                assert_ok(test_put(t.s, name, pattern(&b, 4000, i)));
        }
        for (unsigned turn = 0; turn < 5; turn++) {
                store_stats(t.s, &before);
                for (unsigned i = 0; i < SET; i++) { /* another order each time */
                        unsigned at = (i * 7 + turn * 131) % SET;
                        snprintf(name, sizeof name, "e%u", at);
                        assert_content(t.s, name, pattern(&b, 4000, at));
                        snprintf(name, sizeof name, "e%u", i % HOT);
                        assert_content(t.s, name, pattern(&b, 4000, i % HOT));
                }
                store_stats(t.s, &after);
        }
        /* all of the hot ones, and a good part of the rest: the last that came would be gone by then */
        assert_true(after.cache_hits - before.cache_hits > SET + SET / 5);
        background_stop(t.s->background); /* only one thread may resize the cache */
        cache_resize(t.s->cache, ROOM / 4); /* others need the memory */
        store_stats(t.s, &after);
        assert_true(after.cache_bytes <= ROOM / 4 && after.cache_entries > 0);
        test_store_end(&t);
}

/* What is read ahead into a full cache waits there for its reader, and nothing has to go for it. */
static void test_read_ahead(void **state)
{
        enum { SET = 600, ROOM = 16 * 60000 }; /* some 350 of them */
        struct test_store t;
        struct store_stats before, after;
        char name[32];
        AUTO_BUF struct buf b = BUF_INIT;
        (void)state;
        test_store_begin(&t, 1);
        store_close(t.s);
        t.o.cache_bytes = ROOM;
        test_store_open(&t);
        for (unsigned i = 0; i < SET; i++) {
                snprintf(name, sizeof name, "r%u", i);
                assert_ok(test_put(t.s, name, pattern(&b, 2000, i)));
                assert_content(t.s, name, buf_str(&b));
        }
        assert_ok(test_put(t.s, "next", pattern(&b, 2000, SET)));
        struct obj_key key = test_key("next");
        uint64_t digest = obj_key_digest(&key);
        store_stats(t.s, &before);
        store_read_ahead(t.s, &key);
        struct content *c = cache_get(t.s->cache, &key, digest, true);
        assert_non_null(c);
        assert_true(str_eq(content_mem(c), buf_str(&b)));
        content_unref(c);
        assert_null(cache_peek(t.s->cache, &key, digest));
        store_read_ahead(t.s, &key); /* nobody comes, and it is replaced */
        assert_ok(test_put(t.s, "next", STR("new")));
        assert_content(t.s, "next", STR("new"));
        for (unsigned i = 0; i < SET; i++) { /* nobody comes for many */
                snprintf(name, sizeof name, "r%u", i);
                struct obj_key k = test_key(name);
                store_read_ahead(t.s, &k);
        }
        store_stats(t.s, &after);
        assert_true(after.cache_entries >= before.cache_entries);
        assert_true(after.cache_bytes <= ROOM);
        test_store_end(&t);
}

static void test_names(void **state)
{
        (void)state;
        struct test_store t;
        char longest[1026];
        memset(longest, 'n', sizeof longest);
        longest[1025] = 0;
        test_store_begin(&t, 1);
        assert_err(test_put(t.s, longest, STR("x")), ERR_INVALID_NAME);
        longest[1024] = 0;
        assert_ok(test_put(t.s, longest, STR("x")));
        assert_content(t.s, longest, STR("x"));
        const char *names[] = { "a", "a/b", "a/b/c", "a//b", "..", "\xff\xfe", " " };
        for (unsigned i = 0; i < ARRAY_LEN(names); i++)
                assert_ok(test_put(t.s, names[i], str_of(names[i])));
        for (unsigned i = 0; i < ARRAY_LEN(names); i++)
                assert_content(t.s, names[i], str_of(names[i]));
        test_store_end(&t);
}

#ifndef ORLOP_STORE_MEM
static void test_restart(void **state)
{
        (void)state;
        struct test_store t;
        AUTO_BUF struct buf b = BUF_INIT;
        struct put_result r, r2;
        test_store_begin(&t, 2);
        fill(t.s, 50);
        assert_ok(test_put(t.s, "large", pattern(&b, 300000, 3)));
        assert_ok(test_put_attrs(t.s, "st", STR("1"), &(struct put_attrs){ .versioned = true }, &r));
        clock_set_offset_ns(-3600 * NS_PER_SEC); /* the clock goes back an hour over the restart */
        test_store_reopen(&t);
        assert_int_equal(
                count(t.s, STR("a/"), STR("")) + count(t.s, STR("b/"), STR("")) + count(t.s, STR("c/"), STR("")), 50);
        assert_content(t.s, "large", buf_str(&b));
        assert_ok(test_put_attrs(t.s, "st", STR("2"), &(struct put_attrs){ .versioned = true }, &r2));
        assert_true(r2.stamp.hlc > r.stamp.hlc);
        assert_int_equal(r2.version, 2);
        clock_set_offset_ns(0);
        struct store *second;
        assert_err(store_open(&t.o, &second), ERR_IN_USE);
        store_close(t.s);
        t.o.target_id = "another";
        assert_err(store_open(&t.o, &t.s), ERR_FOREIGN);
        t.o.target_id = "t1";
        test_store_open(&t);
        test_store_end(&t);
}
#endif

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_sizes),
                cmocka_unit_test(test_ranges),
                cmocka_unit_test(test_versions_and_conditions),
                cmocka_unit_test(test_custom), cmocka_unit_test(test_content_pairs),
                cmocka_unit_test(test_rename),
                cmocka_unit_test(test_rename_beside_a_create),
                cmocka_unit_test(test_scan),
                cmocka_unit_test(test_bucket_drop),
                cmocka_unit_test(test_async),
                cmocka_unit_test(test_cache),
                cmocka_unit_test(test_cache_and_epochs),
                cmocka_unit_test(test_read_ahead),
                cmocka_unit_test(test_names),
#ifndef ORLOP_STORE_MEM
                cmocka_unit_test(test_dropped_buckets_leave_no_tables),
                cmocka_unit_test(test_restart),
#endif
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
