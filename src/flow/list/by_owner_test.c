/* One real store, in which the parts of a job on all other targets list their own names. The test counts the records
 * that are read for that. */
#include <unistd.h>

#include "cluster/test_util.h"
#include "flow/list/by_owner.h"
#include "flow/work.h"
#include "os/clock.h"
#include "store/names.h"

enum { TARGETS_MAX = 200, NAMES = 3 * OWNER_RUN_RECORDS, PAGE_ROWS = 64 };

static struct {
        char dir[64];
        struct node node;
        struct flow_work work;
        struct snapshot snap;
        struct bucket bucket;
        uint64_t digests[TARGETS_MAX];
        unsigned reads, listed[NAMES + 1];
} w;

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */
#define MOCK(type, name, parameters)                                                               \
        __typeof__(name) __wrap_##name, __real_##name;                                             \
        type __wrap_##name parameters

MOCK(const struct snapshot *, cluster_pin, (struct cluster * c))
{
        (void)c;
        return &w.snap;
}

MOCK(const struct snapshot *, snapshot_ref, (const struct snapshot *s))
{
        return s;
}

MOCK(void, cluster_unpin, (const struct snapshot *s))
{
        (void)s;
}

MOCK(bool, cluster_has_lease, (struct cluster * c, int64_t now))
{
        (void)c, (void)now;
        return true;
}

MOCK(const struct bucket *, snapshot_bucket_by_id, (const struct snapshot *s, uint64_t bid))
{
        (void)s, (void)bid;
        return &w.bucket;
}

MOCK(bool, store_scan_next, (struct scan * sc, bool full, struct str *name, struct obj_meta *m))
{
        w.reads++;
        return __real_store_scan_next(sc, full, name, m);
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

/* Every seventh name has an older version, and every fifth is deleted. */
static void store_name(unsigned i)
{
        char name[16], key[OBJECT_KEY_MAX];
        snprintf(name, sizeof(name), "%06u", i);
        struct name_row rows[2] = {
                { .key = str_of(name),
                  .meta = { .stamp = { 2, 1 }, .born = 2, .tombstone = i % 5 == 0 } },
                { .key = object_version_key(str_of(name), 1, key),
                  .meta = { .stamp = { 1, 1 }, .born = 1 } },
        };
        assert_ok(store_name_replace(w.node.store, w.bucket.bid, REVISION_NONE, rows,
                                     i % 7 == 0 ? 2 : 1));
}

static int start(void **state)
{
        (void)state;
        snprintf(w.dir, sizeof(w.dir), "%s/orlop-owners-XXXXXX",
                 access("/dev/shm", W_OK) == 0 ? "/dev/shm" : "/tmp");
        assert_non_null(mkdtemp(w.dir));
        const struct store_options o = { .paths = (const char *[]){ w.dir },
                                         .npaths = 1,
                                         .node = 1,
                                         .small_max = 64,
                                         .cache_bytes = 1 << 20 };
        assert_ok(store_open(&o, &w.node.store));
        w.node.work = &w.work;
        w.bucket = (struct bucket){ .bck = test_bck("data"),
                                    .origin = test_bck("data"),
                                    .bid = (UINT64_C(1) << 63) + 1 };
        for (unsigned i = 0; i < TARGETS_MAX; i++)
                w.digests[i] = hash_mix(i + 1);
        for (unsigned i = 0; i < NAMES; i++)
                store_name(i);
        return 0;
}

static int stop(void **state)
{
        (void)state;
        flow__owner_runs_free(w.work.owner_runs);
        store_close(w.node.store);
        assert_ok(file_remove_tree(AT_FDCWD, w.dir));
        return 0;
}

static void begin_epoch(unsigned targets)
{
        w.snap.placement = (struct placement){ .epoch = w.snap.placement.epoch + 1,
                                               .n = targets,
                                               .digests = w.digests };
}

static void allow_memory(size_t bytes)
{
        flow__owner_runs_free(w.work.owner_runs);
        assert_ok(flow__owner_runs_new(bytes, &w.work.owner_runs));
}

/* Reads a page as srv.c does, and moves `from` behind it. Returns whether there is another. */
static bool read_page(const struct list_part *part, struct buf *from)
{
        char behind[LIST_FROM_MAX];
        struct list_source *s;
        assert_ok(flow__list_local_open(&w.node, part, buf_str(from), &s));
        assert_ok(s->ops->next(s));
        for (unsigned rows = 0; s->row != NULL && rows < PAGE_ROWS; rows++) {
                struct str key = s->row->name;
                uint64_t digest = snapshot_digest(&w.bucket, key), i;
                assert_true(str_u64(object_name_of(key), &i) && str_cmp(key, buf_str(from)) >= 0);
                if (w.digests[placement_owner(&w.snap.placement, digest)] == part->owner)
                        w.listed[i]++;
                else
                        assert_true(s->row->kind == LIST_TOMBSTONE && s->row->meta.stamp.hlc == 1);
                buf_clear(from);
                buf_add(from, behind, flow__list_behind(key, false, behind));
                if (s->ends_page)
                        break;
                assert_ok(s->ops->next(s));
        }
        bool more = s->row != NULL;
        flow__list_local_close(s);
        return more;
}

/* All owners list their names, a page each in turn. Returns the records that were read. */
static unsigned run_job(bool versions, unsigned names)
{
        struct buf from[TARGETS_MAX] = { BUF_INIT };
        bool ended[TARGETS_MAX] = { false };
        struct list_part part = { .bid = w.bucket.bid,
                                  .epoch = w.snap.placement.epoch,
                                  .all = true,
                                  .versions = versions,
                                  .since_ns = clock_mono_ns() };
        w.reads = 0;
        memset(w.listed, 0, sizeof(w.listed));
        for (unsigned left = w.snap.placement.n, t = 0; left > 0;
             t = (t + 1) % w.snap.placement.n) {
                part.owner = w.digests[t];
                if (ended[t] || read_page(&part, &from[t]))
                        continue;
                buf_fini(&from[t]);
                ended[t] = true;
                left--;
        }
        for (unsigned i = 0; i < names; i++)
                assert_int_equal(w.listed[i], 1 + (unsigned)(versions && i % 7 == 0));
        return w.reads;
}

static void test_a_job_reads_each_record_a_few_times_at_any_size(void **state)
{
        (void)state;
        allow_memory((size_t)16 << 20);
        for (unsigned targets = 8; targets <= TARGETS_MAX; targets *= 5) {
                begin_epoch(targets);
                for (unsigned versions = 0; versions < 2; versions++) {
                        unsigned reads = run_job(versions, NAMES);
                        printf("%u targets: %.2f records read for each name\n", targets,
                               (double)reads / (double)NAMES);
                        assert_true(reads < 5 * NAMES);
                }
        }
}

static void test_nothing_is_missed_without_memory(void **state)
{
        (void)state;
        allow_memory(0);
        begin_epoch(3);
        (void)run_job(true, NAMES);
}

static void test_a_later_job_finds_a_new_name(void **state)
{
        (void)state;
        allow_memory((size_t)16 << 20);
        begin_epoch(TARGETS_MAX);
        (void)run_job(false, NAMES);
        store_name(NAMES);
        (void)run_job(false, NAMES + 1);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_a_job_reads_each_record_a_few_times_at_any_size),
                cmocka_unit_test(test_nothing_is_missed_without_memory),
                cmocka_unit_test(test_a_later_job_finds_a_new_name),
        };
        return cmocka_run_group_tests(tests, start, stop);
}
