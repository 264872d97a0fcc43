/* flow/site/cached.c: see cached.h. */
#include "flow/site/cached.h"

#include "flow/cloud/copy.h"
#include "flow/own/ask.h"
#include "flow/own/begin.h"
#include "flow/own/call.h"
#include "flow/own/claim.h"
#include "os/clock.h"

#define FETCH_WAIT_NS (5 * NS_PER_SEC) /* after that, the sender goes on with other names */

/* The lock waits for a fetch in progress, which may be bringing the previous version. */
static struct err *evict_here(struct node *n, const struct bucket *b, struct str name)
{
        struct flow_claim claim;
        if (n->store == NULL || b->bck.provider != PROVIDER_AWS)
                return err_new(ERR_INVALID, "this node caches no S3 bucket %s", b->bck.name);
        TRY(flow__claim(n, b->bid | BID_CLOUD, name, clock_mono_ns() + FETCH_WAIT_NS, &claim));
        struct err *e = flow_drop_copy(n, b, name);
        flow__unclaim(n, &claim);
        return e;
}

const struct rpc_spec flow__site_evict_spec = {
        RPC_SPEC("POST", "/data/replication/evict", struct obj_key, flow__key_fields),
};

struct err *flow__evict_serve(struct rpc_req *rq)
{
        AUTO_SNAPSHOT const struct snapshot *s = NULL;
        const struct bucket *b;
        struct obj_key key;
        TRY(RPC_READ(rq, &flow__site_evict_spec, &key));
        TRY(object_stored_name_check(key.name));
        TRY(flow__peer_bucket(rq->ctx, key.bid, &s, &b));
        TRY(evict_here(rq->ctx, b, key.name));
        return rpc_reply_bytes(rq, STR(""));
}

static struct err *evict(struct node *n, const struct snapshot *s, const struct bucket *b,
                         struct str name)
{
        const struct obj_key key = { b->bid, name };
        const struct cluster_member *owner;
        if (snapshot_owns(s, snapshot_digest(b, name)))
                return evict_here(n, b, name);
        TRY(flow__owner_of(s, b, name, &owner));
        const struct rpc_request rq = { .deadline_ns = clock_mono_ns() + 2 * FETCH_WAIT_NS,
                                        .max = 64 };
        return flow__call(n, owner, RPC_ARGS(&flow__site_evict_spec, &key), rq, NULL);
}

/* Two profiles can lead to the same service, so only the bucket's name is compared. */
struct err *flow__site_evict(const struct site_link *l, struct str name)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(l->node->cluster);
        AUTO_ERR struct err *uncachable = object_stored_name_check(name);
        ASSERT(!l->dry);
        for (size_t i = 0; uncachable == NULL && i < s->bucket_count; i++) {
                const struct bucket *b = snapshot_bucket_at(s, i);
                if (b->bck.provider != PROVIDER_AWS || strcmp(b->bck.name, l->remote.bck.name) != 0)
                        continue;
                struct err *e = evict(l->node, s, b, name);
                if (e != NULL)
                        return err_recode(e, ERR_UNAVAILABLE,
                                          "cannot evict its cached copy from s3://%s", b->bck.name);
        }
        return NULL;
}
