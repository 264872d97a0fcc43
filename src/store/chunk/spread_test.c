/* Objects whose chunks are on several disks. The cases follow the rules in docs/design/large-objects.md, and
 * tests/cluster/large-mutations removes each rule to show that its case notices. */
#include "store/cache.h"
#include "store/chunk/disks.h"
#include "store/chunk/plan.h"
#include "store/fsck/fsck.h"
#include "store/names.h"
#include "store/slices.h"
#include "store/test_child.h"
#include "store/test_store.h"

#include <glob.h>
#include <sys/wait.h>

enum { CHUNK = 40000, CHUNKS = 12, SIZE = CHUNK * CHUNKS, DISKS = 4, EACH = CHUNKS / DISKS };

static struct test_store t;
static struct chunk_policy policy;
static bool has_peer;
static _Atomic uint64_t fetched;
static const struct obj_key key = { 1, { "o", 1 } };
static char bytes[SIZE + 1];
static const struct str data = { bytes, SIZE }, other_data = { bytes + 1, SIZE };

static struct chunk_policy policy_of(void *arg, const struct obj_key *k, int64_t size)
{
        (void)arg, (void)k, (void)size;
        return policy;
}

static struct err *fetch(void *arg, const struct obj_key *k, const struct obj_meta *m,
                         uint64_t offset, void *p, size_t n)
{
        (void)arg, (void)k, (void)m;
        if (!has_peer)
                return err_static(ERR_UNAVAILABLE);
        memcpy(p, data.p + offset, n);
        fetched += n;
        return NULL;
}

static void connect_hooks(void)
{
        policy = (struct chunk_policy){ .limit = 2 * (uint64_t)CHUNK,
                                        .chunk_size = CHUNK,
                                        .may_spread = true };
        has_peer = false;
        fetched = 0;
        store_set_chunk_hooks(t.s, (struct chunk_hooks){ policy_of, fetch, NULL });
}

static int begin(void **state)
{
        (void)state;
        test_store_begin(&t, DISKS);
        connect_hooks();
        return 0;
}

static int end(void **state)
{
        (void)state;
        test_store_end(&t);
        return 0;
}

static glob_t list_files(unsigned disk)
{
        char pattern[256];
        glob_t found = { 0 };
        snprintf(pattern, sizeof(pattern), "%s/orlop/content/*/????????????????????????????????",
                 t.path[disk]);
        (void)glob(pattern, 0, NULL, &found);
        return found;
}

static size_t files_on(unsigned disk)
{
        glob_t found = list_files(disk);
        size_t n = found.gl_pathc;
        globfree(&found);
        return n;
}

static size_t files(void)
{
        return files_on(0) + files_on(1) + files_on(2) + files_on(3);
}

static void await_files(size_t n)
{
        int64_t deadline = clock_mono_ns() + (getenv("ORLOP_TEST_MUTATED") ? 10 : 120) * NS_PER_SEC;
        while (files() != n && clock_mono_ns() < deadline)
                clock_sleep_ns(100 * NS_PER_MS);
        assert_int_equal(files(), n);
}

static unsigned home_of(const struct obj_key *k)
{
        return store__set_choose(atomic_load(&t.s->set), obj_key_digest(k))->index;
}

static unsigned guest_disk(void)
{
        return (home_of(&key) + 1) % DISKS;
}

/* A name whose record belongs on another disk than that of "o". */
static struct obj_key far_key(void)
{
        static char name[16];
        for (unsigned i = 0;; i++) {
                snprintf(name, sizeof(name), "far%u", i);
                struct obj_key k = test_key(name);
                if (home_of(&k) != home_of(&key))
                        return k;
        }
}

static void clean(void)
{
        uint64_t n, size;
        assert_ok(store_cleanup(t.s, 0, &n, &size));
}

static void take_away(unsigned disk)
{
        bool changed;
        assert_ok(store_mountpath_disable(t.s, t.path[disk], true, &changed));
}

static void detach(unsigned disk)
{
        bool changed;
        assert_ok(store_mountpath_detach(t.s, t.path[disk], false, &changed));
}

static struct put *write_all(int64_t size_hint)
{
        static char back[SIZE];
        struct put *p;
        assert_ok(store_put_begin(t.s, &key, size_hint, SPACE_FOR_CLIENT, &p));
        for (size_t at = 0; at < SIZE; at += 7001)
                assert_ok(store_put_write(p, data.p + at, MIN((size_t)7001, SIZE - at)));
        assert_ok(store_put_read(p, 5, back, SIZE - 5));
        assert_memory_equal(back, data.p + 5, SIZE - 5);
        return p;
}

static void commit(struct put *p)
{
        struct put_result r;
        assert_ok(store_put_commit(p, &(struct put_attrs){ .fast = false }, &r));
}

static void test_even_and_deleted(void **state)
{
        (void)state;
        commit(write_all(SIZE));
        for (unsigned i = 0; i < DISKS; i++)
                assert_int_equal(files_on(i), EACH);
        assert_content(t.s, "o", data);
        commit(write_all(-1));
        await_files(CHUNKS - 1); /* the first chunk reaches to the limit */
        assert_content(t.s, "o", data);
        store_put_abort(write_all(SIZE));
        assert_ok(store_bucket_drop(t.s, key.bid));
        await_files(0);
}

static void test_lists_stay_short(void **state)
{
        (void)state;
        const int64_t huge = INT64_C(15) << 40;
        for (unsigned i = 0; i < 4; i++) {
                struct chunk_policy p = {
                        .limit = i & 1, .chunk_size = 1024, .may_spread = true, .replicated = true
                };
                struct chunk_plan plan = chunk_plan_of(t.s->mp[0], p, i & 2 ? huge : -1);
                unsigned n = 0;
                for (uint64_t at = 0; at < (uint64_t)huge; n++)
                        at += chunk_plan_next(&plan, n, at);
                assert_in_range(n, 1000, STORE_CHUNKS_MAX);
        }
}

/* ---- rule 1: a failed sync of a chunk or of its name refuses the write ---- */

static _Atomic int chunk_syncs_left; /* the one that reaches 0 fails */
static _Atomic ino_t failing_directory;
// NOLINTBEGIN(bugprone-reserved-identifier)
struct err *__real_file_datasync(int fd);
struct err *__wrap_file_datasync(int fd);
struct err *__real_file_sync(int fd);
struct err *__wrap_file_sync(int fd);

struct err *__wrap_file_datasync(int fd)
{
        struct stat st;
        bool is_chunk = fstat(fd, &st) == 0 && st.st_size > CHUNK && st.st_size < CHUNK + 500;
        return is_chunk && --chunk_syncs_left == 0 ? err_static(ERR_TIMEOUT)
                                                   : __real_file_datasync(fd);
}

struct err *__wrap_file_sync(int fd)
{
        struct stat st;
        return fstat(fd, &st) == 0 && st.st_ino == failing_directory ? err_static(ERR_TIMEOUT)
                                                                     : __real_file_sync(fd);
}
// NOLINTEND(bugprone-reserved-identifier)

static void test_synced_before_the_record(void **state)
{
        (void)state;
        const struct obj_key far = far_key();
        char path[256];
        struct stat st;
        assert_ok(test_put(t.s, "o", data));
        for (int i = 1; i <= CHUNKS; i++) {
                chunk_syncs_left = i;
                assert_err(test_put(t.s, "o", other_data), ERR_TIMEOUT);
        }
        unsigned third = guest_disk() != home_of(&far) ? guest_disk() : (guest_disk() + 1) % DISKS;
        snprintf(path, sizeof(path), "%s/orlop/content", t.path[third]);
        assert_int_equal(stat(path, &st), 0);
        failing_directory = st.st_ino;
        assert_err(test_put(t.s, "o", other_data), ERR_TIMEOUT);
        assert_err(store_rename(t.s, &key, &far, false), ERR_TIMEOUT);
        failing_directory = 0;
        assert_content(t.s, "o", data);
        assert_int_equal(files(), CHUNKS);
}

/* ---- rule 2 ---- */

static void test_held_chunks_stay(void **state)
{
        (void)state;
        static char back[SIZE];
        struct content *c;
        struct put *p = write_all(SIZE);
        clean();
        commit(p);
        clean();
        assert_ok(store_open_object(t.s, &key, &c));
        assert_ok(store_delete(t.s, &key, NULL, false));
        while (!content_in_flight(
                c->mp->contents, c->slots[CHUNKS - DISKS].id)) /* the delete waits for the reader */
                clock_sleep_ns(NS_PER_MS);
        clean();
        struct err *e = content_read(c, 0, back, SIZE);
        content_unref(c);
        assert_ok(e);
        assert_memory_equal(back, data.p, SIZE);
        await_files(0);
}

/* ---- rule 4 ---- */

static void test_missing_chunks_are_damage(void **state)
{
        (void)state;
        AUTO_BUF struct buf b = BUF_INIT;
        uint64_t lacking;
        assert_ok(test_put(t.s, "o", data));
        assert_content(t.s, "o", data);
        assert_false(store_lacks_chunks(t.s, &key));
        take_away(guest_disk());
        assert_err(test_get(t.s, "o", &b), ERR_CORRUPT);
        assert_err(store_check(t.s, &key), ERR_CORRUPT);
        assert_ok(store_count_lacking(t.s, key.bid, &lacking));
        assert_int_equal(lacking, 1);
        assert_err(store_repair_chunks(t.s, &key, false), ERR_CORRUPT);
        has_peer = true;
        assert_ok(store_repair_chunks(t.s, &key, false));
        assert_int_equal(fetched, EACH * CHUNK);
        has_peer = false;
        assert_false(store_lacks_chunks(t.s, &key));
        await_files(CHUNKS + EACH);
        assert_content(t.s, "o", data);
}

/* Other nodes drop the version that a write replaces, so a reader's missing chunks are no loss then. */
static void test_replaced_while_it_lacks_chunks(void **state)
{
        (void)state;
        static char back[SIZE];
        struct content *c;
        assert_ok(store_set_replicated(t.s, &key.bid, 1));
        assert_ok(test_put(t.s, "o", data));
        take_away(guest_disk());
        assert_ok(store_open_object(t.s, &key, &c));
        assert_err(content_read(c, 0, back, SIZE), ERR_CORRUPT);
        assert_ok(test_put(t.s, "o", other_data));
        assert_err(content_read(c, 0, back, SIZE), ERR_UNAVAILABLE);
        assert_err(content_verify(c, 0, SIZE), ERR_UNAVAILABLE);
        content_unref(c);
}

static void test_corrupt_chunk(void **state)
{
        (void)state;
        assert_ok(test_put(t.s, "o", data));
        glob_t found = list_files(guest_disk());
        AUTO_FD int fd = open(found.gl_pathv[0], O_WRONLY | O_CLOEXEC);
        globfree(&found);
        assert_ok(file_pwrite_full(fd, "damage", 6, 100));
        assert_err(store_check(t.s, &key), ERR_CORRUPT);
        has_peer = true;
        assert_ok(store_repair_chunks(t.s, &key, true));
        assert_int_equal(fetched, CHUNK);
        assert_ok(store_check(t.s, &key));
}

/* ---- rule 5 ---- */

static void test_detach_moves_guests(void **state)
{
        (void)state;
        assert_ok(test_put(t.s, "o", data));
        detach(guest_disk());
        assert_content(t.s, "o", data);
        detach(home_of(&key));
        clean();
        assert_content(t.s, "o", data);
}

static void test_detach_during_a_write(void **state)
{
        (void)state;
        for (unsigned i = 0; i < 2; i++) {
                struct put *p = write_all(SIZE);
                detach(i == 0 ? guest_disk() : home_of(&key));
                commit(p);
                assert_content(t.s, "o", data);
        }
}

static void test_links(void **state)
{
        (void)state;
        const struct obj_key far = far_key();
        struct content *c;
        struct put *p;
        assert_ok(test_put(t.s, "o", data));
        chunk_syncs_left = 1; /* no chunk is written again */
        assert_ok(store_rename(t.s, &key, &far, false));
        assert_ok(store_open_object(t.s, &far, &c));
        assert_int_equal(content_meta(c)->chunks, CHUNKS);
        assert_ok(store_put_link(t.s, &key, c, &p));
        content_unref(c);
        commit(p);
        chunk_syncs_left = 0;
        assert_ok(store_delete(t.s, &far, NULL, false));
        await_files(CHUNKS);
        clean();
        assert_content(t.s, "o", data);
}

static void test_mirror_gathers(void **state)
{
        (void)state;
        assert_ok(test_put(t.s, "o", data));
        struct put *p = write_all(SIZE);
        assert_ok(store_bucket_copies(t.s, key.bid, 2));
        assert_ok(store_mirror(t.s, key.bid, NULL, NULL));
        await_files(3 * (size_t)CHUNKS);
        size_t at_home = files_on(home_of(&key));
        commit(p);
        assert_int_equal(at_home, CHUNKS + EACH);
        await_files(2 * (size_t)CHUNKS);
        assert_int_equal(files_on(home_of(&key)), CHUNKS);
        take_away(home_of(&key));
        assert_content(t.s, "o", data);
}

/* ---- rule 7 ---- */

static void test_only_if_allowed(void **state)
{
        (void)state;
        bool changed;
        policy.may_spread = false;
        assert_ok(test_put(t.s, "o", data));
        assert_int_equal(files_on(home_of(&key)), CHUNKS);
        policy.may_spread = true;
        assert_ok(store_repack(t.s, &key, CHUNK, false, &changed));
        assert_int_equal(files_on(guest_disk()), EACH);
        assert_ok(store_repack(t.s, &key, 0, false, &changed));
        await_files(1);
        assert_content(t.s, "o", data);
}

#ifndef ORLOP_STORE_MEM /* the double forgets the records of a closed disk */
static void bring_back(unsigned disk)
{
        bool changed;
        while (atomic_load(&t.s->mp[disk]->open))
                clock_sleep_ns(10 * NS_PER_MS);
        assert_ok(store_mountpath_enable(t.s, t.path[disk], &changed));
}

static void test_absent_home_keeps_its_chunks(void **state)
{
        (void)state;
        unsigned home = home_of(&key), guest = guest_disk();
        uint64_t n, size;
        bool changed;
        assert_ok(test_put(t.s, "o", data));
        take_away(home);
        clean();
        assert_err(store_release_chunks(t.s, false, &n, &size), ERR_CONFLICT);
        assert_err(store_mountpath_detach(t.s, t.path[guest], false, &changed), ERR_CONFLICT);
        bring_back(home);
        assert_content(t.s, "o", data);
        detach(guest);
        assert_ok(store_release_chunks(t.s, false, &n, &size));
        assert_int_equal(n, 0);
        assert_ok(store_mountpath_detach(t.s, t.path[home], true, &changed));
        assert_ok(store_release_chunks(t.s, false, &n, &size));
        assert_int_equal(files_on((guest + 1) % DISKS) + files_on((guest + 2) % DISKS), 0);
}

static struct err *judge(void *useless, uint64_t bid, bool *ret_useless)
{
        assert_int_equal(bid, key.bid);
        *ret_useless = *(bool *)useless;
        return NULL;
}

static void release_useless(void)
{
        uint64_t n, size;
        assert_true(store_has_homeless_chunks(t.s));
        assert_ok(store_release_useless(t.s, judge, &(bool){ false }, &n, &size));
        assert_int_equal(n, 0);
        assert_ok(store_release_useless(t.s, judge, &(bool){ true }, &n, &size));
        assert_int_equal(n, CHUNKS - EACH);
        assert_false(store_has_homeless_chunks(t.s));
}

static void test_released_chunks_are_missed(void **state)
{
        (void)state;
        unsigned home = home_of(&key);
        assert_ok(test_put(t.s, "o", data));
        take_away(home);
        release_useless();
        bring_back(home);
        clean();
        test_store_restart(&t);
        connect_hooks();
        assert_true(store_lacks_chunks(t.s, &key));
        has_peer = true;
        assert_ok(store_repair_chunks(t.s, &key, false));
        assert_false(store_lacks_chunks(t.s, &key));
        assert_ok(store_check(t.s, &key));
}

/* The resilver must not drop the repaired copy in favor of the home's. */
static void test_returning_home_gets_the_repaired_copy(void **state)
{
        (void)state;
        const struct put_attrs same = { .given = true, .stamp = store_clock_next(t.s) };
        unsigned home = home_of(&key);
        struct put_result r;
        assert_ok(test_put_attrs(t.s, "o", data, &same, &r));
        take_away(home);
        release_useless();
        assert_ok(test_put_attrs(t.s, "o", data, &same, &r));
        bring_back(home);
        assert_ok(store_resilver(t.s, NULL, NULL));
        assert_int_equal(fetched, 0);
        assert_ok(store_check(t.s, &key));
        await_files(CHUNKS + 1); /* with the empty first one */
}

/* ---- rule 3 ---- */

static void test_delete_reaches_a_returning_disk(void **state)
{
        (void)state;
        unsigned guest = guest_disk();
        assert_ok(test_put(t.s, "o", data));
        take_away(guest);
        assert_ok(store_delete(t.s, &key, NULL, false));
        await_files(EACH);
        bring_back(guest);
        await_files(0);
}

/* Replaces "o", renames it, and rewrites its list. Each acknowledged step is one byte for the parent. */
static int run_child(char **argv)
{
        t.o = test_store_options((const char *const *)argv + 1, DISKS);
        test_store_open(&t);
        connect_hooks();
        const struct obj_key far = far_key();
        assert_ok(fault_set(str_of(argv[0])));
        assert_ok(test_put(t.s, "o", other_data));
        assert_int_equal(write(TEST_CHILD_FD, "p", 1), 1);
        assert_ok(store_rename(t.s, &key, &far, false));
        assert_int_equal(write(TEST_CHILD_FD, "r", 1), 1);
        assert_ok(store_repair_chunks(t.s, &far, false));
        _exit(0);
}

/* Returns whether the child was killed. What it has left goes without a cleanup. */
static bool kill_at(unsigned call)
{
        AUTO_BUF struct buf b = BUF_INIT;
        AUTO_FD int fd = -1;
        const struct obj_key far = far_key();
        char fault[32], steps[2];
        int status;
        snprintf(fault, sizeof(fault), "any:%u:kill", call);
        assert_ok(test_put(t.s, "o", data));
        store_close(t.s);
        pid_t pid = test_child_start((const char *[]){ "spread_test", fault, t.path[0], t.path[1],
                                                       t.path[2], t.path[3], NULL },
                                     &fd);
        assert_int_equal(waitpid(pid, &status, 0), pid);
        ssize_t done = read(fd, steps, sizeof(steps));
        test_store_open(&t);
        connect_hooks();
        assert_true(status == 0 || (WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL));
        AUTO_ERR struct err *renamed = test_get(t.s, "o", &b);
        assert_true(renamed ? renamed->code == ERR_NOT_FOUND && done > 0 : done < 2);
        if (renamed)
                assert_ok(test_get(t.s, far.name.p, &b));
        assert_true(str_eq(buf_str(&b), other_data) || (done == 0 && str_eq(buf_str(&b), data)));
        assert_ok(store_delete(t.s, renamed ? &far : &key, NULL, false));
        await_files(0);
        return status != 0;
}

static void test_kill_points(void **state)
{
        (void)state;
        const char *seed = getenv("ORLOP_TEST_SEED") ? getenv("ORLOP_TEST_SEED") : getenv("SEED");
        unsigned step = getenv("ORLOP_TEST_ALL") ? 1 : 23,
                 call = 1 + (unsigned)(seed ? strtoul(seed, NULL, 10) % step : 0);
        while (kill_at(call))
                call += step;
        print_message("killed at every %u. of about %u calls\n", step, call);
        assert_true(call > 4 * CHUNKS);
}

/* ---- rule 6 ---- */

static void collect(void *said, bool progress, const char *line)
{
        (void)progress;
        buf_adds(said, str_of(line));
}

static void test_fsck(void **state)
{
        (void)state;
        AUTO_BUF struct buf said = BUF_INIT;
        const struct obj_key far = far_key();
        unsigned home = home_of(&far);
        struct fsck_report alone[DISKS], rebuilt, after;
        char path[256];
        assert_ok(test_put(t.s, "o", data));
        assert_ok(store_rename(t.s, &key, &far, false));
        assert_ok(store_repair_chunks(t.s, &far, false));
        await_files(CHUNKS + 1);
        store_close(t.s);
        for (unsigned i = 0; i < DISKS; i++)
                assert_ok(store_fsck(&t.paths[i], 1, FSCK_REPAIR, collect, &said, &alone[i]));
        snprintf(path, sizeof(path), "%s/orlop/records", t.path[home]);
        assert_ok(file_remove_tree(AT_FDCWD, path));
        assert_ok(store_fsck(t.paths, DISKS, FSCK_REBUILD, collect, &said, &rebuilt));
        assert_ok(store_fsck(t.paths, DISKS, FSCK_CHECK, collect, &said, &after));
        test_store_open(&t);
        for (unsigned i = 0; i < DISKS; i++)
                assert_int_equal(alone[i].removed + alone[i].repaired, 0);
        assert_non_null(
                strstr(buf_cstr(&said), "has 9 of its 13 chunks on disks that were not given"));
        assert_int_equal(rebuilt.rebuilt, 1);
        assert_int_equal(after.contents, CHUNKS + 1);
        assert_int_equal(after.missing + after.corrupt + after.orphans, 0);
        clean();
        assert_content(t.s, far.name.p, data);
}

static void rebuild_all(void)
{
        AUTO_BUF struct buf said = BUF_INIT;
        struct fsck_report report;
        char path[256];
        store_close(t.s);
        for (unsigned i = 0; i < DISKS; i++) {
                snprintf(path, sizeof(path), "%s/orlop/records", t.path[i]);
                assert_ok(file_remove_tree(AT_FDCWD, path));
        }
        assert_ok(store_fsck(t.paths, DISKS, FSCK_REBUILD, collect, &said, &report));
        assert_null(strstr(buf_cstr(&said), "cannot be rebuilt"));
        test_store_open(&t);
}

/* Chunks that are not spread are copied to the new disk, so their description must name the copies. */
static void test_fsck_of_copied_chunks(void **state)
{
        (void)state;
        const struct obj_key far = far_key();
        policy.may_spread = false;
        assert_ok(test_put(t.s, "o", data));
        assert_ok(store_rename(t.s, &key, &far, false));
        await_files(CHUNKS);
        rebuild_all();
        assert_content(t.s, far.name.p, data);
}
#endif

#define CASE(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(int argc, char **argv)
{
        const struct CMUnitTest tests[] = {
                CASE(test_even_and_deleted),
                CASE(test_lists_stay_short),
                CASE(test_synced_before_the_record),
                CASE(test_held_chunks_stay),
                CASE(test_missing_chunks_are_damage),
                CASE(test_replaced_while_it_lacks_chunks),
                CASE(test_corrupt_chunk),
                CASE(test_detach_moves_guests),
                CASE(test_detach_during_a_write),
                CASE(test_links),
                CASE(test_mirror_gathers),
                CASE(test_only_if_allowed),
#ifndef ORLOP_STORE_MEM
                CASE(test_absent_home_keeps_its_chunks),
                CASE(test_released_chunks_are_missed),
                CASE(test_returning_home_gets_the_repaired_copy),
                CASE(test_delete_reaches_a_returning_disk),
                CASE(test_kill_points),
                CASE(test_fsck),
                CASE(test_fsck_of_copied_chunks),
#endif
        };
        for (size_t i = 0; i < sizeof(bytes); i++)
                bytes[i] = (char)hash_mix(i);
#ifndef ORLOP_STORE_MEM
        if (argc == DISKS + 2)
                return run_child(argv + 1);
#endif
        if (argc == 2)
                cmocka_set_test_filter(argv[1]);
        return cmocka_run_group_tests(tests, NULL, NULL);
}
