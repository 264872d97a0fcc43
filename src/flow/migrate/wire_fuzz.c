/* Fuzz target of wire.c: the rows that are read from any bytes are written again, and must read as the same. */
#include "flow/migrate/wire.h"

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n);

/* Writes the rows of a page anew; false when it is malformed. */
static bool copy_rows(struct str bytes, struct buf *out)
{
        struct buf_reader r = buf_reader_of(bytes);
        struct store_slice s;
        struct err *e;
        bool any;
        while ((e = flow__coded_row(&r, &any, &s)) == NULL && any)
                flow__coded_row_encode(&s, out);
        bool good = e == NULL;
        err_free(e);
        return good;
}

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
        AUTO_BUF struct buf once = BUF_INIT, twice = BUF_INIT;
        if (n > 1 << 16)
                return 0;
        if (!copy_rows((struct str){ (const char *)p, n }, &once))
                return 0;
        ASSERT(once.n <= n); /* numbers have one shortest form */
        ASSERT(copy_rows(buf_str(&once), &twice));
        ASSERT(str_eq(buf_str(&once), buf_str(&twice)));
        return 0;
}
