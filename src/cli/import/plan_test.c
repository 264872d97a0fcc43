/* The plan for one name: whatever happens at the source, the cluster ends with the same versions in the same order. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "cli/import/version.h"
#include "os/clock.h"

#define NOW_NS (1800000000 * NS_PER_SEC)
#define MOST 200u

struct side {
        struct import_version v[MOST];
        size_t n;
};

static unsigned below(uint64_t *state, size_t n)
{
        *state = *state * 6364136223846793005u + 1442695040888963407u;
        return (unsigned)((*state >> 33) % n);
}

static void take_out(struct side *s, size_t i)
{
        memmove(&s->v[i], &s->v[i + 1], (--s->n - i) * sizeof(s->v[0]));
}

static int newest_first(const void *a, const void *b)
{
        uint64_t x = ((const struct import_version *)a)->born, y = ((const struct import_version *)b)->born;
        return (x < y) - (x > y);
}

/* Dates are whole seconds, repeat, and sometimes go back, as those of multipart uploads do. */
static void change_source(struct side *s, uint64_t *chance, unsigned step, struct arena *a)
{
        bool null = below(chance, 5) == 0;
        if (s->n > 0 && below(chance, 4) == 0) {
                take_out(s, below(chance, s->n));
                return;
        }
        for (size_t i = s->n; null && i-- > 0;)
                if (!s->v[i].has_id)
                        take_out(s, i);
        memmove(&s->v[1], &s->v[0], s->n++ * sizeof(s->v[0]));
        s->v[0] = (struct import_version){ .id = null ? STR("null") : str_printf(a, "id-%u", step), .has_id = !null, .etag = str_printf(a, "%u", step),
                                           .mtime_ns = (1700000000 + (int64_t)(step / 8) - below(chance, 2)) * NS_PER_SEC };
}

/* Some copies fail, unless `all` is set. */
static void run(struct side *source, struct side *have, uint64_t *chance, bool all)
{
        static struct side next;
        next.n = 0;
        import_plan(source->v, source->n, have->v, have->n, NOW_NS);
        for (size_t i = 0; i < source->n; i++) {
                const struct import_version *v = &source->v[i];
                if (v->step == IMPORT_KEEP || all || below(chance, 4) > 0)
                        next.v[next.n++] = *v;
                else if (v->twin != NULL)
                        next.v[next.n++] = *v->twin;
        }
        qsort(next.v, next.n, sizeof(next.v[0]), newest_first);
        *have = next;
}

static void test_converges(void **state)
{
        static struct side source, have;
        (void)state;
        for (uint64_t seed = 1; seed <= 300; seed++) {
                AUTO_ARENA struct arena a;
                uint64_t chance = seed;
                arena_init(&a, 4096, 0);
                source.n = have.n = 0;
                for (unsigned step = 0; step < 60; step++) {
                        change_source(&source, &chance, step, &a);
                        if (below(&chance, 6) == 0)
                                run(&source, &have, &chance, false);
                }
                run(&source, &have, &chance, true);
                import_plan(source.v, source.n, have.v, have.n, NOW_NS);
                assert_int_equal(have.n, source.n);
                for (size_t i = 0; i < source.n; i++) {
                        assert_int_equal(source.v[i].step, IMPORT_KEEP);
                        assert_ptr_equal(source.v[i].twin, &have.v[i]);
                        assert_true(i == 0 || have.v[i].born < have.v[i - 1].born);
                }
        }
}

static void test_leaves_own_versions_alone(void **state)
{
        struct import_version source[] = { { .id = STR("null") } };
        struct import_version have[] = { { .has_id = true, .born = 9 }, { .born = 8 }, { .id = STR("gone"), .has_id = true, .born = 7 } };
        (void)state;
        import_plan(source, ARRAY_LEN(source), have, ARRAY_LEN(have), NOW_NS);
        assert_int_equal(source[0].step, IMPORT_CONFLICT);
        assert_int_equal(have[0].step, IMPORT_KEEP);
        assert_int_equal(have[1].step, IMPORT_KEEP);
        assert_int_equal(have[2].step, IMPORT_EXTRA);
}

static void test_leaves_other_imports_alone(void **state)
{
        struct import_version source[] = { { .id = STR("same"), .has_id = true }, { .id = STR("null"), .etag = STR("1") } };
        struct import_version have[] = { { .id = STR("other"), .has_id = true, .born = 9, .foreign = true },
                                         { .id = STR("same"), .has_id = true, .born = 8, .foreign = true },
                                         { .id = STR("null"), .etag = STR("2"), .born = 7, .foreign = true } };
        (void)state;
        import_plan(source, ARRAY_LEN(source), have, ARRAY_LEN(have), NOW_NS);
        assert_int_equal(source[0].step, IMPORT_KEEP);
        assert_int_equal(source[1].step, IMPORT_CONFLICT);
        for (size_t i = 0; i < ARRAY_LEN(have); i++) {
                assert_int_equal(have[i].step, IMPORT_KEEP);
                assert_int_equal(have[i].foreign, i != 1);
        }
}

int main(void)
{
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_converges), cmocka_unit_test(test_leaves_own_versions_alone),
                                            cmocka_unit_test(test_leaves_other_imports_alone) };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
