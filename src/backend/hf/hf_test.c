#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "backend/hf/hf.h"

static void test_default_endpoint(void **state)
{
        AUTO_ARENA struct arena a;
        struct bucket b = { .bck = hub_bck(HUB_DATASETS) };
        struct hf *h = NULL;
        (void)state;
        arena_init(&a, 256, 0);
        assert_null(hf_new(STR_NONE, STR_NONE, &h));
        assert_string_equal(hf_file_url(h, &b, STR("a/b"), STR("main/c d"), &a).p, "https://huggingface.co/datasets/a/b/resolve/main/c%20d");
        hf_free(h);
        AUTO_ERR struct err *e = hf_new(STR("hub"), STR_NONE, &h);
        assert_int_equal(err_code(e), ERR_INVALID);
}

static void test_headers(void **state)
{
        (void)state;
        assert_true(str_eq(hf_next_link(STR("<http://h/1>; rel=\"prev\", <http://h/3?a=b,c>; rel=\"next\"")), STR("http://h/3?a=b,c")));
        assert_int_equal(hf_next_link(STR("<http://h/1>; rel=\"prev\"")).n, 0);
        assert_int_equal(hf_reset_seconds(STR("\"api\";r=0;t=55")), 55);
        assert_int_equal(hf_reset_seconds(STR_NONE), 0);
}

#define OID "\"oid\":\"0123456789012345678901234567890123456789\""

/* A masked hash must not become the name of a file, and a path must not lead to another repository. */
static void test_refused_entries(void **state)
{
        static const char *const pages[] = {
                "{}",
                "[{\"path\":\"a\",\"size\":1," OID ",\"lfs\":{\"size\":1,\"oid\":\"****\"}}]",
                "[{\"path\":\"../../other/resolve/main/a\",\"size\":1," OID "}]",
                "[{\"path\":\"a\",\"size\":-1," OID "}]",
                "[{\"path\":\"a\"," OID "}]",
        };
        (void)state;
        for (size_t i = 0; i < ARRAY_LEN(pages); i++) {
                AUTO_JSON json_t *page = NULL;
                AUTO_BUF struct buf tree = BUF_INIT;
                assert_null(json_parse(str_of(pages[i]), 1000, &page));
                AUTO_ERR struct err *e = hf_tree_add(page, &tree);
                assert_int_equal(err_code(e), ERR_MALFORMED);
        }
}

int main(void)
{
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_default_endpoint), cmocka_unit_test(test_headers),
                                            cmocka_unit_test(test_refused_entries) };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
