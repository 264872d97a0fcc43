/* fsck on directories that were damaged on purpose: what it finds, what it sets aside, what it rebuilds, and that it
 * leaves whole things alone. */
#include "store/fsck/test_fsck.h"
#include "store/records/journal.h"

#ifdef ORLOP_STORE_MEM

/* The double forgets what it held when it is closed: there is nothing to check. */
int main(void)
{
        return 0;
}

#else

static void test_whole(void **state)
{
        const char *many[STORE_MOUNTPATHS_MAX + 1];
        struct fsck_report r;

        (void)state;
        populate();
        assert_err(store_fsck(path_list, 1, FSCK_CHECK, say, NULL, &r), ERR_IN_USE);
        close_store();
        progress_lines = 0;
        int64_t began = clock_mono_ns();
        r = check(FSCK_CHECK);
        assert_in_range(progress_lines, 1, 1 + (uint64_t)(clock_mono_ns() - began) / NS_PER_SEC); /* one a second */
        assert_int_equal(r.objects, OBJECTS);
        assert_int_equal(r.bytes, 20 * SMALL + 10 * LARGE + 500000 + 70000);
        assert_int_equal(r.contents, CONTENTS);
        assert_clean();
        assert_false(fails_with(FSCK_CHECK, "get:1+:EIO"));
        assert_non_null(strstr(said, "Input/output error"));
        assert_false(fails_with(FSCK_CHECK, "get:7:EIO")); /* one that passes is none */
        assert_true(met_fault);
        assert_string_equal(said, "");
        r = check(FSCK_REPAIR); /* finds nothing to do */
        assert_int_equal(r.repaired + r.rebuilt, 0);
        assert_string_equal(said, "");
        r = check(FSCK_REBUILD);
        assert_int_equal(r.repaired + r.rebuilt, 0);
        assert_int_equal(quarantined(), 0);
        assert_err(store_fsck(&(const char *){ "/nonexistent" }, 1, FSCK_CHECK, say, NULL, &r), ERR_NOT_FOUND);
        assert_err(store_fsck(path_list, 0, FSCK_CHECK, say, NULL, &r), ERR_INVALID);
        for (unsigned i = 0; i < ARRAY_LEN(many); i++)
                many[i] = "/nonexistent";
        assert_err(store_fsck(many, STORE_MOUNTPATHS_MAX, FSCK_CHECK, say, NULL, &r), ERR_NOT_FOUND);
        assert_err(store_fsck(many, STORE_MOUNTPATHS_MAX + 1, FSCK_CHECK, say, NULL, &r), ERR_INVALID);
        open_store();
        assert_int_equal(readable("small", 20, SMALL), 20);
        assert_int_equal(readable("large", 10, LARGE), 10);
        assert_ok(get("chunks0", 500000));
        assert_ok(get("chunks1", 70000));
}

static void test_corrupt_content(void **state)
{
        static const off_t places[] = { 0, LARGE / 2, LARGE - 1, LARGE + 1, -1, -30 };
        struct fsck_report r;
        char path[400];

        (void)state;
        populate();
        close_store();
        for (unsigned i = 0; i < ARRAY_LEN(places); i++) {
                content_path(path);
                flip(path, places[i]);
                r = check(FSCK_CHECK);
                assert_int_equal(r.corrupt, 1);
                assert_non_null(strstr(said, "large")); /* by name */
                flip(path, places[i]);
                assert_clean();
        }
        flip(path, 5);
        r = check(FSCK_REPAIR);
        assert_int_equal(r.corrupt, 1);
        assert_int_equal(r.repaired, 1);
        assert_int_equal(quarantined(), 2); /* row and content */
        assert_clean();
        open_store();
        assert_int_equal(readable("large", 10, LARGE), 9);
        assert_int_equal(readable("small", 20, SMALL), 20);
}

static void test_missing_and_orphans(void **state)
{
        struct fsck_report r;
        char path[400], moved[420];

        (void)state;
        populate();
        close_store();
        content_path(path);
        (void)snprintf(moved, sizeof(moved), "%s.away", path);
        assert_int_equal(rename(path, moved), 0);
        r = check(FSCK_CHECK);
        assert_int_equal(r.missing, 1);
        assert_int_equal(rename(moved, path), 0);
        assert_clean();

        for (unsigned i = 0; i < 2; i++) { /* contents without a record, where no record was lost: garbage */
                change_record(i ? "large4" : "large3", RECORDS_OBJECTS, true, 0);
                change_record(i ? "small4" : "small3", RECORDS_OBJECTS, true, 0);
                r = check(FSCK_CHECK);
                assert_int_equal(r.orphans, 2);
                r = check(i ? FSCK_REBUILD : FSCK_REPAIR);
                assert_int_equal(r.orphans, 2);
                assert_int_equal(r.repaired, 2);
                assert_clean();
        }
        open_store();
        assert_int_equal(readable("large", 10, LARGE), 8);
        assert_int_equal(readable("small", 20, SMALL), 18);
}

/* What a repair takes from the records a later rebuild gives back: nobody removes the contents in between. */
static void test_corrupt_records(void **state)
{
        struct fsck_report r;
        uint64_t files, bytes;

        (void)state;
        populate();
        close_store();
        change_record("large4", RECORDS_OBJECTS, false, 9);
        change_record("small4", RECORDS_SMALL, false, 100);
        change_record("small5", RECORDS_OBJECTS, false, 5);
        r = check(FSCK_CHECK);
        assert_int_equal(r.corrupt, 3);
        r = check(FSCK_REPAIR); /* the content of large4 may be somebody's: it stays */
        assert_int_equal(r.corrupt, 3);
        assert_true(quarantined() >= 3);
        r = check(FSCK_REPAIR);
        assert_int_equal(r.corrupt, 0);
        open_store();
        assert_int_equal(readable("large", 10, LARGE), 9);
        assert_int_equal(readable("small", 20, SMALL), 18);
        assert_ok(store_cleanup(store, 0, &files, &bytes));
        close_store();
        assert_int_equal(check(FSCK_ACCEPT_LOSS).rebuilt, 1);
        assert_clean();
        open_store();
        assert_int_equal(readable("large", 10, LARGE), 10);
}

/* A repair in which a call fails is finished by the next one, and takes nothing that was whole for damaged. */
static void test_failed_repair(void **state)
{
        static const char *const classes[] = { "open", "pread", "write", "fsync", "rename", "records" };
        unsigned failed = 0;

        (void)state;
        populate();
        close_store();
        for (unsigned c = 0; c < ARRAY_LEN(classes); c++) {
                char name[32], spec[64];

                (void)snprintf(name, sizeof(name), "small%u", c);
                change_record(name, RECORDS_OBJECTS, false, 5);
                for (unsigned n = 1; n < 40; n = n * 2 + 1) {
                        struct fsck_report r;
                        struct err *e;

                        (void)snprintf(spec, sizeof(spec), "%s:%u:EIO", classes[c], n);
                        assert_ok(fault_set(str_of(spec)));
                        said_n = 0;
                        e = store_fsck(path_list, npaths, FSCK_REPAIR, say, NULL, &r);
                        assert_ok(fault_set(STR_NONE));
                        failed += e != NULL;
                        err_free(e);
                }
        }
        print_message("%u repairs failed\n", failed);
        assert_true(failed > ARRAY_LEN(classes));
        (void)check(FSCK_REPAIR);
        assert_int_equal(check(FSCK_CHECK).corrupt, 0);
        open_store();
        assert_int_equal(readable("small", 20, SMALL), 20 - ARRAY_LEN(classes));
        assert_int_equal(readable("large", 10, LARGE), 10);
}

/* No change of a repair or a rebuild fails without its saying so. */
static void test_failed_writes(void **state)
{
        char name[32], spec[32];

        (void)state;
        populate();
        close_store();
        met_fault = true;
        for (unsigned n = 1; met_fault; n++) { /* a record, a small content, an orphan, a high-water */
                (void)snprintf(name, sizeof(name), "small%u", 2 * n);
                change_record(name, RECORDS_OBJECTS, false, 9);
                (void)snprintf(name, sizeof(name), "small%u", 2 * n + 1);
                change_record(name, RECORDS_SMALL, false, 100);
                (void)snprintf(spec, sizeof(spec), "records:%u:EIO", n);
                assert_true(fails_with(FSCK_REPAIR, spec) == met_fault);
                (void)check(FSCK_REPAIR);
        }
        met_fault = true;
        for (unsigned n = 1; met_fault; n++) {
                lose_records(0);
                (void)snprintf(spec, sizeof(spec), "records:%u:EIO", n);
                assert_true(fails_with(FSCK_REBUILD, spec) == met_fault);
        }
        open_store();
        assert_int_equal(readable("large", 10, LARGE), 10);
        close_store();
        met_fault = true;
        for (unsigned n = 1; met_fault; n++) {
                damage_manifest();
                (void)snprintf(spec, sizeof(spec), "fsync:%u+:EIO", n);
                assert_true((fails_with(FSCK_REPAIR, spec) || strstr(said, "could not be repaired")) == met_fault);
                (void)check(FSCK_REPAIR);
        }
        open_store();
        assert_int_equal(readable("large", 10, LARGE), 10);
}

/* What a rebuild that was broken off has not made yet, the next one makes; until then nothing is "not found". */
static void test_failed_rebuild(void **state)
{
        struct store_options o = { .paths = path_list, .npaths = 1, .cluster_uuid = "c", .target_id = "t", .node = 1 };
        static const char *const faults[] = { "records:1:ENOSPC", "records:4:ENOSPC", "records:9:ENOSPC" };

        (void)state;
        populate();
        for (unsigned i = 0; i < ARRAY_LEN(faults); i++) {
                close_store();
                lose_records(0);
                assert_true(fails_with(FSCK_REBUILD, faults[i]));
                assert_err(store_open(&o, &store), ERR_CORRUPT);
                (void)check(FSCK_REPAIR);
                assert_err(store_open(&o, &store), ERR_CORRUPT);
                (void)check(FSCK_REBUILD);
                open_store();
                assert_int_equal(readable("large", 10, LARGE), 10);
                assert_ok(get("chunks0", 500000));
        }
}

static void test_rebuild_one(void **state)
{
        struct fsck_report r;

        (void)state;
        populate();
        close_store();
        change_record("large4", RECORDS_OBJECTS, false, 9);
        change_record("chunks0", RECORDS_OBJECTS, false, 9);
        change_record("small4", RECORDS_OBJECTS, false, 9);
        r = check(FSCK_ACCEPT_LOSS);
        assert_int_equal(r.corrupt, 3);
        assert_int_equal(r.rebuilt, 2);
        assert_int_equal(r.lost, 1);
        assert_clean();
        open_store();
        assert_int_equal(readable("large", 10, LARGE), 10);
        assert_int_equal(readable("small", 20, SMALL), 19);
        assert_ok(get("chunks0", 500000));
        assert_ok(get("chunks1", 70000));
}

static void test_rebuild_all(void **state)
{
        struct fsck_report r;
        char dir[256], moved[300];
        struct obj_key from = key_of("large7"), to = key_of("renamed0"), chunks = key_of("chunks1"),
                       other = key_of("renamed1");

        (void)state;
        populate();
        put("large2", LARGE); /* a newer version; the former waits in trash */
        assert_ok(store_rename(store, &from, &to, false));
        assert_ok(store_rename(store, &chunks, &other, false));
        close_store();
        (void)snprintf(dir, sizeof(dir), "%s/orlop/records", paths[0]);
        (void)snprintf(moved, sizeof(moved), "%s.lost", dir);
        assert_int_equal(rename(dir, moved), 0);
        r = check(FSCK_CHECK);
        assert_true(r.corrupt > 0);
        r = check(FSCK_REPAIR); /* not its business */
        assert_int_equal(r.rebuilt, 0);
        r = check(FSCK_REBUILD);
        assert_int_equal(r.rebuilt, 12);
        open_store();
        assert_int_equal(readable("large", 10, LARGE), 9);
        assert_ok(get("chunks0", 500000));
        assert_err(get("chunks1", 70000), ERR_NOT_FOUND);
        assert_err(get("large7", LARGE), ERR_NOT_FOUND);
        struct content *c;
        assert_ok(store_open_object(store, &to, &c));
        assert_ok(content_verify(c, 0, LARGE));
        content_unref(c);
        assert_ok(store_open_object(store, &other, &c));
        assert_ok(content_verify(c, 0, 70000));
        content_unref(c);
        put("large1", LARGE); /* its stamp is larger than all that were rebuilt */
        assert_ok(get("large1", LARGE));
}

/* Versions come back with their ids, in their order; the newest is the current one. */
static void test_rebuild_versions(void **state)
{
        char dir[256], moved[300];
        struct obj_key key = key_of("kept");
        uint64_t ids[3];
        struct scan *sc;
        struct str name;
        struct obj_meta m;

        (void)state;
        for (unsigned i = 0; i < 3; i++)
                ids[i] = put_version("kept", LARGE);
        close_store();
        (void)snprintf(dir, sizeof(dir), "%s/orlop/records", paths[0]);
        (void)snprintf(moved, sizeof(moved), "%s.lost", dir);
        assert_int_equal(rename(dir, moved), 0);
        assert_int_equal(check(FSCK_REBUILD).rebuilt, 3);
        open_store();
        assert_ok(store_scan_open_versions(store, key.bid, key.name, STR_NONE, false, &sc));
        for (unsigned i = 3; i-- > 0;) {
                assert_true(store_scan_next(sc, false, &name, &m));
                assert_true(obj_version_id(&m) == ids[i] && object_is_older(name) == (i < 2));
        }
        assert_false(store_scan_next(sc, false, &name, &m));
        assert_ok(store_scan_close(sc));
        assert_ok(store_drop_version(store, &key, ids[2], NULL, false));
        assert_ok(store_drop_version(store, &key, ids[0], NULL, false));
}

/* Whatever happens to the files of the engine: fsck says so, never crashes, and what it leaves can be opened. */
static void test_engine_files(void **state)
{
        static const char *const files[] = { ".sst", ".blob", "MANIFEST", "CURRENT" };
        bool cut = false;

        (void)state;
        teardown(NULL);
        for (unsigned i = 0; i < ARRAY_LEN(files); i++) {
                bool more = true;

                for (unsigned where = 0; where < 3 || more; where++) { /* in each of them */
                        struct fsck_report r;
                        char path[512];
                        struct stat st;

                        setup_n(1);
                        populate();
                        close_store();
                        more = record_file(files[i], where, path);
                        assert_true(path[0]);
                        assert_int_equal(stat(path, &st), 0);
                        flip(path, st.st_size * (where % 3 + 1) / 4);
                        r = check(FSCK_CHECK);
                        cut |= strstr(said, "records from here on") != NULL;
                        if (r.corrupt == 0)
                                assert_int_equal(r.objects, OBJECTS); /* a bit that means nothing */
                        r = check(FSCK_ACCEPT_LOSS);
                        open_store();
                        assert_int_equal(readable("large", 10, LARGE), 10);
                        assert_ok(get("chunks0", 500000));
                        assert_true(readable("small", 20, SMALL) >= 19 || r.lost == 20); /* a blob, or a whole table */
                        close_store();
                        (void)check(FSCK_REPAIR); /* what uploads in progress left */
                        assert_clean();
                        teardown(NULL);
                }
        }
        assert_true(cut);
        setup_n(1);
}

/* The engine's own repair forgets which blob files there are, and its next compaction would end all writes. */
static void test_repaired_records_go_on(void **state)
{
        (void)state;
        populate();
        close_store();
        damage_manifest();
        assert_int_equal(check(FSCK_REPAIR).corrupt, 1);
        for (unsigned i = 0; i < 3; i++) {
                struct hand h = hand_open(0);

                records_compact(h.r, RECORDS_SMALL, STR_NONE, STR_NONE);
                hand_put(&h, RECORDS_META, STR("test"), STR("x"));
                hand_close(&h, false);
        }
        open_store();
        assert_int_equal(readable("small", 20, SMALL), 20);
        assert_int_equal(readable("large", 10, LARGE), 10);
        put("after", SMALL);
}

/* Small contents come back from the engine's files as they were last, wherever it has kept them and the older ones. A repair that can not
 * be ended leaves all for the next one. */
static void test_repair_small(void **state)
{
        char name[32];

        (void)state;
        for (unsigned i = 0; i < 12; i++) { /* contents below 512 bytes are kept with their rows, others in blob files */
                (void)snprintf(name, sizeof(name), "small%u", i);
                put(name, i % 2 ? SMALL : 100);
                if (i % 3 == 0) {
                        close_store();
                        open_store();
                }
                put(name, i < 6 ? SMALL : 100);
        }
        close_store();
        damage_manifest();
        assert_true(fails_with(FSCK_REPAIR, "rename:1+:EIO"));
        assert_false(fails_with(FSCK_REPAIR, "get:1+:EIO"));
        assert_non_null(strstr(said, "records could not be repaired"));
        (void)check(FSCK_REPAIR);
        assert_non_null(strstr(said, "records were repaired"));
        open_store();
        for (unsigned i = 0; i < 12; i++) {
                (void)snprintf(name, sizeof(name), "small%u", i);
                assert_ok(get(name, i < 6 ? SMALL : 100));
        }
}

enum { MANY = 400 }; /* records for several blocks */

static void hold(const char *name, size_t n)
{
        struct obj_key key = key_of(name);
        AUTO_BUF struct buf custom = BUF_INIT;
        char text[64];

        (void)snprintf(text, sizeof(text), "hold of %s, %zu", name, n);
        buf_add_lstr(&custom, STR("hold"));
        buf_add_lstr(&custom, str_of(text));
        assert_ok(store_set_custom(store, &key, buf_str(&custom), false, true));
}

static bool is_held(const char *name)
{
        struct obj_key key = key_of(name);
        struct content *c;
        AUTO_ERR struct err *e = store_open_object(store, &key, &c);

        if (e)
                return false;
        assert_true(store_custom_get(content_meta(c)->custom, STR("hold")).n > 0); /* never without it */
        content_unref(c);
        return true;
}

/* An older table has the records without their holds. */
static void populate_held(void)
{
        struct obj_key deleted = key_of("deleted");
        char name[32];

        put("deleted", SMALL);
        for (unsigned round = 0; round < 2; round++) {
                for (unsigned i = 0; i < MANY; i++) {
                        (void)snprintf(name, sizeof(name), "dir/o%u", i);
                        (round ? hold : put)(name, i == 7 ? LARGE : i % 2 ? SMALL : 100);
                }
                if (round)
                        assert_ok(store_delete(store, &deleted, NULL, false));
                close_store();
                if (!round)
                        open_store();
        }
}

static off_t find_in_tables(const char *text, char path[static 512])
{
        for (unsigned i = 0; record_file(".sst", i, path); i++) {
                AUTO_BUF struct buf b = BUF_INIT;

                assert_ok(file_read_all(AT_FDCWD, path, 1 << 24, &b));
                const char *at = memmem(b.p, b.n, text, strlen(text));
                if (at)
                        return at - b.p;
        }
        fail_msg("no table has %s", text);
        return 0;
}

static void damage_table(const char *text, unsigned bytes)
{
        char path[512];
        off_t at = find_in_tables(text, path);

        for (unsigned i = 0; i < bytes; i++)
                flip(path, at + i);
}

static void assert_refused(enum fsck_mode mode, const char *text)
{
        char lacking[256];
        struct fsck_report r;
        said_n = 0;
        struct err *e = store_fsck(path_list, 1, mode, say, NULL, &r);

        if (!e || !strstr(e->msg, text))
                fail_msg("%s%s", said, e ? e->msg : "no refusal");
        assert_err(e, ERR_PRECONDITION);
        (void)snprintf(lacking, sizeof(lacking), "%s/orlop/lacking", paths[0]);
        assert_int_equal(access(lacking, F_OK), -1);
        assert_int_equal(quarantined(), 0);
}

/* Only the damaged record of a small object is lost, and only when the operator accepts that. */
static void test_damaged_table(void **state)
{
        AUTO_BUF struct buf saved = BUF_INIT;
        char name[256], want[SMALL];

        (void)state;
        populate_held();
        damage_table("hold of dir/o1,", 2);
        damage_table("hold of dir/o300,", 1);
        damage_table("hold of dir/o7,", 2);
        assert_refused(FSCK_REPAIR, "1 small objects");
        assert_refused(FSCK_REBUILD, "1 small objects");
        assert_int_equal(check(FSCK_ACCEPT_LOSS).lost, 1);
        assert_clean();
        (void)snprintf(name, sizeof(name), "%s/orlop/quarantine/objects/%016llx/dir/o1", paths[0], (unsigned long long)BUCKET);
        assert_ok(file_read_all(AT_FDCWD, name, SMALL, &saved));
        fill("dir/o1", want, SMALL);
        assert_true(str_eq(buf_str(&saved), (struct str){ want, SMALL }));
        open_store();
        for (unsigned i = 0; i < MANY; i++) {
                (void)snprintf(name, sizeof(name), "dir/o%u", i);
                assert_int_equal(is_held(name), i != 1);
        }
        assert_err(get("deleted", SMALL), ERR_NOT_FOUND);
}

/* The second record cannot be identified any more, so its earlier state is only suspect. */
static void test_unreadable_key(void **state)
{
        (void)state;
        populate_held();
        damage_table("hold of dir/o201,", 2);
        damage_table("hold of dir/o202,", 2);
        assert_refused(FSCK_REBUILD, "1 objects may lack");
        assert_int_equal(check(FSCK_ACCEPT_LOSS).lost, 1);
        assert_non_null(strstr(said, "dir/o202 of bucket 0000000000000007 may lack"));
}

/* No known object is lost, but the damaged block may have had other rows. */
static void test_uncounted_loss(void **state)
{
        (void)state;
        populate_held();
        damage_table("hold of dir/o7,", 2);
        assert_refused(FSCK_REPAIR, "unknown number");
        assert_refused(FSCK_REBUILD, "At least 0 small");
        assert_true(check(FSCK_ACCEPT_LOSS).incomplete);
        open_store();
        assert_true(is_held("dir/o7"));
}

static void test_journal_gap(void **state)
{
        char path[512];

        (void)state;
        populate();
        atomic_store(&store->mp[0]->state, MOUNTPATH_FAILED); /* closes without a flush */
        close_store();
        (void)snprintf(path, sizeof(path), "%s/orlop/records/" JOURNAL_PREFIX "0", paths[0]);
        flip(path, 80);
        assert_refused(FSCK_REPAIR, "journal are lost");
        assert_refused(FSCK_REBUILD, "journal are lost");
        assert_true(check(FSCK_ACCEPT_LOSS).incomplete);
        open_store();
        assert_int_equal(readable("large", 10, LARGE), 10);
}

static void test_missing_table(void **state)
{
        char path[512];

        (void)state;
        populate_held();
        (void)find_in_tables("hold of", path);
        assert_int_equal(unlink(path), 0);
        assert_refused(FSCK_REPAIR, "1 tables are lost");
        assert_refused(FSCK_REBUILD, "1 tables are lost");
        assert_true(check(FSCK_ACCEPT_LOSS).incomplete);
        open_store();
        assert_ok(get("dir/o1", SMALL));
}

/* The metadata does not fit the footer of the data file. */
static void test_long_metadata(void **state)
{
        static const char bytes[LARGE];
        struct obj_key key = key_of("long");
        AUTO_BUF struct buf custom = BUF_INIT;
        struct put_result r;
        struct put *w;

        (void)state;
        buf_add_lstr(&custom, STR("hold"));
        buf_add_lstr(&custom, (struct str){ bytes, RECORD_SELF_MAX });
        assert_ok(store_put_begin(store, &key, -1, SPACE_FOR_CLIENT, &w));
        assert_ok(store_put_write(w, bytes, LARGE));
        assert_ok(store_put_commit(w, &(struct put_attrs){ .custom = buf_str(&custom) }, &r));
        close_store();
        lose_records(0);
        assert_true(check(FSCK_REBUILD).incomplete);
        open_store();
        assert_true(is_held("long"));
}

/* A repair of the database that fails does not cost the small objects. */
static void test_rebuild_unrepaired(void **state)
{
        char spec[64];
        unsigned refused = 0;

        (void)state;
        populate();
        close_store();
        for (unsigned n = 2; n < 18; n++) {
                damage_manifest();
                if (n % 2)
                        (void)snprintf(spec, sizeof(spec), "rename:%u+:EIO", n / 2);
                else /* the second time, too, but then no more */
                        (void)snprintf(spec, sizeof(spec), "rename:%u:EIO;rename:%u:EIO", n / 2, n / 2 + 1);
                (void)fails_with(FSCK_REBUILD, spec);
                refused += strstr(said, "could not be repaired") != NULL;
                (void)check(FSCK_REBUILD);
                open_store();
                assert_int_equal(readable("large", 10, LARGE), 10);
                assert_int_equal(readable("small", 20, SMALL), 20);
                close_store();
        }
        assert_true(refused > 0);
}

/* A lost file that the engine begins with must not pass for an empty store. */
static void test_lost_current(void **state)
{
        struct store_options o = {
                .paths = path_list, .npaths = 1, .cluster_uuid = "c", .target_id = "t", .node = 1, .small_max = 4096
        };
        char path[512];
        struct err *e;

        (void)state;
        populate();
        close_store();
        (void)record_file("CURRENT", 0, path);
        assert_int_equal(unlink(path), 0);
        e = store_open(&o, &store);
        assert_non_null(e);
        err_free(e);
        store = NULL;
        (void)check(FSCK_REBUILD);
        open_store();
        assert_int_equal(readable("large", 10, LARGE), 10);
        assert_int_equal(readable("small", 20, SMALL), 20);
}

/* Older records on another disk than the newest are found and removed. */
static void test_duplicates(void **state)
{
        struct hand h[2];

        (void)state;
        populate();
        close_store();
        assert_clean();
        for (unsigned i = 0; i < 2; i++)
                h[i] = hand_open(i);
        for (unsigned i = 0; i < 20; i++) {
                AUTO_BUF struct buf value = BUF_INIT, older = BUF_INIT;
                char name[32], raw[RECORD_KEY_MAX];
                struct record r;

                (void)snprintf(name, sizeof(name), "small%u", i);
                struct str k = record_key_bound(BUCKET, str_of(name), raw);
                unsigned from = !hand_get(&h[0], RECORDS_OBJECTS, name, &value);

                assert_true(from == 0 || hand_get(&h[1], RECORDS_OBJECTS, name, &value));
                assert_ok(record_decode(k, buf_str(&value), &r));
                r.where = RECORD_EMPTY;
                r.size = 0;
                r.stamp.hlc--;
                record_encode(k, &r, &older);
                hand_put(&h[1 - from], RECORDS_OBJECTS, k, buf_str(&older));
        }
        for (unsigned i = 0; i < 2; i++)
                hand_close(&h[i], false);
        assert_int_equal(check(FSCK_CHECK).orphans, 20);
        assert_int_equal(check(FSCK_REPAIR).repaired, 20);
        assert_clean();
        open_store();
        assert_int_equal(readable("small", 20, SMALL), 20);
}

/* Each disk was used alone, and has the same names. The newer objects stay, with all that belongs to them; nothing is left of the others, in the end also when
 * their removal fails now and then. */
static void test_disks_apart(void **state)
{
        (void)state;
        for (unsigned failures = 0; failures <= 8; failures += 8) {
                close_store();
                for (unsigned i = 0; i < 2; i++) {
                        open_on(&path_list[i], 1, "t");
                        put("small", SMALL + i);
                        put("large", LARGE + i);
                        put_chunks("chunks", 500000 + i, 3);
                        close_store();
                }
                assert_int_equal(check(FSCK_CHECK).orphans, 3);
                for (unsigned n = 1; n <= failures; n++) {
                        char spec[32] = "rename:1:EIO"; /* the first content that is still to go */

                        if (n > 3)
                                (void)snprintf(spec, sizeof(spec), "records:%u:EIO", n - 3);
                        assert_true(fails_with(FSCK_REPAIR, spec) == met_fault);
                }
                assert_int_equal(check(FSCK_REPAIR).repaired, failures ? 0 : 3);
                assert_clean();
                open_store();
                assert_ok(get("small", SMALL + 1));
                assert_ok(get("large", LARGE + 1));
                assert_ok(get("chunks", 500001));
        }
}

/* Of the contents of one name the newest is made an object again, on whichever disk it is met first, and whether the older one has its record still. */
static void test_rebuild_newest(void **state)
{
        (void)state;
        for (unsigned lost = 1; lost <= 2; lost++) {
                close_store();
                for (unsigned i = 2; i-- > 0;) {
                        open_on(&path_list[i], 1, "t");
                        put("large", LARGE + i);
                        close_store();
                }
                for (unsigned i = 0; i < lost; i++)
                        lose_records(i);
                assert_int_equal(check(FSCK_REBUILD).rebuilt, 1);
                open_store();
                assert_ok(get("large", LARGE));
        }
}

/* Objects that lay on another disk than the one they belong to are found there after a rebuild, too. */
static void test_rebuild_mixed(void **state)
{
        (void)state;
        close_store();
        open_on(path_list, 1, "t");
        populate();
        close_store();
        for (unsigned i = 0; i < 2; i++)
                lose_records(i);
        (void)check(FSCK_REBUILD);
        open_store();
        assert_int_equal(readable("large", 10, LARGE), 10);
}

/* Copies on other disks are no duplicates, and what was deleted is no object: a repair leaves all of them. */
static void test_copies(void **state)
{
        struct obj_key key = key_of("large7");
        char path[400];

        (void)state;
        assert_ok(store_bucket_copies(store, BUCKET, 2));
        store_set_tombstones(store, true);
        populate();
        assert_ok(store_delete(store, &key, NULL, false));
        close_store();
        assert_clean();
        assert_int_equal(check(FSCK_REPAIR).repaired, 0);
        content_path(path);
        flip(path, 5); /* the other copy is whole */
        assert_int_equal(check(FSCK_REPAIR).corrupt, 1);
        open_store();
        assert_int_equal(readable("large", 10, LARGE), 9);
        assert_int_equal(readable("small", 20, SMALL), 20);
        close_store();
        lose_records(1);
        assert_int_equal(check(FSCK_REBUILD).rebuilt, 1); /* the one whose other copy was damaged */
        open_store();
        assert_int_equal(readable("large", 10, LARGE), 9);
}

/* A content is read in steps; the first counts as much as the last. */
static void test_long_content(void **state)
{
        const off_t places[] = { 5, 65 << 20 };
        AUTO_FREE char *bytes = calloc(1, 1 << 20);
        struct obj_key key = key_of("long");
        struct put_result r;
        char path[400];
        struct put *w;

        (void)state;
        assert_ok(store_put_begin(store, &key, 66 << 20, SPACE_FOR_CLIENT, &w));
        for (unsigned i = 0; i < 66; i++)
                assert_ok(store_put_write(w, bytes, 1 << 20));
        assert_ok(store_put_commit(w, &(struct put_attrs){ .fast = true }, &r));
        close_store();
        assert_clean();
        content_path_of(66 << 20, path);
        for (unsigned i = 0; i < ARRAY_LEN(places); i++) {
                flip(path, places[i]);
                assert_int_equal(check(FSCK_CHECK).corrupt, 1);
                flip(path, places[i]);
        }
}

/* RocksDB refuses the whole file, but only the value that was cut is lost. */
static void test_truncated_blob(void **state)
{
        char path[512];
        struct stat st;

        (void)state;
        populate();
        close_store();
        assert_true(record_file(".blob", 0, path));
        assert_int_equal(stat(path, &st), 0);
        assert_int_equal(truncate(path, st.st_size - SMALL / 2), 0);
        open_store();
        assert_true(records_damaged(store->mp[0]->records));
        close_store();
        assert_true(check(FSCK_CHECK).corrupt > 0);
        assert_non_null(strstr(said, ".blob is missing or too short"));
        assert_int_equal(check(FSCK_REPAIR).missing, 1);
        assert_clean();
        open_store();
        assert_false(records_damaged(store->mp[0]->records));
        assert_int_equal(readable("small", 20, SMALL), 19);
}

/* A small content that is damaged in the engine's file does not come back from there; the others do, those behind it that have none there too. */
static void test_damaged_blob(void **state)
{
        unsigned left = 0;
        char name[32], path[512];
        struct stat st;

        (void)state;
        for (unsigned i = 0; i < 20; i++) {
                (void)snprintf(name, sizeof(name), "small%02u", i);
                put(name, i % 2 ? SMALL : 100);
        }
        close_store();
        (void)record_file(".blob", 0, path);
        assert_int_equal(stat(path, &st), 0);
        flip(path, st.st_size / 2 + SMALL / 3);
        damage_manifest();
        (void)check(FSCK_REPAIR);
        assert_non_null(strstr(said, ": 9 small objects were recovered"));
        open_store();
        for (unsigned i = 0; i < 20; i++) {
                struct err *e;

                (void)snprintf(name, sizeof(name), "small%02u", i);
                e = get(name, i % 2 ? SMALL : 100);
                left += !e;
                err_free(e);
        }
        assert_int_equal(left, 19);
}

/* Disks of different nodes are not judged together. */
static void test_foreign_disk(void **state)
{
        struct fsck_report r;

        (void)state;
        close_store();
        open_on(&path_list[1], 1, "another");
        close_store();
        assert_err(store_fsck(path_list, 2, FSCK_CHECK, say, NULL, &r), ERR_FOREIGN);
        assert_ok(store_fsck(path_list + 1, 1, FSCK_CHECK, say, NULL, &r));
}

/* Where the current version of a name is lost and older ones are not, the newest of them takes its place, contents in the records too;
 * whichever write of that fails, the next rebuild does it. */
static void test_rebuild_current(void **state)
{
        struct obj_key key = key_of("kept");
        struct content *c;
        unsigned left = 12;

        (void)state;
        for (unsigned n = 1; n <= left; n++)
                (void)put_version("kept", 100 * n);
        for (unsigned n = 0; n < 20; n++) {
                char name[32];

                (void)snprintf(name, sizeof(name), "small%u", n);
                put(name, SMALL);
        }
        met_fault = true;
        for (unsigned n = 1; met_fault; n++) {
                char name[32], spec[32];

                close_store();
                change_record("kept", RECORDS_OBJECTS, true, 0);
                change_record("kept", RECORDS_SMALL, true, 0);
                left--;
                (void)snprintf(name, sizeof(name), "small%u", n);
                change_record(name, RECORDS_OBJECTS, false, 9); /* so that there is something to rebuild */
                (void)snprintf(spec, sizeof(spec), "records:%u:EIO", n);
                assert_true(fails_with(FSCK_ACCEPT_LOSS, spec) == met_fault);
                if (met_fault)
                        (void)check(FSCK_ACCEPT_LOSS);
                assert_clean();
                open_store();
                assert_ok(store_open_object(store, &key, &c));
                assert_int_equal(content_meta(c)->size, 100 * left);
                content_unref(c);
        }
}

/* A content that is damaged itself is not made an object again; it is set aside. */
static void test_rebuild_damaged(void **state)
{
        char path[400];

        (void)state;
        populate();
        close_store();
        content_path(path);
        flip(path, 5);
        lose_records(0);
        (void)check(FSCK_REBUILD);
        assert_non_null(strstr(said, "cannot be rebuilt"));
        assert_int_equal(access(path, F_OK), -1);
        assert_true(quarantined() > 0);
        (void)check(FSCK_REPAIR); /* what uploads in progress left */
        assert_clean();
        open_store();
        assert_int_equal(readable("large", 10, LARGE), 9);
}

/* A part of an upload whose content is damaged, then lost, is found; its row is set aside. Names are shown in any case. */
static void test_lost_part(void **state)
{
        char path[400], name[900], id[17];
        struct obj_key key = { BUCKET, { name, sizeof(name) - 1 } };
        AUTO_FREE char *bytes = calloc(1, LARGE);
        struct fsck_report r;
        struct put *w;

        (void)state;
        memset(name, '\n', sizeof(name));
        name[0] = '\\';
        name[1] = (char)0xc3;
        name[sizeof(name) - 1] = '\0';
        put(name, SMALL);
        assert_ok(store_upload_create(store, &key, STR_NONE, id));
        assert_ok(store_upload_part_begin(store, &key, str_of(id), 1, -1, &w));
        assert_ok(store_put_write(w, bytes, LARGE));
        assert_ok(store_upload_part_commit(w, CKSUM_NONE, STR_NONE));
        close_store();
        content_path(path);
        flip(path, 7);
        assert_int_equal(check(FSCK_CHECK).corrupt, 1);
        assert_true(fails_with(FSCK_REPAIR, "rename:1+:EIO"));
        assert_int_equal(unlink(path), 0);
        change_record(name, RECORDS_OBJECTS, false, 9);
        r = check(FSCK_REPAIR);
        assert_int_equal(r.missing, 1);
        assert_int_equal(r.corrupt, 1);
        assert_non_null(strstr(said, "\\x0a\\x0a"));
        assert_non_null(strstr(said, "..."));
        r = check(FSCK_CHECK);
        assert_int_equal(r.corrupt + r.missing, 0);
}

#define TEST(fn) cmocka_unit_test_setup_teardown(fn, setup, teardown)

int main(void)
{
        const struct CMUnitTest tests[] = {
                TEST(test_whole),
                TEST(test_corrupt_content),
                TEST(test_long_content),
                TEST(test_missing_and_orphans),
                TEST(test_corrupt_records),
                TEST(test_failed_repair),
                TEST(test_failed_rebuild),
                TEST(test_failed_writes),
                TEST(test_rebuild_one),
                TEST(test_rebuild_all),
                TEST(test_rebuild_versions),
                TEST(test_engine_files),
                TEST(test_repaired_records_go_on),
                TEST(test_repair_small),
                TEST(test_damaged_table),
                TEST(test_unreadable_key),
                TEST(test_missing_table),
                TEST(test_uncounted_loss),
                TEST(test_journal_gap),
                TEST(test_long_metadata),
                TEST(test_truncated_blob),
                TEST(test_damaged_blob),
                TEST(test_rebuild_unrepaired),
                TEST(test_lost_current),
                TEST(test_rebuild_current),
                TEST(test_rebuild_damaged),
                TEST(test_lost_part),
                TEST(test_foreign_disk),
                cmocka_unit_test_setup_teardown(test_duplicates, setup2, teardown),
                cmocka_unit_test_setup_teardown(test_disks_apart, setup2, teardown),
                cmocka_unit_test_setup_teardown(test_copies, setup2, teardown),
                cmocka_unit_test_setup_teardown(test_rebuild_newest, setup2, teardown),
                cmocka_unit_test_setup_teardown(test_rebuild_mixed, setup2, teardown),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}

#endif
