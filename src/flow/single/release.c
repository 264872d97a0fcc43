/* flow/single/release.c: see release.h. */
#include "flow/single/release.h"

#include "os/clock.h"

#define RELEASE_WAIT_NS (2 * NS_PER_SEC)

struct err *flow__release(struct node *n, const struct cluster_member *m, const struct obj_key *key, struct stamp stamp,
                          uint64_t epoch, int64_t deadline_mono_ns)
{
        AUTO_ARENA struct arena a;
        const struct rpc_peer peer = cluster_peer_of(m);
        arena_init(&a, 1024, 0);
        struct str name = str_percent_encode(&a, key->name, false);
        struct str target = str_printf(&a, "/data/release?bid=%lu&hlc=%lu&node=%lu&epoch=%lu&name=" STR_FMT, (unsigned long)key->bid,
                                       (unsigned long)stamp.hlc, (unsigned long)stamp.node, (unsigned long)epoch, STR_ARG(name));
        if (name.p == NULL || target.p == NULL)
                return err_static(ERR_NO_MEMORY);
        return rpc_call(cluster_rpc(n->cluster), &peer, "POST", target.p, STR_NONE,
                        MIN(deadline_mono_ns, clock_mono_ns() + RELEASE_WAIT_NS), 0, NULL);
}

static struct err *mark_moved(struct node *n, const struct obj_key *key, struct stamp newest, struct arena *a)
{
        struct obj_meta here;
        struct err *e = store_head(n->store, key, a, &here);
        if (e == NULL && stamp_cmp(here.stamp, newest) <= 0)
                e = store_mark_moved(n->store, key, here.stamp);
        if (err_code(e) != ERR_NOT_FOUND)
                return e;
        err_free(e);
        return NULL;
}

static struct err *serve(struct rpc_req *rq)
{
        struct node *n = rq->ctx;
        struct obj_key key = { .name = rpc_query(rq, "name") };
        struct gate_pass pass;
        uint64_t hlc, node, epoch;
        if (n->store == NULL)
                return err_static(ERR_NOT_OWNER);
        TRY(object_stored_name_check(object_name_of(key.name)));
        TRY(rpc_query_u64(rq, "bid", 0, &key.bid));
        TRY(rpc_query_u64(rq, "hlc", 0, &hlc));
        TRY(rpc_query_u64(rq, "node", 0, &node));
        TRY(rpc_query_u64(rq, "epoch", 0, &epoch));
        /* In a later epoch the key may be this target's again, and its copy the only one. */
        if (!cluster_gate_enter(n->cluster, epoch, &pass))
                return err_new(ERR_CONFLICT, "epoch %lu is not the current one here", (unsigned long)epoch);
        struct err *e = mark_moved(n, &key, (struct stamp){ .hlc = hlc, .node = (uint32_t)node }, rq->http->arena);
        cluster_gate_leave(n->cluster, pass);
        TRY(e);
        return rpc_reply_bytes(rq, STR(""));
}

const struct rpc_route flow__release_routes[] = {
        { .method = "POST", .path = "/data/release", .cls = POOL_PEER, .handle = serve },
        { .method = NULL },
};
