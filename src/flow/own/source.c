/* flow/own/source.c: reading the bytes of an object that is to be written somewhere, whatever
 * they are. */
#include "flow/own/source.h"

#include "flow/own/cause.h"
#include "os/backoff.h"
#include "os/clock.h"
#include "store/faults.h"
#include "store/put_hold.h"

#define DISK_WAIT_NS (4 * NS_PER_SEC) /* a failed disk is taken out within a second or two */
#define STEP (512u * 1024u) /* bytes per read */

static struct err *read_put(void *put, uint64_t offset, void *p, size_t n)
{
        return store_put_read(put, offset, p, n);
}

struct flow_source flow__put_source(struct put *put)
{
        static const struct flow_reader_ops ops = { .read = read_put };
        return (struct flow_source){ .size = store_put_size(put), .reader = { &ops, put } };
}

static struct err *read_memory(void *bytes, uint64_t offset, void *p, size_t n)
{
        memcpy(p, (const char *)bytes + offset, n);
        return NULL;
}

struct flow_source flow__memory_source(struct str bytes)
{
        static const struct flow_reader_ops ops = { .read = read_memory };
        return (struct flow_source){ .size = bytes.n, .reader = { &ops, (void *)bytes.p } };
}

struct err *flow__source_each(const struct flow_source *s, sink_fn *sink, void *arg)
{
        size_t step = (size_t)MIN(s->size, (uint64_t)STEP);
        AUTO_FREE char *p = malloc(step + 1);
        if (p == NULL)
                return err_static(ERR_NO_MEMORY);
        for (uint64_t at = 0; at < s->size;) {
                size_t n = (size_t)MIN((uint64_t)step, s->size - at);
                TRY(flow__source_read(s, at, p, n));
                TRY(sink(arg, p, n));
                at += n;
        }
        return NULL;
}

static struct err *to_cksum(void *sum, const void *p, size_t n)
{
        cksum_update(sum, p, n);
        return NULL;
}

struct err *flow__source_cksum(const struct flow_source *s, enum cksum_type type, char ret[static CKSUM_HEX_MAX])
{
        struct cksum_ctx *sum = cksum_new(type);
        struct err *e = sum != NULL ? flow__source_each(s, to_cksum, sum) : err_static(ERR_NO_MEMORY);
        if (e == NULL)
                cksum_final(sum, ret);
        cksum_free(sum);
        return e;
}

static struct err *to_put(void *put, const void *p, size_t n)
{
        return store_put_write(put, p, n);
}

uint64_t flow__small_max(const struct node *n)
{
        return n->store != NULL ? store_small_max(n->store) : STORE_SMALL_MAX_DEFAULT;
}

void flow__guard_background_put(struct put *put)
{
        struct change_cause cause = flow_cause();
        if (cause.request == 0 && cause.client == NULL)
                store_put_under_lock(put);
}

/* The file is created only with the first data, which the caller cannot receive a second time. */
static struct err *begin_on_present_disk(struct node *n, const struct obj_key *key, int64_t size, struct put **ret)
{
        struct put *put;
        TRY(store_put_begin(n->store, key, size, SPACE_FOR_CLIENT, &put));
        if (store_put_disk_is_gone(put)) {
                store_put_abort(put);
                return err_new(ERR_UNAVAILABLE, "the disk of the object has failed");
        }
        *ret = put;
        return NULL;
}

struct err *flow__store_put_begin(struct node *n, const struct obj_key *key, int64_t size, struct put **ret)
{
        struct backoff retry = { .first_ns = 50 * NS_PER_MS, .deadline_ns = clock_mono_ns() + DISK_WAIT_NS };
        struct err *e;
        do
                e = begin_on_present_disk(n, key, size, ret);
        while (err_code(e) == ERR_UNAVAILABLE && !store_disk_hangs(n->store) && backoff_retry(&retry, &e));
        return e;
}

struct err *flow__source_to_put(struct node *n, const struct obj_key *key, const struct flow_source *s,
                                enum space_purpose purpose, struct put **ret)
{
        struct put *put;
        int64_t size = (int64_t)s->size;
        ASSERT(s->parts == NULL || purpose == SPACE_FOR_CLIENT);
        /* A completion can wait for a failing disk. Other callers may hold a write lock. */
        TRY(s->parts != NULL ? flow__store_put_begin(n, key, size, &put) : store_put_begin(n->store, key, size, purpose, &put));
        flow__guard_background_put(put);
        struct err *e = flow__source_each(s, to_put, put);
        if (e != NULL)
                store_put_abort(put);
        else
                *ret = put;
        return e;
}
