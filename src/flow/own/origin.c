/* flow/own/origin.c: see origin.h. */
#include "flow/own/origin.h"

#include "flow/own/call.h"
#include "os/clock.h"
#include "store/chunks.h"

#define LINK_WAIT_NS (25 * NS_PER_SEC)

const struct rpc_field flow__origin_fields[] = {
        { RPC_FIELD(struct flow_origin, "of_bid", key.bid) },
        { RPC_FIELD(struct flow_origin, "of_hlc", stamp.hlc) },
        { RPC_FIELD(struct flow_origin, "of_node", stamp.node) },
        { RPC_FIELD(struct flow_origin, "of_size", size) },
        { RPC_FIELD(struct flow_origin, "of_name", key.name) },
        { .key = NULL },
};

struct err *flow__origin_send(struct node *n, const struct cluster_member *to, struct rpc_args args)
{
        const struct rpc_request rq = { .body = STR(""),
                                        .deadline_ns = clock_mono_ns() + LINK_WAIT_NS,
                                        .max = 64 };
        return flow__call(n, to, args, rq, NULL);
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
