/* fsck on rows, contents and files that no crash leaves: made by hand, put back, or somebody else's. */
#include "store/fsck/test_fsck.h"

#ifdef ORLOP_STORE_MEM

/* The double forgets what it held when it is closed: there is nothing to check. */
int main(void)
{
        return 0;
}

#else

struct sought {
        int dirfd;
        unsigned found;
};

static struct err *look_for_nonsense(void *arg, const char *name, unsigned char type)
{
        struct sought *s = arg;
        AUTO_BUF struct buf b = BUF_INIT;

        if (type != DT_REG || !str_ends(str_of(name), STR(".row")))
                return NULL;
        TRY(file_read_all(s->dirfd, name, 1 << 20, &b));
        s->found += memmem(b.p, b.n, "nonsense", 8) != NULL;
        return NULL;
}

/* Rows that were set aside with their values. */
static unsigned nonsense_aside(void)
{
        char dir[256];
        AUTO_FD int fd = -1;
        struct sought s = { .found = 0 };

        (void)snprintf(dir, sizeof(dir), "%.95s/orlop/quarantine", paths[0]);
        assert_ok(file_open_dir(AT_FDCWD, dir, &fd));
        s.dirfd = fd;
        assert_ok(file_each(fd, ".", look_for_nonsense, &s));
        return s.found;
}

/* Rows that are not ours, or say nothing, are found and set aside, in whichever family they lie. */
static void test_foreign_rows(void **state)
{
        char part_buf[UPLOAD_KEY_MAX], append_buf[UPLOAD_KEY_MAX];
        const struct str part = upload_row_key(&(struct upload_key){ BUCKET, UPLOAD_ROW_PART, "0123456789abcdef", 1 }, part_buf);
        const struct str append = upload_row_key(&(struct upload_key){ BUCKET, UPLOAD_ROW_APPEND, "0123456789abcdef", 0 }, append_buf);
        char later_buf[RECORD_KEY_MAX], gone_buf[RECORD_KEY_MAX], large_buf[RECORD_KEY_MAX], later[] = "\x7f from a later version";
        const struct str later_key = record_key_bound(BUCKET, STR("later"), later_buf), large_key = record_key_bound(BUCKET, STR("large1"), large_buf);
        char small[RECORD_SMALL_HEAD + 5];
        const struct {
                enum records_family family;
                struct str key, value;
                bool orphan;
        } rows[] = {
                { RECORDS_OBJECTS, STR("x"), STR("nonsense"), false },
                { RECORDS_OBJECTS, later_key, { later, sizeof(later) }, false },
                { RECORDS_SMALL, STR("x"), STR("nonsense"), true },
                { RECORDS_SMALL, record_key_bound(BUCKET, STR("gone"), gone_buf), STR("nonsense"), true },
                { RECORDS_SMALL, large_key, { small, sizeof(small) }, true }, /* whole, but that is a large one */
                { RECORDS_UPLOADS, part, STR("nonsense"), false },
                { RECORDS_UPLOADS, append, STR("nonsense"), false },
                { RECORDS_UPLOADS, STR("x"), STR("nonsense"), false }, /* the last: see below */
        };
        uint32_t crc = hash_crc32c(hash_crc32c(0, later_key.p, later_key.n), later, sizeof(later) - 4);
        struct hand one;

        (void)state;
        memcpy(later + sizeof(later) - 4, &crc, 4);
        memcpy(small + RECORD_SMALL_HEAD, "bytes", 5);
        record_small_head(large_key, (struct content_id){ .hi = 1, .lo = 1 }, STR("bytes"), small);
        populate();
        close_store();
        one = hand_open(0);
        hand_put(&one, rows[ARRAY_LEN(rows) - 1].family, rows[ARRAY_LEN(rows) - 1].key, STR("nonsense"));
        hand_close(&one, false);
        assert_true(fails_with(FSCK_REPAIR, "rename:1+:EIO")); /* nothing is taken away before the loss is noted */
        assert_int_equal(quarantined(), 0);
        for (unsigned i = 0; i < 2; i++) {
                struct hand h = hand_open(0);
                struct fsck_report r;
                unsigned orphans = 0;

                for (unsigned j = 0; j < ARRAY_LEN(rows); j++) {
                        hand_put(&h, rows[j].family, rows[j].key, rows[j].value);
                        orphans += rows[j].orphan;
                }
                hand_close(&h, false);
                r = check(FSCK_CHECK);
                assert_int_equal(r.corrupt, ARRAY_LEN(rows) - orphans);
                assert_int_equal(r.orphans, orphans);
                assert_non_null(strstr(said, "upload in progress"));
                r = check(i ? FSCK_REBUILD : FSCK_REPAIR);
                assert_int_equal(r.repaired, ARRAY_LEN(rows));
                assert_int_equal(nonsense_aside(), (i + 1) * (ARRAY_LEN(rows) - 2)); /* all but the later and the large one's */
                assert_clean();
        }
        open_store();
        assert_int_equal(readable("small", 20, SMALL), 20);
        assert_int_equal(readable("large", 10, LARGE), 10);
}

/* A lost write: a record with the small content of an earlier one, whose checksum is right. Or with one that is longer than it says. */
static void test_old_content_back(void **state)
{
        AUTO_BUF struct buf old = BUF_INIT, value = BUF_INIT, shorter = BUF_INIT;
        char raw[RECORD_KEY_MAX];
        struct record r;
        struct hand h;

        (void)state;
        put("small0", SMALL);
        put("small1", SMALL);
        put("small2", SMALL);
        close_store();
        h = hand_open(0);
        assert_true(hand_get(&h, RECORDS_SMALL, "small0", &old));
        hand_close(&h, false);
        open_store();
        put("small0", SMALL);
        close_store();
        h = hand_open(0);
        hand_put(&h, RECORDS_SMALL, record_key_bound(BUCKET, STR("small0"), raw), buf_str(&old));
        assert_true(hand_get(&h, RECORDS_OBJECTS, "small1", &value));
        struct str k = record_key_bound(BUCKET, STR("small1"), raw);
        assert_ok(record_decode(k, buf_str(&value), &r));
        r.size--;
        record_encode(k, &r, &shorter);
        hand_put(&h, RECORDS_OBJECTS, k, buf_str(&shorter));
        hand_close(&h, false);
        assert_int_equal(check(FSCK_CHECK).corrupt, 2);
        assert_non_null(strstr(said, "another version"));
        assert_int_equal(check(FSCK_REPAIR).corrupt, 2);
        assert_clean();
        open_store();
        assert_int_equal(readable("small", 3, SMALL), 1);
}

/* A content file with these bytes that says this of itself. */
static void plant(const struct obj_key *key, const struct record *r, const char *bytes)
{
        AUTO_BUF struct buf self = BUF_INIT;
        struct content_writer *w;
        struct content_dir *d;
        AUTO_FD int fd = -1;
        char dir[256];

        (void)snprintf(dir, sizeof(dir), "%s/orlop", paths[0]);
        assert_ok(file_open_dir(AT_FDCWD, dir, &fd));
        assert_ok(content_dir_open(fd, &d));
        assert_ok(content_writer_new(d, -1, &w));
        assert_ok(content_writer_write(w, bytes, strlen(bytes)));
        record_self_encode(key, r, &self);
        assert_ok(content_writer_finish(w, buf_str(&self), false));
        content_dir_close(d);
}

/* Of contents that describe themselves wrongly no object is made; of an older version that came from another node one is. */
static void test_planted_contents(void **state)
{
        struct record r = { .stamp = { 1000, 1 }, .version = 1, .where = RECORD_FILE, .size = 5 };
        char name[OBJECT_KEY_MAX];
        struct obj_key older = { BUCKET, object_version_key(STR("older"), 1000, name) }, key = key_of("older");
        struct content *c;

        (void)state;
        close_store();
        plant(&(struct obj_key){ BUCKET, STR("good") }, &r, "bytes");
        plant(&(struct obj_key){ BUCKET, STR("longer") }, &r, "more bytes");
        r.where = RECORD_EMPTY;
        r.size = 0;
        plant(&(struct obj_key){ BUCKET, STR("none") }, &r, "bytes");
        r.where = RECORD_FILE;
        r.size = 5;
        r.has_id = true;
        plant(&older, &r, "older");
        lose_records(0);
        assert_int_equal(check(FSCK_REBUILD).rebuilt, 2);
        assert_non_null(strstr(said, "another size"));
        assert_non_null(strstr(said, "is the current one now"));
        assert_int_equal(quarantined(), 2); /* the longer one, and the directory that the engine left */
        open_store();
        assert_ok(store_open_object(store, &key, &c));
        assert_int_equal(content_meta(c)->size, 5);
        content_unref(c);
}

/* Contents that the disk does not give are no objects yet, and nobody takes them for garbage: the next rebuild has them. */
static void test_unreadable_contents(void **state)
{
        uint64_t files, bytes;
        bool unread = false;

        (void)state;
        populate();
        close_store();
        lose_records(0);
        for (unsigned n = 1; n < 200 && !unread; n = n * 3 / 2 + 1) {
                char spec[32];

                (void)snprintf(spec, sizeof(spec), "pread:%u+:EIO", n);
                (void)fails_with(FSCK_REBUILD, spec);
                unread = strstr(said, "cannot be rebuilt") && strstr(said, "Input/output error");
        }
        assert_true(unread);
        (void)check(FSCK_REPAIR);
        open_store();
        assert_true(readable("large", 10, LARGE) < 10);
        assert_ok(store_cleanup(store, 0, &files, &bytes));
        close_store();
        (void)check(FSCK_REBUILD);
        open_store();
        assert_int_equal(readable("large", 10, LARGE), 10);
}

/* Values of the engine's blob files: one whose copy in the log is damaged comes back from there; with the files they are gone, and nothing else is. */
static void test_values_apart(void **state)
{
        AUTO_BUF struct buf value = BUF_INIT;
        char raw[RECORD_KEY_MAX], path[512];
        struct hand h;

        (void)state;
        put("large0", SMALL); /* is overwritten by a large one: what is left of it in a blob file is nobody's */
        close_store();
        open_store();
        populate();
        close_store();
        h = hand_open(0);
        assert_true(hand_get(&h, RECORDS_SMALL, "small3", &value));
        value.p[100] = (char)(value.p[100] ^ 1);
        hand_put(&h, RECORDS_SMALL, record_key_bound(BUCKET, STR("small3"), raw), buf_str(&value));
        hand_close(&h, true);
        damage_manifest();
        assert_int_equal(check(FSCK_REPAIR).repaired, 1);
        assert_non_null(strstr(said, "saved as quarantine/records-"));
        assert_non_null(strstr(said, "were recovered from blob files"));
        assert_clean();
        open_store();
        assert_int_equal(readable("small", 20, SMALL), 20);
        close_store();
        while (record_file(".blob", 0, path))
                assert_int_equal(unlink(path), 0);
        damage_manifest();
        (void)check(FSCK_REPAIR);
        assert_null(strstr(said, "were recovered"));
        (void)snprintf(path, sizeof(path), "%s/orlop/records/theirs", paths[0]); /* is left alone */
        assert_int_equal(mkdir(path, 0700), 0);
        damage_manifest();
        (void)check(FSCK_REPAIR);
        assert_clean();
        open_store();
        assert_int_equal(readable("small", 20, SMALL), 0);
        assert_int_equal(readable("large", 10, LARGE), 10);
}

/* An append that was to become an object, and did not: its content is finished already. Its bytes are kept. */
static void test_finished_append(void **state)
{
        struct obj_key key = key_of("log");
        AUTO_FREE char *bytes = calloc(1, LARGE);
        struct put_attrs a = attrs;
        struct put_result r;
        struct content *c;
        struct put *w;
        char id[17], work[256];

        (void)state;
        a.cond = (struct obj_cond){ .kind = COND_PRESENT };
        assert_ok(store_append_begin(store, &key, STR_NONE, id, &w));
        assert_ok(store_put_write(w, bytes, LARGE));
        assert_ok(store_append_end(w, false));
        assert_err(test_flush(store, &key, str_of(id), &a, &r), ERR_PRECONDITION);
        close_store();
        assert_clean();
        assert_int_equal(check(FSCK_REPAIR).repaired, 0);
        open_store();
        assert_ok(test_flush(store, &key, str_of(id), &attrs, &r));
        assert_ok(store_open_object(store, &key, &c));
        assert_int_equal(content_meta(c)->size, LARGE);
        content_unref(c);
        assert_ok(store_append_begin(store, &key, STR_NONE, id, &w)); /* the content of an unfinished one is lost */
        assert_ok(store_put_write(w, bytes, LARGE));
        assert_ok(store_append_end(w, false));
        close_store();
        (void)snprintf(work, sizeof(work), "%.95s/orlop/work", paths[0]);
        assert_ok(file_remove_tree(AT_FDCWD, work));
        assert_int_equal(check(FSCK_REPAIR).missing, 1);
        assert_clean();
}

/* Copies on three disks: those that belong to the newest stay, one that a lost disk kept goes, and a disk may have none. */
static void three_disks(unsigned copies)
{
        assert_ok(store_bucket_copies(store, BUCKET, 2));
        populate();
        close_store();
        open_on(path_list, 2, "t"); /* the third is away */
        assert_ok(store_bucket_copies(store, BUCKET, copies));
        for (unsigned i = 0; i < 10; i++) {
                char name[32];

                (void)snprintf(name, sizeof(name), "large%u", i);
                put(name, LARGE + 1);
        }
        close_store();
        assert_true(check(FSCK_CHECK).orphans > 0);
        assert_true(check(FSCK_REPAIR).repaired > 0);
        assert_clean();
        open_store();
        assert_int_equal(readable("large", 10, LARGE + 1), 10);
        assert_int_equal(readable("small", 20, SMALL), 20);
        close_store();
        lose_records(2); /* the others are judged without it */
        assert_int_equal(check(FSCK_CHECK).corrupt, 1);
}

static void test_three_disks(void **state)
{
        (void)state;
        three_disks(1);
}

static void test_three_disks_mirrored(void **state)
{
        (void)state;
        three_disks(2);
}

/* A disk of another cluster, a path that is too long, a high-water of stamps that is none. */
static void test_disks(void **state)
{
        struct store_options o = { .paths = path_list + 1, .npaths = 1, .cluster_uuid = "another", .target_id = "t", .node = 1 };
        char path[800];
        const char *list = path;
        struct fsck_report r;
        struct hand h;
        size_t n;

        (void)state;
        populate();
        close_store();
        assert_ok(store_open(&o, &store));
        close_store();
        assert_err(store_fsck(path_list, 2, FSCK_CHECK, say, NULL, &r), ERR_FOREIGN);
        n = (size_t)snprintf(path, sizeof(path), "%s", paths[0]);
        while (n < 600)
                n += (size_t)snprintf(path + n, sizeof(path) - n, "/.");
        assert_err(store_fsck(&list, 1, FSCK_CHECK, say, NULL, &r), ERR_INVALID);
        h = hand_open(0);
        hand_put(&h, RECORDS_META, STR("hlc"), STR("?"));
        hand_close(&h, false);
        change_record("large0", RECORDS_OBJECTS, false, 9);
        assert_int_equal(check(FSCK_REBUILD).rebuilt, 1);
        open_store();
        assert_int_equal(readable("large", 10, LARGE), 10);
}

#define TEST(fn) cmocka_unit_test_setup_teardown(fn, setup, teardown)

int main(void)
{
        const struct CMUnitTest tests[] = {
                TEST(test_foreign_rows),     TEST(test_old_content_back), TEST(test_planted_contents), TEST(test_unreadable_contents),
                TEST(test_values_apart),     TEST(test_finished_append),  TEST(test_disks),
                cmocka_unit_test_setup_teardown(test_three_disks, setup3, teardown),
                cmocka_unit_test_setup_teardown(test_three_disks_mirrored, setup3, teardown),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}

#endif
