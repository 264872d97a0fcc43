/* Documents of limits: what they say, and what is none; and which buckets count for a limit. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/test_assert.h"
#include "cluster/buckets.h"
#include "flow/own/limits_priv.h"
#include "flow/work.h"

/* ---- a cluster of 100,000 buckets, of which ann owns 1 to 4 and bob all others; 4 has been deleted ---- */

static const struct snapshot snapshot = { .seq = 1, .bucket_count = 100000 };
static unsigned looked_up;

const struct snapshot *cluster_pin(struct cluster *c)
{
        return (void)c, &snapshot;
}

void cluster_unpin(const struct snapshot *s)
{
        (void)s;
}

const struct bucket *snapshot_bucket_by_id(const struct snapshot *s, uint64_t bid)
{
        static struct bucket b = { .bck = { .provider = PROVIDER_AIS, .name = "b" } };
        looked_up++;
        b.bid = bid;
        return bid != 4 && bid <= s->bucket_count ? &b : NULL;
}

const struct bucket *snapshot_bucket(const struct snapshot *s, const struct bck *bck)
{
        (void)s, (void)bck;
        return NULL;
}

uint64_t snapshot_owned_bucket(const struct snapshot *s, struct str user, size_t i)
{
        if (str_eq(user, STR("ann")))
                return i < 4 ? i + 1 : 0;
        return i + 5 <= s->bucket_count ? i + 5 : 0;
}

struct err *cluster_doc_each(struct cluster *c, struct str prefix, struct err *(*fn)(void *arg, struct str key, struct str body), void *arg)
{
        (void)c;
        assert_true(str_eq(prefix, STR(LIMITS_DOC)));
        TRY(fn(arg, STR("quota/0000000000000001"), STR("{\"bytes\":5}")));
        TRY(fn(arg, STR("quota/0000000000000002"), STR("{\"user\":\"bob\"}")));
        TRY(fn(arg, STR("quota/0000000000000009"), STR("{\"user\":\"ann\"}")));
        TRY(fn(arg, STR("quota/user:ann"), STR("{\"objects\":7}")));
        return fn(arg, STR("quota/user:bob"), STR("{\"requests\":7}"));
}

static void test_only_limited_buckets_are_read(void **state)
{
        static struct flow_work work;
        static struct node n = { .work = &work };
        static const unsigned limits_of_bucket[] = { 0, 2, 0, 1, 0, 0, 0, 0, 0, 1, 0 };
        (void)state;
        assert_ok(flow__limits_new(&work.limits));
        assert_ok(flow__limits_follow(&n));
        assert_in_range(looked_up, 1, 7);
        for (uint64_t bid = 1; bid < ARRAY_LEN(limits_of_bucket); bid++) {
                unsigned count = 0;
                for (size_t at = 0; flow__limit_next(work.limits, bid, &at) != NULL;)
                        count++;
                assert_int_equal(count, limits_of_bucket[bid]);
        }
        assert_int_equal(flow__limit_find(work.limits, STR("user:ann"))->nbids, 3);
        flow__limits_free(work.limits);
}

/* ---- documents ---- */

static enum err_code read_text(const char *text, struct flow_limit *ret, char user[32])
{
        AUTO_JSON json_t *doc = NULL;
        struct str who = STR_NONE;
        assert_ok(json_parse(str_of(text), SIZE_MAX, &doc));
        struct err *e = flow_limit_read(doc, ret, &who);
        enum err_code code = err_code(e);
        err_free(e);
        str_copy(user, 32, who);
        return code;
}

static void test_read(void **state)
{
        struct flow_limit l;
        char user[32];
        (void)state;
        assert_int_equal(read_text("{\"bytes\":7,\"objects\":8,\"requests\":9,\"traffic\":10,\"user\":\"ann\",\"later\":[]}", &l, user), ERR_NONE);
        assert_int_equal(l.space.bytes, 7);
        assert_int_equal(l.space.objects, 8);
        assert_int_equal(l.requests, 9);
        assert_int_equal(l.traffic, 10);
        assert_string_equal(user, "ann");
        assert_int_equal(read_text("{}", &l, user), ERR_NONE);
        assert_int_equal(l.space.bytes | l.space.objects | l.requests | l.traffic, 0);
        assert_string_equal(user, "");
        static const char *const bad[] = { "[]", "{\"bytes\":-1}", "{\"bytes\":1.5}", "{\"objects\":\"7\"}", "{\"traffic\":null}", "{\"requests\":true}" };
        for (size_t i = 0; i < ARRAY_LEN(bad); i++)
                assert_int_equal(read_text(bad[i], &l, user), ERR_INVALID);
}

int main(void)
{
        const struct CMUnitTest tests[] = { cmocka_unit_test(test_read), cmocka_unit_test(test_only_limited_buckets_are_read) };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
