/* flow/single/release.c: see release.h. */
#include "flow/single/release.h"

#include "flow/own/call.h"
#include "os/clock.h"

#define RELEASE_WAIT_NS (2 * NS_PER_SEC)

struct release {
        struct obj_key key;
        struct stamp stamp;
        uint64_t epoch;
};
static const struct rpc_field fields[] = {
        { RPC_FIELD(struct release, "bid", key.bid) },
        { RPC_FIELDS(struct release, flow__stamp_fields, stamp) },
        { RPC_FIELD(struct release, "epoch", epoch) },
        { RPC_FIELD(struct release, "name", key.name) },
        { .key = NULL },
};
static const struct rpc_spec release_spec = {
        RPC_SPEC("POST", "/data/release", struct release, fields),
};

struct err *flow__release(struct node *n, const struct cluster_member *m, const struct obj_key *key,
                          struct stamp stamp, uint64_t epoch, int64_t deadline_mono_ns)
{
        const struct release r = { *key, stamp, epoch };
        const struct rpc_request rq = { .deadline_ns = MIN(deadline_mono_ns,
                                                           clock_mono_ns() + RELEASE_WAIT_NS) };
        return flow__call(n, m, RPC_ARGS(&release_spec, &r), rq, NULL);
}

static struct err *mark_moved(struct node *n, const struct obj_key *key, struct stamp newest,
                              struct arena *a)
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
        struct gate_pass pass;
        struct release r;
        if (n->store == NULL)
                return err_static(ERR_NOT_OWNER);
        TRY(RPC_READ(rq, &release_spec, &r));
        TRY(object_stored_name_check(object_name_of(r.key.name)));
        /* In a later epoch the key may be this target's again, and its copy the only one. */
        if (!cluster_gate_enter(n->cluster, r.epoch, &pass))
                return err_new(ERR_CONFLICT, "epoch %lu is not the current one here",
                               (unsigned long)r.epoch);
        struct err *e = mark_moved(n, &r.key, r.stamp, rq->http->arena);
        cluster_gate_leave(n->cluster, pass);
        TRY(e);
        return rpc_reply_bytes(rq, STR(""));
}

const struct rpc_route flow__release_routes[] = {
        { RPC_ROUTE(release_spec), .cls = POOL_PEER, .handle = serve },
        { .method = NULL },
};
