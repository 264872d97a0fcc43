/* Shards on a real store: their indexes follow the contents, and are kept; appends lose nothing. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/test_assert.h"
#include "flow/own/owner.h"
#include "flow/shard/shard.h"
#include "flow/shard/spool.h"
#include "os/thread.h"

struct fixture {
        char dir[64];
        struct node node;
        const struct snapshot *snap;
        const struct bucket *bucket;
        struct arena arena;
};

static int setup(void **state)
{
        struct fixture *f = calloc(1, sizeof(*f));
        struct cluster_opts co = { .state_dir = f->dir };
        struct bck bck = { .provider = PROVIDER_AIS, .name = "b" };
        const char *paths[] = { f->dir };
        uint64_t bid;
        snprintf(f->dir, sizeof(f->dir), "/tmp/orlop-shard-XXXXXX");
        assert_non_null(mkdtemp(f->dir));
        for (unsigned i = 0; i < CLUSTER_NETS; i++)
                co.addr[i] = (struct cluster_addr){ "127.0.0.1", "8080", "http://127.0.0.1:8080" };
        assert_ok(cluster_open(&co, &f->node.cluster));
        assert_ok(cluster_bucket_create(f->node.cluster, &bck, NULL, &bid));
        f->snap = cluster_pin(f->node.cluster);
        struct store_options so = { .paths = paths, .npaths = 1, .cluster_uuid = f->snap->uuid, .target_id = f->snap->target->id, .node = 1 };
        assert_ok(store_open(&so, &f->node.store));
        assert_ok(flow_start(&f->node));
        f->bucket = snapshot_bucket(f->snap, &bck);
        arena_init(&f->arena, 0, 0);
        *state = f;
        return 0;
}

static int teardown(void **state)
{
        struct fixture *f = *state;
        flow_stop(&f->node);
        cluster_unpin(f->snap);
        store_close(f->node.store);
        cluster_close(f->node.cluster);
        arena_fini(&f->arena);
        assert_ok(file_remove_tree(AT_FDCWD, f->dir));
        free(f);
        return 0;
}

static struct err *add(struct fixture *f, struct str shard, enum flow_shard_mode mode, const char *name)
{
        struct flow_shard_write *w;
        struct obj_meta m;
        TRY(flow_shard_write_begin(&f->node, f->bucket, shard, archive_format_of_name(shard), mode, &w));
        assert_ok(archive_writer_member(flow_shard_writer(w), str_of(name), strlen(name), 0, 0));
        assert_ok(archive_writer_write(flow_shard_writer(w), name, strlen(name)));
        return flow_shard_write_commit(w, &f->arena, &m);
}

static uint32_t members(struct fixture *f, struct str shard)
{
        AUTO_SHARD struct flow_shard *s = NULL;
        assert_ok(flow_shard_open(&f->node, f->bucket, shard, STR_NONE, &f->arena, &s));
        return archive_index_count(s->index);
}

static enum flow_index_state kept(struct fixture *f, struct str shard)
{
        enum flow_index_state state;
        struct obj_meta m;
        uint32_t n;
        assert_ok(flow_head(&f->node, f->bucket, shard, &f->arena, &m));
        assert_ok(flow_shard_kept(&f->node, f->bucket, shard, &m, &state, &n));
        return state;
}

static void test_index_follows(void **state)
{
        struct fixture *f = *state;
        uint64_t removed;
        assert_err(add(f, STR("s.tar"), FLOW_SHARD_APPEND, "a"), ERR_NOT_FOUND);
        assert_ok(add(f, STR("s.tar"), FLOW_SHARD_APPEND_OR_CREATE, "a"));
        assert_int_equal(kept(f, STR("s.tar")), FLOW_INDEX_NONE);
        assert_int_equal(members(f, STR("s.tar")), 1);
        assert_int_equal(kept(f, STR("s.tar")), FLOW_INDEX_GOOD);
        assert_ok(add(f, STR("s.tar"), FLOW_SHARD_APPEND, "b"));
        assert_int_equal(kept(f, STR("s.tar")), FLOW_INDEX_STALE);
        assert_int_equal(members(f, STR("s.tar")), 2);
        flow_stop(&f->node); /* what was in memory is forgotten */
        assert_ok(flow_start(&f->node));
        assert_int_equal(kept(f, STR("s.tar")), FLOW_INDEX_GOOD);
        assert_int_equal(members(f, STR("s.tar")), 2);
        assert_ok(flow_shard_sweep(&f->node, NULL, NULL, &removed));
        assert_int_equal(removed, 0);
        assert_ok(add(f, STR("s.tar"), FLOW_SHARD_CREATE, "c"));
        assert_ok(flow_shard_sweep(&f->node, NULL, NULL, &removed));
        assert_int_equal(removed, 1);
        assert_int_equal(members(f, STR("s.tar")), 1);
        assert_ok(flow_delete(&f->node, f->bucket, STR("s.tar")));
        assert_ok(flow_shard_sweep(&f->node, NULL, NULL, &removed));
        assert_int_equal(removed, 0); /* it went with the object */
}

struct appender {
        struct fixture *f;
        unsigned number;
};

static void append_some(void *arg)
{
        const struct appender *a = arg;
        for (unsigned i = 0; i < 10; i++) {
                char name[16];
                struct err *e;
                snprintf(name, sizeof(name), "%u-%u", a->number, i);
                do
                        e = add(a->f, STR("all.zip"), FLOW_SHARD_APPEND_OR_CREATE, name);
                while (err_code(e) == ERR_PRECONDITION && (err_free(e), true));
                ASSERT(e == NULL);
        }
}

static void test_appends_take_turns(void **state)
{
        struct fixture *f = *state;
        struct appender a[4];
        struct thread *threads[4];
        for (unsigned i = 0; i < 4; i++) {
                a[i] = (struct appender){ f, i };
                assert_ok(thread_start(&threads[i], "append", THREAD_WORKER, append_some, &a[i]));
        }
        for (unsigned i = 0; i < 4; i++)
                thread_join(threads[i]);
        assert_int_equal(members(f, STR("all.zip")), 40);
}

static void test_no_archive(void **state)
{
        struct fixture *f = *state;
        struct flow_put_options o = { .size = 600 };
        struct flow_shard *s;
        struct flow_put *p;
        struct obj_meta m;
        char text[600];
        bool noop;
        memset(text, 'x', sizeof(text));
        assert_ok(flow_put_begin(&f->node, f->bucket, STR("bad.tar"), &o, &p));
        assert_ok(flow_put_write(p, text, sizeof(text)));
        assert_ok(flow_put_commit(p, &f->arena, &m, &noop));
        for (int i = 0; i < 2; i++) /* the second answer is remembered */
                assert_err(flow_shard_open(&f->node, f->bucket, STR("bad.tar"), STR_NONE, &f->arena, &s), ERR_INVALID);
        assert_err(flow_shard_open(&f->node, f->bucket, STR("bad.tar"), STR("rar"), &f->arena, &s), ERR_INVALID);
        assert_err(add(f, STR("bad.tar"), FLOW_SHARD_APPEND, "a"), ERR_INVALID);
        assert_err(flow_shard_open(&f->node, f->bucket, STR("none.tar"), STR_NONE, &f->arena, &s), ERR_NOT_FOUND);
}

static void test_spool(void **state)
{
        struct fixture *f = *state;
        static char data[1000000], back[1000];
        uint64_t removed, size;
        for (size_t n = 100; n <= sizeof(data); n *= 100) {
                struct flow_spool *s;
                memset(data, (int)(n % 255), sizeof(data));
                assert_ok(flow_spool_new(&f->node, -1, &s));
                assert_ok(flow_spool_write(s, data, n));
                assert_ok(flow_spool_done(s, &size));
                assert_int_equal(size, n);
                assert_ok(flow_shard_sweep(&f->node, NULL, NULL, &removed)); /* leaves it alone */
                assert_ok(flow_spool_read(s, n / 2, back, 5));
                assert_memory_equal(back, data, 5);
                flow_spool_free(s);
        }
}

static void test_append_once(void **state)
{
        struct fixture *f = *state;
        const struct str shard = STR("once.tar"), tokens[] = { STR("first-job"), STR("other-job") };
        struct flow_shard_write *w;
        struct obj_meta m;
        for (size_t i = 0; i < ARRAY_LEN(tokens); i++) {
                assert_ok(flow_shard_append_once(&f->node, f->bucket, shard, ARCHIVE_TAR, tokens[i], &w));
                assert_ok(archive_writer_member(flow_shard_writer(w), tokens[i], 0, 0, 0));
                assert_ok(flow_shard_write_commit(w, &f->arena, &m));
        }
        assert_ok(add(f, shard, FLOW_SHARD_APPEND, "a client's"));
        for (size_t i = 0; i < ARRAY_LEN(tokens); i++)
                assert_err(flow_shard_append_once(&f->node, f->bucket, shard, ARCHIVE_TAR, tokens[i], &w), ERR_EXISTS);
        assert_int_equal(members(f, shard), 3);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup_teardown(test_index_follows, setup, teardown),
                cmocka_unit_test_setup_teardown(test_appends_take_turns, setup, teardown),
                cmocka_unit_test_setup_teardown(test_append_once, setup, teardown),
                cmocka_unit_test_setup_teardown(test_no_archive, setup, teardown),
                cmocka_unit_test_setup_teardown(test_spool, setup, teardown),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
