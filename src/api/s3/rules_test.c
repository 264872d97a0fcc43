/* Rules of a bucket as a document of the state: what is stored comes back, all else is narrow. */
#include "cluster/test_util.h"

#include "api/s3/rules.h"
#include "api/state.h"

#define BID 0x8000000000000001u /* of the first bucket */

struct world {
        char *dir;
        struct node node;
        struct arena arena;
        struct bucket bucket;
        struct api_req r;
        struct s3_req q;
};

static int setup(void **state)
{
        struct world *w = calloc(1, sizeof(*w));
        assert_non_null(w);
        w->dir = test_dir_new();
        w->node.cluster = test_open(w->dir);
        w->bucket.bid = BID;
        arena_init(&w->arena, 4096, 1 << 20);
        w->r = (struct api_req){ .node = &w->node, .arena = &w->arena, .bucket = &w->bucket, .bck = { .provider = PROVIDER_AIS, .name = "b" } };
        w->q = (struct s3_req){ .r = &w->r, .user = STR("ann") };
        *state = w;
        return 0;
}

static int teardown(void **state)
{
        struct world *w = *state;
        cluster_close(w->node.cluster);
        test_dir_free(w->dir);
        arena_fini(&w->arena);
        free(w);
        return 0;
}

static void test_comes_back(void **state)
{
        struct world *w = *state;
        struct s3_rules in = { .owner = STR("ann"),
                               .acl = S3_ACL_PUBLIC_READ,
                               .grants = STR("g"),
                               .policy = STR("{\"a\": \"\\u00e9\"}"),
                               .cors = STR("<CORS/>"),
                               .lifecycle = STR("<L/>"),
                               .tags = STR("a=b&c=d"),
                               .notify = STR("<N/>"),
                               .blocks = 5,
                               .ownership = S3_OWNERSHIP_PREFERRED,
                               .sealed = true },
                        out;
        assert_ok(cluster_bucket_create(w->node.cluster, &w->r.bck, NULL, NULL));
        assert_ok(s3_rules_store(&w->q, &in));
        assert_err(s3_rules_store(&w->q, &in), ERR_CONFLICT); /* `in` was not read from what is stored now */
        assert_ok(s3_rules_load(&w->q, &out));
        assert_true(str_eq(out.owner, in.owner) && str_eq(out.grants, in.grants));
        assert_true(str_eq(out.policy, in.policy) && str_eq(out.cors, in.cors));
        assert_true(str_eq(out.lifecycle, in.lifecycle) && str_eq(out.tags, in.tags));
        assert_true(str_eq(out.notify, in.notify));
        assert_int_equal(out.acl, in.acl);
        assert_int_equal(out.blocks, in.blocks);
        assert_int_equal(out.ownership, in.ownership);
        assert_true(out.sealed);
        assert_ok(s3_rules_of(&w->q, BID + 1, &out)); /* those of another bucket */
        assert_int_equal(out.owner.n + out.policy.n, 0);
        assert_ok(cluster_bucket_destroy(w->node.cluster, &w->r.bck, NULL));
        assert_err(s3_rules_store(&w->q, &in), ERR_BUCKET_NOT_FOUND);
        assert_ok(s3_rules_load(&w->q, &out));
        assert_int_equal(out.owner.n + out.policy.n + out.blocks, 0);
        assert_int_equal(out.acl, S3_ACL_PRIVATE);
}

static void test_words_of_a_newer_version(void **state)
{
        struct world *w = *state;
        struct s3_rules r;
        char key[32];
        snprintf(key, sizeof(key), "s3b/%016lx", (unsigned long)BID);
        assert_ok(cluster_doc_put(w->node.cluster, str_of(key),
                                  STR("{\"owner\":\"ann\",\"acl\":\"public-moon\",\"ownership\":"
                                      "\"Nobody\",\"more\":1}")));
        assert_ok(s3_rules_load(&w->q, &r));
        assert_int_equal(r.acl, S3_ACL_PRIVATE);
        assert_int_equal(r.ownership, S3_OWNERSHIP_ENFORCED);
        assert_true(str_eq(r.owner, STR("ann")));
}

static void test_owners(void **state)
{
        struct world *w = *state;
        struct s3_rules r = { .acl = S3_ACL_PRIVATE };
        bool owned;

        assert_ok(s3_rules_owned(&w->q, BID, &owned));
        assert_true(owned); /* a bucket of the native API is everybody's */
        assert_ok(s3_rules_create(&w->q, NULL, &r));
        assert_ok(s3_rules_owned(&w->q, BID, &owned));
        assert_true(owned);
        w->q.user = STR("bob");
        assert_ok(s3_rules_owned(&w->q, BID, &owned));
        assert_false(owned);
        assert_ok(s3_rules_load(&w->q, &r));
        s3_rules_claim(&w->q, &r);
        assert_true(str_eq(r.owner, STR("ann"))); /* the first one stays */
        r.owner = STR_NONE;
        s3_rules_claim(&w->q, &r);
        assert_true(str_eq(r.owner, STR("bob")));
        r.owner = STR_NONE;
        w->q.open = true; /* nobody is asked who he is */
        s3_rules_claim(&w->q, &r);
        assert_int_equal(r.owner.n, 0);
}

static struct str lifecycle_of(struct buf *b, unsigned rules)
{
        buf_clear(b);
        buf_adds(b, STR("<LifecycleConfiguration>"));
        for (unsigned i = 0; i < rules; i++)
                buf_printf(b, "<Rule><ID>%u</ID><Filter/><Status>Enabled</Status><Expiration><Days>9</Days></Expiration></Rule>", i);
        buf_adds(b, STR("</LifecycleConfiguration>"));
        return buf_str(b);
}

/* Requests share the parsed rules until those change, and a request keeps the ones that it has read. */
static void test_parsed_once(void **state)
{
        struct world *w = *state;
        AUTO_BUF struct buf text = BUF_INIT;
        struct s3_rules first, again, changed, in = {
                .lifecycle = lifecycle_of(&text, S3_LIFE_RULES_MAX),
                .policy = STR("{\"Statement\": {\"Effect\": \"Deny\", \"Principal\": \"*\", \"Action\": \"s3:*\", "
                              "\"Resource\": \"arn:aws:s3:::b/*\"}}"),
                .cors = STR("<CORSConfiguration><CORSRule><AllowedOrigin>*</AllowedOrigin><AllowedMethod>GET</AllowedMethod>"
                            "</CORSRule></CORSConfiguration>"),
                .notify = STR("<NotificationConfiguration/>")
        };
        assert_ok(cluster_bucket_create(w->node.cluster, &w->r.bck, NULL, NULL));
        assert_ok(s3_rules_store(&w->q, &in));
        assert_ok(s3_rules_load(&w->q, &first));
        assert_ok(cluster_doc_put(w->node.cluster, STR("other/document"), STR("{}")));
        assert_ok(s3_rules_load(&w->q, &again));
        assert_true(first.parsed_lifecycle != NULL && again.parsed_lifecycle == first.parsed_lifecycle);
        assert_true(first.parsed_policy != NULL && again.parsed_policy == first.parsed_policy);
        assert_true(first.parsed_cors != NULL && again.parsed_cors == first.parsed_cors);
        assert_true(first.parsed_notify != NULL && again.parsed_notify == first.parsed_notify);
        assert_true(w->arena.used <= 4096);

        again.lifecycle = lifecycle_of(&text, 2);
        assert_ok(s3_rules_store(&w->q, &again));
        assert_ok(s3_rules_load(&w->q, &changed));
        assert_int_equal(changed.parsed_lifecycle->n, 2);
        assert_true(str_eq(first.parsed_lifecycle->rules[S3_LIFE_RULES_MAX - 1].id, STR("999")));
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup_teardown(test_comes_back, setup, teardown),
                cmocka_unit_test_setup_teardown(test_words_of_a_newer_version, setup, teardown),
                cmocka_unit_test_setup_teardown(test_owners, setup, teardown),
                cmocka_unit_test_setup_teardown(test_parsed_once, setup, teardown),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
