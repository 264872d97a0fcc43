/* Only a majority of all voters can outvote a node. */
#include "cluster/rules/hashes.h"

#include "cluster/test_util.h"

static void verdicts(void **state)
{
        static const struct {
                uint64_t hashes[5];
                unsigned known, voters;
                enum hash_verdict want;
        } cases[] = {
                { { 1 }, 1, 1, HASHES_AGREE },
                { { 1, 1, 1 }, 3, 3, HASHES_AGREE },
                { { 1 }, 1, 3, HASHES_AGREE },
                { { 1, 2 }, 2, 2, HASHES_DIFFER },
                { { 1, 2 }, 2, 3, HASHES_DIFFER },
                { { 1, 1, 2 }, 3, 3, HASHES_DIFFER },
                { { 1, 2, 3 }, 3, 3, HASHES_DIFFER },
                { { 1, 2, 2 }, 3, 4, HASHES_DIFFER },
                { { 1, 2, 2 }, 3, 5, HASHES_DIFFER },
                { { 1, 2, 2 }, 3, 3, HASHES_OUTVOTED },
                { { 2, 1, 2, 1, 2 }, 5, 5, HASHES_OUTVOTED },
        };
        (void)state;
        for (size_t i = 0; i < ARRAY_LEN(cases); i++)
                assert_int_equal(
                        cluster__hashes_judge(1, cases[i].hashes, cases[i].known, cases[i].voters),
                        cases[i].want);
}

int main(void)
{
        const struct CMUnitTest tests[] = { cmocka_unit_test(verdicts) };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
