/* Objects with copies on different mountpaths: every change reaches all of them; any one disk may be lost, and any byte of
 * one copy be flipped, and nothing is missing, old or back from the dead. */
#include "os/fault.h"
#include "os/memory_shares.h"
#include "store/commit/commit.h"
#include "store/content/group.h"
#include "store/disks/reads.h"
#include "store/engine.h"
#include "store/fsck/fsck.h"
#include "store/mirror/grouped.h"
#include "store/mirror/mirror.h"
#include "store/mirror/move.h"
#include "store/put.h"
#include "store/resilver.h"
#include "store/test_store.h"

#ifndef ORLOP_STORE_MEM /* which forgets */

#define BID 1u

/* The place of a name: 0 is home. */
static struct mountpath *place(struct store *s, const char *name, unsigned i)
{
        struct mountpath *at[MIRROR_MAX];
        struct obj_key key = test_key(name);
        struct mp_set *set = store__set_enter(s);
        assert_true(mirror__places(set, obj_key_digest(&key), MIRROR_MAX, at) > i);
        store__set_leave(set);
        return at[i];
}

static struct str fill(struct buf *b, char c, size_t n)
{
        buf_clear(b);
        memset(buf_reserve(b, n), c, n);
        b->n = n;
        return buf_str(b);
}

static void begin(struct test_store *t, unsigned mountpaths, unsigned copies)
{
        test_store_begin(t, mountpaths);
        assert_ok(store_bucket_copies(t->s, BID, copies));
}

/* Loses a disk: what lay on it is gone. The store is closed and opened without it. */
static void lose(struct test_store *t, const struct mountpath *mp)
{
        const char *gone = NULL;
        unsigned n = 0;
        for (unsigned i = 0; i < t->o.npaths; i++)
                if (!strcmp(t->paths[i], mp->path))
                        gone = t->paths[i];
                else
                        t->paths[n++] = t->paths[i];
        assert_non_null(gone);
        store_close(t->s);
        t->o.npaths = n;
        test_store_open(t);
}

static void test_writes(void **state)
{
        (void)state;
        AUTO_BUF struct buf b = BUF_INIT;
        static const size_t sizes[] = { 0, 5, 3000, 40000, 3000000 };
        struct test_store t;
        begin(&t, 3, 2);
        for (unsigned i = 0; i < ARRAY_LEN(sizes); i++) {
                assert_ok(test_put(t.s, "a", fill(&b, (char)('a' + (char)i), sizes[i])));
                assert_int_equal(test_holders(t.s, "a"), 2);
                assert_content(t.s, "a", buf_str(&b));
        }
        struct obj_key a = test_key("a"), c = test_key("c");
        assert_ok(store_set_custom(t.s, &a, (struct str){ "\001k\001v", 4 }, true, false));
        assert_int_equal(test_holders(t.s, "a"), 2);
        assert_ok(store_rename(t.s, &a, &c, false));
        assert_int_equal(test_holders(t.s, "a"), 0);
        assert_int_equal(test_holders(t.s, "c"), 2);
        assert_content(t.s, "c", buf_str(&b));
        test_store_reopen(&t);
        assert_ok(test_put(t.s, "c", STR("small again"))); /* the number is remembered */
        assert_int_equal(test_holders(t.s, "c"), 2);
        assert_ok(store_delete(t.s, &c, NULL, false));
        assert_int_equal(test_holders(t.s, "c"), 0);
        test_store_end(&t);
}

/* Whatever disk goes, the last acknowledged state is there, and is made whole again. */
static void test_loss(void **state)
{
        (void)state;
        AUTO_BUF struct buf b = BUF_INIT;
        for (unsigned lost = 0; lost < 3; lost++) {
                struct test_store t;
                char name[32];
                begin(&t, 3, 2);
                for (unsigned i = 0; i < 24; i++) {
                        snprintf(name, sizeof name, "o%02u", i);
                        struct obj_key key = test_key(name);
                        assert_ok(test_put(t.s, name, fill(&b, 'x', i % 2 ? 50000 : 500)));
                        if (i % 3 == 0)
                                assert_ok(store_delete(t.s, &key, NULL, false));
                        else if (i % 3 == 1)
                                assert_ok(test_put(t.s, name, fill(&b, 'y', i % 4 ? 50000 : 500)));
                }
                lose(&t, t.s->mp[lost]);
                for (int pass = 0; pass < 2; pass++) {
                        unsigned listed = 0;
                        struct scan *sc;
                        struct str n;
                        struct obj_meta m;
                        for (unsigned i = 0; i < 24; i++) {
                                snprintf(name, sizeof name, "o%02u", i);
                                if (i % 3 == 0)
                                        assert_absent(t.s, name);
                                else if (i % 3 == 1)
                                        assert_content(t.s, name, fill(&b, 'y', i % 4 ? 50000 : 500));
                                else
                                        assert_content(t.s, name, fill(&b, 'x', i % 2 ? 50000 : 500));
                                assert_true(i % 3 == 0 || test_holders(t.s, name) == 2 ||
                                            pass == 0);
                        }
                        assert_ok(store_scan_open(t.s, BID, STR_NONE, STR_NONE, &sc));
                        while (store_scan_next(sc, true, &n, &m)) {
                                assert_true(pass == 0 || m.copies == 2);
                                listed++;
                        }
                        assert_ok(store_scan_close(sc));
                        assert_int_equal(listed, 16);
                        assert_ok(store_resilver(t.s, NULL, NULL));
                }
                test_store_end(&t);
        }
}

/* Flips a bit in the content file of a name on one mountpath, or in its small content. */
static void flip(struct store *s, const char *name, struct mountpath *mp, int64_t at)
{
        AUTO_BUF struct buf b = BUF_INIT;
        AUTO_RECORDS_VALUE struct records_value v = { STR_NONE, NULL };
        struct obj_key key = test_key(name);
        char kb[RECORD_KEY_MAX], path[700], byte;
        struct record r;
        struct str k;
        AUTO_FD int fd = -1;
        (void)s;
        assert_ok(record_key(&key, kb, &k));
        assert_ok(store__record_here(mp, &key, &b, &r));
        if (r.where == RECORD_SMALL) {
                assert_ok(records_get(mp->records, RECORDS_SMALL, k, &v));
                buf_clear(&b);
                buf_adds(&b, v.data);
                b.p[b.n / 2] ^= 1;
                struct commit_row row = { RECORDS_SMALL, k, buf_str(&b), false };
                assert_ok(store__commit_rows(mp, &row, 1, false));
                return;
        }
        uint64_t hi = r.id.hi;
        snprintf(path, sizeof path, "%s/orlop/content/%02x/%016llx%016llx", mp->path, (unsigned)(hi >> 56),
                 (unsigned long long)hi, (unsigned long long)r.id.lo);
        assert_ok(file_open(AT_FDCWD, path, O_RDWR, 0, &fd));
        assert_ok(file_pread_full(fd, &byte, 1, at));
        byte ^= 1;
        assert_ok(file_pwrite_full(fd, &byte, 1, at));
}

static void test_rename_of_damaged_copy(void **state)
{
        (void)state;
        AUTO_BUF struct buf b = BUF_INIT;
        static const size_t sizes[] = { 3000, 40000, 3000000 };
        struct obj_key from = test_key("a"), to = test_key("c");
        struct test_store t;
        begin(&t, 3, 2);
        for (unsigned i = 0; i < ARRAY_LEN(sizes); i++) {
                assert_ok(test_put(t.s, "a", fill(&b, (char)('a' + (char)i), sizes[i])));
                cache_drop_all(t.s->cache);
                flip(t.s, "a", place(t.s, "a", 0), (int64_t)sizes[i] / 2);
                if (sizes[i] > 2000000)
                        flip(t.s, "a", place(t.s, "a", 1), 100);
                assert_ok(store_rename(t.s, &from, &to, false));
                assert_absent(t.s, "a");
                assert_ok(mirror__check(place(t.s, "c", 0), &to));
                assert_ok(mirror__check(place(t.s, "c", 1), &to));
                assert_content(t.s, "c", buf_str(&b));
        }
        flip(t.s, "c", place(t.s, "c", 0), 100);
        flip(t.s, "c", place(t.s, "c", 1), 100);
        AUTO_ERR struct err *e = store_rename(t.s, &to, &from, false);
        assert_int_equal(err_code(e), ERR_CORRUPT);
        assert_absent(t.s, "a");
        assert_int_equal(test_holders(t.s, "c"), 2);
        test_store_end(&t);
}

/* Readers get right bytes from a copy, and the bad one is put right without anybody asking. */
static void test_flips(void **state)
{
        (void)state;
        AUTO_BUF struct buf b = BUF_INIT;
        static const size_t sizes[] = { 3000, 40000, 3000000 };
        struct test_store t;
        begin(&t, 3, 2);
        for (unsigned i = 0; i < ARRAY_LEN(sizes); i++)
                for (unsigned bad = 0; bad < (sizes[i] > store_small_max(t.s) ? 2 : 1); bad++) {
                        assert_ok(test_put(t.s, "a", fill(&b, (char)('a' + (char)i), sizes[i])));
                        struct mountpath *home = place(t.s, "a", 0), *other = place(t.s, "a", 1);
                        cache_drop_all(t.s->cache);
                        flip(t.s, "a", bad ? other : home, (int64_t)sizes[i] / 2);
                        if (sizes[i] > 2000000) /* both are bad, at different places */
                                flip(t.s, "a", bad ? home : other, 100);
                        struct obj_key key = test_key("a");
                        for (int64_t end = clock_mono_ns() + 60 * NS_PER_SEC;;) {
                                cache_drop_all(t.s->cache);
                                assert_content(t.s, "a", buf_str(&b));
                                struct mp_set *set = store__set_enter(t.s);
                                struct err *e = mirror__check(home, &key), *e2 = mirror__check(other, &key);
                                store__set_leave(set);
                                bool whole = !e && !e2;
                                err_free(e);
                                err_free(e2);
                                if (whole)
                                        break;
                                assert_true(clock_mono_ns() < end);
                                clock_sleep_ns(5 * NS_PER_MS);
                        }
                        assert_int_equal(test_holders(t.s, "a"), 2);
                }
        test_store_end(&t);
}

static void test_numbers(void **state)
{
        (void)state;
        AUTO_BUF struct buf b = BUF_INIT;
        struct test_store t;
        char name[32];
        begin(&t, 3, 1);
        for (unsigned i = 0; i < 20; i++) {
                snprintf(name, sizeof name, "o%02u", i);
                assert_ok(test_put(t.s, name, fill(&b, 'x', i % 2 ? 50000 : 500)));
                assert_int_equal(test_holders(t.s, name), 1);
        }
        static const unsigned numbers[] = { 3, 2, 1, 2 };
        for (unsigned n = 0; n < ARRAY_LEN(numbers); n++) {
                assert_ok(store_bucket_copies(t.s, BID, numbers[n]));
                if (n && numbers[n] < numbers[n - 1]) /* a good one is on a mountpath that is given up */
                        flip(t.s, "o01", place(t.s, "o01", 0), 100);
                assert_ok(store_mirror(t.s, BID, NULL, NULL));
                for (unsigned i = 0; i < 20; i++) {
                        snprintf(name, sizeof name, "o%02u", i);
                        assert_int_equal(test_holders(t.s, name), numbers[n]);
                        assert_content(t.s, name, fill(&b, 'x', i % 2 ? 50000 : 500));
                }
        }
        test_store_end(&t);
}

/* A disk that fails is taken out as it is: nothing is missing, unknown or refused, and all is whole after a resilver. When
 * it comes back nothing of it counts that was replaced or deleted. */
static void test_failing_disk(void **state)
{
        (void)state;
        AUTO_BUF struct buf b = BUF_INIT;
        struct test_store t;
        struct scan *sc;
        struct str n;
        struct obj_meta m;
        char name[32];
        bool changed;
        unsigned errors, listed = 0;
        begin(&t, 3, 2);
        for (unsigned i = 0; i < 20; i++) {
                snprintf(name, sizeof name, "o%02u", i);
                assert_ok(test_put(t.s, name, fill(&b, 'x', i % 2 ? 50000 : 500)));
        }
        assert_ok(store_mountpath_test(t.s, t.path[0], 4, &errors));
        assert_int_equal(errors, 0);
        assert_false(store_disk_fault(t.s));
        assert_ok(store_mountpath_fail(t.s, t.path[0], &changed));
        assert_true(changed && store_disk_fault(t.s));
        assert_absent(t.s, "never was");
        for (unsigned i = 0; i < 20; i += 2) {
                snprintf(name, sizeof name, "o%02u", i);
                struct obj_key key = test_key(name);
                assert_content(t.s, name, fill(&b, 'x', 500));
                if (i % 4)
                        assert_ok(store_delete(t.s, &key, NULL, false));
                else
                        assert_ok(test_put(t.s, name, STR("new")));
        }
        assert_ok(store_scan_open(t.s, BID, STR_NONE, STR_NONE, &sc));
        while (store_scan_next(sc, false, &n, &m))
                listed++;
        assert_ok(store_scan_close(sc));
        assert_int_equal(listed, 15);
        assert_ok(store_resilver(t.s, NULL, NULL));
        for (int pass = 0; pass < 2; pass++) {
                for (unsigned i = 0; i < 20; i++) {
                        snprintf(name, sizeof name, "o%02u", i);
                        assert_int_equal(test_holders(t.s, name), i % 4 == 2 ? 0 : 2);
                        if (i % 4 == 2)
                                assert_absent(t.s, name);
                        else
                                assert_content(t.s, name, i % 2 ? fill(&b, 'x', 50000) : STR("new"));
                }
                for (int i = 0; i < 1200 && !pass; i++) { /* until the background has closed it */
                        struct err *e = store_mountpath_enable(t.s, t.path[0], &changed);
                        if (!e)
                                break;
                        assert_err(e, ERR_BUSY);
                        clock_sleep_ns(50 * NS_PER_MS);
                }
                assert_ok(store_resilver(t.s, NULL, NULL));
        }
        assert_false(store_disk_fault(t.s));
        test_store_end(&t);
}

/* The last fault may have hit a background write, which leaves a disk full until it is reopened. */
static void put_when_there_is_space(struct store *s, const char *name)
{
        int64_t end = clock_mono_ns() + 60 * NS_PER_SEC;
        struct err *e;
        while ((e = test_put(s, name, STR("content"))) != NULL && clock_mono_ns() < end) {
                if (err_code(e) != ERR_NO_SPACE && err_code(e) != ERR_UNAVAILABLE)
                        break;
                err_free(e);
                clock_sleep_ns(50 * NS_PER_MS);
        }
        assert_ok(e);
}

/* A disk is full at any of the calls by which objects are deleted: they are deleted, on it too, as soon as it takes that. */
static void test_deletes_on_full_disks(void **state)
{
        (void)state;
        static const char *const calls[] = { "records", "pwrite", "fdatasync" };
        struct test_store t;
        struct obj_key key = test_key("x");
        char spec[32];
        begin(&t, 2, 2);
        for (unsigned i = 0; i < 12; i++) {
                put_when_there_is_space(t.s, "x");
                snprintf(spec, sizeof spec, "%s:%u:ENOSPC", calls[i / 4], i % 4 + 1);
                assert_ok(fault_set(str_of(spec)));
                struct err *e = store_delete(t.s, &key, NULL, false);
                assert_ok(fault_set(STR_NONE));
                if (err_code(e) == ERR_UNAVAILABLE) { /* nobody knows: the client asks again */
                        err_free(e);
                        e = store_delete(t.s, &key, NULL, false);
                }
                if (err_code(e) != ERR_NOT_FOUND)
                        assert_ok(e);
                else
                        err_free(e);
                for (int w = 0; w < 1200 && test_holders(t.s, "x");
                     w++) /* when the disk takes writes again */
                        clock_sleep_ns(50 * NS_PER_MS);
                assert_int_equal(test_holders(t.s, "x"), 0);
        }
        test_store_end(&t);
}

/* Leaves what a failed copy leaves: an empty object or a delete at home, with its intent. */
static void change_at_home(struct store *s, enum commit_kind kind)
{
        AUTO_BUF struct buf b = BUF_INIT;
        const struct put_attrs attrs = { .fast = false };
        struct mountpath *home = place(s, "a", 0);
        struct mp_set *set = store__set_enter(s);
        struct commit_row intent;
        struct commit_op op = { .kind = kind, .key = test_key("a"), .attrs = &attrs, .where = RECORD_EMPTY,
                                .set = set, .rows = &intent, .nrows = 1 };
        assert_ok(mirror__intent(&op.key, &b, &intent));
        assert_ok(store__commit(home, &op));
        store__set_leave(set);
}

static void test_a_change_that_was_read_survives_its_home(void **state)
{
        (void)state;
        for (unsigned deletes = 0; deletes < 2; deletes++) {
                AUTO_BUF struct buf b = BUF_INIT;
                struct test_store t;
                begin(&t, 2, 2);
                assert_ok(test_put(t.s, "a", STR("old")));
                change_at_home(t.s, deletes ? COMMIT_DELETE : COMMIT_PUT);
                assert_ok(fault_set(STR("point:store.mirror.copy:1:ENOSPC")));
                assert_err(test_get(t.s, "a", &b), ERR_UNAVAILABLE);
                assert_ok(fault_set(STR_NONE));
                for (unsigned lost = 0; lost < 2; lost++) {
                        if (lost)
                                lose(&t, place(t.s, "a", 0));
                        if (deletes)
                                assert_absent(t.s, "a");
                        else
                                assert_content(t.s, "a", STR(""));
                }
                test_store_end(&t);
        }
}

/* A list tells of each object how many copies there are, wherever the mountpaths stand in their rows meanwhile. */
static void test_counted(void **state)
{
        (void)state;
        struct test_store t;
        struct scan *sc;
        struct str n;
        struct obj_meta m;
        char name[32];
        unsigned seen = 0;
        begin(&t, 4, 2);
        for (unsigned i = 0; i < 300; i++) {
                snprintf(name, sizeof name, "o%u", i);
                assert_ok(test_put(t.s, name, STR("x")));
        }
        assert_ok(store_scan_open(t.s, BID, STR_NONE, STR_NONE, &sc));
        for (; store_scan_next(sc, false, &n, &m); seen++)
                assert_int_equal(m.copies, 2);
        assert_ok(store_scan_close(sc));
        assert_int_equal(seen, 300);
        test_store_end(&t);
        begin(&t, 1, 1); /* a single disk has nothing to compare */
        assert_ok(test_put(t.s, "alone", STR("x")));
        assert_ok(store_scan_open(t.s, BID, STR_NONE, STR_NONE, &sc));
        assert_true(store_scan_next(sc, false, &n, &m) && m.copies == 1);
        assert_ok(store_scan_close(sc));
        test_store_end(&t);
}

/* What was lost before there were copies is not known, whatever a later pass finds. */
static void test_lost_before(void **state)
{
        (void)state;
        AUTO_BUF struct buf b = BUF_INIT;
        struct test_store t;
        bool changed;
        begin(&t, 3, 1);
        assert_ok(test_put(t.s, "a", STR("alone")));
        assert_ok(store_mountpath_fail(t.s, place(t.s, "a", 0)->path, &changed));
        assert_err(test_get(t.s, "a", &b), ERR_UNAVAILABLE);
        assert_ok(store_bucket_copies(t.s, BID, 2));
        assert_ok(store_mirror(t.s, BID, NULL, NULL));
        assert_err(test_get(t.s, "a", &b), ERR_UNAVAILABLE);
        assert_ok(test_put(t.s, "a", STR("again")));
        assert_int_equal(test_holders(t.s, "a"), 2);
        test_store_end(&t);
}

static void enable_when_closed(struct test_store *t, unsigned disk)
{
        bool changed;
        for (int i = 0; i < 1200 && atomic_load(&t->s->mp[disk]->open); i++)
                clock_sleep_ns(50 * NS_PER_MS);
        assert_ok(store_mountpath_enable(t->s, t->path[disk], &changed));
}

/* Whether a listing is still complete after the loss of this disk. Ends the store. */
static bool hides_loss_of(struct test_store *t, unsigned disk)
{
        AUTO_BUF struct buf b = BUF_INIT;
        bool changed;
        assert_ok(store_mountpath_fail(t->s, t->path[disk], &changed));
        AUTO_ERR struct err *e = test_get(t->s, "never was", &b);
        assert_true(err_code(e) == ERR_NOT_FOUND || err_code(e) == ERR_UNAVAILABLE);
        test_store_end(t);
        return err_code(e) == ERR_NOT_FOUND;
}

/* A disk that was declared lost does not count, until it returns with objects that have one copy. */
static void test_a_lost_disk_counts_only_when_it_returns(void **state)
{
        (void)state;
        enum { STAYS_LOST, ENABLED, RESTARTED, RESILVERED, CASES };
        for (unsigned how = 0; how < CASES; how++) {
                struct test_store t;
                char name[16];
                bool changed;
                begin(&t, 4, 1);
                for (unsigned i = 0; i < 40; i++) {
                        snprintf(name, sizeof name, "o%u", i);
                        assert_ok(test_put(t.s, name, STR("x")));
                }
                assert_ok(store_mountpath_disable(t.s, t.path[3], true, &changed));
                assert_ok(store_bucket_copies(t.s, BID, 2));
                assert_true(store_mirror_is_due(t.s, BID));
                assert_ok(store_mirror(t.s, BID, NULL, NULL));
                assert_false(store_mirror_is_due(t.s, BID));
                if (how == ENABLED)
                        enable_when_closed(&t, 3);
                if (how != STAYS_LOST) {
                        test_store_reopen(&t); /* with all four disks */
                        test_store_reopen(&t);
                        assert_true(store_mirror_is_due(t.s, BID) && store_resilver_due(t.s) != 0);
                }
                if (how == RESILVERED)
                        assert_ok(store_resilver(t.s, NULL, NULL));
                assert_int_equal(hides_loss_of(&t, 0), how == STAYS_LOST || how == RESILVERED);
        }
}

static void test_a_second_loss_is_hidden_only_after_the_resilver(void **state)
{
        (void)state;
        for (unsigned resilvers = 0; resilvers < 2; resilvers++) {
                struct test_store t;
                bool changed;
                begin(&t, 4, 2);
                assert_ok(test_put(t.s, "a", STR("x")));
                unsigned first = place(t.s, "a", 0)->index, second = place(t.s, "a", 1)->index;
                assert_ok(store_mountpath_detach(t.s, t.path[first], true, &changed));
                if (resilvers)
                        assert_ok(store_resilver(t.s, NULL, NULL));
                assert_int_equal(hides_loss_of(&t, second), resilvers);
        }
}

/* No copy is made without an admission, and a scrub leaves a copy that has no room to a resilver. */
static void test_missing_copies_need_room(void **state)
{
        (void)state;
        AUTO_BUF struct buf b = BUF_INIT, text = BUF_INIT;
        struct test_store t;
        struct scrub_report report;
        struct record r;
        const struct obj_key key = test_key("a");
        begin(&t, 2, 2);
        assert_ok(test_put(t.s, "a", fill(&b, 'x', 50000)));
        struct mountpath *second = place(t.s, "a", 1);
        assert_ok(store__record_here(second, &key, &text, &r));
        assert_ok(mirror__forget(second, &key, r.stamp, false));
        atomic_store(&second->near_repair_mark, true);
        atomic_fetch_add(&second->promised, UINT64_C(1) << 60);
        assert_ok(store_scrub(t.s, 0, NULL, NULL, &report));
        assert_int_equal(test_holders(t.s, "a"), 1);
        assert_true(store_resilver_due(t.s) != 0);
        atomic_fetch_sub(&second->promised, UINT64_C(1) << 60);
        assert_ok(store_resilver(t.s, NULL, NULL));
        assert_int_equal(test_holders(t.s, "a"), 2);
        assert_int_equal(atomic_load(&second->promised), 0);
        test_store_end(&t);
}

static void test_scrub(void **state)
{
        (void)state;
        AUTO_BUF struct buf b = BUF_INIT;
        struct test_store t;
        struct scrub_report r;
        char name[32];
        begin(&t, 3, 2);
        for (unsigned i = 0; i < 20; i++) {
                snprintf(name, sizeof name, "o%02u", i);
                assert_ok(test_put(t.s, name, fill(&b, 'x', i % 2 ? 50000 : 500)));
                if (i % 4 < 2)
                        flip(t.s, name, place(t.s, name, i % 3 == 0), 100);
        }
        struct obj_key key = test_key("o03");
        struct mountpath *mp = place(t.s, "o03", 1);
        AUTO_BUF struct buf rb = BUF_INIT;
        struct record rec;
        assert_ok(store__record_here(mp, &key, &rb, &rec)); /* a copy that is missing */
        assert_ok(mirror__forget(mp, &key, rec.stamp, false));
        assert_ok(store_scrub(t.s, 0, NULL, NULL, &r));
        assert_int_equal(r.bad, 10);
        assert_int_equal(r.repaired, 10);
        assert_int_equal(test_holders(t.s, "o03"), 2);
        assert_ok(store_scrub(t.s, BID, NULL, NULL, &r));
        assert_int_equal(r.bad, 0);
        assert_int_equal(r.objects, 40);
        assert_ok(store_bucket_copies(t.s, BID, 1)); /* without copies it is only told */
        assert_ok(store_mirror(t.s, BID, NULL, NULL));
        flip(t.s, "o03", place(t.s, "o03", 0), 100);
        assert_ok(store_scrub(t.s, 0, NULL, NULL, &r));
        assert_int_equal(r.bad, 1);
        assert_int_equal(r.repaired, 0);
        test_store_end(&t);
}

/* Others know all contents, which are of x. */
static struct err *from_others(void *arg, const struct obj_key *key)
{
        struct store *s = arg;
        AUTO_BUF struct buf b = BUF_INIT;
        AUTO_ARENA struct arena a;
        struct obj_meta m;
        struct put_result r;
        struct put *p;
        arena_init(&a, 1024, 0);
        assert_err(store_check(s, key), ERR_CORRUPT);
        if (str_eq(key->name, STR("lost")))
                return err_static(ERR_CORRUPT);
        assert_ok(store_head(s, key, &a, &m));
        struct str data = fill(&b, 'x', m.size);
        struct put_attrs same = { .given = true, .again = true, .stamp = m.stamp, .version = m.version, .mtime_ns = m.mtime_ns };
        assert_ok(store_put_begin(s, key, (int64_t)data.n, SPACE_FOR_CLIENT, &p));
        assert_ok(store_put_write(p, data.p, data.n));
        assert_ok(store_put_commit(p, &same, &r));
        assert_false(r.noop || r.superseded);
        return store_check(s, key);
}

/* Without a whole copy here, whoever reads and a scrub ask others. */
static void test_made_anew(void **state)
{
        (void)state;
        static const char *const names[] = { "small", "large", "open", "scrubbed", "lost" };
        AUTO_BUF struct buf b = BUF_INIT, got = BUF_INIT;
        struct test_store t;
        struct scrub_report r;
        struct content *c;
        struct obj_key open = test_key("open");
        begin(&t, 2, 1);
        store_set_mend(t.s, from_others, t.s);
        for (unsigned i = 0; i < ARRAY_LEN(names); i++)
                assert_ok(test_put(t.s, names[i], fill(&b, 'x', i > 0 ? 50000 : 500)));
        assert_ok(store_open_object(t.s, &open, &c));
        for (unsigned i = 0; i < ARRAY_LEN(names); i++)
                flip(t.s, names[i], place(t.s, names[i], 0), 100);
        assert_content(t.s, "small", fill(&b, 'x', 500));
        assert_content(t.s, "large", fill(&b, 'x', 50000));
        assert_ok(content_read(c, 0, buf_reserve(&got, b.n), b.n));
        assert_memory_equal(got.p, b.p, b.n);
        content_unref(c);
        assert_err(test_get(t.s, "lost", &got), ERR_CORRUPT);
        for (unsigned bad = 2; bad > 0; bad--) {
                assert_ok(store_scrub(t.s, 0, NULL, NULL, &r));
                assert_int_equal(r.bad, bad);
                assert_int_equal(r.repaired, bad - 1);
        }
        test_store_end(&t);
}

static void say_nothing(void *arg, bool progress, const char *line)
{
        (void)arg;
        (void)progress;
        (void)line;
}

/* Copies are no duplicates; and what is put aside for being bad is found on the other mountpath. */
static void test_fsck(void **state)
{
        (void)state;
        AUTO_BUF struct buf b = BUF_INIT;
        struct test_store t;
        struct fsck_report report;
        begin(&t, 2, 2);
        assert_ok(test_put(t.s, "a", fill(&b, 'a', 50000)));
        assert_ok(test_put(t.s, "b", STR("small")));
        flip(t.s, "a", place(t.s, "a", 0), 100);
        store_close(t.s);
        assert_ok(store_fsck(t.paths, 2, FSCK_REPAIR, say_nothing, NULL, &report));
        assert_int_equal(report.corrupt, 1);
        assert_int_equal(report.orphans, 0);
        test_store_open(&t);
        assert_content(t.s, "a", buf_str(&b));
        assert_ok(store_resilver(t.s, NULL, NULL));
        assert_int_equal(test_holders(t.s, "a"), 2);
        assert_int_equal(test_holders(t.s, "b"), 2);
        test_store_end(&t);
}

static bool has_record(struct mountpath *mp, const char *name)
{
        AUTO_BUF struct buf b = BUF_INIT;
        const struct obj_key key = test_key(name);
        struct record r;
        AUTO_ERR struct err *e = store__record_here(mp, &key, &b, &r);
        return !e;
}

#define PAGED 3000u

static void delete_odd_names(void *store)
{
        for (unsigned i = 1; i < PAGED; i += 2) {
                char name[16];
                snprintf(name, sizeof name, "o%04u", i);
                const struct obj_key key = test_key(name);
                assert_ok(store_delete(store, &key, NULL, true));
        }
}

/* New copies of small objects share their commits, and none appears after its object's deletion. */
static void test_pages_of_copies(void **state)
{
        (void)state;
        struct test_store t;
        struct thread *deleter;
        char name[16];
        begin(&t, 3, 1);
        for (unsigned i = 0; i < PAGED; i++) {
                snprintf(name, sizeof name, "o%04u", i);
                assert_ok(test_put(t.s, name, str_of(name)));
        }
        assert_ok(store_bucket_copies(t.s, BID, 2));
        uint64_t batches = atomic_load(&t.s->stat_batches);
        assert_ok(store_mirror(t.s, BID, NULL, NULL));
        assert_in_range(atomic_load(&t.s->stat_batches) - batches, 1, PAGED / 4);

        assert_ok(store_bucket_copies(t.s, BID, 3));
        assert_ok(thread_start(&deleter, "deleter", THREAD_WORKER, delete_odd_names, t.s));
        assert_ok(store_mirror(t.s, BID, NULL, NULL));
        thread_join(deleter);
        for (unsigned i = 0; i < PAGED; i++) {
                snprintf(name, sizeof name, "o%04u", i);
                assert_int_equal(test_holders(t.s, name), i % 2 ? 0 : 3);
        }
        test_store_end(&t);
}

/* The write's own copy is lost, so that the arrangement needs a file. */
static void test_a_grouped_file_serves_only_its_own_data(void **state)
{
        (void)state;
        AUTO_BUF struct buf b = BUF_INIT, text = BUF_INIT;
        AUTO_ARENA struct arena a;
        struct grouped_key k = { .key = test_key("a"), .space.purpose = SPACE_FOR_REPAIR };
        struct placements later = {};
        struct test_store t;
        struct record r;
        bool has_rest;
        arena_init(&a, 1024, 0);
        arena_init(&later.arena, 1024, 0);
        begin(&t, 2, 1);
        assert_ok(test_put(t.s, "a", fill(&b, 'o', 50000)));
        assert_ok(store_bucket_copies(t.s, BID, 2));
        struct mountpath *home = place(t.s, "a", 0), *second = place(t.s, "a", 1);
        struct mp_set *set = store__set_enter(t.s);
        bool takes_groups = content_takes_groups(second->contents);
        mirror__group_keys(set, home, &k, 1, &a);
        store__set_leave(set);
        assert_true(k.is_complete == takes_groups);
        assert_ok(test_put(t.s, "a", fill(&b, 'n', 50000)));
        assert_ok(store__record_here(second, &k.key, &text, &r));
        assert_ok(mirror__forget(second, &k.key, r.stamp, false));

        set = store__set_enter(t.s);
        assert_ok(mirror__arrange(set, &k.key, &k.space,
                                  (struct arrangement){ .locked = true,
                                                        .later = &later,
                                                        .ret_has_rest = &has_rest,
                                                        .grouped = &k }));
        assert_ok(store__place_waiting(&later));
        mirror__end_grouped(&k);
        store__set_leave(set);
        assert_false(content_in_flight(second->contents, k.copies->id));
        assert_int_equal(atomic_load(&second->promised), 0);
        lose(&t, home);
        assert_content(t.s, "a", buf_str(&b));
        test_store_end(&t);
}

#define FILES 40u

static void put_files(struct store *s)
{
        AUTO_BUF struct buf b = BUF_INIT;
        for (unsigned i = 0; i < FILES; i++) {
                char name[16];
                snprintf(name, sizeof name, "f%02u", i);
                assert_ok(test_put(s, name, fill(&b, (char)i, 40000)));
        }
}

static void assert_files(struct store *s, unsigned copies)
{
        AUTO_BUF struct buf b = BUF_INIT;
        for (unsigned i = 0; i < FILES; i++) {
                char name[16];
                snprintf(name, sizeof name, "f%02u", i);
                assert_int_equal(test_holders(s, name), copies);
                assert_content(s, name, fill(&b, (char)i, 40000));
        }
        for (unsigned i = 0; i < s->nmp; i++)
                assert_int_equal(atomic_load(&s->mp[i]->promised), 0);
}

/* Both old disks have each key, and their walks meet it at about the same time. */
static void test_a_new_disk_gets_each_file_once(void **state)
{
        (void)state;
        struct test_store t;
        char spec[32];
        unsigned needed = 0;
        begin(&t, 2, 2);
        put_files(t.s);
        assert_ok(store_mountpath_attach(t.s, t.path[2], ""));
        for (unsigned i = 0; i < FILES; i++) {
                snprintf(spec, sizeof spec, "f%02u", i);
                needed += place(t.s, spec, 2) != t.s->mp[2];
        }
        snprintf(spec, sizeof spec, "link:%u:EIO", needed + 1);
        assert_ok(fault_set(str_of(spec)));
        assert_ok(store_resilver(t.s, NULL, NULL));
        assert_ok(fault_set(STR("")));
        assert_false(fault_was());
        assert_files(t.s, 2);
        test_store_end(&t);
}

/* Only eight files or more get a syncfs. The last share is the default. */
static void test_little_memory_makes_small_groups(void **state)
{
        (void)state;
        static const uint64_t shares[] = { 0, 600 << 10, 64 << 20 };
        for (unsigned i = 0; i < ARRAY_LEN(shares); i++) {
                struct memory_shares m = *memory_shares();
                struct test_store t;
                for (unsigned user = 0; user < MEMORY_USERS; user++)
                        m.bytes[user] = user == MEMORY_FILE_GROUPS ? shares[i] : memory_share(user);
                memory_shares_set(&m);
                begin(&t, 2, 1);
                put_files(t.s);
                bool takes_groups = content_takes_groups(t.s->mp[0]->contents);
                assert_ok(fault_set(STR("syncfs:1:EIO")));
                assert_ok(store_bucket_copies(t.s, BID, 2));
                assert_ok(store_mirror(t.s, BID, NULL, NULL));
                assert_ok(fault_set(STR("")));
                assert_true(fault_was() == (takes_groups && i == 2));
                assert_files(t.s, 2);
                test_store_end(&t);
        }
}

struct meanwhile {
        struct store *store;
        bool done;
};

/* By then the walk of the new, empty disk is complete, and the others have most of their keys ahead. */
static bool change_all_once(void *arg, uint64_t objects, uint64_t bytes)
{
        struct meanwhile *m = arg;
        (void)bytes;
        if (m->done || objects < PAGED / 10)
                return true;
        m->done = true;
        delete_odd_names(m->store);
        for (unsigned i = 0; i < PAGED; i += 2) {
                char name[16];
                snprintf(name, sizeof name, "o%04u", i);
                assert_ok(test_put(m->store, name, STR("new")));
        }
        return true;
}

/* A write reaches only a key's new places. The resilver must remove the old copy elsewhere, or a
 * later change of the disks brings it back. */
static void test_changes_during_a_resilver_leave_no_old_copy(void **state)
{
        (void)state;
        struct test_store t;
        char name[16];
        begin(&t, 3, 2);
        for (unsigned i = 0; i < PAGED; i++) {
                snprintf(name, sizeof name, "o%04u", i);
                assert_ok(test_put(t.s, name, STR("old")));
        }
        struct meanwhile m = { .store = t.s };
        assert_ok(store_mountpath_attach(t.s, t.path[3], ""));
        assert_ok(store_resilver(t.s, change_all_once, &m));
        assert_true(m.done);
        for (unsigned i = 0; i < PAGED; i++) {
                snprintf(name, sizeof name, "o%04u", i);
                assert_int_equal(test_holders(t.s, name), i % 2 ? 0 : 2);
        }
        test_store_end(&t);
}

/* Release 0.7.0 could leave such copies, and its advisory recommends this resilver. */
static void test_a_requested_resilver_removes_old_copies(void **state)
{
        (void)state;
        static const char *const names[] = { "deleted", "replaced" };
        struct test_store t;
        begin(&t, 3, 2);
        for (unsigned i = 0; i < ARRAY_LEN(names); i++) {
                AUTO_BUF struct buf b = BUF_INIT;
                const struct obj_key key = test_key(names[i]);
                struct mountpath *home = place(t.s, names[i], 0);
                struct record r;
                assert_ok(test_put(t.s, names[i], STR("old")));
                assert_ok(store__record_here(home, &key, &b, &r));
                AUTO_RESERVATION struct reservation space = { .purpose = SPACE_FOR_REPAIR };
                assert_ok(mirror__copy(home, place(t.s, names[i], 2), &key, &r, true,
                                       (struct placing){ .space = &space }));
                assert_ok(i == 0 ? store_delete(t.s, &key, NULL, false)
                                 : test_put(t.s, names[i], STR("new")));
                assert_int_equal(test_holders(t.s, names[i]), 2 * i + 1);
        }
        assert_ok(store_resilver_request(t.s));
        assert_ok(store_resilver(t.s, NULL, NULL));
        assert_int_equal(test_holders(t.s, "deleted"), 0);
        assert_int_equal(test_holders(t.s, "replaced"), 2);
        test_store_end(&t);
}

/* While no sync succeeds, no old record goes: neither in a resilver's page, nor when another thread finds its copies. */
static void test_nothing_is_forgotten_before_a_sync(void **state)
{
        (void)state;
        enum { MOVES, COPIES, OTHER_THREAD, CASES };
        for (unsigned how = 0; how < CASES; how++) {
                unsigned copies = how == MOVES ? 1 : 2, moving = 0;
                struct test_store t;
                char names[40][8];
                begin(&t, 2, copies);
                for (unsigned i = 0; i < ARRAY_LEN(names); i++) {
                        snprintf(names[i], sizeof names[i], "o%u", i);
                        assert_ok(test_put(t.s, names[i], STR("small")));
                }
                assert_ok(store_mountpath_attach(t.s, t.path[2], ""));
                assert_ok(store_mountpath_attach(t.s, t.path[3], ""));
                assert_ok(fault_set(STR("fdatasync:1+:EIO")));
                if (how != OTHER_THREAD)
                        err_free(store_resilver(t.s, NULL, NULL));
                for (unsigned i = 0; i < ARRAY_LEN(names); i++) {
                        const struct obj_key key = test_key(names[i]);
                        moving += place(t.s, names[i], 0)->index >= 2;
                        struct mp_set *set = store__set_enter(t.s);
                        if (how == OTHER_THREAD) {
                                AUTO_RESERVATION struct reservation space = { .purpose = SPACE_FOR_REPLACEMENT };
                                struct placements later = {};
                                bool has_rest;
                                arena_init(&later.arena, 4096, 0);
                                err_free(mirror__arrange(set, &key, &space,
                                                         (struct arrangement){ .locked = true, .later = &later, .ret_has_rest = &has_rest }));
                                err_free(store__place_waiting(&later));
                                err_free(mirror__arrange(set, &key, &space, (struct arrangement){ .missing = COPIES_MAKE }));
                        }
                        store__set_leave(set);
                        assert_int_equal(has_record(t.s->mp[0], names[i]) + has_record(t.s->mp[1], names[i]), copies);
                }
                assert_ok(fault_set(STR_NONE));
                assert_true(fault_was() && moving > 0);
                test_store_end(&t);
        }
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_writes),
                cmocka_unit_test(test_loss),
                cmocka_unit_test(test_flips),
                cmocka_unit_test(test_numbers),
                cmocka_unit_test(test_fsck),
                cmocka_unit_test(test_failing_disk),
                cmocka_unit_test(test_deletes_on_full_disks),
                cmocka_unit_test(test_a_change_that_was_read_survives_its_home),
                cmocka_unit_test(test_counted),
                cmocka_unit_test(test_scrub),
                cmocka_unit_test(test_missing_copies_need_room),
                cmocka_unit_test(test_made_anew),
                cmocka_unit_test(test_nothing_is_forgotten_before_a_sync),
                cmocka_unit_test(test_pages_of_copies),
                cmocka_unit_test(test_a_grouped_file_serves_only_its_own_data),
                cmocka_unit_test(test_a_new_disk_gets_each_file_once),
                cmocka_unit_test(test_little_memory_makes_small_groups),
                cmocka_unit_test(test_a_requested_resilver_removes_old_copies),
                cmocka_unit_test(test_changes_during_a_resilver_leave_no_old_copy),
                cmocka_unit_test(test_lost_before),
                cmocka_unit_test(test_a_lost_disk_counts_only_when_it_returns),
                cmocka_unit_test(test_a_second_loss_is_hidden_only_after_the_resilver),
                cmocka_unit_test(test_rename_of_damaged_copy)
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
#else
int main(void)
{
        return 0;
}
#endif
