/* What a sort is asked for, keys as bytes, the order, output shards, key maps. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "jobs/dsort/test_plan.h"

static void ok(struct err *e)
{
        char text[512];

        if (e)
                fail_msg("%s", err_text(e, text, sizeof(text)));
}

#define HEAD "\"input_bck\":{\"name\":\"b\"},\"input_format\":{\"template\":\"in-{0..9}\"},"

static json_t *json(const char *text)
{
        json_t *j;

        ok(json_parse(str_of(text), SIZE_MAX, &j));
        return j;
}

static struct dsort_spec spec(json_t *doc)
{
        struct dsort_spec s;

        ok(dsort_spec_read(doc, &s));
        return s;
}

static void test_spec(void **state)
{
        AUTO_JSON json_t *doc = json("{" HEAD "\"output_format\":\"out-{0..99}.zip\",\"output_shard_size\":\"10KB\","
                                     "\"input_extension\":\".tgz\",\"unknown\":1,\"algorithm\":{\"kind\":\"content\",\"extension\":"
                                     "\".cls\",\"content_key_type\":\"float\",\"decreasing\":true,\"missing_keys\":true},\"Config\":"
                                     "{\"missing_shards\":\"warn\"},\"max_mem_usage\":\"60%\"}");
        struct dsort_spec s = spec(doc);

        (void)state;
        assert_string_equal(s.in.name, "b");
        assert_string_equal(s.out.name, "b");
        assert_int_equal(s.in_format, ARCHIVE_TGZ);
        assert_int_equal(s.out_format, ARCHIVE_ZIP);
        assert_int_equal(s.shard_size, 10240);
        assert_true(s.max_memory_pct == 60 && s.max_memory == UINT64_MAX);
        assert_true(s.order == DSORT_CONTENT && s.key == DSORT_KEY_FLOAT && s.decreasing);
        assert_true(s.missing == DSORT_WARN && s.duplicates == DSORT_IGNORE && s.missing_key == DSORT_ABORT);
}

static void test_spec_refusals(void **state)
{
        static const char *const bad[] = {
                "[]",
                "{}",
                "{" HEAD "\"output_format\":\"x\",\"output_shard_size\":\"1MB\"}",
                "{" HEAD "\"output_format\":\"x-%d\"}", /* neither a size nor a number of shards */
                "{" HEAD "\"output_format\":\"x-{0..9}\",\"output_shard_size\":\"-1\"}",
                "{" HEAD "\"output_format\":\"x-{0..9}\",\"input_extension\":\".rar\"}",
                "{" HEAD "\"output_format\":\"x-{0..9}.tar\",\"output_extension\":\".zip\"}",
                "{" HEAD "\"output_format\":\"x-{0..9}\",\"algorithm\":{\"kind\":\"heap\"}}",
                "{" HEAD "\"output_format\":\"x-{0..9}\",\"algorithm\":{\"kind\":\"shuffle\",\"seed\":\"-5\"}}",
                "{" HEAD "\"output_format\":\"x-{0..9}\",\"algorithm\":{\"kind\":\"content\",\"extension\":\"cls\"}}",
                "{" HEAD "\"output_format\":\"x-{0..9}\",\"algorithm\":{\"kind\":\"content\",\"extension\":\".c\"}}",
                "{" HEAD "\"output_format\":\"x-{0..9}\",\"max_mem_usage\":\"much\"}",
                "{" HEAD "\"output_format\":\"x-{0..9}\",\"dsorter_type\":\"quick\"}",
                "{" HEAD "\"output_format\":\"x-{0..9}\",\"create_concurrency_max_limit\":-1}",
                "{" HEAD "\"output_format\":\"x-{0..9}\",\"Config\":{\"missing_shards\":\"cry\"}}",
                "{" HEAD "\"ekm_file\":\"http://x/v1/objects/b/o\"}",
                "{\"input_bck\":{\"name\":\"b\"},\"input_format\":{\"template\":\"in-{9..0}\"},\"output_format\":\"x-{0..9}\"}",
                "{\"input_bck\":{\"name\":\"b\"},\"input_format\":{\"objnames\":[7]},\"output_format\":\"x-{0..9}\"}",
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_LEN(bad); i++) {
                AUTO_JSON json_t *doc = json(bad[i]);
                struct dsort_spec s;
                struct err *e = dsort_spec_read(doc, &s);

                if (!e)
                        fail_msg("taken: %s", bad[i]);
                err_free(e);
        }
}

/* Keys compare as bytes in the order of what they stand for. */
static void check_order(enum dsort_key key, const char *const *texts, size_t n)
{
        struct dsort_spec s = { .order = DSORT_CONTENT, .key = key };
        AUTO_BUF struct buf last = BUF_INIT;

        for (size_t i = 0; i < n; i++) {
                AUTO_BUF struct buf b = BUF_INIT;

                ok(dsort_key_make(&s, STR(""), STR(""), str_of(texts[i]), &b));
                assert_int_equal(b.n, 8);
                if (i > 0 && memcmp(last.p, b.p, 8) >= 0)
                        fail_msg("%s does not come after %s", texts[i], texts[i - 1]);
                buf_clear(&last);
                buf_adds(&last, buf_str(&b));
        }
}

static void test_keys(void **state)
{
        static const char *const ints[] = { "-9223372036854775808", "-10", "-1", "0", "1", "9", "10", "9223372036854775807" };
        static const char *const floats[] = { "-inf", "-1e9", "-1.5\r\n", "-1e-300", "0\n", "1e-300", ("\xef\xbb\xbf" "0.25"), "3 ", "1e300", "inf" };
        static const char *const wrong[] = { "", "x", "1 2", "1.5x", "nan", "99999999999999999999" };
        AUTO_BUF struct buf b = BUF_INIT;

        (void)state;
        check_order(DSORT_KEY_INT, ints, ARRAY_LEN(ints));
        check_order(DSORT_KEY_FLOAT, floats, ARRAY_LEN(floats));
        for (size_t i = 0; i < ARRAY_LEN(wrong); i++) {
                struct dsort_spec s = { .order = DSORT_CONTENT, .key = i == 5 ? DSORT_KEY_INT : DSORT_KEY_FLOAT };
                struct err *e = dsort_key_make(&s, STR(""), STR(""), str_of(wrong[i]), &b);

                assert_int_equal(err_code(e), ERR_INVALID);
                err_free(e);
        }
}

/* Records of `size` bytes, each with one member of the name of its key. A member's offset is its place. */
static void add_records(struct buf *b, const struct str *keys, size_t n, uint64_t size)
{
        for (size_t i = 0; i < n; i++) {
                AUTO_BUF struct buf members = BUF_INIT;

                dsort_member_add(&members, &(struct dsort_member){ .name = keys[i], .size = size, .offset = i, .mtime_s = 7 });
                dsort_record_head_add(b, &(struct dsort_record){ .key = keys[i], .shard = STR("s"), .seq = (uint32_t)i, .n = 1,
                                                                 .size = size, .list_size = members.n });
                buf_adds(b, buf_str(&members));
        }
        ok(buf_err(b));
}

/* `want` has the name of each shard, and the places of its members. */
static void check_plan(const struct dsort_spec *s, const json_t *map, struct str records, const char *want)
{
        AUTO_BUF struct buf got = BUF_INIT;

        ok(test_plan(s, map, records, &got));
        assert_string_equal(buf_cstr(&got), want);
}

static void check_refused(const struct dsort_spec *s, const json_t *map, struct str records, enum err_code want)
{
        AUTO_BUF struct buf got = BUF_INIT;
        AUTO_ERR struct err *e = test_plan(s, map, records, &got);

        assert_int_equal(err_code(e), want);
}

static void test_sort_and_cut(void **state)
{
        static const struct str keys[] = { STR("c"), STR("a"), STR("a\0"), STR("a"), STR("") };
        AUTO_JSON json_t *doc = json("{" HEAD "\"output_format\":\"out-{0..2}\",\"output_shard_size\":\"200\"}");
        struct dsort_spec s = spec(doc);
        AUTO_BUF struct buf b = BUF_INIT;

        (void)state;
        add_records(&b, keys, ARRAY_LEN(keys), 100);
        check_plan(&s, NULL, buf_str(&b), "out-0.tar 4 1;out-1.tar 3 2;out-2.tar 0;"); /* equal ones stay as they were */
        s.shard_size = 100;
        check_refused(&s, NULL, buf_str(&b), ERR_INVALID); /* five shards, three names */
        s.shard_size = 0;                                  /* as many as there are names */
        s.decreasing = true;
        check_plan(&s, NULL, buf_str(&b), "out-0.tar 0 2;out-1.tar 1 3;out-2.tar 4;");
        check_refused(&s, NULL, (struct str){ b.p, b.n - 1 }, ERR_CORRUPT);
        check_refused(&s, NULL, STR(""), ERR_INVALID);
}

/* One key map as editors and spreadsheets save it. */
static void test_map_of_people(void **state)
{
        static const struct {
                struct str separator, text;
        } files[] = {
                { STR("\t"), STR("cat-[12]\tcats-%d\ndog,1\tdogs-%d\n") },
                { STR("\t"), STR("\xef\xbb\xbf"
                                 "cat-[12]\tcats-%d\r\n\r\n\"dog,1\"\tdogs-%d \r\n") },
                { STR("\t"), STR("cat-[12]\tcats-%d\rdog,1\tdogs-%d\r") },
                { STR(","), STR("cat-[12],cats-%d,,\r\n\"dog,1\",dogs-%d,,\r\n") },
                { STR(","), STR(",,\ncat-[12],cats-%d\n,,\n\"dog,1\",dogs-%d\n,,\n") },
                { STR("::"), STR("cat-[12]::cats-%d\ndog,1::dogs-%d") },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_LEN(files); i++) {
                struct dsort_spec s = { .ekm_url = STR("map"), .ekm_separator = files[i].separator, .malformed_line = DSORT_ABORT };
                AUTO_JSON json_t *map = NULL;

                ok(dsort_map_read(&s, files[i].text, &map));
                assert_int_equal(json_object_size(map), 2);
                assert_string_equal(json_string_value(json_array_get(json_object_get(map, "cats-%d"), 0)), "cat-[12]");
                assert_string_equal(json_string_value(json_array_get(json_object_get(map, "dogs-%d"), 0)), "dog,1");
        }
}

static void test_map_refusals(void **state)
{
        static const struct {
                struct str text;
                const char *why;
        } rows[] = {
                { STR("cat;cats-%d\n"), "the separator \",\"" },
                { STR("{\"cats-%d\": [\"cat\"],\n}"), "JSON line 2" },
        };

        (void)state;
        for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
                struct dsort_spec s = { .ekm_url = STR("map"),
                                        .ekm_separator = STR(","),
                                        .malformed_line = DSORT_ABORT };
                AUTO_JSON json_t *map = NULL;
                AUTO_ERR struct err *e = dsort_map_read(&s, rows[i].text, &map);
                char why[300];

                assert_non_null(strstr(err_text(e, why, sizeof(why)), rows[i].why));
        }
}

static void test_map(void **state)
{
        static const struct str keys[] = { STR("cat-1.jpg"), STR("dog.jpg"), STR("cat-2.jpg"), STR("cow-77"), STR("cow-x") };
        AUTO_JSON json_t *doc = json("{" HEAD "\"output_shard_size\":\"150\",\"ekm_file\":\"http://x/v1/objects/b/map\","
                                     "\"Config\":{\"ekm_missing_key\":\"warn\",\"ekm_malformed_line\":\"ignore\"}}");
        struct dsort_spec s = spec(doc);
        AUTO_JSON json_t *map = NULL;
        AUTO_BUF struct buf b = BUF_INIT;

        (void)state;
        add_records(&b, keys, ARRAY_LEN(keys), 100);
        ok(dsort_map_read(&s, STR("cat-[12]\tcats-%d\n\nnonsense\ndog.jpg\tdogs-%02d\r\ncow-\\d+$\tcows-%d\n"), &map));
        assert_int_equal(json_object_size(map), 3);
        check_plan(&s, map, buf_str(&b), "warning;cats-0 0 2;cows-0 3;dogs-00 1;"); /* the warning is about cow-x */
        s.missing_key = DSORT_ABORT;
        check_refused(&s, map, buf_str(&b), ERR_INVALID);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_spec),         cmocka_unit_test(test_spec_refusals),
                cmocka_unit_test(test_keys),         cmocka_unit_test(test_sort_and_cut),
                cmocka_unit_test(test_map),          cmocka_unit_test(test_map_of_people),
                cmocka_unit_test(test_map_refusals),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
