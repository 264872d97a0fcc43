/* An object's metadata as header lines, and what clients may say of theirs. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "api/api.h"
#include "api/objects/objects.h"
#include "api/request/request.h"
#include "base/test_assert.h"

static void pair(struct buf *b, const char *key, const char *value)
{
        buf_add_lstr(b, str_of(key));
        buf_add_lstr(b, str_of(value));
}

static void assert_text(const struct buf *b, const char *want)
{
        if (!str_eq(buf_str(b), str_of(want)))
                fail_msg("\"" STR_FMT "\" instead of \"%s\"", STR_ARG(buf_str(b)), want);
}

static void test_out(void **state)
{
        AUTO_BUF struct buf custom = BUF_INIT, out = BUF_INIT;
        (void)state;
        pair(&custom, "color", "blue");
        pair(&custom, CUSTOM_CONTENT "own", "hidden");
        struct obj_meta m = { .atime_ns = 5,
                              .version = 7,
                              .cksum_type = CKSUM_MD5,
                              .cksum = STR("ab"),
                              .custom = buf_str(&custom) };
        api__object_headers(&m, &out);
        assert_text(&out, "Ais-Atime: 5\r\nAis-Checksum-Type: md5\r\nAis-Checksum-Value: "
                          "ab\r\nAis-Version: 7\r\n"
                          "Ais-Custom-Md: color=blue\r\n");
}

static void test_cloud_dates(void **state)
{
#define HTTP_DATE "Fri, 02 Jan 2026 03:04:05 GMT"
#define ISO_LINE "Ais-Custom-Md: LastModified=2026-01-02T03:04:05Z\r\n"
        static const char *const cases[][3] = {
                { "source", "LastModified", "Ais-Atime: 0\r\nAis-Custom-Md: source=aws\r\n" ISO_LINE },
                { "source", "Last-Modified",
                  "Ais-Atime: 0\r\nAis-Custom-Md: source=aws\r\n" ISO_LINE "Ais-Custom-Md: Last-Modified=" HTTP_DATE "\r\n" },
                { "own", "LastModified", "Ais-Atime: 0\r\nAis-Custom-Md: own=aws\r\nAis-Custom-Md: LastModified=" HTTP_DATE "\r\n" },
        };
        (void)state;
        for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
                AUTO_BUF struct buf custom = BUF_INIT, out = BUF_INIT;
                pair(&custom, cases[i][0], "aws");
                pair(&custom, cases[i][1], HTTP_DATE);
                api__object_headers(&(struct obj_meta){ .cksum_type = CKSUM_NONE, .custom = buf_str(&custom) }, &out);
                assert_text(&out, cases[i][2]);
        }
}

/* An object of a cloud has the version that the cloud gave it. */
static void test_of_a_cloud(void **state)
{
        AUTO_BUF struct buf custom = BUF_INIT, out = BUF_INIT;
        (void)state;
        pair(&custom, "ETag", "\"e\"");
        pair(&custom, "version", "v-1");
        struct obj_meta m = { .cksum_type = CKSUM_NONE, .custom = buf_str(&custom) };
        api_render_object(NULL, &m, &out);
        assert_text(&out,
                    "Content-Type: application/octet-stream\r\nAis-Atime: 0\r\nAis-Version: v-1\r\n"
                    "Ais-Custom-Md: ETag=\"e\"\r\nAis-Custom-Md: version=v-1\r\nEtag: \"e\"\r\n");
}

/* What is stored encrypted has no ready-made answer. */
static void test_sealed(void **state)
{
        AUTO_BUF struct buf custom = BUF_INIT, out = BUF_INIT;
        (void)state;
        pair(&custom, CUSTOM_SEALED, "key");
        struct obj_meta m = { .custom = buf_str(&custom) };
        api_render_object(NULL, &m, &out);
        assert_int_equal(out.n, 0);
}

struct ask {
        struct arena arena;
        struct http_head head;
        struct http_req rq;
        struct api_req r;
};

static int setup(void **state)
{
        struct ask *a = calloc(1, sizeof(*a));
        assert_non_null(a);
        arena_init(&a->arena, 4096, 1 << 20);
        a->rq = (struct http_req){ .head = &a->head, .arena = &a->arena };
        a->r = (struct api_req){ .rq = &a->rq, .arena = &a->arena };
        *state = a;
        return 0;
}

static int teardown(void **state)
{
        struct ask *a = *state;
        arena_fini(&a->arena);
        free(a);
        return 0;
}

static void header(struct ask *a, const char *name, const char *value)
{
        a->head.headers[a->head.nheaders++] = (struct http_header){ str_of(name), str_of(value) };
}

static void test_checksums(void **state)
{
        static const struct {
                const char *type, *value;
                enum err_code want;
                bool has;
        } rows[] = {
                { "md5", "00112233445566778899aabbccddeeff", ERR_NONE, true },
                { "md5", "00112233445566778899aabbccddeeff0", ERR_INVALID, false },
                { "crc32c", "00112233", ERR_NONE, true },
                { "crc32c", "", ERR_NONE, false },
                { "none", "00", ERR_NONE, false },
                { "", "00", ERR_NONE, false },
                { "crc7", "00", ERR_INVALID, false },
        };
        struct ask *a = *state;
        for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
                enum cksum_type type;
                struct str value;
                bool has = !rows[i].has;
                a->head.nheaders = 0;
                header(a, "ais-checksum-type", rows[i].type);
                header(a, "ais-checksum-value", rows[i].value);
                struct err *e = api__checksum_headers(&a->r, &has, &type, &value);
                assert_int_equal(err_code(e), rows[i].want);
                err_free(e);
                assert_int_equal(has, rows[i].has);
        }
}

static void test_custom(void **state)
{
        struct ask *a = *state;
        struct str packed;
        bool has;

        assert_ok(api__custom_headers(&a->r, &has, &packed));
        assert_false(has);
        header(a, "Ais-Custom-Md", " color = dark=blue ");
        header(a, "Other", "x=y");
        header(a, "ais-custom-md", "empty=");
        assert_ok(api__custom_headers(&a->r, &has, &packed));
        assert_true(has);
        assert_true(str_eq(store_custom_get(packed, STR("color")), STR("dark=blue")));
        assert_non_null(store_custom_get(packed, STR("empty")).p);
        assert_null(store_custom_get(packed, STR("x")).p);

        static const char *const wrong[] = { "no sign", "=value", CUSTOM_SEALED "=forged" };
        for (size_t i = 0; i < ARRAY_LEN(wrong); i++) {
                a->head.nheaders = 0;
                header(a, "Ais-Custom-Md", wrong[i]);
                assert_err(api__custom_headers(&a->r, &has, &packed), ERR_INVALID);
        }
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_out),
                cmocka_unit_test(test_of_a_cloud),
                cmocka_unit_test(test_cloud_dates),
                cmocka_unit_test(test_sealed),
                cmocka_unit_test_setup_teardown(test_checksums, setup, teardown),
                cmocka_unit_test_setup_teardown(test_custom, setup, teardown),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
