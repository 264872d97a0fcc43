/* flow/own/origin.c: see origin.h. */
#include "flow/own/origin.h"

#include "flow/own/ask.h"
#include "os/clock.h"
#include "store/chunks.h"

#define LINK_WAIT_NS (25 * NS_PER_SEC)

const struct rpc_field flow__origin_fields[] = {
        { RPC_FIELD(struct flow_origin, "of_bid", key.bid) },
        { RPC_FIELD(struct flow_origin, "of_hlc", stamp.hlc) },
        { RPC_FIELD(struct flow_origin, "of_node", stamp.node) },
        { RPC_FIELD(struct flow_origin, "of_size", size) },
        { RPC_FIELD(struct flow_origin, "of_name", key.name) },
        { NULL },
};

void flow__origin_add(struct buf *target, const struct flow_origin *origin)
{
        if (origin == NULL)
                return;
        buf_printf(target, "&of_bid=%lu&of_hlc=%lu&of_node=%u&of_size=%lu&of_name=",
                   (unsigned long)origin->key.bid, (unsigned long)origin->stamp.hlc,
                   origin->stamp.node, (unsigned long)origin->size);
        buf_add_percent(target, origin->key.name, false);
}

struct err *flow__origin_read(struct rpc_req *rq, struct flow_origin *ret)
{
        struct flow_origin origin = { .key.name = rpc_query(rq, "of_name") };
        uint64_t node;
        TRY(rpc_query_u64(rq, "of_bid", 0, &origin.key.bid));
        TRY(rpc_query_u64(rq, "of_hlc", 0, &origin.stamp.hlc));
        TRY(rpc_query_u64(rq, "of_node", 0, &node));
        TRY(rpc_query_u64(rq, "of_size", 0, &origin.size));
        origin.stamp.node = (uint32_t)node;
        *ret = origin;
        return NULL;
}

struct err *flow__origin_send(struct node *n, const struct cluster_member *to, const char *target)
{
        struct rpc_peer peer = cluster_peer_of(to);
        return rpc_call(cluster_rpc(n->cluster), &peer, "POST", target, STR(""),
                        clock_mono_ns() + LINK_WAIT_NS, 64, NULL);
}

struct err *flow__origin_link(struct node *n, const struct flow_origin *origin,
                              const struct obj_key *key, struct put **ret,
                              struct content **ret_data)
{
        struct content *c;
        TRY(store_open_object(n->store, &origin->key, &c));
        const struct obj_meta *m = content_meta(c);
        struct err *e = stamp_cmp(m->stamp, origin->stamp) == 0 && m->size == origin->size
                                ? store_put_link(n->store, key, c, ret)
                                : err_new(ERR_PRECONDITION,
                                          "this target has another version of the source");
        if (e == NULL && ret_data != NULL)
                *ret_data = c;
        else
                content_unref(c);
        return e;
}
