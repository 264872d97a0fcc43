/* flow/batch/srv.c: the items of a batch that this target holds, for the target that puts the batch together; cli.c
 * is the other end.
 *
 * POST /data/batch              what needs no takeover, also as another holder; the rest is BUSY or NOT_OWNER
 * POST /data/batch-unsettled    what is BUSY there: may have to wait for earlier owners
 *
 * The answer's length is known before its first byte, and contents leave by reference. */
#include "flow/batch/batch_priv.h"
#include "flow/own/begin.h"
#include "flow/own/held.h"
#include "net/rpc.h"
#include "os/clock.h"

#define ASKED_MAX ((size_t)64 << 20)
#define NEWS_WAIT_NS (5 * NS_PER_SEC)

struct serving {
        const struct snapshot *snap; /* the items' buckets are its */
        struct flow_batch *batch;
        unsigned count, next;
        uint8_t *offers; /* null: the question has none */
        struct buf table;
        bool told, tells_ids;
        struct flow_parts parts;
};

static void serving_free(void *arg)
{
        struct serving *s = arg;
        flow_batch_close(s->batch);
        flow_parts_fini(&s->parts);
        buf_fini(&s->table);
        cluster_unpin(s->snap);
        free(s);
}

static struct err *next_parts(void *arg, const struct body_part **ret, unsigned *ret_n)
{
        struct serving *s = arg;
        struct flow_parts *p = &s->parts;
        flow_parts_clear(p);
        flow_batch_sent(s->batch);
        if (!s->told)
                p->list[p->n++] = (struct body_part){ -1, 0, (int64_t)s->table.n, s->table.p };
        s->told = true;
        while (s->next < s->count && !flow_parts_full(p)) {
                bool end = true;
                if (!flow_batch_err(s->batch, s->next))
                        TRY(flow_batch_take(s->batch, p, &end));
                s->next += end;
        }
        *ret = p->list;
        *ret_n = p->n;
        return NULL;
}

/* A bucket that was made a moment ago may be known to who asks, and not here yet. */
static struct err *catch_up(struct node *n, struct serving *s)
{
        TRY(cluster_sync(n->cluster, clock_mono_ns() + NEWS_WAIT_NS));
        cluster_unpin(s->snap);
        s->snap = cluster_pin(n->cluster);
        return NULL;
}

/* *ret_missing: some of the buckets are not known here. */
static struct err *read_items(const struct serving *s, struct str body, struct flow_batch_item *items, unsigned *ret_n,
                              bool *ret_missing)
{
        struct buf_reader r = buf_reader_of(body);
        unsigned n = 0;
        *ret_missing = false;
        for (; r.p < r.end; n++) {
                struct batch_question q;
                TRY(flow__batch_asked(&r, &q));
                if (n == FLOW_BATCH_MAX)
                        return err_new(ERR_TOO_LARGE, "more than %u items", FLOW_BATCH_MAX);
                items[n] = (struct flow_batch_item){ snapshot_bucket_by_id(s->snap, q.bid), q.name, q.member, q.start,
                                                     q.length };
                if (s->offers)
                        s->offers[n] = buf_get_u8(&r);
                if (r.bad)
                        return err_new(ERR_MALFORMED, "batch: the list of items is cut off");
                *ret_missing = *ret_missing || !items[n].bucket;
        }
        *ret_n = n;
        return NULL;
}

/* What became of the items, behind its own length. *ret_bytes: of their contents. */
static struct err *write_table(struct serving *s, uint64_t *ret_bytes)
{
        struct buf *b = &s->table;
        uint64_t bytes = 0;
        buf_add_u32(b, 0);
        for (unsigned i = 0; i < s->count; i++) {
                const struct batch_entry *x = &s->batch->entries[i];
                char text[1024];
                struct batch_answer a = { .code = err_code(x->err) };
                if (x->err)
                        a.why = str_of(err_text(x->err, text, sizeof(text)));
                else
                        a = (struct batch_answer){ .size = x->size, .stamp = x->stamp, .place = x->place };
                a.mtime_ns = s->batch->o.mtimes ? x->mtime_ns : 0;
                if (!s->tells_ids)
                        a.place.data_id = 0;
                flow__batch_tell(b, &a);
                bytes += a.place.object_size > 0 ? 0 : a.size;
        }
        TRY(buf_err(b));
        for (unsigned i = 0; i < 4; i++)
                b->p[i] = (char)((b->n - 4) >> 8 * i);
        *ret_bytes = bytes;
        return NULL;
}

static const struct rpc_field fields[] = {
        { RPC_FIELD(struct batch_args, "offers", offers), .no = "" },
        { RPC_FIELD(struct batch_args, "ids", ids), .optional = true },
        { RPC_FIELD(struct batch_args, "client", client), .optional = true },
        { RPC_FIELD(struct batch_args, "mtimes", mtimes), .optional = true },
        { .key = NULL },
};
const struct rpc_spec flow__batch_spec = {
        RPC_SPEC("POST", "/data/batch", struct batch_args, fields),
        .repeat = RPC_REPEATABLE,
};
static const struct rpc_field unsettled_fields[] = {
        { RPC_FIELD(struct batch_args, "offers", offers), .no = "" },
        { RPC_FIELD(struct batch_args, "client", client), .optional = true },
        { RPC_FIELD(struct batch_args, "mtimes", mtimes), .optional = true },
        { .key = NULL },
};
const struct rpc_spec flow__batch_unsettled_spec = {
        RPC_SPEC("POST", "/data/batch-unsettled", struct batch_args, unsettled_fields),
        .repeat = RPC_REPEATABLE,
};

static struct err *serve(struct rpc_req *rq, struct serving *s, bool quick)
{
        struct node *n = rq->ctx;
        struct str body;
        bool missing;
        uint64_t bytes;
        struct batch_args q;
        TRY(RPC_READ(rq, quick ? &flow__batch_spec : &flow__batch_unsettled_spec, &q));
        TRY(flow_reserve_list(n, rq, 1));
        TRY(http_req_read_all(rq->http, ASKED_MAX, &body));
        size_t most = MIN(body.n / 12 + 1, (size_t)FLOW_BATCH_MAX); /* an item has 13 bytes at least */
        struct flow_batch_item *items = arena_alloc(rq->http->arena, most * sizeof(*items));
        s->tells_ids = q.ids;
        s->offers = q.offers ? arena_alloc(rq->http->arena, most) : NULL;
        if (!items || (q.offers && !s->offers))
                return err_static(ERR_NO_MEMORY);
        TRY(read_items(s, body, items, &s->count, &missing));
        if (missing && quick)
                return err_new(ERR_UNAVAILABLE, "a bucket is not known here yet");
        if (missing) {
                TRY(catch_up(n, s));
                TRY(read_items(s, body, items, &s->count, &missing));
        }
        if (missing)
                return err_new(ERR_BUCKET_NOT_FOUND, "a bucket of the batch does not exist any more");
        struct flow_batch_options o = { .wait_ns = FLOW_WAIT_NS, .here = true, .quick = quick, .offers = s->offers };
        TRY(flow_hold_for_peer(n, rq, q.client, sizeof(*s) + most * sizeof(*items) + s->count * sizeof(struct batch_entry)));
        o.copies = true;
        o.mtimes = q.mtimes;
        TRY(flow_batch_open(n, items, s->count, &o, &s->batch));
        TRY(write_table(s, &bytes));
        TRY(flow_hold_for_peer(n, rq, q.client, s->table.n + flow_batch_held(s->batch) + (size_t)MIN(bytes, (uint64_t)FLOW_PARTS_ROOM)));
        stat_sent(&n->stats, bytes);
        http_resp_parts(rq->resp, next_parts, (int64_t)(s->table.n + bytes), serving_free, s);
        return NULL;
}

static struct err *begin(struct rpc_req *rq, bool quick)
{
        struct node *n = rq->ctx;
        struct serving *s = calloc(1, sizeof(*s));
        if (!s)
                return err_static(ERR_NO_MEMORY);
        s->snap = cluster_pin(n->cluster);
        struct err *e = serve(rq, s, quick);
        if (e)
                serving_free(s);
        return e;
}

static struct err *do_batch(struct rpc_req *rq)
{
        return begin(rq, true);
}

static struct err *do_unsettled(struct rpc_req *rq)
{
        return begin(rq, false);
}

const struct rpc_route flow__batch_routes[] = {
        { RPC_ROUTE(flow__batch_spec), .cls = POOL_PEER, .handle = do_batch },
        { RPC_ROUTE(flow__batch_unsettled_spec), .cls = POOL_BACKEND, .handle = do_unsettled },
        { .method = NULL },
};
