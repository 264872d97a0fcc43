/* The plan for each kind of write. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/macros.h"
#include "flow/write/plan.h"

#define LONG .size = 801, .small_max = 100
#define SHORT .size = 800, .small_max = 100
#define UNKNOWN .size = -1, .small_max = 100
#define COPIES .targets = 3, .is_redundant = true
#define KEPT .repeat = REPEAT_STREAM, .memory_max = 800

static void test_plans(void **state)
{
        static const struct {
                struct write_facts facts;
                struct write_plan plan;
        } rows[] = {
                { { WRITE_OBJECT, LONG, COPIES }, { .streams = true, KEPT } },
                { { WRITE_OBJECT, SHORT, COPIES }, { KEPT } },
                { { WRITE_OBJECT, UNKNOWN, COPIES }, { KEPT } },
                { { WRITE_OBJECT, LONG, COPIES, .is_proxy = true }, { KEPT } },
                { { WRITE_OBJECT, LONG, .targets = 1, .is_redundant = true },
                  { KEPT, .is_direct = true } },
                { { WRITE_OBJECT, LONG, .targets = 3 },
                  { .repeat = REPEAT_STREAM, .is_direct = true } },
                { { WRITE_OBJECT, LONG, .is_fast = true }, { .repeat = REPEAT_STREAM } },
                { { WRITE_OBJECT, LONG, COPIES, .is_cloud = true }, { .repeat = REPEAT_FORWARD } },
                { { WRITE_PART, LONG, COPIES }, { .streams = true, KEPT } },
                { { WRITE_PART, LONG, .is_cloud = true }, { .repeat = REPEAT_NEVER } },
                { { WRITE_PIECE, UNKNOWN }, { .repeat = REPEAT_STREAM } },
                { { WRITE_COPY, LONG, COPIES }, { .streams = false } },
                { { WRITE_COPY, LONG, COPIES, .is_sliced = true }, { .streams = true } },
                { { WRITE_LOCAL, LONG, COPIES, .is_sliced = true }, { .streams = false } },
        };
        (void)state;
        for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
                const struct write_plan got = flow__write_plan(&rows[i].facts), want = rows[i].plan;
                if (got.streams != want.streams || got.repeat != want.repeat ||
                    got.is_direct != want.is_direct || got.memory_max != want.memory_max)
                        fail_msg("row %zu has another plan", i);
        }
}

int main(void)
{
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_plans) };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
