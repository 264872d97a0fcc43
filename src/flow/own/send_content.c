/* flow/own/send_content.c: local object data as the response to a call of another node.
 * That node may store the data, so an earlier verification is never trusted. */
#include "flow/own/ask.h"

#define GEN_STEP (256u * 1024u)

struct reading {
        struct content *c;
        uint64_t at, end;
};

static struct err *read_next(void *arg, struct buf *out, bool *ret_end)
{
        struct reading *r = arg;
        size_t n = (size_t)MIN((uint64_t)GEN_STEP, r->end - r->at);
        char *p = buf_reserve(out, n);
        if (p == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(content_read(r->c, r->at, p, n));
        out->n += n;
        r->at += n;
        *ret_end = r->at == r->end;
        return NULL;
}

static void read_release(void *arg)
{
        content_unref(((struct reading *)arg)->c);
}

struct err *flow__send_content(struct rpc_req *rq, struct content *c, uint64_t offset)
{
        uint64_t size = content_meta(c)->size;
        struct str mem = content_mem(c);
        if (offset > size)
                return err_new(ERR_RANGE, "offset %lu of %lu", (unsigned long)offset,
                               (unsigned long)size);
        stat_sent(&((struct node *)rq->ctx)->stats, size - offset);
        if (mem.p != NULL || offset == size) {
                struct str rest = mem.p != NULL ? str_skip(mem, offset) : STR_NONE;
                http_resp_mem(rq->resp, rest, content_release, c);
                return NULL;
        }
        struct reading *r = arena_new(rq->http->arena, struct reading);
        if (r == NULL)
                return err_static(ERR_NO_MEMORY);
        *r = (struct reading){ c, offset, size };
        http_resp_gen(rq->resp, read_next, (int64_t)(size - offset), read_release, r);
        return NULL;
}
