/* Each lane ends as the xxHash library does with its message alone. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/hash.h"
#include "base/xxh_lanes.h"

/* Of every length and alignment, each in memory of its own that ends with it. */
static void test_as_alone(void **state)
{
        uint64_t seed = 1;
        (void)state;
        for (unsigned round = 0; round < 5000; round++) {
                unsigned n = round % 8 ? XXH_LANES : round / 8 % XXH_LANES;
                size_t least = round % 3 ? round % 300 : 0;
                char *memory[XXH_LANES];
                struct str m[XXH_LANES];
                uint64_t got[XXH_LANES];
                for (unsigned i = 0; i < n; i++) {
                        size_t skip = 1 + hash_mix(seed++) % 32;
                        size_t size = least + hash_mix(seed++) % 200;
                        memory[i] = malloc(skip + size);
                        assert_non_null(memory[i]);
                        for (size_t k = 0; k < size; k++)
                                memory[i][skip + k] = (char)hash_mix(seed++);
                        m[i] = (struct str){ memory[i] + skip, size };
                }
                xxh_lanes(m, n, got);
                for (unsigned i = 0; i < n; i++) {
                        assert_int_equal(got[i], hash_xxh64(m[i].p, m[i].n, 0));
                        free(memory[i]);
                }
        }
}

int main(void)
{
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_as_alone) };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
