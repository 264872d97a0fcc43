/* store/tournament_test.c: the tournament agrees with a search through all keys. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/hash.h"
#include "store/tournament.h"

#define KEYS_MAX 256u

static void check(struct tournament *t, const struct str *keys, unsigned n)
{
        struct str least = STR_NONE;
        const unsigned *found;
        unsigned count = tournament_smallest(t, &found), equal = 0;
        for (unsigned i = 0; i < n; i++)
                if (keys[i].p != NULL && (least.p == NULL || str_cmp(keys[i], least) < 0))
                        least = keys[i];
        for (unsigned i = 0; i < n; i++) {
                if (keys[i].p == NULL || !str_eq(keys[i], least))
                        continue;
                assert_true(equal < count);
                assert_int_equal(found[equal++], i);
        }
        assert_int_equal(count, equal);
}

static void test_random_changes(void **state)
{
        static const char *const texts[] = { NULL, "a", "ab", "b", "c", "d", NULL };
        static const unsigned sizes[] = { 1, 2, 3, 8, 24, 90, KEYS_MAX };
        (void)state;
        for (size_t s = 0; s < ARRAY_LEN(sizes); s++) {
                struct str keys[KEYS_MAX] = { { NULL, 0 } };
                struct tournament *t = tournament_new(sizes[s]);
                assert_non_null(t);
                check(t, keys, sizes[s]);
                for (uint64_t step = 0; step < 3000; step++) {
                        uint64_t chance = hash_mix(step + 1);
                        unsigned i = (unsigned)(chance % sizes[s]);
                        const char *text = texts[(chance >> 32) % ARRAY_LEN(texts)];
                        keys[i] = text != NULL ? str_of(text) : STR_NONE;
                        tournament_set(t, i, keys[i]);
                        check(t, keys, sizes[s]);
                }
                free(t);
        }
}

int main(void)
{
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_random_changes) };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
