/* flow/object/upload_finished.c: see upload_finished.h. */
#include "flow/object/upload_finished.h"

#include "flow/own/ask.h"
#include "flow/own/begin.h"
#include "os/clock.h"

static struct err *remove_at_owner(const struct upload_record *u)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(u->node->cluster);
        AUTO_BUF struct buf target = BUF_INIT;
        AUTO_ARENA struct arena a;
        const struct cluster_member *owner;
        arena_init(&a, 512, 0);
        TRY(flow__owner_of(s, u->uploads, str_of(u->name), &owner));
        if (strcmp(owner->id, s->member_id) == 0)
                return flow__upload_remove(u);
        flow__peer_target(&target, "/data/upload", u->uploads->bid, str_of(u->name), &a);
        buf_adds(&target, STR("&parts="));
        buf_add_percent(&target, str_of(u->parts), false);
        TRY(buf_err(&target));
        const struct rpc_peer peer = cluster_peer_of(owner);
        const struct rpc_request rq = { .method = "DELETE",
                                        .target = buf_str(&target),
                                        .deadline_ns = clock_mono_ns() + FLOW_WAIT_NS };
        return rpc_call_with(cluster_rpc(u->node->cluster), &peer, &rq, NULL);
}

struct err *flow__upload_finished(const struct upload_record *u)
{
        struct err *e = flow__upload_remove(u);
        for (int64_t deadline = 0; flow__ask_again(&deadline, &e);)
                e = remove_at_owner(u);
        return e;
}

static struct err *do_remove(struct rpc_req *rq)
{
        AUTO_UPLOAD struct upload_record u = { .node = rq->ctx };
        struct str name = rpc_query(rq, "name"), parts = rpc_query(rq, "parts");
        uint64_t bid;
        TRY(rpc_query_u64(rq, "bid", 0, &bid));
        TRY(flow__peer_bucket(u.node, bid, &u.snap, &u.uploads));
        if (!bck_is_system(&u.uploads->bck) || name.n != UPLOAD_KEY_SIZE ||
            parts.n != UPLOAD_KEY_SIZE)
                return err_new(ERR_MALFORMED, "this is not the name of an upload");
        str_copy(u.name, sizeof(u.name), name);
        str_copy(u.parts, sizeof(u.parts), parts);
        TRY(flow__upload_remove(&u));
        return rpc_reply_bytes(rq, STR(""));
}

const struct rpc_route flow__upload_finished_routes[] = {
        { .method = "DELETE", .path = "/data/upload", .cls = POOL_DATA, .handle = do_remove },
        { .method = NULL },
};
