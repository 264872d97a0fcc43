/* A share of DeleteObjects survives being written again, and any bytes can be read as results. */
#include "api/s3/delete_wire.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static bool is_same(struct str a, struct str b)
{
        return (a.p == NULL) == (b.p == NULL) && str_eq(a, b);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        struct str in = { (const char *)data, size };
        struct s3_delete_entry second = { .next = NULL }, first = { .next = &second }, *entries,
                               *again;
        AUTO_BUF struct buf b = BUF_INIT;
        AUTO_ARENA struct arena a;
        unsigned n = 0, m = 0;
        arena_init(&a, 4096, 0);
        err_free(s3_deleted_decode(in, &first));
        err_free(first.err);
        err_free(second.err);
        AUTO_ERR struct err *bad = s3_deletions_decode(in, &a, &entries, &n);
        if (bad != NULL || n == 0)
                return 0;
        for (unsigned i = 0; i < n; i++)
                s3_deletion_encode(&entries[i].deletion, &b);
        ASSERT(s3_deletions_decode(buf_str(&b), &a, &again, &m) == NULL && m == n);
        for (unsigned i = 0; i < n; i++) {
                const struct s3_deletion *x = &entries[i].deletion, *y = &again[i].deletion;
                ASSERT(s3_delete_is_pending(&again[i]) && str_eq(x->key, y->key) &&
                       x->bypass == y->bypass);
                ASSERT(is_same(x->version, y->version) && is_same(x->match, y->match));
                ASSERT(is_same(x->modified, y->modified) && is_same(x->size, y->size));
        }
        return 0;
}
