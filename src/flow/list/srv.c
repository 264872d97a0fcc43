/* flow/list/srv.c: GET /data/list: a page of this target's part of a listing, for the node that merges (cli.c).
 *
 * CONFLICT: another epoch is in force here. UNAVAILABLE: no lease. The page itself: docs/format/list.md. */
#include "flow/list/query.h"
#include "os/clock.h"

#define BYTES_MAX (1u << 20)

static const struct rpc_field fields[] = {
        { RPC_FIELD(struct page_query, "bid", part.bid) },
        { RPC_FIELD(struct page_query, "epoch", part.epoch) },
        { RPC_FIELD(struct page_query, "n", rows), .absent = 1000 },
        { RPC_FIELD(struct page_query, "bytes", bytes), .absent = BYTES_MAX },
        { RPC_FIELD(struct page_query, "full", part.full) },
        { RPC_FIELD(struct page_query, "all", part.all) },
        { RPC_FIELD(struct page_query, "dirs", part.dirs) },
        { RPC_FIELD(struct page_query, "versions", part.versions) },
        { RPC_FIELD(struct page_query, "owned", part.owned),
          RPC_IF(struct page_query, replicated) },
        { RPC_FIELD(struct page_query, "revisions", part.revisions),
          RPC_IF(struct page_query, replicated) },
        { RPC_FIELD(struct page_query, "strict", part.strict),
          RPC_IF(struct page_query, replicated) },
        { RPC_FIELD(struct page_query, "thin", part.thin), .optional = true },
        { RPC_FIELD(struct page_query, "owner", part.owner), .optional = true },
        { RPC_FIELD(struct page_query, "age", age_ns), .optional = true },
        { RPC_FIELD(struct page_query, "prefix", part.prefix) },
        { RPC_FIELD(struct page_query, "from", from) },
        { .key = NULL },
};
const struct rpc_spec flow__list_spec = {
        RPC_SPEC("GET", "/data/list", struct page_query, fields),
};

/* In a thin page, a live row is the last one of its directory. */
static struct err *skip_directory(const struct page_query *q, struct list_source *s)
{
        char behind[LIST_FROM_MAX];
        size_t dir = q->part.thin && s->row->kind == LIST_LIVE ? flow__list_dir_length(s->row->name, q->part.prefix.n) : 0;
        if (dir == 0)
                return NULL;
        return s->ops->seek(s, (struct str){ behind, flow__list_behind((struct str){ s->row->name.p, dir }, true, behind) }, 0);
}

/* Rows until the page is full; one more is looked at, to know whether there are more. */
static struct err *fill(const struct page_query *q, struct list_source *s, struct list_page_writer *w)
{
        char behind[LIST_FROM_MAX];
        size_t end = w->begin + (size_t)MIN(q->bytes, BYTES_MAX), behind_n = 0;
        TRY(s->ops->next(s));
        while (s->row && w->count < q->rows && w->b->n < end) {
                flow__list_page_add(w, s->row, s->row->meta.mountpath);
                behind_n = flow__list_behind(s->row->name, s->row->kind == LIST_DIR, behind);
                if (s->ends_page)
                        break;
                TRY(skip_directory(q, s));
                TRY(s->ops->next(s));
        }
        flow__list_page_end(w, s->row != NULL, (struct str){ behind, behind_n });
        return buf_err(w->b);
}

static struct err *make_page(struct node *n, const struct page_query *q, struct buf *b)
{
        struct list_place places[LIST_PLACES_MAX];
        struct list_page_writer w;
        struct list_source *s;
        TRY(flow__list_local_open(n, &q->part, q->from, &s));
        flow__list_page_begin(b, q->part.full ? places : NULL, q->part.full ? flow__list_places(n, places) : 0);
        flow__list_page_writer(&w, b, 0, q->part.full);
        struct err *e = fill(q, s, &w);
        flow__list_local_close(s);
        return e;
}

static struct err *get_list(struct rpc_req *rq)
{
        struct node *n = rq->ctx;
        AUTO_BUF struct buf b = BUF_INIT;
        struct page_query q;
        int64_t start = clock_mono_ns();
        if (!n->store)
                return err_new(ERR_UNAVAILABLE, "this node is not a target");
        TRY(RPC_READ(rq, &flow__list_spec, &q));
        if (q.rows == 0 || q.from.n > LIST_FROM_MAX || q.part.prefix.n > OBJECT_KEY_MAX)
                return err_new(ERR_INVALID, "rows %lu, from of %zu bytes", (unsigned long)q.rows, q.from.n);
        if (q.age_ns != 0) /* the call's delay makes this later than it was, which is safe */
                q.part.since_ns = start - (int64_t)MIN(q.age_ns, (uint64_t)start - 1);
        struct err *e = make_page(n, &q, &b);
        flow__list_count(n, q.part.bid, e, start);
        TRY(e);
        size_t size;
        char *body = buf_take(&b, &size);
        http_resp_mem(rq->resp, (struct str){ body, size }, free, body);
        return NULL;
}

const struct rpc_route flow__list_routes[] = {
        { RPC_ROUTE(flow__list_spec), .cls = POOL_PEER, .handle = get_list },
        { .method = NULL },
};
