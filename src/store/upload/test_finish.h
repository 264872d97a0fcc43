/* store/upload/test_finish.h: for the store's tests, the calls with which flow completes an upload or flushes an append. */
#ifndef ORLOP_STORE_UPLOAD_TEST_FINISH_H
#define ORLOP_STORE_UPLOAD_TEST_FINISH_H

#include "store/store.h"

static inline struct err *test_commit_unfinished(struct store *s, const struct obj_key *key,
                                                 struct unfinished *u, struct put_attrs a,
                                                 struct put_result *ret)
{
        size_t size = (size_t)content_meta(store_unfinished_data(u))->size;
        AUTO_FREE char *data = malloc(size + 1);
        char hex[CKSUM_HEX_MAX];
        struct put *put = NULL;

        TRY(data ? content_read(store_unfinished_data(u), 0, data, size)
                 : err_static(ERR_NO_MEMORY));
        if (a.cksum_type != CKSUM_NONE && a.cksum.n == 0) {
                cksum_of(a.cksum_type, data, size, hex);
                a.cksum = str_of(hex);
        }
        struct err *e = store_put_adopt(u, &put);
        if (err_code(e) == ERR_UNSUPPORTED) {
                TRY(store_put_begin(s, key, (int64_t)size, SPACE_FOR_CLIENT, &put));
                e = store_put_write(put, data, size);
        }
        if (!e)
                return store_put_commit(put, &a, ret);
        store_put_abort(put);
        return e;
}

static inline struct err *test_complete(struct store *s, const struct obj_key *key, struct str id,
                                        const unsigned *parts, unsigned n,
                                        const struct put_attrs *a, struct put_result *ret)
{
        AUTO_ARENA struct arena arena;
        struct put_attrs attrs = *a;
        struct unfinished *u;

        arena_init(&arena, 0, 0);
        if (attrs.custom.n == 0)
                TRY(store_upload_custom(s, key, id, &arena, &attrs.custom));
        TRY(store_upload_open(s, key, id, parts, n, &u));
        struct err *e = test_commit_unfinished(s, key, u, attrs, ret);
        return err_first(e, store_unfinished_close(u, !e));
}

static inline struct err *test_flush(struct store *s, const struct obj_key *key, struct str id,
                                     const struct put_attrs *a, struct put_result *ret)
{
        struct unfinished *u;

        TRY(store_append_open(s, key, id, &u));
        struct err *e = test_commit_unfinished(s, key, u, *a, ret);
        return err_first(e, store_unfinished_close(u, !e));
}

#endif
