/* Crashes and faults: a child process runs a fixed script and is killed before or after each changing system call, and
 * each batch of records; afterwards the store must hold what was acknowledged, and of the change in progress the old or
 * the new state, never neither. Then the same with errors instead of kills. RocksDB's own system calls are not under
 * os/fault.h; tests/crash covers those from outside. The double of the records survives nothing: this file is empty
 * then. */
#ifndef ORLOP_STORE_MEM
#include "store/test_script.h"
#include "store/test_seed.h"

#include <signal.h>
#include <sys/wait.h>

#include "os/fault.h"
#include "store/engine.h"
#include "store/mirror/mirror.h"
#include "store/records/journal.h"
#include "store/test_child.h"

#define VERSIONS_FROM 110 /* batches of the script, about, before it makes versions */

/* The child: runs the script with this fault on these mountpaths, and reports one byte per acknowledged step. */
static int child_main(const char *spec, const char *const *paths, unsigned npaths)
{
        static char buf[200000];
        struct store_options o = test_store_options(paths, npaths);
        struct store *s;
        if (store_open(&o, &s) || fault_set(str_of(spec)))
                return 3;
        for (unsigned i = 0; i < STEPS; i++)
                if (run_step(s, i, buf) || write(TEST_CHILD_FD, "+", 1) != 1)
                        return 4;
        return fault_set(STR("")) ? 5 : 0; /* no close: the end of a process is a crash too */
}

/* Returns the number of steps that a child with this fault acknowledged. *ret_alive: it came to its end. */
static unsigned run_child(struct test_store *t, const char *spec, bool *ret_alive)
{
        const char *argv[TEST_MOUNTPATHS + 3] = { "store_crash_test", spec };
        memcpy(argv + 2, t->paths, t->o.npaths * sizeof *argv);
        int fd;
        pid_t pid = test_child_start(argv, &fd);
        char acks[STEPS + 1];
        unsigned n = 0;
        for (ssize_t got; n < sizeof acks && (got = read(fd, acks + n, sizeof acks - n)) > 0;)
                n += (unsigned)got;
        close(fd);
        int status;
        assert_int_equal(waitpid(pid, &status, 0), pid);
        *ret_alive = WIFEXITED(status) && WEXITSTATUS(status) == 0;
        assert_true(*ret_alive || (WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL));
        return n;
}

/* After `acked` steps and a crash within the next: its old or new state. */
static void check_after(struct test_store *t, unsigned acked, const char *spec, char *buf)
{
        struct world w = { .kept = 0 };
        for (unsigned i = 0; i < acked; i++)
                apply(&w, i);
        test_store_open(t);
        bool ok = world_is(t->s, &w, buf);
        struct world old = w;
        if (!ok && acked < STEPS) {
                apply(&w, acked);
                ok = world_is(t->s, &w, buf);
        }
        if (!ok && acked < STEPS && script[acked].kind == RENAME && t->o.npaths == 2) {
                w.o[script[acked].object] = old.o[script[acked].object]; /* the disk that knew of it is lost: both stay */
                ok = world_is(t->s, &w, buf);
        }
        if (!ok)
                fail_msg("%s: after %u acknowledged steps the store holds neither the old nor the new state", spec,
                         acked);
        assert_counted(t->s);
        assert_ok(test_put(t->s, "after", STR("still writable")));
        for (unsigned i = 0; i < t->o.npaths; i++)
                atomic_store(&t->s->mp[i]->state, MOUNTPATH_FAILED); /* closes as a crash would, on top of the first */
        test_store_reopen(t);
        assert_content(t->s, "after", STR("still writable"));
        assert_true(world_is(t->s, &w, buf));
        assert_counted(t->s);
        store_close(t->s);
        t->s = NULL;
}

/* Every stride-th call that changes something; the seed chooses the first. copies > 1: the crash takes a disk with it, each time another one. */
static void kill_everywhere(unsigned mountpaths, unsigned copies, const char *action, unsigned stride)
{
        char *buf = malloc(200000), spec[64];
        bool alive = false;
        unsigned n;
        for (n = 1 + run_seed() % stride; !alive; n += stride) {
                struct test_store t;
                test_store_begin(&t, mountpaths);
                assert_ok(store_bucket_copies(t.s, 1, copies));
                store_close(t.s);
                t.s = NULL;
                snprintf(spec, sizeof spec, "any:%u:%s", n, action);
                unsigned acked = run_child(&t, spec, &alive);
                if (copies > 1) {
                        unsigned lost = n / stride % mountpaths;
                        t.paths[lost] = t.paths[mountpaths - 1];
                        t.o.npaths--;
                }
                check_after(&t, acked, spec, buf);
                test_store_end(&t);
        }
        assert_true(n > 10);
        free(buf);
}

static unsigned stride(void)
{
        const char *all = getenv("ORLOP_TEST_ALL");
        return all && *all == '1' ? 1 : 37;
}

static void test_kill(void **state)
{
        (void)state;
        kill_everywhere(1, 1, "kill", stride());
        kill_everywhere(1, 1, "kill-after", stride());
}

static void test_kill_two(void **state)
{
        (void)state;
        kill_everywhere(2, 1, "kill", stride());
}

static void test_kill_and_lose(void **state)
{
        (void)state;
        kill_everywhere(3, 2, "kill", 2 * stride() + 1);
}

/* Where a version is raised to its name, or leaves it: killed after each batch, with the disk lost that has no copy. What
 * is left is mixed then, and must not show a version twice. */
static void test_versions_and_lose(void **state)
{
        (void)state;
        char *buf = malloc(200000), spec[64];
        bool alive = false;
        for (unsigned n = VERSIONS_FROM; !alive; n++) {
                struct test_store t;
                struct mountpath *at[MIRROR_MAX];
                const struct obj_key key = test_key("versions");
                test_store_begin(&t, 3);
                assert_ok(store_bucket_copies(t.s, 1, 2));
                struct mp_set *set = store__set_enter(t.s);
                assert_int_equal(mirror__places(set, obj_key_digest(&key), 3, at), 3);
                unsigned spare = at[2]->index;
                store__set_leave(set);
                store_close(t.s);
                t.s = NULL;
                snprintf(spec, sizeof spec, "point:store.commit.after:%u:kill", n);
                unsigned acked = run_child(&t, spec, &alive);
                t.paths[spare] = t.paths[--t.o.npaths];
                check_after(&t, acked, spec, buf);
                test_store_end(&t);
        }
        free(buf);
}

static void test_points(void **state)
{
        (void)state;
        static const char *const points[] = { "store.commit.before", "store.commit.after", "store.rename.intent",
                                              "store.rename.copied" };
        char *buf = malloc(200000), spec[96];
        for (unsigned i = 0; i < ARRAY_LEN(points); i++)
                for (unsigned n = 1; n <= 9; n += 4) {
                        struct test_store t;
                        bool alive;
                        test_store_begin(&t, 3);
                        store_close(t.s);
                        t.s = NULL;
                        snprintf(spec, sizeof spec, "point:%s:%u:kill", points[i], n);
                        unsigned acked = run_child(&t, spec, &alive);
                        check_after(&t, acked, spec, buf);
                        test_store_end(&t);
                }
        free(buf);
}

/* Out of space is over as soon as there is space: the mountpath takes writes again without a restart. */
static void wait_for_space(struct test_store *t)
{
        struct err *e = NULL;
        for (int i = 0; i < 400; i++) {
                err_free(e);
                e = test_put(t->s, "more", STR("x"));
                if (!e)
                        break;
                clock_sleep_ns(50 * NS_PER_MS);
        }
        assert_ok(e);
}

/* An error of a call: the step fails and changes nothing, or its outcome is unknown and the mountpath refuses writes;
 * nothing acknowledged is lost. */
static unsigned run_faulty(const char *spec, char *buf)
{
        struct test_store t;
        struct world w = { .kept = 0 };
        unsigned failed = 0, at = 0;
        bool refusal = false;
        test_store_begin(&t, 1);
        assert_ok(fault_set(str_of(spec)));
        for (unsigned i = 0; i < STEPS && !failed; i++) {
                struct err *e = run_step(t.s, i, buf);
                if (!e) {
                        apply(&w, i);
                        continue;
                }
                refusal = err_code(e) == ERR_NO_SPACE; /* it did not happen; after the others it may have */
                assert_true(refusal || err_code(e) == ERR_IO || err_code(e) == ERR_UNAVAILABLE);
                err_free(e);
                failed = 1;
                at = i;
        }
        assert_ok(fault_set(STR("")));
        bool refused = atomic_load(&t.s->mp[0]->state) == MOUNTPATH_FAILED;
        if (refused && !atomic_load(&t.s->mp[0]->full)) /* else the background may have opened it again by now */
                assert_err(test_put(t.s, "more", STR("x")), ERR_IO);
        else if (refused)
                wait_for_space(&t);
        else {
                assert_true(world_is(t.s, &w, buf));
                wait_for_space(&t);
        }
        test_store_reopen(&t);
        bool ok = world_is(t.s, &w, buf);
        if (!ok && refused && !refusal) {
                apply(&w, at);
                ok = world_is(t.s, &w, buf);
        }
        if (!ok)
                fail_msg("%s: lost", spec);
        test_store_end(&t);
        return failed;
}

static void test_errors(void **state)
{
        (void)state;
        static const char *const classes[] = { "records", "fdatasync", "fsync",  "pwrite",
                                               "write",   "open",      "rename", "link" };
        static const char *const errors[] = { "EIO", "ENOSPC" };
        char *buf = malloc(200000), spec[64];
        unsigned failed = 0;
        for (unsigned i = 0; i < ARRAY_LEN(classes); i++)
                for (unsigned n = 1; n <= 40; n += MIN(stride(), 7u)) {
                        snprintf(spec, sizeof spec, "%s:%u:%s", classes[i], n, errors[n % 2]);
                        unsigned f = run_faulty(spec, buf);
                        failed += f;
                        if (!f)
                                break; /* no such call, or not so many */
                }
        assert_true(failed >= 5);
        free(buf);
}

/* The journal of records: an incomplete end that was not noted is what a power cut leaves; anything else is an error, not
 * a silent loss. */
static void damage_journal(bool cut, bool noted)
{
        struct test_store t;
        char dir[300], name[32];
        struct stat st;
        AUTO_FD int dirfd = -1;
        AUTO_FD int fd = -1;
        test_store_begin(&t, 1);
        for (unsigned i = 0; i < 50; i++) {
                snprintf(name, sizeof name, "n%u", i);
                assert_ok(test_put(t.s, name, STR("some content")));
        }
        atomic_store(&t.s->mp[0]->state, MOUNTPATH_FAILED); /* closes without writing out what is in memory */
        store_close(t.s);
        t.s = NULL;
        snprintf(dir, sizeof dir, "%s/orlop/records", t.path[0]);
        assert_ok(file_open_dir(AT_FDCWD, dir, &dirfd));
        assert_ok(file_open(dirfd, JOURNAL_PREFIX "0", O_RDWR, 0, &fd));
        assert_ok(file_stat(fd, &st));
        assert_true(st.st_size > 2000);
        if (!noted) /* as a power cut leaves it: a note that was not synced */
                assert_ok(file_unlink(dirfd, JOURNAL_NOTE));
        if (cut)
                assert_ok(file_truncate(fd, st.st_size - JOURNAL_BLOCK + 100));
        else {
                char b;
                int64_t at = st.st_size / 2 / JOURNAL_BLOCK * JOURNAL_BLOCK + 80;
                assert_ok(file_pread_full(fd, &b, 1, at));
                b ^= 4;
                assert_ok(file_pwrite_full(fd, &b, 1, at));
        }
        struct err *e = store_open(&t.o, &t.s);
        if (!cut || noted) {
                char text[1024];
                assert_non_null(strstr(err_text(e, text, sizeof text), t.path[0]));
                assert_non_null(strstr(text, JOURNAL_PREFIX "0"));
                assert_err(e, ERR_CORRUPT);
                t.s = NULL;
        } else {
                assert_ok(e);
                for (unsigned i = 0; i < 49; i++) {
                        snprintf(name, sizeof name, "n%u", i);
                        assert_content(t.s, name, STR("some content"));
                }
        }
        test_store_end(&t);
}

static void test_journal(void **state)
{
        (void)state;
        damage_journal(true, false);
        damage_journal(true, true);
        damage_journal(false, false);
        damage_journal(false, true);
}

int main(int argc, char **argv)
{
        if (argc > 2)
                _exit(child_main(argv[1], (const char *const *)argv + 2, (unsigned)argc - 2));
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_errors),
                cmocka_unit_test(test_journal),
                cmocka_unit_test(test_points),
                cmocka_unit_test(test_kill),
                cmocka_unit_test(test_kill_two),
                cmocka_unit_test(test_kill_and_lose),
                cmocka_unit_test(test_versions_and_lose),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
#else
int main(void)
{
        return 0;
}
#endif
