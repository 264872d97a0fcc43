/* What a client asks to be sorted, its key map, and what other targets say of their records: any bytes are taken or
 * refused; what was taken is put in order and cut without harm. The first byte chooses. */
#include "jobs/dsort/test_plan.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

static const char request[] = "{\"input_bck\":{\"name\":\"b\"},\"output_format\":\"o-%d\",\"output_shard_size\":\"1KiB\",\"ekm_file\":\"x\","
                              "\"Config\":{\"ekm_malformed_line\":\"ignore\",\"ekm_missing_key\":\"warn\"}}";

static void cut(const struct dsort_spec *s, struct str records, const json_t *map)
{
        AUTO_BUF struct buf shards = BUF_INIT;

        if (records.n <= TEST_PLAN_MAX)
                err_free(test_plan(s, map, records, &shards));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
        struct str text = { (const char *)data + 1, n - 1 };
        AUTO_JSON json_t *doc = NULL, *known = NULL, *map = NULL;
        struct dsort_spec s;
        struct err *e;

        if (n == 0)
                return 0;
        e = json_parse(STR(request), SIZE_MAX, &known);
        ASSERT(e == NULL);
        e = dsort_spec_read(known, &s);
        ASSERT(e == NULL);
        if (data[0] == 's') {
                e = json_parse(text, 1 << 16, &doc);
                err_free(e ? e : dsort_spec_read(doc, &s));
        } else if (data[0] == 'r') {
                s.decreasing = n % 2;
                cut(&s, text, NULL);
        } else if (data[0] == 'm') {
                AUTO_BUF struct buf members = BUF_INIT, records = BUF_INIT;

                dsort_member_add(&members, &(struct dsort_member){ .name = STR("a/b-12.jpg"), .size = 700 });
                dsort_record_head_add(&records, &(struct dsort_record){ .n = 1, .size = 700, .list_size = members.n });
                buf_adds(&records, buf_str(&members));
                e = dsort_map_read(&s, text, &map);
                if (!e)
                        cut(&s, buf_str(&records), map);
                err_free(e);
        }
        return 0;
}
