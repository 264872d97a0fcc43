/* The declared calls send the bytes that tests/released/calls.txt has recorded, and lose no value. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/test_assert.h"
#include "flow/test_calls.h"

#define BYTES_OF(x) ((struct str){ (const char *)&(x), sizeof(x) })

/* Whether the spec reads the line's query, and then makes the same call. */
static bool repeats(const struct rpc_spec *spec, struct str target, struct str rule)
{
        AUTO_BUF struct buf b = BUF_INIT;
        AUTO_ARENA struct arena a;
        struct values values;
        arena_init(&a, 1024, 0);
        assert_ok(read_target(spec, target, &a, &values));
        struct rpc_request rq = prepare(spec, &values, &b);
        return str_eq(rq.target, target) && rq.replay_any == str_eq(rule, STR("repeatable")) &&
               rq.at_most_once == str_eq(rule, STR("at-most-once"));
}

static void test_recorded_calls_are_unchanged(void **state)
{
        char line[1024];
        size_t checked = 0;
        FILE *f = fopen(RECORDED_CALLS, "re");
        (void)state;
        assert_non_null(f);
        while (fgets(line, sizeof(line), f) != NULL) {
                struct str rule = { line, strcspn(line, "\n") };
                struct str method = str_cut(&rule, ' '), target = str_cut(&rule, ' ');
                struct str query = target, path = str_cut(&query, '?');
                bool declared = false, same = false;
                for (size_t i = 0; i < spec_count; i++) {
                        if (!str_eq(method, str_of(specs[i]->method)) ||
                            !str_eq(path, str_of(specs[i]->path)))
                                continue;
                        declared = true;
                        same = same || repeats(specs[i], target, rule);
                }
                if (declared && !same)
                        fail_msg("released nodes send and expect %sbut its spec now makes another "
                                 "call. Do not edit that line: " RECORDED_CALLS " says what to do",
                                 line);
                checked += same;
        }
        (void)fclose(f);
        assert_true(spec_count > 1 && checked >= spec_count);
}

/* Sets every field to an extreme value of its own, or checks that it has that value. */
static void visit(const struct rpc_field *fields, char *values, bool set, unsigned *n)
{
        static char bytes[512];
        for (size_t i = 0; i < sizeof(bytes); i++)
                bytes[i] = (char)i;
        for (const struct rpc_field *f = fields; f->kind != 0; f++) {
                const struct str text = { bytes + ++*n, 256 };
                const uint64_t wide = (f->kind == RPC_I64 ? INT64_MAX : UINT64_MAX) - (*n - 1);
                const uint32_t narrow = UINT32_MAX - (*n - 1);
                const bool yes = true;
                const struct str wanted = f->kind == RPC_FLAG  ? BYTES_OF(yes)
                                          : f->kind == RPC_U32 ? BYTES_OF(narrow)
                                                               : BYTES_OF(wide);
                void *value = values + f->offset;
                if (f->condition != 0 && set)
                        values[f->condition - 1] = true;
                if (f->condition != 0)
                        assert_true(values[f->condition - 1]);
                if (f->kind == RPC_GROUP)
                        visit(f->group, value, set, n);
                else if (f->kind == RPC_TEXT && set)
                        *(struct str *)value = text;
                else if (f->kind == RPC_TEXT)
                        assert_true(str_eq(*(struct str *)value, text));
                else if (set)
                        memcpy(value, wanted.p, wanted.n);
                else
                        assert_memory_equal(value, wanted.p, wanted.n);
        }
}

static void test_extreme_values_arrive(void **state)
{
        (void)state;
        for (size_t i = 0; i < spec_count; i++) {
                AUTO_BUF struct buf b = BUF_INIT;
                AUTO_ARENA struct arena a;
                struct values sent = { { 0 } }, received;
                arena_init(&a, 4096, 0);
                visit(specs[i]->fields, sent.bytes, true, &(unsigned){ 0 });
                struct str target = prepare(specs[i], &sent, &b).target;
                assert_ok(read_target(specs[i], target, &a, &received));
                visit(specs[i]->fields, received.bytes, false, &(unsigned){ 0 });
        }
}

static enum err_code read_object(const char *target, struct object_args *ret)
{
        AUTO_ARENA struct arena a;
        struct values values;
        arena_init(&a, 1024, 0);
        AUTO_ERR struct err *e = read_target(&flow__object_spec, str_of(target), &a, &values);
        memcpy(ret, &values, sizeof(*ret));
        return err_code(e);
}

static void test_missing_unknown_and_bad_parameters(void **state)
{
        static const char *const bad[] = { "?node=4294967296", "?bid=18446744073709551616",
                                           "?bid=-1",          "?bid=",
                                           "?name=%4",         "?plain=maybe" };
        struct object_args q;
        (void)state;
        assert_int_equal(read_object("?later=%&retain=0&plain=&frames=true&repair=1", &q),
                         ERR_NONE);
        assert_true(!q.retain && !q.plain && q.frames && q.bytes.repair && !q.by_id);
        assert_true(q.key.bid == 0 && q.key.name.p == NULL && q.bytes.length == INT64_MAX);
        for (size_t i = 0; i < ARRAY_LEN(bad); i++)
                assert_int_equal(read_object(bad[i], &q), ERR_MALFORMED);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_recorded_calls_are_unchanged),
                cmocka_unit_test(test_extreme_values_arrive),
                cmocka_unit_test(test_missing_unknown_and_bad_parameters),
        };
        find_specs();
        return cmocka_run_group_tests(tests, NULL, NULL);
}
