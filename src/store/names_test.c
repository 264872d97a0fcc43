/* Replicated names in one store: revisions at the owner, replacement at a holder, and disks that return. */
#include "store/names.h"
#include "store/disks/reads.h"
#include "store/engine.h"
#include "store/mirror/mirror.h"
#include "store/resilver.h"
#include "store/test_store.h"

enum { BID = 1, LARGE = 70000 };

static char bytes[LARGE];

static struct obj_meta head_of(struct store *s, struct arena *a)
{
        struct obj_key key = test_key("a");
        struct obj_meta m;
        assert_ok(store_record_head(s, &key, a, &m));
        return m;
}

/* A version that was born at `born` and has so many bytes of that value. */
static struct name_row version(struct store *s, struct str key, uint64_t born, size_t size, bool with_data)
{
        struct name_row row = { .key = key, .meta = { .stamp = { born, 9 }, .born = born, .has_id = true, .size = size,
                                                      .revision_epoch = 5, .backup = true } };
        struct put *p;
        if (!with_data)
                return row;
        memset(bytes, (int)born, size);
        assert_ok(store_put_begin(s, &(struct obj_key){ BID, key }, (int64_t)size, SPACE_FOR_CLIENT, &p));
        assert_ok(store_put_write(p, bytes, size));
        assert_ok(store_put_stage(p, &row.meta, false, &row.data));
        return row;
}

static void replace(struct store *s, struct revision expect, const struct name_row *rows, size_t n)
{
        assert_ok(store_name_replace(s, BID, expect, rows, n));
        for (size_t i = 0; i < n; i++)
                store_staged_free(rows[i].data);
}

/* Checks the births of all versions, newest first, and that each has its own bytes. */
static void assert_births(struct store *s, const char *want)
{
        struct scan *scan;
        struct str key;
        struct obj_meta m;
        char have[16] = "";
        size_t n = 0;
        assert_ok(store_scan_open_versions(s, BID, STR_NONE, STR_NONE, false, &scan));
        while (store_scan_next(scan, false, &key, &m) && n + 1 < sizeof(have)) {
                struct content *c;
                assert_ok(store_open_object(s, &(struct obj_key){ BID, key }, &c));
                assert_ok(content_read(c, m.size - 1, &have[n], 1));
                content_unref(c);
                assert_int_equal(have[n++], m.born);
        }
        assert_ok(store_scan_close(scan));
        assert_string_equal(have, want);
}

static void test_a_change_makes_an_unconfirmed_revision(void **state)
{
        struct test_store t;
        AUTO_ARENA struct arena a;
        struct name_change change = { .key = test_key("a"), .epoch = 7 };
        uint64_t bid = BID, purged;
        (void)state;
        arena_init(&a, 0, 0);
        test_store_begin(&t, 2);
        assert_ok(store_set_replicated(t.s, &bid, 1));
        assert_ok(store_name_begin(t.s, &change));
        assert_ok(test_put(t.s, "a", STR("x")));
        assert_err(test_put(t.s, "a", STR("y")), ERR_UNAVAILABLE); /* the head is no longer the expected one */
        store_name_end(t.s, &change);
        struct obj_meta m = head_of(t.s, &a);
        assert_true(change.revised && m.unconfirmed && m.revision_epoch == 7);

        change.before = obj_revision(&m);
        assert_ok(store_name_begin(t.s, &change));
        assert_ok(store_delete(t.s, &change.key, NULL, false));
        store_name_end(t.s, &change);
        m = head_of(t.s, &a);
        assert_true(m.tombstone && m.unconfirmed);
        assert_ok(store_purge_names(t.s, UINT64_MAX, &purged));
        assert_int_equal(purged, 0);
        assert_err(store_name_confirm(t.s, &change.key, change.before, 7), ERR_PRECONDITION);
        assert_ok(store_name_confirm(t.s, &change.key, obj_revision(&m), 7));
        assert_ok(store_purge_names(t.s, UINT64_MAX, &purged));
        assert_int_equal(purged, 1);
        test_store_end(&t);
}

static void versions_change_places(size_t size, unsigned mirror_copies)
{
        struct test_store t;
        struct store_held held;
        char older[OBJECT_KEY_MAX];
        test_store_begin(&t, 2);
        assert_ok(store_bucket_copies(t.s, BID, mirror_copies));
        struct name_row first = version(t.s, STR("a"), 'A', size, true);
        replace(t.s, REVISION_NONE, &first, 1);

        struct name_row put[] = { version(t.s, STR("a"), 'B', size, true),
                                  version(t.s, object_version_key(STR("a"), 'A', older), 'A', size, false) };
        assert_err(store_name_replace(t.s, BID, REVISION_NONE, put, 2), ERR_PRECONDITION);
        replace(t.s, obj_revision(&first.meta), put, 2);
        assert_births(t.s, "BA");

        /* A later epoch wins with a smaller stamp. */
        struct name_row undo[] = { version(t.s, STR("a"), 'A', size, false), { .key = put[1].key, .remove = true } };
        undo[0].meta.revision_epoch++;
        replace(t.s, obj_revision(&put[0].meta), undo, 2);
        test_store_restart(&t);
        assert_births(t.s, "A");
        store_held(t.s, BID, &held);
        assert_int_equal(held.objects, 0);

        struct name_row missing = version(t.s, STR("a"), 'C', size, false);
        assert_err(store_name_replace(t.s, BID, obj_revision(&undo[0].meta), &missing, 1), ERR_CONFLICT);
        test_store_end(&t);
}

static void test_versions_change_places_with_their_data(void **state)
{
        (void)state;
        for (unsigned copies = 1; copies <= 2; copies++) {
                versions_change_places(100, copies);
                versions_change_places(LARGE, copies);
        }
}

static void test_a_returning_disk_brings_no_deleted_version_back(void **state)
{
        struct test_store t;
        AUTO_ARENA struct arena a;
        struct obj_meta m;
        char older[OBJECT_KEY_MAX];
        uint64_t bid = BID;
        bool changed;
        (void)state;
        arena_init(&a, 0, 0);
        test_store_begin(&t, 2);
        assert_ok(store_set_replicated(t.s, &bid, 1));
        struct name_row before[] = { version(t.s, STR("a"), 'B', 100, true),
                                     version(t.s, object_version_key(STR("a"), 'A', older), 'A', 100, true) };
        replace(t.s, REVISION_NONE, before, 2);
        const char *path = store_mountpath_path(t.s, head_of(t.s, &a).mountpath);
        assert_ok(store_mountpath_disable(t.s, path, true, &changed));
        struct name_row after = version(t.s, STR("a"), 'C', 100, true); /* both versions were deleted meanwhile */
        replace(t.s, REVISION_NONE, &after, 1);

        assert_ok(store_mountpath_enable(t.s, path, &changed));
        for (int resilvered = 0; resilvered < 2; resilvered++) {
                assert_births(t.s, "C");
                assert_err(store_head(t.s, &(struct obj_key){ BID, before[1].key }, &a, &m), ERR_NOT_FOUND);
                assert_ok(store_resilver(t.s, NULL, NULL));
        }
        test_store_end(&t);
}

static void test_a_cached_name_changes_after_its_disk_returns(void **state)
{
        struct test_store t;
        AUTO_ARENA struct arena a;
        struct content *cached;
        uint64_t bid = BID;
        bool changed;
        (void)state;
        arena_init(&a, 0, 0);
        test_store_begin(&t, 2);
        assert_ok(store_set_replicated(t.s, &bid, 1));
        struct name_row row = version(t.s, STR("a"), 'A', 100, true);
        replace(t.s, REVISION_NONE, &row, 1);
        const struct obj_meta head = head_of(t.s, &a);
        const char *path = store_mountpath_path(t.s, head.mountpath);
        assert_ok(store_mountpath_disable(t.s, path, true, &changed));
        row = version(t.s, STR("a"), 'A', 100, true); /* the repair */
        replace(t.s, REVISION_NONE, &row, 1);
        for (int i = 0; i < 2; i++) {
                assert_ok(store_open_object(t.s, &(struct obj_key){ BID, STR("a") }, &cached));
                content_unref(cached);
        }

        assert_ok(store_mountpath_enable(t.s, path, &changed));
        row = version(t.s, STR("a"), 'B', 100, true);
        replace(t.s, obj_revision(&head), &row, 1);
        assert_births(t.s, "B");
        test_store_end(&t);
}

/* Stores "a" with two copies, and takes out the disk of one of them; 0 is its home. */
static struct name_row lose_mirror_copy(struct store *s, unsigned lost)
{
        struct obj_key key = test_key("a");
        struct mountpath *at[MIRROR_MAX];
        bool changed;
        assert_ok(store_bucket_copies(s, BID, 2));
        struct name_row first = version(s, STR("a"), 'A', LARGE, true);
        replace(s, REVISION_NONE, &first, 1);
        struct mp_set *set = store__set_enter(s);
        assert_int_equal(mirror__places(set, obj_key_digest(&key), 2, at), 2);
        store__set_leave(set);
        assert_ok(store_mountpath_disable(s, at[lost]->path, true, &changed));
        return first;
}

/* The object loses its home in the first round, and its copy in the second. */
static void test_a_repair_leaves_lost_mirror_copies_to_the_resilver(void **state)
{
        (void)state;
        for (unsigned lost = 0; lost < 2; lost++) {
                struct test_store t;
                struct obj_key key = test_key("a");
                AUTO_ARENA struct arena a;
                arena_init(&a, 1024, 0);
                test_store_begin(&t, 3);
                struct name_row first = lose_mirror_copy(t.s, lost);

                struct name_row owned = version(t.s, STR("a"), 'A', LARGE, false);
                owned.meta.backup = false;
                assert_ok(store_name_confirm(t.s, &key, obj_revision(&first.meta), 6));
                assert_int_equal(head_of(t.s, &a).epoch, 6);
                replace(t.s, obj_revision(&first.meta), &owned, 1);
                assert_int_equal(test_holders(t.s, "a"), 1);

                assert_ok(store_resilver(t.s, NULL, NULL));
                assert_int_equal(test_holders(t.s, "a"), 2);
                assert_false(head_of(t.s, &a).backup);
                assert_births(t.s, "A");
                test_store_end(&t);
        }
}

static void test_a_dropped_name_does_not_get_its_lost_mirror_copy_first(void **state)
{
        (void)state;
        for (unsigned lost = 0; lost < 2; lost++) {
                struct test_store t;
                struct name_change change = { .key = test_key("a") };
                test_store_begin(&t, 3);
                struct name_row first = lose_mirror_copy(t.s, lost);

                assert_ok(store_name_begin(t.s, &change));
                store_name_end(t.s, &change);
                assert_int_equal(test_holders(t.s, "a"), 1);
                assert_births(t.s, "A");

                struct name_row marker = { .key = STR("a"),
                                           .meta = { .moved = true,
                                                     .stamp = first.meta.stamp,
                                                     .revision_epoch =
                                                             first.meta.revision_epoch } };
                replace(t.s, obj_revision(&first.meta), &marker, 1);
                assert_ok(store_resilver(t.s, NULL, NULL));
                assert_int_equal(test_holders(t.s, "a"), 0);
                test_store_end(&t);
        }
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_a_change_makes_an_unconfirmed_revision),
                cmocka_unit_test(test_versions_change_places_with_their_data),
                cmocka_unit_test(test_a_returning_disk_brings_no_deleted_version_back),
                cmocka_unit_test(test_a_repair_leaves_lost_mirror_copies_to_the_resilver),
                cmocka_unit_test(test_a_dropped_name_does_not_get_its_lost_mirror_copy_first),
                cmocka_unit_test(test_a_cached_name_changes_after_its_disk_returns),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
