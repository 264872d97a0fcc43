/* The input as an earlier placement. What is accepted must be valid, and survive being written and read again. */
#include "cluster/state/earlier_doc.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct err *decode(struct str text, const struct epoch_set *newer, struct epoch_set *ret)
{
        AUTO_JSON json_t *j = NULL;
        TRY(json_parse(text, 1 << 20, &j));
        return cluster__decode_earlier(j, newer, ret);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        static struct epoch_target targets[] = { { "target-a", false, 0, false, false, 0 }, { "target-c", false, 1, false, false, 0 }, { "target-d", false, 0, false, false, 0 } };
        const struct epoch_set newer = { .epoch = 8, .n = ARRAY_LEN(targets), .targets = targets };
        struct epoch_set s = { .n = 0 }, again = { .n = 0 };
        AUTO_BUF struct buf b = BUF_INIT;
        struct json_w w;
        if (size == 0)
                return 0;
        AUTO_ERR struct err *refused = decode((struct str){ (const char *)data, size }, &newer, &s);
        if (refused)
                return 0;
        jw_init(&w, &b, false);
        cluster__encode_earlier(&w, &s, &newer);
        AUTO_ERR struct err *e = decode(buf_str(&b), &newer, &again);
        ASSERT(!e && again.n == s.n);
        for (unsigned i = 0; i < s.n; i++) {
                const struct epoch_target *x = &s.targets[i], *y = &again.targets[i];
                ASSERT(strcmp(x->id, y->id) == 0 && x->domain == y->domain && x->weight == y->weight && x->pending == y->pending && x->domain <= i);
                ASSERT(x->departed == y->departed && x->crashed == y->crashed);
                ASSERT(i == 0 || strcmp(s.targets[i - 1].id, x->id) < 0);
        }
        free(s.targets);
        free(again.targets);
        return 0;
}
