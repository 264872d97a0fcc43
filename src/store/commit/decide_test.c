/* What one change does to the records, after others of its batch too. */
#include "store/commit/commit.h"
#include "store/commit/test_commit.h"
#include "store/engine.h"

/* The newest copy lies on the second mountpath, an older one on the third. A batch of the first brings a change that
 * looks at all of them, and the older copy, in either order: the newest one must count, and stay. */
static void test_place_in_batch(void **state)
{
        (void)state;
        struct test_store t;
        struct committer *c;
        struct obj_key key = test_key("k");
        test_store_begin(&t, 3);
        place_at(t.s->mp[1], &key, 2000, 7);
        place_at(t.s->mp[2], &key, 1000, 3);
        struct mp_set *set = store__set_enter(t.s);
        struct mp_set mixed = { .mp = { t.s->mp[0], t.s->mp[1], t.s->mp[2] }, .n = 3, .nall = 3, .mixed = true };
        assert_ok(committer_start(t.s->mp[0], &c));
        struct record old = { .stamp = { 1000, 1 }, .version = 3, .size = 5, .where = RECORD_SMALL, .id = { .hi = 1000, .lo = 1 } };
        struct put_attrs a = { .versioned = true };
        const struct record newest = { .stamp = { 2000, 1 }, .version = 7, .size = 5, .where = RECORD_SMALL, .id = { .hi = 2000, .lo = 1 } };
        for (int order = 0; order < 3; order++) {
                struct commit_op place = { .kind = COMMIT_PLACE, .key = key, .record = order < 2 ? &old : &newest, .small = STR("bytes") };
                struct commit_op custom = { .kind = COMMIT_CUSTOM, .key = key, .attrs = &a, .set = &mixed };
                struct commit_op put = { .kind = COMMIT_PUT, .key = key, .attrs = &a, .set = &mixed };
                assert_ok(decide_begin(c, 3));
                if (order != 1) {
                        decide(c, &custom);
                        assert_err(custom.err, ERR_BUSY);
                }
                decide(c, &place);
                assert_null(place.err);
                if (order == 0) {
                        assert_true(place.result.noop);
                        assert_null(c->list[0]->forget);
                } else if (order == 2) { /* it is the newest itself that comes here */
                        assert_true(place.happened);
                        assert_null(c->list[0]->other);
                } else {
                        decide(c, &put);
                        assert_null(put.err);
                        assert_int_equal(put.result.version, 8);
                        assert_ptr_equal(c->list[0]->forget, t.s->mp[1]);
                }
                decide_end(c);
                records_batch_clear(c->batch);
                arena_reset(&c->arena);
        }
        committer_stop(c);
        store__set_leave(set);
        test_store_end(&t);
}

/* What lies on another mountpath is not changed from here: it is brought here first, or is none of our business. */
static void test_elsewhere(void **state)
{
        (void)state;
        struct test_store t;
        struct committer *c;
        struct obj_key key = test_key("k"), to = test_key("to");
        test_store_begin(&t, 2);
        place_at(t.s->mp[1], &key, 2000, 7);
        struct mp_set *set = store__set_enter(t.s);
        struct mp_set mixed = { .mp = { t.s->mp[0], t.s->mp[1] }, .n = 2, .nall = 2, .mixed = true };
        const struct put_attrs a = { .keep = VERSIONS_ON };
        const struct obj_cond same = { .kind = COND_STAMP, .stamp = { 2000, 1 } };
        const struct record empty = { .where = RECORD_EMPTY };
        const struct {
                enum commit_kind kind;
                enum err_code code;
        } rows[] = {
                { COMMIT_CUSTOM, ERR_BUSY },  { COMMIT_RENAME, ERR_BUSY },      { COMMIT_REPACK, ERR_BUSY },    { COMMIT_MOVED, ERR_BUSY },
                { COMMIT_CONFIRM, ERR_BUSY }, { COMMIT_DROP, ERR_BUSY },        { COMMIT_PUT, ERR_BUSY },       { COMMIT_ATIME, ERR_NOT_FOUND },
                { COMMIT_FORGET, ERR_NOT_FOUND }, { COMMIT_PURGE, ERR_NOT_FOUND },
        };
        assert_ok(committer_start(t.s->mp[0], &c));
        assert_ok(decide_begin(c, ARRAY_LEN(rows)));
        for (unsigned i = 0; i < ARRAY_LEN(rows); i++) {
                struct commit_op op = {
                        .kind = rows[i].kind, .key = key, .to = to, .attrs = &a, .cond = &same, .record = &empty, .epoch = 1, .set = &mixed
                };
                decide(c, &op);
                assert_false(op.happened);
                assert_err(op.err, rows[i].code);
        }
        const struct put_attrs given = { .given = true, .stamp = { 2000, 1 }, .epoch = 9 }; /* the epoch is noted where the record lies */
        struct commit_op again = { .kind = COMMIT_PUT, .key = key, .attrs = &given, .set = &mixed };
        decide(c, &again);
        assert_null(again.err);
        assert_true(again.result.noop && !again.happened);
        assert_int_equal(records_batch_count(c->batch), 0);
        decide_end(c);
        committer_stop(c);
        store__set_leave(set);
        test_store_end(&t);
}

/* While a mountpath could not be opened, nobody knows whether a condition on what is not found holds. */
static void test_cond_unknown(void **state)
{
        (void)state;
        struct test_store t;
        struct committer *c;
        struct obj_key key = test_key("k");
        test_store_begin(&t, 1);
        struct mp_set unknown = { .mp = { t.s->mp[0] }, .n = 1, .nall = 1, .unopened = t.s->mp[0] };
        struct put_attrs a = { .cond = { .kind = COND_ABSENT } }, plain = { .versioned = true };
        struct commit_op absent = { .kind = COMMIT_PUT, .key = key, .attrs = &a, .set = &unknown },
                         put = { .kind = COMMIT_PUT, .key = key, .attrs = &plain, .set = &unknown };
        assert_ok(committer_start(t.s->mp[0], &c));
        assert_ok(decide_begin(c, 2));
        decide(c, &absent);
        assert_err(absent.err, ERR_UNAVAILABLE);
        decide(c, &put);
        assert_null(put.err);
        decide_end(c);
        records_batch_clear(c->batch);
        committer_stop(c);
        test_store_end(&t);
}

/* Changes see what earlier ones of their batch have made, contents too. */
static void test_one_batch(void **state)
{
        (void)state;
        struct test_store t;
        test_store_begin(&t, 1);
        struct mp_set *set = store__set_enter(t.s);
        struct obj_key a = test_key("a"), b = test_key("b");
        const struct put_attrs plain = { .versioned = true }, more = { .custom = { "\001k\001v", 4 }, .custom_mode = CUSTOM_MERGE };
        struct commit_op ops[] = {
                BATCH_PUT(a, "one", plain),
                { .kind = COMMIT_CUSTOM, .key = a, .attrs = &more, .set = set },
                { .kind = COMMIT_RENAME, .key = a, .to = b, .set = set },
                { .kind = COMMIT_DELETE, .key = a, .set = set },
                BATCH_PUT(a, "three", plain),
                { .kind = COMMIT_RENAME, .key = a, .to = a, .set = set },
        };
        one_batch(t.s->mp[0], ops, ARRAY_LEN(ops));
        for (unsigned i = 0; i < ARRAY_LEN(ops); i++)
                assert_err(ops[i].err, i == 3 ? ERR_NOT_FOUND : ERR_NONE);
        assert_true(ops[5].result.noop);
        assert_content(t.s, "b", STR("one"));
        assert_content(t.s, "a", STR("three"));
        store__set_leave(set);
        test_store_end(&t);
}

/* The same for the versions of a name. Of the one called "null" there is one at most. */
static void test_versions_in_batch(void **state)
{
        (void)state;
        struct test_store t;
        struct scan *sc;
        struct str name;
        struct obj_meta m;
        unsigned n = 0;
        test_store_begin(&t, 1);
        struct mp_set *set = store__set_enter(t.s);
        struct obj_key v = test_key("v");
        const struct put_attrs on = { .keep = VERSIONS_ON }, null = { .keep = VERSIONS_SUSPENDED };
        struct commit_op ops[] = {
                BATCH_PUT(v, "1", on),
                BATCH_PUT(v, "22", on),
                BATCH_PUT(v, "null", null),
                BATCH_PUT(v, "null again", null),
                BATCH_PUT(v, "333", on),
                BATCH_PUT(v, "the last null", null),
                { .kind = COMMIT_DROP, .key = v, .set = set }, /* that one: "333" is the current one */
                { .kind = COMMIT_DROP, .key = v, .set = set }, /* there is no other */
        };
        one_batch(t.s->mp[0], ops, ARRAY_LEN(ops));
        for (unsigned i = 0; i < ARRAY_LEN(ops); i++)
                assert_err(ops[i].err, i == 7 ? ERR_NOT_FOUND : ERR_NONE);
        assert_content(t.s, "v", STR("333"));
        assert_ok(store_scan_open_versions(t.s, 1, STR("v"), STR_NONE, false, &sc));
        for (; store_scan_next(sc, true, &name, &m); n++)
                assert_int_equal(m.size, 3 - n);
        assert_ok(store_scan_close(sc));
        assert_int_equal(n, 3);
        store__set_leave(set);
        test_store_end(&t);
}

/* The older version that takes a dropped one's place is the newest, in whatever order the batch came to know them. */
static void test_successor_in_batch(void **state)
{
        (void)state;
        struct test_store t;
        char first[OBJECT_KEY_MAX], second[OBJECT_KEY_MAX], other[OBJECT_KEY_MAX];
        const struct put_attrs on = { .keep = VERSIONS_ON }, pairs = { .custom = { "\001k\001v", 4 }, .custom_mode = CUSTOM_MERGE };
        struct put_result r[3], w[2];
        test_store_begin(&t, 1);
        for (unsigned i = 0; i < 3; i++)
                assert_ok(test_put_attrs(t.s, "v", str_of(&"123"[i]), &on, &r[i]));
        for (unsigned i = 0; i < 2; i++)
                assert_ok(test_put_attrs(t.s, "w", STR("w"), &on, &w[i]));
        struct mp_set *set = store__set_enter(t.s);
        const struct obj_cond wrong = { .kind = COND_STAMP, .stamp = { 1, 1 } }, right = { .kind = COND_STAMP, .stamp = r[2].stamp };
        struct commit_op ops[] = {
                { .kind = COMMIT_CUSTOM, .key = { 1, object_version_key(STR("w"), w[0].stamp.hlc, other) }, .attrs = &pairs, .set = set },
                { .kind = COMMIT_CUSTOM, .key = { 1, object_version_key(STR("v"), r[1].stamp.hlc, second) }, .attrs = &pairs, .set = set },
                { .kind = COMMIT_CUSTOM, .key = { 1, object_version_key(STR("v"), r[0].stamp.hlc, first) }, .attrs = &pairs, .set = set },
                { .kind = COMMIT_DROP, .key = test_key("v"), .version = r[2].stamp.hlc, .cond = &wrong, .set = set },
                { .kind = COMMIT_DROP, .key = test_key("v"), .version = r[2].stamp.hlc, .cond = &right, .set = set },
        };
        one_batch(t.s->mp[0], ops, ARRAY_LEN(ops));
        for (unsigned i = 0; i < ARRAY_LEN(ops); i++)
                assert_err(ops[i].err, i == 3 ? ERR_PRECONDITION : ERR_NONE);
        assert_content(t.s, "v", STR("23"));
        assert_content(t.s, "w", STR("w"));
        store__set_leave(set);
        test_store_end(&t);
}

/* The bytes of a small content go with what named them. */
static void test_small_rows(void **state)
{
        (void)state;
        struct test_store t;
        struct obj_key a = test_key("a"), b = test_key("b");
        static const char bytes[100000];
        test_store_begin(&t, 1);
        for (int tombstones = 0; tombstones < 2; tombstones++) {
                store_set_tombstones(t.s, tombstones);
                for (int i = 0; i < 3; i++) {
                        assert_ok(test_put(t.s, "a", STR("small")));
                        assert_true(has_row(t.s->mp[0], RECORDS_SMALL, &a));
                        if (i == 0)
                                assert_ok(test_put(t.s, "a", (struct str){ bytes, sizeof bytes }));
                        else if (i == 1)
                                assert_ok(store_rename(t.s, &a, &b, false));
                        else
                                assert_ok(store_delete(t.s, &a, NULL, false));
                        assert_false(has_row(t.s->mp[0], RECORDS_SMALL, &a));
                        assert_int_equal(has_row(t.s->mp[0], RECORDS_SMALL, &b), i > 0);
                }
                assert_ok(store_delete(t.s, &b, NULL, false));
                assert_false(has_row(t.s->mp[0], RECORDS_SMALL, &b));
        }
        test_store_end(&t);
}

/* A copy follows its home, where the current version became an older one, or the other way: what is here goes along if it is that
 * version, and nothing else does. */
static void test_exchange(void **state)
{
        (void)state;
        struct test_store t;
        struct obj_key key = test_key("k"), older = { 1, STR_NONE };
        char name[OBJECT_KEY_MAX];
        const struct {
                uint64_t current, older, born; /* what is here, and when the content of the new record was written */
                bool forget; /* earlier in the same batch */
                bool damaged; /* is the small content that would go along */
                enum err_code code;
                bool keeps; /* there is an older version afterwards */
        } rows[] = {
                { 2000, 0, 0, false, false, ERR_NONE, true },  { 1000, 0, 0, false, false, ERR_NONE, false },
                { 0, 0, 0, false, false, ERR_NONE, false },    { 2000, 0, 0, true, false, ERR_NONE, false },
                { 2000, 0, 0, false, true, ERR_CORRUPT, false }, { 3000, 2000, 2000, false, false, ERR_NONE, false },
                { 3000, 2000, 2000, false, true, ERR_CORRUPT, true }, { 3000, 0, 2000, false, false, ERR_BUSY, false },
        };
        test_store_begin(&t, 1);
        struct mountpath *mp = t.s->mp[0];
        older.name = object_version_key(key.name, 2000, name);
        for (unsigned i = 0; i < ARRAY_LEN(rows); i++) {
                const struct obj_cond here = { .kind = COND_STAMP, .stamp = { rows[i].current, 1 } };
                const struct record r = { .stamp = { 4000, 1 }, .born = rows[i].born, .size = 5, .where = RECORD_SMALL, .id = { .hi = rows[i].born ? 2000 : 4000, .lo = 1 } };
                struct commit_op ops[] = {
                        { .kind = rows[i].forget ? COMMIT_FORGET : COMMIT_ROWS, .key = key, .cond = &here },
                        { .kind = COMMIT_PLACE, .key = key, .to = older, .record = &r, .small = rows[i].born ? STR_NONE : STR("bytes") },
                };
                if (rows[i].current)
                        place_at(mp, &key, rows[i].current, 1);
                if (rows[i].older)
                        place_at(mp, &older, rows[i].older, 1);
                if (rows[i].damaged) {
                        char kb[RECORD_KEY_MAX];
                        struct commit_row bad = { RECORDS_SMALL, STR_NONE, STR("no small content, but long enough for one"), false };
                        assert_ok(record_key(rows[i].older ? &older : &key, kb, &bad.key));
                        assert_ok(store__commit_rows(mp, &bad, 1, true));
                }
                one_batch(mp, ops, ARRAY_LEN(ops));
                assert_null(ops[0].err);
                assert_err(ops[1].err, rows[i].code);
                assert_int_equal(has_record(mp, &older), rows[i].keeps);
                assert_int_equal(has_row(mp, RECORDS_SMALL, &older), rows[i].keeps);
                if (!rows[i].code)
                        assert_content(t.s, "k", STR("bytes"));
                err_free(store_delete(t.s, &key, NULL, true));
                err_free(store_delete(t.s, &older, NULL, true));
        }
        test_store_end(&t);
}

/* A record that nobody can read may be replaced; a content that belongs to another version is not carried to a new name. */
static void test_damaged_rows(void **state)
{
        (void)state;
        struct test_store t;
        struct obj_key a = test_key("a"), b = test_key("b");
        char kb[RECORD_KEY_MAX], small[RECORD_SMALL_HEAD];
        struct str k;
        test_store_begin(&t, 1);
        struct mountpath *mp = t.s->mp[0];
        assert_ok(record_key(&a, kb, &k));
        char later[] = "\x7f from a later version";
        uint32_t crc = hash_crc32c(hash_crc32c(0, k.p, k.n), later, sizeof later - 4);
        memcpy(later + sizeof later - 4, &crc, 4);
        const struct commit_row unknown = { RECORDS_OBJECTS, k, { later, sizeof later }, false };
        assert_ok(store__commit_rows(mp, &unknown, 1, true));
        assert_err(test_put(t.s, "a", STR("one")), ERR_FORMAT); /* it is whole, and somebody's */
        const struct commit_row nonsense = { RECORDS_OBJECTS, k, STR("no record"), false };
        assert_ok(store__commit_rows(mp, &nonsense, 1, true));
        assert_err(store_delete(t.s, &a, NULL, true), ERR_NOT_FOUND);
        assert_ok(test_put(t.s, "a", STR("one")));
        assert_content(t.s, "a", STR("one"));
        record_small_head(k, (struct content_id){ .hi = 1, .lo = 2 }, STR_NONE, small);
        const struct commit_row other = { RECORDS_SMALL, k, { small, sizeof small }, false };
        assert_ok(store__commit_rows(mp, &other, 1, true));
        assert_err(store_rename(t.s, &a, &b, true), ERR_CORRUPT);
        small[20] ^= 1; /* nor one whose checksum is wrong */
        assert_ok(store__commit_rows(mp, &other, 1, true));
        assert_err(store_rename(t.s, &a, &b, true), ERR_CORRUPT);
        assert_int_equal(test_version(t.s, "a"), 1);
        assert_absent(t.s, "b");
        assert_ok(store_bucket_drop(t.s, 2));
        assert_err(store_rename(t.s, &a, &(struct obj_key){ 2, STR("a") }, true), ERR_BUCKET_NOT_FOUND);
        test_store_end(&t);
}

static int64_t atime_of(struct mountpath *mp, const struct obj_key *key, struct stamp *ret_stamp)
{
        AUTO_RECORDS_VALUE struct records_value v = { STR_NONE, NULL };
        char buf[RECORD_KEY_MAX];
        struct record r;
        struct str k;
        assert_ok(record_key(key, buf, &k));
        assert_ok(records_get(mp->records, RECORDS_OBJECTS, k, &v));
        assert_ok(record_decode_brief(k, v.data, &r));
        *ret_stamp = r.stamp;
        return r.atime_ns;
}

/* Whatever takes a record's place is newer than it, also where that one is ahead of this node's clock: else other copies of it would win. */
static void test_newer(void **state)
{
        (void)state;
        struct test_store t;
        struct obj_key a = test_key("a"), written = test_key("written"), renamed = test_key("renamed");
        struct stamp now, was;
        test_store_begin(&t, 1);
        AUTO_BUF struct buf row = BUF_INIT;
        char kb[RECORD_KEY_MAX];
        const struct record ahead = { .stamp = { (uint64_t)clock_wall_ns() + 3600 * NS_PER_SEC, 1 }, .where = RECORD_EMPTY };
        const struct str k = record_key_bound(written.bid, written.name, kb);
        record_encode(k, &ahead, &row);
        assert_ok(store__commit_rows(t.s->mp[0], &(struct commit_row){ RECORDS_OBJECTS, k, buf_str(&row), false }, 1, true));
        assert_ok(test_put(t.s, "written", STR("one")));
        atime_of(t.s->mp[0], &written, &now);
        assert_true(now.hlc > ahead.stamp.hlc);
        assert_ok(test_put(t.s, "a", STR("two")));
        atime_of(t.s->mp[0], &a, &was);
        assert_ok(store_rename(t.s, &a, &renamed, false));
        atime_of(t.s->mp[0], &renamed, &now);
        assert_true(now.hlc > was.hlc);
        test_store_end(&t);
}

static void test_conditions(void **state)
{
        (void)state;
        struct test_store t;
        char hex[CKSUM_HEX_MAX];
        test_store_begin(&t, 1);
        cksum_of(CKSUM_XXHASH, "one", 3, hex);
        const struct {
                struct obj_cond cond;
                bool there, absent; /* whether it holds for an object with these bytes, and for none */
        } rows[] = {
                { { .kind = COND_ABSENT }, false, true },
                { { .kind = COND_PRESENT }, true, false },
                { { .kind = COND_CKSUM, .cksum = str_of(hex) }, true, false },
                { { .kind = COND_CKSUM, .cksum = STR("0123") }, false, false },
                { { .kind = COND_NOT_CKSUM, .cksum = str_of(hex) }, false, true },
                { { .kind = COND_NOT_CKSUM, .cksum = STR("0123") }, true, true },
                { { .kind = COND_STAMP, .stamp = { 1, 1 } }, false, false },
        };
        for (unsigned i = 0; i < 2 * ARRAY_LEN(rows); i++) {
                struct put_attrs a = { .cond = rows[i / 2].cond };
                struct put_result r;
                char name[16];
                snprintf(name, sizeof name, "%u", i);
                if (i % 2)
                        assert_ok(test_put(t.s, name, STR("one")));
                bool holds = i % 2 ? rows[i / 2].there : rows[i / 2].absent;
                assert_err(test_put_attrs(t.s, name, STR("two"), &a, &r), holds ? ERR_NONE : ERR_PRECONDITION);
        }
        test_store_end(&t);
}

/* A write of what is there already changes nothing, if that is asked for, and only if all of it is known to be the same. */
static void test_same(void **state)
{
        (void)state;
        struct test_store t;
        char hex[CKSUM_HEX_MAX];
        test_store_begin(&t, 1);
        cksum_of(CKSUM_XXHASH, "one", 3, hex);
        const struct {
                const char *data;
                enum cksum_type type;
                struct str cksum;
                bool ask, same;
        } rows[] = {
                { "one", CKSUM_XXHASH, str_of(hex), true, true },
                { "one", CKSUM_XXHASH, str_of(hex), false, false },
                { "one", CKSUM_NONE, STR_NONE, true, false },
                { "one", CKSUM_XXHASH, STR_NONE, true, false },
                { "one", CKSUM_MD5, str_of(hex), true, false },
                { "four", CKSUM_XXHASH, str_of(hex), true, false },
                { "two", CKSUM_XXHASH, STR("0123456789abcdef"), true, false },
        };
        for (unsigned i = 0; i < ARRAY_LEN(rows); i++) {
                struct put_attrs a = { .cksum_type = rows[i].type, .cksum = rows[i].cksum, .versioned = true, .same_keeps_version = rows[i].ask };
                struct put_result r;
                assert_ok(test_put(t.s, "k", STR("one")));
                uint64_t before = test_version(t.s, "k");
                assert_ok(test_put_attrs(t.s, "k", str_of(rows[i].data), &a, &r));
                assert_int_equal(r.same, rows[i].same);
                assert_int_equal(test_version(t.s, "k"), before + !rows[i].same);
        }
        test_store_end(&t);
}

/* An older copy on another mountpath is removed once a new one is written; one that changed meanwhile is not. */
static void test_forget(void **state)
{
        (void)state;
        struct test_store t;
        struct obj_key a = test_key("a"), b = test_key("b");
        const struct put_attrs attrs = { .versioned = true };
        test_store_begin(&t, 2);
        struct mp_set *set = store__set_enter(t.s);
        struct mp_set mixed = { .mp = { t.s->mp[0], t.s->mp[1] }, .n = 2, .nall = 2, .mixed = true };
        place_at(t.s->mp[1], &a, 2000, 7);
        place_at(t.s->mp[1], &b, 2000, 7);
        struct commit_op put = { .kind = COMMIT_PUT, .key = a, .attrs = &attrs, .set = &mixed };
        assert_ok(store__commit(t.s->mp[0], &put));
        assert_int_equal(put.result.version, 8);
        assert_ok(store__commit_rows(t.s->mp[1], NULL, 0, true)); /* the removal was queued before the answer */
        assert_true(has_record(t.s->mp[0], &a));
        assert_false(has_record(t.s->mp[1], &a));
        const struct obj_cond old = { .kind = COND_STAMP, .stamp = { 1000, 1 } };
        struct commit_op forget = { .kind = COMMIT_FORGET, .key = b, .cond = &old };
        assert_err(store__commit(t.s->mp[1], &forget), ERR_NOT_FOUND);
        assert_true(has_record(t.s->mp[1], &b));
        store__set_leave(set);
        test_store_end(&t);
}

/* A time of access is kept with the object that was read, and not with one that has replaced it. */
static void test_atime(void **state)
{
        (void)state;
        struct test_store t;
        struct obj_key key = test_key("k");
        test_store_begin(&t, 1);
        assert_ok(test_put(t.s, "k", STR("one")));
        struct mountpath *mp = t.s->mp[0];
        struct obj_cond read = { .kind = COND_STAMP };
        struct stamp now;
        atime_of(mp, &key, &read.stamp);
        struct commit_op atime = { .kind = COMMIT_ATIME, .fast = true, .key = key, .cond = &read, .atime_ns = 12345 };
        assert_ok(store__commit(mp, &atime));
        assert_int_equal(atime_of(mp, &key, &now), 12345);
        assert_int_equal(stamp_cmp(now, read.stamp), 0);
        assert_content(t.s, "k", STR("one"));
        assert_ok(test_put(t.s, "k", STR("two")));
        assert_err(store__commit(mp, &atime), ERR_PRECONDITION);
        assert_true(atime_of(mp, &key, &now) > 12345);
        test_store_end(&t);
}

/* New pairs go to the version that was meant, with the rows that belong to the change. */
static void test_set_pairs(void **state)
{
        (void)state;
        struct test_store t;
        struct obj_key key = test_key("k");
        struct stamp now;
        AUTO_RECORDS_VALUE struct records_value v = { STR_NONE, NULL };
        test_store_begin(&t, 1);
        assert_ok(test_put(t.s, "k", STR("one")));
        assert_err(store_set_custom_of(t.s, &key, (struct stamp){ 1, 1 }, (struct str){ "\001k\001v", 4 }, true, true), ERR_PRECONDITION);
        atime_of(t.s->mp[0], &key, &now);
        const struct put_attrs a = { .custom = { "\001k\001v", 4 }, .cond = { .kind = COND_STAMP, .stamp = now } };
        const struct commit_row row = { RECORDS_META, STR("along"), STR("with it"), false };
        struct mp_set *set = store__set_enter(t.s);
        struct commit_op op = { .kind = COMMIT_CUSTOM, .key = key, .attrs = &a, .rows = &row, .nrows = 1, .set = set };
        assert_ok(store__commit(t.s->mp[0], &op));
        store__set_leave(set);
        assert_true(op.happened);
        assert_ok(records_get(t.s->mp[0]->records, RECORDS_META, STR("along"), &v));
        records_value_release(&v);
        assert_err(store__commit(t.s->mp[0], &op), ERR_PRECONDITION); /* it has another stamp now */
        test_store_end(&t);
}

/* Pairs that are each small enough, but not together: the object stays as it is. */
static void test_too_many_pairs(void **state)
{
        (void)state;
        static char text[40000];
        struct test_store t;
        struct put_result r;
        test_store_begin(&t, 1);
        memset(text, 'x', sizeof text);
        for (int i = 0; i < 2; i++) {
                AUTO_BUF struct buf pairs = BUF_INIT;
                buf_add_lstr(&pairs, i ? STR("b") : STR("a"));
                buf_add_lstr(&pairs, (struct str){ text, sizeof text });
                struct put_attrs a = { .custom = buf_str(&pairs), .custom_mode = CUSTOM_MERGE, .versioned = true };
                assert_err(test_put_attrs(t.s, "k", i ? STR("two") : STR("one"), &a, &r), i ? ERR_TOO_LARGE : ERR_NONE);
        }
        assert_content(t.s, "k", STR("one"));
        assert_int_equal(test_version(t.s, "k"), 1);
        test_store_end(&t);
}

/* An older copy whose mountpath takes nothing now stays; the newer record counts. */
static void test_forget_refused(void **state)
{
        (void)state;
        struct test_store t;
        struct obj_key key = test_key("k");
        const struct put_attrs attrs = { .versioned = true };
        test_store_begin(&t, 2);
        struct mp_set mixed = { .mp = { t.s->mp[0], t.s->mp[1] }, .n = 2, .nall = 2, .mixed = true };
        place_at(t.s->mp[1], &key, 2000, 7);
        atomic_store(&t.s->mp[1]->committer->failed, true);
        struct commit_op put = { .kind = COMMIT_PUT, .key = key, .attrs = &attrs, .set = &mixed };
        assert_ok(store__commit(t.s->mp[0], &put));
        assert_int_equal(put.result.version, 8);
        assert_true(has_record(t.s->mp[0], &key) && has_record(t.s->mp[1], &key));
        atomic_store(&t.s->mp[1]->committer->failed, false);
        test_store_end(&t);
}

/* What nodes and disks say of a record counts for that record alone: as it is, with its stamp. */
static void test_meant_for(void **state)
{
        (void)state;
        enum { NOTHING, OBJECT, TOMBSTONE };
        static const struct {
                int here;
                uint64_t stamp; /* the one that is meant; 2000 is here */
                enum err_code forget, purge, atime, confirm, moved;
        } rows[] = {
                { NOTHING, 2000, ERR_NOT_FOUND, ERR_NOT_FOUND, ERR_PRECONDITION, ERR_PRECONDITION, ERR_PRECONDITION },
                { OBJECT, 1000, ERR_NOT_FOUND, ERR_NOT_FOUND, ERR_PRECONDITION, ERR_PRECONDITION, ERR_PRECONDITION },
                { OBJECT, 2000, ERR_NONE, ERR_NOT_FOUND, ERR_NONE, ERR_NONE, ERR_NONE },
                { TOMBSTONE, 1000, ERR_NOT_FOUND, ERR_NOT_FOUND, ERR_PRECONDITION, ERR_PRECONDITION, ERR_PRECONDITION },
                { TOMBSTONE, 2000, ERR_NONE, ERR_NONE, ERR_PRECONDITION, ERR_NONE, ERR_NONE },
        };
        struct test_store t;
        test_store_begin(&t, 1);
        struct mp_set *set = store__set_enter(t.s);
        for (unsigned i = 0; i < 5 * ARRAY_LEN(rows); i++) {
                static const enum commit_kind kinds[] = { COMMIT_FORGET, COMMIT_PURGE, COMMIT_ATIME, COMMIT_CONFIRM, COMMIT_MOVED };
                const enum err_code codes[] = { rows[i / 5].forget, rows[i / 5].purge, rows[i / 5].atime, rows[i / 5].confirm, rows[i / 5].moved };
                const struct obj_cond cond = { .kind = COND_STAMP, .stamp = { rows[i / 5].stamp, 1 } };
                char name[16];
                snprintf(name, sizeof name, "k%u", i);
                struct commit_op op = { .kind = kinds[i % 5], .key = test_key(name), .cond = &cond, .epoch = 1, .atime_ns = 1 };
                if (kinds[i % 5] == COMMIT_CONFIRM || kinds[i % 5] == COMMIT_MOVED)
                        op.set = set;
                if (rows[i / 5].here == OBJECT)
                        place_at(t.s->mp[0], &op.key, 2000, 1);
                if (rows[i / 5].here == TOMBSTONE)
                        assert_ok(store_put_tombstone(t.s, &op.key, (struct stamp){ 2000, 1 }, 0));
                assert_err(store__commit(t.s->mp[0], &op), codes[i % 5]);
                assert_int_equal(op.happened, codes[i % 5] == ERR_NONE);
        }
        static const char name[RECORD_KEY_MAX];
        struct commit_op op = { .kind = COMMIT_FORGET, .key = { 1, { name, sizeof name } } };
        assert_err(store__commit(t.s->mp[0], &op), ERR_INVALID_NAME);
        store__set_leave(set);
        test_store_end(&t);
}

/* A record is placed if it is newer than what is here; of the same one only if that is asked for. */
static void test_placed(void **state)
{
        (void)state;
        static const struct {
                uint64_t here, placed;
                bool again, happens;
        } rows[] = {
                { 0, 2000, false, true },    { 0, 2000, true, true },     { 1000, 2000, false, true },  { 1000, 2000, true, true },
                { 2000, 2000, false, false }, { 2000, 2000, true, true }, { 3000, 2000, false, false }, { 3000, 2000, true, false },
        };
        struct test_store t;
        test_store_begin(&t, 1);
        for (unsigned i = 0; i < ARRAY_LEN(rows); i++) {
                char name[16];
                snprintf(name, sizeof name, "k%u", i);
                struct obj_key key = test_key(name);
                const struct record r = { .stamp = { rows[i].placed, 1 }, .size = 3, .where = RECORD_SMALL, .id = { .hi = rows[i].placed, .lo = 1 } };
                struct commit_op op = { .kind = COMMIT_PLACE, .key = key, .record = &r, .small = STR("new"), .again = rows[i].again };
                if (rows[i].here)
                        place_at(t.s->mp[0], &key, rows[i].here, 1);
                assert_ok(store__commit(t.s->mp[0], &op));
                assert_int_equal(op.happened, rows[i].happens);
                assert_int_equal(op.result.noop, !rows[i].happens);
                assert_content(t.s, name, rows[i].happens ? STR("new") : STR("bytes"));
        }
        test_store_end(&t);
}

/* Versions that were there before a batch end in it, one after the other; those of other buckets are not looked at. */
static void test_drop_in_batch(void **state)
{
        (void)state;
        struct test_store t;
        const struct put_attrs on = { .keep = VERSIONS_ON };
        struct obj_key key = test_key("k"), other = { 2, STR("k") };
        struct put_result r[3];
        test_store_begin(&t, 1);
        for (unsigned i = 0; i < 3; i++)
                assert_ok(test_put_attrs(t.s, "k", STR("bytes"), &on, &r[i]));
        struct mp_set *set = store__set_enter(t.s);
        struct commit_op ops[] = {
                BATCH_PUT(other, "1", on),
                BATCH_PUT(other, "2", on),
                { .kind = COMMIT_DROP, .key = key, .version = r[2].stamp.hlc, .set = set },
                { .kind = COMMIT_DROP, .key = key, .version = r[1].stamp.hlc, .set = set },
                { .kind = COMMIT_DROP, .key = key, .version = r[0].stamp.hlc, .set = set },
                { .kind = COMMIT_DROP, .key = key, .version = r[0].stamp.hlc, .set = set },
        };
        one_batch(t.s->mp[0], ops, ARRAY_LEN(ops));
        for (unsigned i = 0; i < ARRAY_LEN(ops); i++)
                assert_err(ops[i].err, i == 5 ? ERR_NOT_FOUND : ERR_NONE);
        assert_absent(t.s, "k");
        assert_true(has_record(t.s->mp[0], &other));
        store__set_leave(set);
        test_store_end(&t);
}

/* A damaged record of an older version stops what would pass it over, and changes nothing. */
static void test_damaged_version(void **state)
{
        (void)state;
        struct test_store t;
        struct obj_key key = test_key("k"), older = { 1, STR_NONE };
        const struct put_attrs on = { .keep = VERSIONS_ON };
        char name[OBJECT_KEY_MAX], kb[RECORD_KEY_MAX];
        struct put_result one, two;
        struct str k;
        test_store_begin(&t, 1);
        assert_ok(test_put_attrs(t.s, "k", STR("one"), &on, &one));
        assert_ok(test_put_attrs(t.s, "k", STR("two"), &on, &two));
        older.name = object_version_key(key.name, one.stamp.hlc, name);
        assert_ok(record_key(&older, kb, &k));
        const struct commit_row nonsense = { RECORDS_OBJECTS, k, STR("no record"), false };
        assert_ok(store__commit_rows(t.s->mp[0], &nonsense, 1, true));
        assert_err(store_drop_version(t.s, &key, two.stamp.hlc, NULL, false), ERR_CORRUPT);
        assert_content(t.s, "k", STR("two"));
        test_store_end(&t);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_place_in_batch),
                cmocka_unit_test(test_elsewhere),
                cmocka_unit_test(test_cond_unknown),
                cmocka_unit_test(test_one_batch),
                cmocka_unit_test(test_versions_in_batch),
                cmocka_unit_test(test_successor_in_batch),
                cmocka_unit_test(test_small_rows),
                cmocka_unit_test(test_exchange),
                cmocka_unit_test(test_damaged_rows),
                cmocka_unit_test(test_newer),
                cmocka_unit_test(test_conditions),
                cmocka_unit_test(test_same),
                cmocka_unit_test(test_forget),
                cmocka_unit_test(test_atime),
                cmocka_unit_test(test_set_pairs),
                cmocka_unit_test(test_too_many_pairs),
                cmocka_unit_test(test_forget_refused),
                cmocka_unit_test(test_meant_for),
                cmocka_unit_test(test_damaged_version),
                cmocka_unit_test(test_placed),
                cmocka_unit_test(test_drop_in_batch),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
