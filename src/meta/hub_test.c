#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "meta/hub.h"

static void assert_name(const struct hub_name *n, const char *repo, const char *revision, const char *path)
{
        assert_true(str_eq(n->repo, str_of(repo)));
        assert_true(str_eq(n->revision, str_of(revision)));
        assert_true(str_eq(n->path, str_of(path)));
}

static void test_names(void **state)
{
        static const char *const good[][4] = {
                { "a/b/c/d", "a/b", "main", "c/d" }, { "a/b", "a/b", "main", "" },
                { "a/b@v1.0/c@d", "a/b", "v1.0", "c@d" }, { "gpt2@refs%2Fpr%2F1/c", "gpt2", "refs/pr/1", "c" },
        };
        static const char *const bad[] = { "", "a", "a/", "/a/b", ".files/a/b", "a/../b", "a/b@/c", "a/b@%2E%2E/c", "a/b@%zz/c", "a/b c/d", "a/b@x%0Ay/c" };
        AUTO_ARENA struct arena a;
        struct hub_name n;
        (void)state;
        arena_init(&a, 256, 0);
        for (size_t i = 0; i < ARRAY_LEN(good); i++) {
                assert_true(hub_name_parse(&a, str_of(good[i][0]), &n));
                assert_name(&n, good[i][1], good[i][2], good[i][3]);
        }
        for (size_t i = 0; i < ARRAY_LEN(bad); i++)
                assert_false(hub_name_parse(&a, str_of(bad[i]), &n));
        assert_false(hub_name_parse(&a, STR_NONE, &n));
        assert_true(hub_prefix_is_whole(STR_NONE) && hub_prefix_is_whole(STR("a/")) && hub_prefix_is_whole(STR("a/b/")));
        assert_false(hub_prefix_is_whole(STR("a/b/c")) || hub_prefix_is_whole(STR("a/b@v1/")) || hub_prefix_is_whole(STR(".meta/")));
}

static void test_urls(void **state)
{
        static const struct {
                const char *url;
                enum hub_route route;
                enum hub_type type;
                const char *repo, *revision, *path;
        } good[] = {
                { "/api/models/a/b", HUB_INFO, HUB_MODELS, "a/b", "main", "" },
                { "/api/models/gpt2", HUB_INFO, HUB_MODELS, "gpt2", "main", "" },
                { "/api/models/gpt2/revision/v1", HUB_INFO, HUB_MODELS, "gpt2", "v1", "" },
                { "/api/models/gpt2/auth-check", HUB_AUTH_CHECK, HUB_MODELS, "gpt2", "main", "" },
                { "/api/models/a/tree/refs", HUB_REFS, HUB_MODELS, "a/tree", "main", "" },
                { "/api/datasets/a/b/tree/refs%2Fpr%2F1/c%2Fd", HUB_TREE, HUB_DATASETS, "a/b", "refs/pr/1", "c/d" },
                { "/api/datasets/a/b/paths-info/v1", HUB_PATHS, HUB_DATASETS, "a/b", "v1", "" },
                { "/a/b/resolve/main/resolve/c%20d+", HUB_FILE, HUB_MODELS, "a/b", "main", "resolve/c d+" },
                { "/datasets/squad/resolve/main/c", HUB_FILE, HUB_DATASETS, "squad", "main", "c" },
                { "/kernels/a/b/resolve/v1/c", HUB_FILE, HUB_KERNELS, "a/b", "v1", "c" },
                { "/api/kernels/a/b/refs", HUB_REFS, HUB_KERNELS, "a/b", "main", "" },
                { "/api/organizations/a/overview", HUB_PUBLISHER, HUB_KERNELS, "a", "main", "" },
        };
        static const char *const bad[] = { "", "/", "/api/models", "/api/whoami-v2", "/api/spaces/a/b", "/spaces/a/b/resolve/main/c", "/a/b",
                                           "/api/models/a/b/auth-check/write", "/a/b/resolve", "/../b/resolve/main/c", "/a/b/resolve/%2e%2e/c",
                                           "/api/organizations/a/members", "/api/organizations/../overview", "/api/kernels" };
        AUTO_ARENA struct arena a;
        struct hub_url u;
        (void)state;
        arena_init(&a, 256, 0);
        for (size_t i = 0; i < ARRAY_LEN(good); i++) {
                assert_null(hub_url_parse(&a, str_of(good[i].url), &u));
                assert_true(u.route == good[i].route && u.type == good[i].type);
                assert_name(&u.name, good[i].repo, good[i].revision, good[i].path);
        }
        for (size_t i = 0; i < ARRAY_LEN(bad); i++) {
                AUTO_ERR struct err *e = hub_url_parse(&a, str_of(bad[i]), &u);
                assert_non_null(e);
        }
}

int main(void)
{
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_names), cmocka_unit_test(test_urls) };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
