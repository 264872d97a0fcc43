/* Earlier placements as differences: the example of docs/format/control.md, random pairs, and malformed ones. */
#include "cluster/state/earlier_doc.h"
#include "cluster/test_util.h"

#include "base/hash.h"

static struct epoch_target now[] = { { "target-a", false, 0, false, false, 0 }, { "target-c", false, 1, false, false, 0 }, { "target-d", false, 0, false, false, 0 } };
static const struct epoch_set current = { .epoch = 8, .n = 3, .targets = now };

static struct err *decode(struct str text, const struct epoch_set *newer, struct epoch_set *ret)
{
        AUTO_JSON json_t *j = NULL;
        assert_ok(json_parse(text, 1 << 20, &j));
        assert_true(cluster__earlier_is_difference(j));
        return cluster__decode_earlier(j, newer, ret);
}

static void round_trip(const struct epoch_set *s, const struct epoch_set *newer, const char *expected)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct json_w w;
        struct epoch_set got = { .n = 0 };
        jw_init(&w, &b, false);
        cluster__encode_earlier(&w, s, newer);
        if (expected)
                assert_string_equal(buf_cstr(&b), expected);
        assert_ok(decode(buf_str(&b), newer, &got));
        assert_true(got.epoch == s->epoch && got.first_bid == s->first_bid && got.renewals == s->renewals && got.n == s->n);
        for (unsigned i = 0; i < got.n; i++) {
                assert_string_equal(got.targets[i].id, s->targets[i].id);
                assert_int_equal(got.targets[i].domain, s->targets[i].domain);
                assert_int_equal(got.targets[i].weight, s->targets[i].weight);
                assert_int_equal(got.targets[i].pending, s->targets[i].pending);
                assert_int_equal(got.targets[i].departed, s->targets[i].departed);
                assert_int_equal(got.targets[i].crashed, s->targets[i].crashed);
        }
        free(got.targets);
}

static void test_example(void **state)
{
        (void)state;
        struct epoch_target before[] = { { "target-a", false, 0, false, false, 0 }, { "target-b", true, 1, false, false, 0 },
                                         { "target-c", true, 1, false, false, 0 }, { "target-d", false, 0, false, false, 0 } };
        round_trip(&(struct epoch_set){ .epoch = 7, .n = 4, .targets = before }, &current,
                   "{\"epoch\":\"7\",\"differs\":[\"target-b\"],\"domains\":[2,1],\"pending\":\"6\"}");
}

static uint64_t seed;
static unsigned below(unsigned n)
{
        return (unsigned)(hash_mix(++seed) % n);
}

static void make_set(struct epoch_set *s, unsigned of, unsigned labels)
{
        static unsigned first[EPOCHS_TARGETS_MAX]; /* by label: 1 + its first target */
        unsigned absent_pct = below(3) * 50 * below(2), relabelled_pct = below(2) * 20, weights = below(3);
        memset(first, 0, sizeof(first));
        *s = (struct epoch_set){ 10 + below(9), below(3), 0, s->targets, below(3) };
        for (unsigned i = 0; i < of; i++) {
                if (below(100) < absent_pct)
                        continue;
                struct epoch_target *t = &s->targets[s->n++];
                unsigned label = below(100) < relabelled_pct ? below(labels) : i % labels;
                first[label] = first[label] ? first[label] : s->n;
                *t = (struct epoch_target){ .pending = below(2), .domain = first[label] - 1 };
                t->departed = !t->pending && below(8) == 0;
                t->crashed = below(64) == 0;
                t->weight = weights ? 1 + below(weights) : 0;
                snprintf(t->id, sizeof(t->id), "target%04u", i);
        }
}

static void test_random(void **state)
{
        (void)state;
        static struct epoch_target a[EPOCHS_TARGETS_MAX], b[EPOCHS_TARGETS_MAX];
        struct epoch_set s = { .targets = a }, newer = { .targets = b };
        for (unsigned round = 0; round < 2000; round++) {
                unsigned of = round % 100 ? below(20) : EPOCHS_TARGETS_MAX, labels = 1 + below(MAX(of, 1u));
                make_set(&s, of, labels);
                make_set(&newer, of, labels);
                round_trip(&s, &newer, NULL);
        }
}

static void test_malformed(void **state)
{
        (void)state;
        static const char *const rests[] = {
                "[\"target-e\",\"target-b\"],\"pending\":\"00\"", "[\"target-b\",\"target-b\"],\"pending\":\"00\"", "[7],\"pending\":\"0\"",
                "[]", "[],\"pending\":\"00\"", "[],\"pending\":\"g\"", "[],\"pending\":\"1\",\"domains\":[1]",
                "[],\"pending\":\"1\",\"domains\":[1,2]", "[],\"pending\":\"1\",\"domains\":[3,0]",
                "[],\"pending\":\"1\",\"domains\":[1,0,2,1]",
                "[],\"pending\":\"1\",\"departed\":[0]", "[],\"pending\":\"1\",\"departed\":[3]",
        };
        for (size_t i = 0; i < ARRAY_LEN(rests); i++) {
                char text[200];
                struct epoch_set s;
                snprintf(text, sizeof(text), "{\"epoch\":\"7\",\"differs\":%s}", rests[i]);
                assert_err(decode(str_of(text), &current, &s), ERR_MALFORMED);
        }
}

int main(void)
{
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_example), cmocka_unit_test(test_random), cmocka_unit_test(test_malformed) };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
