/* Any query, read by every declared call: what is accepted can be sent on without a change. */
#include "flow/test_calls.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        find_specs();
        for (size_t i = 0; i < spec_count; i++) {
                AUTO_BUF struct buf first = BUF_INIT, second = BUF_INIT;
                AUTO_ARENA struct arena a;
                struct values values;
                arena_init(&a, 1024, 0);
                AUTO_ERR struct err *e = read_target(
                        specs[i], (struct str){ (const char *)data, size }, &a, &values);
                ASSERT(e == NULL || err_code(e) == ERR_MALFORMED);
                if (e != NULL)
                        continue;
                struct str sent = prepare(specs[i], &values, &first).target;
                ASSERT(read_target(specs[i], sent, &a, &values) == NULL);
                ASSERT(str_eq(sent, prepare(specs[i], &values, &second).target));
        }
        return 0;
}
