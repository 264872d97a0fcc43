/* Decodes the documents of issuers and disabled users, as releases have stored them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "flow/accounts/issuer.h"
#include "flow/accounts/mark.h"

#define assert_text(text, expected) assert_true(str_eq(text, STR(expected)))

static void test_settings_that_are_not_set_differ_from_empty_ones(void **state)
{
        AUTO_JSON json_t *plain = json_pack("{s:s, s:[s]}", "url", "https://a", "audience", "app");
        AUTO_JSON json_t *closed = json_pack("{s:[s], s:s, s:s, s:i}", "audience", "app", "client",
                                             "", "name_claim", "", "key_lifetime", 0);
        (void)state;
        struct issuer i = flow_issuer_at(ISSUER_DOC "corp", plain);
        assert_text(i.name, "corp");
        assert_text(i.client, "app");
        assert_int_equal(i.key_lifetime_ns, ISSUER_LIFETIME_UNSET);
        assert_false(i.reserves);
        assert_null(flow_issuer_decode(STR_NONE, plain).client.p);
        i = flow_issuer_decode(STR("corp"), closed);
        assert_true(i.client.p != NULL && i.client.n == 0);
        assert_int_equal(i.key_lifetime_ns, 0);
        assert_string_equal(i.name_claim, "sub");
        assert_false(i.has_name_claim);
}

static void test_keys_tell_providers_of_one_url_apart(void **state)
{
        static const struct {
                int created;
                const char *url, *keys;
                bool collides, same;
        } rows[] = {
                { 2, "https://a", "{\"keys\":[{\"n\":\"1\"}]}", true, true },
                { 2, "https://a", NULL, true, true },
                { 2, "https://a", "{\"keys\":[{\"n\":\"2\"}]}", false, false },
                { 1, "https://a", "{\"keys\":[{\"n\":\"2\"}]}", false, true },
                { 2, "https://b", NULL, false, false },
        };
        AUTO_JSON json_t *own = json_pack("{s:i, s:s, s:s}", "created", 1, "url", rows[0].url,
                                          "keys", rows[0].keys);
        const struct issuer a = flow_issuer_decode(STR_NONE, own),
                            none = flow_issuer_decode(STR_NONE, json_true());
        (void)state;
        for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
                AUTO_JSON json_t *doc = json_pack("{s:i, s:s, s:s*}", "created", rows[i].created,
                                                  "url", rows[i].url, "keys", rows[i].keys);
                const struct issuer b = flow_issuer_decode(STR_NONE, doc);
                assert_int_equal(flow_issuers_collide(&a, &b), rows[i].collides);
                assert_int_equal(flow_issuers_are_one_provider(&a, &b), rows[i].same);
        }
        assert_false(flow_issuers_are_one_provider(&none, &none));
}

static void test_a_mark_says_whom_it_means(void **state)
{
        AUTO_JSON json_t *empty = json_object();
        AUTO_JSON json_t *full = json_pack("{s:s, s:s, s:[s], s:[i]}", "url", "https://a", "claim",
                                           "email", "subjects", "7d", "others", 5);
        (void)state;
        struct disabled_mark m = flow_mark_decode(STR("corp:leo@a"), full);
        assert_text(m.issuer, "corp");
        assert_text(m.name, "leo@a");
        assert_true(flow_mark_has_subject(&m, STR("7d")));
        assert_false(flow_mark_has_subject(&m, STR("leo@a")));
        assert_true(flow_mark_spares(&m, 5) && !flow_mark_spares(&m, 6));

        m = flow_mark_decode(STR("corp:leo"), empty); /* of an earlier release */
        assert_true(m.url.n == 0 && m.issuer.n == 0);
        m = flow_mark_decode(STR("https://a#leo"), empty);
        assert_text(m.url, "https://a");
        assert_false(m.has_url);
        assert_true(flow_mark_has_subject(&m, STR("leo")));
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_settings_that_are_not_set_differ_from_empty_ones),
                cmocka_unit_test(test_keys_tell_providers_of_one_url_apart),
                cmocka_unit_test(test_a_mark_says_whom_it_means),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
