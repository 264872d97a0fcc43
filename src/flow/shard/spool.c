/* flow/shard/spool.c: what outgrows memory is an object of the bucket that only this folder knows (cache.h), so space,
 * checksums and cleaning are the store's. One that a crash left behind is removed by flow_shard_sweep(). */
#include "flow/shard/spool.h"

#include <stdio.h>

#include "flow/crypt/data_key.h"
#include "flow/crypt/scratch.h"
#include "flow/object/write.h"
#include "flow/shard/cache.h"
#include "os/random.h"

struct flow_spool {
        struct store *store;
        struct buf few;          /* all, as long as it is little */
        size_t most;             /* of it */
        struct put *put;         /* while it is written */
        struct content *content; /* while it is read */
        char name[32];
        struct scratch_key key;
        struct encryption protection;
};

static struct obj_key key_of(const struct flow_spool *s)
{
        return (struct obj_key){ FLOW_SHARD_BID, str_of(s->name) };
}

static struct err *begin_put(struct flow_spool *s, int64_t size)
{
        char id[17];
        random_id(id, 16);
        snprintf(s->name, sizeof(s->name), FLOW_SPOOL "%s", id);
        struct obj_key key = key_of(s);
        return store_put_begin(s->store, &key, size, SPACE_FOR_CLIENT, &s->put);
}

struct err *flow_spool_new(struct node *n, int64_t size, struct flow_spool **ret)
{
        struct flow_spool *s = calloc(1, sizeof(*s));
        if (s == NULL)
                return err_static(ERR_NO_MEMORY);
        s->store = n->store;
        flow_scratch_key_init(n, &s->key);
        s->most = FLOW_SPOOL_MEMORY;
        struct err *e = size > (int64_t)FLOW_SPOOL_MEMORY ? begin_put(s, size) : NULL;
        if (e != NULL) {
                free(s);
                return e;
        }
        *ret = s;
        return NULL;
}

void flow_spool_hold(struct flow_spool *s, size_t most)
{
        s->most = most;
}

void flow_spool_protect(struct flow_spool *s, const struct encryption *by)
{
        s->protection = *by;
}

static struct err *write_put(struct flow_spool *s, const char *p, size_t n)
{
        char piece[16384];
        if (!s->key.exists)
                return store_put_write(s->put, p, n);
        for (size_t step; n > 0; p += step, n -= step) {
                step = MIN(n, sizeof(piece));
                memcpy(piece, p, step);
                TRY(flow_scratch_crypt(&s->key, store_put_size(s->put), piece, step));
                TRY(store_put_write(s->put, piece, step));
        }
        return NULL;
}

struct err *flow_spool_write(struct flow_spool *s, const void *p, size_t n)
{
        if (s->put == NULL && s->few.n + n <= s->most) {
                buf_add(&s->few, p, n);
                return buf_err(&s->few);
        }
        if (s->put == NULL) {
                TRY(begin_put(s, -1));
                if (s->few.n > 0)
                        TRY(write_put(s, s->few.p, s->few.n));
                buf_fini(&s->few);
        }
        return write_put(s, p, n);
}

struct err *flow_spool_done(struct flow_spool *s, uint64_t *ret_size)
{
        struct put_attrs attrs = { .cksum_type = CKSUM_NONE, .custom_mode = CUSTOM_REPLACE, .fast = true };
        struct put_result result;
        struct obj_key key = key_of(s);
        struct put *put = s->put;
        s->put = NULL;
        if (put != NULL) {
                TRY(store_put_commit(put, &attrs, &result));
                TRY(store_open_object(s->store, &key, &s->content));
                err_free(store_delete(s->store, &key, NULL, true)); /* who has it open still reads it */
        }
        if (ret_size != NULL)
                *ret_size = s->content != NULL ? content_meta(s->content)->size : s->few.n;
        return NULL;
}

struct str flow_spool_mem(const struct flow_spool *s)
{
        if (s->content != NULL)
                return s->key.exists ? STR_NONE : content_mem(s->content);
        return s->few.n > 0 ? buf_str(&s->few) : STR("");
}

struct err *flow_spool_read(struct flow_spool *s, uint64_t offset, void *p, size_t n)
{
        struct str mem = flow_spool_mem(s);
        if (mem.p == NULL) {
                TRY(content_read(s->content, offset, p, n));
                return flow_scratch_crypt(&s->key, offset, p, n);
        }
        if (n > 0)
                memcpy(p, mem.p + offset, n);
        return NULL;
}

static struct err *read_spool(void *spool, uint64_t offset, void *p, size_t n)
{
        return flow_spool_read(spool, offset, p, n);
}

static struct err *store(struct node *n, const struct flow_spool *s, const struct bucket *b, struct str name,
                         struct flow_put_options o, uint64_t *ret_bytes)
{
        static const struct flow_reader_ops ops = { .read = read_spool };
        struct flow_source source = { .size = s->content != NULL ? content_meta(s->content)->size : s->few.n,
                                      .reader = { &ops, (void *)(uintptr_t)s } };
        o.size = (int64_t)source.size;
        AUTO_KEY struct data_key key;
        if (flow_can_encrypt(b) && flow_bucket_encryption(n, b).kind == ENCRYPTION_NONE) {
                TRY(flow_key_new(n, &s->protection, NULL, false, &key));
                o.key = &key;
        }
        struct flow_written written;
        TRY(flow__write_anywhere(n, b, name, &o, &source, &written));
        if (ret_bytes != NULL)
                *ret_bytes = written.size;
        return NULL;
}

struct err *flow_spool_store(struct node *n, const struct flow_spool *s, const struct bucket *b, struct str name,
                             struct str custom, uint64_t *ret_bytes)
{
        return store(n, s, b, name, (struct flow_put_options){ .custom = custom, .has_custom = custom.n > 0 }, ret_bytes);
}

struct err *flow_spool_replace(struct node *n, const struct flow_spool *s, const struct bucket *b, struct str name,
                               struct str custom, uint64_t *ret_bytes)
{
        return store(n, s, b, name, (struct flow_put_options){ .custom = custom, .has_custom = true, .custom_replace = true }, ret_bytes);
}

void flow_spool_free(struct flow_spool *s)
{
        if (s == NULL)
                return;
        store_put_abort(s->put);
        buf_fini(&s->few);
        if (s->content != NULL)
                content_unref(s->content);
        free(s);
}
