/* No change is half done for want of memory: whichever allocation fails while it is decided, it says so, and nothing of it is written. */
#ifndef ORLOP_STORE_MEM /* which ends the process when it gets no memory */
#include "store/commit/commit.h"
#include "store/commit/test_commit.h"
#include "store/disks/background.h"
#include "store/engine.h"

#include "base/test_alloc.h"

/* Decides one change with each allocation failing in turn, then with none. */
static void try_all(struct committer *c, const struct commit_op *change)
{
        unsigned refused = 0;
        bool failed = true;
        for (unsigned n = 1; failed; n++) {
                struct commit_op op = *change;
                assert_ok(decide_begin(c, 1));
                test_alloc_fail(n);
                decide(c, &op);
                failed = test_alloc_end();
                if (op.err) {
                        assert_true(failed);
                        assert_err(op.err, ERR_NO_MEMORY);
                        assert_false(op.happened);
                        assert_int_equal(records_batch_count(c->batch), 0);
                        refused++;
                } else if (!c->spoiled) /* else the batch is not written: commit.c */
                        assert_true(op.happened);
                decide_end(c);
                records_batch_clear(c->batch);
                arena_reset(&c->arena);
        }
        assert_true(refused > 0);
}

/* A write as the commit thread of this mountpath gets it; when it was made. */
static uint64_t write_at(struct mountpath *mp, struct mp_set *set, struct obj_key key, const struct put_attrs *a)
{
        struct commit_op op = { .kind = COMMIT_PUT, .key = key, .attrs = a, .size = 3, .where = RECORD_SMALL, .small = STR("old"), .set = set };
        assert_ok(store__commit(mp, &op));
        return op.result.stamp.hlc;
}

static void test_no_memory(void **state)
{
        (void)state;
        struct test_store t;
        struct committer *c;
        struct obj_key k = test_key("k"), v = test_key("v"), gone = test_key("gone"), to = test_key("to");
        const struct put_attrs on = { .keep = VERSIONS_ON }, pairs = { .custom = { "\001k\001v", 4 }, .custom_mode = CUSTOM_MERGE };
        const struct put_attrs null = { .keep = VERSIONS_SUSPENDED };
        test_store_begin(&t, 2);
        background_stop(t.s->background); /* its allocations would be counted */
        struct mountpath *mp = t.s->mp[0];
        struct mp_set *left = store__set_enter(t.s);
        struct mp_set mixed = { .mp = { mp, t.s->mp[1] }, .n = 2, .nall = 2, .mixed = true }, *set = &mixed;
        place_at(t.s->mp[1], &k, 1000, 7); /* an older copy */
        write_at(mp, set, k, &pairs);
        write_at(mp, set, v, &on);
        const uint64_t current = write_at(mp, set, v, &on);
        const struct record tombstone = { .stamp = { 1000, 3 }, .tombstone = true }, newer = { .stamp = { UINT64_MAX / 2, 3 }, .tombstone = true };
        struct commit_op bury = { .kind = COMMIT_TOMBSTONE, .key = gone, .record = &tombstone };
        assert_ok(store__commit(mp, &bury));
        const struct put_attrs late = { .given = true, .stamp = { 1500, 3 } }, late_with_id = { .given = true, .has_id = true, .stamp = { 1500, 3 } };
        const struct obj_cond buried = { .kind = COND_STAMP, .stamp = { 1000, 3 } }, here = { .kind = COND_PRESENT };
        const struct commit_op changes[] = {
                BATCH_PUT(k, "new", pairs),
                BATCH_PUT(v, "new", on),
                BATCH_PUT(v, "new", null),
                BATCH_PUT(v, "late", late), /* an older version, the one called "null" */
                BATCH_PUT(v, "late", late_with_id),
                { .kind = COMMIT_CUSTOM, .key = k, .attrs = &pairs, .set = set },
                { .kind = COMMIT_RENAME, .key = k, .to = to, .set = set },
                { .kind = COMMIT_DELETE, .key = k, .set = set },
                { .kind = COMMIT_DROP, .key = v, .set = set, .version = current },
                { .kind = COMMIT_ATIME, .key = k, .cond = &here, .atime_ns = 1 },
                { .kind = COMMIT_TOMBSTONE, .key = k, .record = &newer, .set = set },
                { .kind = COMMIT_CONFIRM, .key = gone, .cond = &buried, .epoch = 9 },
                { .kind = COMMIT_PURGE, .key = gone, .cond = &buried },
        };
        assert_ok(committer_start(mp, &c));
        for (unsigned i = 0; i < ARRAY_LEN(changes); i++)
                try_all(c, &changes[i]);
        committer_stop(c);
        store__set_leave(left);
        test_store_end(&t);
}

int main(void)
{
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_no_memory) };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
#else
int main(void)
{
        return 0;
}
#endif
