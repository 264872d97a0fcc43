/* Buckets that keep versions: what a reader, a listing and a restart see after writes, deletes and the end of versions. */
#include "store/engine.h"
#include "store/put.h"
#include "store/test_store.h"

#define SMALL 100
#define LARGE 70000
#define VERSIONS_MAX 32

static unsigned copies = 1; /* of each version, on mountpaths of their own */

static char letters[256][LARGE];

static struct str data_of(unsigned char c, size_t n)
{
        memset(letters[c], c, n);
        return (struct str){ letters[c], n };
}

static void begin(struct test_store *t, unsigned mountpaths)
{
        test_store_begin(t, mountpaths + copies - 1);
        assert_ok(store_bucket_copies(t->s, 1, copies));
}

static uint64_t write_as(struct store *s, const char *name, unsigned char c, size_t n, enum versions keep)
{
        struct put_attrs a = { .keep = keep, .custom = { "\001k\001v", 4 } };
        struct put_result r;
        assert_ok(test_put_attrs(s, name, data_of(c, n), &a, &r));
        return keep == VERSIONS_ON ? r.stamp.hlc : 0;
}

static uint64_t mark(struct store *s, const char *name, enum versions keep)
{
        struct obj_key key = test_key(name);
        struct put_result r;
        assert_ok(store_put_marker(s, &key, keep, NULL, false, &r));
        return keep == VERSIONS_ON ? r.stamp.hlc : 0;
}

static struct err *drop(struct store *s, const char *name, uint64_t id)
{
        struct obj_key key = test_key(name);
        return store_drop_version(s, &key, id, NULL, false);
}

/* The versions of a bucket as "name:c …" in the order of the scan: c is the first byte of the content, '-' for a delete
 * marker; '*' follows where there is no id. */
static void assert_versions(struct store *s, const char *want)
{
        struct scan *sc;
        struct str name;
        struct obj_meta m;
        char have[512] = "";
        assert_ok(store_scan_open_versions(s, 1, STR_NONE, STR_NONE, false, &sc));
        while (store_scan_next(sc, true, &name, &m)) {
                char one[64];
                struct str plain = object_name_of(name);
                char c = '-';
                if (!m.marker) {
                        struct obj_key key = { 1, name };
                        struct content *x;
                        assert_ok(store_open_object(s, &key, &x));
                        assert_ok(content_read(x, 0, &c, 1));
                        assert_int_equal(content_meta(x)->born, m.born);
                        assert_int_equal(content_meta(x)->custom.n, 4);
                        content_unref(x);
                }
                if (object_is_older(name))
                        assert_int_equal(object_version_born(name), m.born);
                snprintf(one, sizeof one, "%s" STR_FMT ":%c%s", have[0] ? " " : "", STR_ARG(plain), c, m.has_id ? "" : "*");
                strncat(have, one, sizeof have - strlen(have) - 1);
        }
        assert_ok(store_scan_close(sc));
        assert_string_equal(have, want);
}

static void assert_names(struct store *s, const char *want)
{
        struct scan *sc;
        struct str name;
        struct obj_meta m;
        char have[512] = "";
        assert_ok(store_scan_open(s, 1, STR_NONE, STR_NONE, &sc));
        while (store_scan_next(sc, false, &name, &m)) {
                strncat(have, " ", sizeof have - strlen(have) - 1);
                strncat(have, name.p, MIN(name.n, sizeof have - strlen(have) - 1));
        }
        assert_ok(store_scan_close(sc));
        assert_string_equal(have, want);
}

/* After a restart, which has removed what was replaced: where there is none it may still be there. */
static void assert_garbage(struct test_store *t, unsigned want)
{
#ifdef ORLOP_STORE_MEM
        return;
#endif
        uint64_t files, bytes;
        for (unsigned i = 0; i < t->o.npaths; i++)
                while (atomic_load(&t->s->mp[i]->uncleaned_ns) != 0) /* the background does it */
                        clock_sleep_ns(NS_PER_MS);
        assert_ok(store_cleanup(t->s, 0, &files, &bytes));
        assert_int_equal(files, want);
}

static void test_enabled(void **state)
{
        struct test_store t;
        (void)state;
        begin(&t, 2);
        write_as(t.s, "o", 'a', LARGE, VERSIONS_OFF);
        uint64_t b = write_as(t.s, "o", 'b', SMALL, VERSIONS_ON);
        uint64_t c = write_as(t.s, "o", 'c', LARGE, VERSIONS_ON);
        write_as(t.s, "o/p", 'x', SMALL, VERSIONS_ON);
        assert_versions(t.s, "o:c o:b o:a* o/p:x");
        assert_names(t.s, " o o/p");
        uint64_t gone = mark(t.s, "o", VERSIONS_ON);
        assert_absent(t.s, "o");
        assert_names(t.s, " o/p");
        test_store_restart(&t);
        assert_versions(t.s, "o:- o:c o:b o:a* o/p:x");
        assert_ok(drop(t.s, "o", b));
        assert_err(drop(t.s, "o", b), ERR_NOT_FOUND);
        assert_ok(drop(t.s, "o", gone)); /* what is behind it comes back */
        assert_content(t.s, "o", data_of('c', LARGE));
        assert_versions(t.s, "o:c o:a* o/p:x");
        assert_ok(drop(t.s, "o", c));
        assert_content(t.s, "o", data_of('a', LARGE));
        assert_ok(drop(t.s, "o", 0));
        assert_versions(t.s, "o/p:x");
        assert_err(drop(t.s, "o", 0), ERR_NOT_FOUND);
        test_store_restart(&t);
        assert_versions(t.s, "o/p:x");
        assert_garbage(&t, 0);
        test_store_end(&t);
}

static void test_suspended(void **state)
{
        struct test_store t;
        (void)state;
        begin(&t, 1);
        write_as(t.s, "o", 'a', SMALL, VERSIONS_ON);
        write_as(t.s, "o", 'b', LARGE, VERSIONS_SUSPENDED);
        write_as(t.s, "o", 'c', LARGE, VERSIONS_SUSPENDED); /* replaces the null version */
        assert_versions(t.s, "o:c* o:a");
        write_as(t.s, "o", 'd', SMALL, VERSIONS_ON);
        assert_versions(t.s, "o:d o:c* o:a");
        mark(t.s, "o", VERSIONS_SUSPENDED); /* a marker that is the null version: the one among the older ones goes */
        assert_versions(t.s, "o:-* o:d o:a");
        write_as(t.s, "o", 'e', SMALL, VERSIONS_SUSPENDED);
        assert_versions(t.s, "o:e* o:d o:a");
        assert_ok(drop(t.s, "o", 0));
        test_store_restart(&t);
        assert_versions(t.s, "o:d o:a");
        assert_garbage(&t, 0);
        test_store_end(&t);
}

/* A change of the pairs leaves the id, of the current version and of an older one. */
static void test_pairs(void **state)
{
        struct test_store t;
        struct obj_key key = test_key("o"), older = { 1, STR_NONE };
        struct str pairs = { "\001k\001w", 4 };
        char buf[OBJECT_KEY_MAX];
        (void)state;
        begin(&t, 1);
        uint64_t a = write_as(t.s, "o", 'a', LARGE, VERSIONS_ON);
        assert_ok(store_set_custom(t.s, &key, pairs, true, false));
        uint64_t b = write_as(t.s, "o", 'b', SMALL, VERSIONS_ON);
        older.name = object_version_key(key.name, a, buf);
        assert_ok(store_set_custom(t.s, &older, pairs, true, false));
        assert_versions(t.s, "o:b o:a");
        assert_ok(drop(t.s, "o", b));
        assert_ok(drop(t.s, "o", a));
        assert_versions(t.s, "");
        test_store_end(&t);
}

static void test_conditions(void **state)
{
        struct test_store t;
        struct obj_key key = test_key("o");
        struct obj_cond present = { .kind = COND_PRESENT };
        struct stamp other = { 1, 1 };
        struct put_result r;
        struct put_attrs absent = { .keep = VERSIONS_ON, .cond = { .kind = COND_ABSENT }, .custom = { "\001k\001v", 4 } };
        (void)state;
        begin(&t, 1);
        assert_err(store_put_marker(t.s, &key, VERSIONS_ON, &present, false, &r), ERR_PRECONDITION);
        uint64_t a = write_as(t.s, "o", 'a', SMALL, VERSIONS_ON);
        assert_err(test_put_attrs(t.s, "o", data_of('b', SMALL), &absent, &r), ERR_PRECONDITION);
        assert_err(store_drop_version(t.s, &key, a, &other, false), ERR_PRECONDITION);
        assert_ok(store_put_marker(t.s, &key, VERSIONS_ON, &present, false, &r));
        assert_ok(test_put_attrs(t.s, "o", data_of('b', SMALL), &absent, &r)); /* a marker is nothing */
        assert_versions(t.s, "o:b o:- o:a");
        test_store_end(&t);
}

/* Many older versions of one name cost an ordinary listing one look. */
static void test_many(void **state)
{
        struct test_store t;
        (void)state;
        begin(&t, 1);
        for (unsigned i = 0; i < 100; i++)
                write_as(t.s, "o", 'a', SMALL, VERSIONS_ON);
        write_as(t.s, "oo", 'b', SMALL, VERSIONS_ON);
        write_as(t.s, "p", 'b', SMALL, VERSIONS_ON);
        assert_names(t.s, " o oo p");
        test_store_end(&t);
}

/* Versions lie together, also where some of them were made before a disk was added. */
static void test_mixed(void **state)
{
        struct test_store t;
        char name[8];
        uint64_t id[16];
        (void)state;
        begin(&t, 1);
        for (unsigned i = 0; i < 16; i++) {
                snprintf(name, sizeof name, "o%u", i);
                write_as(t.s, name, 'a', LARGE, VERSIONS_ON);
                id[i] = write_as(t.s, name, 'b', SMALL, VERSIONS_ON);
        }
        assert_ok(store_mountpath_attach(t.s, t.path[copies], NULL));
        for (unsigned i = 0; i < 16; i++) {
                snprintf(name, sizeof name, "o%u", i);
                if (i % 2)
                        write_as(t.s, name, 'c', SMALL, VERSIONS_ON);
                else
                        assert_ok(drop(t.s, name, id[i]));
                assert_content(t.s, name, i % 2 ? data_of('c', SMALL) : data_of('a', LARGE));
        }
        assert_ok(store_resilver(t.s, NULL, NULL));
        t.o.npaths = copies + 1;
        test_store_restart(&t);
        assert_versions(t.s, "o0:a o1:c o1:b o1:a o10:a o11:c o11:b o11:a o12:a o13:c o13:b o13:a o14:a o15:c o15:b o15:a "
                             "o2:a o3:c o3:b o3:a o4:a o5:c o5:b o5:a o6:a o7:c o7:b o7:a o8:a o9:c o9:b o9:a");
        test_store_end(&t);
}

/* A copy of a version comes from another node: as the current one, or as an older one that was born then. */
static void comes(struct store *s, uint64_t older, unsigned char c, struct stamp stamp, uint64_t born)
{
        struct put_attrs a = { .given = true, .has_id = true, .stamp = stamp, .born = born, .custom = { "\001k\001v", 4 }, .keep = VERSIONS_ON }; /* the last is not its business */
        struct obj_key key = test_key("o");
        char name[OBJECT_KEY_MAX];
        struct put_result r;
        struct put *p;
        if (older)
                key.name = object_version_key(key.name, older, name);
        assert_ok(store_put_begin(s, &key, LARGE, SPACE_FOR_CLIENT, &p));
        assert_ok(store_put_write(p, data_of(c, LARGE).p, LARGE));
        assert_ok(store_put_commit(p, &a, &r));
}

/* A copy that another node sent as the current version, after its successor was written here: it is an older one, unless
 * it was ended meanwhile. */
static void test_late_copies(void **state)
{
        struct test_store t;
        struct obj_key older = { 1, STR_NONE };
        char name[OBJECT_KEY_MAX];
        (void)state;
        begin(&t, 1);
        store_set_tombstones(t.s, true);
        uint64_t b = write_as(t.s, "o", 'b', SMALL, VERSIONS_ON), a = b - 1000;
        for (unsigned i = 0; i < 2; i++) { /* it may come twice */
                comes(t.s, 0, 'a', (struct stamp){ a, 3 }, 0);
                assert_versions(t.s, "o:b o:a");
        }
        comes(t.s, 0, 'b', (struct stamp){ b, t.o.node }, 0); /* it is the current one */
        assert_versions(t.s, "o:b o:a");
        older.name = object_version_key(STR("o"), a, name);
        assert_ok(store_set_custom(t.s, &older, (struct str){ "\001k\001w", 4 }, true, false));
        comes(t.s, a, 'a', (struct stamp){ a, 3 }, 0); /* as it was before that */
        assert_versions(t.s, "o:b o:a");
        comes(t.s, 0, 'c', (struct stamp){ a + 5, 3 }, a - 5); /* whose pairs were changed */
        assert_versions(t.s, "o:b o:a o:c");
        assert_ok(drop(t.s, "o", a - 5));
        assert_ok(drop(t.s, "o", a));
        for (unsigned i = 0; i < 2; i++) {
                comes(t.s, 0, 'a', (struct stamp){ a, 3 }, 0);
                assert_versions(t.s, "o:b");
        }
        test_store_end(&t);
}

/* Another node wrote a successor without seeing the current version here. */
static void test_successor_arrives(void **state)
{
        struct test_store t;
        char name[OBJECT_KEY_MAX];
        (void)state;
        begin(&t, 1);
        store_set_tombstones(t.s, true);
        uint64_t a = write_as(t.s, "o", 'a', SMALL, VERSIONS_ON);
        comes(t.s, 0, 'b', (struct stamp){ a + 10, 3 }, 0);
        assert_versions(t.s, "o:b o:a");
        comes(t.s, 0, 'b', (struct stamp){ a + 20, 3 }, a + 10); /* a change of metadata is no new version */
        assert_versions(t.s, "o:b o:a");
        comes(t.s, 0, 'b', (struct stamp){ a + 10, 3 }, 0); /* nor is its state before that change */
        assert_versions(t.s, "o:b o:a");
        comes(t.s, 0, 'c', (struct stamp){ a + 30, 3 }, 0);
        assert_versions(t.s, "o:c o:b o:a");

        /* Versions that the other node deleted go, whether the tombstone arrives before the successor or after it. */
        struct obj_key older = { 1, object_version_key(STR("o"), a + 30, name) };
        assert_ok(store_put_tombstone(t.s, &older, (struct stamp){ a + 50, 3 }, 0));
        comes(t.s, 0, 'd', (struct stamp){ a + 40, 3 }, 0);
        assert_versions(t.s, "o:d o:b o:a");
        comes(t.s, 0, 'e', (struct stamp){ a + 60, 3 }, 0);
        older.name = object_version_key(STR("o"), a + 40, name);
        assert_ok(store_put_tombstone(t.s, &older, (struct stamp){ a + 70, 3 }, 0));
        test_store_restart(&t);
        assert_versions(t.s, "o:e o:b o:a");
        assert_garbage(&t, 0);
        test_store_end(&t);
}

/* A version that became current again leaves a tombstone under its noncurrent key. A rebalance may deliver that tombstone
 * after the next write has moved the version back there. */
static void test_late_tombstone(void **state)
{
        AUTO_ARENA struct arena arena;
        struct test_store t;
        struct obj_meta m;
        char name[OBJECT_KEY_MAX];
        (void)state;
        arena_init(&arena, 1024, 0);
        begin(&t, 1);
        store_set_tombstones(t.s, true);
        struct obj_key older = { 1, object_version_key(STR("o"), write_as(t.s, "o", 'a', SMALL, VERSIONS_ON), name) };
        assert_ok(drop(t.s, "o", mark(t.s, "o", VERSIONS_ON)));
        assert_ok(store_record_head(t.s, &older, &arena, &m));
        assert_true(m.tombstone);
        write_as(t.s, "o", 'b', SMALL, VERSIONS_ON);
        assert_ok(store_copy_tombstone(t.s, &older, &m, 0));
        assert_versions(t.s, "o:b o:a");
        test_store_end(&t);
}

/* A write that began before versioning was enabled does not replace a version. */
static void test_unversioned_write(void **state)
{
        struct put_attrs a = { .keep = VERSIONS_OFF };
        struct put_result r;
        struct test_store t;
        (void)state;
        begin(&t, 1);
        write_as(t.s, "o", 'a', SMALL, VERSIONS_ON);
        assert_err(test_put_attrs(t.s, "o", data_of('b', SMALL), &a, &r), ERR_UNAVAILABLE);
        assert_versions(t.s, "o:a");
        test_store_end(&t);
}

/* A copy of the version called "null" comes late. */
static void comes_late(struct store *s, const char *name, uint64_t born)
{
        struct put_attrs a = { .given = true, .stamp = { born, 3 }, .custom = { "\001k\001v", 4 } };
        struct put_result r;
        assert_ok(test_put_attrs(s, name, data_of('z', LARGE), &a, &r));
}

/* The version called "null" that another one of that name replaced does not come back as an older one either. */
static void test_replaced_null(void **state)
{
        struct test_store t;
        (void)state;
        begin(&t, 1);
        store_set_tombstones(t.s, true);
        struct obj_key key = test_key("o");
        struct put_attrs a = { .keep = VERSIONS_SUSPENDED, .custom = { "\001k\001v", 4 } };
        struct put_result first;
        assert_ok(test_put_attrs(t.s, "o", data_of('a', SMALL), &a, &first));
        write_as(t.s, "o", 'b', SMALL, VERSIONS_SUSPENDED);
        comes(t.s, first.stamp.hlc, 'a', first.stamp, 0);
        assert_versions(t.s, "o:b*");
        assert_ok(store_delete(t.s, &key, NULL, false));
        comes(t.s, first.stamp.hlc, 'a', first.stamp, 0);
        assert_versions(t.s, "");
        test_store_end(&t);
}

/* A write after what is no object keeps none as an older version. */
static void test_after_none(void **state)
{
        struct test_store t;
        struct obj_key key = test_key("o");
        (void)state;
        begin(&t, 1);
        for (unsigned i = 0; i < 3; i++) {
                struct put_result r;
                store_set_tombstones(t.s, true);
                assert_ok(test_put_attrs(t.s, "o", data_of('a', SMALL), &(struct put_attrs){ .fast = false }, &r));
                if (i == 0)
                        assert_ok(store_mark_moved(t.s, &key, r.stamp));
                else
                        assert_ok(store_delete(t.s, &key, NULL, false));
                store_set_tombstones(t.s, i == 1);
                uint64_t b = write_as(t.s, "o", 'b', SMALL, VERSIONS_ON);
                assert_versions(t.s, "o:b");
                assert_ok(drop(t.s, "o", b));
                assert_versions(t.s, "");
        }
        test_store_end(&t);
}

/* Of the version called "null" no copy comes back that was replaced or deleted, also before the bucket kept versions. */
static void test_late_null(void **state)
{
        struct test_store t;
        struct obj_key deleted = test_key("deleted");
        (void)state;
        begin(&t, 1);
        store_set_tombstones(t.s, true);
        uint64_t early = write_as(t.s, "there", 'a', SMALL, VERSIONS_ON) - 1000;
        comes_late(t.s, "there", early); /* it was the current one when versions were switched on */
        assert_versions(t.s, "there:a there:z*");
        write_as(t.s, "deleted", 'a', SMALL, VERSIONS_OFF);
        assert_ok(store_delete(t.s, &deleted, NULL, false));
        write_as(t.s, "deleted", 'b', SMALL, VERSIONS_ON);
        write_as(t.s, "ended", 'a', SMALL, VERSIONS_OFF);
        write_as(t.s, "ended", 'b', LARGE, VERSIONS_ON);
        assert_ok(drop(t.s, "ended", 0));
        write_as(t.s, "suspended", 'a', LARGE, VERSIONS_ON);
        write_as(t.s, "suspended", 'b', SMALL, VERSIONS_SUSPENDED);
        assert_ok(drop(t.s, "suspended", 0));
        uint64_t first = write_as(t.s, "dropped", 'a', SMALL, VERSIONS_ON);
        write_as(t.s, "dropped", 'b', SMALL, VERSIONS_ON);
        assert_ok(drop(t.s, "dropped", first)); /* which says nothing of "null" */
        for (unsigned i = 0; i < 2; i++) {
                comes_late(t.s, "deleted", early);
                comes_late(t.s, "ended", early);
                comes_late(t.s, "suspended", early);
                comes_late(t.s, "dropped", early);
                assert_versions(t.s, "deleted:b dropped:b dropped:z* ended:b suspended:a there:a there:z*");
                test_store_restart(&t);
                store_set_tombstones(t.s, true);
        }
        comes_late(t.s, "ended", write_as(t.s, "ended", 'c', SMALL, VERSIONS_ON) - 1); /* was written after that */
        assert_versions(t.s, "deleted:b dropped:b dropped:z* ended:c ended:z* ended:b suspended:a there:a there:z*");
        test_store_end(&t);
}

#ifndef ORLOP_STORE_MEM /* which forgets */
/* How many versions there are, all of them with so many copies. */
static unsigned assert_copies(struct store *s, unsigned want)
{
        struct scan *sc;
        struct str name;
        struct obj_meta m;
        unsigned n = 0;
        assert_ok(store_scan_open_versions(s, 1, STR_NONE, STR_NONE, false, &sc));
        for (; store_scan_next(sc, true, &name, &m); n++)
                assert_int_equal(m.copies, want);
        assert_ok(store_scan_close(sc));
        return n;
}

/* Whatever disk goes, and then another one when the copies are whole again: all versions stay, and none comes back. */
static void test_loss(void **state)
{
        static const char want[] = "o0:- o0:b* o0:a o1:c o1:b* o2:- o2:b* o2:a o3:c o3:b* o4:- o4:b* o4:a o5:c o5:b*";
        (void)state;
        for (unsigned lost = 0; lost < 4; lost++) {
                struct test_store t;
                test_store_begin(&t, 4);
                assert_ok(store_bucket_copies(t.s, 1, 2));
                for (unsigned i = 0; i < 6; i++) {
                        char name[8];
                        snprintf(name, sizeof name, "o%u", i);
                        uint64_t a = write_as(t.s, name, 'a', LARGE, VERSIONS_ON);
                        write_as(t.s, name, 'b', i % 3 ? LARGE : SMALL, VERSIONS_SUSPENDED);
                        uint64_t c = write_as(t.s, name, 'c', LARGE, VERSIONS_ON);
                        uint64_t gone = mark(t.s, name, VERSIONS_ON);
                        assert_ok(drop(t.s, name, i % 2 ? a : c));
                        if (i % 2)
                                assert_ok(drop(t.s, name, gone));
                }
                for (t.o.npaths = 4; t.o.npaths > 2;) {
                        store_close(t.s);
                        t.paths[lost % t.o.npaths] = t.paths[t.o.npaths - 1];
                        t.o.npaths--;
                        test_store_open(&t);
                        assert_versions(t.s, want);
                        assert_ok(store_resilver(t.s, NULL, NULL));
                        assert_versions(t.s, want);
                        assert_int_equal(assert_copies(t.s, 2), 15);
                }
                for (unsigned n = 1; n <= 2; n++) {
                        assert_ok(store_bucket_copies(t.s, 1, n));
                        assert_ok(store_mirror(t.s, 1, NULL, NULL));
                        assert_versions(t.s, want);
                        assert_int_equal(assert_copies(t.s, n), 15);
                }
                test_store_end(&t);
        }
}

/* Runs a check with each of four disks as the one that goes away, so that it meets the name's home and every other place. */
static void with_each_disk(void (*check)(struct test_store *t, unsigned away, size_t size))
{
        for (unsigned i = 0; i < 4; i++) {
                struct test_store t;
                test_store_begin(&t, 4);
                assert_ok(store_bucket_copies(t.s, 1, copies));
                check(&t, i, i % 2 ? SMALL : LARGE);
                test_store_end(&t);
        }
}

static void check_failed(struct test_store *t, unsigned away, size_t size)
{
        struct put_attrs a = { .keep = VERSIONS_ON, .custom = { "\001k\001v", 4 } };
        struct obj_key key = test_key("new");
        struct put_result r;
        bool changed;
        write_as(t->s, "o", 'a', size, VERSIONS_ON);
        assert_ok(store_mountpath_fail(t->s, t->path[away], &changed));
        AUTO_ERR struct err *e = test_put_attrs(t->s, "o", data_of('b', size), &a, &r);
        assert_true(e == NULL || e->code == ERR_UNAVAILABLE);
        assert_err(store_put_marker(t->s, &key, VERSIONS_ON, NULL, false, &r), ERR_UNAVAILABLE);
        test_store_restart(t);
        assert_ok(store_resilver(t->s, NULL, NULL));
        assert_versions(t->s, e == NULL ? "o:b o:a" : "o:a");
}

/* While a disk has failed, a write either sees its predecessor or is refused. */
static void test_failed_disk(void **state)
{
        (void)state;
        with_each_disk(check_failed);
}

/* As many disks as there are copies are disabled without being emptied, or enabled again. */
static void switch_disks(struct test_store *t, unsigned first, bool on)
{
        bool changed;
        for (unsigned i = 0; i < copies; i++) {
                const char *path = t->path[(first + i) % 4];
                assert_ok(on ? store_mountpath_enable(t->s, path, &changed) : store_mountpath_disable(t->s, path, true, &changed));
        }
}

static void check_disabled(struct test_store *t, unsigned away, size_t size)
{
        static const char want[] = "a:b a:a b:- b:a c:a d:b d:a* e:c e:b* f:c f:b f:a";
        for (const char *name = "a\0b\0c\0f\0"; *name; name += 2)
                write_as(t->s, name, 'a', size, VERSIONS_ON);
        write_as(t->s, "d", 'a', size, VERSIONS_OFF);
        write_as(t->s, "e", 'a', size, VERSIONS_OFF);
        switch_disks(t, away, false);
        write_as(t->s, "a", 'b', size, VERSIONS_ON);
        mark(t->s, "b", VERSIONS_ON);
        assert_ok(drop(t->s, "c", write_as(t->s, "c", 'b', size, VERSIONS_ON)));
        write_as(t->s, "d", 'b', size, VERSIONS_ON);  /* versioning was enabled meanwhile */
        write_as(t->s, "e", 'b', size, VERSIONS_OFF); /* here only after an overwrite */
        write_as(t->s, "e", 'c', size, VERSIONS_ON);
        write_as(t->s, "f", 'b', size, VERSIONS_ON);
        switch_disks(t, away, true);
        write_as(t->s, "f", 'c', size, VERSIONS_ON); /* before the resilver */
        assert_ok(store_resilver(t->s, NULL, NULL));
        assert_versions(t->s, want);
        assert_int_equal(assert_copies(t->s, copies), 12);
        test_store_restart(t);
        assert_versions(t->s, want);
}

/* Writes go on while a disk is disabled. The versions that it holds are kept when it returns. */
static void test_disabled_disk(void **state)
{
        (void)state;
        with_each_disk(check_disabled);
}
#endif

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_enabled),    cmocka_unit_test(test_suspended), cmocka_unit_test(test_pairs),
                cmocka_unit_test(test_conditions), cmocka_unit_test(test_many),      cmocka_unit_test(test_mixed),
                cmocka_unit_test(test_late_copies), cmocka_unit_test(test_late_null),
                cmocka_unit_test(test_replaced_null), cmocka_unit_test(test_after_none),
                cmocka_unit_test(test_successor_arrives), cmocka_unit_test(test_late_tombstone),
                cmocka_unit_test(test_unversioned_write),
        };
        int failed = cmocka_run_group_tests(tests, NULL, NULL);
        copies = 2;
        failed += cmocka_run_group_tests_name("with copies", tests, NULL, NULL);
#ifndef ORLOP_STORE_MEM
        const struct CMUnitTest loss[] = { cmocka_unit_test(test_loss), cmocka_unit_test(test_disabled_disk) };
        failed += cmocka_run_group_tests_name("lost disks", loss, NULL, NULL);
        const struct CMUnitTest away[] = { cmocka_unit_test(test_failed_disk), cmocka_unit_test(test_disabled_disk) };
        copies = 1;
        failed += cmocka_run_group_tests_name("disks that return", away, NULL, NULL);
#endif
        return failed;
}
