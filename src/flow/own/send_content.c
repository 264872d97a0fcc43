/* flow/own/send_content.c: local object data as the response to a call of another node.
 * That node may store the data, so an earlier verification is never trusted. */
#include "flow/own/ask.h"
#include "flow/own/held.h"
#include "store/read_ahead.h"

#define GEN_STEP (256u * 1024u)
#define UNCOUNTED_MAX ((uint64_t)64 << 10) /* the socket takes it at once */

struct reading {
        struct content *c;
        uint64_t at;
        struct read_ahead ahead;
};

static struct err *read_next(void *arg, struct buf *out, bool *ret_end)
{
        struct reading *r = arg;
        size_t n = (size_t)MIN((uint64_t)GEN_STEP, r->ahead.end - r->at);
        char *p = buf_reserve(out, n);
        if (p == NULL)
                return err_static(ERR_NO_MEMORY);
        content_read_ahead(r->c, &r->ahead, r->at);
        TRY(content_read(r->c, r->at, p, n));
        out->n += n;
        r->at += n;
        *ret_end = r->at == r->ahead.end;
        return NULL;
}

static void read_release(void *arg)
{
        content_unref(((struct reading *)arg)->c);
}

struct err *flow__send_content(struct rpc_req *rq, struct content *c, uint64_t offset)
{
        uint64_t size = content_meta(c)->size, length;
        struct str mem = content_mem(c);
        if (offset > size)
                return err_new(ERR_RANGE, "offset %lu of %lu", (unsigned long)offset,
                               (unsigned long)size);
        TRY(rpc_query_u64(rq, "length", UINT64_MAX, &length));
        length = MIN(length, size - offset);
        if (mem.p == NULL && length > UNCOUNTED_MAX)
                TRY(flow_hold_for_peer(rq->ctx, rq, (size_t)MIN(length, (uint64_t)GEN_STEP)));
        stat_sent(&((struct node *)rq->ctx)->stats, length);
        if (mem.p != NULL || length == 0) {
                struct str rest = mem.p != NULL ? (struct str){ mem.p + offset, length } : STR_NONE;
                http_resp_mem(rq->resp, rest, content_release, c);
                return NULL;
        }
        struct reading *r = arena_new(rq->http->arena, struct reading);
        if (r == NULL)
                return err_static(ERR_NO_MEMORY);
        *r = (struct reading){ c, offset, { .end = offset + length } };
        http_resp_gen(rq->resp, read_next, (int64_t)length, read_release, r);
        return NULL;
}
