/* flow/single/corrupt.c: see corrupt.h. */
#include "flow/single/corrupt.h"

#include "flow/own/ask.h"
#include "flow/own/begin.h"
#include "flow/own/call.h"
#include "flow/own/install.h"
#include "meta/version.h"
#include "os/clock.h"
#include "store/lost.h"

#define CALL_WAIT_NS (5 * NS_PER_SEC)
#define SLOWEST_BYTES_PER_S (UINT64_C(8) << 20) /* a proof reads the data up to the damage */

struct proof {
        struct obj_key key;
        struct stamp stamp;
};
static const struct rpc_field fields[] = {
        { RPC_FIELD(struct proof, "bid", key.bid) },
        { RPC_FIELDS(struct proof, flow__stamp_fields, stamp) },
        { RPC_FIELD(struct proof, "name", key.name) },
        { .key = NULL },
};
static const struct rpc_spec proof_spec = {
        RPC_SPEC("GET", "/data/corrupt", struct proof, fields),
};

/* Only a success is a proof, so no timeout and no failure of the call can be taken for one. */
static bool is_proven(struct node *n, const struct cluster_member *m, const struct parcel *p)
{
        const struct proof q = { { p->bid, p->name }, p->meta.stamp };
        int64_t wait_ns = CALL_WAIT_NS + (int64_t)(p->meta.size / SLOWEST_BYTES_PER_S) * NS_PER_SEC;
        const struct rpc_request rq = { .idle_timeout_ns = wait_ns };
        AUTO_ERR struct err *e = flow__call(n, m, RPC_ARGS(&proof_spec, &q), rq, NULL);
        return e == NULL;
}

static struct err *serve(struct rpc_req *rq)
{
        struct node *n = rq->ctx;
        struct proof q;
        if (n->store == NULL)
                return err_static(ERR_NOT_OWNER);
        TRY(RPC_READ(rq, &proof_spec, &q));
        TRY(object_stored_name_check(object_name_of(q.key.name)));
        if (!store_proves_corrupt(n->store, &q.key, q.stamp))
                return err_new(ERR_PRECONDITION, "the object is not known to be corrupt");
        return rpc_reply_bytes(rq, STR(""));
}

const struct rpc_route flow__corrupt_routes[] = {
        { RPC_ROUTE(proof_spec), .cls = POOL_PEER, .handle = serve },
        { .method = NULL },
};

struct err *flow__take_over_corrupt(struct node *n, const struct snapshot *s,
                                    const struct cluster_member *from, const struct parcel *p,
                                    struct err *failure)
{
        const struct obj_key key = { p->bid, p->name };
        struct put_attrs attrs;
        struct gate_pass pass;
        ASSERT(failure != NULL && !p->meta.tombstone && !p->meta.marker && !p->meta.moved);
        if (!is_proven(n, from, p))
                return failure;
        err_free(failure);
        flow__given_attrs(p, 0, &attrs); /* unconfirmed, so the next request asks again */
        store_clock_observe(n->store, p->meta.stamp.hlc);
        TRY(flow__enter_epoch(n, s->placement.epoch, &pass));
        return flow__end(n, pass, store_put_placeholder(n->store, &key, &attrs, p->meta.size));
}

struct err *flow__drop_corrupt(struct node *n, const struct cluster_member *owner,
                               const struct obj_key *key)
{
        AUTO_ARENA struct arena a;
        struct obj_meta here;
        struct parcel there;
        arena_init(&a, 4096, 0);
        TRY(store_record_head(n->store, key, &a, &here));
        TRY(flow__peer_record(n, owner, key->bid, key->name, 0, clock_mono_ns() + CALL_WAIT_NS, &a,
                              &there));
        if (!there.absent && !there.meta.moved && stamp_cmp(there.meta.stamp, here.stamp) > 0)
                return store_mark_moved(n->store, key, here.stamp);
        (void)store_proves_corrupt(n->store, key, here.stamp); /* the health report then names it */
        if (object_is_older(key->name)) /* a write or delete of the name would leave this version */
                return err_new(ERR_CORRUPT,
                               "its noncurrent version %s is damaged: delete that version with "
                               "\"orlop versions rm\"",
                               version_id_text(obj_version_id(&here), (char[17]){ "" }));
        return err_new(ERR_CORRUPT, "its data is damaged: restore, overwrite or delete it");
}
