/* flow/sim/test_writes.h: written-out schedules with uploads, appends, renames and long histories. It follows test_schedules.h. */
#ifndef ORLOP_FLOW_SIM_TEST_WRITES_H
#define ORLOP_FLOW_SIM_TEST_WRITES_H

static void test_upload_outlives_its_owner(void **state)
{
        (void)state;
        for (unsigned i = 0; i < 4; i++) {
                start(4, 2, i & 2, true);
                world_add_uploads();
                must_write(PUT_FILE);
                histories->pending.append = i & 1;
                must_write(UPLOAD);
                down(A);
                while (histories->pending.parts > 0)
                        must_write(UPLOAD);
                require(histories->told == 2, "an upload has not become one version");
                end();
        }
}

/* Only a write or a delete makes the flush fail. */
static void test_object_changes_during_an_append(void **state)
{
        enum { WRITTEN, DELETED, TAGGED, CONVERTED, REPAIRED, CHANGES };
        (void)state;
        for (unsigned change = 0; change < CHANGES; change++) {
                unsigned outdated = sim.outdated;
                start(4, 2, 0, false);
                world_add_uploads();
                must_write(PUT_SLICED);
                histories->pending.append = true;
                must_write(UPLOAD);
                if (change == TAGGED) {
                        assert_ok(flow_set_custom(&A->node, &w.bucket, histories->name,
                                                  STR("\003tag\001x"), false));
                } else if (change == CONVERTED) {
                        w.bucket.props.data_slices = 2;
                        world_inform_all();
                        assert_ok(flow__layout_convert(&A->node, &A->view->pub, &w.bucket,
                                                       histories->name));
                } else if (change == REPAIRED) {
                        lose_disk(A);
                        require(rebalance_all(), "the repair does not end");
                } else {
                        must_write(change == WRITTEN ? PUT_FILE : DELETE);
                }
                while (histories->pending.parts > 0)
                        must_write(UPLOAD);
                require(sim.outdated - outdated == (change <= DELETED),
                        "a flush has the wrong result");
                end();
        }
}

/* The holders are joining the parts. */
static bool enable_versioning(const struct transit *t)
{
        (void)t;
        str_copy(w.bucket.props.versions, sizeof(w.bucket.props.versions), STR("enabled"));
        world_inform_all();
        return false;
}

static void test_versioning_begins_during_a_completion(void **state)
{
        AUTO_ARENA struct arena a;
        (void)state;
        arena_init(&a, 4096, 0);
        start(3, 2, 0, false);
        world_add_uploads();
        must_write(PUT_FILE);
        sim.write_kind = PUT_FILE;
        for (int i = 0; i < 2; i++)
                assert_ok(upload_part(&A->node, &w.bucket, histories->name, &histories->pending));
        w.intercept = enable_versioning;
        must_write(UPLOAD);
        require(rows_at(A, histories, &a).n == 2,
                "a completion has replaced a version in a versioned bucket");
        end();
}

static void convert_first_name(void)
{
        w.bucket.props.data_slices = 2;
        world_inform_all();
        assert_ok(flow__layout_convert(&A->node, &A->view->pub, &w.bucket, histories->name));
        require(histories->n == 3, "the version was not converted");
}

/* The first lock is the rename's own, which it takes before it reads the object. */
static void convert_before_next_lock(void)
{
        sim.before_lock = convert_first_name;
}

static void test_conversion_during_a_rename(void **state)
{
        (void)state;
        start(3, 2, 0, false);
        must_write(PUT_SLICED);
        sim.before_lock = convert_before_next_lock;
        must_write(RENAME);
        end();
}

static void test_name_reaches_its_limit(void **state)
{
        (void)state;
        start(3, 2, 0, true);
        A->node.work->name_bytes_max = 700;
        for (int i = 0; i < 5; i++)
                must_write(PUT_SMALL);
        assert_err(put(&A->node, &w.bucket, histories->name, PUT_SMALL), ERR_TOO_LARGE);
        must_write(DROP_VERSION);
        must_write(PUT_SMALL);
        end();
}

static void test_repair_of_many_sliced_versions(void **state)
{
        (void)state;
        start(3, 2, 2, true);
        for (unsigned i = 0; i <= LARGE_ROWS; i++)
                must_write(PUT_SLICED);
        lose_disk(C);
        sim.scans = 0;
        require(rebalance_all() && count_slices(C) > LARGE_ROWS, "the slices were not rebuilt");
        require(sim.scans < 10, "a repair reads all versions again for each slice");
        end();
}

#endif
