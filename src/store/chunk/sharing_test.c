/* Files that several records share stay one file when the records move, and only equal bytes are ever shared. */
#include "os/crew.h"
#include "store/chunk/growth.h"
#include "store/chunks.h"
#include "store/shared.h"
#include "store/test_store.h"

#include <glob.h>

enum { SIZE = STORE_SHARED_MIN, DISKS = 3, COPIES = 5 };

static struct test_store t;
static struct chunk_policy policy;
static char bytes[SIZE];
static const struct str data = { bytes, SIZE };
static const char *const names[COPIES] = { "a", "b", "c", "d", "e" };
static _Atomic uint64_t fetched;
static void (*on_first_byte)(void); /* called once, when that byte of a source is read */

static struct chunk_policy policy_of(void *arg, const struct obj_key *k, int64_t size)
{
        (void)arg, (void)k, (void)size;
        return policy;
}

static struct err *read_source(void *source, uint64_t offset, void *p, size_t n)
{
        if (offset == 0 && on_first_byte) {
                on_first_byte();
                on_first_byte = NULL;
        }
        memcpy(p, (const char *)source + offset, n);
        fetched += n;
        return NULL;
}

static struct err *fetch(void *arg, const struct obj_key *k, const struct obj_meta *m,
                         uint64_t offset, void *p, size_t n)
{
        (void)arg, (void)k, (void)m;
        return read_source(bytes, offset, p, n);
}

static int begin(void **state)
{
        (void)state;
        test_store_begin(&t, DISKS);
        policy = (struct chunk_policy){ .may_spread = true, .replicated = true };
        fetched = 0;
        store_set_chunk_hooks(t.s, (struct chunk_hooks){ policy_of, fetch, NULL });
        return 0;
}

static int end(void **state)
{
        (void)state;
        test_store_end(&t);
        return 0;
}

/* Counts the large files on the disks in service, each once. ret_path, if not null, gets one name. */
static unsigned count_files(char *ret_path, unsigned *ret_disk)
{
        ino_t seen[64];
        unsigned n = 0;
        uint64_t files, size;
        assert_ok(store_cleanup(t.s, 0, &files, &size));
        for (unsigned disk = 0; disk < DISKS; disk++) {
                char pattern[256];
                glob_t found = { 0 };
                snprintf(pattern, sizeof(pattern), "%s/orlop/content/*/*", t.path[disk]);
                if (atomic_load(&t.s->mp[disk]->state) == MOUNTPATH_ACTIVE)
                        (void)glob(pattern, 0, NULL, &found);
                for (size_t i = 0; i < found.gl_pathc; i++) {
                        struct stat st;
                        bool skips = stat(found.gl_pathv[i], &st) != 0 || st.st_size < SIZE / 4;
                        for (unsigned k = 0; k < n && !skips; k++)
                                skips = seen[k] == st.st_ino;
                        if (skips)
                                continue;
                        seen[n++] = st.st_ino;
                        if (ret_path)
                                snprintf(ret_path, 512, "%s", found.gl_pathv[i]);
                        if (ret_disk)
                                *ret_disk = disk;
                }
                globfree(&found);
        }
        return n;
}

static void commit(struct put *p)
{
        struct put_result r;
        assert_ok(store_put_commit(p, &(struct put_attrs){ .fast = false }, &r));
}

static void copy(const char *from, const char *to)
{
        struct obj_key source = test_key(from), key = test_key(to);
        struct content *c;
        struct put *p;
        assert_ok(store_open_object(t.s, &source, &c));
        assert_ok(store_put_link(t.s, &key, c, &p));
        commit(p);
        content_unref(c);
}

/* Returns the disk of the one file. */
static unsigned put_copies(void)
{
        unsigned disk = 0;
        assert_ok(test_put(t.s, names[0], data));
        for (unsigned i = 1; i < COPIES; i++)
                copy(names[0], names[i]);
        assert_int_equal(count_files(NULL, &disk), 1);
        return disk;
}

static void assert_copies(unsigned files)
{
        for (unsigned i = 0; i < COPIES; i++)
                assert_content(t.s, names[i], data);
        assert_int_equal(count_files(NULL, NULL), files);
}

static void test_detach(void **state)
{
        (void)state;
        bool changed;
        uint64_t growth;
        unsigned disk = put_copies();
        assert_ok(shared_growth(t.s->mp[disk], &growth));
        assert_int_equal(growth, 0);
        assert_ok(store_mountpath_detach(t.s, t.path[disk], false, &changed));
        assert_copies(1);
}

static void test_rechunk(void **state)
{
        (void)state;
        put_copies();
        for (unsigned i = 0; i < COPIES; i++) {
                struct obj_key key = test_key(names[i]);
                bool changed;
                assert_ok(store_repack(t.s, &key, 0, false, &changed));
                assert_false(changed);
                assert_ok(store_repack(t.s, &key, SIZE / 2, false, &changed));
        }
        assert_copies(2);
}

/* `file` is the ID that the data has at its source. */
static struct err *receive(const char *name, char *source, uint64_t file, bool shared)
{
        AUTO_BUF struct buf files = BUF_INIT;
        struct obj_key key = test_key(name);
        struct put *p;
        buf_addc(&files, (char)shared);
        record_chunk_add(&files, &(struct record_chunk){ { .hi = file, .lo = file }, SIZE });
        TRY(store_put_shared(t.s, &key, &(struct obj_meta){ .size = SIZE, .cksum = STR("") },
                             &(struct shared_source){ buf_str(&files), read_source, source,
                                                      SPACE_FOR_REPAIR, false },
                             &p));
        commit(p);
        return NULL;
}

static void receive_next(void *next)
{
        unsigned i = atomic_fetch_add((atomic_uint *)next, 1);
        assert_ok(receive(names[i], bytes, 1 + i % 2, true));
}

/* The copies come from two sources at the same time. Each source sends the bytes once. */
static void test_arrival(void **state)
{
        (void)state;
        atomic_uint next = 0;
        assert_err(receive("alone", bytes, 1, false), ERR_UNSUPPORTED);
        crew_run("receive", COPIES, receive_next, &next);
        while (next < COPIES)
                receive_next(&next);
        assert_copies(1);
        assert_in_range(fetched, 2 * SIZE, 2 * SIZE + SIZE / 8);
        assert_ok(receive("last", bytes, 3, false)); /* its source has dropped the others */
        assert_int_equal(count_files(NULL, NULL), 1);
}

/* A record that was here before is found. One with the same size, checksum and sample is not taken for it. */
static void test_only_equal_bytes(void **state)
{
        (void)state;
        static char other[SIZE];
        memcpy(other, bytes, SIZE);
        other[SIZE - 1] ^= 1;
        assert_ok(test_put(t.s, "here", data));
        assert_ok(receive("same", bytes, 1, true));
        assert_int_equal(count_files(NULL, NULL), 1);
        assert_ok(receive("other", other, 2, true));
        assert_content(t.s, "other", ((struct str){ other, SIZE }));
        assert_content(t.s, "same", data);
}

/* The source has only one of two copies, so it cannot know that they share a file. This node has the other one. */
static void test_source_has_one_name(void **state)
{
        (void)state;
        static char other[SIZE];
        assert_ok(test_put(t.s, "here", data));
        assert_err(receive("other", other, 1, false), ERR_UNSUPPORTED);
        assert_ok(receive("copy", bytes, 2, false));
        assert_content(t.s, "copy", data);
        assert_int_equal(count_files(NULL, NULL), 1);
}

static void delete_object(const char *name)
{
        struct obj_key key = test_key(name);
        assert_ok(store_delete(t.s, &key, NULL, false));
}

/* Newer copies have displaced the first one from the hints, and are gone. */
static void test_oldest_copy_is_found(void **state)
{
        (void)state;
        assert_err(receive("alone", bytes, 1, false), ERR_UNSUPPORTED); /* starts the hints */
        assert_ok(test_put(t.s, "oldest", data));
        for (unsigned i = 0; i < 20; i++) {
                copy("oldest", names[i % COPIES]);
                delete_object(names[i % COPIES]);
        }
        assert_ok(receive("copy", bytes, 1, true));
        assert_content(t.s, "copy", data);
        assert_int_equal(count_files(NULL, NULL), 1);
}

static void rename_here(void)
{
        copy("here", "there");
        delete_object("here");
        assert_int_equal(count_files(NULL, NULL), 1); /* its cleanup removes the old name */
}

/* A resilver or a rename gives the file another name after it has been found. */
static void test_file_is_renamed_during_comparison(void **state)
{
        (void)state;
        assert_ok(test_put(t.s, "here", data));
        on_first_byte = rename_here;
        assert_ok(receive("copy", bytes, 1, true));
        assert_true(on_first_byte == NULL);
        assert_content(t.s, "copy", data);
        assert_int_equal(count_files(NULL, NULL), 1);
}

static void damage_the_file(void)
{
        char path[512];
        assert_int_equal(count_files(path, NULL), 1);
        AUTO_FD int fd = open(path, O_WRONLY | O_CLOEXEC);
        assert_ok(file_pwrite_full(fd, "damage", 6, 100));
}

static bool is_spread(const char *name)
{
        struct obj_key key = test_key(name);
        struct content *c;
        assert_ok(store_open_object(t.s, &key, &c));
        bool spread = c->spread;
        content_unref(c);
        return spread;
}

static void test_damaged_file_is_replaced_once(void **state)
{
        (void)state;
        put_copies();
        damage_the_file();
        for (unsigned i = 0; i < COPIES; i++)
                assert_ok(receive(names[i], bytes, 1, true));
        for (unsigned i = 0; i < COPIES; i++)
                assert_content(t.s, names[i], data);
        assert_in_range(fetched, SIZE, 2 * SIZE);
}

/* All other names have a new file, so the damaged one no longer looks shared. */
static void test_last_name_of_a_damaged_file(void **state)
{
        (void)state;
        char last[16] = "a";
        assert_ok(test_put(t.s, "a", data));
        for (unsigned i = 0; !is_spread(last); i++) {
                if (i > 0)
                        delete_object(last);
                snprintf(last, sizeof(last), "copy%u", i);
                copy("a", last);
        }
        damage_the_file();
        assert_ok(receive("a", bytes, 1, true));
        assert_int_equal(count_files(NULL, NULL), 2);
        struct obj_key key = test_key(last);
        assert_ok(store_repair_chunks(t.s, &key, true));
        assert_content(t.s, last, data);
        assert_int_equal(count_files(NULL, NULL), 1);
}

static void test_repair_links_on_a_full_disk(void **state)
{
        (void)state;
        AUTO_BUF struct buf files = BUF_INIT;
        struct obj_key key = test_key(names[1]);
        const struct obj_meta meta = { .size = SIZE, .cksum = STR("") };
        struct put *p;
        assert_ok(receive(names[0], bytes, 1, true));
        atomic_store(&t.s->starved, t.s->mp[0]);
        buf_addc(&files, 1);
        record_chunk_add(&files, &(struct record_chunk){ { .hi = 1, .lo = 1 }, SIZE });
        struct shared_source source = { buf_str(&files), read_source, bytes, SPACE_FOR_REPAIR,
                                        false };
        assert_err(store_put_shared(t.s, &key, &meta, &source, &p), ERR_NO_SPACE);
        source.replaces = true;
        source.purpose = SPACE_FOR_REPLACEMENT;
        assert_ok(store_put_shared(t.s, &key, &meta, &source, &p));
        atomic_store(&t.s->starved, NULL);
        assert_int_equal(count_files(NULL, NULL), 1);
        store_put_abort(p);
}

static void test_malformed_list(void **state)
{
        (void)state;
        struct obj_key key = test_key("o");
        for (uint64_t size = SIZE - 1; size <= SIZE + 1; size += 2) {
                AUTO_BUF struct buf files = BUF_INIT;
                struct put *p;
                buf_addc(&files, 1);
                record_chunk_add(&files, &(struct record_chunk){ { .hi = 1 }, size });
                const struct shared_source from = { buf_str(&files), read_source, bytes,
                                                    SPACE_FOR_REPAIR, false };
                const struct obj_meta m = { .size = SIZE, .cksum = STR("") };
                assert_err(store_put_shared(t.s, &key, &m, &from, &p), ERR_MALFORMED);
        }
}

/* Records that cannot be spread need the file on each disk that one of them goes to. */
static void test_growth_without_spreading(void **state)
{
        (void)state;
        struct obj_key first = test_key("a");
        struct content *c;
        uint64_t growth;
        unsigned disk = 0;
        bool changed;
        policy.may_spread = false;
        assert_ok(test_put(t.s, "a", data));
        assert_ok(store_open_object(t.s, &first, &c));
        for (unsigned i = 0, linked = 0; linked < 12; i++) {
                char name[16];
                struct put *p;
                snprintf(name, sizeof(name), "copy%u", i);
                struct obj_key key = test_key(name);
                AUTO_ERR struct err *elsewhere = store_put_link(t.s, &key, c, &p);
                if (!elsewhere)
                        commit(p);
                linked += !elsewhere;
        }
        content_unref(c);
        assert_int_equal(count_files(NULL, &disk), 1);
        assert_ok(shared_growth(t.s->mp[disk], &growth));
        assert_int_equal(growth, (DISKS - 2) * SIZE);
        assert_ok(store_mountpath_detach(t.s, t.path[disk], false, &changed));
        assert_in_range(count_files(NULL, NULL), 1, DISKS - 1);
        assert_content(t.s, "a", data);
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
        const struct CMUnitTest tests[] = {
                CASE(test_detach),
                CASE(test_rechunk),
                CASE(test_arrival),
                CASE(test_only_equal_bytes),
                CASE(test_source_has_one_name),
                CASE(test_oldest_copy_is_found),
                CASE(test_file_is_renamed_during_comparison),
                CASE(test_damaged_file_is_replaced_once),
                CASE(test_last_name_of_a_damaged_file),
                CASE(test_repair_links_on_a_full_disk),
                CASE(test_malformed_list),
                CASE(test_growth_without_spreading),
        };
        for (size_t i = 0; i < sizeof(bytes); i += 8)
                memcpy(bytes + i, &(uint64_t){ hash_mix(i) }, 8);
        return cmocka_run_group_tests(tests, NULL, NULL);
}
