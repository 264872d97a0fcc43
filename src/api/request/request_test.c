/* A request's target as items, parameters and a name; the memory that all requests hold. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "api/request/request.h"
#include "api/state.h"
#include "base/test_assert.h"

struct fixture {
        struct arena arena;
        struct http_head head;
        struct http_req rq;
        struct api_req r;
};

static int setup(void **state)
{
        struct fixture *f = calloc(1, sizeof(*f));
        assert_non_null(f);
        arena_init(&f->arena, 4096, 1 << 20);
        *state = f;
        return 0;
}

static int teardown(void **state)
{
        struct fixture *f = *state;
        arena_fini(&f->arena);
        free(f);
        return 0;
}

static struct err *parse(struct fixture *f, enum http_method method, const char *target)
{
        struct str rest = str_of(target);
        f->head.method_text = STR("GET");
        f->rq = (struct http_req){
                .head = &f->head, .method = method, .arena = &f->arena, .peer = "client"
        };
        f->rq.path = str_cut(&rest, '?');
        f->rq.query = rest;
        f->r = (struct api_req){ .rq = &f->rq, .arena = &f->arena };
        return api__parse_target(&f->r);
}

static void assert_str(struct str got, const char *want)
{
        if (!str_eq(got, str_of(want)))
                fail_msg("\"" STR_FMT "\" instead of \"%s\"", STR_ARG(got), want);
}

static void test_paths(void **state)
{
        static const struct {
                const char *target, *items, *object, *provider;
                enum http_method method;
        } rows[] = {
                { "/", "", "", NULL, HTTP_GET },
                { "/v1", "", "", NULL, HTTP_GET },
                { "/metrics", "metrics", "", NULL, HTTP_GET },
                { "//v1//daemon///mountpaths/", "daemon|mountpaths", "", NULL, HTTP_GET },
                { "/v1/buckets", "buckets", "", NULL, HTTP_GET },
                { "/v1/buckets/b/", "buckets|b", "", NULL, HTTP_GET },
                { "/v1/buckets/b/dir/x", "buckets|b", "dir/x", NULL, HTTP_HEAD },
                { "/v1/objects/b/o", "objects|b", "o", NULL, HTTP_GET },
                /* A name is what the client means by it: slashes stay, a plus is a plus. */
                { "/v1/objects/b/a%20b//c+d%2Fe/", "objects|b", "a b//c+d/e/", NULL, HTTP_GET },
                { "/v1/%6Fbjects/b/x//y", "objects|b", "x//y", NULL, HTTP_GET },
                { "/ais/b", "buckets|b", "", "ais", HTTP_GET },
                { "/gs/b/o/p", "objects|b", "o/p", "gcp", HTTP_GET },
                { "/az/b/o?provider=aws", "objects|b", "o", "aws", HTTP_GET },
        };
        struct fixture *f = *state;

        for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
                AUTO_BUF struct buf items = BUF_INIT;
                assert_ok(parse(f, rows[i].method, rows[i].target));
                for (unsigned k = 0; k < f->r.nitems; k++) {
                        if (k > 0)
                                buf_addc(&items, '|');
                        buf_adds(&items, f->r.items[k]);
                }
                assert_str(buf_str(&items), rows[i].items);
                assert_str(f->r.object, rows[i].object);
                if (rows[i].provider != NULL)
                        assert_str(api_param(&f->r, "provider"), rows[i].provider);
                else
                        assert_null(api_param(&f->r, "provider").p);
        }
}

static void test_refused(void **state)
{
        struct fixture *f = *state;
        AUTO_BUF struct buf many = BUF_INIT;

        assert_err(parse(f, HTTP_GET, "/v2/buckets"), ERR_INVALID);
        assert_err(parse(f, HTTP_GET, "/v1/a/b/c/d/e/f/g/h/i"), ERR_INVALID);
        assert_err(parse(f, HTTP_GET, "/v1/buckets/b/dir"), ERR_INVALID_NAME);
        assert_err(parse(f, HTTP_GET, "/v1/objects/b/%zz"), ERR_MALFORMED);
        assert_err(parse(f, HTTP_GET, "/v1/daemon?what=%4"), ERR_MALFORMED);
        buf_adds(&many, STR("/v1/daemon?"));
        for (unsigned i = 0; i <= API_QUERY_MAX; i++)
                buf_adds(&many, STR("a&"));
        buf_addc(&many, '\0');
        assert_err(parse(f, HTTP_GET, many.p), ERR_INVALID);
        many.p[many.n - 3] = '\0'; /* one less */
        assert_ok(parse(f, HTTP_GET, many.p));
}

static void test_params(void **state)
{
        struct fixture *f = *state;
        bool yes = false;

        assert_ok(
                parse(f, HTTP_GET,
                      "/v1/daemon?a=first&a=second&empty=&word&t=x%2By+z&on=Yes&off=0&odd=maybe"));
        assert_str(api_param(&f->r, "a"), "first");
        assert_str(api_param(&f->r, "t"), "x+y z");
        assert_non_null(api_param(&f->r, "empty").p);
        assert_non_null(api_param(&f->r, "word").p);
        assert_null(api_param(&f->r, "absent").p);
        assert_ok(api_param_bool(&f->r, "on", &yes));
        assert_true(yes);
        assert_ok(api_param_bool(&f->r, "off", &yes));
        assert_false(yes);
        assert_ok(api_param_bool(&f->r, "absent", &yes));
        assert_false(yes);
        assert_err(api_param_bool(&f->r, "odd", &yes), ERR_INVALID);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup_teardown(test_paths, setup, teardown),
                cmocka_unit_test_setup_teardown(test_refused, setup, teardown),
                cmocka_unit_test_setup_teardown(test_params, setup, teardown),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
