/* flow/replica/ranges.c: see ranges.h and docs/format/replica.md. */
#include "flow/replica/ranges.h"

#include "flow/own/ask.h"
#include "flow/replica/holders.h"
#include "flow/replica/sources.h"
#include "flow/replica/specs.h"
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

/* `q` names the data. */
static struct err *fetch(const struct range *r, const struct cluster_member *at,
                         struct range_args q)
{
        AUTO_BUF struct buf body = BUF_INIT;
        const struct rpc_request rq = { .deadline_ns = clock_mono_ns() + RANGE_WAIT_NS,
                                        .max = r->n + sizeof(uint32_t) };
        q.offset = r->offset;
        q.length = r->n;
        TRY(flow__call(r->node, at, RPC_ARGS(&flow__range_spec, &q), rq, &body));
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
        const struct version_args version = { { there->bid, there->name }, there->meta.stamp };
        return fetch(range, at, (struct range_args){ .has_version = true, .version = version });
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

static struct err *fetch_range(struct node *node, const struct obj_key *key,
                               const struct obj_meta *m, uint64_t offset, void *p, size_t n,
                               bool *ret_unreachable)
{
        const struct parcel row = { .bid = key->bid, .name = key->name, .meta = *m };
        /* Other targets have other bytes under the key of a slice. */
        if (key->bid & BID_SLICES)
                return err_static(ERR_UNSUPPORTED);
        for (size_t done = 0; done < n; done += RANGE_MAX) {
                struct range r = { node, offset + done, (char *)p + done,
                                   MIN(n - done, RANGE_MAX) };
                TRY(flow__search_sources(node, &row, fetch_from, &r, ret_unreachable));
        }
        return NULL;
}

struct err *flow__fetch_range(void *node, const struct obj_key *key, const struct obj_meta *m,
                              uint64_t offset, void *p, size_t n)
{
        bool unreachable;
        return fetch_range(node, key, m, offset, p, n, &unreachable);
}

struct err *flow__fetch_lost_range(struct node *node, const struct obj_key *key,
                                   const struct obj_meta *m, uint64_t offset, void *p, size_t n)
{
        bool unreachable = false;
        struct err *e = fetch_range(node, key, m, offset, p, n, &unreachable);
        return unreachable ? err_first(err_static(ERR_TIMEOUT), e) : e;
}

static struct err *fetch_staged(void *data, uint64_t offset, void *p, size_t n, size_t *ret_n)
{
        const struct staged_data *d = data;
        const struct range r = { d->node, offset, p, MIN(n, RANGE_MAX) };
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(d->node->cluster);
        *ret_n = r.n;
        for (unsigned i = 0; i < d->staging.n; i++) {
                const struct cluster_member *m = snapshot_member(s, str_of(d->staging.at[i]));
                if (m == NULL || !m->up)
                        continue;
                AUTO_ERR struct err *e =
                        fetch(&r, m, (struct range_args){ .ticket = d->staging.ticket });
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
        AUTO_BUF struct buf body = BUF_INIT;
        struct range_args q;
        if (n->store == NULL)
                return err_static(ERR_NOT_OWNER);
        TRY(RPC_READ(rq, &flow__range_spec, &q));
        uint64_t length = q.length;
        if (length > RANGE_MAX)
                return err_new(ERR_MALFORMED, "a range of a replica has at most %zu bytes",
                               RANGE_MAX);
        char *p = buf_reserve(&body, length + sizeof(uint32_t));
        TRY(buf_err(&body));
        TRY(q.ticket != 0 ? read_staged(n, q.ticket, q.offset, p, length)
                          : store_read_own(n->store, &q.version.key, q.version.stamp, q.offset, p,
                                           length));
        body.n = length;
        buf_add_u32(&body, hash_crc32c(0, p, length));
        stat_sent(&n->stats, length);
        return rpc_reply_bytes(rq, buf_str(&body));
}

const struct rpc_route flow__range_routes[] = {
        { RPC_ROUTE(flow__range_spec), .cls = POOL_PEER, .handle = do_range },
        { .method = NULL },
};
