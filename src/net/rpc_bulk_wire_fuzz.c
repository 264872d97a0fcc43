/* A list of calls or results survives being written again, and only an empty head means success. */
#include "net/rpc_bulk_wire.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        struct rpc_bulk_item items[8], again[8];
        unsigned n = 0, m = 0;
        AUTO_BUF struct buf b = BUF_INIT;
        AUTO_ERR struct err *bad = rpc_bulk_decode((struct str){ (const char *)data, size },
                                                   ARRAY_LEN(items), items, &n);
        if (bad != NULL || n == 0)
                return 0;
        for (unsigned i = 0; i < n; i++) {
                AUTO_ERR struct err *e = rpc_bulk_error(&items[i], "peer");
                ASSERT((err_code(e) == ERR_NONE) == (items[i].head.n == 0));
                rpc_bulk_add(&b, items[i].head, items[i].body);
        }
        ASSERT(rpc_bulk_decode(buf_str(&b), n, again, &m) == NULL && m == n);
        for (unsigned i = 0; i < n; i++)
                ASSERT(str_eq(items[i].head, again[i].head) &&
                       str_eq(items[i].body, again[i].body));
        return 0;
}
