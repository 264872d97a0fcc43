/* Tests of http_url.c. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "net/http_url.h"

static void test_split(void **state)
{
        (void)state;
        static const struct {
                const char *url, *host;
                unsigned port;
                bool tls;
                const char *target;
        } cases[] = {
                { "http://example.org/a/b?c=d#e", "example.org", 80, false, "/a/b?c=d" },
                { "example.org/a", "example.org", 80, false, "/a" },
                { "HTTPS://example.org", "example.org", 443, true, "/" },
                { "https://example.org:8443?x", "example.org", 8443, true, "/?x" },
                { "http://[::1]:8080/x", "::1", 8080, false, "/x" },
                { " http://h/a b\xc3\xa4\"%20\n", "h", 80, false, "/a%20b%C3%A4\"%20" },
                { "h/http://x", "h", 80, false, "/http://x" },
        };
        static const char *const bad[] = { "", "ftp://h/x", "[[..]", "http://", "http:///x",
                                            "http://h:0/", "http://h:x/", "http://u@h/", "http://h h/", "://x", "file:///etc/passwd", "http://h\r\nX: y/" };
        for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
                AUTO_ARENA struct arena a;
                struct http_endpoint at;
                struct str target;
                arena_init(&a, 256, 0);
                assert_null(http_url_split(&a, str_of(cases[i].url), &at, &target));
                assert_true(str_eq(at.host, str_of(cases[i].host)) && at.port == cases[i].port && at.tls == cases[i].tls && str_eq(target, str_of(cases[i].target)));
        }
        for (size_t i = 0; i < ARRAY_LEN(bad); i++) {
                AUTO_ARENA struct arena a;
                struct http_endpoint at;
                struct str target;
                arena_init(&a, 256, 0);
                AUTO_ERR struct err *e = http_url_split(&a, str_of(bad[i]), &at, &target);
                assert_int_equal(err_code(e), ERR_INVALID);
        }
}

/* Most are the examples of RFC 3986, section 5.4. */
static void test_resolve(void **state)
{
        static const char *const cases[][2] = {
                { "g", "https://a:1/b/c/g" },          { "./g/", "https://a:1/b/c/g/" },
                { "/g", "https://a:1/g" },             { "//g", "https://g" },
                { "?y", "https://a:1/b/c/d;p?y" },     { "g?y#s", "https://a:1/b/c/g?y" },
                { "#s", "https://a:1/b/c/d;p?q/r" },   { ".", "https://a:1/b/c/" },
                { "..", "https://a:1/b/" },            { "../g", "https://a:1/b/g" },
                { "../../../g", "https://a:1/g" },     { "/./g", "https://a:1/g" },
                { "..g", "https://a:1/b/c/..g" },      { "g/../h", "https://a:1/b/c/h" },
                { "g//h", "https://a:1/b/c/g//h" },    { "g?y/../x", "https://a:1/b/c/g?y/../x" },
                { "HTTP://g/../h?i", "HTTP://g/h?i" }, { "/g?to=http://h/", "https://a:1/g?to=http://h/" },
        };
        static const char *const bad[] = { "g:h", "ftp://g/", "http:g" };
        const struct http_endpoint at = { .tls = true, .host = STR("a"), .port = 1 };
        AUTO_ARENA struct arena a;
        struct str url;
        (void)state;
        arena_init(&a, 256, 0);
        for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
                assert_null(http_url_resolve(&a, &at, STR("/b/c/d;p?q/r"), str_of(cases[i][0]), &url));
                assert_string_equal(url.p, cases[i][1]);
        }
        for (size_t i = 0; i < ARRAY_LEN(bad); i++) {
                AUTO_ERR struct err *e = http_url_resolve(&a, &at, STR("/"), str_of(bad[i]), &url);
                assert_int_equal(err_code(e), ERR_INVALID);
        }
}

int main(void)
{
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_split), cmocka_unit_test(test_resolve) };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
