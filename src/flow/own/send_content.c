/* flow/own/send_content.c: local object data as the response to a call of another node.
 * That node may store the data, so an earlier verification is never trusted. */
#include "flow/own/ask.h"
#include "flow/own/held.h"
#include "store/large_read.h"

#define GEN_STEP (256u * 1024u)
#define UNCOUNTED_MAX ((uint64_t)64 << 10) /* the socket takes it at once */

struct reading {
        struct content *c;
        uint64_t at;
        struct read_ahead ahead;
        bool repairs;
        struct large_read *direct; /* of data that is rarely read, until it fails */
        struct body_part part;
        struct buf piece;
};

static struct err *read_next(void *arg, struct buf *out, bool *ret_end)
{
        struct reading *r = arg;
        size_t n = (size_t)MIN((uint64_t)GEN_STEP, r->ahead.end - r->at);
        char *p = buf_reserve(out, n);
        if (p == NULL)
                return err_static(ERR_NO_MEMORY);
        (r->repairs ? content_read_ahead_for_repair : content_read_ahead)(r->c, &r->ahead, r->at);
        TRY(content_read(r->c, r->at, p, n));
        out->n += n;
        r->at += n;
        *ret_end = r->at == r->ahead.end;
        return NULL;
}

static struct err *next_direct(void *arg, const struct body_part **ret, unsigned *ret_n)
{
        struct reading *r = arg;
        struct large_piece x;
        if (r->direct != NULL && large_read_next(r->direct, &x)) {
                r->part = (struct body_part){ .mem = x.mem, .length = x.file.length };
                r->at += (uint64_t)x.file.length;
        } else {
                large_read_free(r->direct);
                r->direct = NULL;
                buf_clear(&r->piece);
                TRY(read_next(r, &r->piece, &(bool){ false }));
                r->part = (struct body_part){ .mem = r->piece.p, .length = (int64_t)r->piece.n };
        }
        *ret = &r->part;
        *ret_n = 1;
        return NULL;
}

static void read_release(void *arg)
{
        struct reading *r = arg;
        large_read_free(r->direct);
        buf_fini(&r->piece);
        content_unref(r->c);
}

struct err *flow__send_content(struct rpc_req *rq, struct content *c, const struct wanted_bytes *w)
{
        uint64_t size = content_meta(c)->size, offset = w->offset;
        struct str mem = content_mem(c);
        if (offset > size)
                return err_new(ERR_RANGE, "offset %lu of %lu", (unsigned long)offset,
                               (unsigned long)size);
        uint64_t length = MIN(w->length, size - offset);
        if (mem.p == NULL && length > UNCOUNTED_MAX)
                TRY(flow_hold_for_peer(rq->ctx, rq, w->client,
                                       (size_t)MIN(length, (uint64_t)GEN_STEP)));
        stat_sent(&((struct node *)rq->ctx)->stats, length);
        if (mem.p != NULL || length == 0) {
                struct str rest = mem.p != NULL ? (struct str){ mem.p + offset, length } : STR_NONE;
                http_resp_mem(rq->resp, rest, content_release, c);
                return NULL;
        }
        struct reading *r = arena_new(rq->http->arena, struct reading);
        if (r == NULL)
                return err_static(ERR_NO_MEMORY);
        *r = (struct reading){ .c = c, .at = offset, .ahead.end = offset + length };
        r->repairs = w->repair;
        if (!r->repairs || !content_disk_is_busy(c)) /* direct reads have no share of their own */
                r->direct = large_read_new(c, offset, offset + length, LARGE_COPIES);
        if (r->direct != NULL)
                http_resp_parts(rq->resp, next_direct, (int64_t)length, read_release, r);
        else
                http_resp_gen(rq->resp, read_next, (int64_t)length, read_release, r);
        return NULL;
}
