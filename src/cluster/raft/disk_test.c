/* A voter whose disk fails leaves Raft without ending the process, and the other voters continue. */
#include "cluster/raft/test_util.h"

#include <glob.h>

#include "cluster/raft/mark.h"

/* Such a voter keeps libraft's memory. */
int __lsan_is_turned_off(void);
int __lsan_is_turned_off(void)
{
        return 1;
}

static const char *path_in(uint64_t id, const char *name)
{
        static char path[400];

        snprintf(path, sizeof(path), "%s/%s", nodes[id].dir, name);
        return path;
}

/* A directory cannot be written, read or unlinked as a file, even by root. */
static void replace_by_directory(const char *path)
{
        err_free(file_unlink(AT_FDCWD, path));
        assert_ok(file_mkdir_all(path, 0700));
}

static bool has_left(uint64_t id, const char *cause)
{
        struct mirror *m = &nodes[id].mirror;

        pthread_mutex_lock(&m->lock);
        bool left = strstr(m->alarm, "no longer takes part") && strstr(m->alarm, cause);
        pthread_mutex_unlock(&m->lock);
        return left;
}

static void await_leaving(uint64_t id)
{
        for (int64_t end = soon(60); !has_left(id, "") && clock_mono_ns() < end;)
                clock_sleep_ns(10 * NS_PER_MS);
}

static void assert_leaves(uint64_t id, const char *cause)
{
        await_leaving(id);
        assert_true(has_left(id, cause));
        node_close(id);
}

static void assert_open_voters_commit(void)
{
        put_anywhere("afterwards", "x");
        assert_all_agree();
}

/* The voter's thread waits between its decision to leave and its loop's last poll, while entries arrive. */
static void a_message_arrives_while_the_voter_leaves(void **state)
{
        AUTO_FD int control = -1;

        (void)state;
        assert_ok(file_open_dir(AT_FDCWD, nodes_dir, &control));
        assert_ok(raft__mark(control, nodes[3].dir, 3));
        nodes[3].alarm_ms = 4 * heartbeat_ms;
        grow_to(3);
        assert_ok(file_unlink(AT_FDCWD, path_in(3, "voter")));
        await_leaving(3);
        put_anywhere("meanwhile", "x");
        assert_leaves(3, "the log has vanished");
        assert_open_voters_commit();
}

/* Makes the descriptors of the voter's open segments read-only. */
static void break_segments(uint64_t id)
{
        AUTO_FD int read_only = -1;
        glob_t fds;

        assert_ok(file_open(AT_FDCWD, "/dev/null", O_RDONLY, 0, &read_only));
        assert_int_equal(glob("/proc/self/fd/*", 0, NULL, &fds), 0);
        for (size_t i = 0; i < fds.gl_pathc; i++) {
                char target[400] = "";
                int fd = (int)strtol(strrchr(fds.gl_pathv[i], '/') + 1, NULL, 10);
                if (readlink(fds.gl_pathv[i], target, sizeof(target) - 1) > 0 &&
                    str_starts(str_of(target), str_of(path_in(id, "open-"))))
                        assert_int_equal(dup2(read_only, fd), fd);
        }
        globfree(&fds);
}

static void an_entry_that_was_not_stored_is_not_acknowledged(void **state)
{
        const struct doc d = { STR("unstored"), STR("x"), DOC_ANY };

        (void)state;
        grow_to(2);
        assert_open_voters_commit();
        uint64_t leader = the_leader(), follower = 3 - leader;
        break_segments(follower);
        AUTO_ERR struct err *e = engine_propose(nodes[leader].e, &d, 1, soon(5), NULL);
        assert_non_null(e);
        assert_leaves(follower, "");
}

/* Restarts two voters, after breaking so many of the two files in which the second voter stores its term and vote. */
static void elect_with_broken_files(unsigned files)
{
        grow_to(2);
        assert_open_voters_commit();
        node_close(1);
        node_close(2);
        node_open(2, false);
        for (unsigned i = 0; i < files; i++)
                replace_by_directory(path_in(2, i == 0 ? "metadata1" : "metadata2"));
        node_open(1, false);
}

static void one_file_is_enough_for_a_vote(void **state)
{
        (void)state;
        elect_with_broken_files(1);
        assert_open_voters_commit();
        assert_false(has_left(2, ""));
}

static void a_vote_that_was_not_stored_is_not_granted(void **state)
{
        (void)state;
        elect_with_broken_files(2);
        assert_int_equal(leader_within(2), 0);
        assert_leaves(2, "store the term");
        assert_int_equal(leader_within(1), 0);
}

/* Large entries cause snapshots soon, after which the log keeps only a few of them. The second snapshot begins only when
 * the first has ended. */
static void write_until_second_snapshot(void)
{
        static char body[512 << 10];
        struct engine_status st = { .snapshot_index = 0 };
        unsigned snapshots = 0;

        memset(body, 'x', sizeof(body) - 1);
        for (unsigned i = 0; i < 1000 && snapshots < 2; i++) {
                uint64_t before = st.snapshot_index;
                put_anywhere("large", body);
                engine_status(nodes[1].e, &st);
                snapshots += st.snapshot_index != before;
        }
        assert_int_equal(snapshots, 2);
}

/* The last step of storing a snapshot deletes all except the newest two. */
static void add_undeletable_snapshots(uint64_t id)
{
        replace_by_directory(path_in(id, "snapshot-1-1-1.meta"));
        replace_by_directory(path_in(id, "snapshot-1-1-1/data"));
        replace_by_directory(path_in(id, "snapshot-1-1-2.meta"));
        replace_by_directory(path_in(id, "snapshot-1-1-2/data"));
}

/* Begins to add the second voter, which requires a snapshot, until voter `id` leaves. */
static void assert_join_ends(uint64_t id, const char *cause)
{
        for (int64_t end = soon(60); !has_left(id, "") && clock_mono_ns() < end;) {
                AUTO_ERR struct err *e = engine_voter_add(nodes[1].e, 2, nodes[2].address, soon(1));
                assert_non_null(e);
        }
        assert_leaves(id, cause);
}

static void a_voter_continues_without_its_own_snapshot(void **state)
{
        (void)state;
        grow_to(1);
        add_undeletable_snapshots(1);
        write_until_second_snapshot();
        assert_open_voters_commit();
}

static void a_snapshot_cannot_be_installed(void **state)
{
        (void)state;
        grow_to(1);
        write_until_second_snapshot();
        node_open(2, false);
        add_undeletable_snapshots(2);
        assert_join_ends(2, "install a snapshot");
        assert_open_voters_commit();
}

static void a_snapshot_cannot_be_read(void **state)
{
        (void)state;
        grow_to(1);
        write_until_second_snapshot();
        replace_by_directory(path_in(1, "snapshot-9999-9999-1.meta"));
        replace_by_directory(path_in(1, "snapshot-9999-9999-1/data"));
        node_open(2, false);
        assert_join_ends(1, "read a snapshot");
}

#define T(f) cmocka_unit_test_setup_teardown(f, nodes_setup, nodes_teardown)

int main(void)
{
        const struct CMUnitTest tests[] = {
                T(a_message_arrives_while_the_voter_leaves),
                T(an_entry_that_was_not_stored_is_not_acknowledged),
                T(one_file_is_enough_for_a_vote),
                T(a_vote_that_was_not_stored_is_not_granted),
                T(a_voter_continues_without_its_own_snapshot),
                T(a_snapshot_cannot_be_installed),
                T(a_snapshot_cannot_be_read),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
