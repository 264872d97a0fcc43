/* flow/own/remote_read.c: reading a large content where it lies, while it has not yet been handed over to its owner.
 *
 * One stream from the other member as long as offsets follow each other, else a new one. When the other has handed it
 * over meanwhile, the same version is here, and is read here.
 *
 * A version that is stored as slices is read from those, by whichever node wants it. */
#include "flow/layout/read.h"
#include "flow/own/ask.h"
#include "flow/own/owner.h"

#define GEN_STEP (256u * 1024u)

struct flow_relay {
        struct node *node;
        struct rpc_peer peer;
        uint64_t bid, size;
        struct stamp stamp;
        struct http_reply *reply; /* open at `at`, or null */
        uint64_t at;
        struct content *local;    /* it has arrived */
        struct slice_reader *slices; /* if not null, only `size` is used besides */
        size_t name_n;
        char name[];
};

struct err *flow_relay_open_slices(struct node *n, const struct bucket *b, struct str name, const struct obj_meta *m,
                                   struct flow_relay **ret)
{
        AUTO_FREE struct flow_relay *r = calloc(1, sizeof(*r));
        if (r == NULL)
                return err_static(ERR_NO_MEMORY);
        r->size = m->size;
        TRY(flow__slices_open(n, b->bid, &(struct layout_ref){ object_name_of(name), m->layout }, m->size, &r->slices));
        *ret = r;
        r = NULL;
        return NULL;
}

struct err *flow_relay_select(struct flow_relay *r, uint64_t offset, uint64_t length)
{
        return r->slices != NULL ? flow__slices_select(r->slices, offset, length) : NULL;
}

struct err *flow_relay_open_stamp(struct node *n, const struct cluster_member *from, const struct bucket *b, struct str name,
                                  const struct obj_meta *m, struct flow_relay **ret)
{
        if (m->layout != 0)
                return flow_relay_open_slices(n, b, name, m, ret);
        struct flow_relay *r = calloc(1, sizeof(*r) + name.n);
        if (r == NULL)
                return err_static(ERR_NO_MEMORY);
        r->node = n;
        r->peer = cluster_peer_of(from);
        r->bid = b->bid;
        r->size = m->size;
        r->stamp = m->stamp;
        r->name_n = name.n;
        memcpy(r->name, name.p, name.n);
        struct err *e = flow__peer_open(n, &r->peer, r->bid, name, r->stamp, 0, &r->reply); /* pins it there */
        if (e != NULL) {
                flow_relay_close(r);
                return e;
        }
        *ret = r;
        return NULL;
}

struct err *flow_relay_open(struct node *n, const struct cluster_member *from, const struct bucket *b, struct str name,
                            struct arena *a, struct obj_meta *ret_meta, struct flow_relay **ret)
{
        struct obj_meta m;
        TRY(flow__peer_head(n, from, b, name, a, &m));
        TRY(flow_relay_open_stamp(n, from, b, name, &m, ret));
        *ret_meta = m;
        return NULL;
}

static struct err *open_local(struct flow_relay *r)
{
        struct obj_key key = { r->bid, { r->name, r->name_n } };
        struct content *c;
        struct err *e = store_open_object(r->node->store, &key, &c);
        if (err_code(e) == ERR_NOT_FOUND)
                return err_recode(e, ERR_CONFLICT, "the object was replaced while it was read");
        TRY(e);
        if (stamp_cmp(content_meta(c)->stamp, r->stamp) != 0) {
                content_unref(c);
                return err_new(ERR_CONFLICT, "the object was replaced while it was read");
        }
        r->local = c;
        return NULL;
}

static struct err *seek(struct flow_relay *r, uint64_t offset)
{
        if (r->local != NULL || (r->reply != NULL && r->at == offset))
                return NULL;
        http_reply_close(r->reply);
        r->reply = NULL;
        r->at = offset;
        struct str name = { r->name, r->name_n };
        struct err *e = flow__peer_open(r->node, &r->peer, r->bid, name, r->stamp, offset, &r->reply);
        if (err_code(e) != ERR_CONFLICT || r->node->store == NULL)
                return e;
        err_free(e);
        return open_local(r);
}

static struct err *read_stream(struct flow_relay *r, char *p, size_t len)
{
        while (len > 0) {
                size_t got;
                TRY(http_reply_read(r->reply, p, len, &got));
                if (got == 0)
                        return err_new(ERR_CLOSED, "%s sent too little", r->peer.id);
                p += got;
                len -= got;
                r->at += got;
        }
        return NULL;
}

struct err *flow_relay_read(struct flow_relay *r, uint64_t offset, void *p, size_t len)
{
        ASSERT(offset <= r->size && len <= r->size - offset);
        if (len == 0)
                return NULL;
        if (r->slices != NULL)
                return flow__slices_read(r->slices, offset, p, len);
        TRY(seek(r, offset));
        if (r->local == NULL) {
                struct err *e = read_stream(r, p, len);
                if (e == NULL)
                        return NULL;
                err_free(e); /* once more: elsewhere, if it has moved */
                http_reply_close(r->reply);
                r->reply = NULL;
                TRY(seek(r, offset));
        }
        return r->local != NULL ? content_read(r->local, offset, p, len) : read_stream(r, p, len);
}

void flow_relay_close(struct flow_relay *r)
{
        if (r == NULL)
                return;
        flow__slices_close(r->slices);
        http_reply_close(r->reply);
        if (r->local != NULL)
                content_unref(r->local);
        free(r);
}

/* ---- the other end ---- */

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
        if (content_range_ready(c, offset, size - offset)) {
                const struct content_part *parts;
                unsigned n;
                TRY(content_parts(c, offset, size - offset, rq->http->arena, &parts, &n));
                struct body_part *list = arena_alloc(rq->http->arena, n * sizeof(*list));
                if (list == NULL)
                        return err_static(ERR_NO_MEMORY);
                for (unsigned i = 0; i < n; i++)
                        list[i] = (struct body_part){ parts[i].fd, parts[i].offset, parts[i].length,
                                                      NULL };
                http_resp_files(rq->resp, list, n, content_release, c);
                return NULL;
        }
        struct reading *r = arena_new(rq->http->arena, struct reading);
        if (r == NULL)
                return err_static(ERR_NO_MEMORY);
        *r = (struct reading){ c, offset, size };
        http_resp_gen(rq->resp, read_next, (int64_t)(size - offset), read_release, r);
        return NULL;
}
