/* Tests of code.c: what targets say to each other about a batch, and what ranges mean. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/test_assert.h"
#include "flow/batch/code.h"

static void test_questions(void **state)
{
        const struct batch_question asked[] = {
                { 7, STR("a"), STR_NONE, 0, 0 },
                { UINT64_MAX, STR("shard.tar"), STR("dir/x.jpg"), 5, -1 },
                { 1, STR("b/c"), STR(""), INT64_MAX, INT64_MAX - 1 },
        };
        AUTO_BUF struct buf b = BUF_INIT;
        struct batch_question q;
        (void)state;
        for (size_t i = 0; i < ARRAY_LEN(asked); i++)
                flow__batch_ask(&b, &asked[i]);
        struct buf_reader r = buf_reader_of(buf_str(&b));
        for (size_t i = 0; i < ARRAY_LEN(asked); i++) {
                assert_ok(flow__batch_asked(&r, &q));
                assert_int_equal(q.bid, asked[i].bid);
                assert_true(str_eq(q.name, asked[i].name) && str_eq(q.member, asked[i].member));
                assert_true(q.start == asked[i].start && q.length == asked[i].length);
        }
        assert_ptr_equal(r.p, r.end);
        for (size_t n = 0; n < 13; n++) { /* cut off anywhere */
                r = buf_reader_of((struct str){ b.p, n });
                assert_err(flow__batch_asked(&r, &q), ERR_MALFORMED);
        }
        buf_clear(&b);
        flow__batch_ask(&b, &(struct batch_question){ 7, STR("../a"), STR_NONE, 0, 0 });
        r = buf_reader_of(buf_str(&b));
        assert_err(flow__batch_asked(&r, &q), ERR_INVALID_NAME);
}

static void test_answers(void **state)
{
        const struct batch_answer found = { .size = 1 << 20, .stamp = { 12345678901, 3 }, .mtime_ns = -7 },
                                  lost = { .code = ERR_NOT_FOUND, .why = STR("ais://b/o does not exist") };
        AUTO_BUF struct buf b = BUF_INIT;
        struct batch_answer a;
        (void)state;
        flow__batch_tell(&b, &found);
        flow__batch_tell(&b, &lost);
        struct buf_reader r = buf_reader_of(buf_str(&b));
        assert_ok(flow__batch_told(&r, &a));
        assert_true(a.code == ERR_NONE && a.size == found.size && a.stamp.hlc == found.stamp.hlc && a.stamp.node == 3);
        assert_true(a.mtime_ns == found.mtime_ns && a.place.object_size == 0);
        assert_ok(flow__batch_told(&r, &a));
        assert_true(a.code == ERR_NOT_FOUND && str_eq(a.why, lost.why));
        assert_err(flow__batch_told(&r, &a), ERR_MALFORMED);
        buf_clear(&b);
        buf_addc(&b, 1);
        buf_add_lstr(&b, STR("A_CODE_OF_LATER"));
        buf_add_lstr(&b, STR("why"));
        r = buf_reader_of(buf_str(&b));
        assert_ok(flow__batch_told(&r, &a));
        assert_int_equal(a.code, ERR_INTERNAL);
}

static void test_ranges(void **state)
{
        static const struct {
                uint64_t start;
                int64_t length;
                uint64_t size;
                enum err_code code;
                uint64_t offset, n;
        } cases[] = {
                { 0, 0, 10, ERR_NONE, 0, 10 },    { 0, -1, 10, ERR_NONE, 0, 10 }, { 0, 10, 10, ERR_NONE, 0, 10 },
                { 3, 4, 10, ERR_NONE, 3, 4 },     { 9, 1, 10, ERR_NONE, 9, 1 },   { 9, -1, 10, ERR_NONE, 9, 1 },
                { 0, 0, 0, ERR_NONE, 0, 0 },      { 0, -1, 0, ERR_NONE, 0, 0 },   { 0, 1, 0, ERR_RANGE, 0, 0 },
                { 10, 1, 10, ERR_RANGE, 0, 0 },   { 10, -1, 10, ERR_RANGE, 0, 0 }, { 3, 8, 10, ERR_RANGE, 0, 0 },
                { 1, INT64_MAX, 10, ERR_RANGE, 0, 0 }, { 3, 0, 10, ERR_INVALID, 0, 0 }, { 0, -2, 10, ERR_INVALID, 0, 0 },
        };
        (void)state;
        for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
                uint64_t offset = 0, n = 0;
                struct err *e = flow__batch_range(cases[i].start, cases[i].length, cases[i].size, &offset, &n);
                assert_int_equal(err_code(e), cases[i].code);
                err_free(e);
                assert_int_equal(offset, cases[i].offset);
                assert_int_equal(n, cases[i].n);
        }
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_questions),
                cmocka_unit_test(test_answers),
                cmocka_unit_test(test_ranges),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
