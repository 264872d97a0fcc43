/* Any text as a listing of the source, a record of the cluster, a policy, and an IAM export. */
#include "cli/import/export.h"
#include "cli/import/policy.h"
#include "cli/import/version.h"

#define NOW_NS 1800000000000000000

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct err *try_listing(struct str text, struct arena *a)
{
        static const struct xml_limits limits = { 1 << 20, 12, 10000 };
        AUTO_BUF struct buf grants = BUF_INIT;
        const struct xml_node *root;
        struct import_page page;
        struct str tags, again;
        TRY(xml_parse(a, text, &limits, &root));
        import_grants_describe(root, &grants);
        TRY(import_tags_read(root, a, &tags));
        TRY(import_tags_normalize(tags, a, &again));
        TRY(import_page_read(root, a, &page));
        import_plan(page.versions, page.n, NULL, 0, NOW_NS);
        for (size_t i = 1; i < page.n; i++)
                ASSERT(page.versions[i].born < page.versions[i - 1].born);
        return NULL;
}

static struct err *try_json(struct str text, struct arena *a)
{
        AUTO_JSON json_t *doc = NULL, *accounts = NULL;
        struct import_policy p = { .policy = NULL };
        struct import_version v;
        TRY(json_parse(text, SIZE_MAX, &doc));
        err_free(import_record_read(doc, a, &v));
        err_free(import_policy_translate(doc, &(struct import_policy_how){ true, "old", "new" }, &p));
        json_decref(p.policy);
        return import_export_translate(doc, STR("root"), NOW_NS, &accounts);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        AUTO_ARENA struct arena a;
        AUTO_JSON json_t *accounts = NULL;
        struct str text = { (const char *)data, size };
        arena_init(&a, 4096, 0);
        err_free(try_listing(text, &a));
        err_free(try_json(text, &a));
        err_free(import_export_read(text, STR("root"), NOW_NS, &accounts));
        return 0;
}
