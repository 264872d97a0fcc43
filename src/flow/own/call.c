/* flow/own/call.c: see call.h. */
#include "flow/own/call.h"

struct err *flow__prepare(struct node *n, struct rpc_args args, struct buf *target,
                          struct rpc_request *rq)
{
        if (cluster_rpc(n->cluster) == NULL)
                return err_new(ERR_UNAVAILABLE, "this node has no cluster port");
        if (args.spec->level != 0) {
                AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
                ASSERT(s->feature_level >= args.spec->level);
        }
        return rpc_prepare(args, target, rq);
}

struct err *flow__call(struct node *n, const struct cluster_member *to, struct rpc_args args,
                       struct rpc_request rq, struct buf *response)
{
        AUTO_BUF struct buf target = BUF_INIT;
        const struct rpc_peer peer = cluster_peer_of(to);
        TRY(flow__prepare(n, args, &target, &rq));
        return rpc_call_with(cluster_rpc(n->cluster), &peer, &rq, response);
}

const struct rpc_field flow__key_fields[] = {
        { RPC_FIELD(struct obj_key, "bid", bid) },
        { RPC_FIELD(struct obj_key, "name", name) },
        { .key = NULL },
};

const struct rpc_field flow__stamp_fields[] = {
        { RPC_FIELD(struct stamp, "hlc", hlc) },
        { RPC_FIELD(struct stamp, "node", node) },
        { .key = NULL },
};

const struct rpc_field flow__cause_fields[] = {
        { RPC_FIELD(struct change_cause, "since", since), .optional = true },
        { RPC_FIELD(struct change_cause, "via", via) },
        { RPC_FIELD(struct change_cause, "request", request) },
        { RPC_FIELD(struct change_cause, "fence", fence) },
        { RPC_FIELD(struct change_cause, "user", user) },
        { RPC_FIELD(struct change_cause, "from", address) },
        { .key = NULL },
};

struct change_cause flow__cause_received(struct change_cause cause)
{
        if (cause.via > VIA_MAINTENANCE)
                cause.via = VIA_PLAIN;
        return cause;
}

const struct rpc_field flow__if_stamp_fields[] = {
        { RPC_FIELD(struct cond_args, "if_hlc", stamp.hlc), RPC_IF(struct cond_args, by_stamp) },
        { RPC_FIELD(struct cond_args, "if_node", stamp.node), RPC_IF(struct cond_args, by_stamp) },
        { .key = NULL },
};

struct cond_args flow__cond_args(const struct obj_cond *cond)
{
        ASSERT(cond->kind != COND_PRESENT && cond->kind != COND_NOT_CKSUM);
        return (struct cond_args){ .absent = cond->kind == COND_ABSENT,
                                   .by_stamp = cond->kind == COND_STAMP,
                                   .by_cksum = cond->kind == COND_CKSUM,
                                   .stamp = cond->stamp,
                                   .cksum = cond->cksum };
}

struct obj_cond flow__cond_received(const struct cond_args *args)
{
        if (args->by_cksum)
                return (struct obj_cond){ .kind = COND_CKSUM, .cksum = args->cksum };
        if (args->by_stamp)
                return (struct obj_cond){ .kind = COND_STAMP, .stamp = args->stamp };
        return (struct obj_cond){ .kind = args->absent ? COND_ABSENT : COND_NONE };
}
