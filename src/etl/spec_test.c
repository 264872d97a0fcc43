/* etl/spec_test.c: what clients may have run, and what becomes of their messages. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/test_assert.h"
#include "etl/spec.h"
#include "etl/yaml.h"
#include "os/clock.h"

static const char rules_text[] =
        "{\"commands\":[\"tr\",\"/srv/x.so\"],\"memory\":\"1GiB\",\"see\":[\"/all\"],\"images\":{"
        "\"md5\":{\"dir\":\"/srv/md5\",\"command\":[\"serve\",\"--port\",\"90\"],\"allow\":[\"serve *\"],\"env\":{\"PATH\":\"/p\"}},"
        "\"reg:5000/md5\":{\"command\":[\"other\"]}}}";

static struct etl_rules *rules;

static int setup(void **state)
{
        (void)state;
        assert_ok(etl__rules_parse(str_of(rules_text), &rules));
        return 0;
}

static int teardown(void **state)
{
        (void)state;
        etl__rules_free(rules);
        return 0;
}

static bool has(struct str texts, const char *one)
{
        while (texts.n > 0)
                if (str_eq(str_cut(&texts, '\0'), str_of(one)))
                        return true;
        return false;
}

static void test_images(void **state)
{
        (void)state;
        assert_string_equal(json_string_value(json_array_get(etl__rules_image(rules, STR("md5:latest"))->command, 0)), "serve");
        assert_string_equal(json_string_value(json_array_get(etl__rules_image(rules, STR("reg:5000/md5"))->command, 0)), "other");
        assert_null(etl__rules_image(rules, STR("reg:5000/none")));
        assert_null(etl__rules_image(rules, STR("md")));
}

static void test_runtime(void **state)
{
        AUTO_ARENA struct arena a;
        struct etl_spec s;
        (void)state;
        arena_init(&a, 4096, 0);
        assert_ok(etl__spec_read(rules,
                                 STR("{\"name\":\"my-md5\",\"obj_timeout\":\"2s\",\"runtime\":{\"image\":\"md5:1\",\"env\":[{\"name\":\"A\",\"value\":\"1\"}]},"
                                     "\"resources\":{\"limits\":{\"memory\":\"512Mi\"}},\"argument\":\"fqn\"}"),
                                 STR("/url"), &a, &s));
        assert_int_equal(s.way, ETL_PUSH);
        assert_int_equal(s.port, 90);
        assert_int_equal(s.object_ns, 2 * NS_PER_SEC);
        assert_int_equal(s.init_ns, 45 * NS_PER_SEC);
        assert_int_equal(s.start.memory, (uint64_t)512 << 20);
        assert_true(str_eq(s.start.dir, STR("/srv/md5")));
        assert_true(has(s.start.see, "/srv/md5") && has(s.start.see, "/all"));
        assert_true(has(s.start.env, "A=1") && has(s.start.env, "PATH=/p") && has(s.start.env, "AIS_TARGET_URL=/url"));
}

static void test_function(void **state)
{
        AUTO_ARENA struct arena a;
        struct etl_spec s;
        (void)state;
        arena_init(&a, 4096, 0);
        assert_ok(etl__spec_read(rules, STR("{\"name\":\"x\",\"communication\":\"io://\",\"runtime\":{\"image\":\"command\","
                                            "\"command\":[\"/srv/x.so\",\"a\"]}}"), STR(""), &a, &s));
        assert_int_equal(s.way, ETL_FUNCTION);
        assert_true(has(s.start.see, "/srv/x.so") && has(s.command, "a"));
}

static void test_classes(void **state)
{
        static const char text[] = "{\"network\":true,\"classes\":{\"command\":[\"python3\"]},\"images\":{\"web\":{\"command\":[\"w\",\"--workers\",\"7\"]},"
                                   "\"aistorage/runtime_python:3.9\":{\"command\":[\"python3.9\"],\"devices\":[\"/dev/gpu*\"]}}}";
        AUTO_ARENA struct arena a;
        struct etl_rules *with, *none;
        struct etl_spec s;
        (void)state;
        arena_init(&a, 4096, 0);
        assert_ok(etl__rules_parse(str_of(text), &with));
        assert_ok(etl__spec_read(with, STR("{\"name\":\"x\",\"runtime\":{\"image\":\"aistorage/runtime_python:3.9\"}}"), STR(""), &a, &s));
        assert_true(has(s.command, "python3.9") && has(s.start.devices, "/dev/gpu*") && s.start.network);
        assert_int_equal(s.workers, 1);
        assert_ok(etl__spec_read(with, STR("{\"name\":\"x\",\"runtime\":{\"image\":\"aistorage/runtime_python:3.12\"}}"), STR(""), &a, &s));
        assert_true(has(s.command, "python3") && s.start.devices.n == 0);
        assert_ok(etl__spec_read(with, STR("{\"name\":\"x\",\"runtime\":{\"image\":\"web\"}}"), STR(""), &a, &s));
        assert_false(s.start.network);
        assert_int_equal(s.workers, 7);
        assert_err(etl__rules_parse(STR("{\"devices\":[\"/etc/shadow\"]}"), &none), ERR_INVALID);
        etl__rules_free(with);
}

static void test_refused(void **state)
{
        static const struct {
                const char *message;
                enum err_code code;
        } cases[] = {
                { "{", ERR_MALFORMED },
                { "{\"name\":\"x\"}", ERR_INVALID },
                { "{\"name\":\"X\",\"runtime\":{\"image\":\"md5\"}}", ERR_INVALID },
                { "{\"name\":\"-x\",\"runtime\":{\"image\":\"md5\"}}", ERR_INVALID },
                { "{\"name\":\"x\",\"runtime\":{\"image\":\"none\"}}", ERR_INVALID },
                { "{\"name\":\"x\",\"communication\":\"hpull\",\"runtime\":{\"image\":\"md5\"}}", ERR_INVALID },
                { "{\"name\":\"x\",\"communication\":\"ws://\",\"runtime\":{\"image\":\"md5\"}}", ERR_UNSUPPORTED },
                { "{\"name\":\"x\",\"runtime\":{\"image\":\"md5\",\"command\":[\"sh\",\"serve \"]}}", ERR_FORBIDDEN },
                { "{\"name\":\"x\",\"runtime\":{\"image\":\"md5\",\"env\":[{\"name\":\"LD_PRELOAD\",\"value\":\"x\"}]}}", ERR_FORBIDDEN },
                { "{\"name\":\"x\",\"runtime\":{\"image\":\"md5\",\"env\":[{\"name\":\"A=B\",\"value\":\"x\"}]}}", ERR_INVALID },
                { "{\"name\":\"x\",\"runtime\":{\"image\":\"aistorage/runtime_python:3.11\"}}", ERR_FORBIDDEN },
                { "{\"name\":\"x\",\"communication\":\"io://\",\"runtime\":{\"image\":\"command\",\"command\":[\"sh\"]}}", ERR_FORBIDDEN },
                { "{\"name\":\"x\",\"runtime\":{\"image\":\"command\",\"command\":[\"tr\"]}}", ERR_INVALID },
                { "{\"name\":\"x\",\"spec\":\"e30=\"}", ERR_INVALID },
        };
        (void)state;
        for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
                AUTO_ARENA struct arena a;
                struct etl_spec s;
                arena_init(&a, 4096, 0);
                assert_err(etl__spec_read(rules, str_of(cases[i].message), STR(""), &a, &s), cases[i].code);
        }
}

static void test_yaml(void **state)
{
        AUTO_JSON json_t *j = NULL;
        json_t *none;
        AUTO_BUF struct buf bomb = BUF_INIT;
        (void)state;
        assert_ok(etl__yaml_read(STR("a: [x, \"1\"]\nb:\n  - c: 2 # no\n"), false, &j));
        assert_string_equal(json_string_value(json_array_get(json_object_get(j, "a"), 1)), "1");
        assert_string_equal(json_string_value(json_object_get(json_array_get(json_object_get(j, "b"), 0), "c")), "2");
        json_decref(j);
        assert_ok(etl__yaml_read(STR("[80, 0644, 1.5, \"80\", true, ~, 1.2.3, 10.0.0.1, -, 512Mi]"), true, &j));
        char *text = json_dumps(j, JSON_COMPACT);
        assert_string_equal(text, "[80,420,1.5,\"80\",true,null,\"1.2.3\",\"10.0.0.1\",\"-\",\"512Mi\"]");
        free(text);
        assert_err(etl__yaml_read(STR("a: [x"), false, &none), ERR_MALFORMED);
        assert_err(etl__yaml_read(STR(""), false, &none), ERR_MALFORMED);
        buf_adds(&bomb, STR("a0: &a0 [x]\n"));
        for (int i = 1; i < 9; i++)
                buf_printf(&bomb, "a%d: &a%d [*a%d, *a%d, *a%d, *a%d]\n", i, i, i - 1, i - 1, i - 1, i - 1);
        assert_err(etl__yaml_read(buf_str(&bomb), false, &none), ERR_TOO_LARGE);
}

/* "pods": what Kubernetes runs is not looked for among images. */
static void test_pods(void **state)
{
        static const char pod[] = "spec: {containers: [{image: any, ports: [{containerPort: 90}], readinessProbe: {httpGet: {path: /up}}}]}";
        AUTO_ARENA struct arena a;
        struct etl_rules *with;
        struct etl_spec s;
        (void)state;
        arena_init(&a, 4096, 0);
        struct str text = str_base64(&a, pod, sizeof(pod) - 1);
        struct str push = str_printf(&a, "{\"name\":\"x\",\"spec\":\"" STR_FMT "\"}", STR_ARG(text));
        struct str pull = str_printf(&a, "{\"name\":\"x\",\"communication\":\"hpull://\",\"spec\":\"" STR_FMT "\"}", STR_ARG(text));
        assert_err(etl__spec_read(rules, push, STR(""), &a, &s), ERR_INVALID);
        assert_ok(etl__rules_parse(STR("{\"pods\":{\"account\":\"/a\"}}"), &with));
        assert_string_equal(with->pods, "/a");
        assert_ok(etl__spec_read(with, push, STR(""), &a, &s));
        assert_true(str_eq(s.pod, str_of(pod)));
        assert_true(str_eq(s.probe, STR("/up")));
        assert_int_equal(s.port, 90);
        assert_err(etl__spec_read(with, pull, STR(""), &a, &s), ERR_UNSUPPORTED);
        etl__rules_free(with);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_images),
                cmocka_unit_test(test_runtime),
                cmocka_unit_test(test_function),
                cmocka_unit_test(test_classes),
                cmocka_unit_test(test_refused),
                cmocka_unit_test(test_yaml),
                cmocka_unit_test(test_pods),
        };
        return cmocka_run_group_tests(tests, setup, teardown);
}
