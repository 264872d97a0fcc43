/* flow/replica/ranges.c: see ranges.h and docs/format/replica.md. */
#include "flow/replica/ranges.h"

#include "flow/own/ask.h"
#include "flow/replica/holders.h"
#include "flow/replica/sources.h"
#include "os/clock.h"
#include "store/chunks.h"

#define RANGE_MAX ((size_t)1 << 20)
#define RANGE_WAIT_NS (10 * NS_PER_SEC)

struct range {
        struct node *node;
        uint64_t offset;
        char *p;
        size_t n;
};

/* `target` names the data. */
static struct err *fetch(const struct range *r, const struct cluster_member *at, struct buf *target)
{
        AUTO_BUF struct buf body = BUF_INIT;
        struct rpc_peer peer = cluster_peer_of(at);
        buf_printf(target, "&offset=%lu&length=%zu", (unsigned long)r->offset, r->n);
        buf_addc(target, '\0');
        TRY(buf_err(target));
        TRY(rpc_call(cluster_rpc(r->node->cluster), &peer, "GET", target->p, STR_NONE,
                     clock_mono_ns() + RANGE_WAIT_NS, r->n + sizeof(uint32_t), &body));
        struct buf_reader in = buf_reader_of(buf_str(&body));
        struct str data = buf_get_bytes(&in, r->n);
        uint32_t crc = buf_get_u32(&in);
        if (in.bad || crc != hash_crc32c(0, data.p, data.n))
                return err_new(ERR_BAD_CHECKSUM, "a range of a replica was damaged in transit");
        memcpy(r->p, data.p, r->n);
        stat_came(&r->node->stats, r->n);
        return NULL;
}

static struct err *fetch_from(void *range, const struct cluster_member *at,
                              const struct parcel *there)
{
        AUTO_BUF struct buf target = BUF_INIT;
        AUTO_ARENA struct arena a;
        arena_init(&a, 1024, 0);
        flow__peer_target(&target, "/data/replica/range", there->bid, there->name, &a);
        buf_printf(&target, "&hlc=%lu&node=%u", (unsigned long)there->meta.stamp.hlc,
                   there->meta.stamp.node);
        return fetch(range, at, &target);
}

struct err *flow__fetch_range_at(struct node *n, const struct cluster_member *at,
                                 const struct parcel *there, uint64_t offset, void *p,
                                 size_t length)
{
        for (size_t done = 0; done < length; done += RANGE_MAX)
                TRY(fetch_from(&(struct range){ n, offset + done, (char *)p + done,
                                                MIN(length - done, RANGE_MAX) },
                               at, there));
        return NULL;
}

struct err *flow__fetch_range(void *node, const struct obj_key *key, const struct obj_meta *m,
                              uint64_t offset, void *p, size_t n)
{
        const struct parcel row = { .bid = key->bid, .name = key->name, .meta = *m };
        /* Other targets have other bytes under the key of a slice. */
        if (key->bid & BID_SLICES)
                return err_static(ERR_UNSUPPORTED);
        for (size_t done = 0; done < n; done += RANGE_MAX) {
                struct range r = { node, offset + done, (char *)p + done,
                                   MIN(n - done, RANGE_MAX) };
                TRY(flow__try_sources(node, &row, fetch_from, &r));
        }
        return NULL;
}

static struct err *fetch_staged(void *data, uint64_t offset, void *p, size_t n, size_t *ret_n)
{
        const struct staged_data *d = data;
        const struct range r = { d->node, offset, p, MIN(n, RANGE_MAX) };
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(d->node->cluster);
        *ret_n = r.n;
        for (unsigned i = 0; i < d->staging.n; i++) {
                AUTO_BUF struct buf target = BUF_INIT;
                const struct cluster_member *m = snapshot_member(s, str_of(d->staging.at[i]));
                if (m == NULL || !m->up)
                        continue;
                buf_printf(&target, "/data/replica/range?ticket=%lu",
                           (unsigned long)d->staging.ticket);
                AUTO_ERR struct err *e = fetch(&r, m, &target);
                if (e == NULL)
                        return NULL;
        }
        return err_new(ERR_IO, "no other target has the data of the write");
}

struct flow_source flow__staged_source(struct staged_data *d, uint64_t size)
{
        static const struct flow_reader_ops ops = { .next = fetch_staged };
        return (struct flow_source){ .size = size, .reader = { &ops, d } };
}

/* Only the writer reads staged data, and never while its commit can run. Each read delays its expiry. */
static struct err *read_staged(struct node *n, uint64_t ticket, uint64_t offset, void *p,
                               size_t length)
{
        struct put *put = flow__staged_take(n, ticket);
        if (put == NULL)
                return err_static(ERR_NOT_FOUND);
        uint64_t size = store_put_size(put);
        struct err *e = length <= size && offset <= size - length
                                ? store_put_read(put, offset, p, length)
                                : err_static(ERR_RANGE);
        return err_first(e, flow__staged_keep(n, ticket, put));
}

static struct err *do_range(struct rpc_req *rq)
{
        struct node *n = rq->ctx;
        struct obj_key key = { .name = rpc_query(rq, "name") };
        AUTO_BUF struct buf body = BUF_INIT;
        uint64_t ticket, hlc, node, offset, length;
        if (n->store == NULL)
                return err_static(ERR_NOT_OWNER);
        TRY(rpc_query_u64(rq, "bid", 0, &key.bid));
        TRY(rpc_query_u64(rq, "ticket", 0, &ticket));
        TRY(rpc_query_u64(rq, "hlc", 0, &hlc));
        TRY(rpc_query_u64(rq, "node", 0, &node));
        TRY(rpc_query_u64(rq, "offset", 0, &offset));
        TRY(rpc_query_u64(rq, "length", 0, &length));
        if (length > RANGE_MAX)
                return err_new(ERR_MALFORMED, "a range of a replica has at most %zu bytes",
                               RANGE_MAX);
        char *p = buf_reserve(&body, length + sizeof(uint32_t));
        TRY(buf_err(&body));
        TRY(ticket != 0 ? read_staged(n, ticket, offset, p, length)
                        : store_read_own(n->store, &key, (struct stamp){ hlc, (uint32_t)node },
                                         offset, p, length));
        body.n = length;
        buf_add_u32(&body, hash_crc32c(0, p, length));
        stat_sent(&n->stats, length);
        return rpc_reply_bytes(rq, buf_str(&body));
}

const struct rpc_route flow__range_routes[] = {
        { .method = "GET", .path = "/data/replica/range", .cls = POOL_PEER, .handle = do_range },
        { .method = NULL },
};
