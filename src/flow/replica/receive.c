/* flow/replica/receive.c: see receive.h. */
#include "flow/replica/receive.h"

#include "net/receive.h"
#include "store/put_direct.h"

/* A shorter body is chunked, because the server would collect it in memory if it had a length.
 * The sender of a longer one asks first, because a target that refuses it closes the connection without a reason. */
struct rpc_request flow__data_request(uint64_t size)
{
        bool is_long = size > RPC_COLLECTED_MAX;
        return (struct rpc_request){ .body_length =
                                             is_long ? (int64_t)(size + sizeof(uint32_t)) : 0,
                                     .expect_continue = is_long,
                                     .contents = true };
}

static struct lent lend(void *put)
{
        return store_put_lend(put);
}

static struct err *take(void *receiver, const void *p, size_t n)
{
        struct data_receiver *r = receiver;
        if (n > r->size + sizeof(r->sent_crc) - r->received)
                return err_new(ERR_MALFORMED, "the data of a replica is longer than announced");
        size_t data = r->received < r->size ? (size_t)MIN((uint64_t)n, r->size - r->received) : 0;
        if (data < n)
                memcpy((char *)&r->sent_crc + (r->received + data - r->size),
                       (const char *)p + data, n - data);
        r->received += n;
        return data > 0 ? r->write(r, p, data) : NULL;
}

static void end(void *receiver, struct err *e)
{
        struct data_receiver *r = receiver;
        if (e == NULL && r->received != r->size + sizeof(r->sent_crc))
                e = err_new(ERR_MALFORMED, "the data of a replica is cut off");
        if (e == NULL && r->sent_crc != store_put_crc32c(r->put))
                e = err_new(ERR_BAD_CHECKSUM, "the data of a replica was damaged in transit");
        rpc_received(r->rq, r->end(r, e));
}

void flow__receive_data(struct data_receiver *r)
{
        static const struct http_sink sink = { take, end };
        r->rq->http->patient = r->streamed;
        http_req_borrow(r->rq->http, lend, r->put);
        http_req_receive(r->rq->http, &sink, r);
}
