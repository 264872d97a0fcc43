/* Each rule with facts that a test machine cannot easily have, and the redaction. tests/observe/doctor runs the command. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "cli/doctor/checks.h"
#include "cli/doctor/redact.h"

#define NOW_S 1000000000
#define NOW_NS (NOW_S * INT64_C(1000000000))

/* JSON with single quotes. */
static json_t *parse(const char *text)
{
        AUTO_FREE char *copy = strdup(text);
        for (char *p = copy; (p = strchr(p, '\'')) != NULL;)
                *p = '"';
        json_t *j = json_loads(copy, 0, NULL);
        assert_non_null(j);
        return j;
}

/* Three faultless nodes, except for what `change` says about the first one's machine and its directory. */
static json_t *three_nodes(const char *change)
{
        AUTO_JSON json_t *patch = parse(change);
        json_t *nodes = json_array();
        for (int i = 0; i < 3; i++) {
                json_t *dir = parse("{'path':'/d','type':'xfs','file_system':'1','size':1000,'available':100,'inodes':0,'inodes_free':0}");
                json_t *machine = json_pack("{s:s, s:o, s:i, s:I, s:I, s:[o]}", "version", "1", "boot_id", json_sprintf("%d", i), "open_files", 16384,
                                            "memory", (json_int_t)1 << 30, "time_ns", (json_int_t)NOW_NS, "dirs", dir);
                if (i == 0) {
                        json_object_update_existing(dir, patch);
                        json_object_update(machine, patch);
                }
                json_array_append_new(nodes, json_pack("{s:s, s:s, s:s, s:o}", "id", "n", "proxy", "p", "target", "t", "machine", machine));
        }
        return json_pack("{s:b, s:o}", "has_users", true, "nodes", nodes);
}

static void expect(const struct doctor_cluster *c, const char *wanted)
{
        AUTO_JSON json_t *findings = json_array();
        AUTO_BUF struct buf got = BUF_INIT;
        struct doctor d = { .findings = findings, .node = "" };
        doctor_check_cluster(&d, c);
        for (size_t i = 0; i < json_array_size(findings); i++)
                buf_printf(&got, "%s%s %s", i > 0 ? ", " : "", json_string_value(json_object_get(json_array_get(findings, i), "level")),
                           json_string_value(json_object_get(json_array_get(findings, i), "check")));
        assert_string_equal(buf_cstr(&got), wanted);
}

static void test_machines(void **state)
{
        static const char *const cases[][2] = {
                { "{}", "" },
                { "{'type':'ext4'}", "" },
                { "{'type':'nfs4'}", "error file-system" },
                { "{'type':'fuse.s3fs'}", "error file-system" },
                { "{'type':'overlay'}", "error file-system" },
                { "{'type':'zfs'}", "warning file-system" },
                { "{'state_write_ns':40000000}", "" },
                { "{'state_write_ns':900000000}", "warning slow-state" },
                { "{'kernel_tls_problem':'no module'}", "warning kernel-tls" },
                { "{'openssl':'3.0.19','unused_vaes':true}", "note openssl" },
                { "{'openssl':'3.5.1','unused_vaes':false}", "" },
                { "{'available':99}", "warning space" },
                { "{'available':49}", "error space" },
                { "{'inodes':1000,'inodes_free':60}", "warning inodes" },
                { "{'size':1500,'available':900}", "" },
                { "{'size':1501,'available':900}", "warning capacity" },
                { "{'dirs':[{'type':'xfs','file_system':'1','size':300,'available':99},{'type':'"
                  "xfs','file_system':'2','size':700,'available':99}]}",
                  "warning capacity" },
                { "{'open_files':1024}", "warning open-files" },
                { "{'open_files':1023}", "error open-files" },
                { "{'memory':536870912}", "warning memory" },
                { "{'tasks':[{'failing_ns':61000000000,'error_age_ns':1000000000}]}",
                  "warning tasks" },
                { "{'tasks':[{'failing_ns':61000000000,'error_age_ns':2000000000},{'failing_ns':"
                  "null,'error_age_ns':1}]}",
                  "" },
                { "{'clock_adrift':true}", "warning clock" },
                { "{'time_ns':1000000006000000000}",
                  "" }, /* within 2 s of the time that the request took */
                { "{'time_ns':1000000008000000000}", "warning clock" },
                { "{'time_ns':999999960000000000}", "error clock" },
                { "{'certificates':{'clients':1001300000}}", "" },
                { "{'certificates':{'nodes':1001200000}}", "warning certificate" },
                { "{'certificates':{'clients':999999999}}", "error certificate" },
                { "{'certificates':{'reload_failed':true}}", "error certificate" },
                { "{'certificates':{'missing_name':'10.0.0.3'}}", "warning certificate" },
                { "{'ports':[{'loopback':true},{'credentials':true,'tls':true}]}", "" },
                { "{'ports':[{'credentials':true},{'tls':true}]}",
                  "warning tls, error credentials" },
                { "{'boot_id':'2'}", "warning shared-machine" },
                { "{'version':'2'}", "warning versions" },
                { "{'keys_without_user':{'ann':true}}", "warning keys" },
        };
        (void)state;
        for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
                AUTO_JSON json_t *machines = three_nodes(cases[i][0]);
                expect(&(struct doctor_cluster){ .machines = machines, .asked_ns = NOW_NS, .answered_ns = NOW_NS + INT64_C(5000000000) }, cases[i][1]);
        }
}

static void test_cluster(void **state)
{
        AUTO_JSON json_t *machines = three_nodes("{}"), *upgrade = parse("{'finished':true,'members':[{'feature_level':6},{'feature_level':0}]}");
        AUTO_JSON json_t *health = parse("{'buckets':[{'redundancy':'cloud'},{'redundancy':'3 copies'},{'redundancy':'ec 4+2'}]}");
        const struct doctor_cluster c = { machines, health, upgrade, NOW_NS, NOW_NS };
        (void)state;
        expect(&c, "");
        for (size_t i = 0; i < 2; i++) { /* one machine, and one failure domain */
                AUTO_JSON json_t *same = parse("{'label':'host=a','machine':{'boot_id':'0'}}");
                json_object_update_recursive(json_array_get(json_object_get(machines, "nodes"), i), same);
        }
        expect(&c, "");
        json_array_remove(json_object_get(machines, "nodes"), 0);
        json_array_append_new(json_object_get(upgrade, "members"), parse("{'feature_level':5}"));
        json_array_append_new(json_object_get(health, "buckets"), parse("{'redundancy':'1 copy'}"));
        expect(&c, "warning redundancy, warning quorum, warning versions");
}

static void test_redaction(void **state)
{
        static const char *const cases[][2] = {
                { "bucket ais://b at http://10.0.0.1:8080 size=3", "bucket ais://b at http://10.0.0.1:8080 size=3" },
                { "to https://ann:pw@hook.example/T0/B1?sig=x failed", "to https://hook.example/[redacted] failed" },
                { "HTTP://ann:p/w@h x", "HTTP://[redacted] x" },
                { "\"http://h?x=1\", 2", "\"http://h/[redacted]\", 2" },
                { "Bearer abc, Basic ZGVm eyJa.b.c keyJ", "Bearer [redacted] Basic [redacted] [redacted] keyJ" },
                { "auth.signature.key=abc&x=1 PASSWORD=\"a b\" n=1", "auth.signature.key=[redacted] PASSWORD=[redacted] n=1" },
                { "a -----BEGIN KEY-----\nabc\n-----END KEY-----", "a [redacted]-----END KEY-----" },
        };
        (void)state;
        for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
                AUTO_BUF struct buf out = BUF_INIT;
                redact_text(str_of(cases[i][0]), &out);
                assert_string_equal(buf_cstr(&out), cases[i][1]);
        }
        AUTO_JSON json_t *j = parse("{'Key':'a','tokens':['b'],'monkey':{'n':'c'},'backend':{'ais':{'x':['d']}},'url':'http://h/e','keys':1}");
        AUTO_JSON json_t *wanted = parse("{'Key':'[redacted]','tokens':['[redacted]'],'monkey':{'n':'c'},'backend':{'ais':{'x':['[redacted]']}},"
                                         "'url':'http://h/[redacted]','keys':1}");
        assert_null(redact_json(j));
        assert_true(json_equal(j, wanted));
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_machines),
                cmocka_unit_test(test_cluster),
                cmocka_unit_test(test_redaction),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
